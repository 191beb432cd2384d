#!/usr/bin/python3
"""The tracker's side of homes, with replicas on one Redis."""

import time

import redis_harness
from homes_case import HomesCase, OnDurableStores, OnEveryStore, claim, homes, pb, shares, slots
from redis_harness import RedisServer, until


class TestHomes(redis_harness.TestCase, HomesCase, OnEveryStore, OnDurableStores):
    def setUp(self):
        super().setUp()
        self.redis = self.use(RedisServer())

    def store(self):
        return self.redis.url

    def test_a_lease_that_another_replica_renewed_is_waited_for(self):
        one, two = self.tracker(), self.tracker()
        a, b = self.silo(one, "a"), self.silo(two, "b")
        self.settle([a, b], a=512, b=512)
        one.stub().UnregisterSilo(pb.UnregisterSiloRequest(silo_id="b"))
        self.until_gone(one, b)
        self.assertEqual({"a": 1024}, shares(two))

    def test_an_emptied_redis_gets_a_hold_and_its_slots_back(self):
        server, a, b = self.pair()
        seen, before = claim(server), slots(server)
        self.redis.cli("FLUSHALL")
        self.assertEqual(a.incarnation, a.register(held=a.held(), homes=[seen]))
        self.assertTrue(homes(server).HasField("hold_left"))
        self.until_gone(server, b)
        kept = {number: slot for number, slot in before.items() if slot.holder == a.incarnation}
        self.assertLessEqual(kept.items(), slots(server).items())

    def test_a_deleted_cluster_begins_with_a_hold(self):
        server, a, _ = self.pair()
        server.stub().DeleteCluster(pb.DeleteClusterRequest(cluster="default", force=True))
        self.silo(server, "c")
        until(lambda: shares(server))
        self.assertGreater(time.monotonic(), a.lease_end)

    def test_the_format_of_older_trackers_has_no_homes(self):
        server = self.tracker("--redis-format=1")
        self.assertIn("store upgrade", self.refused("STORE_FORMAT", self.silo, server, "a"))
        self.silo(server, "a", homed=0)


if __name__ == "__main__":
    redis_harness.main()
