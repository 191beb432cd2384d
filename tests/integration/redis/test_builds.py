#!/usr/bin/python3
"""Releases that need nobody: a policy with steps, two replicas on one Redis, and builds with 200 actor types."""

from concurrent.futures import ThreadPoolExecutor

import imports  # noqa: F401
import redis_harness
from redis_harness import RedisServer, until

TYPES = [f"Type{number}" for number in range(200)]


def register(server, silo_id, version):
    types = {name: {"version": version} for name in TYPES} | {"Library": {"version": "1.0.0"}}
    silo = {"siloId": silo_id, "address": silo_id, "port": 1, "leaseTtl": "600s", "actorTypeVersions": types}
    answer = server.curl("POST", "/v1/silos", {"silo": silo})
    assert answer.status == 200, answer


def rollouts(server):
    listed = server.curl("GET", "/v1/rollouts?linearizable=true").json.get("rollouts", [])
    return [(one["targetVersion"], one["state"].removeprefix("ROLLOUT_STATE_"), len(one["actorTypes"])) for one in listed]


class TestBuilds(redis_harness.TestCase):
    def begin(self, first_step):
        self.redis = self.use(RedisServer())
        self.trackers = [self.replica(self.redis.url, "--build-gone-after", "3s", long_leases=False) for _ in range(2)]
        self.one, self.two = self.trackers
        self.deploy("old", "1.0.0")
        steps = [{"basisPoints": 5000, "time": first_step}, {"basisPoints": 10000, "time": "0s"}]
        self.assertEqual(200, self.one.curl("PUT", "/v1/policy", {"policy": {"rollout": {"steps": steps}}}).status)
        until(lambda: self.two.curl("GET", "/v1/actor-types/Library/state").json.get("state", {}).get("currentVersion"))

    def deploy(self, name, version):
        """Two silos register at the same time, each with another tracker."""
        with ThreadPoolExecutor() as pool:
            list(pool.map(register, self.trackers, (f"{name}-1", f"{name}-2"), (version, version)))

    def test_a_release_starts_once_and_completes(self):
        self.begin("0s")
        self.deploy("new", "2.0.0")
        until(lambda: rollouts(self.two) == [("2.0.0", "COMPLETED", 200)])
        self.deploy("more", "2.0.0")
        self.assertEqual([("2.0.0", "COMPLETED", 200)], rollouts(self.one))
        self.assertRegex(self.one.log(), r"rollout started.*who=qvtd.*new-\d.* offers version 2.0.0")

    def test_a_fix_replaces_the_release_and_an_undone_one_may_be_deployed_again(self):
        self.begin("3600s")
        self.deploy("bad", "2.0.0")
        self.deploy("fix", "2.0.1")
        self.assertEqual([("2.0.0", "REPLACED", 200), ("2.0.1", "RUNNING", 200)], rollouts(self.one))
        self.assertEqual(200, self.two.curl("GET", "/v1/actor-types/Type7/rollout").status)
        register(self.one, "old-3", "1.0.0")
        for silo_id in ("fix-1", "fix-2"):
            self.assertEqual(200, self.one.curl("DELETE", f"/v1/silos/{silo_id}").status)
        undone = [("2.0.0", "REPLACED", 200), ("2.0.1", "ROLLED_BACK", 200)]
        until(lambda: rollouts(self.one) == rollouts(self.two) == undone)
        self.redis.cli("FLUSHALL")
        until(lambda: self.redis.cli("HEXISTS", "{qvt:default}:records", "policy/") == "1" and rollouts(self.two) == undone)
        self.deploy("fix", "2.0.1")
        until(lambda: rollouts(self.two) == [*undone, ("2.0.1", "RUNNING", 200)])


if __name__ == "__main__":
    redis_harness.main()
