"""Everyday commands that may cut callers off. The operator types them at a terminal, and declines each question.

Calls must work after each command, whether it has asked or not. If it has changed something, the story then undoes that,
so that its acts find the cluster as they left it.
"""

import json
import re
import time
from pathlib import Path

from imports import harness, terminal
from random_stage import TYPES

# A caller learns of a change through its watch, which takes a moment.
SPREAD_S = 0.5


class Mistakes:
    def __init__(self, story):
        """Call it before the first release. The story could not undo the restore of a snapshot that has services."""
        self.story = story
        tracker = story.operators_tracker
        environment = tracker.environment | story.tokens.variables("admin") | {"QVT_ENDPOINTS": tracker.grpc}
        self.terminal = terminal.Terminal(story, story.folder, environment)

        self.first_policies = self.save_policies("first")
        self.snapshot = Path(story.folder, "strict.snapshot")
        story.set_mode("strict")
        story.qvtctl("snapshot", "save", str(self.snapshot))
        story.qvtctl("apply", "-f", str(self.first_policies))

    def save_policies(self, name):
        file = Path(self.story.folder, f"{name}-policies.json")
        file.write_text(json.dumps({"policies": json.loads(self.story.qvtctl("policy", "list", "-o", "json"))["policies"]}))
        return file

    def type(self, words):
        """Returns whether qvtctl has asked."""
        shown = self.terminal.type(f"{harness.BIN_DIR.resolve()}/qvtctl {words} --timeout=25s; echo code $?\n")
        has_asked = terminal.QUESTION in shown
        if has_asked:
            shown += self.terminal.type("n\n")

        self.story.note(f"  qvtctl {words}: {'declined' if has_asked else 'no question'}")
        self.story.assertEqual("1" if has_asked else "0", re.search(r"code (\d+)", shown)[1], shown)
        time.sleep(SPREAD_S)
        self.story.check_calls()
        return has_asked

    def change_policies(self, words):
        before = self.save_policies("last")
        if not self.type(words):
            self.story.qvtctl("apply", "-f", str(before), "--prune", "--yes")

    # --- the mistakes

    def replace_a_policy(self, dice, service):
        self.change_policies(dice.choice([
            "policy set --steps 50%:5s,100%:5s",
            "policy delete",
            f"policy set {TYPES[service]} --mode strict",
            f"policy update {TYPES[service]} --mode strict",
            f"policy update {TYPES[service]} --mode range --range '>=99.0.0'",
        ]))

    def apply_an_old_file(self, dice, _service):
        self.change_policies(f"apply -f {self.first_policies} {dice.choice(['', '--prune'])}")

    def restore_an_old_snapshot(self, _dice, _service):
        self.change_policies(f"snapshot restore {self.snapshot} --force")

    def raise_a_floor(self, _dice, service):
        if not self.type(f"floor set {TYPES[service]} 2"):
            self.story.qvtctl("floor", "set", TYPES[service], "0")

    def close_silos(self, dice, service):
        """The operator closes the silos of a build one after the other."""
        command = dice.choice(["cordon", "stage"])
        silos = self.story.running_silos(dice.choice(self.story.running_builds(service)))
        closed = [silo.name for silo in silos if not self.type(f"silo {command} {silo.name}")]
        for silo_id in closed:
            self.story.qvtctl("silo", "uncordon", silo_id)

    def mistype_a_release(self, dice, service):
        name = dice.choice([service.upper(), TYPES[service]])
        self.story.assertTrue(self.type(f"release {name} b99 --start false --stop false"))

    def play(self, dice):
        mistake = dice.choice([self.replace_a_policy, self.replace_a_policy, self.apply_an_old_file, self.restore_an_old_snapshot,
                               self.raise_a_floor, self.close_silos, self.close_silos, self.mistype_a_release])
        mistake(dice, dice.choice(list(self.story.shape)))
