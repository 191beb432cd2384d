"""The source, the target, the tracker or the link fails at each step of a move, while messages wait and a sender sends."""

from case import ACTOR, Case, for_each
from silo import Step

each_step = for_each(Step.__members__)
BEFORE_CONFIRMATION = (Step.BEGUN, Step.PACKED, Step.RECEIVED)


class Kills(Case):
    def reach(self, step):
        self.source, self.target = self.start_cluster()
        self.start_load()
        self.move, self.trapped = self.move_until(step, self.source, self.target)

    def kill(self, silo):
        silo.kill()
        if silo is not self.trapped:
            self.trapped.order("go")

    def recover(self):
        self.write()
        self.deliver(self.all_written())
        self.settle()
        self.expect_progress(20)
        self.conclude()

    @each_step
    def test_source_dies_at(self, step):
        self.reach(step)
        self.kill(self.source)
        if step in (Step.LEFT, Step.ARRIVED):
            self.expect_journal((self.source, 1), (self.target, 5))
        self.recover()

    @each_step
    def test_target_dies_at(self, step):
        self.reach(step)
        handled = (self.source, 1), (self.target, 5 if step == Step.LEFT else 0)
        if step == Step.LEFT:
            self.expect_journal(*handled)
        self.kill(self.target)
        if step in (*BEFORE_CONFIRMATION, Step.STAYED):
            self.expect_journal((self.source, 6))
            self.assertEqual(["storage"], self.starts(self.source), "the source goes on from memory")
        else:
            self.source.expect("restore", 2, id=ACTOR, source="storage")
            self.expect_journal(*handled)
        self.recover()

    @each_step
    def test_tracker_dies_at(self, step):
        self.reach(step)
        self.tracker.kill()
        self.trapped.order("go")
        self.restart_tracker()
        self.expect_journal((self.source, 1), (self.source if step == Step.STAYED else self.target, 5))
        self.recover()

    @each_step
    def test_link_breaks_at(self, step):
        self.reach(step)
        self.target.cut_link()
        self.trapped.order("go")
        if step in BEFORE_CONFIRMATION:
            self.expect_progress(19)
            self.assertEqual([], self.source.seen("move", step=Step.SENT, **self.move))
            self.assertEqual([], self.starts(self.target))
            self.target.mend_link()
        self.expect_journal((self.source, 1), (self.source if step == Step.STAYED else self.target, 5))
        self.target.mend_link()
        self.recover()

    def test_source_and_target_die(self):
        self.reach(Step.SENT)
        self.source.kill()
        self.target.kill()
        self.start_silo("heir")
        self.recover()

    def test_target_dies_and_starts_again_under_its_name(self):
        self.reach(Step.SENT)
        self.kill(self.target)
        self.start_silo(self.target.name)
        self.recover()
