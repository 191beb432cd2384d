#!/usr/bin/python3
"""Redis and both trackers lose their data right after a decision. The silos of `qvtctl silo run` bring it back."""

import re
import subprocess

from imports import harness
import redis_harness
from redis_harness import RedisServer, until


def ask(tracker, *words):
    harness.qvtctl(*words, server=tracker, check=True, timeout_s=None)


def builds(tracker):
    listed = tracker.curl("GET", "/v1/services?linearizable=true").json.get("services", [])
    return [(build["buildId"], build["standing"].removeprefix("STANDING_"), build.get("slots", 0))
            for one in listed for build in one["builds"]]


class TestClaims(redis_harness.TestCase):
    def run_silo(self, tracker, build):
        process = subprocess.Popen(
            [harness.QVTCTL, "silo", "run", build, "--endpoint", tracker.grpc, "--address", f"127.0.0.1:{harness.free_port()}",
             "--service", "shop", "--build", build, "--ttl", "6s", "--check", "true", "--", "cat"],
            stdin=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        until(lambda: any(name == build and slots > 0 for name, _, slots in builds(tracker)))
        # The first heartbeat opens the stream that brings claims.
        until(lambda: re.search(r"(?m)^qvt_heartbeats_total [1-9]", tracker.curl("GET", "/metrics").body))

    def test_a_frozen_build_comes_back_rejected(self):
        redis = self.use(RedisServer())
        one, two = trackers = [self.replica(redis.url, long_leases=False) for _ in range(2)]
        ask(one, "policy", "set", "shop", "--steps", "50%:1h,100%", "--on-bad-version", "freeze")
        self.run_silo(one, "good")
        self.run_silo(two, "bad")
        ask(one, "rollout", "freeze", "shop", "--why", "errors")
        # The first read brings the change to this tracker. It has sent the claim before it answers the second one.
        self.assertEqual(builds(two), builds(two))
        for tracker in trackers:
            tracker.kill()
        redis.cli("FLUSHALL")
        for tracker in trackers:
            tracker.restart(crash=True, same_ports=True)
        until(lambda: len(builds(one)) == 2)
        self.assertEqual([("good", "PROVEN", 1024), ("bad", "REJECTED", 0)], builds(one))


if __name__ == "__main__":
    redis_harness.main()
