#!/usr/bin/python3
"""Homes by load, with two types, and with silos that report to different replicas on one Redis."""

import imports  # noqa: F401
import redis_harness
from homes_case import HomesCase, pb, records, versions
from redis_harness import RedisServer, until

TYPES = ("Cart", "Order")


def read_slots(server, actor_type):
    """The group of each slot."""
    found = records(server, actor_types=[actor_type], record_kinds=[pb.RECORD_KIND_HOMES])
    blocks = [record.homes for record in found if record.kind == pb.RECORD_KIND_HOMES]
    return {32 * number + bit: group for number, block in enumerate(blocks) for group in block.groups
            for bit in range(32) if group.slots >> bit & 1}


class TestBalance(redis_harness.TestCase, HomesCase):
    def store(self):
        return self.redis.url

    def join(self, server, silo_id):
        silo = self.silo(server, silo_id)
        silo.info.actor_type_versions["Order"].CopyFrom(versions(name="Order")["Order"])
        silo.register()
        return silo

    def report(self, silo, slot_load, term_error=0):
        held = {name: {slot: group.term for slot, group in sorted(read_slots(silo.server, name).items())
                       if group.holder == silo.incarnation} for name in TYPES}
        types = [pb.TypeLoad(actor_type=name, slots=terms, loads=[slot_load] * len(terms)) for name, terms in held.items()]
        silo.load = pb.LoadReport(load=sum(sum(one.loads) for one in types), calls_per_minute=100000, measured_ms=60000,
                                  term_sum=sum(sum(terms.values()) for terms in held.values()) + term_error, types=types)

    def test_loads_add_up_over_types_and_a_report_that_is_out_of_date_is_not_idle(self):
        def moves():
            return [(name, move) for name in TYPES
                    for move in one.stub().GetHomes(pb.GetHomesRequest(actor_type=name, linearizable=True)).moves]

        def is_even():
            for name, move in moves():
                holder = silos[move.from_silo_id]
                one.stub().EndMoves(pb.EndMovesRequest(silo_id=holder.id, incarnation=holder.incarnation, actor_type=name,
                                                       moves=[pb.MoveEnd(slot=move.slot, target_term=move.target_term)]))
            answers = [one.stub().GetHomes(pb.GetHomesRequest(actor_type=name, linearizable=True)) for name in TYPES]
            return all(not answer.moves and [silo.slots // 341 for silo in answer.silos] == [1] * 3 for answer in answers)

        self.redis = self.use(RedisServer())
        one, two = self.tracker(), self.tracker()
        silos = {"busy": self.join(one, "busy"), "calm": self.join(two, "calm"), "late": self.join(two, "late")}
        until(is_even, what="even slots")
        self.report(silos["busy"], 2000)
        self.report(silos["calm"], 1000)
        self.report(silos["late"], 0, term_error=1)
        until(lambda: {name for name, _ in moves()} == set(TYPES), what="moves of both types")
        self.assertEqual({("busy", "calm")}, {(move.from_silo_id, move.to_silo_id) for _, move in moves()})
        self.assertAlmostEqual(146, len(moves()), delta=3, msg="from 4/3 of the mean down to 1.05")


if __name__ == "__main__":
    redis_harness.main()
