"""The tracker loses all of its data, or its last changes."""

from case import ACTOR, Case, for_each
from imports import RedisServer, Sentinel, until
from silo import Step


class Stores(Case):
    def recover(self):
        """A new silo gets its share only if the tracker gives slots away again."""
        self.start_silo("new")
        self.settle()
        self.write()
        self.deliver(self.all_written())
        self.expect_progress(20)
        self.conclude()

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

    def start_redis(self, server):
        self.addCleanup(server.close)
        return server.start()

    def start_on_redis(self):
        """Two trackers on a master with a replica and a Sentinel. Each silo uses another tracker."""
        self.master = self.start_redis(RedisServer("--repl-diskless-sync-delay", "0"))
        replica = self.start_redis(RedisServer("--replicaof", "127.0.0.1", str(self.master.port)))
        until(lambda: "master_link_status:up" in replica.cli("INFO", "replication"), what="the replica")
        sentinel = self.start_redis(Sentinel(self.master.port, quorum=1))
        until(lambda: "master-link-status\nok" in sentinel.cli("SENTINEL", "replicas", "mymaster"), what="the Sentinel")
        for number in range(2):
            self.start_tracker("--redis-timeout=700ms", store=f"redis+sentinel://{sentinel.address}/mymaster")
            self.start_silo(f"silo-{number}")
        silos = self.start_silos(0)
        self.start_load()
        return silos

    def test_redis_fails_over_during_a_move(self):
        _, trapped = self.move_until(Step.SENT, *self.start_on_redis())
        self.master.kill()
        trapped.order("go")
        self.recover()

    @for_each({"a_release": True, "a_whole_move": False})
    def test_redis_fails_over_and_forgets(self, keeps_beginning):
        source, target = self.start_on_redis()
        source.block(ACTOR)
        if keeps_beginning:
            self.begin_move(source, target)
        self.master.cli("ACL", "SETUSER", "default", "-psync", "-sync")
        self.assertEqual("1", self.master.cli("CLIENT", "KILL", "TYPE", "replica"))
        if not keeps_beginning:
            self.begin_move(source, target)
        source.order("unblock")
        target.expect("handle", id=ACTOR)
        store_id = self.locate()["position"]["storeId"]
        self.master.kill()
        self.recover()
        self.assertNotEqual(store_id, self.locate()["position"]["storeId"], "the tracker noticed the loss")
