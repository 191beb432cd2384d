#!/usr/bin/python3
"""Two trackers on one Redis know the labels that the callers of both ask for."""

from imports import harness
import redis_harness
from drain_case import DrainCase
from group_case import GroupCase
from redis_harness import RedisServer, until


class TestLabels(redis_harness.TestCase, DrainCase):
    def test_a_tracker_protects_the_label_that_a_caller_of_the_other_asks_for(self):
        redis = self.use(RedisServer())
        one, two = (self.start(store=redis.url) for _ in range(2))
        self.register(one, "cpu-1", "cpu-2")
        self.register(one, "gpu", labels={"gpu": "a100", "tier": "gold"})
        until(lambda: two.curl("GET", "/v1/silos/gpu").status == 200)

        def blocked():
            rows = two.curl("POST", "/v1/stop-check", {"siloIds": ["gpu"]}).json.get("rows", [])
            return [(row.get("labels"), [caller["name"] for caller in row.get("callers", [])])
                    for row in rows if row["result"] == "STOP_RESULT_BLOCKED"]

        self.assertEqual([], blocked())
        request = harness.messages().FindCompatibleSilosRequest(
            actor_type="Order", version="1.0.0", labels=["tier=gold", "gpu"], caller="trainer")
        one.stub().FindCompatibleSilos(request, timeout=harness.PATIENCE_S)
        self.assertEqual([(["gpu", "tier=gold"], ["trainer"])], until(blocked))

    def test_a_tracker_protects_each_tenant_of_a_gateway_whose_finds_exceed_the_list_of_the_other(self):
        redis = self.use(RedisServer())
        one, two = (self.start(store=redis.url) for _ in range(2))
        self.register(one, "cpu-1", "cpu-2")
        for tenant in ("first", "last"):
            self.register(one, tenant, labels={"tenant": tenant})

        for number in range(200):
            request = harness.messages().FindCompatibleSilosRequest(
                actor_type="Order", version="1.0.0", labels=[f"tenant={number}"], caller="gateway")
            one.stub().FindCompatibleSilos(request, timeout=harness.PATIENCE_S)

        def blocked():
            rows = two.curl("POST", "/v1/stop-check", {"siloIds": ["last"]}).json.get("rows", [])
            return [row.get("labels") for row in rows if row["result"] == "STOP_RESULT_BLOCKED"]

        self.assertEqual([["tenant=last"]], until(blocked))


class TestGuard(redis_harness.TestCase, GroupCase):
    """Each tracker hears from one of the labeled silos."""

    def tracker_of(self, silo_id):
        return self.other if silo_id == "old-gpu2" else self.server

    def test_a_tracker_leaves_out_the_labeled_calls_that_the_other_has_counted(self):
        redis = self.use(RedisServer())
        self.server, self.other = (self.serve(store=redis.url) for _ in range(2))
        self.expect_guard_to_see_through("failed", "VERDICT_FAILS_MORE")


if __name__ == "__main__":
    redis_harness.main()
