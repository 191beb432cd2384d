"""Silos with a homed type, played over gRPC, and the rules of homes that hold on every store."""

import collections
import contextlib
import os
import threading
import time

import grpc

import harness
from harness import PATIENCE_S, until
from stop_signals import outlast_repeats

pb = harness.messages()
TYPE = "Cart"
LEASE_S = 2
Slot = collections.namedtuple("Slot", "holder term target target_term")


def versions(version="1.0.0", homed=pb.HOMED_STOP, name=TYPE):
    return {name: pb.AssemblyVersionInfo(version=version, homed=homed)}


def records(server, **request):
    """What a new watch delivers."""
    call = server.stub().Watch(iter([pb.WatchRequest(**request)]), timeout=PATIENCE_S)
    found = {}
    for message in call:
        if message.WhichOneof("event") == "walk_end":
            break
        if message.WhichOneof("event") == "record":
            found[message.record.kind, message.record.key] = message.record
    call.cancel()
    return [found[key] for key in sorted(found)]


def claim(server):
    found = records(server, actor_types=[TYPE], record_kinds=[pb.RECORD_KIND_HOMES])
    return pb.HomeClaim(actor_type=TYPE, blocks=[r.homes for r in found if r.kind == pb.RECORD_KIND_HOMES])


def slots(server):
    return {
        32 * number + bit: Slot(group.holder, group.term, group.target, group.target_term)
        for number, block in enumerate(claim(server).blocks)
        for group in block.groups
        for bit in range(32)
        if group.slots >> bit & 1
    }


def homes(server):
    return server.stub().GetHomes(pb.GetHomesRequest(actor_type=TYPE, linearizable=True))


def shares(server):
    return {silo.silo_id: silo.slots for silo in homes(server).silos}


def find(server, actor_id="alice", **request):
    request = pb.FindCompatibleSilosRequest(actor_type=TYPE, actor_id=actor_id, **request)
    return server.stub().FindCompatibleSilos(request)


def create(server):
    return server.stub().CreateCluster(pb.CreateClusterRequest(cluster="default", who="ann"))


def delete(server):
    server.stub().DeleteCluster(pb.DeleteClusterRequest(cluster="default", force=True))


class Silo:
    """Sends heartbeats until it is silenced. lease_end is the end of its lease by its own clock."""

    def __init__(self, server, silo_id, ended=(), status=None, **kind):
        self.server, self.id = server, silo_id
        self.info = pb.SiloInfo(
            silo_id=silo_id, instance_id=os.urandom(16), address=f"{silo_id}.test", port=1, peer_port=2,
            peer_certificate="pem", status=status, actor_type_versions=versions(**kind))
        self.info.lease_ttl.seconds = LEASE_S if kind.get("homed") == 0 else 60
        self.health = self.load = None
        self.register(ended_instances=[silo.info.instance_id for silo in ended])
        self.silent = threading.Event()
        self.thread = threading.Thread(target=self._beat)
        self.thread.start()

    def register(self, **request):
        sent = time.monotonic()
        answer = self.server.stub().RegisterSilo(pb.RegisterSiloRequest(silo=self.info, **request))
        self.record, self.incarnation, self.store_id = answer.silo, answer.silo.incarnation, answer.position.store_id
        self.lease_end = sent + answer.silo.lease_ttl.seconds
        return self.incarnation

    def held(self, **more):
        return pb.HeldIncarnation(incarnation=self.incarnation, store_id=self.store_id, **more)

    def _beat(self):
        while not self.silent.wait(0.1):
            sent = time.monotonic()
            with contextlib.suppress(grpc.RpcError), grpc.insecure_channel(self.server.grpc) as channel:
                request = pb.HeartbeatRequest(silo_id=self.id, incarnation=self.incarnation, health=self.health, load=self.load)
                answer = pb.grpc_stub(channel).Heartbeat(request, timeout=PATIENCE_S)
                self.lease_end = sent + answer.lease_remaining_ms / 1000

    def silence(self):
        self.silent.set()
        self.thread.join()

    def schedule(self, scheduling):
        self.server.stub().UpdateSilo(pb.UpdateSiloRequest(silo_id=self.id, silo=pb.SiloInfo(scheduling=scheduling)))

    def unregister(self, **request):
        request = pb.UnregisterSiloRequest(silo_id=self.id, incarnation=self.incarnation, **request)
        return self.server.stub().UnregisterSilo(request)

    def end_moves(self, moves, given_up=False, failure=None, reached=()):
        ends = [pb.MoveEnd(slot=move.slot, target_term=move.target_term, given_up=given_up, failure=failure) for move in moves]
        request = pb.EndMovesRequest(silo_id=self.id, incarnation=self.incarnation, actor_type=TYPE, moves=ends,
                                     reached=[silo.incarnation for silo in reached])
        self.server.stub().EndMoves(request)


class HomesCase(harness.TestCase):
    def store(self):
        return "memory"

    def tracker(self, *args, store=None, lease_s=LEASE_S):
        return self.serve(f"--home-lease={lease_s}s", *args, store=store or self.store(), long_leases=False)

    def silo(self, server, silo_id, **kind):
        silo = Silo(server, silo_id, **kind)
        self.addCleanup(silo.silence)
        return silo

    def settle(self, silos, **expected):
        """Releases every slot that moves, until the silos have the expected numbers of slots."""
        def is_settled():
            moves = homes(silos[0].server).moves
            for silo in silos:
                silo.end_moves(moves)
            return not moves and shares(silos[0].server) == expected

        until(is_settled, what=str(expected))

    def pair(self, *args):
        server = self.tracker(*args)
        a, b = self.silo(server, "a"), self.silo(server, "b")
        self.settle([a, b], a=512, b=512)
        return server, a, b

    def refused(self, reason, call, *args, **more):
        """reason: of the error, or its code."""
        with self.assertRaises(grpc.RpcError) as caught:
            call(*args, **more)
        info = harness.error_info(caught.exception)
        self.assertIn(reason, info[:2], info)
        return info[2]

    def until_gone(self, server, silo):
        """The silo's slots get another holder, but only after its lease."""
        until(lambda: silo.incarnation not in [holder.incarnation for holder in homes(server).silos])
        self.assertGreater(time.monotonic(), silo.lease_end)


class OnEveryStore:
    def begin_to_stop_with_a_holder(self):
        """Signals the tracker, and returns it with a silo that drains."""
        server = self.tracker("--drain-grace=2s", lease_s=60)
        silo = self.silo(server, "a")
        silo.schedule(pb.SCHEDULING_DRAINING)
        server.process.terminate()
        until(lambda: "silos_with_homes=1" in server.log())
        return server, silo

    def expect_end_of_wait(self, server):
        """Also waits for the exit, because the clean-up's signal would kill a process that has closed its handlers."""
        until(lambda: "grace_ms=" in server.log(), 4, what="the end of the wait")
        self.assertEqual(0, server.process.wait(harness.STOP_TIMEOUT_S), server.log())

    def test_a_stopping_tracker_serves_until_a_leaving_holder_has_unregistered(self):
        server, silo = self.begin_to_stop_with_a_holder()
        time.sleep(1.5)  # longer than the wait for silos that do not leave
        silo.unregister(homes_ended=True)
        self.expect_end_of_wait(server)
        self.assertIn("grace_ms=1000\n", server.log(), "the wait has used up all of the grace that it may")

    def test_a_second_signal_ends_the_wait_for_holders(self):
        server, _ = self.begin_to_stop_with_a_holder()
        outlast_repeats()
        server.process.terminate()
        self.expect_end_of_wait(server)

    def test_a_displaced_holder_keeps_its_slots_and_gets_no_calls_until_its_next_heartbeat(self):
        server = self.tracker(lease_s=60)
        create(server)
        silo = self.silo(server, "a")
        self.settle([silo], a=1024)
        silo.silence()

        def empty_reasons():
            routes = server.stub().GetRoutes(pb.GetRoutesRequest(actor_type=TYPE))
            return {answer.empty_reason for answer in (find(server), find(server, pick=True), *routes.slots)}

        self.assertEqual({pb.EMPTY_REASON_UNSPECIFIED}, empty_reasons())

        other = pb.SiloInfo(silo_id="other", address=silo.info.address, port=silo.info.port)
        server.stub().RegisterSilo(pb.RegisterSiloRequest(silo=other))
        self.assertEqual({pb.EMPTY_REASON_NO_HOME}, empty_reasons())
        self.assertEqual([pb.DROP_REASON_DRAINING], [one.reason for one in find(server, explain=True).dropped])
        self.assertEqual({"a": 1024}, shares(server))

        server.stub().Heartbeat(pb.HeartbeatRequest(silo_id=silo.id, incarnation=silo.incarnation))
        self.assertEqual({pb.EMPTY_REASON_UNSPECIFIED}, empty_reasons())

    def test_slots_follow_silos_that_come_drain_leave_and_die(self):
        first_lease_end = time.monotonic() + LEASE_S
        server = self.tracker()
        a = self.silo(server, "a")
        self.assertEqual((LEASE_S, 2, "pem"), (a.record.lease_ttl.seconds, a.record.peer_port, a.record.peer_certificate))
        self.assertEqual(32, len(claim(server).blocks))
        self.settle([a], a=1024)
        self.assertGreater(time.monotonic(), first_lease_end)

        b = self.silo(server, "b")
        moves = until(lambda: homes(server).moves)
        self.assertEqual(3, len(moves), "a silo that has finished no move gets few")
        b.end_moves(moves)
        a.end_moves([pb.SlotMove(slot=move.slot, target_term=move.target_term - 1) for move in moves])
        self.assertEqual(moves, homes(server).moves)
        self.settle([a, b], a=512, b=512)
        self.assertEqual(Slot(b.incarnation, moves[0].target_term, 0, 0), slots(server)[moves[0].slot])

        a.schedule(pb.SCHEDULING_CORDONED)
        c = self.silo(server, "c")
        self.settle([a, b, c], a=512, b=256, c=256)
        a.schedule(pb.SCHEDULING_DRAINING)
        self.settle([a, b, c], b=512, c=512)
        b.unregister()
        self.until_gone(server, b)
        self.assertEqual({"c": 1024}, shares(server))

        before = slots(server)
        c.unregister(homes_ended=True)
        self.assertFalse(any(silo.lease_left.ToNanoseconds() for silo in homes(server).silos))
        until(lambda: not shares(server))
        self.assertTrue(all(slot.term > before[number].term for number, slot in slots(server).items()))
        self.assertEqual(pb.EMPTY_REASON_NO_HOME, find(server).empty_reason)
        self.assertIn("a silo that can take", homes(server).waits_for)

    def test_an_operator_ends_the_hold_of_a_new_cluster_but_not_of_a_deleted_one(self):
        server = self.tracker(lease_s=60)
        self.assertEqual([False, True], [create(server).unchanged, create(server).unchanged])
        entry, = server.stub().ListAuditEntries(pb.ListAuditEntriesRequest()).entries
        self.assertEqual(("ann", pb.CHANGE_EVENT_HOLD_ENDED), (entry.who, entry.event))
        self.settle([self.silo(server, "a")], a=1024)
        self.assertTrue(create(server).unchanged)
        delete(server)
        self.refused("CLUSTER_NOT_NEW", create, server)
        self.silo(server, "b")
        self.refused("CLUSTER_NOT_NEW", create, server)
        self.assertTrue(homes(server).HasField("hold_left"))

    def test_the_hold_counts_from_when_the_store_began(self):
        server = self.tracker(lease_s=60)
        time.sleep(0.5)
        began = time.monotonic()
        self.silo(server, "a")
        until(lambda: homes(server).hold_left.ToMilliseconds() / 1000 + time.monotonic() - began < 59.75)
        self.assertTrue(homes(server).HasField("hold_left"))


class OnDurableStores:
    def test_a_restart_keeps_the_slots_and_the_last_lease_of_a_superseded_silo(self):
        server, a, b = self.pair()
        kept = {number: slot for number, slot in slots(server).items() if slot.holder == a.incarnation}
        a.schedule(pb.SCHEDULING_CORDONED)
        self.silo(server, "b")
        server.restart(crash=True)
        self.assertFalse(homes(server).HasField("hold_left"))
        self.until_gone(server, b)
        self.assertLessEqual(kept.items(), slots(server).items())
