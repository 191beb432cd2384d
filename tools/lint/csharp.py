#!/usr/bin/python3
"""Checks the layout of C# that CSharpier leaves alone: wide comments and texts, long paragraphs, and ?: in place of `if`.

usage: csharp.py [ROOT]
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

import conditionals
import sources

MAX_COLUMNS = 120
MAX_STATEMENTS = 10  # in one paragraph

HOLE = r"\{(?:[^{}]|\{[^{}]*\})*\}"
RAW_TEXT = r'\$*""".*?"""'
VERBATIM_TEXT = r'@\$?"(?:""|[^"])*"'
TEXT_WITH_HOLES = r'\$"(?P<inside>(?:\\.|\{\{|' + HOLE + r'|[^"\\{])*)"'
COMMENT_OR_LITERAL = re.compile(
    "|".join([RAW_TEXT, VERBATIM_TEXT, TEXT_WITH_HOLES, sources.COMMENT_OR_LITERAL.pattern]), re.DOTALL
)

# CSharpier puts white space on both sides of the ? of a conditional. The others are those of ??, ?. and `string?`.
OTHER_QUESTION_MARK = re.compile(r"(?<=\S)\?|\?(?=\S)")
DECLARATION = re.compile(r"\s*(public|internal|protected|private) |(global )?using [^=]+;")


def holes_of(literal: re.Match[str]) -> str:
    """The code within a text such as $"{a} of {b}", and as many line breaks as the text has."""
    holes = re.findall(HOLE, (literal["inside"] or "").replace("{{", ""))
    code = "".join(code_of(hole) for hole in holes)
    return code + "\n" * (literal[0].count("\n") - code.count("\n"))


def code_of(text: str) -> str:
    """C# without its comments and literals. Each ? that is left begins a choice. The lines keep their numbers."""
    return COMMENT_OR_LITERAL.sub(holes_of, OTHER_QUESTION_MARK.sub("_", text))


def check_text(path: str, text: str) -> Iterator[str]:
    code = code_of(text)
    yield from conditionals.check_text(path, code)

    statements = 0
    for number, (line, line_of_code) in enumerate(zip(text.split("\n"), code.split("\n")), 1):
        if len(line) > MAX_COLUMNS:
            yield f"{path}:{number}: wider than {MAX_COLUMNS} columns"

        if not line:
            statements = 0
        elif line_of_code.rstrip().endswith(";") and not DECLARATION.match(line_of_code):
            statements += 1
            if statements == MAX_STATEMENTS + 1:
                yield f"{path}:{number}: more than {MAX_STATEMENTS} statements without a blank line; write paragraphs"


def check(root: Path) -> list[str]:
    paths = [path for path in sources.all_files(root) if path.endswith(".cs") and (root / path).is_file()]
    return [fault for path in paths for fault in check_text(path, (root / path).read_text(encoding="utf-8"))]


def main() -> int:
    faults = check(Path(sys.argv[1] if len(sys.argv) > 1 else Path(__file__).parents[2]))
    print("\n".join(faults) or "csharp: lines and paragraphs are short, and no ?: stands for an if")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
