#!/usr/bin/python3
"""Checks the layout of docs/reference/libqvt.md. The test generated_libqvt_reference checks that the page is current."""

import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGE = (ROOT / "docs/reference/libqvt.md").read_text(encoding="utf-8")
HEADERS = sorted((ROOT / "client/include/qvt").glob("*.h")) + [
    ROOT / f"common/base/include/qvt/{name}.h" for name in ("error", "status", "slice")
]
MAX_WIDTH = 110

# A function's heading, and the prototype right below it.
FUNCTIONS = re.findall(r"^### `(\w+)\(\)`\n\n```c\n(.*?)\n```$", PAGE, re.MULTILINE | re.DOTALL)


def public_functions():
    """The functions that the headers export or define, except those that only macros call."""
    code = "".join(header.read_text(encoding="utf-8") for header in HEADERS)
    names = re.findall(r"^(?:QVT_API|QVT_MUST_CHECK|static inline)\b[^(;]*\b(qvt_\w+)\(", code, re.MULTILINE)
    return [name for name in names if not name.startswith("qvt_module_")]


class Layout(unittest.TestCase):
    def test_each_function_has_its_own_heading(self):
        self.assertIn("qvt_client_find", public_functions())
        self.assertCountEqual([name for name, _ in FUNCTIONS], public_functions())

        for name, prototype in FUNCTIONS:
            self.assertEqual(re.findall(r"(qvt_\w+)\(", prototype), [name])

    def test_no_two_declarations_have_the_same_anchor(self):
        anchors = [name.lower() for name in re.findall(r"^### `(\w+)", PAGE, re.MULTILINE)]
        self.assertCountEqual(anchors, set(anchors))

    def test_the_core_comes_first_and_the_actor_runtime_last(self):
        headers = re.findall(r"^## qvt/(\w+)\.h$", PAGE, re.MULTILINE)
        self.assertEqual(headers[:3], ["client", "silo", "find"])
        self.assertCountEqual(headers[-3:], ["homes", "activity", "mailbox"])

    def test_long_prototypes_break_only_after_commas(self):
        self.assertTrue(any("\n" in prototype for _, prototype in FUNCTIONS))

        for _, prototype in FUNCTIONS:
            lines = prototype.splitlines()
            self.assertLessEqual(max(map(len, lines)), MAX_WIDTH, prototype)
            self.assertTrue(all(line.endswith(",") for line in lines[:-1]), prototype)


if __name__ == "__main__":
    unittest.main()
