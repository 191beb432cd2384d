#!/usr/bin/python3
"""libqvt in a program that has signals, threads and a stderr of its own. guest.c has the programs, and
docs/actors/host.md the promises. tests/unit/client/lib/life_test.c tests repeated signals."""

import os
import re
import signal
import subprocess
from pathlib import Path

from imports import harness
import manual
import suspended
import without_getrandom
from certificates import Authority
from faults import frozen
from fleet import PROGRAMS
from full_pipe import FullPipe
from harness import until

PAGE = manual.read("actors/host.md")
BLOCKABLE = {number for number in signal.Signals if number < 32} - {signal.SIGKILL, signal.SIGSTOP}


def signals_in(text):
    return {signal.Signals[name] for name in re.findall(r"\bSIG[A-Z]+", text)}


def documented_signals(*threads):
    """For each of these threads, the signals that the page lets it receive."""
    faults = signals_in(re.search(r"(?m)^\*Faults\* are (.*?)\.", PAGE)[1])
    cells = [re.search(rf"(?m)^\| {thread} \|.*\| faults(.*?) \|$", PAGE)[1] for thread in threads]
    return sorted(sorted(faults | signals_in(cell)) for cell in cells)


def library_threads(process):
    return [task for task in Path(f"/proc/{process.pid}/task").iterdir() if task.name != str(process.pid)]


def received_signals(process):
    """For each thread but the main one, the signals that it does not block. None: a thread has just ended."""
    try:
        masks = [int(re.search(r"SigBlk:\s+(\w+)", (task / "status").read_text())[1], 16)
                 for task in library_threads(process)]
    except (FileNotFoundError, ProcessLookupError):
        return None
    return sorted(sorted(number for number in BLOCKABLE if not mask >> (number - 1) & 1) for mask in masks)


class Guest(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.server = self.serve("--lease-ttl", "15s")
        self.log = Path(self.folder, "log")

    def play(self, scene, prefix=(), stderr=None, **variables):
        environment = {name: value for name, value in os.environ.items() if not name.startswith("QVT_")}
        with open(self.log, "wb") as log:
            process = subprocess.Popen([*prefix, PROGRAMS / "libqvt_guest", scene], stdin=subprocess.PIPE,
                                       stdout=subprocess.PIPE, stderr=stderr or log, bufsize=0,
                                       env={**environment, "QVT_ENDPOINTS": self.server.grpc, **variables})
        self.addCleanup(process.stdin.close)
        self.process, self.lines = process, self.enterContext(harness.LineStream(process))

    def expect(self, *lines):
        for line in lines:
            self.assertEqual(line, self.lines.read_line(), self.log.read_text())

    def go_on(self):
        self.process.stdin.write(b"\n")

    def expect_end(self, code=0):
        self.assertEqual(code, self.process.wait(harness.PATIENCE_S), self.log.read_text())

    def expect_threads(self, expected):
        until(lambda: received_signals(self.process) == expected, what=f"threads that receive {expected}")

    def status(self):
        return self.server.curl("GET", "/v1/silos/cart-1").json.get("silo", {}).get("status")

    def rest_of_the_output(self):
        lines = []
        try:
            while True:
                lines.append(self.lines.read_line())
        except TimeoutError:
            return lines


class Signals(Guest):
    def test_a_client_has_the_thread_of_the_page(self):
        self.play("client")
        self.expect("up")
        self.expect_threads(documented_signals("background"))

    def test_a_look_up_has_the_thread_of_the_page(self):
        self.play("client", QVT_ENDPOINTS="slow.invalid:7070")
        self.expect_threads(documented_signals("background", "look-up"))

    def test_a_silo_has_the_threads_of_the_page_and_its_descriptors_close_at_exec(self):
        self.play("silo")
        self.expect("up")
        self.expect_threads(documented_signals("background", "silo", "callback"))

        infos = [info for info in Path(f"/proc/{self.process.pid}/fdinfo").iterdir() if int(info.name) > 2]
        self.assertTrue(infos)
        for info in infos:
            self.assertTrue(int(re.search(r"flags:\s+(\d+)", info.read_text())[1], 8) & os.O_CLOEXEC, info)

    def test_a_program_gets_a_signal_that_it_blocks_after_the_start(self):
        self.play("take-the-signal-after-the-start")
        self.expect("up")
        self.expect_threads(documented_signals("background", "callback", "callback"))

        self.process.terminate()
        self.go_on()
        self.expect_end()
        self.assertEqual("SILO_STATUS_DEAD", self.status())

    def test_a_silo_that_handles_signals_stops_although_the_program_blocks_them(self):
        self.play("block-after-the-start")
        self.expect("up")
        self.process.terminate()
        self.expect_end()

    def test_callbacks_have_the_mask_of_the_thread_that_started_the_silo(self):
        self.play("masks-of-callbacks")
        self.assertEqual({f"{name} USR1=1 TERM=0" for name in ("on_warm_up", "on_progress", "deactivate", "on_end")},
                         set(self.rest_of_the_output()))
        self.expect_end()

    def test_the_programs_crash_handler_runs_for_a_callback(self):
        self.play("crash-in-a-callback")
        self.expect_end(9)

    def test_a_replaced_handler_is_logged_once(self):
        self.play("start-twice-with-own-handlers")
        self.expect_end()
        self.assertEqual(1, len(re.findall("signal handler replaced.*ignores_signals", self.log.read_text())))

    def test_a_program_without_a_handler_gets_no_such_line(self):
        self.play("silo")
        self.expect("up")
        self.process.terminate()
        self.expect_end()
        self.assertRegex(self.log.read_text(), r'\Alibqvt: level=info event="silo registered".*\n\Z')


class Cancellation(Guest):
    def play(self, scene):
        """A cancelled thread does not return from its functions, so ASan keeps their red zones. This option moves them
        off the real stack, where ASan's own clean-up of the thread would hit them."""
        super().play(scene, ASAN_OPTIONS=os.environ.get("ASAN_OPTIONS", "") + ":detect_stack_use_after_return=1")

    def test_a_find_that_waits_finishes_and_the_next_one_ends_the_thread(self):
        self.play("cancel-a-find")
        self.expect("up")
        self.expect_threads(documented_signals("background"))

        with frozen(self.server):
            self.go_on()
            self.expect("finding")
            newest = max(library_threads(self.process), key=lambda task: int(task.name))
            until(lambda: "futex" in (newest / "wchan").read_text(), what="the wait of the find")
            self.go_on()
            self.expect("cancelled")

        self.assertEqual(["find ended"], self.rest_of_the_output())
        self.expect_end()

    def test_a_silo_stops_after_its_waiter_was_cancelled(self):
        self.play("cancel-a-wait")
        self.expect_end()
        self.assertEqual("SILO_STATUS_DEAD", self.status())

    def test_a_cancelled_worker_finishes_its_message_and_the_actor_is_saved(self):
        self.ctl("cluster", "create", "default")
        self.play("cancel-workers")
        self.expect("held")
        self.go_on()
        self.assertEqual(["handled", "saved"], [line for line in self.rest_of_the_output() if line != "held"])
        self.expect_end()


class Resources(Guest):
    def restart_tracker(self):
        self.server.restart(crash=True, same_ports=True)

    def test_a_silo_registers_again_while_nobody_reads_its_log(self):
        pipe = FullPipe(self)
        self.play("silo", stderr=pipe.writer)
        self.expect("up")
        self.expect_threads(documented_signals("background", "silo", "callback", "log writer"))

        self.restart_tracker()
        until(lambda: self.status() == "SILO_STATUS_ACTIVE", what="the new registration")

        text = pipe.read_again()
        self.expect_threads(documented_signals("background", "silo", "callback"))
        self.process.terminate()
        self.expect_end()
        self.assertIn("silo registered", text.result(harness.PATIENCE_S))

    def test_the_log_names_the_lack_of_descriptors(self):
        for host in ("127.0.0.1", "localhost"):
            with self.subTest(host):
                self.play("use-up-descriptors", QVT_ENDPOINTS=self.server.grpc.replace("127.0.0.1", host))
                self.expect("up")
                self.restart_tracker()

                until(lambda: "too many open files" in self.log.read_text(), what="the cause in the log")
                self.assertNotRegex(self.log.read_text(), "unreachable|unknown node")
                self.process.kill()

    def test_a_handshake_works_after_the_destructor_of_gnutls(self):
        authority = Authority(self.folder, "Test authority")
        files = authority.sign("server", addresses=["127.0.0.1"])
        tracker = self.serve("--tls-cert", files.certificate, "--tls-key", files.key)

        with frozen(tracker):
            self.play("handshake-after-the-destructor", QVT_ENDPOINTS=tracker.grpc,
                      QVT_CLIENT_TLS_CA=authority.files.certificate)
            self.expect("up")

        self.go_on()
        self.expect_end()

    def test_the_start_fails_without_getrandom(self):
        self.play("silo", prefix=without_getrandom.PREFIX)
        self.assertIn("getrandom", self.lines.read_line())
        self.expect_end(1)

    def test_each_end_of_the_lease_is_on_its_clock_after_a_suspend(self):
        self.play("end-of-the-lease", prefix=suspended.prefix(self))
        monotonic_s, boottime_s = map(int, self.lines.read_line().split())
        self.assertTrue(0 < monotonic_s <= 15 and 0 < boottime_s <= 15, (monotonic_s, boottime_s))


if __name__ == "__main__":
    harness.main()
