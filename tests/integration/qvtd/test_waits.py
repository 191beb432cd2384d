#!/usr/bin/python3
"""A step that waits names the true cause, and the commands that end the wait."""

import re
import shlex

from imports import harness
from redis_harness import until
from votes_case import VotesCase, step

ADVANCE = "`qvtctl rollout advance Order --version new --cluster default`"
GUESS = ('answers: "Order" is silent at build new, although calls were to be expected. Possible causes: '
         "callers cannot reach it, its calls hang, "
         "its actors stay on the old silos, no caller gets this version, or its silos do not report their calls; "
         f"{ADVANCE} ends the step without these answers, so a bad build may pass")


def staying(reason):
    return (f'answers: "Order" is silent at build new, because its actors stay on the old build. Silo "old" says: {reason}; '
            f"`qvtctl silo drain old --cluster default` moves them, and gives all calls of that silo to others; "
            f"{ADVANCE} ends the step without these answers, so a bad build may pass")


class Waits(VotesCase):
    def setUp(self):
        super().setUp()
        self.server = self.start("--stalled-after=1s")
        self.open_rollout([step(50, "0s", approval=True), step(100)])

    def label(self, silo_id, labels):
        self.ask("PATCH", f"/v1/silos/{silo_id}?updateMask=labels", {"silo": {"labels": labels}})

    def until_wait(self, kind):
        def waits():
            self.beat("old", 1000)
            self.beat("new")
            return self.progress()["wait"] == "ROLLOUT_WAIT_" + kind

        until(waits, what=kind)

    def run_advice(self):
        """Runs each command of the wait."""
        for command in re.findall("`(.*?)`", self.progress()["waitsFor"]):
            words = shlex.split(command)[1:]
            harness.qvtctl(*words, check=True, environment={"QVT_ENDPOINTS": self.server.grpc}, timeout_s=None)

    def test_only_an_old_silos_entry_for_the_silent_type_replaces_the_guess(self):
        self.until_wait("ANSWERS")
        self.label("new", {"qvt.staying": "Order: a silo of the target says so"})
        rows = [("", GUESS),
                ("Orders: a; BigOrder: b; Cart: Order: c; Order", GUESS),
                ("Order: they are [Immovable]", staying("they are [Immovable]")),
                ("Cart: a; Order: 100%s <b>: c; Poll: d", staying("100%s <b>: c")),
                ("Order: " + "\u00e9" * 2000, staying("\u00e9" * 78 + "\u2026"))]
        for entries, expected in rows:
            with self.subTest(entries=entries[:60]):
                self.label("old", {"qvt.staying": entries})
                self.assertEqual(expected, self.progress()["waitsFor"])

        self.label("old", {"qvt.staying": "Order: a\nb\x1b[2J"})
        self.assertTrue(self.progress()["waitsFor"].isprintable(), self.progress()["waitsFor"])

    def test_a_stalled_rollout_names_staying_actors_and_commands_that_work(self):
        def stalled():
            self.until_wait("ANSWERS")
            problems = self.ask("GET", "/v1/status").get("problems", [])
            return [problem["text"] for problem in problems if problem["kind"] == "PROBLEM_KIND_ROLLOUT_STALLED"]

        self.label("old", {"qvt.staying": "Order: they have observers"})
        self.assertIn("it waits for " + staying("they have observers"), until(stalled)[0])

        self.run_advice()
        self.assertEqual("SCHEDULING_DRAINING", self.ask("GET", "/v1/silos/old")["silo"]["scheduling"])
        self.assertEqual("LAST_STEP", self.stage())

    def test_a_holding_silo_is_named_with_the_way_on(self):
        self.label("new", {"qvt.hold": "it is busy"})
        self.until_wait("HOLDER")
        self.assertEqual(f'a silo: "new" holds the step: it is busy; '
                         f'{ADVANCE} ends the step all the same, so a bad build may pass',
                         self.progress()["waitsFor"])

        self.run_advice()
        self.assertEqual("LAST_STEP", self.stage())


if __name__ == "__main__":
    harness.main()
