#!/usr/bin/python3
"""Two trackers on one Redis take the steps of a rollout: each step once, also when one of them dies."""

import re
import subprocess

import imports  # noqa: F401
import redis_harness
from redis_harness import RedisServer, until

PERCENTS = (10, 20, 30, 40, 50, 60, 70, 80, 90, 100)


class TestRollouts(redis_harness.TestCase):
    def setUp(self):
        super().setUp()
        self.redis = self.use(RedisServer())
        self.one = self.replica(self.redis.url)
        self.two = self.replica(self.redis.url)

    def post(self, path, body, server=None):
        answer = (server or self.one).curl("POST", path, body)
        self.assertEqual(answer.status, 200, answer)

    def start(self, time="0.5s"):
        for i in range(2):
            for version in ("1.0.0", "2.0.0"):
                name = f"silo-{version}-{i}"
                versions = {"Order": {"version": version}}
                self.post("/v1/silos", {"silo": {"siloId": name, "address": name, "port": 1, "actorTypeVersions": versions}})
        until(lambda: len(self.two.curl("GET", "/v1/silos").json["silos"]) == 4)
        steps = [{"basisPoints": percent * 100, "time": time} for percent in PERCENTS]
        rollout = {"targetVersion": "2.0.0", "actorTypes": [{"actorType": "Order", "fromVersion": "1.0.0"}], "steps": steps}
        self.post("/v1/rollouts", {"rollout": rollout})

    def rollout(self, server):
        """The new silos send heartbeats, because a tracker that lost Redis for a moment waits for them."""
        for i in range(2):
            server.curl("POST", f"/v1/silos/silo-2.0.0-{i}/heartbeat", {})
        return server.curl("GET", "/v1/actor-types/Order/rollout").json.get("rollout", {"state": "unknown"})

    def expect_each_step_once(self):
        until(lambda: self.rollout(self.two)["state"] == "ROLLOUT_STATE_COMPLETED")
        until(lambda: "rollout completed" in self.two.log())
        events = re.findall(r'event="rollout (stepped|completed)" cluster=default revision=(\d+)', self.two.log())
        self.assertEqual(len(set(events)), len(PERCENTS), self.two.log())
        self.assertEqual(len(events), len(PERCENTS))

    def test_two_trackers_take_each_step_once(self):
        self.start()
        self.expect_each_step_once()

    def test_trackers_tell_nothing_of_calls_when_the_rollout_is_over(self):
        self.start()
        self.expect_each_step_once()
        watch = ["timeout", "5", "redis-cli", "-h", "127.0.0.1", "-p", str(self.redis.port), "MONITOR"]

        def is_quiet():
            commands = subprocess.run(watch, capture_output=True, check=False).stdout
            self.assertIn(b"{", commands)
            return b"soft:calls" not in commands

        until(is_quiet)

    def report(self, server, version, **heartbeat):
        calls = [{"actorType": "Order", "version": version, "ok": heartbeat.pop("ok", 0), "failed": heartbeat.pop("failed", 0)}]
        self.post(f"/v1/silos/silo-{version}-0/heartbeat", {"calls": calls, **heartbeat}, server)

    def target_calls(self, server):
        progress = server.curl("GET", "/v1/actor-types/Order/rollout").json["progress"]
        return int(progress["comparisons"][0]["target"].get("calls", 0))

    def test_report_that_is_repeated_at_another_tracker_counts_once(self):
        self.start("3600s")
        until(lambda: self.rollout(self.two)["state"] == "ROLLOUT_STATE_RUNNING")
        self.report(self.one, "2.0.0", ok=100, report=1)
        until(lambda: self.target_calls(self.two) == 100)
        self.report(self.two, "2.0.0", ok=100, report=1)
        self.report(self.two, "2.0.0", ok=1, report=2)
        self.assertEqual(self.target_calls(self.two), 101)

    def test_trackers_that_each_hear_one_version_have_the_traffic_of_both(self):
        self.start("3600s")

        def versions_at_both():
            self.report(self.one, "1.0.0", ok=10)
            self.report(self.two, "2.0.0", ok=10)
            return [[series["version"] for series in server.curl("GET", "/v1/actor-types/Order/traffic").json["series"]]
                    for server in (self.one, self.two)]

        until(lambda: versions_at_both() == [["2.0.0", "1.0.0"]] * 2)

    def test_trackers_that_each_hear_one_version_stop_the_bad_one(self):
        self.start("3600s")

        def is_rolled_back():
            self.report(self.one, "1.0.0", ok=1000)
            self.report(self.two, "2.0.0", ok=80, failed=20)
            return self.one.curl("GET", "/v1/actor-types/Order/rollout").json["rollout"]["state"] == "ROLLOUT_STATE_ROLLED_BACK"

        until(is_rolled_back)

    def test_baseline_has_the_calls_that_another_tracker_counted(self):
        self.start("3600s")
        self.post("/v1/actor-types/Order/rollout", {"action": "ROLLOUT_ACTION_ROLL_BACK"})
        self.report(self.one, "1.0.0", ok=1000)
        rollout = {"targetVersion": "2.0.0", "actorTypes": [{"actorType": "Order"}], "steps": [{"basisPoints": 10000}],
                   "requireComparison": True}
        until(lambda: self.two.curl("POST", "/v1/rollouts", {"rollout": rollout}).status == 200)
        self.assertEqual(self.rollout(self.two)["actorTypes"][0]["baseline"]["calls"]["ok"], "1000")

    def test_baseline_outlasts_an_emptied_redis(self):
        self.start("3600s")
        self.post("/v1/actor-types/Order/rollout", {"action": "ROLLOUT_ACTION_ROLL_BACK"})
        self.report(self.one, "1.0.0", ok=1000)
        self.redis.cli("FLUSHALL")
        until(lambda: "qvt_histories_lost_total 1" in self.one.curl("GET", "/metrics").body)
        until(lambda: self.one.curl("GET", "/readyz/writes").status == 200)
        self.start("3600s")
        self.assertEqual(self.rollout(self.one)["actorTypes"][0]["baseline"]["calls"]["ok"], "1000")

    def test_other_tracker_goes_on_when_one_is_killed(self):
        self.start()
        until(lambda: self.rollout(self.two).get("step", 0) >= 2)
        self.one.kill()
        self.expect_each_step_once()


if __name__ == "__main__":
    redis_harness.main()
