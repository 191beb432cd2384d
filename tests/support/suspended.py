"""Runs a program as if its machine had been suspended for an hour."""

import os
import subprocess
import unittest


def prefix(case: unittest.TestCase) -> list[str]:
    """The words before the command. In their time namespace, CLOCK_BOOTTIME is an hour ahead of CLOCK_MONOTONIC."""
    as_root = [] if os.geteuid() == 0 else ["--map-root-user"]
    words = ["unshare", *as_root, "--time", "--boottime=3600", "--fork", "--kill-child"]
    if subprocess.run([*words, "true"], capture_output=True, check=False).returncode != 0:
        case.skipTest("no permission for a time namespace, which plays the suspend")
    return words
