#!/usr/bin/python3
"""Trouble that needs an operator shows in the status, in qvtctl and in the metrics. Dead silos cause none."""

import base64
import os

from imports import harness


def instance():
    return base64.b64encode(os.urandom(16)).decode()


class ReportedProblems(harness.TestCase):
    ctl_timeout_s = None

    def setUp(self):
        super().setUp()
        self.server = self.serve("--stalled-after", "100ms")

    def ok(self, method, path, body=None):
        answer = self.server.curl(method, f"/v1/{path}", body)
        self.assertEqual(200, answer.status, answer)
        return answer.json

    def register(self, silo_id, version="1.0.0", info=None, **fields):
        types = {"Order": {"version": version, **(info or {})}}
        silo = {"siloId": silo_id, "address": silo_id, "port": 1, "actorTypeVersions": types, **fields}
        return self.ok("POST", "silos", {"silo": silo})["silo"]["incarnation"]

    def expect_contested(self, *silo_ids):
        self.assertEqual(list(silo_ids), self.ok("GET", "status").get("contestedSiloIds", []))
        self.assertEqual(len(silo_ids), self.ctl("status").count("two processes use the silo id"))
        self.assertEqual(len(silo_ids), self.server.log().count("two processes use one silo id"))
        self.assertIn(f'qvt_silos_contested{{cluster="default"}} {len(silo_ids)}\n', self.server.curl("GET", "/metrics").body)

    def test_a_stuck_drain_shows_until_its_silo_has_gone(self):
        self.register("a")
        self.ok("POST", "silos/a/drain", {"timeout": "0.001s"})
        harness.until(lambda: "TIMED_OUT" in self.ctl("drain", "list"), what="the stuck drain in the list")
        self.assertIn('the drain of silo "a" is stuck', self.ctl("status"))
        self.ok("DELETE", "silos/a")
        self.assertNotIn("TIMED_OUT", self.ctl("drain", "list") + self.ctl("status"))

    def test_the_status_names_a_stalled_and_a_frozen_rollout(self):
        self.register("old")
        self.ctl("rollout", "start", "Order", "2.0.0", "--on-bad-version=freeze")
        harness.until(lambda: '"Order" to version 2.0.0 is stalled' in self.ctl("status"), what="the warning")
        for _ in range(4):
            self.register("new", "2.0.0", instanceId=instance())
        harness.until(lambda: '"Order" to version 2.0.0 is frozen' in self.ctl("status"), what="the warning")
        self.ctl("rollout", "rollback", "Order")
        self.assertNotIn("frozen", self.ctl("status"))

    def test_a_process_that_comes_back_to_its_address_contests_the_id(self):
        first = instance()
        for one in (first, instance(), first):
            self.register("a", instanceId=one)
        self.expect_contested("a")

    def test_heartbeats_of_a_process_that_was_taken_for_crashed_contest_the_id(self):
        first = self.register("a", instanceId=instance())
        self.register("a", instanceId=instance())
        for _ in range(2):
            self.assertEqual(409, self.server.curl("POST", "/v1/silos/a/heartbeat", {"incarnation": first}).status)
        self.expect_contested("a")

    def test_the_record_keeps_the_time_of_the_last_crash(self):
        def record():
            return self.ok("GET", "silos/a")["silo"]

        self.register("a", instanceId=instance())
        self.ok("DELETE", "silos/a")
        self.register("a", instanceId=instance())
        self.register("a", "2.0.0", instanceId=instance())  # a deployment
        self.assertNotIn("crashedAt", record())
        self.assertNotIn("last crash", self.ctl("silo", "get", "a"))

        self.register("a", "2.0.0", instanceId=instance())
        restarted = record()
        self.assertEqual(restarted["registeredAt"], restarted["crashedAt"])
        self.ok("DELETE", "silos/a?crashed=true")
        reported = record()
        self.assertEqual(reported["deadSince"], reported["crashedAt"])

        self.register("a", instanceId=instance())
        self.ok("DELETE", "silos/a")
        self.assertEqual(reported["crashedAt"], record()["crashedAt"])
        self.assertRegex(self.ctl("silo", "get", "a"), f"last crash +{reported['crashedAt'][:19]}")

    def test_a_silo_that_stops_and_returns_with_the_tracker_has_not_crashed(self):
        self.server = self.serve(store=self.sqlite())
        for silo_id in "rebooted", "heard", "twice", "reported":
            self.register(silo_id, instanceId=instance())
        self.register("gone", leaseTtl="2s")
        self.server.stop()
        self.server.start()

        self.ok("POST", "silos/heard/heartbeat", "{}")
        self.ok("DELETE", "silos/reported?crashed=true")
        for silo_id in "rebooted", "heard", "twice", "twice":
            self.register(silo_id, instanceId=instance())
        harness.until(lambda: "deadSince" in self.ok("GET", "silos/gone")["silo"], what="the expiry")

        problems = self.ok("GET", "status")["problems"]
        self.assertCountEqual(["heard", "twice", "reported", "gone"],
                              [each["subject"] for each in problems if each["kind"] == "PROBLEM_KIND_SILO_CRASHED"])

    def test_restarts_contest_nothing(self):
        for _ in range(5):
            last = self.register("a", instanceId=instance())
        self.ok("PATCH", "silos/a", {"silo": {"status": "SILO_STATUS_SHUTTING_DOWN"}})
        self.register("a", instanceId=instance())
        self.assertEqual(409, self.server.curl("POST", "/v1/silos/a/heartbeat", {"incarnation": last}).status)
        self.expect_contested()

    def test_a_dead_silo_neither_blocks_a_rollout_nor_raises_the_floor(self):
        def schema(newest, writes):
            return {"stateSchema": {"readsMin": 1, "readsMax": newest, "writes": writes}}

        self.register("old", info=schema(2, 1))
        self.register("wrong", "2.0.0", schema(3, 3))
        self.ok("DELETE", "silos/wrong")
        self.ctl("rollout", "start", "Order", "2.0.0", "--steps", "100%:1h")
        self.register("new", "2.0.0", schema(2, 2))
        self.ctl("rollout", "advance", "Order")
        self.assertEqual(2, self.ok("GET", "actor-types/Order/state")["state"]["stateFloor"])

    def test_a_dead_silo_does_not_silence_the_warning_of_other_contents(self):
        self.register("wrong-1", info={"contractFingerprint": "2"})
        self.ok("DELETE", "silos/wrong-1")
        self.register("right", info={"contractFingerprint": "1"})
        self.register("wrong-2", info={"contractFingerprint": "2"})
        harness.until(lambda: "two silos offer one version with other contents" in self.server.log(), what="the warning")


if __name__ == "__main__":
    harness.main()
