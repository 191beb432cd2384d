#!/usr/bin/python3
"""The demo of outages: qvt's proxies fail no more requests than a plain HAProxy, and the visitors do notice a fault."""

import subprocess

from imports import harness


class Demo(harness.TestCase):
    def test_no_fault_is_worse_than_with_a_plain_haproxy_and_the_rejected_build_serves_nobody(self):
        demo = subprocess.run(["/usr/bin/python3", "-B", harness.ROOT / "examples/outages/demo.py", harness.BIN_DIR],
                              stdout=subprocess.PIPE, text=True)
        self.assertEqual("faults 8, worse than plain 0, served by a rejected build 0", demo.stdout.splitlines()[-1], demo.stdout)
        self.assertEqual(0, demo.returncode, demo.stdout)
        self.assertRegex(demo.stdout, r"longer than a lease +[1-9]\d+ +0 +0 ")
        self.assertRegex(demo.stdout, r"a program hangs +\d+ +\d+ +[1-9]")


if __name__ == "__main__":
    harness.main()
