"""Decides whether a cell got worse since earlier releases, and lays out the table that compare.py prints."""

from dataclasses import dataclass

from table import Cell, Outcome

# Two runs of the same code differ. So a figure is clearly higher only above the earlier one times the factor, plus the margin.
CLEAR_FACTOR = 1.5
LOST_MARGIN = 10
TIME_MARGIN_S = 10


@dataclass(frozen=True)
class Run:
    outcome: Outcome | None  # None: the scene did not happen
    has_passed: bool

    def __str__(self):
        if not self.outcome:
            return "no scene"

        verdict = "waits" if self.outcome.state == "RUNNING" else self.outcome.state.lower().replace("_", " ")
        return f"{verdict:11} {self.outcome.seconds:3} s {self.outcome.lost:4}/{self.outcome.calls}"


@dataclass(frozen=True)
class Line:
    name: str
    cell: Cell
    earlier: dict  # a Run by the name of its release
    today: Run

    def has_worse_verdict(self, then, now):
        return self.cell.rank(now) > self.cell.rank(then)

    def has_better_verdict(self, then, now):
        return self.cell.rank(now) < self.cell.rank(then)

    def loses_more(self, then, now):
        return now.lost > CLEAR_FACTOR * then.lost + LOST_MARGIN

    def takes_longer(self, then, now):
        """A wrong verdict often comes quickly, so its time is no standard."""
        return not self.has_better_verdict(then, now) and now.seconds > CLEAR_FACTOR * then.seconds + TIME_MARGIN_S

    def mark(self, words, is_true):
        """Returns a list with one mark, which names the releases for which the comparison is true, or an empty list."""
        releases = [name for name, run in self.earlier.items()
                    if run.outcome and self.today.outcome and is_true(run.outcome, self.today.outcome)]
        return [f"{words} than {' and '.join(releases)}"] if releases else []

    def faults(self):
        """The marks that fail the command."""
        marks = []
        if not all(run.outcome for run in [*self.earlier.values(), self.today]):
            marks.append("NO SCENE")
        if not self.today.has_passed:
            marks.append("FAILS")
        if not self.cell.is_limit:
            marks += self.mark("WORSE", self.has_worse_verdict)
        return marks

    def remarks(self):
        marks = []
        if self.cell.is_limit:
            marks += ["known limit", *self.mark("worse", self.has_worse_verdict)]
        return marks + self.mark("loses more", self.loses_more) + self.mark("slower", self.takes_longer)

    def columns(self):
        return [self.name, *map(str, self.earlier.values()), str(self.today), "; ".join(self.faults() + self.remarks())]


def format_table(lines):
    rows = [["verdict, time, lost/all calls", *lines[0].earlier, "today", ""], *(line.columns() for line in lines)]
    widths = [max(map(len, column)) for column in zip(*rows)]
    return "\n".join(" | ".join(map(str.ljust, row, widths)).rstrip() for row in rows)
