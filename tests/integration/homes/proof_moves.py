"""Moves that are given up, that follow each other, or that meet a drain, a rollout or SIGTERM."""

import ctypes
import random
import time

from case import ACTOR, SLOTS, Case, for_each
from imports import frozen, harness, until
from silo import Step


def one_id_of_each_slot():
    xxh64 = ctypes.CDLL("libxxhash.so.0").XXH64
    xxh64.argtypes, xxh64.restype = (ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64), ctypes.c_uint64
    keys = {str(number): f"Counter\0{number}".encode() for number in range(20 * SLOTS)}
    return list({xxh64(key, len(key), 0) % SLOTS: actor_id for actor_id, key in keys.items()}.values())


class GivenUp(Case):
    def expect_stay(self, source, move):
        source.expect("move", step=Step.STAYED, **move)
        self.assertEqual([f"ok {count}" for count in range(2, 7)], self.waiting.answers(5))
        self.assertEqual(["storage"], self.starts(source), "the source goes on from memory")
        self.deliver(self.write())
        self.assertGreater(int(self.locate()["home"]["term"]), move["term"])

    def test_call_that_outlasts_the_timeout(self):
        source, target = self.start_cluster(call_timeout_ms=1000)
        before = time.monotonic()
        move = self.begin_busy_move(source, target)
        self.assertGreater(source.expect("move", step=Step.STAYED, **move)["time"], before + 1)
        source.order("unblock")
        self.expect_stay(source, move)
        self.conclude()

    def test_drain_tries_again_at_a_calm_pace_while_a_call_hangs(self):
        source, target = self.start_cluster(call_timeout_ms=100)
        slot = self.locate()["home"]["slot"]
        source.block(ACTOR)
        self.qvtctl("silo", "drain", source.name)
        first, fourth = (source.expect("move", count, step=Step.STAYED, slot=slot)["time"] for count in (1, 4))
        self.assertGreater(fourth - first, 1, "each attempt costs two writes to the store")
        source.order("unblock")
        target.expect("restore", id=ACTOR, source="packet")
        self.conclude()

    def test_save_that_fails(self):
        source, target = self.start_cluster()
        source.order("fail-saves", 1)
        move = self.begin_busy_move(source, target)
        source.order("unblock")
        self.expect_stay(source, move)
        self.conclude()

    def test_target_forgets_the_packets_of_a_cancelled_move(self):
        source, target = self.start_cluster()
        move, _ = self.move_until(Step.RECEIVED, source, target)
        target.cut_link()
        target.order("go")
        self.cancel_move()
        self.expect_stay(source, move)
        source.kill()
        self.deliver(self.write())
        self.expect_journal((source, 7), (target, 1))
        self.assertEqual(["storage"], self.starts(target))
        self.conclude()

    def test_cancel_comes_too_late_once_the_holder_asks_for_the_release(self):
        source, target = self.start_cluster()
        self.move_until(Step.SENT, source, target)
        self.cancel_move()
        source.order("go")
        self.expect_journal((source, 1), (target, 5))
        self.conclude()


class Moves(Case):
    def test_messages_travel_on_with_a_second_move(self):
        first, second, third = self.start_cluster(3)
        first.block(ACTOR)
        first.post(ACTOR, "!block")
        first.enqueue(self.write(5))
        self.begin_move(first, second)
        first.order("unblock")
        second.expect("blocked")
        second.enqueue(self.write(5))
        self.begin_move(second, third)
        second.order("unblock")
        self.expect_journal((first, 1), (third, 10))
        self.conclude()

    @for_each({"arrived": Step.ARRIVED, "left": Step.LEFT})
    def test_move_back_is_ordered_at(self, step):
        source, target = self.start_cluster()
        _, trapped = self.move_until(step, source, target)
        self.qvtctl("actor", "move", "Counter", ACTOR, "--to", source.name)
        trapped.order("go")
        source.expect("restore", id=ACTOR, source="packet")
        self.assertEqual(["ok 7"], source.ask(self.write()))
        self.conclude()

    def test_busy_actor_moves_back_and_forth(self):
        source, target = self.start_cluster()
        for _ in range(2):
            self.start_load(actors=1, pause_ms=5)
        for _ in range(10):
            target.expect("move", step=Step.ARRIVED, **self.begin_move(source, target))
            source, target = target, source
        self.assertEqual(1, sum(self.starts(silo).count("storage") for silo in self.silos))
        self.conclude()

    @for_each({"source": 0, "target": 1})
    def test_drain_during_a_move_of_its(self, index):
        silos = self.start_cluster(3)
        self.start_load()
        self.begin_busy_move(*silos[:2])
        self.qvtctl("silo", "drain", silos[index].name)
        until(lambda: silos[index].report()["slots"] <= 1, what="the move of all other slots")
        silos[0].order("unblock")
        self.qvtctl("silo", "drain", silos[index].name, "--wait")
        report = silos[index].report()
        self.assertEqual((0, 0, 0), (report["slots"], report["moving"], report["actors"]))
        self.deliver(self.write())
        self.conclude()

    def test_actors_come_back_to_a_drained_silo_that_is_uncordoned(self):
        silo, _ = self.start_cluster()
        self.start_load()
        self.qvtctl("silo", "drain", silo.name, "--wait")
        self.qvtctl("silo", "uncordon", silo.name)
        self.settle()
        silo.expect("restore", source="packet")
        self.conclude()

    def test_all_slots_move_at_once(self):
        self.start_tracker(f"--moves-from-silo={SLOTS}", f"--moves-to-silo={SLOTS}")
        source, = self.start_silos(1)
        ids = one_id_of_each_slot()
        self.assertEqual(["ok 1"] * SLOTS, source.ask([self.write(1, actor_id)[0] for actor_id in ids]))
        target = self.start_silo("target", is_linked=False)
        source.terminate()
        until(lambda: source.report()["moving"] == SLOTS, what="the move of all slots")
        target.mend_link()
        self.assertEqual("actors: arrived 0, left 1025, saved 0, not saved 0", source.wait())
        target.expect("restore", SLOTS + 1, source="packet")
        self.assertEqual(["ok 2"] * SLOTS, target.ask([self.write(1, actor_id)[0] for actor_id in ids]))
        self.conclude()

    def test_rollout_and_rollback_move_the_actors(self):
        old, = self.start_cluster(1)
        self.start_load()
        self.qvtctl("policy", "set", "Counter", "--mode", "major")
        self.qvtctl("rollout", "start", "Counter", "2.0.0", "--steps", "25%,100%", "--step-time", "10m")
        new = self.start_silo("new", "2.0.0")
        until(lambda: (new.report()["slots"], new.report()["moving"]) == (SLOTS // 4, 0), what="a quarter of the slots")
        self.expect_progress(20)
        self.qvtctl("rollout", "rollback", "Counter")
        self.settle(among=[old])
        self.assertEqual({"packet"}, {event["source"] for event in new.seen("restore")})
        self.conclude()

    def test_silos_come_and_go_at_random(self):
        dice = random.Random(harness.seed())
        self.start_cluster(3)
        self.start_load(actors=200, pause_ms=5)
        for number in range(8):
            silo = dice.choice(self.living())
            self.start_silo(f"new-{number}")
            time.sleep(dice.random() / 4)
            dice.choice([silo.kill, silo.terminate, silo.terminate])()
            time.sleep(dice.random() / 4)
            dice.choice([self.restart_tracker, *(one.link.cut for one in self.living())])()
        self.settle()
        self.conclude()


class Ends(Case):
    def test_last_silo_saves_its_actors(self):
        last, = self.start_cluster(1)
        self.start_load()
        self.assertEqual("actors: arrived 0, left 0, saved 20, not saved 0", last.stop())
        self.start_silo("next")
        self.expect_progress(20)
        self.conclude()

    def test_silo_saves_its_actors_before_its_lease_ends_if_the_tracker_is_frozen(self):
        source, _ = self.start_cluster()
        self.start_load()
        actors = source.report()["actors"]
        with frozen(self.tracker):
            source.terminate()
            source.expect("end", actors)
        self.assertRegex(source.wait(), f"left 0, saved {actors}, not saved 0$")
        self.expect_progress(20)
        self.conclude()

    def test_silo_that_cannot_reach_its_target_saves_its_actors_by_its_deadline(self):
        source, target = self.start_cluster(deadline_ms=8000)
        self.start_load()
        target.cut_link()
        actors = {event["id"] for event in source.seen("restore")}
        source.stop()
        self.assertEqual(actors, {event["id"] for event in source.seen("done", of="save", status="OK")})
        self.expect_progress(20)
        self.conclude()

    @for_each({"source": 0, "target": 1})
    def test_sigterm_during_a_move_for_its(self, index):
        silos = self.start_cluster()
        self.begin_busy_move(*silos)
        silos[index].terminate()
        until(lambda: silos[1 - index].report()["slots"] >= SLOTS - 1, what="the move of all other slots")
        silos[0].order("unblock")
        silos[index].wait()
        self.assertEqual(["ok 7"], self.holder().ask(self.write()), "the waiting messages have counted")
        self.conclude()
