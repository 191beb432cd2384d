#!/usr/bin/python3
"""Plays the scenes of incident_scenes.py side by side, and judges them all by one rule:

If an incident costs calls for a minute, the status names the cause, and its advice ends the loss.
A look-alike raises no critical problem, and some raise no warning either.
"""

import sys
import time
from collections import namedtuple
from pathlib import Path

from imports import side_by_side, until
from incident_scenes import SCENES, Incident, Loss
from incident_stage import IncidentStage

MINUTE_S = 60
LOOK_EVERY_S = 2

# A caller avoids a silent silo for 10, 20 and 40 s. So the first call that it loses after a minute comes at about 80 s.
WATCH_S = 100

# The loss has ended if a new caller makes so many calls, and no call of any caller fails meanwhile.
GOOD_CALLS = 100

# The status must not show these kinds for another cause, not even as a warning.
CAUSES = {"SILO_FAILS", "CURRENT_BUILD_UNREACHED", "STORE_LOST"}


class Problem(namedtuple("Problem", "severity kind subject text command")):
    @property
    def title(self):
        return f"{self.severity} {self.kind} {self.subject}"


# `failed_calls` counts the calls since the previous look. `statuses` has a list of problems for each tracker.
Look = namedtuple("Look", "at_s failed_calls statuses")


def read_problems(tracker):
    answer = tracker.curl("GET", "/v1/status")
    assert answer.status == 200, answer
    return [Problem(problem["severity"].removeprefix("SEVERITY_"), problem["kind"].removeprefix("PROBLEM_KIND_"),
                    problem.get("subject", ""), problem["text"], problem.get("command", ""))
            for problem in answer.json.get("problems", [])]


def problems_in(looks):
    return [problem for look in looks for problems in look.statuses for problem in problems]


def after_a_minute_of_loss(looks):
    began_s = next(look.at_s for look in looks if look.failed_calls)
    return [look for look in looks if look.at_s >= began_s + MINUTE_S]


def loss_in(looks):
    if not any(look.failed_calls for look in looks):
        return Loss.NONE
    if any(look.failed_calls for look in after_a_minute_of_loss(looks)):
        return Loss.LASTING
    return Loss.BRIEF


class Judge(IncidentStage):
    def judge(self, scene):
        scene.play(self)
        looks = self.watch()
        self.assertEqual(scene.loss, loss_in(looks))

        if isinstance(scene, Incident):
            self.judge_incident(scene, looks)
        else:
            self.judge_look_alike(scene, looks)

    def judge_look_alike(self, scene, looks):
        self.assertEqual([], self.alarms(problems_in(looks), allowed=scene.may_raise))

        if scene.clean_after_s is not None:
            late_problems = problems_in([look for look in looks if look.at_s >= scene.clean_after_s])
            self.assertEqual([], [problem for problem in late_problems if problem.severity != "NOTICE"])

    def judge_incident(self, scene, looks):
        for problem in problems_in(looks):
            if problem.kind in CAUSES:
                self.assertEqual(scene.cause.split()[1:], [problem.kind, problem.subject], problem.text)

        if scene.loss is Loss.LASTING:
            for look in after_a_minute_of_loss(looks):
                for problems in look.statuses:
                    self.assertIn(scene.cause, [problem.title for problem in problems], f"the status at {look.at_s:.0f} s")
            self.follow_advice(scene)

        until(self.calls_work, what="the end of the loss")
        for tracker in self.trackers:
            until(lambda: not self.alarms(read_problems(tracker)), what="a status without alarms")

    def watch(self):
        """Prints each look, which the runner shows if the scene fails."""
        looks, began_s = [], time.monotonic()
        while (at_s := time.monotonic() - began_s) < WATCH_S:
            failed_calls = self.count_failed_calls() - sum(look.failed_calls for look in looks)
            looks.append(Look(at_s, failed_calls, [read_problems(tracker) for tracker in self.trackers]))

            titles = [[problem.title for problem in problems] for problems in looks[-1].statuses]
            print(f"{at_s:3.0f} s: {failed_calls} calls failed; problems:", *titles, flush=True)
            time.sleep(LOOK_EVERY_S)
        return looks

    @staticmethod
    def alarms(problems, allowed=""):
        return sorted({problem.title for problem in problems if problem.severity == "CRITICAL" or problem.kind in CAUSES
                       if f"{problem.severity} {problem.kind}" != allowed})

    def follow_advice(self, scene):
        problem, = (problem for problem in read_problems(self.operators_tracker) if problem.title == scene.cause)
        if scene.follow_text:
            scene.follow_text(self, problem.text)
        else:
            self.assertTrue(problem.command, problem.text)
            self.paste_from_status(problem.command)

    def calls_work(self):
        """Takes a new caller, because the others may only be avoiding a silent silo for a while."""
        failed_before = self.count_failed_calls()
        caller = self.add_caller()
        caller.next_answers(GOOD_CALLS)
        caller.stop()
        return self.count_failed_calls() == failed_before


class OnSqlite(Judge):
    pass


class OnRedis(Judge):
    on_redis = True


def add_tests(case):
    for scene in SCENES:
        if case.on_redis or not scene.needs_redis:
            setattr(case, f"test_{scene.play.__name__}", lambda self, scene=scene: self.judge(scene))


add_tests(OnSqlite)
add_tests(OnRedis)

if __name__ == "__main__":
    sys.exit(side_by_side.main(__doc__, Path(__file__).resolve().parent, Path(__file__).name, at_once=len(SCENES)))
