#!/usr/bin/python3
"""The silo of examples/event_loop, and the commands of docs/actors/event-loop.md."""

import re
import select
import signal
import socket
import struct
import subprocess
import time
from pathlib import Path

from imports import harness
from manual import Reader, read

ORDERS = 100
DEFAULT_START_TIMEOUT_S = 5


class Page(Reader):
    def test_the_commands_work(self):
        self.follow(read("actors/event-loop.md"))


class EventLoop(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.server = self.serve(long_leases=False)
        self.port = harness.free_port()

    def launch(self, silo_id="orders-1"):
        with open(Path(self.folder, "output"), "w") as output:
            self.silo = subprocess.Popen([harness.BIN_DIR / "event_loop_silo", silo_id, str(self.port)], stdout=output,
                                         stderr=output, env=self.server.environment | {"QVT_ENDPOINTS": self.server.grpc})
        self.addCleanup(self.silo.wait)
        self.addCleanup(self.silo.kill)

    def start(self):
        """Starts the silo. It then has one actor, order-0, with one item."""
        self.launch()
        harness.until(self.is_listening, what="the silo's listener")
        harness.until(lambda: "ACTIVE" in self.server.curl("GET", "/v1/silos/orders-1").body, what="the registration")
        self.assertEqual("1", self.ask("add order-0"))

    def output(self):
        return Path(self.folder, "output").read_text()

    def saved(self):
        return sorted(re.findall(r"(?m)^saved (.*)$", self.output()))

    def assert_exit(self, code):
        """With sanitizers, a leak changes the code to 1, and prints a report."""
        self.assertEqual(code, self.silo.wait(harness.PATIENCE_S), self.output())
        self.assertNotIn("Sanitizer", self.output())

    def is_listening(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def send(self, text):
        connection = self.enterContext(socket.create_connection(("127.0.0.1", self.port), harness.PATIENCE_S))
        connection.sendall(text.encode())
        return connection

    def answer(self, connection):
        with connection, connection.makefile() as lines:
            return lines.readline().strip()

    def ask(self, line):
        return self.answer(self.send(line + "\n"))

    def assert_unanswered(self, connection):
        self.assertEqual([], select.select([connection], [], [], 0)[0], "the silo has answered or closed the connection")

    def freeze_tracker(self):
        self.server.process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.thaw_tracker)
        threads = Path(f"/proc/{self.server.process.pid}/task")
        harness.until(lambda: all("T (stopped)" in path.read_text() for path in threads.glob("*/status")), what="SIGSTOP")

    def thaw_tracker(self):
        self.server.process.send_signal(signal.SIGCONT)

    def test_calls_and_picks_are_answered_and_calls_are_reported(self):
        self.start()
        self.assertEqual(["2", "1"], [self.ask("add order-0"), self.ask("add order-1")])
        self.assertEqual("orders-1", self.ask("pick order-0"))
        self.assertEqual("unknown command", self.ask("add"))
        self.assertEqual("line too long", self.answer(self.send("x" * 255)))

        self.silo.send_signal(signal.SIGINT)
        self.assert_exit(0)
        self.assertRegex(self.server.curl("GET", "/metrics").body, r"(?m)^qvt_actor_calls_total.*OrderActor.* 3$")

    def test_a_slow_or_silent_client_delays_nobody(self):
        self.start()
        silent, slow = self.send(""), self.send("add ord")
        self.assertEqual("2", self.ask("add order-0"))

        slow.sendall(b"er-0\n")
        self.assertEqual("3", self.answer(slow))
        self.assert_unanswered(silent)

        self.silo.terminate()
        self.assert_exit(0)

    def test_calls_are_served_while_a_pick_waits_for_the_tracker(self):
        self.start()
        self.freeze_tracker()
        pick = self.send("pick order-0\n")
        self.assertEqual("2", self.ask("add order-0"))
        self.assert_unanswered(pick)

        self.thaw_tracker()
        self.assertEqual("orders-1", self.answer(pick))

    def test_no_other_client_gets_the_pick_of_a_client_that_has_gone(self):
        self.start()
        self.freeze_tracker()
        gone = self.send("pick order-0\n")
        self.assertEqual("2", self.ask("add order-0"))
        gone.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # close resets the connection
        gone.close()
        self.assertEqual("3", self.ask("add order-0"))

        newcomer = self.send("")  # it would get the first free descriptor
        later_pick = self.send("pick order-0\n")
        self.assertEqual("4", self.ask("add order-0"))
        self.thaw_tracker()
        self.assertEqual("orders-1", self.answer(later_pick))
        self.assert_unanswered(newcomer)

        self.silo.terminate()
        self.assert_exit(0)

    def test_a_repeated_sigterm_saves_all_actors_and_unregisters(self):
        self.start()
        for number in range(1, ORDERS):
            self.assertEqual("1", self.ask(f"add order-{number}"))

        # The frozen tracker holds up the stop, so the second signal comes in its middle.
        self.freeze_tracker()
        self.silo.terminate()
        self.assertEqual("2", self.ask("add order-0"))
        self.silo.terminate()
        self.assertEqual("3", self.ask("add order-0"))
        self.thaw_tracker()

        self.assert_exit(0)
        self.assertEqual(["order-0: 3"] + sorted(f"order-{number}: 1" for number in range(1, ORDERS)), self.saved())
        record = self.server.curl("GET", "/v1/silos/orders-1").json["silo"]
        self.assertEqual("SILO_STATUS_DEAD", record["status"])
        self.assertNotIn("crashedAt", record)

    def test_a_stopping_silo_refuses_the_actors_that_it_has_saved(self):
        self.start()
        self.freeze_tracker()
        self.silo.terminate()
        harness.until(self.saved, what="the save")
        self.assertEqual(["refused", "refused"], [self.ask("add order-0"), self.ask("add order-1")])

        self.thaw_tracker()
        self.assert_exit(0)
        self.assertEqual(["order-0: 1"], self.saved())

    def test_the_loop_runs_before_a_tracker_answers(self):
        self.freeze_tracker()
        self.launch()
        harness.until(self.is_listening, what="the silo's listener")
        asked_s = time.monotonic()
        self.assertEqual("1", self.ask("add order-0"))
        self.assertLess(time.monotonic() - asked_s, DEFAULT_START_TIMEOUT_S - 1)

        self.thaw_tracker()
        self.assertEqual("2", self.ask("add order-0"))

    def test_a_silo_that_is_refused_ends_with_1(self):
        self.launch("..")
        self.assert_exit(1)
        self.assertIn("silo refused", self.output())


if __name__ == "__main__":
    harness.main()
