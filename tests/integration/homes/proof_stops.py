"""The target of a move is stopped or drained in good order. No sender repeats anything, so a lost packet shows."""

import time

from case import ACTOR, SLOTS, Case, for_each
from silo import Step

DEADLINE_S = 20
each_step = for_each({step.name: step for step in Step if step != Step.STAYED})


class Stops(Case):
    def start_ticking(self, **settings):
        self.start_tracker(lease_s=10)  # a silo sends no heartbeats while it waits at a step
        self.source, self.target = self.start_silos(**settings)
        self.source.post(ACTOR, "!timer 0 100 tick")
        self.source.expect("timer")

    def expect_nothing_lost(self):
        """The target has ended, so the source has the actor again."""
        self.source.expect("timer", name="tick", after=time.monotonic())
        self.assertEqual(["ok 7"], self.source.ask(self.write()), "the waiting messages have counted")
        self.conclude()

    @each_step
    def test_target_gets_sigterm_at(self, step):
        self.start_ticking()
        _, trapped = self.move_until(step, self.source, self.target)
        self.target.terminate()
        time.sleep(0.5)  # time enough to end, if the target did not wait for the slot
        trapped.order("go")
        self.target.wait()
        self.expect_nothing_lost()

    @each_step
    def test_target_is_drained_at(self, step):
        self.start_ticking()
        _, trapped = self.move_until(step, self.source, self.target)
        self.qvtctl("silo", "drain", self.target.name)
        trapped.order("go")
        self.qvtctl("silo", "drain", self.target.name, "--wait")
        self.target.stop()
        self.expect_nothing_lost()

    def stop_target_long_before_the_packets(self, slots_left):
        """Returns when the target has used more than a quarter of its deadline."""
        self.target.terminate()
        self.source.wait_for(lambda: self.source.report()["slots"] >= SLOTS - slots_left or time.sleep(0.1), "the other slots")
        time.sleep(DEADLINE_S / 4)

    def test_target_takes_no_packets_shortly_before_its_end(self):
        """If the target took them, the holder would ask for the release only when the target has ended."""
        self.start_ticking(deadline_ms=DEADLINE_S * 1000)
        move = self.begin_busy_move(self.source, self.target)
        self.stop_target_long_before_the_packets(slots_left=0)
        self.source.order("trap", int(Step.SENT))
        self.source.order("unblock")
        self.target.wait()
        self.source.order("go")
        self.expect_journal((self.source, 6))
        self.assertEqual([], self.target.seen("move", step=Step.RECEIVED, **move))
        self.expect_nothing_lost()

    def test_slot_does_not_wait_for_the_end_of_a_target_that_refuses_it(self):
        """A call of another actor keeps the target registered until one second before its deadline."""
        self.start_ticking(deadline_ms=DEADLINE_S * 1000)
        self.target.block(next(name for name in map(str, range(SLOTS)) if self.holder(name) is self.target))
        self.begin_busy_move(self.source, self.target)
        stopped = time.monotonic()
        self.stop_target_long_before_the_packets(slots_left=1)
        self.source.order("unblock")
        self.expect_journal((self.source, 6))
        self.assertLess(time.monotonic(), stopped + 0.9 * DEADLINE_S, "the slot stayed before the target unregistered")
        self.target.order("unblock")
        self.target.wait()
        self.expect_nothing_lost()
