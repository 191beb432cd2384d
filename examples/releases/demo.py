#!/usr/bin/python3
"""Rolls out bad releases and good ones that look bad, side by side, and shows which ones the tracker stops.

usage: demo.py FOLDER-OF-THE-PROGRAMS; `./dev demo bad-releases` builds the programs and runs this.
"""

import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent.parent))

from demo_cluster import DemoCluster, run_demo, say  # noqa: E402
from outcome import ENDED, STOPPED, Rollout, count_mistakes, reason_of, share_of, state_of  # noqa: E402

STEP_S = 12
LEASE_S = 6
OUTAGE_S = 3  # of the database, and of the tracker
ROUND_S = 0.5
DEADLINE_S = 210
SILOS = 2  # of each version
ROW = "{:<34} {:<5} {:<10} {:>6} {:>6}  {}"

# A story says what happens to a release during its rollout. It yields when it waits for the next round.
Story = Iterator[None]


@dataclass
class Release:
    name: str
    is_bad: bool
    fault: str  # of the new version; silo.c lists them
    old_fault: str = "none"
    story: Callable[["Cluster", "Release"], Story] | None = None  # begins the faults; None: they act from the start
    actors: int = 2000
    pause_ms: int = 5  # between two messages
    rollout: Rollout = field(default_factory=dict)  # as the tracker showed it last
    broke_at: float = 0  # when the story made a bad release bad

    @property
    def actor_type(self) -> str:
        return self.name.title().replace(" ", "")

    def deserves_stop(self) -> bool:
        """A release that the tracker stops before it breaks is a good one."""
        is_stopped_early = self.story is not None and not self.broke_at and state_of(self.rollout) in STOPPED
        return self.is_bad and not is_stopped_early


class Cluster(DemoCluster):
    def __init__(self, programs: Path, folder: Path) -> None:
        super().__init__(programs)
        self.folder = folder

    def start_sqlite_tracker(self) -> None:
        self.start_tracker(f"--home-lease={LEASE_S}s", store=f"sqlite:{self.folder}/qvt.db")

    def fault_file(self, release: Release) -> Path:
        return self.folder / release.actor_type

    def break_release(self, release: Release) -> None:
        release.broke_at = time.time()
        self.fault_file(release).touch()

    def supervise(self, release: Release, version: str, fault: str) -> None:
        """Starts each silo of the version that does not run, because it is new or has crashed."""
        for number in range(SILOS):
            name = f"{release.actor_type}-{version}-{number}"
            if name not in self.processes or self.processes[name].poll() is not None:
                self.spawn(name, "releases_silo", name, release.actor_type, version, fault, str(self.fault_file(release)))


def reach(release: Release, percent: int) -> Story:
    """Waits until the release has this share, and then for a third of the step."""
    while share_of(release.rollout) < percent:
        yield
    yield from wait(STEP_S / 3)


def wait(seconds: float) -> Story:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        yield


def break_late(cluster: Cluster, release: Release) -> Story:
    yield from reach(release, 25)
    cluster.break_release(release)


def break_in_last_step(cluster: Cluster, release: Release) -> Story:
    yield from reach(release, 100)
    cluster.break_release(release)


def break_while_paused(cluster: Cluster, release: Release) -> Story:
    yield from reach(release, 5)
    cluster.ask("rollout", "pause", release.actor_type)
    yield from wait(STEP_S)
    cluster.break_release(release)


def break_while_tracker_restarts(cluster: Cluster, release: Release) -> Story:
    """All releases share the tracker, so the others go through the restart too."""
    yield from reach(release, 5)
    cluster.processes["tracker"].kill()
    cluster.stop("tracker")
    cluster.break_release(release)
    time.sleep(OUTAGE_S)
    cluster.start_sqlite_tracker()


def lose_database(cluster: Cluster, release: Release) -> Story:
    yield from reach(release, 25)
    cluster.fault_file(release).touch()
    yield from wait(OUTAGE_S)
    cluster.fault_file(release).unlink()


BAD, GOOD = True, False
RELEASES = [
    Release("fails", BAD, "fails"),
    Release("fails for some actors", BAD, "fails-for-some"),
    Release("slow", BAD, "slow"),
    Release("hangs", BAD, "hangs"),
    Release("crashes at the start", BAD, "crashes-at-start"),
    Release("crashes at the first message", BAD, "crashes"),
    Release("cannot restore", BAD, "cannot-restore"),
    Release("breaks late", BAD, "fails", story=break_late),
    Release("breaks in the last step", BAD, "fails", story=break_in_last_step),
    Release("breaks while paused", BAD, "fails", story=break_while_paused),
    Release("breaks while the tracker restarts", BAD, "fails", story=break_while_tracker_restarts),
    Release("cold caches", GOOD, "cold", actors=400),  # each actor gets a message in 2 s, which is a sixth of a step
    Release("a short outage of the database", GOOD, "fails", old_fault="fails", story=lose_database),
    Release("actors that always fail", GOOD, "fails-for-some", old_fault="fails-for-some"),
    Release("a single hot actor", GOOD, "none", actors=1),
    Release("almost no calls", GOOD, "none", pause_ms=3000),
]


def has_homes(cluster: Cluster, release: Release) -> bool:
    silos = cluster.ask("silo", "list", "--type", release.actor_type).get("silos")
    return bool(silos) and not cluster.ask("homes", release.actor_type).get("unheldSlots")


def run_old_versions(cluster: Cluster, deadline: float) -> None:
    """Returns when the tracker has had time to learn how calls usually end."""
    for release in RELEASES:
        if release.story is None:
            cluster.fault_file(release).touch()
        cluster.supervise(release, "1.0.0", release.old_fault)
        cluster.spawn(release.name, "releases_sender", release.actor_type, str(release.actors), str(release.pause_ms))
    for release in RELEASES:
        while not has_homes(cluster, release):
            if time.monotonic() > deadline:
                raise SystemExit(f"the actors of {release.actor_type} got no homes")
            time.sleep(ROUND_S)
    time.sleep(LEASE_S)


def read_rollouts(cluster: Cluster) -> None:
    rollouts = {rollout["actorTypes"][0]["actorType"]: rollout for rollout in cluster.ask("rollout", "list")["rollouts"]}
    for release in RELEASES:
        release.rollout = rollouts[release.actor_type]


def show(release: Release) -> None:
    rollout = release.rollout
    began, changed = (datetime.fromisoformat(rollout[name]).timestamp() for name in ("startedAt", "changedAt"))
    ended = changed if state_of(rollout) in ENDED else time.time()
    print(ROW.format(release.name, "bad" if release.deserves_stop() else "good", state_of(rollout), f"{share_of(rollout):g} %",
                     f"{ended - (release.broke_at or began):.0f} s", reason_of(rollout)), flush=True)


def roll_out(cluster: Cluster, deadline: float) -> None:
    """Shows each release when its rollout has ended, and the others at the deadline."""
    for release in RELEASES:
        cluster.ask("rollout", "start", release.actor_type, "2.0.0", f"--step-time={STEP_S}s")
    running = [(release, release.story(cluster, release) if release.story else iter(())) for release in RELEASES]
    while running and time.monotonic() < deadline:
        read_rollouts(cluster)
        for release, story in running:
            if state_of(release.rollout) in ENDED:
                show(release)
                cluster.stop(release.name)  # its sender
            else:
                cluster.supervise(release, "2.0.0", release.fault)
                next(story, None)
        running = [(release, story) for release, story in running if state_of(release.rollout) not in ENDED]
        time.sleep(ROUND_S)
    for release, _ in running:
        show(release)
        print("    it waits for", cluster.ask("rollout", "status", release.actor_type).get("progress", {}).get("waitsFor"))


def main() -> int:
    if len(sys.argv) != 2:
        raise SystemExit("usage: ./dev demo bad-releases")
    deadline = time.monotonic() + DEADLINE_S
    with tempfile.TemporaryDirectory() as folder, Cluster(Path(sys.argv[1]), Path(folder)) as cluster:
        say(f"One tracker and {len(RELEASES)} actor types. Each type has {SILOS} silos with version 1, and a sender.")
        cluster.start_sqlite_tracker()
        cluster.ask("cluster", "create", "default")
        run_old_versions(cluster, deadline)
        say(f"Each type gets {SILOS} silos with version 2, and a rollout of 1 %, 5 %, 25 % and 100 %, with {STEP_S} s a step.")
        print("Crashed silos are started again. AFTER counts from the start, or from the moment when the release broke.\n")
        print(ROW.format("RELEASE", "IS", "STATE", "SHARE", "AFTER", "WHY"), flush=True)
        roll_out(cluster, deadline)
    through, stopped = count_mistakes((release.deserves_stop(), release.rollout) for release in RELEASES)
    print(f"\nreleases {len(RELEASES)}, bad ones through {through}, good ones stopped {stopped}")
    return 0 if through == stopped == 0 else 1


if __name__ == "__main__":
    run_demo(main)
