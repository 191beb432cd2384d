#!/usr/bin/python3
"""No step ends by itself while the trackers on one Redis cannot exchange their counts."""

import time

from imports import harness
import redis_harness
from redis_harness import Proxy, RedisServer, join_cluster, until

WAIT = "counts: a tracker cannot read the other trackers' counts"


class TestCounts(redis_harness.TestCase):
    """The silo of the old build reports to tracker one, and that of the new build to tracker two."""

    def start(self, url, second_url):
        self.one = self.replica(url)
        harness.qvtctl("policy", "set", "shop", "--steps", "25%:1s,50%:1s,100%:1s", server=self.one, check=True)
        self.register("old", self.one)
        self.two = self.replica(second_url)

    def start_with_second_user(self):
        self.redis = self.use(RedisServer())
        self.redis.cli(*redis_harness.documented_user("qvt", "secret"))
        self.start(self.redis.url, f"redis://qvt:secret@{self.redis.address}")

    def register(self, build, server):
        silo = {"siloId": build, "address": build, "port": 1, "service": "shop", "buildId": build,
                "actorTypeVersions": {"Order": {"version": "1.0.0"}}}
        self.assertEqual(server.curl("POST", "/v1/silos", {"silo": silo}).status, 200)

    def report(self, build, server, failed):
        calls = [{"actorType": "Order", "version": "1.0.0", "ok": 200 - failed, "failed": failed}]
        server.curl("POST", f"/v1/silos/{build}/heartbeat", {"calls": calls})

    def rollout(self):
        return self.one.curl("GET", "/v1/actor-types/shop/rollout").json["rollout"]

    def await_state(self, state, new_silos_tracker, failed=0):
        def report_and_check():
            self.report("old", self.one, 0)
            self.report("new", new_silos_tracker, failed)
            return self.rollout()["state"] != "ROLLOUT_STATE_RUNNING"

        until(report_and_check, what="the end of the rollout")
        self.assertEqual(self.rollout()["state"], f"ROLLOUT_STATE_{state}")

    def release_and_expect_wait(self, cause):
        until(lambda: "counts not exchanged" in self.two.log(), what="the warning")
        self.assertRegex(self.two.log(), f'level=warn event="counts not exchanged" .*{cause}')

        self.register("new", self.one)
        until(lambda: WAIT in self.one.curl("GET", "/v1/status").body, what="the problem")
        time.sleep(2)  # outlasts the step
        self.assertEqual(self.rollout().get("step", 0), 0)
        status = harness.qvtctl("rollout", "status", "shop", server=self.one, check=True).stdout
        self.assertIn(WAIT, " ".join(status.split()))
        self.assertEqual(self.one.log().count('level=warn event="rollouts wait for counts"'), 1)

    def test_an_open_slot_holds_a_bad_build_until_it_can_be_judged(self):
        owner, other = (self.use(RedisServer(clustered=True)) for _ in range(2))
        join_cluster(owner, other)
        self.start(f"redis+cluster://{owner.address}", f"redis+cluster://{owner.address}")
        slot = owner.cli("CLUSTER", "KEYSLOT", "{qvt:default}")
        other.cli("CLUSTER", "SETSLOT", slot, "IMPORTING", owner.cli("CLUSTER", "MYID"))
        owner.cli("CLUSTER", "SETSLOT", slot, "MIGRATING", other.cli("CLUSTER", "MYID"))
        self.release_and_expect_wait("TRYAGAIN")

        owner.cli("CLUSTER", "SETSLOT", slot, "STABLE")
        self.await_state("ROLLED_BACK", self.two, failed=100)

    def test_a_tracker_that_cannot_write_holds_the_step_only_while_it_lives(self):
        self.start_with_second_user()
        self.redis.cli("ACL", "SETUSER", "qvt", "resetkeys", "~*clusters*", "~*records", "~*changes", "~*leases", "~*ttls")
        self.release_and_expect_wait("NOPERM")

        self.two.kill()
        self.await_state("COMPLETED", self.one)
        self.assertIn("rollouts no longer wait for counts", self.one.log())
        self.assertEqual(self.redis.cli("HEXISTS", "{qvt:default}:records", "exchange_failed"), "0")

    def test_advance_and_skip_work_while_a_tracker_cannot_read(self):
        self.start_with_second_user()
        self.redis.cli("ACL", "SETUSER", "qvt", "-hkeys")
        self.release_and_expect_wait("ERR")

        harness.qvtctl("rollout", "advance", "shop", server=self.one, check=True)
        self.assertEqual(self.rollout()["step"], 1)
        harness.qvtctl("rollout", "skip", "shop", "new", "--why", "a test", server=self.one, check=True)
        self.await_state("COMPLETED", self.one)

    def test_a_rollback_works_while_the_reads_of_a_tracker_hang(self):
        redis = self.use(RedisServer())
        proxy = self.use(Proxy(redis.port))
        self.start(redis.url, proxy.url)
        proxy.hangs_at = b"\r\ncollect\r\n"
        self.release_and_expect_wait("the connection was lost")

        harness.qvtctl("rollout", "rollback", "shop", server=self.one, check=True)
        self.assertEqual(self.rollout()["state"], "ROLLOUT_STATE_ROLLED_BACK")


if __name__ == "__main__":
    redis_harness.main()
