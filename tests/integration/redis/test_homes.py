#!/usr/bin/python3
"""The tracker's side of homes, with replicas on one Redis."""

import time

import imports  # noqa: F401
import redis_harness
from homes_case import HomesCase, OnDurableStores, OnEveryStore, claim, create, homes, pb, shares, slots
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

    def test_every_replica_knows_the_load_of_a_silo(self):
        one, two = self.tracker(), self.tracker()
        a = self.silo(one, "a")
        a.load = pb.LoadReport(load=500000, weight=2, types=[pb.TypeLoad(actor_type="Cart", slots=[7], loads=[250000])])
        self.assertEqual([pb.HotSlot(slot=7, silo_id="a", load=0.25)], list(until(lambda: homes(two).hot_slots)))
        self.assertEqual((0.5, 2), (homes(two).silos[0].load, homes(two).silos[0].weight))

    def test_every_replica_knows_a_blocked_link(self):
        one, two = self.tracker(), self.tracker()
        a = self.silo(one, "a")
        self.settle([a], a=1024)
        self.silo(two, "b")
        a.end_moves(until(lambda: homes(one).moves), given_up=True, failure=pb.MOVE_FAILURE_NO_PROGRESS)
        blocked = pb.BlockedLink(from_silo_id="a", to_silo_id="b", address="b.test", peer_port=2,
                                 failure=pb.MOVE_FAILURE_NO_PROGRESS)
        self.assertEqual([blocked], list(homes(two).blocked_links))

    def test_slots_wait_for_a_renewal_that_a_fail_over_may_have_lost(self):
        def has_expired():
            """Lets the lease end early. The tracker only looks for ends that it saw coming, so a late end is set again."""
            nonlocal end
            if time.time() > end + 0.3:
                end = time.time() + 0.3
                self.redis.cli("ZADD", "{qvt:default}:leases", "XX", int(end * 1e6), b.incarnation)
            server.curl("GET", "/v1/status?linearizable=true")
            return "silo expired" in server.log()

        server, _, b = self.pair()
        end = 0
        b.silence()
        self.redis.cli("CLIENT", "KILL", "TYPE", "normal")
        until(has_expired)
        self.until_gone(server, b)

    def test_an_emptied_redis_gets_a_hold_and_its_slots_back(self):
        server, a, b = self.pair()
        seen, before = claim(server), slots(server)
        self.redis.cli("FLUSHALL")
        self.assertEqual(a.incarnation, a.register(held=a.held(), homes=[seen]))
        self.assertTrue(homes(server).HasField("hold_left"))
        self.until_gone(server, b)
        kept = {number: slot for number, slot in before.items() if slot.holder == a.incarnation}
        self.assertLessEqual(kept.items(), slots(server).items())

    def test_a_flush_or_a_new_connection_makes_redis_young_again(self):
        for loss in (["FLUSHALL"], ["CLIENT", "KILL", "TYPE", "normal"]):
            self.redis.cli("FLUSHALL")
            server = self.tracker(lease_s=60)
            time.sleep(0.5)
            began = time.monotonic()
            self.redis.cli(*loss)
            until(lambda: server.curl("GET", "/v1/clusters?linearizable=true").status == 200)
            silo = self.silo(server, "a")
            for _ in range(3):
                self.assertGreater(homes(server).hold_left.ToMilliseconds() / 1000 + time.monotonic() - began, 59.9)
            silo.silence()
            server.stop()

    def test_every_replica_learns_of_a_proof(self):
        one, two = self.tracker(lease_s=60), self.tracker(lease_s=60)
        create(one)
        first = self.silo(one, "a")
        self.settle([first], a=1024)
        self.silo(one, "a")
        last = self.silo(two, "a", ended=[first])
        until(lambda: [silo.incarnation for silo in homes(one).silos] == [last.incarnation])

    def test_a_deleted_cluster_begins_with_a_hold(self):
        server, a, _ = self.pair()
        server.stub().DeleteCluster(pb.DeleteClusterRequest(cluster="default", force=True))
        self.silo(server, "c")
        until(lambda: shares(server))
        self.assertGreater(time.monotonic(), a.lease_end)


if __name__ == "__main__":
    redis_harness.main()
