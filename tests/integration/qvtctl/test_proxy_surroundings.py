#!/usr/bin/python3
"""`route haproxy` in difficult surroundings: repeated stop signals, and a log that is closed or that nobody reads."""

import os
import signal
import subprocess

from imports import harness
from exit_codes import DONE
from full_pipe import FullPipe
from haproxy import is_open
from harness import PATIENCE_S, until
from proxy_case import ProxyCase
from stop_signals import outlast_repeats, repeat_until_end, send_with_repeat


class RepeatedSignals(ProxyCase):
    def stop_with_open_request(self):
        """Returns the proxy and the request's answer, at a time when a further signal counts."""
        self.server, self.port = self.serve(), harness.free_port()
        self.silo_a = self.add("a")
        proxy = self.spawn("route", "haproxy", "Order", "--run", f"--listen=127.0.0.1:{self.port}", "--timeout=1m",
                           "--stop-timeout=10m")
        until(lambda: is_open(self.port) and self.get("x") == "a", what="the proxy's start")
        answer = self.begin_slow(self.silo_a, "x")

        send_with_repeat(proxy, signal.SIGTERM)
        until(lambda: not is_open(self.port), what="the end of the listener")
        outlast_repeats()
        self.assertIsNone(proxy.poll(), "the repeat has ended the proxy")
        return proxy, answer

    def test_an_open_request_finishes_after_a_repeat(self):
        proxy, answer = self.stop_with_open_request()
        self.silo_a.may_answer.set()
        self.assertEqual(("a", DONE), (answer.result(), proxy.wait(PATIENCE_S)))

    def test_a_later_signal_does_not_wait_for_the_request(self):
        proxy, answer = self.stop_with_open_request()
        proxy.terminate()
        self.assertEqual(DONE, proxy.wait(PATIENCE_S))
        self.assertRaises(ConnectionError, answer.result, PATIENCE_S)


class UnreadLog(ProxyCase):
    def test_the_proxy_goes_on_steering_and_ends_on_sigterm(self):
        """HAProxy has a log of its own here. qvtctl logs each change of the routes."""
        self.begin()
        proxy = self.spawn("route", "haproxy", "Order", "--socket", self.haproxy.socket, "--timeout=1m",
                           stderr=FullPipe(self).writer)

        for silo_id in "abc":
            self.add(silo_id)
            until(lambda: self.get("x") == silo_id, what=f"an answer of {silo_id}")
            self.ctl("silo", "unregister", silo_id)

        proxy.terminate()
        self.assertEqual(DONE, proxy.wait(PATIENCE_S))

    def test_repeated_signals_do_not_kill_the_proxy_while_it_waits_for_the_reader(self):
        self.begin()
        proxy = self.spawn("route", "haproxy", "Order", "--socket", self.haproxy.socket, "--timeout=1m",
                           stderr=FullPipe(self).writer)
        self.add("a")
        until(lambda: self.get("x") == "a", what="an answer of a")

        self.assertEqual(DONE, repeat_until_end(proxy, signal.SIGTERM))

    def test_its_own_haproxy_serves_and_reloads(self):
        """HAProxy writes a message when it checks its configuration, and when a server comes or goes."""
        self.server, self.port = self.serve(), harness.free_port()
        log = FullPipe(self)
        proxy = self.spawn("route", "haproxy", "Order", "--run", f"--listen=127.0.0.1:{self.port}", "--timeout=1m",
                           stderr=log.writer)

        for silo_id in "abc":
            self.add(silo_id)
            until(lambda: is_open(self.port) and self.get("x") == silo_id, what=f"an answer of {silo_id}")
            self.ctl("silo", "unregister", silo_id)
            proxy.send_signal(signal.SIGHUP)

        text = log.read_again()
        proxy.terminate()
        self.assertEqual(DONE, proxy.wait(PATIENCE_S))
        self.assertRegex(text.result(PATIENCE_S), r"(?m)^\[(NOTICE|WARNING)\]")


class ClosedLog(ProxyCase):
    def test_no_descriptor_of_the_proxy_takes_the_place_of_stderr(self):
        self.begin()
        proxy = subprocess.Popen(["sh", "-c", 'exec "$0" "$@" 2>&-', harness.QVTCTL, "route", "haproxy", "Order",
                                  "--socket", self.haproxy.socket, "--timeout=1m", "--endpoint", self.server.grpc])
        self.addCleanup(proxy.wait)
        self.addCleanup(proxy.kill)
        self.add("a")
        until(lambda: self.get("x") == "a", what="an answer of a")

        self.assertEqual(os.devnull, os.readlink(f"/proc/{proxy.pid}/fd/2"))
        proxy.terminate()
        self.assertEqual(DONE, proxy.wait(PATIENCE_S))


if __name__ == "__main__":
    harness.main()
