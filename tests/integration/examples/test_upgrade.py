#!/usr/bin/python3
"""The upgrade demo: how it ends, that it leaves nothing behind, and that its judge finds what is wrong."""

import io
import re
import signal
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

from imports import harness

FOLDER = harness.ROOT / "examples/upgrade"
sys.path.insert(0, str(FOLDER))

from calls import Calls  # noqa: E402


class Demo(harness.TestCase):
    def start(self):
        command = ["/usr/bin/python3", "-B", FOLDER / "demo.py", harness.BIN_DIR, "1"]
        process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        return process

    def test_no_call_fails_and_the_slow_version_is_stopped(self):
        output, _ = self.start().communicate()
        self.assertRegex(output.splitlines()[-1], r"^calls [1-9]\d*, failed 0, wrong version 0$", output)
        self.assertRegex(output, r"OrderActor +2\.0\.0 +3\.0\.0 +ROLLED_BACK")
        self.assertRegex(output, "OrderActor +SLOWER")
        self.assertEqual(5, len(re.findall(r"^EMPTY$", output, re.MULTILINE)), output)

    def test_ctrl_c_ends_everything_that_it_started(self):
        demo = self.start()
        while not demo.stdout.readline().startswith("  RUNNING"):
            pass
        children = Path(f"/proc/{demo.pid}/task/{demo.pid}/children").read_text().split()
        self.assertGreaterEqual(len(children), 6, "a tracker, the callers and silos")
        demo.send_signal(signal.SIGINT)
        demo.communicate()
        self.assertEqual(130, demo.returncode)
        self.assertEqual([], [pid for pid in children if Path(f"/proc/{pid}").exists()])


class Judge(harness.TestCase):
    def result(self, *lines, rolled_back=()):
        text = "".join(f"{line}\n" for line in lines)
        calls = Calls(SimpleNamespace(stdout=io.StringIO(text), stdin=io.StringIO()))
        for version, revision in rolled_back:
            calls.roll_back(version, revision)
        calls.end()
        return calls.result()

    def test_counts_failures(self):
        self.assertEqual((2, 1, 0), self.result("1 order-1 1.0.0", "1 order-1 failed"))

    def test_an_order_may_only_go_back_if_its_version_was_rolled_back(self):
        there_and_back = ["5 order-1 1.0.0", "6 order-1 2.0.0", "7 order-1 1.0.0"]
        self.assertEqual((3, 0, 1), self.result(*there_and_back))
        self.assertEqual((3, 0, 0), self.result(*there_and_back, rolled_back=[("2.0.0", 7)]))
        self.assertEqual((3, 0, 1), self.result(*there_and_back, rolled_back=[("2.0.0", 8)]))

    def test_nobody_may_be_served_by_a_version_that_was_rolled_back(self):
        self.assertEqual((2, 0, 1), self.result("6 order-1 2.0.0", "7 order-1 2.0.0", rolled_back=[("2.0.0", 7)]))


if __name__ == "__main__":
    harness.main()
