#!/usr/bin/python3
"""Changes the code that a mutant quotes in a scratch folder, and expects mutants.cmake to say what to do."""

import subprocess
import tempfile
import unittest
from pathlib import Path

LINT = Path(__file__).resolve().with_name("mutants.cmake")
CODE = "count[0]++;\nfree(silo);\n"


class Mutants(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.source = self.root / "silo.c"
        (self.root / "tests/simulation").mkdir(parents=True)
        (self.root / "tests/simulation/mutants.cmake").write_text(r'qvt_mutant(leak silo.c "count[0]++;\nfree(silo)" "")')

    def expect(self, code: int, phrase: str) -> None:
        done = subprocess.run(["cmake", "-P", LINT], cwd=self.root, capture_output=True, text=True)
        self.assertEqual(code, done.returncode, done.stderr)
        self.assertIn(phrase, done.stderr)

    def test_one_match_passes(self) -> None:
        self.source.write_text(CODE)
        self.expect(0, "each matches one place")

    def test_renamed_variable_is_found(self) -> None:
        self.source.write_text(CODE.replace("silo", "member"))
        self.expect(1, "mutant leak: silo.c no longer has the quoted code. Quote today's code")

    def test_second_match_is_found(self) -> None:
        self.source.write_text(CODE + CODE)
        self.expect(1, "mutant leak: silo.c has the quoted code more than once. Quote more")

    def test_moved_file_is_found(self) -> None:
        self.expect(1, "mutant leak: silo.c does not exist")


if __name__ == "__main__":
    unittest.main()
