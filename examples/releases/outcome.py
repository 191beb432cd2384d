"""Reads from the tracker's record of a rollout how a release ended."""

from collections.abc import Iterable
from typing import Any

Rollout = dict[str, Any]  # as `qvtctl rollout list --output=json` prints it; the demo adds the key "stalled"

STOPPED = ("FROZEN", "ROLLED_BACK", "STALLED")
ENDED = (*STOPPED, "COMPLETED")


def state_of(rollout: Rollout) -> str:
    return "STALLED" if rollout.get("stalled") else str(rollout.get("state")).removeprefix("ROLLOUT_STATE_")


def share_of(rollout: Rollout) -> float:
    """In percent. Between two steps, the share may have grown beyond that of the step."""
    step, progress = rollout.get("step", 0), rollout.get("stepState", {})
    grown = progress.get("basisPoints", 0) if progress.get("step", 0) == step else 0
    return int(grown or rollout["steps"][step]["basisPoints"]) / 100


def count_failed(rollout: Rollout, side: str) -> int:
    return sum(int(step.get(side, {}).get("failed", 0)) for step in rollout["actorTypes"][0].get("steps", []))


def reason_of(rollout: Rollout) -> str:
    if state_of(rollout) == "STALLED":
        return f"both fail: {count_failed(rollout, 'target')} calls, old version {count_failed(rollout, 'current')}"
    if rollout.get("nothingCompared"):
        return "too few calls to compare"
    if state_of(rollout) == "COMPLETED" and "crashes" in rollout:
        old_crashes = rollout.get("currentCrashes", {}).get("count", 0)
        return f"not worse; crashes: {rollout['crashes']['count']}, old version {old_crashes}"
    if state_of(rollout) == "COMPLETED":
        return f"not worse; failed calls: {count_failed(rollout, 'target')}, old version {count_failed(rollout, 'current')}"
    if state_of(rollout) not in STOPPED:
        return "it did not end in time"
    decision = rollout["decision"]
    if decision["verdict"] == "VERDICT_CRASHES":
        return f"{rollout['crashes']['count']} crashes"
    bad = {"VERDICT_FAILS_MORE": "failed", "VERDICT_SLOWER": "slow"}.get(decision["verdict"])
    if bad is None:
        return decision["verdict"]
    new, old = (f"{decision[side].get(bad, 0)} of {decision[side].get('calls', 0)}" for side in ("target", "current"))
    return f"{bad} calls: {new}, old version {old}"


def count_mistakes(releases: Iterable[tuple[bool, Rollout]]) -> tuple[int, int]:
    """Takes for each release whether it is bad, and its rollout. Counts the bad ones that were not stopped, and the good ones
    that did not complete."""
    states = [(is_bad, state_of(rollout)) for is_bad, rollout in releases]
    return (sum(is_bad and state not in STOPPED for is_bad, state in states),
            sum(not is_bad and state != "COMPLETED" for is_bad, state in states))
