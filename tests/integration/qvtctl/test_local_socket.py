#!/usr/bin/env python3
"""The local socket of `qvtctl silo run` and `qvtctl route local`, spoken to without a package."""

import contextlib
import json
import os
import re
import signal
import socket
import subprocess
import threading
import time

from imports import harness
from harness import QVTCTL, until
from run_case import RunTestCase


class Link:
    """One connection. `address` is the value of QVT_SOCKET."""

    def __init__(self, test, address):
        name, self.secret, self.proof = address.split(":")
        self.socket = test.enterContext(socket.socket(socket.AF_UNIX))
        self.socket.settimeout(harness.PATIENCE_S)
        self.socket.connect("\0" + name)
        self.lines = test.enterContext(self.socket.makefile("rb"))

    def tell(self, *fields):
        self.socket.sendall("\t".join(map(str, fields)).encode() + b"\n")

    def read(self):
        """Returns [""] if qvtctl has closed the connection."""
        try:
            return self.lines.readline().decode().removesuffix("\n").split("\t")
        except ConnectionResetError:
            return [""]

    def ask(self, *fields):
        self.tell(*fields)
        return self.read()

    def greet(self):
        assert self.ask("hello", 1, self.secret) == ["hello", "1", self.proof]
        return self

    def need(self, name="pricing", version="1.0.0", mode="", labels=""):
        return self.ask("need", name, version, mode, labels, "")

    def call(self, outcomes=(), actor="", timeout_ms=""):
        """Ends each attempt with the next outcome. Returns the ports that were tried, and the last answer."""
        outcomes, ports, outcome, state = iter(outcomes), [], "first", timeout_ms
        while outcome:
            answer = self.ask("next", "pricing", "", "", "", "", actor, "POST", "", outcome, state)
            if answer[0] == "wait":
                time.sleep(int(answer[2]) / 1000)
                outcome = "waited"
            elif answer[0] == "call":
                ports.append(int(answer[2].rpartition(":")[2]))
                outcome = next(outcomes, None)
            else:
                break
            state = answer[1]
        return ports, answer

    def serve(self, result, actor="", path="/", slot=""):
        self.tell("begin", 1, actor, "GET", path, "curl", slot)
        self.tell("end", 1, result, 1000)


class SocketCase(RunTestCase):
    def route_local(self, endpoint=None):
        """Returns the process and its address."""
        words = [QVTCTL, "route", "local", "report", "--endpoint", endpoint or self.server.grpc]
        child = self.enterContext(subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.addCleanup(self.end_child, child)
        return child, child.stdout.read().strip()

    def end_child(self, child):
        child.stdin.close()
        try:
            self.assertEqual(0, child.wait(harness.PATIENCE_S))
        finally:
            child.kill()

    def link(self, endpoint=None):
        return Link(self, self.route_local(endpoint)[1]).greet()

    def register(self, name, port, *flags, version="1.0.0", host="127.0.0.1"):
        self.ctl("silo", "register", name, "--address", f"{host}:{port}", "--type", f"pricing={version}", "--ttl", "10m", *flags)

    def counts(self):
        """All calls that the silos have reported, and the failed ones."""
        metrics = self.server.curl("GET", "/metrics").body
        return [sum(int(count) for count in re.findall(rf"^qvt_actor_{name}_total{{.*}} (\d+)", metrics, re.M))
                for name in ("calls", "failed_calls")]


class Guards(SocketCase):
    def test_a_process_without_the_secret_gets_nothing(self):
        _, address = self.route_local()
        _, secret, proof = address.split(":")
        for line in (("hello", 1, proof), ("hello", 1, secret[:-1]), ("hello", 1, ""), ("need", "pricing", "", "", "", "")):
            self.assertEqual([""], Link(self, address).ask(*line), line)

        endless = Link(self, address)
        endless.socket.sendall(b"x" * 128)
        self.assertEqual([""], endless.read())

    def test_another_protocol_learns_ours(self):
        link = Link(self, self.route_local()[1])
        self.assertEqual(["hello", "1", link.proof], link.ask("hello", 2, link.secret))
        self.assertEqual([""], link.read())

    def test_a_bad_line_closes_only_its_connection(self):
        _, address = self.route_local()
        good = Link(self, address).greet()
        for line in (("nonsense",), ("need", "x" * 16384, "", "", "", ""), ("hello", 1, good.secret)):
            self.assertEqual([""], Link(self, address).greet().ask(*line), line[0])
            self.assertEqual(["ok"], good.need())

    def test_a_wrong_argument_gets_one_line_that_names_it(self):
        link = self.link()
        for wrong, cause in (({"mode": "backwards"}, "a mode is strict"), ({"version": "one"}, "version"),
                             ({"name": ""}, "actor_type"), ({"labels": "gpu\\n"}, "labels"), ({"name": "a\\0"}, "zero byte")):
            verb, why = link.need(**wrong)
            self.assertEqual("error", verb)
            self.assertIn(cause, why)
        self.assertEqual(["ok"], link.need())

    def test_strangers_make_room_and_leave_descriptors_for_the_wrapper(self):
        wrapper = self.start_active(prefix=("prlimit", "--nofile=128:128"))
        address = wrapper.ask("echo $QVT_SOCKET")
        first = Link(self, address).greet()
        strangers = [Link(self, address) for _ in range(200)]

        self.assertEqual([""], strangers[0].read())
        self.assertEqual(["ok"], Link(self, address).greet().need())
        self.assertEqual(["ok"], first.need())
        wrapper.logs("limit of 64 connections")
        self.assertNotIn(first.secret, wrapper.log())

    def test_a_worker_that_reads_no_answers_holds_up_only_itself(self):
        _, address = self.route_local()
        deaf, line = Link(self, address).greet(), b"need\tpricing\t\tnone\t\t\n"
        deaf.socket.settimeout(1)
        sent = 0
        with self.assertRaises(TimeoutError):
            while sent < 100_000_000:
                sent += deaf.socket.send((line * 1000)[sent % len(line):])

        self.assertEqual(["ok"], Link(self, address).greet().need())
        deaf.socket.settimeout(harness.PATIENCE_S)
        self.assertEqual({"error"}, {deaf.read()[0] for _ in range(sent // len(line))})

    def test_a_flood_stops_neither_heartbeats_nor_the_drain(self):
        wrapper = self.start_active("--ttl", "3s")
        link = Link(self, wrapper.ask("echo $QVT_SOCKET")).greet()
        incarnation = self.silo()["incarnation"]

        def flood():
            with contextlib.suppress(OSError):
                while True:
                    link.socket.sendall(b"begin\t1\tann\tGET\t/\t\t\nend\t1\t200\t5\n" * 1000)

        thread = threading.Thread(target=flood, daemon=True)
        thread.start()
        time.sleep(4)
        self.assertEqual(incarnation, self.silo()["incarnation"])
        self.assertGreater(self.counts()[0], 1000)

        self.assertTrue(thread.is_alive())
        wrapper.signal(signal.SIGTERM)
        self.assertEqual(128 + signal.SIGTERM, wrapper.exit_code())
        thread.join()


class Calls(SocketCase):
    def test_a_call_tries_each_silo_before_it_tries_one_again(self):
        for port in 1, 2, 3:
            self.register(f"silo-{port}", port)
        link = self.link()
        for outcome in "refused", "unreached":
            ports, _ = link.call([outcome] * 5, actor="ann")
            self.assertCountEqual([1, 2, 3], ports[:3])
            self.assertCountEqual([1, 2, 3], ports[3:])

    def test_a_call_falls_back_to_the_old_build_even_if_that_was_silent_too(self):
        self.ctl("policy", "set", "--steps", "50%:1h,100%")
        self.register("old", 1, "--service", "pricing", "--build", "one")
        self.register("new", 2, "--service", "pricing", "--build", "two")
        link = self.link()
        actor = until(lambda: [each for each in range(50) if link.call(actor=each)[0] == [2]])[0]

        self.assertEqual([2, 2], link.call(["refused"], actor=actor)[0])
        self.assertEqual([2, 1], link.call(["unreached", "lost"], actor=actor)[0])
        self.assertEqual([2, 1], link.call(["unreached"], actor=actor)[0])

    def test_an_ipv6_address_gets_brackets(self):
        self.register("six", 8080, host="[::1]")
        self.assertEqual("[::1]:8080", self.link().call()[1][2])

    def test_a_call_without_a_silo_learns_why(self):
        link, astray = self.link(), self.link(f"127.0.0.1:{harness.free_port()}")
        until(lambda: "UNKNOWN_TYPE" in link.call(timeout_ms=100)[1][1])
        until(lambda: re.search("no tracker has sent the routes.*127.0.0.1", astray.call(timeout_ms=100)[1][1]))

    def test_a_waiting_call_leaves_a_hung_tracker_in_time(self):
        hung = self.serve()
        link = self.link(f"{hung.grpc},{self.server.grpc}")
        until(lambda: "UNKNOWN_TYPE" in link.call(timeout_ms=50)[1][1])
        self.register("silo", 1)
        time.sleep(5)  # the outage that these calls have met is then over

        hung.process.send_signal(signal.SIGSTOP)
        self.addCleanup(hung.process.send_signal, signal.SIGCONT)
        self.assertEqual([1], link.call()[0])

    def test_a_new_tracker_learns_of_all_idle_services(self):
        def asked():
            return set(re.findall(r"^pricing +(\S+) .* report", self.ctl("versions"), re.M))

        link, versions = self.link(), {f"1.{minor}.0" for minor in range(20)}
        for version in versions:
            self.assertEqual(["ok"], link.need(version=version))
        until(lambda: asked() == versions)

        self.server.restart(same_ports=True)
        until(lambda: asked() == versions)

    def test_the_wrappers_silo_is_the_caller(self):
        wrapper = self.start_active(silo="front-1")
        Link(self, wrapper.ask("echo $QVT_SOCKET")).greet().need()
        until(lambda: re.search("^pricing .* front-1", self.ctl("versions"), re.M))

    def test_a_stopped_child_ends_with_its_program(self):
        """Python gives its child a pipe, and Node.js gives it a socket."""
        words = [QVTCTL, "route", "local", "--endpoint", self.server.grpc]
        for theirs, ours in os.pipe(), [end.detach() for end in socket.socketpair()]:
            child = self.enterContext(subprocess.Popen(words, stdin=theirs, stdout=subprocess.PIPE))
            self.addCleanup(child.kill)
            os.close(theirs)
            child.stdout.read()

            child.send_signal(signal.SIGSTOP)
            os.waitid(os.P_PID, child.pid, os.WSTOPPED)
            os.close(ours)
            self.assertEqual(0, child.wait(harness.PATIENCE_S))


class Counts(SocketCase):
    def start_linked(self, *flags, **named):
        wrapper = self.start_active("--ttl", "3s", *flags, **named)
        return wrapper, Link(self, wrapper.ask("echo $QVT_SOCKET")).greet()

    def test_the_requests_of_all_workers_count_and_a_dead_workers_request_fails(self):
        wrapper, link = self.start_linked()
        other = Link(self, wrapper.ask("echo $QVT_SOCKET")).greet()
        link.serve(200)
        other.serve(503, actor="ann")
        other.tell("begin", 1, "", "GET", "/", "", "")
        other.socket.shutdown(socket.SHUT_RDWR)
        until(lambda: self.counts() == [3, 2])

    def test_calls_replaces_the_counts_of_a_package(self):
        self.write("totals", "1 0")
        wrapper, link = self.start_linked("--calls", "cat totals && echo >>readings")
        until(self.file("readings").exists)
        for _ in range(5):
            link.serve(200)
        wrapper.logs("the totals of --calls")

        self.write("totals", "6 1")
        until(lambda: self.counts()[1] == 1)
        self.assertEqual([5, 1], self.counts())

    def test_a_tolerated_endpoint_is_not_counted(self):
        def is_left_out():
            calls, failed = self.counts()
            link.serve(500, path="/export/7")
            link.serve(500, path="/export/7", slot=3)
            link.serve(200)
            until(lambda: (now := self.counts())[0] - now[1] > calls - failed)
            return self.counts()[1] == failed

        _, link = self.start_linked("--service", "shop", "--build", "one")
        self.assertFalse(is_left_out())
        self.ctl("policy", "update", "shop", "--tolerate-endpoint", "/export/*")
        until(is_left_out)

    def test_a_path_is_named_only_if_several_users_ask_for_it_without_the_proxy(self):
        def endpoints():
            status = json.loads(self.ctl("rollout", "status", "shop", "-o", "json"))
            return {row["endpoint"] for row in status["progress"].get("endpoints", [])}

        def visit():
            for user in range(20):
                link.serve(200, actor=f"user-{user}", path="/proxied", slot=7)
                link.serve(200, actor="ann", path="/reset/secret")
                link.serve(200, actor=f"user-{user}", path=f"/price/{user}")
            return "Order.GET /price/*" in endpoints()

        self.ctl("policy", "set", "--steps", "50%:1h,100%")
        _, link = self.start_linked("--service", "shop", "--build", "one")
        self.start_active("--service", "shop", "--build", "two", silo="b")
        until(lambda: "shop" in self.ctl("rollout", "list"))
        until(visit)
        self.assertEqual({"Order.GET /price/*"}, endpoints())

    def test_the_wrapper_starts_no_thread_and_no_client_before_it_needs_them(self):
        def threads():
            return len(os.listdir(f"/proc/{wrapper.process.pid}/task"))

        wrapper = self.start_active()
        address = wrapper.ask("echo $QVT_SOCKET")
        before = threads()

        link = Link(self, address).greet()
        self.assertEqual(before + 1, threads())
        link.need()
        self.assertGreater(threads(), before + 1)


if __name__ == "__main__":
    harness.main()
