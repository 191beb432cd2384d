"""Collects what the callers of the upgrade demo print, and judges the calls."""

import subprocess
import threading
from collections import Counter
from typing import NamedTuple


class Call(NamedTuple):
    revision: int  # of the tracker's answer that the caller followed
    order: str
    version: str  # that served the order, or "failed" or "redirected"

    def has_failed(self) -> bool:
        """The demo cancels no drain, so no silo may refuse a call."""
        return self.version in ("failed", "redirected")


def precedence(version: str) -> list[int]:
    return [int(part) for part in version.split(".")]


class Calls:
    def __init__(self, callers: "subprocess.Popen[str]") -> None:
        self.callers = callers
        self.made: list[Call] = []
        self.shown = 0
        self.rolled_back: dict[str, int] = {}
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self) -> None:
        assert self.callers.stdout
        for line in self.callers.stdout:
            revision, order, version = line.split()
            self.made.append(Call(int(revision), order, version))

    def summary(self) -> str:
        """Which versions served the calls since the last summary."""
        recent = self.made[self.shown:]
        self.shown += len(recent)
        served = sorted(Counter(call.version for call in recent).items())
        shares = [f"{version}: {100 * count / len(recent):.0f} %" for version, count in served]
        return f"{len(recent):4} calls, {', '.join(shares)}"

    def roll_back(self, version: str, revision: int) -> None:
        """From this revision on, no order belongs to the version."""
        self.rolled_back[version] = revision

    def end(self) -> None:
        """Lets the callers finish what they began."""
        assert self.callers.stdin
        self.callers.stdin.close()
        self.reader.join()

    def count_wrong(self) -> int:
        """Calls that were served by a version that had been rolled back, and calls whose order went back to an older version
        although the newer one had not been rolled back."""
        wrong = 0
        served_by: dict[str, str] = {}
        for call in self.made:
            if not call.has_failed():
                before = served_by.get(call.order, call.version)
                went_back = precedence(call.version) < precedence(before) and not self.is_rolled_back(before, call)
                wrong += went_back or self.is_rolled_back(call.version, call)
                served_by[call.order] = call.version
        return wrong

    def is_rolled_back(self, version: str, call: Call) -> bool:
        """Whether the version had been rolled back in the state of the cluster that the caller saw."""
        return version in self.rolled_back and call.revision >= self.rolled_back[version]

    def result(self) -> tuple[int, int, int]:
        """Calls, failed ones, and those that a wrong version served."""
        return len(self.made), sum(call.has_failed() for call in self.made), self.count_wrong()
