#!/usr/bin/python3
"""Checks that CI or the soak runs each test of CTest, each Python test, and each check of `./dev test --all`.
It also checks that they would run a new class in any test file of Python.

usage: left_out.py BUILD_DIR    CMake must have configured that folder with all tests
"""

import ast
import re
import sys
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

from plans import Plan, list_tests, read_plan
from python_tests import Module, has_tests, read_modules

# tests/support/side_by_side.py finds these files and imports them.
DISCOVERED = ("homes/proof_*.py", "versions/story_*.py", "failures/row_*.py", "scenes/story_*.py")
# These files print figures, and a person runs them.
MEASUREMENTS = ("measure_*.py",)
# These commands of client/dotnet/run.sh divide the tests in C# among them. CTest runs the quick ones.
DOTNET_SUITES = ("test-slow", "soak", "last-release")
# An argument with which unittest runs only some tests.
CHOICE = re.compile(r"[A-Z]\w*(\.test\w*)?|-k|--except")


def matches(module: Module, patterns: tuple[str, ...]) -> bool:
    return any(module.path.match(pattern) for pattern in patterns)


def read_runs(root: Path, build: Path) -> dict[Path, list[list[str]]]:
    """Returns the runs of each Python file in ctest. A run is the list of its arguments that choose tests."""
    runs = defaultdict(list)
    for listing in build.rglob("CTestTestfile.cmake"):
        for file, arguments in re.findall(r'^ *add_test\(.*?"([^"]+\.py)"(.*)', listing.read_text(encoding="utf-8"), re.M):
            words = re.findall(r'"([^"]*)"', arguments)
            runs[(root / file).resolve()].append([word for word in words if CHOICE.fullmatch(word)])
    return runs


def check_plan(plan: Plan, test_all: Plan, build: Path) -> Iterator[str]:
    """`plan` has CI and the soak."""
    tests = test_all.tests | {("asan", name) for name in list_tests(build)}
    for preset, name in sorted(tests - plan.tests):
        yield f"neither CI nor the soak runs {name} of the preset {preset}; give it a label that one of them selects"

    for name in sorted(test_all.checks - plan.checks):
        yield f"only `./dev test --all` runs the check {name}; add it to .ci/run or to tests/soak.sh"

    for suite in DOTNET_SUITES:
        if not any(command.endswith(f"dotnet/run.sh {suite}") for command in plan.commands):
            yield f"neither CI nor the soak runs `client/dotnet/run.sh {suite}`"


def check_jobs(whole: Plan, jobs: Plan) -> Iterator[str]:
    """The parts of CI must add up to its whole run."""
    for name in sorted((whole.checks ^ jobs.checks) | {test for _, test in whole.tests ^ jobs.tests}):
        yield f".ci/run has {name} either only in its whole run or only in a part; add it to both"


def check_runs(module: Module, runs: list[list[str]]) -> Iterator[str]:
    runs_whole_file = [] in runs
    if runs_whole_file:
        return

    unfiltered = [run for run in runs if "-k" not in run]
    excepted = {name for run in unfiltered if run[0] == "--except" for name in run[1:]}
    named = {name for run in unfiltered if "--except" not in run for name in run}

    if not excepted:
        yield f"{module.path}: each run names its tests; let one run take the rest with --except"
    for name in sorted(excepted - named):
        yield f"{module.path}: --except leaves out {name}, and no other run names it"


def check_commands(module: Module, plan: Plan) -> Iterator[str]:
    """For a file that ctest does not run."""
    runs = re.findall(rf"\b{re.escape(module.path.parent.name)}/{module.path.stem}\.py(.*)", "\n".join(plan.commands))
    if not runs:
        yield f"{module.path}: neither CI nor the soak runs this file"
    elif all(any(map(CHOICE.fullmatch, arguments.split())) for arguments in runs):
        yield f"{module.path}: a script chooses among its tests; run the whole file too"


def check_main(module: Module) -> Iterator[str]:
    block = module.find_main()
    if block is None:
        yield f'{module.path}: end the file with `if __name__ == "__main__"`, and run its tests there'
        return

    text = ast.unparse(block)
    sets_names = re.search(r"sys\.argv(\[.*\])? \+?= ", text) and "--except" not in text
    if sets_names or re.search("defaultTest|__subclasses__|TestSuite", text):
        yield f"{module.path}:{block.lineno}: this block chooses among the classes; run all of them"


def find_unused_mixins(modules: list[Module]) -> Iterator[str]:
    """Some tests run only in subclasses: those of a class without a base, and those outside of test files."""
    bases = {ast.unparse(base).rpartition(".")[2] for module in modules for case in module.classes for base in case.bases}
    for module in modules:
        for case in filter(has_tests, module.classes):
            runs_itself = case.bases and module.is_test_file()
            if not runs_itself and case.name not in bases:
                yield f"{module.path}:{case.lineno}: no class inherits the tests of {case.name}, so they never run"


def check_python(root: Path, build: Path, plan: Plan) -> Iterator[str]:
    modules = read_modules(root)
    runs_of = read_runs(root, build)

    for module in modules:
        if not module.is_test_file() or matches(module, DISCOVERED):
            continue

        yield from check_main(module)
        if runs := runs_of.get((root / module.path).resolve()):
            yield from check_runs(module, runs)
        elif module.path.match("test_*.py") and (root / module.path.parent / "CMakeLists.txt").exists():
            yield f"{module.path}: add this file to the CMakeLists.txt of its folder"
        elif not matches(module, MEASUREMENTS):
            yield from check_commands(module, plan)

    yield from find_unused_mixins(modules)


def main() -> int:
    if len(sys.argv) != 2:
        sys.exit(__doc__)

    root, build = Path(__file__).resolve().parents[2], Path(sys.argv[1])
    plan = read_plan(build, "ci", "soak")
    faults = [
        *check_plan(plan, read_plan(build, "all"), build),
        *check_jobs(read_plan(build, "ci"), read_plan(build, "jobs")),
        *check_python(root, build, plan),
    ]
    print("\n".join(faults) or "left_out: CI or the soak runs each test")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
