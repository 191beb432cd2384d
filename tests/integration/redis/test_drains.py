#!/usr/bin/python3
"""Two trackers on one Redis: a drain waits for the callers of both, and each step is taken once."""

import json
import time

from imports import harness
import redis_harness
from drain_case import DrainCase
from redis_harness import RedisServer, until


class TestDrains(redis_harness.TestCase, DrainCase):
    def trackers(self, *args):
        redis = self.use(RedisServer())
        return [self.start(*args, store=redis.url) for _ in range(2)]

    def ended(self, server):
        lines = [json.loads(line) for line in server.log().splitlines() if '"drain ended"' in line]
        return [(line["silo"], line["phase"]) for line in lines]

    def test_a_drain_waits_for_watchers_of_the_other_tracker(self):
        one, two = self.trackers("--cache-ttl=10m")
        self.register(one, "a")
        until(lambda: two.curl("GET", "/v1/silos/a").status == 200)
        requests, call, position = self.watch(two, answers_finds=True)
        self.acknowledge(requests, position)
        self.schedule(one, "a", "SCHEDULING_DRAINING")
        change = next(message for message in call if message.WhichOneof("event") == "change")
        self.assertEqual("ANNOUNCED", self.phase(one, "a"))
        self.acknowledge(requests, change.position)
        self.until_drain(one, "a", "UNREACHABLE")

    def test_trackers_tell_of_their_callers_again_when_redis_was_emptied(self):
        redis = self.use(RedisServer())
        one, two = (self.start(store=redis.url) for _ in range(2))
        self.register(one, "a")
        until(lambda: two.curl("GET", "/v1/silos/a").status == 200)

        def both_have_told():
            return redis.cli("HLEN", "{qvt:default}:soft:acks") == "2"

        until(both_have_told)
        redis.cli("FLUSHALL")
        harness.until(both_have_told, 18)  # without a loss, they tell only every 20 s

    def test_after_a_loss_a_drain_gives_other_trackers_time_to_tell_of_their_callers(self):
        """A slow machine may need 3.5 s anyway. So tests/unit/server/replica/restore_test.c checks the wait on virtual time."""
        redis = self.use(RedisServer())
        tracker = self.start("--cache-ttl=10m", store=redis.url)
        self.register(tracker, "a")
        emptied = time.monotonic()
        redis.cli("FLUSHALL")
        until(lambda: "history lost" in tracker.log())
        self.register(tracker, "a")
        self.schedule(tracker, "a", "SCHEDULING_DRAINING")
        self.until_drain(tracker, "a", "UNREACHABLE")
        self.assertGreaterEqual(time.monotonic() - emptied, 3.5)

    def test_the_queue_moves_on_once_and_without_a_tracker_that_died(self):
        one, two = self.trackers("--cache-ttl=100ms")
        silo_ids = ["a", "b", "c", "d"]
        self.register(one, *silo_ids)
        for silo_id in silo_ids:
            self.drain(one, silo_id, careful=True, timeout="1s")
        self.until_phase(two, "a", "DRAIN_PHASE_EMPTY", empty=True)
        self.until_drain(two, "b", "TIMED_OUT")
        one.kill()
        self.until_drain(two, "d", "TIMED_OUT")
        self.assertEqual([("a", "EMPTY"), ("b", "TIMED_OUT"), ("c", "TIMED_OUT"), ("d", "TIMED_OUT")], self.ended(two))

    def test_a_tracker_knows_the_callers_of_the_other_and_does_not_guess_without_the_store(self):
        redis = self.use(RedisServer())
        one, two = (self.start(store=redis.url) for _ in range(2))
        self.register(one, "a")
        self.register(one, "b", "c", "d", actorTypeVersions={"Order": {"version": "2.0.0"}})
        until(lambda: two.curl("GET", "/v1/silos/d").status == 200)

        def check(silo_id):
            return two.curl("POST", "/v1/stop-check", {"siloIds": [silo_id]}).json

        self.assertEqual("STOP_RESULT_SAFE", check("b")["result"])
        request = harness.messages().FindCompatibleSilosRequest(actor_type="Order", version="1.0.0", caller="web")
        one.stub().FindCompatibleSilos(request, timeout=harness.PATIENCE_S)
        one.curl("POST", "/v1/stop-check", {"siloIds": ["a"]})  # when this is answered, the store has the caller
        self.assertEqual("BLOCKED", self.drain(two, "a", status=400, careful=True).reason)

        one.kill()
        redis.cli("DEL", *redis.cli("KEYS", "*soft:demand").split())
        self.assertEqual("STOP_RESULT_BLOCKED", check("a")["result"])

        redis.kill()
        unsure = check("b")
        self.assertEqual("STOP_RESULT_DEGRADED", unsure["result"])
        self.assertIn("callers of other trackers", unsure["warnings"][0])
        self.assertIn("cannot be asked", self.drain(two, "b", status=503, careful=True).json["message"])


if __name__ == "__main__":
    redis_harness.main()
