"""Reads the Python files in tests/ for fixtures.py and left_out.py."""

import ast
import re
from pathlib import Path, PurePosixPath

from sources import all_files

TEST_FILE = re.compile(r"(test|story|proof|row)_\w+|\w+_(test|soak)")


def has_tests(case: ast.ClassDef) -> bool:
    return any(isinstance(member, ast.FunctionDef) and member.name.startswith("test") for member in case.body)


class Module:
    def __init__(self, root: Path, path: str) -> None:
        self.path = PurePosixPath(path)
        self.tree = ast.parse((root / path).read_text(encoding="utf-8"), path)
        self.classes = [node for node in self.tree.body if isinstance(node, ast.ClassDef)]

    def find_main(self) -> ast.If | None:
        """Returns the block `if __name__ == "__main__"`, if the file ends with it."""
        for node in self.tree.body[-1:]:
            if isinstance(node, ast.If) and "__main__" in ast.unparse(node.test):
                return node
        return None

    def is_test_file(self) -> bool:
        if TEST_FILE.fullmatch(self.path.stem):
            return True
        return self.find_main() is not None and any(has_tests(case) for case in self.classes)


def read_modules(root: Path) -> list[Module]:
    """Leaves out the benchmarks, which are not tests."""
    paths = [path for path in sorted(all_files(root)) if re.fullmatch(r"tests/(?!bench/).*\.py", path)]
    return [Module(root, path) for path in paths if (root / path).is_file()]
