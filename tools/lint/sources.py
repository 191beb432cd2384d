#!/usr/bin/python3
"""Checks what no compiler looks at: file length, marker words, line ends, and that tests which documents name are there.

usage: sources.py [ROOT]
"""

import re
import subprocess
import sys
from pathlib import Path

MAX_LINES = 800
MARKERS = re.compile(r"\b(" + "|".join(["TO" + "DO", "FIX" + "ME", "X" * 3]) + r")\b")
FORKS = re.compile(r"\b(" + "|".join(["preexec" + "_fn=", r"os\.fork" + r"\("]) + ")")
# These test the Python package across a fork, in programs of their own that do not load grpcio.
MAY_FORK = ("tests/integration/packages/python_apps.py", "tests/integration/packages/test_python_setup.py")
CODE = (".c", ".h", ".cc")
TEXT = CODE + (".py", ".js", ".sh", ".cmake", ".proto", ".md", ".txt", ".in", ".yml", ".yaml", ".html", ".css")
NAMED = ("dev", ".ci/run", "CMakeLists.txt", "Dockerfile")
NOT_OURS = ("generated/", "proto/google/", "LICENSE")
COMMENT_OR_LITERAL = re.compile(r"""/\*.*?\*/|//[^\n]*|("(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])+')""", re.DOTALL)


def code_of(text: str) -> str:
    """C without its comments, and with empty literals. The lines keep their numbers."""
    return COMMENT_OR_LITERAL.sub(lambda match: ('""' if match[1] else "") + "\n" * match[0].count("\n"), text)


def count_code_lines(text: str) -> int:
    return sum(1 for line in code_of(text).splitlines() if line.strip())


def check_text(path, text):
    lines = text.splitlines()
    if path.endswith(CODE) and not path.startswith("tests/") and count_code_lines(text) > MAX_LINES:
        yield f"{path}:{len(lines)}: longer than {MAX_LINES} lines, without comments and blank lines"
    for number, line in enumerate(lines, 1):
        marker = MARKERS.search(line)
        if marker:
            yield f"{path}:{number}: unfinished: {marker.group(1)}"
        if path.endswith(".py") and path not in MAY_FORK and FORKS.search(line):
            yield f"{path}:{number}: forks Python, which grpcio's threads do not survive: start a program instead"
        if line != line.rstrip():
            yield f"{path}:{number}: white space at the end of the line"
    if text and not text.endswith("\n"):
        yield f"{path}:{len(lines)}: no new line at the end of the file"


def all_files(root: Path) -> list[str]:
    """The files that git knows or would add."""
    listing = subprocess.run(
        ["git", "-C", str(root), "ls-files", "-z", "-co", "--exclude-standard"], check=True, capture_output=True
    )
    return sorted(listing.stdout.decode().split("\0")[:-1])


def files(root):
    for path in all_files(root):
        if path.startswith(NOT_OURS) or not (path.endswith(TEXT) or path in NAMED):
            continue
        if (root / path).is_file():
            yield path


def check_named_tests(root):
    """`name` in the last column of a table of rules is a test."""
    path = "tests/conformance/README.md"
    if not (root / path).is_file():
        return
    sources = "\n".join(file.read_text(encoding="utf-8") for folder in ("unit/base", "unit/rpc", "integration")
                        for file in sorted((root / "tests" / folder).rglob("*")) if file.suffix in (".c", ".py"))
    known = set(re.findall(r"\b(?:static void|def) (\w+)\(", sources))
    for number, line in enumerate((root / path).read_text(encoding="utf-8").splitlines(), 1):
        tests = re.findall(r"`(\w+)`", line.rsplit("| ", 1)[1]) if line.startswith("| ") and "`" in line else []
        for name in tests:
            if name not in known:
                yield f"{path}:{number}: no test is called {name}"


def check(root):
    faults = list(check_named_tests(root))
    for path in files(root):
        faults.extend(check_text(path, (root / path).read_text(encoding="utf-8", errors="replace")))
    return faults


def main():
    root = Path(sys.argv[1] if len(sys.argv) > 1 else Path(__file__).parents[2])
    faults = check(root)
    print("\n".join(faults) or f"sources: {sum(1 for _ in files(root))} files are tidy")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
