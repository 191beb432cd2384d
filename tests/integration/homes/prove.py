#!/usr/bin/python3
"""Runs the proofs in proof_*.py. They mostly wait for leases, so they run side by side, each in a process of its own."""

import argparse
import re
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent


def names_in(suite):
    for test in suite:
        yield from names_in(test) if isinstance(test, unittest.TestSuite) else [test.id()]


def prove(name):
    began = time.monotonic()
    module = name.partition(".")[0]
    command = [sys.executable, "-B", "-c", f"import imports, {module}; imports.harness.main()", name]
    done = subprocess.run(command, cwd=HERE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace")
    summary = f"{name} ({time.monotonic() - began:.0f} s)\n"
    print(f"ok    {summary}" if done.returncode == 0 else f"FAIL  {summary}{done.stdout}\n", end="", flush=True)
    return done.returncode == 0


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pattern", nargs="?", default="", help="only the proofs whose names match this regular expression")
    parser.add_argument("--rounds", type=int, default=1, help="how often each proof runs")
    parser.add_argument("--at-once", type=int, default=12, help="how many proofs run side by side")
    arguments = parser.parse_args()
    loader = unittest.TestLoader()
    names = [name for name in names_in(loader.discover(HERE, "proof_*.py")) if re.search(arguments.pattern, name)]
    if loader.errors or not names:
        parser.error("\n".join(loader.errors) or "no proof has such a name")
    with ThreadPoolExecutor(arguments.at_once) as pool:
        results = list(pool.map(prove, names * arguments.rounds))
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
