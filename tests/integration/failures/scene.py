"""Plays a scene: callers use the old build of a shop, a new build starts, and the tracker gives its verdict.

actor_shop.py adds silos and callers with libqvt. proxied_shop.py adds the proxy, web servers and their users.
"""

import random
import subprocess
import sys
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import KW_ONLY, dataclass, replace

import tracker
from calls import Result
from imports import harness
from table import Cell, Outcome, Passes, Row

DEFAULT_STEPS_SUFFIX = "_with_default_steps"
DEFAULT_STEP_COUNT = 4
DEFAULT_STEP_S = 120
POLL_S = 0.5
THREADS_MAX = 1000

# A thread that waits for Python's global lock wakes up this often. With the default of 5 ms, hundreds of them fill all cores.
SWITCH_INTERVAL_S = 0.5


@dataclass(frozen=True)
class Scene:
    cell: Cell
    fault: object = None  # of the new build
    _: KW_ONLY
    steps: str | None = "50%:40s,100%:20s"  # None: the default steps
    warm_up_s: int = 12  # callers use the old build for this time, and then the scene begins
    limit_s: int = 120  # the scene ends after this time, even without a verdict
    cell_of_default_steps: Cell | None = None  # None: `cell`

    def evidence(self):
        """Yields the Evidence that callers must record after the warm-up, with any release of qvt."""
        raise NotImplementedError

    def with_default_steps(self):
        return replace(self, cell=self.cell_of_default_steps or self.cell, steps=None,
                       limit_s=self.limit_s + DEFAULT_STEP_COUNT * DEFAULT_STEP_S)


@dataclass(frozen=True)
class Moment:
    """A time in a rollout."""

    event: str
    offset_s: float


def after_start(seconds):
    """Counts from when the time of the first step begins to run."""
    return Moment("start", seconds)


def before_end(seconds):
    """Counts back from when the time of the last step is over."""
    return Moment("end", -seconds)


class SceneRow(Row):
    """Has a test for each case of the manual's table, and for each of `scenes`. A good build also gets the default steps."""

    ctl_timeout_s = None
    policy_flags = ()
    scenes = {}  # by name

    # ---- what a subclass provides

    @classmethod
    def scene_of(cls, case, cell):
        """The Scene for a case of the manual's table."""
        raise NotImplementedError

    def open_shop(self):
        """Starts the old build, and returns when it serves."""
        raise NotImplementedError

    def start_callers(self):
        """The callers run `in_background`, and append to `calls`."""
        raise NotImplementedError

    def start_new_build(self):
        raise NotImplementedError

    def wait_for_last_reports(self):
        raise NotImplementedError

    # ---- what callers use

    def in_background(self, function, *arguments):
        self.tasks.append(self.pool.submit(function, *arguments))

    def chance_for(self, name):
        return random.Random(f"{self.seed}/{name}")

    def pause(self, seconds):
        """Returns whether the scene goes on."""
        return not self.is_over.wait(seconds)

    def has_come(self, moment):
        return moment.event in self.events and time.monotonic() >= self.events[moment.event] + moment.offset_s

    def wait_for(self, moment):
        """Returns whether the scene goes on. None is a moment that has come already."""
        while moment and not self.has_come(moment):
            if not self.pause(POLL_S):
                return False
        return True

    # ---- the course of a scene

    @classmethod
    def cases_by_name(cls):
        scenes = {name: cls.scene_of(case, cell) for name, (case, cell) in super().cases_by_name().items()} | cls.scenes
        scenes |= {name + DEFAULT_STEPS_SUFFIX: scene.with_default_steps()
                   for name, scene in scenes.items() if isinstance(scene.cell, Passes)}
        return {name: (scene, scene.cell) for name, scene in scenes.items()}

    def play(self, scene):
        self.scene, self.seed = scene, harness.seed()
        self.calls, self.tasks, self.events = [], [], {}
        self.is_over = threading.Event()

        self.server = self.serve(long_leases=False)
        steps = [f"--steps={scene.steps}"] if scene.steps else []
        self.ctl("policy", "set", "shop", *steps, *self.policy_flags)
        self.open_shop()

        sys.setswitchinterval(SWITCH_INTERVAL_S)
        with ThreadPoolExecutor(THREADS_MAX) as self.pool:
            try:
                self.start_callers()
                self.pause(scene.warm_up_s)
                state, seconds = self.reach_verdict()
            finally:
                self.is_over.set()
        for task in self.tasks:
            task.result()

        return self.count_calls(state, seconds)

    def reach_verdict(self):
        self.began, self.warm_up_calls = time.monotonic(), len(self.calls)
        if self.scene.cell.has_release:
            self.start_new_build()
            state, report = self.follow_rollout(), ["rollout", "status", "shop"]
        else:
            state, report = self.follow_status(), ["status"]
        seconds = self.elapsed_s()

        print(harness.qvtctl(*report, server=self.server, timeout_s=None, stderr=subprocess.STDOUT).stdout)
        return state, seconds

    def elapsed_s(self):
        return round(time.monotonic() - self.began)

    def changes_of(self, read):
        """Yields and logs each new value that `read` returns, until the scene's time is over."""
        last = None
        while self.elapsed_s() < self.scene.limit_s and self.pause(POLL_S):
            value = read()
            if value != last:
                print(f"{self.elapsed_s():4} s: {value}", flush=True)
                yield value
            last = value

    def read_progress(self):
        """Also notes the events from which a Moment counts."""
        rollout, progress = tracker.read_rollout(self.server, "shop")
        step, wait = rollout.get("step", 0) + 1, progress.get("wait")

        if wait == "ROLLOUT_WAIT_TIME":
            self.events.setdefault("start", time.monotonic())
        if rollout and step == len(rollout["steps"]):
            step_time = rollout["steps"][-1].get("time", f"{DEFAULT_STEP_S}s")
            self.events.setdefault("end", time.monotonic() + float(step_time.removesuffix("s")))
        return tracker.state_of(rollout), f"step {step}", wait

    def follow_rollout(self):
        for state, _, _ in self.changes_of(self.read_progress):
            if state in ("COMPLETED", "FROZEN", "ROLLED_BACK"):
                return state

        self.assertEqual("RUNNING", state)
        return state

    def follow_status(self):
        problems = list(self.changes_of(lambda: tracker.problem_kinds(self.server)))
        if "CURRENT_BUILD_FAILS" in problems[-1]:
            return "FAILING"
        return "PROBLEM" if any(problems) else "CLEAN"

    def calls_after_warm_up(self):
        return self.calls[self.warm_up_calls:]

    def count_calls(self, state, seconds):
        calls = self.calls_after_warm_up()
        for words, count in sorted(Counter((call.silo, call.request, call.result.name) for call in calls).items()):
            print(f"{count:6}", *words)

        if self.scene.cell.reads_told_failures:
            self.wait_for_last_reports()
        return Outcome(calls=len(calls), seen=sum(call.result != Result.ANSWERED for call in calls),
                       told=tracker.told_failures(self.server), state=state, seconds=seconds,
                       lost=sum(call.is_lost for call in calls))

    def check_case_happened(self, cell, outcome):
        for evidence in self.scene.evidence():
            count = sum(map(evidence.matches, self.calls_after_warm_up()))
            self.assertGreaterEqual(count, evidence.at_least, f"the scene lacks {evidence}; it ended with {outcome}")
