#!/usr/bin/python3
"""`route haproxy --run` in production: its log, its status port, its limits, TLS and reloads."""

import os
import re
import shutil
import signal
import socket
import ssl
import subprocess
import threading
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from imports import harness
import certificates
from exit_codes import DONE, REFUSED
from haproxy import Caller, is_open
from harness import PATIENCE_S, qvtctl, until
from proxy_case import KEYS, ProxyCase


class Run(ProxyCase):
    def setUp(self):
        super().setUp()
        self.server = self.serve()
        self.port = harness.free_port()
        self.silo_a = self.add("a")
        self.words = ["route", "haproxy", "Order", "--run", f"--listen=127.0.0.1:{self.port}", "--timeout=1m",
                      f"--endpoint={self.server.grpc}"]
        self.said = Path(self.folder, "said")

    def run_proxy(self, *flags):
        with open(self.said, "w") as said:
            proxy = subprocess.Popen([harness.QVTCTL, *self.words, *flags], stderr=said, cwd=self.folder,
                                     env={**os.environ, "TMPDIR": self.folder})
        self.addCleanup(lambda: self.assertEqual(DONE, proxy.wait(PATIENCE_S), self.said.read_text()))
        self.addCleanup(proxy.terminate)
        until(lambda: "HAProxy has the routes" in self.said.read_text())
        return proxy

    def test_the_log_has_each_request_and_the_status_port_follows_the_routes(self):
        status, log = harness.free_port(), Path(self.folder, "access.log")
        proxy = self.run_proxy(f"--status-listen=127.0.0.1:{status}", "--access-log=access.log")
        self.assertEqual("a", self.get("x", "/cart?token=secret"))
        self.assertRegex(until(log.read_text), r'^127.0.0.1:\d+ \[.*\] qvt.Order:in qvt.Order/a_.* 200 .* "GET /cart HTTP/1.1"$')
        self.assertIn("200 OK", self.get("", "/healthz", status))
        self.assertIn('haproxy_frontend_http_requests_total{proxy="qvt.Order:in"} 1', self.get("", "/metrics", status))
        log.unlink()
        proxy.send_signal(signal.SIGHUP)
        until(lambda: self.get("x", "/rotated") == "a" and log.exists() and "/rotated" in log.read_text())
        self.ctl("silo", "unregister", "a")
        until(lambda: self.get("", "/healthz", status) == 503)

    def test_slow_headers_slow_silos_and_connections_have_limits(self):
        self.run_proxy("--header-timeout=1s", "--server-timeout=2s", "--max-connections=1")
        with socket.create_connection(("127.0.0.1", self.port), PATIENCE_S) as slow:
            slow.sendall(b"GET / HTTP/1.1\r\n")
            self.assertEqual("a", self.get("x"))
            slow.setblocking(False)  # the other client has waited for the end of this connection
            self.assertIn(b" 408 ", slow.recv(100))
        self.assertEqual(504, self.get("x", "/slow"))

    def test_with_tls_the_silo_learns_the_scheme_in_checks_and_retries_too(self):
        authority = certificates.Authority(self.folder, "authority")
        files = authority.sign("site", addresses=["127.0.0.1"])
        Path(self.folder, "both.pem").write_text(Path(files.certificate).read_text() + Path(files.key).read_text())
        plain, other = harness.free_port(), self.add("b")
        Path(self.folder, "own.cfg").write_text(f"bind 127.0.0.1:{plain}")
        self.run_proxy("--listen-options=ssl crt both.pem", "--include=own.cfg", "--check-path=/fail", "--check-host=shop:8443")
        check = until(lambda: self.silo_a.last_failed)
        self.assertEqual(("shop:8443", "https"), (check["host"], check["x-forwarded-proto"]))

        context = ssl.create_default_context(cafile=authority.files.certificate)
        other.close()
        for key in KEYS[:10]:
            for site, scheme in ((f"https://127.0.0.1:{self.port}", "https"), (f"http://127.0.0.1:{plain}", "mine")):
                request = urllib.request.Request(f"{site}/headers", headers={"qvt-actor": key, "x-forwarded-proto": "mine"})
                with urllib.request.urlopen(request, context=context) as answer:
                    self.assertEqual([scheme], re.findall("x-forwarded-proto: (.*)", answer.read().decode()))

    def test_if_all_checks_fail_the_proxy_says_so_and_still_finds_a_hang(self):
        status = harness.free_port()
        self.add("b")
        self.run_proxy("--check-path=/fail", f"--status-listen=127.0.0.1:{status}")
        until(lambda: re.search("all silos of Order fail their checks.* status 500", self.said.read_text()))
        self.assertIn("all silos fail their checks", self.get("", "/healthz", status))
        self.assertEqual("localhost", self.silo_a.last_failed["host"])
        until(lambda: "PROBLEM_KIND_ALL_CHECKS_FAIL" in str(self.server.curl("GET", "/v1/status").json))

        key = self.key_on("a")
        self.silo_a.hangs_in_probe = True
        self.begin_slow(self.silo_a, key)
        until(lambda: "silos 1," in self.said.read_text().splitlines()[-1])
        self.assertEqual("b", self.get(key))
        self.silo_a.may_answer.set()
        until(lambda: self.get(key) == "a")

    def test_retries_reloads_and_restarts_outlast_a_cleaner(self):
        lines, other = Path(self.folder, "own.cfg"), self.add("b")
        lines.touch()
        proxy = self.run_proxy("--include=own.cfg")
        key = self.key_on("b")
        [folder] = Path(self.folder).glob("qvt-*")

        def clean():
            shutil.rmtree(folder.rename(folder.with_name("removed")))

        clean()
        other.close()
        self.assertEqual("a", self.get(key))

        lines.write_text("http-request set-header own yes")
        proxy.send_signal(signal.SIGHUP)
        until(lambda: "own: yes" in self.get(key, "/headers") and "an earlier process" in self.said.read_text())

        proxy.send_signal(signal.SIGSTOP)
        clean()
        folder.mkdir()  # somebody else takes the name
        lines.unlink()
        os.kill(int(Path(f"/proc/{proxy.pid}/task/{proxy.pid}/children").read_text()), signal.SIGKILL)
        proxy.send_signal(signal.SIGCONT)
        until(lambda: "has the routes" in self.said.read_text().partition("exit code 137")[2])
        self.assertIn("own: yes", self.get(key, "/headers"))
        self.assertEqual([], list(folder.iterdir()))

    def test_reloads_lose_no_request_and_a_wrong_line_changes_nothing(self):
        lines = Path(self.folder, "own.cfg")
        lines.touch()
        proxy = self.run_proxy("--include=own.cfg")
        is_over = threading.Event()

        def visit(requests_per_connection):
            while not is_over.is_set():
                with Caller(self.port) as caller:
                    for _ in range(requests_per_connection):
                        self.assertEqual("a", caller.get())

        threads = self.enterContext(ThreadPoolExecutor())
        self.addCleanup(is_over.set)
        visits = [threads.submit(visit, count) for count in (1, 100)]
        slow = self.begin_slow(self.silo_a, "x")
        for number in range(2):
            lines.write_text(f"\ufeffhttp-request set-header own {number}\r\nglobal\r\n  nbthread 2")
            proxy.send_signal(signal.SIGHUP)
            until(lambda: f"own: {number}" in self.get("x", "/headers"))
        lines.write_text("nonsense")
        proxy.send_signal(signal.SIGHUP)
        until(lambda: "keeps its last configuration" in self.said.read_text())
        self.assertIn("own: 1", self.get("x", "/headers"))
        is_over.set()
        self.silo_a.may_answer.set()
        self.assertEqual(["a", None, None], [each.result() for each in (slow, *visits)])
        until(lambda: self.said.read_text().count("an earlier process of HAProxy has ended with exit code 0") == 2)

    def test_an_idle_connection_does_not_delay_a_stop(self):
        proxy = self.run_proxy("--stop-timeout=1h", "--client-timeout=1h")
        with Caller(self.port) as idle:
            self.assertEqual("a", idle.get())
            proxy.terminate()
            self.assertEqual(DONE, proxy.wait(PATIENCE_S))

    def test_included_lines_that_end_in_cr_alone_get_a_warning(self):
        own = Path(self.folder, "own.cfg")
        own.write_bytes(b"# mine\r\noption dontlognull\r\n")
        proxy = self.run_proxy("--include=own.cfg")
        self.assertNotIn("CR alone", self.said.read_text())

        own.write_bytes(b"# mine\roption dontlognull\r")
        proxy.send_signal(signal.SIGHUP)
        until(lambda: "own.cfg ends in CR alone" in self.said.read_text())

    def test_wrong_files_end_the_command_at_once_also_without_a_tracker(self):
        self.server.kill()
        for flag, words in (("--include=/none", "--include: cannot read /none"), ("--access-log=/", "--access-log: cannot"),
                            ("--listen-options=ssl crt /none", "HAProxy refuses the configuration")):
            code, _, err = qvtctl(*self.words, flag)
            self.assertEqual((REFUSED, False), (code, is_open(self.port)), err)
            self.assertIn(words, err)


if __name__ == "__main__":
    harness.main()
