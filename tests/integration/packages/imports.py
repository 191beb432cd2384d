"""Puts tests/support on the path, for the tests of the packages."""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))

import certificates  # noqa: E402
import harness  # noqa: E402
import side_by_side  # noqa: E402

__all__ = ["certificates", "harness", "side_by_side"]
