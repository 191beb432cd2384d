#!/usr/bin/python3
"""`silo run` in difficult surroundings: repeated stop signals, a log that nobody reads, a suspend, and a seccomp filter."""

import json
import os
import pty
import signal
import subprocess
import time

from imports import harness
import suspended
import without_getrandom
from exit_codes import USAGE
from full_pipe import FullPipe
from harness import PATIENCE_S, QVTCTL, until
from run_case import RunTestCase
from stop_signals import outlast_repeats, send_with_repeat

DRAIN_NOTICE = "qvtctl: the silo drains before the program gets the signal; a second signal does not wait"


class RepeatedSignals(RunTestCase):
    flags = ("--cache-ttl=5m",)  # after a find, a drain outlasts the test

    def start_counting_signals(self):
        """The program adds a line to the file `signals` for each SIGTERM, and goes on."""
        wrapper = self.start_active("--drain-timeout", "10m")
        self.ctl("find", "Order")
        self.write("signals", "")
        wrapper.ask("trap 'echo >>signals' TERM; echo")
        return wrapper

    def count_signals(self, wrapper):
        wrapper.ask("echo")  # the shell runs a waiting trap before the command
        return self.file("signals").read_text().count("\n")

    def test_the_drain_goes_on_after_a_repeat_but_not_after_a_later_signal(self):
        wrapper = self.start_counting_signals()
        send_with_repeat(wrapper.process, signal.SIGTERM)
        wrapper.logs(DRAIN_NOTICE)

        outlast_repeats()
        self.assertEqual(0, self.count_signals(wrapper))
        until(lambda: self.drain_phase() == "ANNOUNCED")

        wrapper.signal(signal.SIGTERM)
        until(lambda: self.count_signals(wrapper) == 1, what="the program's signal")

    def test_the_program_gets_a_repeated_signal_once(self):
        wrapper = self.start_counting_signals()
        wrapper.signal(signal.SIGTERM)
        wrapper.logs(DRAIN_NOTICE)
        outlast_repeats()

        # The repeat waits for the program, because the kernel would otherwise merge the program's two signals.
        wrapper.signal(signal.SIGTERM)
        until(lambda: self.count_signals(wrapper) == 1, what="the program's signal")
        wrapper.signal(signal.SIGTERM)
        outlast_repeats()
        self.assertEqual(1, self.count_signals(wrapper))

        wrapper.signal(signal.SIGTERM)
        until(lambda: self.count_signals(wrapper) == 2, what="the program's second signal")

    def test_a_second_ctrl_c_counts_at_once(self):
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        command = ["setsid", "--ctty", QVTCTL, *self.words("--drain-timeout", "10m"), "--", "sleep", "600"]
        process = subprocess.Popen(command, stdin=terminal, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, cwd=self.folder)
        log = self.enterContext(harness.LineStream(process))
        os.close(terminal)
        self.becomes("ACTIVE")
        self.ctl("find", "Order")

        os.write(keyboard, b"\x03")
        while log.read_line() != DRAIN_NOTICE:
            pass
        os.write(keyboard, b"\x03")
        self.assertEqual(128 + signal.SIGINT, process.wait(PATIENCE_S))


class UnreadLog(RunTestCase):
    def setUp(self):
        super().setUp()
        self.log = FullPipe(self)

    def test_the_wrapper_keeps_its_silo_drains_and_ends(self):
        """The wrapper logs the registration, and the start of the drain."""
        wrapper = self.start_active("--on-drain", "touch saved", stderr=self.log.writer)
        incarnation = self.silo()["incarnation"]

        heartbeat = self.silo().get("lastHeartbeat")
        until(lambda: self.silo().get("lastHeartbeat") != heartbeat, what="the next heartbeat")
        self.assertEqual(incarnation, self.silo()["incarnation"])

        wrapper.signal(signal.SIGTERM)
        self.assertEqual(128 + signal.SIGTERM, wrapper.exit_code())
        self.assertEqual(("EMPTY", True), (self.drain_phase(), self.file("saved").exists()))

    def test_a_reader_that_returns_gets_whole_lines(self):
        wrapper = self.start_active("--on-drain", "test -e may-stop", stderr=self.log.writer)
        wrapper.signal(signal.SIGTERM)
        until(self.drain_phase, what="the drain")

        log = self.log.read_again()
        self.write("may-stop", "")
        self.assertEqual(128 + signal.SIGTERM, wrapper.exit_code())

        text = log.result(PATIENCE_S)
        self.assertRegex(text, r"\A((qvtctl|libqvt): (?!.*(qvtctl|libqvt): ).+\n)+\Z")
        self.assertIn('event="silo registered"', text)
        self.assertIn(DRAIN_NOTICE, text.splitlines())


class Suspend(RunTestCase):
    def test_the_slots_file_has_the_end_of_the_lease_after_an_hour_of_suspend(self):
        def read_if_held():
            held = json.loads(self.file("slots.json").read_text())
            return held["slots"]["Order"] and held

        lease_s = 600
        self.server = self.serve(f"--home-lease={lease_s}s", long_leases=False)
        self.ctl("cluster", "create", "default")
        self.start_active("--homed", "--slots-file=slots.json", f"--ttl={lease_s}s", prefix=suspended.prefix(self))

        left_s = until(read_if_held, what="the silo's slots")["until"] - time.time()
        self.assertGreater(left_s, lease_s / 2)
        self.assertLessEqual(left_s, lease_s)


class Seccomp(RunTestCase):
    def test_without_getrandom_the_wrapper_fails_with_an_error_and_starts_no_program(self):
        command = [*without_getrandom.PREFIX, QVTCTL, *self.words(), "--", "touch", "started"]
        done = subprocess.run(command, capture_output=True, text=True, cwd=self.folder, timeout=PATIENCE_S, check=False)

        self.assertEqual(USAGE, done.returncode, done.stderr)
        self.assertRegex(done.stderr, r"(?m)^qvtctl: .*getrandom.*seccomp")
        self.assertFalse(self.file("started").exists())


if __name__ == "__main__":
    harness.main()
