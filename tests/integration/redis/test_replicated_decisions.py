#!/usr/bin/python3
"""If Redis has replicas, the caller of a decision hears OK only when one of them has it."""

import signal
from concurrent.futures import ThreadPoolExecutor

from imports import harness
import redis_harness
from redis_harness import RedisServer, documented_user, until

POLICY = ("PUT", "/v1/actor-types/Order/policy", {"policy": {"mode": "COMPATIBILITY_MODE_MAJOR"}, "requestId": "r1"})
STEPS = [{"basisPoints": 5000, "time": "3600s"}, {"basisPoints": 10000, "time": "3600s"}]


def registration(silo_id, version="1.0.0"):
    types = {name: {"version": version} for name in ("Order", "Cart", "Mail")}
    silo = {"siloId": silo_id, "address": silo_id, "port": 1, "actorTypeVersions": types, "leaseTtl": "600s"}
    return "POST", "/v1/silos", {"silo": silo}


def start(actor_type):
    types = [{"actorType": actor_type, "fromVersion": "1.0.0"}]
    return "POST", "/v1/rollouts", {"rollout": {"targetVersion": "2.0.0", "actorTypes": types, "steps": STEPS}}


def control(actor_type, action):
    return "POST", f"/v1/actor-types/{actor_type}/rollout", {"action": f"ROLLOUT_ACTION_{action}"}


class TestCopies(redis_harness.TestCase):
    def setUp(self):
        super().setUp()
        self.master = self.use(RedisServer("--repl-diskless-sync-delay", "0"))
        self.master.cli(*documented_user("qvt", "secret"))
        self.second = self.use(RedisServer("--replicaof", "127.0.0.1", str(self.master.port)))
        self.addCleanup(lambda: self.second.process.poll() is None and self.second.signal(signal.SIGCONT))
        until(lambda: str(self.second.port) in self.master.cli("ROLE"), what="the Redis replica")

    def tracker(self, *args):
        return self.replica(f"redis://qvt:secret@{self.master.address}", *args)

    def succeed(self, server, *requests):
        for request in requests:
            answer = server.curl(*request)
            self.assertEqual(200, answer.status, answer)

    def expect_uncertain(self, server, *requests):
        with ThreadPoolExecutor(len(requests)) as pool:
            reasons = pool.map(lambda request: server.curl(*request).reason, requests)
            self.assertEqual([(request, "UNCERTAIN") for request in requests], list(zip(requests, reasons)))

    def test_each_kind_of_decision_is_uncertain_while_the_replica_is_silent(self):
        server = self.tracker()
        self.succeed(server, *map(registration, "abcd"), registration("new", "2.0.0"), start("Order"), start("Cart"))
        self.second.signal(signal.SIGSTOP)
        self.expect_uncertain(
            server, POLICY, start("Mail"), control("Order", "ROLL_BACK"), control("Cart", "PAUSE"),
            ("POST", "/v1/policies", {"policies": [{"actorType": "Cart", "mode": "COMPATIBILITY_MODE_MAJOR"}]}),
            ("PATCH", "/v1/silos/a", {"silo": {"scheduling": "SCHEDULING_CORDONED"}}),
            ("POST", "/v1/silos/b/drain", {}), ("DELETE", "/v1/silos/c"), ("PUT", "/v1/clusters/default", {}))
        self.assertEqual("SCHEDULING_CORDONED", server.curl("GET", "/v1/silos/a").json["silo"]["scheduling"])
        # Silos and dry runs do not wait.
        incarnation = server.curl(*registration("e")).json["silo"]["incarnation"]
        self.succeed(server, ("POST", "/v1/silos/e/drain", {"incarnation": incarnation}),
                     ("DELETE", f"/v1/silos/e?incarnation={incarnation}"), ("POST", "/v1/policies", {"dryRun": True}),
                     control("Cart", "PREVIEW_ROLLBACK"))

    def test_a_repeated_decision_succeeds_only_when_the_replica_has_it(self):
        first, other = self.tracker(), self.tracker()
        self.succeed(first, registration("a"))
        self.second.signal(signal.SIGSTOP)
        self.expect_uncertain(first, POLICY)
        self.expect_uncertain(other, POLICY)
        self.second.signal(signal.SIGCONT)
        self.succeed(other, POLICY)
        self.assertEqual("1", self.second.cli("HEXISTS", "{qvt:default}:records", "policy/Order"))
        self.assertEqual("", self.master.cli("ACL", "LOG"))

    def test_qvtctl_rolls_back_and_says_that_it_is_uncertain(self):
        server = self.tracker()
        self.succeed(server, registration("old"), registration("new", "2.0.0"), start("Order"))
        words = ["--timeout", "1m", "rollout", "rollback", "Order"]
        self.second.signal(signal.SIGSTOP)
        done = harness.qvtctl(*words, server=server, timeout_s=None)
        self.assertNotEqual(0, done.returncode)
        self.assertIn("UNCERTAIN: the decision is in force", done.stderr)
        self.assertIn("ROLLOUT_STATE_ROLLED_BACK", server.curl("GET", "/v1/rollouts").body)
        self.second.signal(signal.SIGCONT)
        harness.qvtctl(*words, server=server, check=True, timeout_s=None)

    def test_a_replica_that_the_master_has_dropped_is_still_expected(self):
        server, careless = self.tracker(), self.tracker("--redis-wait-decisions=false")
        self.succeed(server, ("PUT", "/v1/clusters/default", {}))
        self.succeed(careless, registration("a"))
        self.second.kill()
        until(lambda: "connected_slaves:0" in self.master.cli("INFO", "replication"), what="the end of the link")
        self.expect_uncertain(server, POLICY)
        self.succeed(careless, POLICY)

    def test_a_decision_needs_no_right_to_wait_and_warns_without_the_right_to_role(self):
        self.master.cli("ACL", "SETUSER", "qvt", "-wait")
        self.succeed(self.tracker("--redis-timeout=1m"), POLICY)
        self.master.cli("ACL", "SETUSER", "qvt", "-role")
        server = self.tracker()
        self.succeed(server, POLICY)
        self.assertIn("decisions do not wait for redis replicas", server.log())


if __name__ == "__main__":
    redis_harness.main()
