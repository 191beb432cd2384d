#!/usr/bin/python3
"""Checks that each kind of problem has a test that follows its advice, and that the tracker builds its commands.

usage: advice.py [ROOT]
"""

import re
import sys
from pathlib import Path

CONTRACT = "proto/quark/version/v1/version_tracker.proto"
TESTS = "tests/integration/qvtctl/test_advice.py"

# These kinds print no command, not even one that shows details.
WITHOUT_COMMAND = {"UNSPECIFIED", "STORE_SILENT", "STORE_REFUSES_WRITES", "STORE_HANGS", "ZONE_LOST", "PROXY_SILENT",
                   "ALL_CHECKS_FAIL", "STORE_VOLATILE", "HOMES_ON_HOLD", "TRACKER_SILENT"}


def find_untested_kinds(root: Path) -> list[str]:
    kinds = re.findall(r"^ +PROBLEM_KIND_(\w+) =", (root / CONTRACT).read_text(encoding="utf-8"), re.MULTILINE)
    tests = (root / TESTS).read_text(encoding="utf-8")
    return [f"{TESTS}: add test_{kind.lower()}, which follows the advice of that problem"
            for kind in kinds if kind not in WITHOUT_COMMAND and f"def test_{kind.lower()}(" not in tests]


def find_written_commands(root: Path) -> list[str]:
    return [f"{path.relative_to(root)}: build the command with base/advice.h, so that it names the cluster"
            for path in sorted((root / "server").rglob("*.c"))
            if re.search(r'^[^*\n]*"[^"\n]*`qvtctl ', path.read_text(encoding="utf-8"), re.MULTILINE)]


def main() -> int:
    root = Path(sys.argv[1]) if len(sys.argv) > 1 else Path(__file__).resolve().parents[2]
    faults = find_untested_kinds(root) + find_written_commands(root)
    print("\n".join(faults) or "advice: each kind of problem has its test")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
