#!/usr/bin/python3
"""`./dev demo homes`, with fewer actors."""

import subprocess

from imports import harness


class Demo(harness.TestCase):
    def test_each_message_counts_once(self):
        command = ["/usr/bin/python3", "-B", harness.ROOT / "examples/actors/demo.py", harness.BIN_DIR, "1000"]
        done = subprocess.run(command, stdout=subprocess.PIPE, text=True)
        self.assertRegex(done.stdout, r"\nmessages [1-9]\d{3,}, lost 0, doubled 0, reordered 0, two owners 0\n\Z")
        for silo in ("silo-1", "silo-3"):
            self.assertRegex(done.stdout, rf"stopped silo {silo}; actors: arrived \d+, left [1-9]\d\d+, saved 0, not saved 0")
        self.assertRegex(done.stdout, r"in this step +1000 +slots: silo-4 34\d, silo-5 34\d, silo-6 34\d\n")
        self.assertRegex(done.stdout, r"timers of the killed silo [1-9]\d+, lost 0\n")
        self.assertEqual(0, done.returncode)


if __name__ == "__main__":
    harness.main()
