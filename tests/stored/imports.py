"""Puts the shared helpers of the tests on the path. Import it before them."""

import sys
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1] / "support"))

import harness  # noqa: E402

__all__ = ["harness"]
