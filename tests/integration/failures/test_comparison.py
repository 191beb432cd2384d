#!/usr/bin/python3
"""Which differences between two releases compare.py marks, and which of them fail it."""

from comparison import Line, Run, format_table
from imports import harness
from table import Healthy, Held, MayComplete, Outcome, Passes


def run(state, seconds=60, lost=20, has_passed=True):
    return Run(Outcome(calls=1000, seen=lost, told=0, state=state, seconds=seconds, lost=lost), has_passed)


def marks(cell, earlier, today):
    line = Line("cell", cell, {"v1": earlier}, today)
    return line.faults(), line.remarks()


class Marks(harness.TestCase):
    def test_the_cell_decides_which_verdict_is_worse(self):
        for cell, better, worse in [(Passes(), "COMPLETED", "RUNNING"), (Passes(), "RUNNING", "FROZEN"),
                                    (Held(), "ROLLED_BACK", "RUNNING"), (Held(), "RUNNING", "COMPLETED"),
                                    (Healthy(), "CLEAN", "UNEVEN")]:
            with self.subTest(cell=cell, worse=worse):
                self.assertEqual((["WORSE than v1"], []), marks(cell, run(better), run(worse)))
                self.assertEqual(([], []), marks(cell, run(worse, has_passed=False), run(better)))

    def test_a_known_limit_may_get_worse(self):
        self.assertEqual(([], ["known limit", "worse than v1"]), marks(MayComplete(), run("ROLLED_BACK"), run("COMPLETED")))

    def test_a_cell_that_fails_with_both_releases_is_a_fault(self):
        frozen = run("FROZEN", has_passed=False)
        self.assertEqual((["FAILS"], []), marks(Passes(), frozen, frozen))

    def test_a_missing_scene_is_a_fault_even_for_a_limit_and_an_earlier_release(self):
        self.assertEqual((["NO SCENE"], ["known limit"]), marks(MayComplete(), Run(None, False), run("COMPLETED")))

    def test_only_clearly_higher_figures_get_a_remark(self):
        self.assertEqual(([], []), marks(Passes(), run("COMPLETED"), run("COMPLETED", seconds=100, lost=40)))
        self.assertEqual(([], ["loses more than v1", "slower than v1"]),
                         marks(Passes(), run("COMPLETED"), run("COMPLETED", seconds=101, lost=41)))

    def test_a_better_verdict_may_take_longer(self):
        self.assertEqual(([], []), marks(Passes(), run("FROZEN", seconds=5), run("COMPLETED")))

    def test_the_table_names_only_the_releases_that_were_better(self):
        line = Line("hang", Held(), {"v1": run("COMPLETED"), "v2": run("FROZEN")}, run("RUNNING", seconds=70, lost=25))
        self.assertEqual("hang | completed 60 s 20/1000 | frozen 60 s 20/1000 | waits 70 s 25/1000 | WORSE than v2".split(),
                         format_table([line]).splitlines()[1].split())


if __name__ == "__main__":
    harness.main()
