"""A tracker, and checks of what qvtctl prints when it succeeds or fails."""

import json
import re

from imports import harness
from exit_codes import DONE
from harness import qvtctl


def last_line(output):
    return output.splitlines()[-1]


class QvtctlTestCase(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.server = self.serve()

    def run_ok(self, *words):
        code, out, err = qvtctl(*words, server=self.server)
        self.assertEqual((DONE, ""), (code, err))
        return out

    def warns(self, *words):
        """stderr of a command that succeeds."""
        code, _, err = qvtctl(*words, server=self.server)
        self.assertEqual(DONE, code, err)
        return err

    def finds_none(self, reason, *words):
        """stderr may have advice, which test_usability.py checks."""
        self.assertEqual((DONE, f"none: {reason}\n"), qvtctl(*words, server=self.server)[:2])

    def run_json(self, *words):
        return json.loads(self.run_ok(*words, "-o", "json"))

    def fails(self, expected, *words):
        """The one line that a failure prints."""
        code, out, err = qvtctl(*words, server=self.server)
        self.assertEqual((expected, ""), (code, out))
        self.assertEqual(1, err.count("\n"), err)
        self.assertTrue(err.startswith("qvtctl: "), err)
        return err

    def register(self, silo_id, *types, port="9000", flags=()):
        words = ["silo", "register", silo_id, "--address", re.sub("[:/ ]", "-", f"host-{silo_id}"), "--port", port, *flags]
        for each in types:
            words += ["--type", each]
        return self.run_ok(*words)
