#!/usr/bin/python3
"""The demo of bad releases: how it ends, that it leaves nothing behind, and that it counts the mistakes of a tracker."""

import re
import signal
import subprocess
import sys
from pathlib import Path

from imports import harness

FOLDER = harness.ROOT / "examples/releases"
sys.path.insert(0, str(FOLDER))

from demo import Release  # noqa: E402
from outcome import count_mistakes  # noqa: E402


class Demo(harness.TestCase):
    def start(self):
        process = subprocess.Popen(["/usr/bin/python3", "-B", FOLDER / "demo.py", harness.BIN_DIR], stdout=subprocess.PIPE,
                                   text=True)
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        return process

    def test_bad_releases_stop_for_their_own_fault_and_good_ones_complete(self):
        demo = self.start()
        output, _ = demo.communicate()
        self.assertEqual("releases 22, bad ones through 0, good ones stopped 0", output.splitlines()[-1], output)
        self.assertEqual(0, demo.returncode)
        for row in (r"slow +bad .* slow calls", r"hangs +bad .* failed calls", r"cannot restore +bad .* failed calls",
                    r"crashes at the start +bad .* crashes", r"crashes at the first message +bad .* crashes",
                    r"breaks the database for both +bad +STALLED", r"slow below a slow tail +bad .* slow calls",
                    r"restarts in order +bad .* crashes", r"three crashes against two +good .* crashes: 3, old version 2",
                    r"an outage in the last step +good .* failed calls: [1-9]\d*, old version [1-9]",
                    r"fails +bad +ROLLED_BACK +\d+ % +\d+ s +[1-9]\d* ", r"During .* [1-9]\d* of \d+ calls failed or were slow",
                    r"a short outage of the database +good .* failed calls: [1-9]\d*, old version [1-9]",
                    r"actors that always fail +good .* failed calls: [1-9]\d*, old version [1-9]"):
            self.assertRegex(output, re.compile(f"^{row}", re.MULTILINE))

    def test_ctrl_c_ends_everything_that_it_started(self):
        demo = self.start()
        next(line for line in demo.stdout if "ROLLED_BACK" in line)
        children = Path(f"/proc/{demo.pid}/task/{demo.pid}/children").read_text().split()
        self.assertGreaterEqual(len(children), 64, "a tracker, and a sender and two silos for each release")
        demo.send_signal(signal.SIGINT)
        demo.wait()
        self.assertEqual(130, demo.returncode)
        self.assertEqual([], [pid for pid in children if Path(f"/proc/{pid}").exists()])


class Mistakes(harness.TestCase):
    def count(self, state, is_bad, **more):
        release = Release("any", is_bad, "fails", rollout={"state": f"ROLLOUT_STATE_{state}"}, **more)
        return count_mistakes([(release.deserves_stop(), release.rollout)])

    def test_a_bad_release_is_through_unless_it_is_stopped(self):
        for state, through in {"COMPLETED": 1, "RUNNING": 1, "PAUSED": 1, "FROZEN": 0, "ROLLED_BACK": 0}.items():
            self.assertEqual((through, 0), self.count(state, is_bad=True), state)

    def test_a_good_release_is_stopped_unless_it_completes(self):
        for state, stopped in {"COMPLETED": 0, "RUNNING": 1, "PAUSED": 1, "FROZEN": 1, "ROLLED_BACK": 1}.items():
            self.assertEqual((0, stopped), self.count(state, is_bad=False), state)

    def test_a_release_that_breaks_later_must_be_stopped_after_that(self):
        self.assertEqual((0, 0), self.count("FROZEN", is_bad=True, story=print, broke_at=1))
        self.assertEqual((0, 1), self.count("FROZEN", is_bad=True, story=print))
        self.assertEqual((1, 0), self.count("COMPLETED", is_bad=True, story=print))


if __name__ == "__main__":
    harness.main()
