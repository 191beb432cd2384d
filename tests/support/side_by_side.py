"""Runs the tests of a folder side by side, each in a process of its own. This is for tests that mostly wait.

The folder needs a module `imports` that has the harness.
"""

import argparse
import functools
import re
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor


def names_in(suite):
    for test in suite:
        yield from names_in(test) if isinstance(test, unittest.TestSuite) else [test.id()]


def classes_in(module_name):
    """The names of all classes of the module that have tests."""
    suite = unittest.TestLoader().loadTestsFromName(module_name)
    return sorted({name.split(".")[-2] for name in names_in(suite)})


def run_alone(folder, name, environment=None):
    """Runs one test in a process of its own. Returns the ended process, whose stdout has all output."""
    module = name.partition(".")[0]
    command = [sys.executable, "-B", "-c", f"import imports, {module}; imports.harness.main()", name]
    return subprocess.run(command, cwd=folder, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          errors="replace")


def run_one(folder, name):
    began = time.monotonic()
    done = run_alone(folder, name)
    summary = f"{name} ({time.monotonic() - began:.0f} s)\n"
    print(f"ok    {summary}" if done.returncode == 0 else f"FAIL  {summary}{done.stdout}\n", end="", flush=True)
    return done.returncode == 0


def main(description, folder, files, at_once):
    """The command line of a runner. `files` is a pattern of file names in the folder. Returns the exit code."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("pattern", nargs="?", default="", help="only the tests whose names match this regular expression")
    parser.add_argument("--rounds", type=int, default=1, help="how often each test runs")
    parser.add_argument("--at-once", type=int, default=at_once, help="how many tests run side by side")
    arguments = parser.parse_args()
    loader = unittest.TestLoader()
    names = [name for name in names_in(loader.discover(folder, files)) if re.search(arguments.pattern, name)]
    if loader.errors or not names:
        parser.error("\n".join(loader.errors) or "no test has such a name")
    with ThreadPoolExecutor(arguments.at_once) as pool:
        results = list(pool.map(functools.partial(run_one, folder), names * arguments.rounds))
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return 0 if all(results) else 1
