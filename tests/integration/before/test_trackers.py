#!/usr/bin/python3
"""Trackers of the last release beside today's: on one Redis, and one after the other on one store."""

import contextlib
import json
import sqlite3
import threading
import time

from releases import (BEFORE, BOTH_WAYS, TODAY, VERSIONS, Case, RedisServer, builds, found, harness, policies, qvtctl, register,
                      register_build, scheduling, until)

import scene
from scene_case import SceneCase
from stored import FLAGS, HOME_FLAGS, RELEASES, ask, show_records
from votes_case import PAGES, PAY_FAILS, VotesCase, both, votes

RECORDS = "{qvt:default}:records"

# Today's tracker takes the share from the frozen build of the service blog. In its first turn, 0.10.0 gives the share back.
WITHHELD_SHARE = "default/RECORD_KIND_SERVICE/blog.service.builds[0].slots"


class OneRedis(Case):
    def test_trackers_of_both_versions_share_one_redis(self):
        with RedisServer() as redis:
            trackers = [self.run_tracker(build, redis.url) for build in VERSIONS]
            for number, (tracker, build) in enumerate(zip(trackers, VERSIONS)):
                register(build, tracker, f"silo-{number}", f"{number + 1}.0.0")
                qvtctl(build, tracker, "policy", "set", f"Type{number}", "--mode", "backward")
            for tracker in trackers:
                until(lambda tracker=tracker: found(tracker) == {"silo-0", "silo-1"})
                until(lambda tracker=tracker: set(policies(tracker)) == {"Type0", "Type1"})
            qvtctl(TODAY, trackers[1], "silo", "cordon", "silo-0")
            until(lambda: found(trackers[0]) == {"silo-1"})
            # The old tracker writes the record anew; what operators set stays.
            register(BEFORE, trackers[0], "silo-0", "1.0.1")
            until(lambda: scheduling(trackers[1], "silo-0") == "SCHEDULING_CORDONED")
            for tracker in trackers:
                self.assertEqual(0, tracker.stop())
            tracker = self.run_tracker(BEFORE, redis.url)
            self.assertEqual({"silo-1"}, found(tracker))

    def test_a_displaced_silo_is_hidden_and_comes_back_through_the_old_tracker(self):
        with RedisServer() as redis:
            before, today = trackers = [self.run_tracker(build, redis.url) for build in VERSIONS]
            register(BEFORE, before, "old", "1.0.0", "10.0.0.5")
            until(lambda: found(today) == {"old"})
            register(TODAY, today, "new", "2.0.0", "10.0.0.5")
            for tracker in trackers:
                until(lambda tracker=tracker: found(tracker) == {"new"})
            for _ in range(3):
                qvtctl(BEFORE, before, "heartbeat", "old")
            for tracker in trackers:
                until(lambda tracker=tracker: found(tracker) == {"old", "new"})


class Replacement(Case):
    """The procedure of docs/tasks/upgrade-qvt.md, while a silo and a caller of the last release run."""

    def call_until(self, is_over, endpoints, outcomes):
        while not is_over.is_set():
            for words in ("find", "orders", "--linearizable"), ("policy", "set", "Other", f"--min-ready={len(outcomes) % 9}"):
                outcomes.append(harness.qvtctl(*words, f"--endpoint={endpoints}", program=BEFORE / "bin/qvtctl"))

    def test_trackers_are_upgraded_and_go_back_one_by_one_without_a_failed_call(self):
        redis = self.enterContext(RedisServer())
        trackers = [self.run_tracker(BEFORE, redis.url) for _ in range(2)]
        endpoints = ",".join(tracker.grpc for tracker in trackers)
        self.run_wrapper(BEFORE, endpoints, "first", "--address=first:1", "--check=true", "--ttl=6s")
        until(lambda: builds(trackers[0]) == ["first proven"])
        registered = ask(trackers[0], "GET", "silos/first")["silo"]

        is_over, outcomes = threading.Event(), []
        caller = threading.Thread(target=self.call_until, args=(is_over, endpoints, outcomes))
        caller.start()
        self.addCleanup(is_over.set)

        for build in TODAY, BEFORE:
            for tracker in trackers:
                tracker.program = build / "bin/qvtd"
                tracker.restart(same_ports=True)
                time.sleep(2)  # the four pauses together outlast the silo's lease

        is_over.set()
        caller.join()
        self.assertGreater(len(outcomes), 10)
        self.assertEqual([], [outcome for outcome in outcomes if outcome.returncode != 0])
        self.assertEqual([], [outcome for outcome in outcomes[::2] if "first:1" not in outcome.stdout])
        silo = ask(trackers[0], "GET", "silos/first")["silo"]
        self.assertEqual((registered["incarnation"], "SILO_STATUS_ACTIVE"), (silo["incarnation"], silo["status"]))


class GoingBack(Case, SceneCase):
    """The old tracker goes on with all that today's tracker has stored. tests/stored has the other direction."""

    def expect_to_go_back(self, store):
        new = self.run_tracker(TODAY, store, *FLAGS, *HOME_FLAGS)
        qvtctl(TODAY, new, "cluster", "create", "default")
        scene.fill(new, RELEASES[-1])
        until(lambda: ask(new, "GET", "silos/leaving/drain")["drain"]["phase"] == "DRAIN_PHASE_UNREACHABLE")
        stored = show_records(new, RELEASES[-1])
        self.assertEqual(0, new.stop())

        old = self.run_tracker(BEFORE, store, *FLAGS, *HOME_FLAGS)
        self.expect_fields(stored, show_records(old, RELEASES[-1]), but=[WITHHELD_SHARE])
        self.expect_scene(RELEASES[-1], old)

    def test_with_sqlite(self):
        self.expect_to_go_back(self.sqlite())

    def test_with_redis(self):
        self.expect_to_go_back(self.enterContext(RedisServer()).url)

    def test_a_snapshot_of_either_version_is_restored_by_the_other(self):
        for number, (writer, reader) in enumerate(BOTH_WAYS):
            with self.subTest(writer=writer):
                file = f"{self.folder}/{number}.qvt"
                source, target = self.run_tracker(writer, "memory"), self.run_tracker(reader, "memory")
                register_build(source, "good")
                until(lambda: builds(source) == ["good proven"])
                register_build(source, "bad")
                qvtctl(writer, source, "rollout", "rollback", "orders")
                qvtctl(writer, source, "policy", "set", "Order", "--mode", "backward")

                qvtctl(writer, source, "snapshot", "save", file)
                qvtctl(reader, target, "snapshot", "restore", file)
                register_build(target, "bad")
                register_build(target, "good")

                self.assertEqual(["good proven", "bad rejected"], builds(target))
                self.assertEqual(policies(source), policies(target))


class Crashes(Case):
    def test_each_release_goes_on_with_the_wal_file_that_a_killed_tracker_has_left(self):
        silos = set()
        for number, build in enumerate((BEFORE, TODAY, BEFORE, TODAY, TODAY, BEFORE, BEFORE, TODAY) * 2):
            tracker = self.run_tracker(build, self.sqlite())
            self.assertEqual(silos, found(tracker))

            # In the second half, each run has a checkpoint.
            if number >= 8:
                qvtctl(build, tracker, "policy", "set", f"Type{number}", "--mode", "backward")
            silos.add(f"silo-{number}")
            register(build, tracker, f"silo-{number}", "1.0.0")
            tracker.kill()
            self.assertNotIn('event="store', tracker.log())


class SavedCallers(Case):
    def run_tracker_with_caller(self, build, store, caller):
        """The caller needs the build 1.0 of orders, while 1.1 is rolled out."""
        server = self.run_tracker(build, store)
        for service, version in (("front", "1.0"), ("orders", "1.0"), ("orders", "1.1")):
            name = f"{service}-{version}"
            qvtctl(build, server, "silo", "register", name, f"--address={name}:1", f"--service={service}",
                   f"--build={version}", f"--type={service.title()}={version}")
        qvtctl(build, server, "find", "Orders", "--version=1.0", f"--caller={caller}")
        return server

    def expect_caller(self, server, caller):
        until(lambda: f'"{caller}"' in server.curl("GET", "/v1/services").body, what=f"the saved caller {caller}")

    def test_either_release_reads_the_callers_that_the_other_saved_in_sqlite(self):
        for number, (writer, reader) in enumerate(BOTH_WAYS):
            with self.subTest(writer=writer):
                store = f"sqlite:{self.folder}/{number}.db"
                self.assertEqual(0, self.run_tracker_with_caller(writer, store, "billing").stop())

                self.expect_caller(self.run_tracker(reader, store), "billing")

    def test_either_release_reads_the_callers_that_the_other_saved_in_redis(self):
        for writer, reader in BOTH_WAYS:
            with self.subTest(writer=writer):
                redis = self.enterContext(RedisServer())
                server = self.run_tracker_with_caller(writer, redis.url, "front-1.0")
                until(lambda: redis.cli("EXISTS", "{qvt:default}:soft:saved") == "1", what="the save of the callers")
                server.kill()

                # The reader must not learn of the caller from the counts that trackers exchange.
                redis.cli("DEL", "{qvt:default}:soft:demand")
                self.expect_caller(self.run_tracker(reader, redis.url), "front 1.0")

    def ask_for_many_tenants(self, server):
        """The build new can serve the version, but lacks the last tenant. The list has no room for that one's value."""
        for build, version in (("old", "1.0.0"), ("new", "1.1.0")):
            qvtctl(TODAY, server, "silo", "register", build, f"--address={build}:1", "--service=orders", f"--build={build}",
                   f"--type=Order={version}", "--label=tenant=0")
        for tenant in range(300):
            query = f"version=1.0.0&mode=COMPATIBILITY_MODE_BACKWARD&caller=gateway&labels=tenant%3D{tenant}"
            ask(server, "GET", f"actor-types/Order/compatible-silos?{query}")

        qvtctl(TODAY, server, "silo", "update", "old", "--label=tenant=299", "--yes")
        self.expect_need(server, "gateway may ask")

    def expect_need(self, server, words):
        until(lambda: any(words in need["why"] for need in ask(server, "GET", "services").get("needs", [])), what=words)

    def test_the_old_tracker_keeps_the_build_of_a_tenant_whose_find_kept_only_its_keys(self):
        store = self.sqlite()
        new = self.run_tracker(TODAY, store)
        self.ask_for_many_tenants(new)
        self.assertEqual(0, new.stop())
        self.expect_need(self.run_tracker(BEFORE, store), "more different questions")

        redis = self.enterContext(RedisServer())
        old = self.run_tracker(BEFORE, redis.url)
        self.ask_for_many_tenants(self.run_tracker(TODAY, redis.url))
        self.expect_need(old, "more different questions")


class Votes(Case, VotesCase):
    def test_either_tracker_decides_with_the_votes_of_the_other(self):
        for teller, judge in BOTH_WAYS:
            with self.subTest(teller=teller):
                redis = self.use(RedisServer())
                self.server = self.run_tracker(teller, redis.url)
                self.open_rollout()
                self.vote_with_all_slots(PAGES[:40])  # more than one message takes
                self.report(both("POST /pay", 500, users=4))

                late = self.run_tracker(judge, redis.url)
                self.until_votes(late, 40 * 2048 + 64)
                self.assertEqual(0, self.server.stop())

                self.server = late
                self.report([votes("POST /pay", 3, 500, target=True)])
                self.assertEqual(PAY_FAILS, self.until_state("ROLLED_BACK")["decision"]["votes"]["text"])

    def change_tracker_after_a_question(self, store, writer, reader):
        def shown():
            """0.10.0 does not know the field `withholdsShare`."""
            records = self.ask("GET", "/v1/actor-types/Order/rollout")["rollout"], self.ask("GET", "/v1/audit")["entries"]
            return json.dumps(records).replace(', "withholdsShare": true', "")

        self.server = self.run_tracker(writer, store)
        self.open_rollout(tolerate={"endpoints": ["/export"]})
        self.report(both("GET /") + both("GET /gone", 404))
        self.until_state("FROZEN")
        written = shown()
        self.assertEqual(0, self.server.stop())

        self.server = self.run_tracker(reader, store)
        self.assertEqual(written, shown())
        self.control("RESUME")
        self.assertEqual(["GET /gone"], [found["endpoint"] for found in self.control("ADVANCE")["acceptedFindings"]])
        self.assertEqual(0, self.server.stop())

    def test_either_tracker_goes_on_with_a_finding_in_the_sqlite_file_of_the_other(self):
        for number, (writer, reader) in enumerate(BOTH_WAYS):
            with self.subTest(writer=writer):
                file = f"{self.folder}/{number}.db"
                self.change_tracker_after_a_question(f"sqlite:{file}", writer, reader)
                with contextlib.closing(sqlite3.connect(file)) as database:
                    self.assertEqual((4,), database.execute("PRAGMA user_version").fetchone())

    def test_either_tracker_goes_on_with_a_finding_in_the_redis_of_the_other(self):
        for writer, reader in BOTH_WAYS:
            with self.subTest(writer=writer), RedisServer() as redis:
                self.change_tracker_after_a_question(redis.url, writer, reader)
                self.assertEqual("4", redis.cli("HGET", RECORDS, "format"))


if __name__ == "__main__":
    harness.main()
