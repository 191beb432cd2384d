#!/usr/bin/python3
"""Programs, libraries and data of commit 98141e6 beside those of today. That release has rollouts, drains and homes."""

import json
import os
import subprocess
import sys
import time
from pathlib import Path

from every_release import Data, Libraries, Trackers
from releases import TODAY, Case, RedisServer, build_release, harness, policies, qvtctl, register, scheduling, until

import homes_case  # releases has made it findable

BEFORE = build_release("98141e6", "upgrade_silo", "upgrade_caller", "actors_host", "actors_sender")
OVERFLOW = "4294967295"


def rollout(server):
    return server.curl("GET", "/v1/actor-types/Order/rollout").json


def is_in(server, state):
    return rollout(server).get("rollout", {}).get("state") == f"ROLLOUT_STATE_{state}"


def type_state(server, actor_type="Order"):
    return server.curl("GET", f"/v1/actor-types/{actor_type}/state").json.get("state", {})


def report(server, silo_id, version, ok=0, failed=0):
    calls = [{"actorType": "Order", "version": version, "ok": ok, "failed": failed}]
    answer = server.curl("POST", f"/v1/silos/{silo_id}/heartbeat", {"calls": calls})
    assert answer.status == 200, answer


def register_two(build, server, name, version):
    for number in (1, 2):
        register(build, server, f"{name}-{number}", version)


def make_current(build, server, actor_type, version):
    """Makes the version that the silos have the current one, by a rollout of one step."""
    qvtctl(build, server, "policy", "set", actor_type, "--mode", "major")
    qvtctl(build, server, "rollout", "start", actor_type, version, "--from", "0.1.0", "--steps", "100%:1h")
    qvtctl(build, server, "rollout", "advance", actor_type)


class Release(Case, Trackers, Data, Libraries):
    before = BEFORE


class Demos(Case):
    """The demos of that release judge each call and each message, and end with 0 if all were right."""

    def run_demo(self, name, argument, **commands):
        """commands: shell commands that stand in for some programs of that release."""
        for program in (BEFORE / "bin").iterdir():
            script = Path(self.folder, program.name)
            script.write_text("#!/bin/sh\n" + commands.get(program.name, f'exec "{program}" "$@"'))
            script.chmod(0o755)
        command = [sys.executable, "-B", BEFORE.parents[1] / "examples" / name / "demo.py", self.folder, argument]
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        self.assertEqual(0, done.returncode, done.stdout)

    @staticmethod
    def of_today(*programs):
        return {program: f'exec "{TODAY}/bin/{program}" "$@"' for program in programs}

    def test_the_tracker_of_today_completes_a_good_version_of_old_silos_and_stops_a_bad_one(self):
        self.run_demo("upgrade", "2", **self.of_today("qvtd"))

    def test_the_old_tracker_does_the_same_for_the_programs_of_today(self):
        self.run_demo("upgrade", "2", **self.of_today("qvtctl", "upgrade_silo", "upgrade_caller"))

    def test_actors_move_from_old_silos_to_old_programs_on_the_library_of_today(self):
        host = f'case $1 in silo-[456]) export LD_LIBRARY_PATH="{TODAY}/lib";; esac; exec "{BEFORE}/bin/actors_host" "$@"'
        self.run_demo("actors", "200", actors_host=host, **self.of_today("qvtd"))

    def test_actors_move_to_old_silos_although_these_do_not_know_pings(self):
        host = f'case $1 in silo-[123]) export LD_LIBRARY_PATH="{TODAY}/lib";; esac; exec "{BEFORE}/bin/actors_host" "$@"'
        self.run_demo("actors", "200", actors_host=host, **self.of_today("qvtd"))


class OpenWork(Case):
    """The old tracker stops in the middle of its work, and the tracker of today goes on with it."""

    def expect_to_go_on(self, store):
        server = self.run_tracker(BEFORE, store, "--home-lease=6s")
        host = homes_case.Silo(server, "host")
        self.addCleanup(host.silence)
        register_two(BEFORE, server, "old", "1.0.0")
        register(BEFORE, server, "leaving", "1.0.0")
        qvtctl(BEFORE, server, "policy", "set", "Order", "--mode", "major")
        until(lambda: homes_case.shares(server) == {"host": 1024})
        qvtctl(BEFORE, server, "rollout", "start", "Order", "2.0.0", "--steps", "10%:1h,50%:1s,100%:1s")
        qvtctl(BEFORE, server, "rollout", "advance", "Order")
        self.assertEqual(200, server.curl("POST", "/v1/silos/leaving/drain", {"timeout": "600s"}).status)

        def shown():
            record, drain = rollout(server)["rollout"], server.curl("GET", "/v1/silos/leaving/drain").json["drain"]
            return ([record[key] for key in ("number", "state", "step", "steps", "targetVersion")],
                    [drain[key] for key in ("siloId", "incarnation")], scheduling(server, "leaving"), homes_case.slots(server))

        kept = shown()
        server.program = TODAY / "bin/qvtd"
        server.restart()
        self.assertEqual(kept, shown())
        for number in (1, 2, 3):
            register(BEFORE, server, f"new-{number}", "2.0.0")

        def beat():
            for number in (1, 2, 3):
                report(server, f"new-{number}", "2.0.0")
            self.assertEqual(200, server.curl("POST", "/v1/silos/leaving/heartbeat", {"empty": True}).status)

        until(lambda: beat() or is_in(server, "COMPLETED"))
        self.assertEqual("2.0.0", type_state(server)["currentVersion"])
        until(lambda: beat() or server.curl("GET", "/v1/silos/leaving/drain").json["drain"]["phase"] == "DRAIN_PHASE_EMPTY")

    def test_in_sqlite(self):
        self.expect_to_go_on(self.sqlite())

    def test_in_redis(self):
        self.expect_to_go_on(self.enterContext(RedisServer()).url)

    def test_the_old_tracker_does_not_open_a_file_with_steps_in_a_policy(self):
        server = self.run_tracker(TODAY, self.sqlite())
        steps = {"policy": {"rollout": {"steps": [{"basisPoints": 10000}]}}}
        self.assertEqual(200, server.curl("PUT", "/v1/policy", steps).status)
        server.program = BEFORE / "bin/qvtd"
        with self.assertRaisesRegex(RuntimeError, "has format 3, written by a newer version"):
            server.restart()
        server.program = TODAY / "bin/qvtd"
        server.start()
        self.assertIn("rollout", server.curl("GET", "/v1/policy").json["policy"])

    def test_an_old_snapshot_file_is_restored(self):
        file = f"{self.folder}/snapshot"
        old = self.run_tracker(BEFORE, "memory")
        register_two(BEFORE, old, "old", "1.0.0")
        qvtctl(BEFORE, old, "policy", "set", "Order", "--mode", "major")
        qvtctl(BEFORE, old, "silo", "cordon", "old-1")
        qvtctl(BEFORE, old, "floor", "set", "Cart", "2")
        qvtctl(BEFORE, old, "rollout", "start", "Order", "2.0.0")
        qvtctl(BEFORE, old, "rollout", "rollback", "Order")
        qvtctl(BEFORE, old, "snapshot", "save", file)
        for tool in (BEFORE, TODAY):
            with self.subTest(tool=tool):
                today = self.run_tracker(TODAY, "memory")
                qvtctl(tool, today, "snapshot", "restore", file)
                register(BEFORE, today, "old-1", "1.0.0")
                self.assertEqual("SCHEDULING_CORDONED", scheduling(today, "old-1"))
                self.assertEqual({"Order": "COMPATIBILITY_MODE_MAJOR"}, policies(today))
                state = type_state(today)
                self.assertEqual(("1.0.0", ["2.0.0"]), (state["currentVersion"], state["rolledBackVersions"]))
                self.assertEqual(2, type_state(today, "Cart")["stateFloor"])


class OneRedis(Case):
    """A tracker of each version on one Redis."""

    def setUp(self):
        super().setUp()
        self.redis = self.enterContext(RedisServer())
        self.old, self.today = self.trackers = [self.run_tracker(build, self.redis.url) for build in (BEFORE, TODAY)]

    def start_rollout(self, build, tracker, steps):
        register_two(build, tracker, "old", "1.0.0")
        register_two(build, tracker, "new", "2.0.0")
        qvtctl(build, tracker, "policy", "set", "Order", "--mode", "major")
        qvtctl(build, tracker, "rollout", "start", "Order", "2.0.0", "--from", "1.0.0", "--steps", steps)
        for tracker in self.trackers:
            until(lambda: is_in(tracker, "RUNNING"))

    def test_what_the_old_tracker_would_misread_waits_for_the_upgrade_of_the_store(self):
        register(TODAY, self.today, "first", "1.0.0")
        register_two(BEFORE, self.old, "old", "1.0.0")
        self.today.curl("GET", "/v1/status?linearizable=true")
        order, last = {"actorType": "Order"}, {"basisPoints": 10000}
        rollouts = [
            {"actorTypes": [order], "wholeBuild": True},
            {"actorTypes": [order], "steps": [{**last, "approval": True}]},
            {"actorTypes": [order, {"actorType": "Voucher"}]},
            {"actorTypes": [{**order, "targetVersion": "2.1.0"}]},
        ]
        wants = [("POST", "/v1/rollouts", {"rollout": {"targetVersion": "2.0.0", **one}}) for one in rollouts]
        wants.append(("PUT", "/v1/policy", {"policy": {"rollout": {"steps": [last]}}}))
        for want in wants:
            self.assertEqual("STORE_FORMAT", self.today.curl(*want).reason, want)
        qvtctl(TODAY, self.today, "rollout", "start", "Order", "2.0.0")
        replace = {"rollout": {"targetVersion": "2.0.1", "actorTypes": [order]}, "replace": True}
        self.assertEqual("STORE_FORMAT", self.today.curl("POST", "/v1/rollouts", replace).reason)
        harness.qvtctl("store", "upgrade", "--yes", "--redis", self.redis.address, check=True, timeout_s=None)
        self.assertEqual(200, self.today.curl("POST", "/v1/rollouts", replace).status)
        self.assertEqual("FORMAT", self.old.curl("PUT", "/v1/policy", {"policy": {"minReady": 1}}).reason)
        qvtctl(BEFORE, self.today, "rollout", "list")

    def test_an_unhealthy_silo_keeps_its_slots_because_the_old_tracker_would_move_them_back(self):
        homes_case.create(self.today)
        silos = {name: homes_case.Silo(self.today, name) for name in "ab"}
        for silo in silos.values():
            self.addCleanup(silo.silence)
        homes_case.HomesCase.settle(self, list(silos.values()), a=512, b=512)
        silos["a"].health = homes_case.pb.Health(cpu_percent=100, memory_percent=99, latency_ms=5000)
        until(lambda: self.today.curl("GET", "/v1/silos/a").json["silo"].get("unhealthy"))
        time.sleep(6)  # the tracker looks at load and health every 5 s
        self.assertEqual([], list(homes_case.homes(self.today).moves))

    def test_each_step_is_taken_once(self):
        self.start_rollout(BEFORE, self.old, "10%:1h,20%:1s,30%:1s,50%:1s,100%:1s")
        changes = self.enterContext(self.today.changes("/v1/watch?recordKinds=RECORD_KIND_ROLLOUT"))
        qvtctl(TODAY, self.today, "rollout", "advance", "Order")

        def call():
            for tracker, number in zip(self.trackers, (1, 2)):
                report(tracker, f"old-{number}", "1.0.0", ok=50)
                report(tracker, f"new-{number}", "2.0.0", ok=50)

        until(lambda: call() or all(is_in(tracker, "COMPLETED") for tracker in self.trackers))
        steps = []
        while "ROLLOUT_COMPLETED" not in (line := changes.read_line()):
            if "ROLLOUT_STEPPED" in line:
                steps += [put["rollout"]["step"] for put in json.loads(line)["change"]["puts"] if "rollout" in put]
        self.assertEqual([1, 2, 3, 4], steps)

    def test_calls_count_whichever_tracker_hears_of_them(self):
        self.start_rollout(TODAY, self.today, "50%:1h,100%")

        def counted(tracker):
            comparison, = rollout(tracker)["progress"].get("comparisons", [{}])
            return [int(comparison.get(side, {}).get("calls", 0)) for side in ("current", "target")]

        for tracker, number, calls in ((self.old, 1, 300), (self.today, 2, 400)):
            report(tracker, f"old-{number}", "1.0.0", ok=calls)
            report(tracker, f"new-{number}", "2.0.0", ok=2 * calls)
        for tracker in self.trackers:
            until(lambda: counted(tracker) == [700, 1400])

    def test_failures_that_only_the_old_tracker_hears_of_stop_a_rollout(self):
        self.start_rollout(TODAY, self.today, "50%:1h,100%")

        def call():
            report(self.today, "old-1", "1.0.0", ok=100)
            report(self.old, "new-1", "2.0.0", ok=50, failed=50)

        until(lambda: call() or all(is_in(tracker, "FROZEN") for tracker in self.trackers))


class Overflow(Case):
    def start(self, server, program, *words):
        process = subprocess.Popen([BEFORE / "bin" / program, *words], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                   env={**os.environ, "QVT_ENDPOINTS": server.grpc})
        self.addCleanup(process.stdin.close)
        return self.enterContext(harness.LineStream(process))

    def test_there_is_no_overflow_while_an_old_tracker_shares_the_redis(self):
        redis = self.enterContext(RedisServer())
        today = self.run_tracker(TODAY, redis.url)
        for number in range(4):
            register(TODAY, today, f"old-{number}", "1.0.0")
        make_current(TODAY, today, "Order", "1.0.0")
        for number in range(3):
            register(TODAY, today, f"new-{number}", "2.0.0")
            qvtctl(TODAY, today, "silo", "unregister", f"old-{number}")
        until(lambda: type_state(today).get("rollout") == OVERFLOW)

        # The others notice an old tracker when it writes. An idle one writes only the tick, and skips even that if its
        # checks always come within 100 ms after another tracker's. This write changes nothing about Order.
        old = self.run_tracker(BEFORE, redis.url)
        qvtctl(BEFORE, old, "policy", "set", "Other", "--mode", "major")
        until(lambda: "rollout" not in type_state(today))
        # The size shows that the tracker has looked at the silos again.
        qvtctl(TODAY, today, "silo", "unregister", "new-0")
        until(lambda: type_state(today).get("size") == 3)
        self.assertNotIn("rollout", type_state(today))
        qvtctl(BEFORE, old, "rollout", "start", "Order", "2.0.0")

    def test_an_old_caller_follows_an_overflow(self):
        server = self.run_tracker(TODAY, "memory")
        self.assertEqual("ready", self.start(server, "upgrade_silo", "old", "1.0.0", "0").read_line())
        # These three only give the type its size. They are gone before the first call.
        for number in range(3):
            place = ["--address", f"gone-{number}", "--port", "9000"]
            qvtctl(BEFORE, server, "silo", "register", f"gone-{number}", *place, "--type", "OrderActor=1.0.0")
        make_current(BEFORE, server, "OrderActor", "1.0.0")
        for number in range(3):
            self.assertEqual("ready", self.start(server, "upgrade_silo", f"new-{number}", "2.0.0", "0").read_line())
            qvtctl(BEFORE, server, "silo", "unregister", f"gone-{number}")
        until(lambda: type_state(server, "OrderActor").get("basisPoints") == 7500)
        self.assertEqual(OVERFLOW, type_state(server, "OrderActor")["rollout"])

        calls = self.start(server, "upgrade_caller", "5")
        # The library asks the tracker until its own snapshot is loaded, so the later calls are the ones that prove something.
        served = dict([calls.read_line().split()[1:] for _ in range(2000)][-50:])
        self.assertEqual({"1.0.0", "2.0.0"}, set(served.values()))
        for order, version in served.items():
            answer = server.curl("GET", f"/v1/actor-types/OrderActor/compatible-silos?actorId={order}").json
            self.assertEqual(answer["silos"][0]["version"], version, order)


if __name__ == "__main__":
    harness.main()
