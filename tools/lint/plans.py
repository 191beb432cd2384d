"""Finds out which checks and which tests of CTest a run has, for left_out.py."""

import json
import subprocess
import tempfile
from pathlib import Path


def list_tests(build: Path, *arguments: str) -> set[str]:
    """Returns the tests that CTest selects with these arguments."""
    # The lint itself runs in CTest. A second CTest in the same folder would overwrite the logs of the first.
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "CTestTestfile.cmake").write_text(f"subdirs([[{build.resolve()}]])\n", encoding="utf-8")
        listing = subprocess.check_output(["ctest", "--show-only=json-v1", *arguments], cwd=folder)
    return {test["name"] for test in json.loads(listing)["tests"]}


class Plan:
    """Reads the lines of list_checks.sh. The tests of `build` stand for those of every preset."""

    def __init__(self, lines: str, build: Path) -> None:
        self.checks: set[str] = set()
        self.commands: list[str] = []
        self.tests: set[tuple[str, str]] = set()  # a preset and the name of a test

        for kind, name, *words in map(str.split, lines.splitlines()):
            if kind == "suite":
                self.tests |= {(name, test) for test in list_tests(build, *words)}
            else:
                self.checks.add(name)
                self.commands.append(" ".join(words))


def read_plan(build: Path, *runs: str) -> Plan:
    """Each run is an argument of list_checks.sh."""
    script = Path(__file__).with_name("list_checks.sh")
    return Plan("".join(subprocess.check_output([script, run], text=True) for run in runs), build)
