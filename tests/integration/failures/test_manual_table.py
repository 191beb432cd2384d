#!/usr/bin/python3
"""The manual shows the table that the rows assert. With --write, this writes the table into the manual."""

import re
import sys

from imports import harness
from table import CASES, all_rows

PAGE = harness.ROOT / "docs/reference/failures.md"
SECTION = re.compile(r"(?<=^## The table\n\n).*?(?=^## )", re.MULTILINE | re.DOTALL)


def line_of(words):
    return f"| {' | '.join(words)} |"


def section():
    """Each kind of caller is a column, so that the table fits on a page."""
    rows = list(all_rows())
    numbers = {}

    def words_of(cell):
        if not cell.note:
            return cell.word
        return f"{cell.word} ({numbers.setdefault(cell.note, len(numbers) + 1)})"

    lines = [line_of(["the new build", *(row.caller for row in rows)]), "|---" * (len(rows) + 1) + "|"]
    lines += [line_of([case.value, *(words_of(row.cell_of(case)) for row in rows)]) for case in CASES]
    notes = [f"{number}. {note}" for note, number in numbers.items()]
    return "\n".join([*lines, "", *notes]).rstrip() + "\n\n"


class Manual(harness.TestCase):
    maxDiff = None

    def test_the_page_has_the_table_of_the_rows(self):
        self.assertEqual([section()], SECTION.findall(PAGE.read_text()), f"run {__file__} --write")


if __name__ == "__main__":
    if sys.argv[1:] == ["--write"]:
        PAGE.write_text(SECTION.sub(lambda _: section(), PAGE.read_text()))
    else:
        harness.main()
