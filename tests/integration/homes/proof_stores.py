"""The tracker loses all of its data, or its last changes."""

import time

from case import Case, for_each
from imports import RedisServer, Sentinel, until
from silo import Step

# A silo sends no heartbeats while it waits at a step, and its lease must outlast the fail-over.
REDIS_LEASE_S = 12


class StoreCase(Case):
    def recover(self):
        """A new silo gets its share only if the tracker gives slots away again."""
        self.start_silo("new")
        self.settle()
        self.write()
        self.deliver(self.all_written())
        self.expect_progress(20)
        self.conclude()


class Stores(StoreCase):
    def start_in_memory(self):
        self.start_tracker(store="memory")
        silos = self.start_silos()
        self.start_load()
        return silos

    def test_actors_stay_where_they_are_when_a_tracker_in_memory_restarts(self):
        holder, _ = self.start_in_memory()
        self.restart_tracker()
        self.deliver(self.write())
        self.expect_journal((holder, 2))
        self.assertEqual(["storage"], self.starts(holder))
        self.recover()

    @for_each({step.name: step for step in (Step.PACKED, Step.SENT, Step.LEFT, Step.ARRIVED)})
    def test_tracker_in_memory_restarts_at(self, step):
        _, trapped = self.move_until(step, *self.start_in_memory())
        self.restart_tracker()
        trapped.order("go")
        self.recover()

    def test_holder_dies_with_a_tracker_in_memory(self):
        holder, _ = self.start_in_memory()
        holder.kill()
        self.restart_tracker()
        self.recover()


class FailOvers(StoreCase):
    def start_redis(self, server):
        self.addCleanup(server.close)
        return server.start()

    def start_on_redis(self):
        """Two trackers on a master with a replica and a Sentinel. Each silo uses another tracker."""
        self.master = self.start_redis(RedisServer("--repl-diskless-sync-delay", "0"))
        self.replica = self.start_redis(RedisServer("--replicaof", "127.0.0.1", str(self.master.port)))
        until(lambda: "master_link_status:up" in self.replica.cli("INFO", "replication"), what="the replica")
        self.sentinel = sentinel = self.start_redis(Sentinel(self.master.port, quorum=1))
        until(lambda: "master-link-status\nok" in sentinel.cli("SENTINEL", "replicas", "mymaster"), what="the Sentinel")
        for number in range(2):
            # The proofs order moves while the Redis replica is cut off, so that the fail-over loses them.
            self.start_tracker("--redis-timeout=700ms", "--redis-wait-decisions=false",
                               store=f"redis+sentinel://{sentinel.address}/mymaster", lease_s=REDIS_LEASE_S)
            self.start_silo(f"silo-{number}")
        self.source, self.target = self.start_silos(0)
        self.start_load()
        self.first_store_id = self.store_id()

    def store_id(self):
        return self.locate()["position"]["storeId"]

    def await_replica(self):
        """The replica has all earlier writes when it has this one."""
        self.assertEqual("OK", self.master.cli("SET", "mark", "1"))
        until(lambda: self.replica.cli("GET", "mark") == "1", what="the replica")

    def cut_off_replica(self):
        self.await_replica()
        self.master.cli("ACL", "SETUSER", "default", "-psync", "-sync")
        self.assertEqual("1", self.master.cli("CLIENT", "KILL", "TYPE", "replica"))

    def fail_over(self):
        """Sentinel never promotes a replica that was cut off for ten times its timeout, and a move may take that long.
        So the proof raises the timeout, and orders the fail-over itself."""
        self.assertEqual("OK", self.sentinel.cli("SENTINEL", "SET", "mymaster", "down-after-milliseconds", "60000"))
        self.master.kill()
        until(lambda: self.sentinel.cli("SENTINEL", "FAILOVER", "mymaster") == "OK", what="the start of the fail-over")
        until(lambda: self.replica.cli("ROLE").startswith("master") or time.sleep(0.1), what="the promotion")

    def finish_move(self, step, trapped):
        """Nobody repeats the five waiting messages, so they count only if the move ends as it would without a fail-over."""
        trapped.order("go")
        stays = step == Step.STAYED
        self.expect_journal((self.source, 1), (self.source if stays else self.target, 5))
        self.assertEqual((["storage"], [] if stays else ["packet"]), (self.starts(self.source), self.starts(self.target)))
        self.recover()

    @for_each(Step.__members__)
    def test_redis_keeps_all_data_at(self, step):
        self.start_on_redis()
        _, trapped = self.move_until(step, self.source, self.target)
        self.await_replica()
        self.fail_over()
        self.finish_move(step, trapped)
        self.assertEqual(self.first_store_id, self.store_id(), "the trackers saw no loss")

    @for_each(Step.__members__)
    def test_redis_forgets_the_whole_move_at(self, step):
        self.start_on_redis()
        self.cut_off_replica()
        _, trapped = self.move_until(step, self.source, self.target)
        self.fail_over()
        self.finish_move(step, trapped)
        self.assertNotEqual(self.first_store_id, self.store_id(), "the trackers noticed the loss")

    @for_each({step.name: step for step in (Step.LEFT, Step.ARRIVED, Step.STAYED)})
    def test_redis_forgets_only_the_end_of_the_move_at(self, step):
        """Before these steps, a move writes nothing but its beginning."""
        self.start_on_redis()
        _, trapped = self.move_until(step, self.source, self.target, once_begun=self.cut_off_replica)
        self.fail_over()
        self.finish_move(step, trapped)
        self.assertNotEqual(self.first_store_id, self.store_id(), "the trackers noticed the loss")

    @for_each({"a_release": True, "a_whole_move": False})
    def test_redis_forgets_after_the_target_ran_the_actor(self, keeps_beginning):
        self.start_on_redis()
        if not keeps_beginning:
            self.cut_off_replica()
        self.begin_busy_move(self.source, self.target)
        if keeps_beginning:
            self.cut_off_replica()
        self.source.order("unblock")
        self.expect_journal((self.source, 1), (self.target, 5))
        self.fail_over()
        self.recover()
        self.assertNotEqual(self.first_store_id, self.store_id(), "the trackers noticed the loss")
