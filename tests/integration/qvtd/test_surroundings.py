#!/usr/bin/python3
"""qvtd in difficult surroundings: nobody reads its log, or a seccomp filter denies getrandom."""

import json
import os
import re
import signal
import socket
import subprocess

from imports import harness
import without_getrandom
from full_pipe import FullPipe
from haproxy import is_open
from redis_harness import RedisServer
from stop_signals import repeat_until_end

QVTD = harness.BIN_DIR / "qvtd"
CANNOT_START = 2
SILO_IDS = [f"silo-{number}" for number in range(10)]


class UnreadLog(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.log = FullPipe(self)

    def start(self, *flags, store="memory", stdout=subprocess.DEVNULL):
        """The test chooses the ports, because it may not get the ready line."""
        server, port = harness.Server(store), harness.free_port()
        server.grpc, server.http = f"127.0.0.1:{harness.free_port()}", f"127.0.0.1:{port}"
        command = [QVTD, "--store", store, harness.LONG_LEASES, "--grpc-listen", server.grpc, "--http-listen", server.http]
        server.process = subprocess.Popen([*command, *flags], stdout=stdout, stderr=self.log.writer, env=server.environment)
        self.addCleanup(server.process.wait)
        self.addCleanup(server.process.kill)

        harness.until(lambda: is_open(port) and server.curl("GET", "/readyz").status == 200, what="the tracker's start")
        return server

    def add_and_remove_silos(self, server):
        """The tracker logs a line for each silo that leaves."""
        for port, silo_id in enumerate(SILO_IDS, 1):
            answer = server.curl("POST", "/v1/silos", {"silo": {"siloId": silo_id, "address": "10.0.0.1", "port": port}})
            self.assertEqual(200, answer.status, answer)
            self.assertEqual(200, server.curl("DELETE", f"/v1/silos/{silo_id}").status)

    def stop(self, server):
        server.process.terminate()
        self.assertEqual(0, server.process.wait(harness.PATIENCE_S))

    def read_lines_until_end(self, server):
        log = self.log.read_again()
        self.stop(server)

        text = log.result(harness.PATIENCE_S)
        self.assertTrue(text.endswith("\n"), text)
        return text.splitlines()

    def test_it_answers_and_ends_on_sigterm(self):
        server = self.start()
        self.add_and_remove_silos(server)
        self.stop(server)
        self.assertTrue(os.get_blocking(self.log.writer.fileno()), "qvtd has changed the flags of stderr")

    def test_repeated_signals_do_not_kill_it_while_it_waits_for_the_reader(self):
        """SQLite works on libuv's threads, and a thread looks the name of Redis up."""
        redis = self.enterContext(RedisServer())
        for store in ("memory", self.sqlite(), f"redis://localhost:{redis.port}"):
            for number in (signal.SIGTERM, signal.SIGINT):
                with self.subTest(store=store, signal=number):
                    server = self.start(store=store)
                    self.assertEqual(0, repeat_until_end(server.process, number))

    def test_repeated_signals_do_not_kill_a_tracker_that_has_not_started(self):
        taken = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind(f"{self.folder}/notify")
        manager.settimeout(harness.PATIENCE_S)

        command = [QVTD, "--store=memory", "--start-wait=10m", f"--grpc-listen=127.0.0.1:{taken.getsockname()[1]}"]
        process = subprocess.Popen(command, stderr=self.log.writer, env={"NOTIFY_SOCKET": manager.getsockname()})
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

        self.assertIn(b"waiting to start", manager.recv(4096))
        self.assertEqual(0, repeat_until_end(process, signal.SIGTERM))

    def test_it_answers_and_ends_if_stdout_is_the_same_pipe(self):
        server = self.start(stdout=self.log.writer)
        self.add_and_remove_silos(server)
        self.stop(server)

    def test_a_reader_that_returns_gets_the_ready_line_and_all_events_in_order(self):
        server = self.start(stdout=self.log.writer)
        self.add_and_remove_silos(server)
        lines = self.read_lines_until_end(server)

        lines.remove(f"ready grpc={server.grpc} http={server.http}")
        for line in lines:
            self.assertRegex(line, r'^time=\S+ level=\w+ event=("[^"]*"|\w+)( (?!time=)\w+=("[^"]*"|[^\s"=]*))*$')
        self.assertEqual(SILO_IDS, re.findall(r" key=(\S+)", "\n".join(lines)))
        self.assertIn("event=ended", lines[-1])

    def test_a_reader_that_returns_gets_whole_json_lines(self):
        server = self.start("--log-format=json")
        self.add_and_remove_silos(server)
        events = [json.loads(line) for line in self.read_lines_until_end(server)]

        self.assertEqual(SILO_IDS, [event["key"] for event in events if "key" in event])
        self.assertEqual("ended", events[-1]["event"])


class Seccomp(harness.TestCase):
    def test_without_getrandom_the_start_fails_with_an_error(self):
        command = [*without_getrandom.PREFIX, QVTD, "--store=memory", "--grpc-listen=127.0.0.1:0", "--http-listen=127.0.0.1:0"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=harness.PATIENCE_S, check=False)

        self.assertEqual((CANNOT_START, ""), (done.returncode, done.stdout), done.stderr)
        self.assertRegex(done.stderr, r"(?m)^qvtd: .*getrandom.*seccomp")


if __name__ == "__main__":
    harness.main()
