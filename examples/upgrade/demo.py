#!/usr/bin/python3
"""Upgrades three silos from version 1 to 2 while callers call, and then tries a version 3 that answers too slowly.

usage: demo.py FOLDER-OF-THE-PROGRAMS [SECONDS-OF-A-STEP]; `./dev demo upgrade` builds the programs and runs this.
"""

import sys
import time
from pathlib import Path
from typing import Any, Callable

sys.path.append(str(Path(__file__).resolve().parent.parent))

from calls import Calls  # noqa: E402
from demo_cluster import PATIENCE_S, DemoCluster, run_demo, say  # noqa: E402

ACTOR_TYPE = "OrderActor"
SLOW_MS = 80
QUICK_MS = 2
CALL_PAUSE_MS = 12


class Cluster(DemoCluster):
    def start_silo(self, name: str, version: str, delay_ms: int = QUICK_MS) -> None:
        if self.start(name, "upgrade_silo", name, version, str(delay_ms)) != "ready":
            raise SystemExit(f"the silo {name} did not start")
        print(f"started silo {name} with version {version}", flush=True)

    def remove(self, name: str) -> None:
        """Stops the silo once it is empty."""
        self.show("silo", "drain", name, "--wait")
        self.stop(name)
        print(f"stopped silo {name}", flush=True)


def follow(cluster: Cluster, calls: Calls, is_reached: Callable[[dict[str, Any]], bool]) -> None:
    """Shows the rollout each second until it is where the demo wants it."""
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline:
        answer = cluster.ask("rollout", "status", ACTOR_TYPE)
        rollout = answer["rollout"]
        state = rollout["state"].removeprefix("ROLLOUT_STATE_")
        share = 0 if state == "ROLLED_BACK" else rollout["steps"][rollout.get("step", 0)]["basisPoints"] / 100
        waits_for = answer.get("progress", {}).get("waitsFor", "")
        print(f"  {state:<11} {share:3.0f} %  {calls.summary():<45}  {waits_for}", flush=True)
        if is_reached(rollout):
            return
        time.sleep(1)
    raise SystemExit("the rollout did not go on")


def has_share(basis_points: int) -> Callable[[dict[str, Any]], bool]:
    return lambda rollout: rollout["steps"][rollout.get("step", 0)]["basisPoints"] >= basis_points


def is_in(state: str) -> Callable[[dict[str, Any]], bool]:
    return lambda rollout: bool(rollout["state"] == f"ROLLOUT_STATE_{state}")


def upgrade(cluster: Cluster, calls: Calls, step_s: str) -> None:
    say("Version 2 gets 10 %, 50 % and then all of the orders. New silos join, old ones are drained and stopped.")
    cluster.show("rollout", "start", ACTOR_TYPE, "2.0.0", "--steps", "10%,50%,100%", "--step-time", f"{step_s}s")
    cluster.start_silo("silo-4", "2.0.0")
    cluster.start_silo("silo-5", "2.0.0")
    follow(cluster, calls, has_share(5000))
    cluster.remove("silo-1")
    cluster.start_silo("silo-6", "2.0.0")
    follow(cluster, calls, is_in("COMPLETED"))
    cluster.remove("silo-2")
    cluster.remove("silo-3")


def try_bad_version(cluster: Cluster, calls: Calls) -> None:
    say(f"Version 3 takes {SLOW_MS} ms for a call, not {QUICK_MS} ms. The tracker notices it and rolls it back.")
    cluster.start_silo("silo-7", "3.0.0", SLOW_MS)
    cluster.start_silo("silo-8", "3.0.0", SLOW_MS)
    print("Caches may be cold at first, so the tracker judges speed only after a quarter of the step.", flush=True)
    cluster.show("rollout", "start", ACTOR_TYPE, "3.0.0", "--steps", "20%,100%", "--step-time", "40s")
    follow(cluster, calls, is_in("ROLLED_BACK"))
    answer = cluster.ask("rollout", "status", ACTOR_TYPE)
    calls.roll_back("3.0.0", int(answer["rollout"]["modRevision"]))
    cluster.show("rollout", "status", ACTOR_TYPE)
    cluster.remove("silo-7")
    cluster.remove("silo-8")


def main() -> int:
    programs = Path(sys.argv[1])
    step_s = sys.argv[2] if len(sys.argv) > 2 else "5"
    with Cluster(programs) as cluster:
        say("A tracker, three silos with version 1, and callers that never stop.")
        cluster.start_tracker()
        cluster.show("policy", "update", ACTOR_TYPE, "--mode", "major")  # each version may serve each caller
        for number in (1, 2, 3):
            cluster.start_silo(f"silo-{number}", "1.0.0")
        calls = Calls(cluster.spawn("callers", "upgrade_caller", str(CALL_PAUSE_MS)))
        upgrade(cluster, calls, step_s)
        try_bad_version(cluster, calls)
        calls.end()
    made, failed, wrong = calls.result()
    print(f"\ncalls {made}, failed {failed}, wrong version {wrong}")
    return 0 if made > 0 and failed == wrong == 0 else 1


if __name__ == "__main__":
    run_demo(main)
