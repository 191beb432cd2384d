#!/usr/bin/python3
"""A suspect or unhealthy silo recovers although a load balancer sends its heartbeats to several trackers in turn."""

import itertools
import time

from imports import harness
import redis_harness

LEASE_S = 15
GOOD = {"health": {"cpuPercent": 5, "memoryPercent": 5, "latencyMs": 5}}
BAD = {"health": {"cpuPercent": 100, "memoryPercent": 100, "latencyMs": 1500}}


class Recovery(redis_harness.TestCase):
    def start(self, trackers, lease_s):
        redis = self.use(redis_harness.RedisServer())
        self.trackers = [self.replica(redis.url) for _ in range(trackers)]
        silo = {"siloId": "a", "address": "10.0.0.1", "port": 1, "leaseTtl": f"{lease_s}s"}
        self.assertEqual(200, self.trackers[0].curl("POST", "/v1/silos", {"silo": silo}).status)

    def beat(self, tracker, report=None):
        answer = tracker.curl("POST", "/v1/silos/a/heartbeat", report or {})
        self.assertEqual(200, answer.status, answer)

    def has(self, condition):
        """Asks every tracker, and each catches up first. So all have seen the changes that were stored before."""
        silos = [tracker.curl("GET", "/v1/silos/a?linearizable=true").json["silo"] for tracker in self.trackers]
        return silos[-1].get(condition, False)

    def wait_for(self, condition, value):
        harness.until(lambda: self.has(condition) == value, what=f"{condition} is {value}")

    def test_a_suspect_silo_recovers_with_its_fourth_heartbeat_among_three_trackers(self):
        self.start(3, LEASE_S)
        self.wait_for("suspect", True)
        for number, tracker in enumerate(self.trackers + self.trackers[:1]):
            time.sleep(LEASE_S / 3 if number > 0 else 0)
            self.assertTrue(self.has("suspect"))
            self.beat(tracker)
        self.wait_for("suspect", False)

    def test_an_unhealthy_silo_recovers_although_each_tracker_hears_it_rarely(self):
        self.start(2, LEASE_S)
        self.beat(self.trackers[0], BAD)
        self.wait_for("unhealthy", True)
        for tracker in itertools.islice(itertools.cycle(reversed(self.trackers)), 5):
            time.sleep(LEASE_S / 3)
            self.assertTrue(self.has("unhealthy"))
            self.beat(tracker, GOOD)
        self.wait_for("unhealthy", False)

    def test_good_reports_before_a_bad_one_at_another_tracker_do_not_count(self):
        self.start(2, 600)
        one, other = self.trackers
        for _ in range(3):
            self.beat(one, GOOD)
        self.beat(other, BAD)
        self.wait_for("unhealthy", True)
        for _ in range(3):
            self.assertTrue(self.has("unhealthy"))
            self.beat(one, GOOD)
        self.wait_for("unhealthy", False)

    def test_a_tracker_does_not_repeat_a_bad_report_after_the_silo_has_recovered_at_another(self):
        self.start(2, 600)
        one, other = self.trackers
        self.beat(one, BAD)
        self.wait_for("unhealthy", True)
        for _ in range(3):
            self.beat(other, GOOD)
        self.wait_for("unhealthy", False)
        self.assertFalse(self.has("unhealthy"))
        self.beat(one)
        self.assertFalse(self.has("unhealthy"))


if __name__ == "__main__":
    redis_harness.main()
