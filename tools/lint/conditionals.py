#!/usr/bin/python3
"""Finds three uses of ?: that an `if` says better: a chain, an assignment of a variable to itself, and a choice in QVT_TRY.

usage: conditionals.py [ROOT]
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

import sources

OPERATORS = re.compile(r"[=!<>]=|[-+*/%&|^]=|[][(){};,?=]")
OPENING = ("(", "[", "{")
CLOSING = (")", "]", "}")
ASSIGNMENT = re.compile(r"(?:^|(?<=[;{}:]))\s*([^;{}=?:]+?) =\s[^;{}?]+\?([^;{}?:]+):([^;{}?:]+);", re.MULTILINE)


def chains_and_tries(code: str) -> Iterator[tuple[int, str]]:
    """Yields the offset and the text of each fault. A ?: within the brackets of a call belongs to another expression."""
    has_conditional = [False]  # one entry for each open bracket
    callees = [""]
    for match in OPERATORS.finditer(code):
        operator = match.group()
        if operator in OPENING:
            name = re.search(r"\w+\Z", code[max(0, match.start() - 64):match.start()])
            is_group = operator == "(" and name is None
            has_conditional.append(is_group and has_conditional[-1])
            callees.append(name.group() if name else "")
        elif operator in CLOSING and len(callees) > 1:
            has_conditional.pop()
            callees.pop()
        elif operator in (";", ","):
            has_conditional[-1] = False
        elif operator == "?":
            if callees[-1] == "QVT_TRY":
                yield match.start(), "?: decides what QVT_TRY runs"
            elif has_conditional[-1]:
                yield match.start(), "a chain of ?:"
            has_conditional[-1] = True


def self_assignments(code: str) -> Iterator[tuple[int, str]]:
    for match in ASSIGNMENT.finditer(code):
        variable, *values = ("".join(part.split()) for part in match.groups())
        if variable in values:
            yield match.start(1), f"?: assigns {variable} to itself"


def check_text(path: str, text: str) -> Iterator[str]:
    code = sources.code_of(text)
    for offset, fault in sorted([*chains_and_tries(code), *self_assignments(code)]):
        line = code.count("\n", 0, offset) + 1
        yield f"{path}:{line}: {fault}; write an if"


def check(root: Path) -> list[str]:
    paths = [path for path in sources.files(root) if path.endswith(sources.CODE) and not path.startswith("tests/")]
    return [fault for path in paths for fault in check_text(path, (root / path).read_text(encoding="utf-8"))]


def main() -> int:
    faults = check(Path(sys.argv[1] if len(sys.argv) > 1 else Path(__file__).parents[2]))
    print("\n".join(faults) or "conditionals: no ?: stands for an if")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
