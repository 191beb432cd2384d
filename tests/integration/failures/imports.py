"""The helpers that these tests share with other suites. After this import, all of tests/support can be imported."""

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "support"))

import harness  # noqa: E402
import side_by_side  # noqa: E402

__all__ = ["harness", "side_by_side"]
