"""What travels with an actor. No sender repeats anything here unless the proof says so."""

import time

from case import ACTOR, OWN_SENDER, Case
from imports import journal, until
from silo import Step

MIB = 1 << 20


class Packets(Case):
    def move_with_messages(self, source, target):
        self.begin_busy_move(source, target)
        source.order("unblock")
        self.expect_journal((source, 1), (target, 5))

    def test_timers_travel_with_the_time_that_they_have_left(self):
        source, target = self.start_cluster()
        began = time.monotonic()
        for order in ("!timer 8000 0 once", "!timer 7000 0 cancelled", "!cancel cancelled", "!timer 200 200 tick"):
            source.post(ACTOR, order)
        source.expect("timer", name="tick", after=began + 3)
        move = self.begin_move(source, target)
        fired = target.expect("timer", name="once")["time"]
        self.assertGreater(fired, began + 7.99)
        self.assertLess(fired, target.expect("move", step=Step.ARRIVED, **move)["time"] + 7.5, "it did not begin anew")
        target.expect("timer", 3, name="tick", after=fired)
        self.assertEqual(["once"], [one["name"] for silo in self.silos for one in silo.seen("timer") if one["name"] != "tick"])
        self.conclude()

    def test_timer_that_is_due_during_the_move_fires_once_after_the_waiting_messages(self):
        source, target = self.start_cluster()
        source.block(ACTOR)
        source.post(ACTOR, "!timer 1000 0 due")
        source.post(ACTOR, "!block")
        source.enqueue(self.write(5))
        source.order("unblock")
        source.expect("blocked", 2)
        time.sleep(1.1)
        self.begin_move(source, target)
        source.order("unblock")
        self.assertGreater(target.expect("timer", name="due")["time"], target.expect("handle", 5)["time"])
        self.conclude()
        self.assertEqual((0, 1), (len(source.seen("timer")), len(target.seen("timer"))))

    def test_state_of_64_mib_arrives_although_the_link_breaks(self):
        self.start_tracker(lease_s=15)  # with sanitizers on a busy machine, a copy of the packet takes seconds
        source, target = self.start_silos()
        source.order("pad", 64 * MIB)
        move = self.begin_busy_move(source, target)
        source.order("unblock")
        source.expect("move", step=Step.PACKED, **move)
        time.sleep(0.3)
        until(target.link.cut, what="a connection")
        self.expect_journal((source, 1), (target, 5))
        self.assertEqual([64 * MIB], [event["padding"] for event in target.seen("restore")])
        self.conclude()

    def expect_repeated_chunk(self, source, target):
        source.report()  # all earlier events are read then
        damaged, = source.seen("record", damaged=1)
        repeated = source.seen("record", after=damaged["time"])
        self.assertTrue(repeated, "the holder sent the data again")
        self.assertGreater(target.expect("move", step=Step.RECEIVED, actors=1)["time"], repeated[-1]["time"])
        self.assertEqual(["packet"], self.starts(target))

    def test_chunk_with_a_damaged_message_is_refused_and_repeated(self):
        """The damage turns message 4 into a second message 5."""
        source, target = self.start_cluster()
        move = self.begin_busy_move(source, target)
        target.wait_for(lambda: target.report()["moving"], "the move")  # so the target has no other reason to refuse
        source.order("damage", f"1 Counter {OWN_SENDER} 4")
        source.order("unblock")
        target.expect("move", step=Step.ARRIVED, **move)
        self.expect_repeated_chunk(source, target)
        self.expect_journal((source, 1), (target, 5))
        self.conclude()

    def test_damaged_chunk_in_the_middle_of_a_state_is_refused_and_repeated(self):
        """A chunk of 1 MiB takes about 64 records, and each of them has the alphabet in its padding."""
        source, target = self.start_cluster()
        source.order("pad", 3 * MIB)
        source.order("damage", "100 ABCDEFGH")
        self.move_with_messages(source, target)
        self.assertEqual([3 * MIB], [event["padding"] for event in target.seen("restore")])
        self.expect_repeated_chunk(source, target)
        self.conclude()

    def test_state_beyond_the_limit_is_read_from_storage(self):
        source, target = self.start_cluster(max_slot_bytes=MIB)
        source.order("pad", 2 * MIB)
        self.move_with_messages(source, target)
        self.assertEqual(["storage"], self.starts(target))
        self.conclude()

    def test_slots_wait_at_their_holder_while_the_target_has_no_room(self):
        source, target = self.start_cluster(max_arriving_bytes=30000)
        self.start_load()
        source.order("pad", 20000)
        actors = source.report()["actors"]
        source.stop()
        target.expect("restore", actors, padding=20000)
        steps = [event["step"] for event in target.seen("move") if event["actors"]]
        self.assertEqual([Step.RECEIVED, Step.ARRIVED] * max(2, len(steps) // 2), steps, "one slot at a time")
        self.conclude()

    def test_state_that_cannot_be_restored_is_read_from_storage(self):
        source, target = self.start_cluster()
        target.order("fail-starts", 1)
        self.move_with_messages(source, target)
        self.assertEqual(["packet", "storage"], self.starts(target))
        self.conclude()

    def test_nothing_travels_if_the_save_meets_another_etag(self):
        source, target = self.start_cluster()
        self.begin_busy_move(source, target)
        journal.query(self.database, "UPDATE actors SET etag = etag + 100")
        source.order("unblock")
        source.expect("done", of="save", status="ABORTED")
        source.expect("returned", 5, travelled=0)
        self.deliver(self.all_written()[1:])
        self.expect_journal((source, 1), (target, 5))
        self.assertEqual(["storage"], self.starts(target))
        self.assertRegex(source.stop(), "not saved 1$")
        self.conclude()

    def test_ids_with_any_utf8(self):
        ids = ["ä", "a\u0308", "Ä", "注文/7", "🦀" * 60, " a b ", "a\nb\r\t\x01", "%00\\\"'", "\u202e\ufeff\U0010ffff", "..", "-"]
        source, = self.start_cluster(1)
        for actor_id in ids:
            self.write(2, actor_id)
            source.post(actor_id, "Counter 7 1 any")
            source.expect("handle", id=actor_id)
        self.start_silo("left")
        self.start_silo("right")
        source.stop()
        self.settle()
        for actor_id in ids:
            holder = self.holder(actor_id)
            holder.post(actor_id, "Counter 7 2 any")
            self.expect_journal((source, 1), (holder, 1), actor_id=actor_id)
            self.assertEqual({"packet"}, set(self.starts(holder, actor_id)))
        self.conclude()

    def test_two_types_with_the_same_id(self):
        source, target = self.start_cluster(types=2)
        if self.holder(actor_type="Twin") is not source:
            self.qvtctl("actor", "move", "Twin", ACTOR, "--to", source.name)
        self.deliver(self.write(20, actor_type="Twin"), among=[source])
        self.move_with_messages(source, target)
        self.assertEqual(["ok 21"], source.ask(self.write(actor_type="Twin")))
        source.stop()
        target.expect("restore", type="Twin", source="packet")
        self.assertEqual(["ok 22"], target.ask(self.write(actor_type="Twin")))
        self.assertEqual(["ok 7"], target.ask(self.write()))
        self.conclude()
