#!/usr/bin/python3
"""Rolls out bad releases and good ones that look bad, side by side, and shows which ones the tracker stops.

usage: demo.py FOLDER-OF-THE-PROGRAMS [harm]; `./dev demo bad-releases` builds the programs and runs this.
With `harm`, one bad release goes out with the default times and steps, and once more without a guard.
"""

import os
import struct
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent.parent))

from demo_cluster import DemoCluster, run_demo, say  # noqa: E402
from outcome import ENDED, STOPPED, Rollout, count_mistakes, reason_of, share_of, state_of  # noqa: E402

STEP_S = 12
LEASE_S = 6
OUTAGE_S = 3  # of the database, and of the tracker
STALLED_AFTER_S = 15
ROUND_S = 0.5
HARM_S = 120  # for so long, `harm` counts the calls
DEADLINE_S = 210
SILOS = 2  # of each version
ROW = "{:<36} {:<5} {:<10} {:>6} {:>6} {:>6}  {}"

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
    steps: str = "1%,5%,25%,100%"
    may_stall: bool = False
    silos: dict[str, tuple[str, str]] = field(default_factory=dict)  # the version and the fault of each silo that should run
    calls: int = 0  # from the start of the rollout until its end
    harmed: int = 0  # how many of these failed, were slow or got lost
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
        self.start_tracker(f"--home-lease={LEASE_S}s", f"--stalled-after={STALLED_AFTER_S}s",
                           store=f"sqlite:{self.folder}/qvt.db")

    def fault_file(self, release: Release) -> Path:
        return self.folder / release.actor_type

    def break_release(self, release: Release) -> None:
        release.broke_at = time.time()
        self.fault_file(release).touch()

    def counts_file(self, release: Release) -> Path:
        return self.folder / f"{release.actor_type}.counts"

    def count_calls(self, release: Release) -> None:
        """Called at the start and at the end, this leaves the calls in between. counts.h describes the file."""
        sent, served = struct.unpack("QQ", self.counts_file(release).read_bytes())
        release.calls, release.harmed = sent - release.calls, max(0, sent - served - release.harmed)

    def add_silos(self, release: Release, version: str, fault: str, numbers: range = range(SILOS)) -> None:
        release.silos.update({f"{release.actor_type}-{version}-{number}": (version, fault) for number in numbers})
        self.supervise(release)

    def supervise(self, release: Release) -> None:
        """Starts each silo that does not run, because it is new or has ended."""
        for name, (version, fault) in release.silos.items():
            if name not in self.processes or self.processes[name].poll() is not None:
                self.spawn(name, "releases_silo", name, release.actor_type, version, fault, str(self.fault_file(release)),
                           str(self.counts_file(release)))

    def let_leave(self, name: str) -> None:
        """The silo hands its actors over, unregisters and ends."""
        silo_input = self.processes[name].stdin
        assert silo_input
        with suppress(BrokenPipeError):
            os.write(silo_input.fileno(), b"\n")

    def remove_silo(self, release: Release, name: str) -> None:
        del release.silos[name]
        self.let_leave(name)

    def run_old_version(self, release: Release, silos: int = SILOS) -> None:
        self.counts_file(release).write_bytes(struct.pack("QQ", 0, 0))
        if release.story is None:
            self.fault_file(release).touch()
        self.add_silos(release, "1.0.0", release.old_fault, range(silos))
        self.spawn(release.name, "releases_sender", release.actor_type, str(release.actors), str(release.pause_ms),
                   str(self.counts_file(release)))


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


def break_at_once(cluster: Cluster, release: Release) -> Story:
    cluster.break_release(release)
    yield


def restart_again_and_again(cluster: Cluster, release: Release) -> Story:
    cluster.break_release(release)
    while True:
        yield from wait(3)
        cluster.let_leave(f"{release.actor_type}-2.0.0-0")


def lose_database(cluster: Cluster, release: Release, percent: int = 25, seconds: float = OUTAGE_S) -> Story:
    yield from reach(release, percent)
    cluster.fault_file(release).touch()
    yield from wait(seconds)
    cluster.fault_file(release).unlink()


def lose_database_in_last_step(cluster: Cluster, release: Release) -> Story:
    """The outage is long enough to confirm a suspicion."""
    yield from lose_database(cluster, release, 100, 3 * OUTAGE_S)


def crash_on_both_sides(cluster: Cluster, release: Release) -> Story:
    for silo in ("1.0.0-0", "2.0.0-0", "1.0.0-1", "2.0.0-1", "2.0.0-0"):
        yield from wait(2)
        cluster.processes[f"{release.actor_type}-{silo}"].kill()


def evict(cluster: Cluster, release: Release) -> Story:
    cluster.fault_file(release).touch()
    yield from wait(STEP_S)
    name = f"{release.actor_type}-2.0.0-0"
    cluster.remove_silo(release, name)
    while cluster.processes[name].poll() is None:
        yield
    cluster.add_silos(release, "2.0.0", release.fault, range(SILOS, SILOS + 1))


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
    Release("breaks the database for both", BAD, "fails-often", old_fault="fails-often", story=break_at_once, may_stall=True),
    Release("slow below a slow tail", BAD, "slow-with-reports", old_fault="reports"),
    Release("restarts in order", BAD, "none", story=restart_again_and_again),
    Release("cold caches", GOOD, "cold", actors=400),  # each actor gets a message in 2 s, which is a sixth of a step
    Release("a short outage of the database", GOOD, "fails", old_fault="fails", story=lose_database),
    Release("actors that always fail", GOOD, "fails-for-some", old_fault="fails-for-some"),
    Release("a single hot actor", GOOD, "none", actors=1),
    Release("almost no calls", GOOD, "none", pause_ms=3000),
    Release("three crashes against two", GOOD, "none", story=crash_on_both_sides, steps="25%,100%"),
    Release("warms up after an eviction", GOOD, "warms-up", story=evict, steps="25%:32s,100%"),
    Release("an outage in the last step", GOOD, "fails", old_fault="fails", story=lose_database_in_last_step, steps="25%,100%"),
]


def has_homes(cluster: Cluster, release: Release) -> bool:
    silos = cluster.ask("silo", "list", "--type", release.actor_type).get("silos")
    return bool(silos) and not cluster.ask("homes", release.actor_type).get("unheldSlots")


def await_homes(cluster: Cluster, releases: list[Release], deadline: float) -> None:
    """Returns when the tracker has had time to learn how calls usually end."""
    for release in releases:
        while not has_homes(cluster, release):
            if time.monotonic() > deadline:
                raise SystemExit(f"the actors of {release.actor_type} got no homes")
            time.sleep(ROUND_S)
    time.sleep(LEASE_S)


def read_rollouts(cluster: Cluster) -> None:
    rollouts = {rollout["actorTypes"][0]["actorType"]: rollout for rollout in cluster.ask("rollout", "list")["rollouts"]}
    for release in RELEASES:
        if state_of(release.rollout) in ENDED:
            continue
        release.rollout = rollouts[release.actor_type]
        if release.may_stall:
            release.rollout["stalled"] = cluster.ask("rollout", "status", release.actor_type).get("progress", {}).get("stalled")


def show(release: Release) -> None:
    rollout = release.rollout
    began, changed = (datetime.fromisoformat(rollout[name]).timestamp() for name in ("startedAt", "changedAt"))
    ended = changed if state_of(rollout) in ENDED and not rollout.get("stalled") else time.time()
    print(ROW.format(release.name, "bad" if release.deserves_stop() else "good", state_of(rollout), f"{share_of(rollout):g} %",
                     f"{ended - (release.broke_at or began):.0f} s", release.harmed if release.is_bad else "",
                     reason_of(rollout)), flush=True)


def roll_out(cluster: Cluster, deadline: float) -> None:
    """Shows each release when its rollout has ended, and the others at the deadline."""
    for release in RELEASES:
        cluster.ask("rollout", "start", release.actor_type, "2.0.0", f"--steps={release.steps}", f"--step-time={STEP_S}s")
        cluster.count_calls(release)
        cluster.add_silos(release, "2.0.0", release.fault)
    running = [(release, release.story(cluster, release) if release.story else iter(())) for release in RELEASES]
    while running and time.monotonic() < deadline:
        read_rollouts(cluster)
        for release, story in running:
            if state_of(release.rollout) in ENDED:
                cluster.stop(release.name)  # its sender
                cluster.count_calls(release)
                show(release)
            else:
                cluster.supervise(release)
                next(story, None)
        running = [(release, story) for release, story in running if state_of(release.rollout) not in ENDED]
        time.sleep(ROUND_S)
    for release, _ in running:
        cluster.count_calls(release)
        show(release)
        print("    it waits for", cluster.ask("rollout", "status", release.actor_type).get("progress", {}).get("waitsFor"))


def describe_harm(releases: list[Release]) -> str:
    harmed, calls = sum(release.harmed for release in releases), sum(release.calls for release in releases)
    return f"{harmed} of {calls} calls failed or were slow, which is {100 * harmed / calls:.1f} %"


def compare_harm(cluster: Cluster) -> int:
    """The unguarded silos keep their version, so the tracker spreads the actors evenly, as a load balancer does."""
    silos, replace_every_s = 4, 10
    releases = guarded, unguarded = [Release("guarded", BAD, "fails"), Release("unguarded", BAD, "fails")]
    say(f"Two actor types have {silos} silos each. Both get a release that fails every call. This takes {HARM_S} s.")
    cluster.start_tracker()
    cluster.ask("cluster", "create", "default")
    for release in releases:
        cluster.run_old_version(release, silos)
    await_homes(cluster, releases, time.monotonic() + DEADLINE_S)
    end = time.monotonic() + HARM_S
    for release in releases:
        cluster.count_calls(release)
    cluster.ask("rollout", "start", guarded.actor_type, "2.0.0", "--steps=5%,25%,50%,100%")
    cluster.add_silos(guarded, "2.0.0", guarded.fault)
    for number in range(silos):
        cluster.add_silos(unguarded, "1.0.0", unguarded.fault, range(silos + number, silos + number + 1))
        cluster.remove_silo(unguarded, f"{unguarded.actor_type}-1.0.0-{number}")
        time.sleep(replace_every_s)
    time.sleep(max(0, end - time.monotonic()))
    for release in releases:
        cluster.count_calls(release)
    state = state_of(cluster.ask("rollout", "status", guarded.actor_type)["rollout"])
    print(f"steps of 5 %, 25 %, 50 % and 100 %, {state}: {describe_harm([guarded])}")
    print(f"a rolling update of one silo each {replace_every_s} s: {describe_harm([unguarded])}")
    return 0 if state in STOPPED else 1


def try_releases(cluster: Cluster) -> int:
    deadline = time.monotonic() + DEADLINE_S
    say(f"One tracker and {len(RELEASES)} actor types. Each type has {SILOS} silos with version 1, and a sender.")
    cluster.start_sqlite_tracker()
    cluster.ask("cluster", "create", "default")
    for release in RELEASES:
        cluster.run_old_version(release)
    await_homes(cluster, RELEASES, deadline)
    say(f"Each type gets {SILOS} silos with version 2. Most rollouts have 1 %, 5 %, 25 % and 100 %, with {STEP_S} s a step.")
    print("Silos that end are started again. AFTER counts from the start, or from the moment when the release broke.")
    print("HARM is the number of calls that failed, were slow or got lost before a bad release was stopped.\n")
    print(ROW.format("RELEASE", "IS", "STATE", "SHARE", "AFTER", "HARM", "WHY"), flush=True)
    roll_out(cluster, deadline)
    through, stopped = count_mistakes((release.deserves_stop(), release.rollout) for release in RELEASES)
    print(f"\nDuring the rollouts of the bad releases, {describe_harm([release for release in RELEASES if release.is_bad])}.")
    print(f"releases {len(RELEASES)}, bad ones through {through}, good ones stopped {stopped}")
    return 0 if through == stopped == 0 else 1


def main() -> int:
    if len(sys.argv) < 2 or sys.argv[2:] not in ([], ["harm"]):
        raise SystemExit("usage: ./dev demo bad-releases [harm]")
    with tempfile.TemporaryDirectory() as folder, Cluster(Path(sys.argv[1]), Path(folder)) as cluster:
        return compare_harm(cluster) if sys.argv[2:] else try_releases(cluster)


if __name__ == "__main__":
    run_demo(main)
