"""How a release has ended, and the lines that the bench prints about it."""

from collections import Counter
from dataclasses import dataclass
from enum import IntEnum

from scenes import Scene


class Verdict(IntEnum):
    """The values are exit codes of `qvtctl release`."""

    PASSED = 0
    ASKED = 20
    ROLLED_BACK = 21
    UNDECIDED = 22


@dataclass(frozen=True)
class Result:
    verdict: Verdict
    seconds: float
    finding: str
    users: set[str]
    harmed: set[str]
    logged_out: set[str]
    failures: list[str]
    new_answers: int  # how often the new build has answered a visitor


def is_wrong(scene: Scene, result: Result) -> bool:
    """An undecided release is wrong for a good build and for a bad one. A trial must keep all visitors from a bad build."""
    if scene.fault is None:
        return result.verdict != Verdict.PASSED
    if scene.has_trial:
        return result.verdict != Verdict.ROLLED_BACK or result.new_answers > 0
    return result.verdict not in (Verdict.ASKED, Verdict.ROLLED_BACK)


def describe(scene: Scene, result: Result) -> str:
    verdict = result.verdict.name.lower().replace("_", " ")
    mark = " (WRONG)" if is_wrong(scene, result) else ""
    harm = f"of {len(result.users)} users, {len(result.harmed)} harmed and {len(result.logged_out)} logged out"
    if scene.has_trial:
        harm += f"; visitors got {result.new_answers} answers from the new build"
    lines = [f"{scene.name}: {verdict}{mark} after {result.seconds:.0f} s; {harm}"]

    if result.finding:
        lines.append(f"    qvt: {result.finding}")
    if result.failures:
        commonest, _ = Counter(result.failures).most_common(1)[0]
        lines.append(f"    failed actions: {len(result.failures)}, most often: {commonest}")
    return "\n".join(lines)


def totals(results: dict[Scene, Result]) -> str:
    good = [is_wrong(scene, result) for scene, result in results.items() if scene.fault is None]
    bad = [is_wrong(scene, result) for scene, result in results.items() if scene.fault is not None]
    return f"good {len(good)}, stopped {sum(good)}; bad {len(bad)}, passed {sum(bad)}"
