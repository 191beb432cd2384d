#!/usr/bin/python3
"""Prints where the time of a run went: a line for each check, and the slowest tests.

usage: times.py RESULTS LOG_DIR    RESULTS has the lines of `record` in checks.sh, and LOG_DIR has NAME.log for each check
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

SLOWEST_TESTS = 20

# checks.sh, docker/run.sh and tests/support/side_by_side.py print such lines.
OWN_RESULT = re.compile(r"^(?P<result>ok|skip|FAIL) +(?P<name>\S+) \((?P<time>\d+ s)\)", re.MULTILINE)
CTEST_RESULT = re.compile(r"Test +#\d+: (?P<name>\S+) .* (?P<time>[\d.]+ s)ec$", re.MULTILINE)
DOTNET_RESULT = re.compile(r"^  (Passed|Failed) (?P<name>.+) \[(?P<time>[^]]+)\]$", re.MULTILINE)
UNIT_SECONDS = {"h": 3600, "m": 60, "s": 1, "ms": 0.001}


def seconds_of(time: str) -> float:
    """Reads a time such as `1 m 12 s`."""
    return sum(float(number) * UNIT_SECONDS[unit] for number, unit in re.findall(r"([\d.]+) (ms|[hms])", time))


def read_tests(log: Path) -> Iterator[tuple[float, str]]:
    """Yields the seconds and the name of each test. A suite that could not begin has no log."""
    if not log.exists():
        return

    text = log.read_text(encoding="utf-8", errors="replace")
    for pattern in (OWN_RESULT, CTEST_RESULT, DOTNET_RESULT):
        for test in pattern.finditer(text):
            yield seconds_of(test["time"]), f"{test['name']}, in {log.stem}"


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    checks = list(OWN_RESULT.finditer(Path(sys.argv[1]).read_text(encoding="utf-8")))
    tests = [test for check in checks for test in read_tests(Path(sys.argv[2], f"{check['name']}.log"))]

    print("\nThe checks, in the order in which they ended:")
    for check in checks:
        print(f"{check['time']:>8}  {check['result']:4}  {check['name']}")

    if tests:
        print("\nThe slowest tests:")
    for seconds, name in sorted(tests, reverse=True)[:SLOWEST_TESTS]:
        print(f"{seconds:6.0f} s  {name}")
    print()


if __name__ == "__main__":
    main()
