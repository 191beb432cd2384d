"""What happens in a random story.

To add an act, write a function with @act. It gets the story (an Operator), dice of its own, and a service.
It runs qvtctl with story.command or story.ship. The story checks the calls after each act.
"""

import re
import time

from random_operator import MISSING_VERSION
from random_stage import MIN_SILOS, TYPES, Version
from stage import NOT_FOUND, REFUSED

ACTS = []

WIDER_MODES = {"strict": "backward", "backward": "minor", "patch": "minor"}
MAX_JOBS = 2


def act(weight):
    """A story draws an act of weight 2 twice as often as an act of weight 1."""
    def register(function):
        ACTS.extend([function] * weight)
        return function
    return register


# --- releases

def make_next_build(story, dice, service):
    major, minor, patch = max(build.version for build in story.builds[service].values())
    versions = [(major, minor, patch), (major, minor, patch + 1), (major, minor + 1, 0), (major + 1, 0, 0)]
    return story.make_build(service, Version(*dice.choices(versions, weights=[1, 1, 3, 1])[0]))


@act(weight=2)
def release_a_good_build(story, dice, service, meanwhile=None):
    flags = dice.choice([[], [], ["--keep"]])
    story.ship(make_next_build(story, dice, service), *flags, meanwhile=meanwhile)


@act(weight=3)
def release_during_trouble(story, dice, service):
    """The trouble hits another service, because the guard would be right to reject a build that crashes."""
    def make_trouble():
        time.sleep(dice.uniform(1, 15))
        trouble = dice.choice([kill_a_silo, restart_a_tracker, restart_a_tracker, start_or_end_a_job])
        trouble(story, dice, dice.choice([other for other in story.shape if other != service]))

    release_a_good_build(story, dice, service, make_trouble)


@act(weight=3)
def release_a_broken_build(story, dice, service):
    """If no caller can get the build, it completes untested. The operator then tries a wider mode."""
    build = make_next_build(story, dice, service)
    with story.broken(build):
        code, output = story.ship(build)
        if code == 0 and "Move such callers" in output:
            widen_the_mode(story, dice, service)


@act(weight=1)
def release_again(story, _dice, service):
    story.ship(story.current(service))


@act(weight=1)
def upgrade_all_services(story, dice, _service):
    """The operator repeats each release that has asked for it, the callers first."""
    unfinished = []
    for service in story.shape:
        release_a_good_build(story, dice, service)
        if "keeps running" in story.releases[-1].output:
            unfinished.append(service)

    for service in reversed(unfinished):
        release_again(story, dice, service)


@act(weight=1)
def widen_the_mode(story, _dice, service):
    if story.modes[service] not in WIDER_MODES:
        return

    build = story.current(service)
    story.modes[service] = WIDER_MODES[story.modes[service]]
    story.command("policy", "set", TYPES[service], "--mode", story.modes[service], "--yes")
    story.ship(build)


# --- going back

@act(weight=3)
def revert(story, dice, service):
    """After a refusal, the operator either follows the advice or gives up."""
    earlier = story.proven(service)[1:]
    if not earlier:
        return

    build = dice.choice(earlier)
    if dice.choice([True, False]):
        story.go_back_to(build)
    else:
        story.ship(build, may_be_refused=True)


@act(weight=2)
def roll_back(story, dice, service):
    """If the dry run warns of a missing version, the operator may roll back all the same."""
    rollback = ["rollout", "rollback", service]
    dry_run = story.command(*rollback, "--dry-run", codes=(0, REFUSED, NOT_FOUND))
    if advice := re.search(r"BUILD_NOT_NAMED.*--version (\S+)", dry_run.stdout):
        rollback.append(f"--version={advice[1]}")
        dry_run = story.command(*rollback, "--dry-run")
    if dry_run.returncode != 0:
        return

    if not MISSING_VERSION.search(dry_run.stdout):
        story.command(*rollback)
        story.check_calls()
        release_again(story, dice, service)
    elif dice.choice([True, False]):
        with story.announced_outage():
            story.assertRegex(story.command(*rollback, "--yes").stdout, MISSING_VERSION)
            story.go_back_to(story.current(service))


@act(weight=4)
def upgrade_and_go_back(story, dice, service):
    """A calling service goes back just after the version that it called may have stopped. Single acts rarely get there."""
    upgrade_all_services(story, dice, service)

    caller = dice.choice([name for name, callees in story.shape.items() if callees])
    dice.choice([revert, roll_back])(story, dice, caller)


# --- silos, trackers and callers

@act(weight=2)
def scale(story, dice, service):
    build = dice.choice(story.running_builds(service))
    silos = story.running_silos(build)
    if len(silos) > MIN_SILOS:
        story.note(f"  {silos[-1].name} stops")
        silos[-1].stop()
    else:
        story.note(f"  {build} gets another silo")
        story.add_silo(build, len(silos) + 1)


@act(weight=1)
def kill_a_silo(story, dice, service):
    """The longest pause outlasts the silo's lease."""
    build = dice.choice(story.running_builds(service))
    number, silo = dice.choice(list(enumerate(story.running_silos(build), start=1)))
    pause_s = dice.choice([1, 8, 20])
    story.note(f"  {silo.name} is killed, and starts again after {pause_s} s")

    story.kills += 1
    silo.kill()
    time.sleep(pause_s)
    story.add_silo(build, number)


@act(weight=1)
def restart_a_tracker(story, dice, _service):
    tracker, crash = dice.choice(story.trackers), dice.choice([True, False])
    story.note(f"  the tracker at {tracker.grpc} {'is killed' if crash else 'stops'}, and starts again")
    tracker.restart(crash=crash, same_ports=True)


@act(weight=2)
def start_or_end_a_job(story, dice, service):
    """A quiet job calls only when the story checks the calls."""
    jobs = story.running_jobs()
    if len(jobs) == MAX_JOBS:
        story.note(f"  {jobs[0].name} ends")
        jobs[0].stop()
        return

    build = story.make_build("job", Version(1, 0, 0), callees=[service], every_ms=dice.choice([100, None]))
    job = story.add_silo(build, dice.choice([1, 2]))
    story.note(f"  {job.name} has started, and is {'busy' if job.is_busy else 'quiet'}")
