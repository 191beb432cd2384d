"""Adds `--except NAME...` to the command line of unittest. It comes last, and a name is `Class` or `Class.test_method`.

If several runs share a file, one of them uses --except with the names that the others run. That run gets each new class.
"""

import sys
import unittest


class Loader(unittest.TestLoader):
    def __init__(self, exceptions):
        super().__init__()
        self.exceptions = set(exceptions)

    def getTestCaseNames(self, case):
        if case.__name__ in self.exceptions:
            return []
        return [name for name in super().getTestCaseNames(case) if f"{case.__name__}.{name}" not in self.exceptions]


def main():
    words, exceptions = sys.argv, []
    if "--except" in words:
        position = words.index("--except")
        words, exceptions = words[:position], words[position + 1:]

    unittest.main(argv=words, testLoader=Loader(exceptions), verbosity=2)
