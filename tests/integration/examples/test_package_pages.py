#!/usr/bin/python3
"""The native steps of docs/start/python.md and docs/start/node.md, and the code that these pages show."""

import sys
from pathlib import Path

from imports import harness
import manual
import package_pages
import side_by_side
from package_pages import COMPOSE, NATIVE

PYTHON_PAGE = manual.read("start/python.md")
NODE_PAGE = manual.read("start/node.md")


class Text(harness.TestCase):
    def expect_lines_of_example(self, page, language, example):
        files = (harness.ROOT / "examples" / example).iterdir()
        source = "".join(file.read_text() for file in files if file.is_file())
        shown = "".join(manual.blocks(page, language) + manual.blocks(page, "yaml")).splitlines()

        self.assertGreater(len(shown), 20)
        self.assertEqual([], [line for line in shown if line not in source])

    def test_the_pages_show_the_code_of_the_examples(self):
        self.expect_lines_of_example(PYTHON_PAGE, "python", "flask")
        self.expect_lines_of_example(NODE_PAGE, "js", "express")


class NativeStory:
    def test_a_good_release_loses_no_call_and_a_bad_one_is_rolled_back(self):
        # A script stands in for qvtctl in the packages, because a program with sanitizers takes long to pack.
        script = Path(self.folder, "qvtctl.sh")
        script.write_text(f'#!/bin/sh\nexec {harness.BIN_DIR}/qvtctl "$@"\n')
        script.chmod(0o755)

        self.install(script)
        self.follow(manual.section(self.page, NATIVE, COMPOSE))


class Python(NativeStory, package_pages.Reader):
    page = PYTHON_PAGE


class Node(NativeStory, package_pages.Reader):
    page = NODE_PAGE


if __name__ == "__main__":
    sys.exit(side_by_side.main(__doc__, str(Path(__file__).parent), Path(__file__).name, at_once=3))
