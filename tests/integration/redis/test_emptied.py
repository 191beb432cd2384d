#!/usr/bin/python3
"""Redis is emptied while one tracker is away: another one that starts without knowing the cluster begins it anew. What
operators set comes back with the tracker that still knows it."""

from imports import harness
import redis_harness
from redis_harness import Proxy, RedisServer, until

LINEARIZABLE = "?linearizable=true"


def register(server, silo_id):
    silo = {"siloId": silo_id, "address": silo_id, "port": 1, "actorTypeVersions": {"T": {"version": "1.0.0"}}}
    answer = server.curl("POST", "/v1/silos", {"silo": silo})
    assert answer.status == 200, answer
    return answer.json


def set_policy(server, actor_type, mode):
    path = f"/v1/actor-types/{actor_type}/policy"
    answer = server.curl("PUT", path, {"policy": {"mode": f"COMPATIBILITY_MODE_{mode}"}})
    assert answer.status == 200, answer


def modes(server):
    """Of the policies that are set, by actor type. Asks again while the tracker refuses because it is behind."""

    def ask():
        answer = server.curl("GET", f"/v1/policies{LINEARIZABLE}")
        return answer if answer.status == 200 else None

    policies = until(ask, what="an answer").json.get("policies", [])
    return {policy.get("actorType", ""): policy["mode"].removeprefix("COMPATIBILITY_MODE_") for policy in policies}


def scheduling(server, silo_id):
    return server.curl("GET", f"/v1/silos/{silo_id}{LINEARIZABLE}").json["silo"]["scheduling"]


def store_id(server):
    return server.curl("GET", f"/v1/status{LINEARIZABLE}").json.get("position", {}).get("storeId")


class TestEmptied(redis_harness.TestCase):
    def setUp(self):
        """One tracker knows the cluster and is cut from Redis."""
        super().setUp()
        self.redis = self.use(RedisServer())
        self.proxy = self.use(Proxy(self.redis.port))
        self.knowing = self.replica(self.proxy.url)
        for silo_id in ("cordoned", "free", "gone"):
            register(self.knowing, silo_id)
        for silo_id in ("cordoned", "gone"):
            mark = {"silo": {"scheduling": "SCHEDULING_CORDONED"}}
            self.assertEqual(self.knowing.curl("PATCH", f"/v1/silos/{silo_id}", mark).status, 200)
        for actor_type, mode in (("T", "MINOR"), ("U", "MINOR"), ("V", "MINOR")):
            set_policy(self.knowing, actor_type, mode)
        self.before = store_id(self.knowing)
        self.proxy.open = False
        self.proxy.cut()

    def come_back(self):
        self.proxy.open = True
        until(lambda: store_id(self.knowing) not in (None, self.before), what="the new history")

    def test_the_audit_log_comes_back(self):
        self.redis.cli("FLUSHALL")
        self.come_back()
        entries = self.knowing.curl("GET", f"/v1/audit{LINEARIZABLE}").json["entries"]
        self.assertEqual(["cordoned", "gone", "T", "U", "V"], [entry["key"] for entry in entries])
        set_policy(self.knowing, "T", "STRICT")
        entries = self.knowing.curl("GET", f"/v1/audit{LINEARIZABLE}&after=5").json["entries"]
        self.assertEqual([("6", "T")], [(entry["number"], entry["key"]) for entry in entries])

    def test_what_operators_set_comes_back_and_what_is_newer_stays(self):
        self.redis.cli("FLUSHALL")
        fresh = self.replica(self.redis.url)
        register(fresh, "cordoned")
        register(fresh, "free")
        labels = {"silo": {"labels": {"rack": "7"}}}
        self.assertEqual(fresh.curl("PATCH", "/v1/silos/cordoned", labels).status, 200)
        set_policy(fresh, "U", "STRICT")
        set_policy(fresh, "V", "STRICT")
        self.assertEqual(fresh.curl("DELETE", "/v1/actor-types/V/policy").status, 200)
        self.come_back()
        for server in (fresh, self.knowing):
            until(lambda: modes(server) == {"T": "MINOR", "U": "STRICT"}, 20, "the policies")
            self.assertEqual(scheduling(server, "cordoned"), "SCHEDULING_CORDONED")
            self.assertEqual(scheduling(server, "free"), "SCHEDULING_SCHEDULABLE")
        register(fresh, "gone")
        self.assertEqual(scheduling(fresh, "gone"), "SCHEDULING_CORDONED")

    def test_a_short_history_still_shows_how_it_began(self):
        self.redis.cli("FLUSHALL")
        fresh = self.replica(self.redis.url, "--history-changes=1")
        for i in range(3):
            register(fresh, f"new{i}")
        self.come_back()
        until(lambda: len(modes(fresh)) == 3, 20, "the policies")

    def test_the_same_comes_back_where_the_knowing_tracker_is_first(self):
        self.redis.cli("FLUSHALL")
        fresh = self.replica(self.redis.url)
        self.come_back()
        register(fresh, "cordoned")
        register(fresh, "free")
        for server in (fresh, self.knowing):
            self.assertEqual(modes(server), {"T": "MINOR", "U": "MINOR", "V": "MINOR"})
            until(lambda: scheduling(server, "cordoned") == "SCHEDULING_CORDONED", 20, "the mark")
            self.assertEqual(scheduling(server, "free"), "SCHEDULING_SCHEDULABLE")

    def test_only_answers_from_the_old_view_have_an_age(self):
        self.redis.cli("FLUSHALL")
        self.come_back()
        old = self.knowing.curl("GET", "/v1/silos").json
        self.assertEqual((len(old["silos"]), old["position"]["storeId"]), (3, self.before))
        self.assertIn("age", old)
        self.assertNotIn("age", register(self.knowing, "free"))
        self.assertNotIn("age", self.knowing.curl("GET", f"/v1/silos{LINEARIZABLE}").json)

    def test_the_age_after_a_loss_is_not_blamed_on_an_outage(self):
        self.redis.cli("FLUSHALL")
        self.come_back()
        ready = self.knowing.curl("GET", "/readyz")
        self.assertEqual((200, "degraded"), (ready.status, ready.json["status"]))
        self.assertIn("has lost data", ready.json["message"])
        self.assertRegex(harness.qvtctl("status", server=self.knowing).stdout, r"(?m)^age .*: the store has lost data$")

    def test_a_reset_on_purpose_stays_empty(self):
        harness.qvtctl("store", "reset", "--yes", "--redis", self.redis.address, check=True, timeout_s=None)
        self.come_back()
        # What the tracker would put back, it would put back before this.
        self.assertEqual(register(self.knowing, "new")["position"]["revision"], "2")
        self.assertEqual(modes(self.knowing), {})


class TestPause(redis_harness.TestCase):
    def begin_pause(self, server):
        """A silo that falls silent pauses expiry, unless the machine is so busy that its end is seen late: then another."""
        for i in range(10):
            silo = {"siloId": f"silent{i}", "address": f"silent{i}", "port": 1, "leaseTtl": "3s"}
            self.assertEqual(server.curl("POST", "/v1/silos", {"silo": silo}).status, 200)
            paused = lambda: server.curl("GET", "/v1/status").json.get("expiryPaused")  # noqa: E731
            dead = lambda: server.curl("GET", f"/v1/silos/silent{i}").json["silo"]["status"] == "SILO_STATUS_DEAD"  # noqa: E731
            until(lambda: paused() or dead(), what="the end of the lease")
            if paused():
                return
        self.fail("expiry was not paused")

    def test_a_pause_of_expiry_ends_with_the_silos_that_it_was_about(self):
        redis = self.use(RedisServer())
        server = self.replica(redis.url, "--lease-ttl=1s", "--preserve-silos=1")
        self.begin_pause(server)
        redis.cli("FLUSHALL")
        first = ["XRANGE", "{qvt:default}:changes", "-", "+", "COUNT", 1]
        until(lambda: "the store was emptied" in redis.cli(*first), what="the new history")
        self.assertNotIn("expiry_paused", redis.cli(*first))


if __name__ == "__main__":
    redis_harness.main()
