#!/usr/bin/python3
"""Releases builds of two services that share an actor type, and measures what each silo has to carry.

usage: demo.py FOLDER-OF-THE-PROGRAMS; `./dev demo builds` builds the programs and runs this.
"""

import subprocess
import sys
import tempfile
import time
from collections.abc import Generator, Iterator
from dataclasses import dataclass
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent.parent))

from demo_cluster import DemoCluster, run_demo, say  # noqa: E402
from deployment import SHARED_TYPE, SLOTS, Deployment  # noqa: E402

REPLICAS = 5
STEPS = "5%:6s,25%:4s,50%:4s,100%:12s"
LEASE_S = 6
GONE_AFTER_S = 6
ROUND_S = 0.3
DEADLINE_S = 170
MAX_LOAD = 2  # the built-in limit, in even shares
ROUNDING_SLOTS = 2  # shares are rounded to whole slots
OUTCOMES = {0: "current", 20: "frozen", 21: "stopped", 22: "no result"}  # by the exit code of `qvtctl rollout wait`
ROW = "{:<8} {:<17} {:<30} {:<10} {:>6} {:>7} {:>6}"

# A story says what a team does. It yields when it waits for the next round.
Story = Iterator[None]


@dataclass
class Release:
    what: str
    build: str
    is_bad: bool
    must_arrive: bool
    pipeline: "subprocess.Popen[str]"
    began: float
    most_slots: int = 0  # that the build had at a time
    most_load: float = 0  # of any silo of the service


class Team(Deployment):
    """A deployment with its pipeline, and with what was measured."""

    def __init__(self, cluster: DemoCluster, folder: Path, service: str, actor_type: str, build: str) -> None:
        super().__init__(cluster, folder, service, actor_type, REPLICAS, build)
        self.releases: list[Release] = []
        self.overloaded: set[str] = set()

    def release(self, what: str, build: str, is_bad: bool = False, must_arrive: bool = True) -> Release:
        """Does what a pipeline does: it changes the deployment, and waits."""
        self.build = build
        pipeline = self.cluster.spawn(f"{self.service}: {what}", "qvtctl", "rollout", "wait", self.service, build,
                                      stderr=subprocess.DEVNULL)
        self.releases.append(Release(what, build, is_bad, must_arrive and not is_bad, pipeline, time.monotonic()))
        return self.releases[-1]

    def has_spread(self) -> bool:
        held = self.slots_by_pod().values()
        return sum(held) == SLOTS and max(held) <= SLOTS / (self.replicas - 1)

    def measure(self) -> None:
        held = self.slots_by_pod()
        even = SLOTS / self.replicas
        self.overloaded |= {name for name, slots in held.items() if slots > MAX_LOAD * even + ROUNDING_SLOTS}
        for release in self.releases[-2:]:
            slots = sum(slots for name, slots in held.items() if self.builds[name] == release.build)
            release.most_slots = max(release.most_slots, slots)
        self.releases[-1].most_load = max(self.releases[-1].most_load, max(held.values(), default=0) / even)

    def finish(self, release: Release) -> Story:
        """Waits for the pipeline, and shows its result."""
        while release.pipeline.poll() is None:
            yield
        self.show(release)

    def show(self, release: Release) -> None:
        code = release.pipeline.poll()
        print(ROW.format(self.service, release.build, release.what, OUTCOMES.get(22 if code is None else code, "failed"),
                         f"{time.monotonic() - release.began:.0f} s", f"{100 * release.most_slots / SLOTS:.0f} %",
                         f"{release.most_load:.1f}x"), flush=True)

    def settle(self) -> Story:
        while not self.is_settled():
            yield

    def deliver(self, what: str, build: str) -> Story:
        release = self.release(what, build)
        yield from self.settle()
        yield from self.finish(release)

    def reach_last_step(self, what: str, build: str, is_bad: bool) -> Generator[None, None, Release]:
        """Returns when the build has all actors, and only one old pod is left."""
        release = self.release(what, build, is_bad, must_arrive=False)
        while release.most_slots < SLOTS and release.pipeline.poll() is None:
            yield
        return release


def change_a_setting_and_revert(team: Team) -> Story:
    first = team.build
    team.fault_file(f"{first}-pool0").touch()
    yield from team.finish(team.release("a bad setting", f"{first}-pool0", is_bad=True))
    yield from team.deliver("the old setting", first)
    yield from team.deliver("a commit that sorts lower", "0d52a9f")
    yield from team.deliver("a revert after the end", first)


def merge_twice_and_break_late(team: Team) -> Story:
    overtaken = yield from team.reach_last_step("the first of two quick merges", "b81e6d2", is_bad=False)
    second = team.release("the second merge", "3fa90c4")
    yield from team.finish(overtaken)
    yield from team.settle()
    yield from team.finish(second)
    late = yield from team.reach_last_step("breaks in the last step", "e27c511", is_bad=True)
    team.fault_file(late.build).touch()
    yield from team.finish(late)
    yield from team.deliver("back to the build before", second.build)


def prepare(cluster: DemoCluster, folder: Path, deadline: float) -> list[Team]:
    cluster.start_tracker(f"--home-lease={LEASE_S}s", f"--build-gone-after={GONE_AFTER_S}s")
    cluster.ask("policy", "update", f"--steps={STEPS}")
    teams = [Team(cluster, folder, "orders", "Order", "4be1c07"), Team(cluster, folder, "billing", "Invoice", "97ac3e0")]
    for team in teams:
        cluster.spawn(f"{team.service}: sender", "releases_sender", team.actor_type, "2000", "2", str(team.counts_file))
    while not all(team.is_settled() and team.has_spread() for team in teams):
        if time.monotonic() > deadline:
            raise SystemExit("the actors did not spread over the first builds")
        time.sleep(ROUND_S)
        for team in teams:
            team.reconcile()
    return teams


def play(teams: list[Team], deadline: float) -> bool:
    """Returns whether both stories have ended in time."""
    running = [change_a_setting_and_revert(teams[0]), merge_twice_and_break_late(teams[1])]
    while running and time.monotonic() < deadline:
        running = [story for story in running if next(story, "ended") is None]
        for team in teams:
            team.reconcile()
            team.measure()
        time.sleep(ROUND_S)
    for team in teams:
        if team.releases[-1].pipeline.poll() is None:
            team.show(team.releases[-1])
    return not running


def main() -> int:
    if len(sys.argv) != 2:
        raise SystemExit("usage: ./dev demo builds")
    deadline = time.monotonic() + DEADLINE_S
    with tempfile.TemporaryDirectory() as folder, DemoCluster(Path(sys.argv[1])) as cluster:
        say(f"Two services have {REPLICAS} silos each, and no versions. Both offer the type {SHARED_TYPE} beside their own.")
        print(f"The only policy makes the steps shorter: {STEPS}")
        teams = prepare(cluster, Path(folder), deadline)
        say("Both teams release at the same time. Silos are replaced one by one, as Kubernetes does with one extra pod.")
        print("RESULT is what `qvtctl rollout wait` says. ACTORS is the largest share that the build had.")
        print("LOAD is the most that any silo of the service carried, as a multiple of its even share.\n")
        print(ROW.format("SERVICE", "BUILD", "WHAT", "RESULT", "AFTER", "ACTORS", "LOAD"), flush=True)
        has_ended = play(teams, deadline)
        print()
        cluster.show("rollout", "list")
        cluster.show("services")
        releases = [release for team in teams for release in team.releases]
        through = sum(release.is_bad and release.pipeline.poll() != 21 for release in releases)
        stuck = sum(release.must_arrive and release.pipeline.poll() != 0 for release in releases)
        overloaded = sum(len(team.overloaded) for team in teams)
        if stuck > 0 or not has_ended:
            print(f"\nThe demo did not reach its end. Good releases that did not become current: {stuck}")
        print(f"\nreleases {len(releases)}, bad ones through {through}, silos overloaded {overloaded}")
        return 0 if has_ended and through == stuck == overloaded == 0 else 1


if __name__ == "__main__":
    run_demo(main)
