#!/usr/bin/python3
"""Programs, libraries and data of commit de8478f beside those of today. That release has services and reports of proxies."""

import contextlib
import itertools
import json
import sqlite3
import subprocess

from every_release import Data, Libraries, Trackers
from releases import TODAY, Case, RedisServer, build_release, harness, qvtctl, register_build, until

from haproxy import Caller, Haproxy, Router, Service

BEFORE = build_release("de8478f")
BOTH_WAYS = ((BEFORE, TODAY), (TODAY, BEFORE))
STEPS = [{"basisPoints": 5000, "time": "3600s"}, {"basisPoints": 10000, "time": "3600s"}]
ROLLOUT = {"steps": STEPS, "keepCurrent": True, "maxLoad": 3, "tolerate": {"failures": "1%"}}
NEW_LISTS = ("endpoints", "acceptedFindings", "unseenEndpoints", "unseenTypes")


def without_empty_new_lists(fields):
    """Today's tracker shows these lists also if they are empty. The earlier one does not know them."""
    return {key: value for key, value in fields.items() if key not in NEW_LISTS or value != []}


def get(server, path):
    answer = server.curl("GET", f"/v1/{path}?linearizable=true")
    assert answer.status == 200, answer
    return json.loads(answer.body, object_hook=without_empty_new_lists)


def builds(server):
    """The id and the standing of each build. The current build is the first."""
    listed = [build for service in get(server, "services")["services"] for build in service["builds"]]
    return [f"{build['buildId']} {build['standing'].removeprefix('STANDING_').lower()}" for build in listed]


def rollout(server):
    """Without the token of testers, which the earlier tracker keeps but does not show."""
    return {key: value for key, value in get(server, "actor-types/orders/rollout")["rollout"].items() if key != "testerToken"}


def policy(server):
    return get(server, "actor-types/orders/policy")["policy"]


def set_policy(server):
    answer = server.curl("PUT", "/v1/actor-types/orders/policy", {"policy": {"service": "orders", "rollout": ROLLOUT}})
    assert answer.status == 200, answer


class Release(Case, Trackers, Data, Libraries):
    before = BEFORE


class Services(Case):
    def begin_release(self, tool, *trackers):
        """Rolls the build "bad" back, and opens the rollout of "next". The trackers take the requests in turns."""
        turns = itertools.cycle(trackers)
        set_policy(next(turns))
        register_build(next(turns), "first")
        until(lambda: builds(trackers[0]) == ["first proven"])
        register_build(next(turns), "bad")
        qvtctl(tool, next(turns), "rollout", "rollback", "orders")
        register_build(next(turns), "next")

    def finish_release(self, tool, *trackers):
        for tracker in trackers:
            self.assertEqual(["first proven", "next untried", "bad rejected"], builds(tracker))
            self.assertEqual("ROLLOUT_STATE_RUNNING", rollout(tracker)["state"])
        for _, tracker in zip(STEPS, itertools.cycle(trackers)):
            qvtctl(tool, tracker, "rollout", "advance", "orders")
        for tracker in trackers:
            self.assertEqual(["next proven", "first proven", "bad rejected"], builds(tracker))
            self.assertEqual("NOT_READY", tracker.curl("GET", "/v1/silos/bad/ready").reason)

    def services(self, server):
        """The JSON of the earlier tracker lacks the stage and twoWayRollout. Today's tracker may add them to the record."""
        left_out = ("stage", "stageEtag", "twoWayRollout", "etag", "modRevision")
        return [{name: value for name, value in service.items() if name not in left_out}
                for service in get(server, "services")["services"]]

    def change_tracker_in_a_release(self, store, writer, reader):
        server = self.run_tracker(writer, store)
        self.begin_release(reader, server)
        written = policy(server), rollout(server), self.services(server), get(server, "audit")["entries"]
        self.assertEqual(0, server.stop())
        server = self.run_tracker(reader, store)
        read = policy(server), rollout(server), self.services(server), get(server, "audit")["entries"]
        self.assertEqual(written, read)
        self.finish_release(writer, server)
        self.assertEqual(0, server.stop())

    def test_the_earlier_tracker_keeps_a_step_for_testers_and_their_token(self):
        def run(release, act):
            server = self.run_tracker(release, f"sqlite:{self.folder}/testers.db")
            result = act(server)
            self.assertEqual(0, server.stop())
            return result

        def start(server):
            register_build(server, "first")
            until(lambda: builds(server) == ["first proven"])
            register_build(server, "next")
            return [build.get("slots", 0) for build in get(server, "services")["services"][0]["builds"]]

        def link(server):
            return until(lambda: get(server, "actor-types/orders/rollout")["progress"].get("testerLink"))

        run(TODAY, lambda server: qvtctl(TODAY, server, "policy", "set", "orders", "--steps=0%:approval,100%"))
        self.assertEqual([1024, 0], run(BEFORE, start))
        first = run(TODAY, link)
        run(BEFORE, lambda server: qvtctl(BEFORE, server, "rollout", "pause", "orders"))
        self.assertEqual(first, run(TODAY, link))

    def test_either_tracker_goes_on_with_the_sqlite_file_of_the_other(self):
        for number, (writer, reader) in enumerate(BOTH_WAYS):
            with self.subTest(writer=writer):
                file = f"{self.folder}/{number}.db"
                self.change_tracker_in_a_release(f"sqlite:{file}", writer, reader)
                with contextlib.closing(sqlite3.connect(file)) as database:
                    self.assertEqual((4,), database.execute("PRAGMA user_version").fetchone())

    def test_either_tracker_goes_on_with_the_redis_of_the_other(self):
        for writer, reader in BOTH_WAYS:
            with self.subTest(writer=writer), RedisServer() as redis:
                self.change_tracker_in_a_release(redis.url, writer, reader)
                self.assertEqual("4", redis.cli("HGET", "{qvt:default}:records", "format"))

    def test_trackers_on_one_redis_take_turns_in_a_rollback_and_a_release(self):
        for order in BOTH_WAYS:
            with self.subTest(order=order):
                redis = self.enterContext(RedisServer())
                trackers = [self.run_tracker(build, redis.url) for build in order]
                self.begin_release(BEFORE, *trackers)
                self.finish_release(TODAY, *trackers)

    def test_either_version_restores_the_snapshot_of_the_other(self):
        file = f"{self.folder}/snapshot"
        for writer, reader in BOTH_WAYS:
            with self.subTest(writer=writer):
                source, target = self.run_tracker(writer, "memory"), self.run_tracker(reader, "memory")
                self.begin_release(writer, source)
                qvtctl(writer, source, "snapshot", "save", file)
                qvtctl(reader, target, "snapshot", "restore", file)
                self.assertEqual(policy(source)["rollout"], policy(target)["rollout"])
                # Without the snapshot, "bad" would become current. The rollout of "next" starts anew.
                for build in ("bad", "first", "next"):
                    register_build(target, build)
                self.finish_release(reader, target)


class Settings(Case):
    def test_only_a_new_qvtctl_and_a_new_tracker_let_a_policy_inherit_each_key(self):
        for number, (tool, tracker) in enumerate((*BOTH_WAYS, (TODAY, TODAY))):
            with self.subTest(tool=tool, tracker=tracker):
                store = f"sqlite:{self.folder}/{number}.db"
                server = self.run_tracker(tracker, store)
                qvtctl(tool, server, "policy", "set", "--keep-current")
                qvtctl(tool, server, "policy", "set", "orders", "--steps=100%")
                self.assertEqual(0, server.stop())
                self.assertEqual(tool == tracker, "keepCurrent" in policy(self.run_tracker(TODAY, store))["rollout"])

    def test_qvtctl_says_what_an_old_tracker_cannot_do(self):
        server = self.run_tracker(BEFORE, "memory")
        qvtctl(TODAY, server, "policy", "set", "--steps=5%:approval,100%", "--require-comparison")
        for words, code, said in (
            ("policy set orders --steps=100%", 0, "does not inherit rollout.requireComparison"),
            ("apply -f -", 0, "does not inherit rollout.requireComparison"),
            ("rollout start A 2 --from=1 --step-time=1s", 1, "--step-time needs --steps"),
            ("rollout start A 2 --from=1 --steps=5%,100%", 0, "has requireComparison false"),
            ("rollout start B 2 --from=1 --require-comparison=false", 0, "has requireComparison true"),
        ):
            done = harness.qvtctl(*words.split(), server=server, timeout_s=None,
                                  input="policies: [{actorType: orders, rollout: {steps: 100%}}]")
            self.assertIn(said, done.stderr)
            self.assertEqual(code, done.returncode)


class WebServices(Case):
    def wrap(self, tool, server, build):
        service = self.enterContext(contextlib.closing(Service(build)))
        flags = [f"--endpoint={server.grpc}", f"--address=127.0.0.1:{service.port}", "--service=orders", f"--build={build}"]
        command = [tool / "bin/qvtctl", "silo", "run", build, *flags, "--ttl=10m", "--", "cat"]
        wrapper = self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE))
        self.addCleanup(wrapper.kill)
        return wrapper

    def roll_back_behind_a_proxy(self, tool, tracker):
        server = self.run_tracker(tracker, "memory")
        set_policy(server)
        haproxy = Haproxy(self.folder, BEFORE / "bin/qvtctl")  # both tools must steer the earlier configuration
        self.addCleanup(haproxy.kill)
        port = haproxy.configure("orders")
        haproxy.start()
        haproxy.qvtctl = str(tool / "bin/qvtctl")
        router = Router(haproxy, server.grpc, "orders")
        self.addCleanup(lambda: self.assertEqual(0, router.stop()))

        def answers(path="/"):
            with Caller(port) as caller:
                return [caller.get(path, qvt_actor=f"order-{number}") for number in range(40)]

        def failed_calls_of_target():
            qvtctl(tool, server, "heartbeat", "bad")  # the tracker counts the proxy's reports with a heartbeat
            rows = qvtctl(tool, server, "rollout", "status", "orders")["progress"].get("comparisons", [])
            return sum(int(row.get("target", {}).get("failed", 0)) for row in rows)

        self.wrap(tool, server, "first")
        until(lambda: set(answers()) == {"first"})
        wrapper = self.wrap(tool, server, "bad")
        router.until_says("silos 2,")
        served = answers()
        self.assertEqual({"first", "bad"}, set(served))
        self.assertEqual({500}, set(answers("/fail")))
        until(lambda: failed_calls_of_target() == served.count("bad"))
        qvtctl(tool, server, "rollout", "rollback", "orders")
        until(lambda: set(answers()) == {"first"})
        wrapper.terminate()
        wrapper.wait(harness.PATIENCE_S)
        self.assertEqual("DRAIN_PHASE_EMPTY", get(server, "silos/bad/drain")["drain"]["phase"])

    def test_the_old_wrapper_and_proxy_work_with_the_tracker_of_today(self):
        self.roll_back_behind_a_proxy(tool=BEFORE, tracker=TODAY)

    def test_the_wrapper_and_proxy_of_today_work_with_the_old_tracker(self):
        self.roll_back_behind_a_proxy(tool=TODAY, tracker=BEFORE)


if __name__ == "__main__":
    harness.main()
