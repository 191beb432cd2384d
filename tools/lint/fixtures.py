#!/usr/bin/python3
"""Checks that Python tests import no test file, and that they use the harness to run qvtctl and to wait.
It also checks that only one file in a folder puts tests/support on the path. It skips the files of python_before_flake8.txt.

usage: fixtures.py [ROOT]
"""

import ast
import re
import sys
from collections.abc import Iterator
from pathlib import Path, PurePosixPath

from python_tests import Module, read_modules

OLD_FILES = "tools/lint/python_before_flake8.txt"
# A test may use Popen for a qvtctl that runs beside it.
RUNS_TO_THE_END = re.compile(r"(subprocess\.)?(run|call|check_call|check_output)")
BEGINS_WITH_QVTCTL = re.compile(r"[^,]*\b(QVTCTL|qvtctl)['\])]*(,|$| \+)")


def find_imported_tests(module: Module, test_files: set[str]) -> Iterator[str]:
    for node in ast.walk(module.tree):
        if isinstance(node, ast.Import):
            names = {alias.name for alias in node.names}
        elif isinstance(node, ast.ImportFrom):
            names = {node.module or ""}
        else:
            continue

        for name in sorted(names & test_files):
            yield f"{module.path}:{node.lineno}: {name} is a test file; move what you need to a module without tests"


def command_of(call: ast.Call, function: ast.FunctionDef) -> str:
    """Returns the first argument as text. For a variable, it returns the value that the function has assigned last."""
    command = argument = ast.unparse(call.args[0])
    for node in ast.walk(function):
        if isinstance(node, ast.Assign) and node.lineno < call.lineno and ast.unparse(node.targets[0]) == argument:
            command = ast.unparse(node.value)
    return command


def find_own_runs(module: Module) -> Iterator[str]:
    for function in (node for node in ast.walk(module.tree) if isinstance(node, ast.FunctionDef)):
        for call in (node for node in ast.walk(function) if isinstance(node, ast.Call) and node.args):
            if RUNS_TO_THE_END.fullmatch(ast.unparse(call.func)) and BEGINS_WITH_QVTCTL.match(command_of(call, function)):
                yield f"{module.path}:{call.lineno}: run qvtctl with harness.qvtctl"


def is_other_until(node: ast.AST) -> bool:
    """The older tests of Docker have project.until, whose parameters have another order."""
    if isinstance(node, ast.ImportFrom):
        return node.module == "project" and any(alias.name == "until" for alias in node.names)
    if isinstance(node, ast.Attribute):
        return node.attr == "until" and ast.unparse(node.value) == "project"
    return isinstance(node, ast.FunctionDef) and node.name == "until"


def find_own_waits(module: Module) -> Iterator[str]:
    for node in ast.walk(module.tree):
        if isinstance(node, (ast.stmt, ast.expr)) and is_other_until(node):
            yield f"{module.path}:{node.lineno}: wait with harness.until"


def puts_support_on_path(module: Module) -> bool:
    statements = (ast.unparse(node) for node in module.tree.body if not isinstance(node, (ast.ClassDef, ast.FunctionDef)))
    return any("sys.path" in text and "support" in text for text in statements)


def find_repeated_paths(modules: list[Module]) -> Iterator[str]:
    first_in: dict[PurePosixPath, Module] = {}
    for module in filter(puts_support_on_path, modules):
        first = first_in.setdefault(module.path.parent, module)
        if first is not module:
            yield f"{module.path}: {first.path.name} puts tests/support on the path too; do it once, in imports.py"


def check(root: Path) -> Iterator[str]:
    modules = read_modules(root)
    test_files = {module.path.stem for module in modules if module.is_test_file()}
    old_files = (root / OLD_FILES).read_text(encoding="utf-8").split()
    newer = [module for module in modules if str(module.path) not in old_files]

    for module in newer:
        yield from find_imported_tests(module, test_files)
        yield from find_own_runs(module)
        yield from find_own_waits(module)
    yield from find_repeated_paths(newer)


def main() -> int:
    root = Path(sys.argv[1]) if len(sys.argv) > 1 else Path(__file__).resolve().parents[2]
    faults = list(check(root))
    print("\n".join(faults) or "fixtures: the tests share the harness, and import no test file")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
