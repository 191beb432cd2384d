"""Puts the helpers that these tests share with other suites on the path. Import it before them."""

import sys
from pathlib import Path

TESTS = Path(__file__).resolve().parents[2]
sys.path[1:1] = [str(TESTS / folder) for folder in ("support", "integration/libqvt")]

import harness  # noqa: E402

__all__ = ["harness"]
