"""Compares the failures that callers see with those that the tracker is told of, for each kind of caller and fault.

Each kind of caller is a subclass of Row in a file row_*.py. It gets one test for each case that can occur:

    class Http1(Row):
        caller = "HTTP/1.1"
        cells = {Fault.CLOSED_PORT: Stopped("The silo gets no calls.")}

        def play(self, case):
            ...
            return Outcome(calls=900, seen=31, told=told_failures(server), state=rollout_state(server, "shop"))

`prove.py Http1.test_hang` runs one cell. `test_manual_table.py --write` writes the manual's table from the rows.
"""

import enum
import re
from dataclasses import dataclass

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


CASES = [*Fault, *Habit]


@dataclass(frozen=True)
class Outcome:
    """The end of one release. The callers have stopped, and the tracker has got the last reports."""

    calls: int  # all calls that the callers made
    seen: int  # the calls that failed for their callers; with a Habit, those that they cancelled, repeated or broke off
    told: int  # the failures that the tracker was told of
    state: str  # of the rollout, such as COMPLETED; RUNNING only if it still waits well after the time of its steps


# ---- what a cell can say


@dataclass(frozen=True)
class Cell:
    note: str = ""  # whole sentences for the manual


class Counted(Cell):
    """The tracker is told of the failures, and the bad build does not complete. This is the default for a Fault."""

    word = "counted"

    def check(self, test, outcome):
        test.assertNotEqual("COMPLETED", outcome.state, outcome)

        # A silo leaves out the repeated failures of one actor, and a rollback may cut the last calls.
        test.assertAlmostEqual(outcome.seen, outcome.told, delta=outcome.seen / 4, msg=outcome)


class Stopped(Cell):
    """The two counts differ, but the bad build does not complete. The note says why."""

    word = "stopped"

    def check(self, test, outcome):
        test.assertNotEqual("COMPLETED", outcome.state, outcome)
        test.assertGreaterEqual(max(outcome.seen, outcome.told), SEEN_MIN, outcome)


class Passes(Cell):
    """The good build completes. This is the default for a Habit."""

    word = "passes"

    def check(self, test, outcome):
        test.assertEqual("COMPLETED", outcome.state, outcome)


class Limit(Cell):
    """qvt cannot see these failures, so the bad build completes. The note says why."""

    word = "**missed**"

    def check(self, test, outcome):
        test.assertEqual(("COMPLETED", 0), (outcome.state, outcome.told), outcome)


class CannotOccur(Cell):
    """The case has no test. The note says why."""

    word = "cannot occur"


# ---- rows


class Row(harness.TestCase):
    caller = None  # the heading in the manual; a base class of several rows has none
    cells = {}  # the cells that differ from the default

    def play(self, case):
        """Releases a new build while callers call, and returns the Outcome."""
        raise NotImplementedError

    @classmethod
    def cell_of(cls, case):
        default = Counted() if isinstance(case, Fault) else Passes()
        return cls.cells.get(case, default)

    def __init_subclass__(cls):
        super().__init_subclass__()
        for case in CASES:
            cell = cls.cell_of(case)
            if cls.caller and not isinstance(cell, CannotOccur):
                setattr(cls, f"test_{case.name.lower()}", lambda self, case=case, cell=cell: self.prove(case, cell))

    def prove(self, case, cell):
        outcome = self.play(case)
        print(outcome, flush=True)

        # If qvt keeps the callers away from the fault, they see no failure.
        if not isinstance(cell, Stopped):
            self.assertGreaterEqual(outcome.seen, SEEN_MIN, outcome)
        cell.check(self, outcome)


# ---- what the tracker knows


def told_failures(server):
    """The failed calls of all actor types and builds. They reach the tracker with the heartbeats of their silos."""
    metrics = server.curl("GET", "/metrics").body
    return sum(int(count) for count in re.findall(r"^qvt_actor_failed_calls_total\S* (\d+)$", metrics, re.MULTILINE))


def rollout_state(server, actor_type):
    """Such as RUNNING, or "" if the type has had no rollout."""
    rollout = server.curl("GET", f"/v1/actor-types/{actor_type}/rollout").json.get("rollout", {})
    return rollout.get("state", "").removeprefix("ROLLOUT_STATE_")
