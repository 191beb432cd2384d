#!/usr/bin/python3
"""qvtd under systemd: what it tells its manager and the journal, and which failures another start may mend."""

import contextlib
import json
import os
import re
import signal
import socket
import subprocess
import time

from imports import harness
from stop_signals import repeat_until_end

BAD_CONFIGURATION, CANNOT_START = 78, 2
ANY_PORTS = ("--grpc-listen=127.0.0.1:0", "--http-listen=127.0.0.1:0")


def run(*args, **more):
    command = [str(harness.BIN_DIR / "qvtd"), *args]
    return subprocess.run(command, capture_output=True, text=True, timeout=harness.PATIENCE_S, check=False, **more)


class Notify(harness.TestCase):
    def expect_life(self, name):
        """A manager that listens on this socket hears of the start and of the end."""
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(name)
            manager.settimeout(harness.PATIENCE_S)
            server = self.serve(environment={"NOTIFY_SOCKET": name.replace("\0", "@")})
            states = [manager.recv(4096).decode()]
            while "READY=1" not in states[-1]:
                self.assertRegex(states[-1], "^STATUS=[^\n]+$")
                states.append(manager.recv(4096).decode())
            self.assertEqual(f"READY=1\nSTATUS=serving gRPC on {server.grpc} and HTTP on {server.http}", states[-1])
            server.process.send_signal(signal.SIGTERM)
            self.assertRegex(manager.recv(4096).decode(), "^STOPPING=1\nSTATUS=[^\n]+$")
            self.assertEqual(0, server.process.wait(harness.PATIENCE_S))

    def test_a_socket_in_a_folder(self):
        self.expect_life(f"{self.folder}/notify")

    def test_an_abstract_socket(self):
        self.expect_life(f"\0qvt-test-{os.getpid()}")

    def test_a_manager_that_is_gone_or_has_a_wrong_name_harms_nothing(self):
        for name in (f"{self.folder}/gone", "@", "vsock:2:3", "/" + "x" * 200):
            self.serve(environment={"NOTIFY_SOCKET": name}).stop()


class BusyManager(harness.TestCase):
    """The queue of the manager's socket is full when the tracker starts."""

    def setUp(self):
        super().setUp()
        self.manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        self.manager.bind(f"{self.folder}/notify")
        self.manager.settimeout(harness.PATIENCE_S)

        # Each message has a socket of its own, so that the sender's buffer is not what fills up.
        with contextlib.suppress(BlockingIOError):
            while True:
                with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) as other:
                    other.sendto(b"OTHER=1", self.manager.getsockname())
        self.server = self.serve("--lame-duck=10m", environment={"NOTIFY_SOCKET": self.manager.getsockname()})

    def read_until(self, last):
        """Returns the first line of each message of the tracker."""
        lines = []
        while last not in lines:
            lines.append(self.manager.recv(4096).decode().split("\n")[0])
        return [line for line in lines if line != "OTHER=1"]

    def test_the_tracker_serves_and_the_manager_later_hears_that_it_is_ready(self):
        self.assertEqual(200, self.server.curl("GET", "/readyz").status)
        self.assertEqual(["STATUS=loading records", "READY=1"], self.read_until("READY=1"))
        self.assertEqual(0, repeat_until_end(self.server.process, signal.SIGTERM))

    def test_the_states_arrive_in_their_order(self):
        self.server.process.terminate()
        harness.until(lambda: "event=leaving" in self.server.log())
        self.assertEqual(["STATUS=loading records", "READY=1", "STOPPING=1"], self.read_until("STOPPING=1"))
        self.assertEqual(0, repeat_until_end(self.server.process, signal.SIGTERM))

    def test_a_manager_that_never_reads_does_not_hold_the_exit(self):
        self.assertEqual(0, repeat_until_end(self.server.process, signal.SIGTERM))


class ExitCodes(harness.TestCase):
    def test_wrong_settings_have_a_code_of_their_own(self):
        missing = f"{self.folder}/missing"
        for args in (["--bogus"], ["--store", "redis:localhost"], ["--config", missing], ["--auth-file", missing],
                     ["--tls-cert", missing, "--tls-key", missing], ["--grpc-listen=0.0.0.0:0"],
                     ["--store=memory", "--grpc-listen", "nowhere"]):
            done = run(*args)
            self.assertEqual((BAD_CONFIGURATION, ""), (done.returncode, done.stdout), done)
            self.assertRegex(done.stderr, "^qvtd: [^\n]+\n$")

    def test_the_unit_does_not_start_again_for_wrong_settings_only(self):
        unit = (harness.ROOT / "tools/packaging/systemd/qvtd.service.in").read_text(encoding="utf-8")
        self.assertIn("\nType=notify\n", unit)
        self.assertIn(f"\nRestartPreventExitStatus={BAD_CONFIGURATION}\n", unit)


class Replaced(harness.TestCase):
    """A tracker starts while the one before still has the database or a port."""

    def start(self, *args):
        process = subprocess.Popen([str(harness.BIN_DIR / "qvtd"), "--log-format=json", "--start-wait=10m", *args],
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        for stream in (process.stdout, process.stderr):
            self.addCleanup(stream.close)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        event = json.loads(process.stderr.readline())
        self.assertEqual(("waiting to start", 600000), (event["event"], event["at_most_ms"]))
        return process, event["why"]

    def test_it_waits_for_the_database(self):
        before = self.serve(store=self.sqlite())
        process, why = self.start("--store", self.sqlite(), *ANY_PORTS)
        self.assertIn(f"{self.folder}/qvt.db is in use", why)
        before.stop()
        self.assertRegex(process.stdout.readline(), "^ready ")

    def test_it_waits_for_either_port(self):
        for flag, other in (("--grpc-listen", "--http-listen"), ("--http-listen", "--grpc-listen")):
            with socket.socket() as taken:
                taken.bind(("127.0.0.1", 0))
                taken.listen()
                address = f"127.0.0.1:{taken.getsockname()[1]}"
                process, why = self.start("--store=memory", flag, address, f"{other}=127.0.0.1:0")
            self.assertIn(address, why)
            self.assertIn(address, process.stdout.readline())

    def test_a_signal_ends_the_wait(self):
        self.serve(store=self.sqlite())
        for number in (signal.SIGTERM, signal.SIGINT):
            process, _ = self.start("--store", self.sqlite(), *ANY_PORTS)
            process.send_signal(number)
            self.assertEqual((0, ""), (process.wait(harness.PATIENCE_S), process.stdout.read()))

    def test_it_gives_up_when_the_time_is_over(self):
        self.serve(store=self.sqlite())
        done = run("--store", self.sqlite(), *ANY_PORTS, "--start-wait=200ms")
        self.assertEqual((CANNOT_START, ""), (done.returncode, done.stdout))
        waits, ends = done.stderr.strip().split("\n")
        self.assertIn("waiting to start", waits)
        self.assertRegex(ends, "^qvtd: .*qvt.db is in use by another process$")


class Journal(harness.TestCase):
    def lines(self, *args, other=0):
        """The log of a server whose stderr is the journal's stream, or not."""
        server = harness.Server("memory", args)
        status = os.stat(server._log_path)
        server.environment["JOURNAL_STREAM"] = f"{status.st_dev}:{status.st_ino + other}"
        with server:
            pass
        return server.log().splitlines()

    def test_lines_begin_with_their_priority(self):
        for line in self.lines("--log-level=debug"):
            priority = {"debug": 7, "info": 6, "warn": 4, "error": 3}[re.search(r" level=(\w+) ", line)[1]]
            self.assertTrue(line.startswith(f"<{priority}>time="), line)

    def test_json_is_whole_once_the_journal_has_taken_the_priority(self):
        for line in self.lines("--log-format=json"):
            self.assertEqual("<6>", line[:3])
            self.assertEqual("info", json.loads(line[3:])["level"])

    def test_other_files_get_no_priorities(self):
        for line in self.lines(other=1):
            self.assertTrue(line.startswith("time="), line)

    def test_why_it_cannot_start_is_an_error(self):
        with open(f"{self.folder}/stderr", "w+", encoding="utf-8") as file:
            status = os.fstat(file.fileno())
            environment = {**os.environ, "JOURNAL_STREAM": f"{status.st_dev}:{status.st_ino}"}
            subprocess.run([str(harness.BIN_DIR / "qvtd"), "--bogus"], stderr=file, env=environment, check=False)
            file.seek(0)
            self.assertRegex(file.read(), "^<3>qvtd: ")


class Process(harness.TestCase):
    def test_the_start_time_is_right_where_only_processes_are_visible(self):
        """The unit has ProcSubset=pid, which hides /proc/stat."""
        hide = 'mount --bind /dev/null /proc/stat && exec "$0" "$@"'
        if subprocess.run(["unshare", "--mount", "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("no permission for a mount namespace, which hides /proc/stat")
        command = [harness.BIN_DIR / "qvtd", "--store=memory", *ANY_PORTS]
        process = subprocess.Popen(["unshare", "--mount", "sh", "-c", hide, *command], stdout=subprocess.PIPE, text=True)
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        http = harness.READY.match(process.stdout.readline().strip())[2]

        def read():
            return subprocess.run(["curl", "-s", f"http://{http}/metrics"], capture_output=True, text=True, check=True).stdout

        started = re.search(r"^process_start_time_seconds (\S+)$", read(), re.MULTILINE)[1]
        self.assertLess(abs(float(started) - time.time()), 30)
        self.assertIn(f"\nprocess_start_time_seconds {started}\n", read())


if __name__ == "__main__":
    harness.main()
