#!/usr/bin/python3
"""The demo of builds: each release ends as its story says, and the measured load is a real one."""

import re
import subprocess

from imports import harness


class Demo(harness.TestCase):
    def test_bad_builds_stop_good_ones_arrive_and_no_silo_is_overloaded(self):
        demo = subprocess.run(["/usr/bin/python3", "-B", harness.ROOT / "examples/builds/demo.py", harness.BIN_DIR],
                              stdout=subprocess.PIPE, text=True)
        self.assertEqual("releases 8, bad ones through 0, silos overloaded 0", demo.stdout.splitlines()[-1], demo.stdout)
        self.assertEqual(0, demo.returncode, demo.stdout)
        for row in (r"a bad setting +stopped +\d+ s +[1-9]\d? % +1\.\dx", r"breaks in the last step +stopped +\d+ s +100 %",
                    r"the second merge +current +\d+ s +100 % +(1\.[5-9]|2\.0)x"):
            self.assertRegex(demo.stdout, re.compile(row))


if __name__ == "__main__":
    harness.main()
