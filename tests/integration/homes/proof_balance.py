"""Slots move because of load while a sender sends. They stay when the tracker dies, and move on when a silo dies."""

import json
import time

from case import Case
from imports import harness, until

ACTORS = 8


class Balance(Case):
    def places(self):
        return [self.holder(f"counter-{number}").name for number in range(ACTORS)]

    def reasons(self):
        time.sleep(0.5)
        return [move["reason"] for move in json.loads(self.qvtctl("homes", "Counter")).get("lastMoves", [])]

    def test_a_busy_silo_gives_actors_away_for_good(self):
        busy, other = self.start_cluster()
        for number in range(ACTORS):
            self.qvtctl("actor", "move", "Counter", f"counter-{number}", "--to", busy.name, "--wait")
            self.settle()
        for number in range(ACTORS):
            self.qvtctl("actor", "move", "Counter", f"counter-{number}", "--cancel")
        self.start_load(ACTORS, pause_ms=5, counts_only=False)
        until(lambda: "MOVE_REASON_LOAD" in self.reasons(), timeout_s=3 * harness.PATIENCE_S, what="a move because of load")
        moved = [place == other.name for place in self.places()]
        self.assertTrue(any(moved) and not all(moved), moved)

        self.restart_tracker()
        self.expect_progress(ACTORS)
        self.assertNotIn("MOVE_REASON_COUNT", self.reasons())
        other.kill()
        self.settle()
        self.expect_progress(ACTORS)
        self.conclude()
