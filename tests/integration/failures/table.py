"""Compares the failures that callers see with those that the tracker is told of, for each kind of caller and fault.

Each kind of caller is a subclass of Row in a file row_*.py. It gets one test for each case that can occur:

    class Http1(Row):
        caller = "HTTP/1.1"
        cells = {Fault.CLOSED_PORT: Stopped("The silo gets no calls.")}

        def play(self, case):
            ...
            return Outcome(calls=900, seen=31, told=told_failures(server), state=rollout_state(server, "shop"))

The rows of libqvt and of the proxy also have named scenes, which the manual's table does not show. scene.py plays them.

`prove.py Http1.test_hang` runs one cell. `compare.py` runs the cells beside an earlier release.
`test_manual_table.py --write` writes the manual's table from the rows.
"""

import enum
import importlib
import json
import re
from dataclasses import asdict, dataclass
from pathlib import Path

from calls import Result
from imports import harness

# A case that happened less often proves nothing. The guard needs as many failures.
SEEN_MIN = 5


class Fault(enum.Enum):
    """What is wrong with one method of the new build. The values are the words of the manual."""

    ERROR = "answers with an error"
    HANG = "hangs until the caller gives up"
    CLOSED_BEFORE_ANSWER = "closes the connection before its answer"
    CLOSED_DURING_ANSWER = "closes the connection during its answer"
    MISSING_METHOD = "lacks a method"
    UNREADABLE_REQUEST = "cannot read a request"
    CLOSED_PORT = "has a closed port"


class Habit(enum.Enum):
    """What the callers of two good builds do."""

    CANCEL = "is good, and callers cancel"
    RETRY = "is good, and callers retry"
    BROKEN_UPLOAD = "is good, and callers break off uploads"

    @property
    def result(self):
        return Result.REPEATED if self == Habit.RETRY else Result.CANCELLED


CASES = [*Fault, *Habit]


@dataclass(frozen=True)
class Outcome:
    """The end of one case. The callers have stopped.

    `state` is that of the rollout. It is RUNNING only if the rollout still waits well after the time of its steps.
    A case without a release has one of these states:

        CLEAN      the tracker has never shown a problem
        FAILING    at the end, the tracker shows that the current build fails
        PROBLEM    the tracker has shown another problem, or one that has ended
        UNEVEN     one silo has got most of the calls for a while
    """

    calls: int  # all calls that the callers made
    seen: int  # the calls that failed for their callers, and those that they cancelled, repeated or broke off
    told: int  # the failures that the tracker was told of
    state: str
    seconds: int | None = None  # until the verdict; only compare.py needs this member and the next
    lost: int | None = None  # the calls that failed for their callers

    def log(self):
        print(f"outcome: {json.dumps(asdict(self))}", flush=True)

    @classmethod
    def from_log(cls, log):
        """Returns None if the log has no outcome."""
        found = re.search(r"outcome: (\{.*?\})", log)
        return cls(**json.loads(found[1])) if found else None


# ---- what a cell can say

STOPPED_STATES = ("FROZEN", "ROLLED_BACK")

# These list the states from the best to the worst. The states of one group are equally good.
FOR_GOOD_BUILD = [("COMPLETED",), ("RUNNING",), STOPPED_STATES]
FOR_BAD_BUILD = FOR_GOOD_BUILD[::-1]


@dataclass(frozen=True)
class Cell:
    note: str = ""  # whole sentences; the manual shows those of its table

    ranking = FOR_BAD_BUILD
    has_release = True
    is_limit = False  # compare.py accepts a worse verdict than that of an earlier release
    reads_told_failures = False

    def rank(self, outcome):
        """0 is the best."""
        return next(rank for rank, states in enumerate(self.ranking) if outcome.state in states)

    def check(self, test, outcome):
        test.assertIn(outcome.state, self.ranking[0], outcome)


class Rejected(Cell):
    """The guard freezes the rollout of the bad build, or rolls it back."""

    def check(self, test, outcome):
        test.assertIn(outcome.state, test.stopped_states, outcome)


class Counted(Rejected):
    """The tracker is told of the failures, and the bad build does not complete. This is the default for a Fault."""

    word = "counted"
    reads_told_failures = True

    def check(self, test, outcome):
        super().check(test, outcome)

        # A silo leaves out the repeated failures of one actor, and a rollback may cut the last calls.
        test.assertAlmostEqual(outcome.seen, outcome.told, delta=outcome.seen / 4, msg=outcome)


class Stopped(Rejected):
    """The two counts differ, but the bad build does not complete. The note says why."""

    word = "stopped"
    reads_told_failures = True

    def check(self, test, outcome):
        super().check(test, outcome)
        test.assertGreaterEqual(max(outcome.seen, outcome.told), SEEN_MIN, outcome)


class RolledBack(Cell):
    """The guard rolls the bad build back."""

    def check(self, test, outcome):
        test.assertEqual("ROLLED_BACK", outcome.state, outcome)


class Held(Cell):
    """The bad build does not complete. Its rollout may wait for an operator."""

    def check(self, test, outcome):
        test.assertNotEqual("COMPLETED", outcome.state, outcome)


class Passes(Cell):
    """The good build completes. This is the default for a Habit."""

    word = "passes"
    ranking = FOR_GOOD_BUILD


class Avoided(Cell):
    """One of three new silos breaks. Its build may be good or bad, so no verdict is wrong. Callers must avoid that silo."""

    ranking = [("COMPLETED", "RUNNING", *STOPPED_STATES)]

    def check(self, test, outcome):
        test.assertLess(outcome.seen, outcome.calls / 20, outcome)


class Healthy(Cell):
    """There is no release. The tracker never shows a problem, and the silos share the calls."""

    has_release = False
    ranking = [("CLEAN",), ("PROBLEM", "FAILING", "UNEVEN")]


class Outage(Cell):
    """There is no release. The current build begins to fail, and the tracker still shows that at the end."""

    has_release = False
    ranking = [("FAILING",), ("PROBLEM", "CLEAN", "UNEVEN")]


class Limit(Cell):
    """qvt cannot see these failures, so the bad build completes. The note says why."""

    word = "**missed**"
    is_limit = True
    reads_told_failures = True

    def check(self, test, outcome):
        test.assertEqual(("COMPLETED", 0), (outcome.state, outcome.told), outcome)


class MayComplete(Cell):
    """A known limit: the bad build may complete. The note says why."""

    is_limit = True

    def check(self, test, outcome):
        """The tracker is told of too few failures for a verdict. Otherwise the limit would not explain a miss."""
        if outcome.state == "COMPLETED":
            test.assertLess(outcome.told, SEEN_MIN, outcome)


class MayBeRejected(Cell):
    """A known limit: the guard may stop the good build. The note says why. The rollout must not wait for ever."""

    ranking = FOR_GOOD_BUILD
    is_limit = True

    def check(self, test, outcome):
        test.assertNotEqual("RUNNING", outcome.state, outcome)


class MayWait(Cell):
    """A known limit: the good build may wait for an operator. The note says why. The guard must not stop it."""

    ranking = FOR_GOOD_BUILD
    is_limit = True

    def check(self, test, outcome):
        test.assertNotIn(outcome.state, STOPPED_STATES, outcome)


class CannotOccur(Cell):
    """The case has no test. The note says why."""

    word = "cannot occur"


# ---- rows


class Row(harness.TestCase):
    caller = None  # the heading in the manual; a base class of several rows has none
    cells = {}  # the cells that differ from the default
    stopped_states = STOPPED_STATES  # the states in which a bad build counts as stopped

    def play(self, case):
        """Releases a new build while callers call, and returns the Outcome."""
        raise NotImplementedError

    @classmethod
    def cell_of(cls, case):
        default = Counted() if isinstance(case, Fault) else Passes()
        return cls.cells.get(case, default)

    @classmethod
    def cases_by_name(cls):
        """Returns the case and the cell of each test, by its name."""
        cells = {case: cls.cell_of(case) for case in CASES}
        return {case.name.lower(): (case, cell) for case, cell in cells.items() if not isinstance(cell, CannotOccur)}

    def __init_subclass__(cls):
        super().__init_subclass__()
        if cls.caller:
            for name, (case, cell) in cls.cases_by_name().items():
                setattr(cls, f"test_{name}", lambda self, case=case, cell=cell: self.prove(case, cell))

    def check_case_happened(self, cell, outcome):
        # If qvt keeps the callers away from the fault, they see no failure.
        if not isinstance(cell, Stopped):
            self.assertGreaterEqual(outcome.seen, SEEN_MIN, outcome)

    def prove(self, case, cell):
        outcome = self.play(case)
        self.check_case_happened(cell, outcome)

        outcome.log()
        cell.check(self, outcome)


def all_rows():
    for file in sorted(Path(__file__).parent.glob("row_*.py")):
        for value in vars(importlib.import_module(file.stem)).values():
            if isinstance(value, type) and issubclass(value, Row) and value.caller:
                yield value
