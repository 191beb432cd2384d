#!/usr/bin/python3
"""examples/node/caller.js and docs/tasks/caller.md, with real silos that note each call that they run."""

import collections
import contextlib
import os
import re
import signal
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))

import harness  # noqa: E402
from manual import Reader, block, commands, read, section  # noqa: E402
from redis_harness import RedisServer  # noqa: E402
from stock_clients import NODE_MODULES, install_node_modules  # noqa: E402

CALLER = harness.ROOT / "examples/node/caller.js"
SILO = Path(__file__).with_name("http_silo.py")
PAGE = read("tasks/caller.md")
OUTCOME = re.compile(r"(?m)^call (\d+) of \S+: (?:answered 200: (\S+)|lost: (.*))\n")
UNANSWERED = "{} gave no answer, but may have run the call"


class Cluster(harness.TestCase):
    """The tracker has its default lease and cache time, because the caller's times are made for these."""

    def start_tracker(self, store="memory"):
        self.server = self.serve(store=store, long_leases=False)
        self.journal = Path(self.folder, "journal")
        self.silos = {}

    def start(self, command, **options):
        process = subprocess.Popen(command, **options)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def start_silos(self, build, *silo_ids, is_reachable=True):
        environment = {**os.environ, "QVT_SERVICE": "orders", "QVT_BUILD": build,
                       "PYTHONPATH": f"{harness.messages().folder}:{harness.ROOT / 'examples/python'}"}
        for silo_id in silo_ids:
            port = harness.free_port()
            registered_port = port if is_reachable else harness.free_port()
            command = [sys.executable, "-B", SILO, self.server.grpc, silo_id, str(port), str(registered_port), self.journal]
            self.silos[silo_id] = self.start(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        for silo_id in silo_ids:
            self.assertEqual(b"registered\n", self.silos[silo_id].stdout.readline())

    def register(self, silo_id, status=200, missing_bytes=0):
        """Registers a silo that sends no heartbeats, and gives each call the same answer."""
        def serve():
            while True:
                with contextlib.suppress(ConnectionError), listener.accept()[0] as connection:
                    connection.recv(4096)  # Node.js drops a connection whose answer comes before the request
                    connection.sendall(answer.encode())
                    while connection.recv(4096):
                        pass

        answer = f"HTTP/1.1 {status} -\r\nContent-Length: {len(silo_id) + missing_bytes}\r\n\r\n{silo_id}"
        listener = socket.create_server(("127.0.0.1", 0), backlog=1024)
        threading.Thread(target=serve, daemon=True).start()
        self.ctl("silo", "register", silo_id, "--address", f"127.0.0.1:{listener.getsockname()[1]}",
                 "--type", "OrderActor=2.1.0", "--ttl", "10m")

    def start_caller(self, source=CALLER):
        self.output = Path(self.folder, "calls")
        with open(self.output, "w") as output:
            self.caller = self.start(["node", source, self.server.url(""), "OrderActor", "2.1.0"], cwd=harness.ROOT,
                                     env={**os.environ, "NODE_PATH": str(NODE_MODULES)}, stdout=output)

    def outcomes(self):
        """(number, the silo that has answered, why the call was lost), in the order in which the calls ended."""
        self.assertIsNone(self.caller.poll(), "the caller has ended")
        return OUTCOME.findall(self.output.read_text())

    def losses(self):
        return collections.Counter(why for _, _, why in self.outcomes() if why)

    def expect_answers_from(self, *silo_ids):
        """Waits until exactly these silos have answered 100 new calls in a row, one for each actor."""
        def has_settled():
            newest = self.outcomes()[before:][-100:]
            return len(newest) == 100 and {silo_id for _, silo_id, _ in newest} == set(silo_ids)

        before = len(self.outcomes())
        harness.until(has_settled, what=f"answers from {silo_ids}")

    def expect_each_call_to_have_run_once_at_most(self):
        answered = {(number, silo_id) for number, silo_id, _ in self.outcomes() if silo_id}
        ran = re.findall(r"(?m)^call (\d+) (\S+)\n", self.journal.read_text())
        self.assertEqual([], [number for number, runs in collections.Counter(number for number, _ in ran).items() if runs > 1])
        self.assertEqual(set(), answered - set(ran))

    def wait_for_rollout(self, state):
        def has_state():
            return self.server.curl("GET", "/v1/actor-types/orders/rollout").json.get("rollout", {}).get("state") == state

        harness.until(has_state, 2 * harness.PATIENCE_S, state)


class Faults(Cluster):
    def test_no_call_runs_twice_and_only_calls_to_a_failing_silo_are_lost(self):
        self.start_tracker()
        self.ctl("policy", "update", "orders", "--steps", "25%:2s,100%:2s")
        self.start_silos("old", "old-1", "old-2")
        self.start_caller()
        self.expect_answers_from("old-1", "old-2")

        self.roll_out()
        self.assertEqual({}, self.losses())
        self.kill_a_silo()
        self.pause_a_silo()

        losses = self.losses()
        self.assertLessEqual(set(losses), {UNANSWERED.format("new-3"), UNANSWERED.format("new-2")})
        self.stop_the_tracker_and_lose_its_store()
        self.assertEqual(losses, self.losses())
        self.expect_each_call_to_have_run_once_at_most()

    def test_a_refused_call_goes_to_the_next_silo_and_a_half_answered_one_does_not(self):
        self.start_tracker()
        self.register("good")
        self.register("refusing", status=421)
        self.register("stuck", missing_bytes=1)
        self.start_caller()

        self.expect_answers_from("good")
        self.assertEqual([UNANSWERED.format("stuck")], list(harness.until(self.losses)))

    def roll_out(self):
        self.start_silos("new", "new-1", "new-2", "new-3")
        self.wait_for_rollout("ROLLOUT_STATE_COMPLETED")
        for silo_id in ("old-1", "old-2"):
            self.silos[silo_id].terminate()
        for silo_id in ("old-1", "old-2"):
            self.assertEqual(0, self.silos[silo_id].wait(harness.PATIENCE_S))
        self.expect_answers_from("new-1", "new-2", "new-3")

    def kill_a_silo(self):
        self.silos["new-3"].kill()
        self.expect_answers_from("new-1", "new-2")

    def pause_a_silo(self):
        self.silos["new-2"].send_signal(signal.SIGSTOP)
        self.expect_answers_from("new-1")
        self.silos["new-2"].send_signal(signal.SIGCONT)
        self.expect_answers_from("new-1", "new-2")

        # The silo has run these calls after the caller gave up, so a second attempt would have run them twice.
        late = {number for number, _, why in self.outcomes() if why == UNANSWERED.format("new-2")}
        self.assertTrue(late & set(re.findall(r"call (\d+) new-2", self.journal.read_text())))

    def stop_the_tracker_and_lose_its_store(self):
        self.server.kill()
        for _ in range(4):
            self.expect_answers_from("new-1", "new-2")

        self.server.restart(same_ports=True)
        self.start_silos("new", "new-4")
        self.expect_answers_from("new-1", "new-2", "new-4")


class LostStores(Cluster):
    """These silos never register again, so only the routes that the caller keeps still have them."""

    def expect_routes_to_be_kept_for_a_lease(self, lose_store):
        self.register("before")
        for number in range(9):  # the old revision must be higher than any that the new store reaches
            self.ctl("policy", "update", f"Type{number}", "--min-ready", "3")
        self.register("also-before")
        self.start_caller()
        self.expect_answers_from("before", "also-before")

        began = time.monotonic()
        lose_store()
        self.register("after")
        harness.until(lambda: any(silo_id == "after" for _, silo_id, _ in self.outcomes()), what="a call to the new silo")

        self.assertGreaterEqual(time.monotonic() - began, 15)
        self.expect_answers_from("after")
        self.assertEqual({}, self.losses())

    def test_a_tracker_restarts_without_its_data(self):
        self.start_tracker()
        self.expect_routes_to_be_kept_for_a_lease(lambda: self.server.restart(crash=True, same_ports=True))

    def test_redis_goes_back_to_a_backup_while_no_tracker_runs(self):
        def lose_store():
            self.server.kill()
            redis.restart()
            self.server.restart(same_ports=True)

        redis = self.enterContext(RedisServer())
        self.start_tracker(redis.url)
        self.ctl("policy", "update", "--min-ready", "3")
        redis.cli("SAVE")
        self.expect_routes_to_be_kept_for_a_lease(lose_store)

    def test_redis_is_flushed_while_no_tracker_runs(self):
        def lose_store():
            self.server.kill()
            redis.cli("FLUSHALL")
            self.server.restart(same_ports=True)

        redis = self.enterContext(RedisServer())
        self.start_tracker(redis.url)
        self.expect_routes_to_be_kept_for_a_lease(lose_store)


class Reports(Cluster):
    """The caller has the code of the page that reports silent silos."""

    def setUp(self):
        super().setUp()
        self.start_tracker()
        reports = block(PAGE, "js", "reportSilence").replace("localhost:7070", self.server.grpc)
        head = "function noteSilence(silo) {\n"
        source = Path(self.folder, "caller.js")
        source.write_text(CALLER.read_text().replace(head, f"{reports}\n{head}reportSilence(silo);\n"))

        self.start_silos("old", "old-1", "old-2")
        self.start_caller(source)
        self.expect_answers_from("old-1", "old-2")

    def test_the_status_names_a_silo_that_callers_cannot_reach(self):
        def failing():
            problems = self.server.curl("GET", "/v1/status").json["problems"]
            return [problem["siloIds"] for problem in problems if problem["kind"].endswith("SILO_FAILS")]

        self.start_silos("old", "old-3", is_reachable=False)
        self.assertEqual([["old-3"]], harness.until(failing, 2 * harness.PATIENCE_S))
        self.assertEqual({}, self.losses())

    def test_the_guard_stops_a_build_that_callers_cannot_reach(self):
        self.ctl("policy", "update", "orders", "--steps", "25%:10m,100%")
        self.start_silos("new", "new-1", "new-2", is_reachable=False)
        self.wait_for_rollout("ROLLOUT_STATE_ROLLED_BACK")
        self.assertIn("callers get no answer", self.ctl("rollout", "status", "orders"))
        self.expect_answers_from("old-1", "old-2")


class Page(Reader):
    def test_try_it(self):
        install, *steps, (call, shows) = commands(section(PAGE, "Try it", "Report a silo that does not answer"))
        self.assertIn("npm install", install[0])
        self.link_repository()
        self.succeed(f"export NODE_PATH={NODE_MODULES} PATH=$PATH:{os.environ['PATH']}")
        self.succeed("qvtd --store memory 2>qvtd.log &")
        self.repeat_until("qvtctl status")

        for step, _ in steps:
            self.succeed(step)
        self.succeed(f"{call} >calls.log &")
        self.repeat_until("cat calls.log", shows)


if __name__ == "__main__":
    install_node_modules()
    harness.main()
