#!/usr/bin/python3
"""Checks that every document, section and C file that a page or a comment names is in the repository.
It also checks that the index of examples/ names each entry of that folder, that the functions and tests on the page about
the guard are in the files that it names, and that a test exists if a comment names it.

usage: references.py [ROOT]
"""

import re
import subprocess
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path

LINK = re.compile(r"\[[^\]]*\]\(([^)\s]+)\)")
HEADING = re.compile(r"^#{1,6}\s+(.*?)\s*$", re.MULTILINE)
CODE_BLOCK = re.compile(r"^```.*?^```", re.MULTILINE | re.DOTALL)
# `docs/operate/redis.md#leases`, or a page in capitals such as CONTRIBUTING.md, in a comment or a message.
NAMED_PAGE = re.compile(r"(?<![\w/.-])(docs/[\w/-]+\.md|[A-Z]+\.md)(#[\w-]+)?")
# "NAME §2", 'DESIGN "The core"': a section of a document that has only a name. Standards are found by their names.
NAMED_SECTION = re.compile(r"(?<![\w.-])(?!RFC\b|HTML\b)(?:([A-Z]{3,}) §|(SPEC|DESIGN)\b)")
# `mirror/apply.c` or `holder.h` in a comment of the product, or in a page that maps the code.
NAMED_SOURCE = re.compile(r"(?<![\w/.<*-])[\w/]+\.[ch]\b(?![.\w])")
MAPS = ("docs/internals/architecture.md", "docs/internals/guard.md", "common/rules/guard/README.md", "server/README.md",
        "client/README.md", "qvtctl/README.md")
# "`is_silent` in `guard/verdict.c`" in a page that maps the code.
NAMED_FUNCTION = re.compile(r"`(\w+)` in `([\w/]+\.(?:c|h|py|cs))`")
# "Test: small_difference_passes" in a comment of the product.
NAMED_TEST = re.compile(r"\bTests?:[\s*]+([a-z]\w*_\w+)")
# The definition of a function in C, in Python, or of a test in C#.
DEFINITION = re.compile(r"^(?:\w[^(\n]*?|\s*def |\s*public async Task )\b(\w+)\(", re.MULTILINE)
C_COMMENT = re.compile(r"/\*.*?\*/", re.DOTALL)
PRODUCT = ("common/", "server/", "client/", "qvtctl/")
PAGES = (".md",)
SOURCES = (".c", ".h", ".cc", ".py", ".js", ".cs", ".lua", ".proto", ".sh", ".cmake", ".txt", ".in", ".yml", ".yaml")
NOT_OURS = ("proto/google/", "generated/", "tests/conformance/generated/")
INDEX = "examples/README.md"


def new_anchor(heading: str, taken: set[str]) -> str:
    """The anchor of a heading. It gets a number if an earlier heading of the page has taken it."""
    plain = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", heading).replace("`", "").lower()
    slug = re.sub(r"[^\w\- ]", "", plain).replace(" ", "-")
    number, unique = 0, slug
    while unique in taken:
        number += 1
        unique = f"{slug}-{number}"
    return unique


@cache
def anchors(page: Path) -> frozenset[str]:
    """The anchors that Markdown viewers give the headings of a page."""
    text = CODE_BLOCK.sub("", page.read_text(encoding="utf-8"))
    found: set[str] = set()
    for heading in HEADING.findall(text):
        found.add(new_anchor(heading, found))
    return frozenset(found)


def missing(target: Path, anchor: str) -> str | None:
    if not target.exists():
        return "is not there"
    if anchor and target.suffix == ".md" and anchor not in anchors(target):
        return f"has no section #{anchor}"
    return None


def check_links(root: Path, path: str, text: str) -> Iterator[str]:
    for match in LINK.finditer(CODE_BLOCK.sub(lambda block: "\n" * block.group().count("\n"), text)):
        target, _, anchor = match.group(1).partition("#")
        if re.match(r"[a-z]+:", target):
            continue
        page = (root / path).parent / target if target else root / path
        fault = missing(page, anchor)
        if fault:
            line = text.count("\n", 0, match.start()) + 1
            yield f"{path}:{line}: {match.group(1)} {fault}"


def check_names(root: Path, path: str, line: str, number: int) -> Iterator[str]:
    for match in NAMED_PAGE.finditer(line):
        name, anchor = match.group(1), (match.group(2) or "#")[1:]
        places = [root / name, root / "docs" / name, (root / path).parent / name]
        page = next((place for place in places if place.exists()), places[0])
        fault = missing(page, anchor)
        if fault:
            yield f"{path}:{number}: {match.group()} {fault}"
    for match in NAMED_SECTION.finditer(line):
        name = match.group(1) or match.group(2)
        yield f"{path}:{number}: {name} is not a document of the repository: state the rule, or name a page"


def check_sources(path: str, text: str, files: list[str]) -> Iterator[str]:
    """A name may leave out leading folders."""
    if path.startswith(PRODUCT) and path.endswith((".c", ".h")):
        spans = [comment.span() for comment in C_COMMENT.finditer(text)]
    else:
        spans = [(0, len(text))] if path in MAPS else []
    for begin, end in spans:
        for match in NAMED_SOURCE.finditer(text, begin, end):
            if not any(f"/{file}".endswith(f"/{match.group()}") for file in files):
                line = text.count("\n", 0, match.start()) + 1
                yield f"{path}:{line}: {match.group()} is not there"


@cache
def functions(file: Path) -> frozenset[str]:
    return frozenset(DEFINITION.findall(file.read_text(encoding="utf-8")) if file.is_file() else [])


def check_functions(root: Path, path: str, text: str, files: list[str]) -> Iterator[str]:
    """The name of a file may leave out leading folders."""
    for match in NAMED_FUNCTION.finditer(text if path in MAPS else ""):
        name, file_name = match.groups()
        if not any(name in functions(root / file) for file in files if f"/{file}".endswith(f"/{file_name}")):
            line = text.count("\n", 0, match.start()) + 1
            yield f"{path}:{line}: {file_name} does not define {name}"


def check_tests(root: Path, path: str, text: str, files: list[str]) -> Iterator[str]:
    for match in NAMED_TEST.finditer(text if path.startswith(PRODUCT) else ""):
        tests = (file for file in files if file.startswith("tests/") and file.endswith((".c", ".py")))
        if not any(match.group(1) in functions(root / file) for file in tests):
            line = text.count("\n", 0, match.start()) + 1
            yield f"{path}:{line}: no test is called {match.group(1)}"


def check_index(root: Path, files: list[str]) -> Iterator[str]:
    """The index names an entry as code: `name`, `name/` or `name/file`."""
    entries = {path.split("/")[1] for path in files if path.startswith("examples/") and path != INDEX}
    for entry in sorted(entries):
        if not re.search(f"`{re.escape(entry)}[`/]", (root / INDEX).read_text(encoding="utf-8")):
            yield f"{INDEX}: examples/{entry} is not named"


def check(root: Path) -> list[str]:
    listing = subprocess.run(
        ["git", "-C", str(root), "ls-files", "-z", "-co", "--exclude-standard"], check=True, capture_output=True, text=True
    )
    files = sorted(listing.stdout.split("\0"))
    faults = list(check_index(root, files))
    for path in files:
        if path.startswith(NOT_OURS) or not path.endswith(PAGES + SOURCES) or not (root / path).is_file():
            continue
        text = (root / path).read_text(encoding="utf-8", errors="replace")
        faults.extend(check_sources(path, text, files))
        faults.extend(check_functions(root, path, text, files))
        faults.extend(check_tests(root, path, text, files))
        if path.endswith(PAGES):
            faults.extend(check_links(root, path, text))
        elif not path.startswith("tools/lint/"):
            for number, line in enumerate(text.splitlines(), 1):
                faults.extend(check_names(root, path, line, number))
    return faults


def main() -> int:
    faults = check(Path(sys.argv[1] if len(sys.argv) > 1 else Path(__file__).parents[2]))
    print("\n".join(faults) or "references: every page, section, C file, function and test that is named is there")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
