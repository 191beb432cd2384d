"""Puts the helpers that these tests share with other suites on the path. Import it before them."""

import os
import sys
from pathlib import Path

TESTS = Path(__file__).resolve().parents[2]
sys.path[1:1] = [str(TESTS / folder) for folder in ("support", "integration/rpc", "integration/standard")]

import harness  # noqa: E402

# rpc/peer.py has no default for this variable.
os.environ.setdefault("QVT_BIN_DIR", str(harness.BIN_DIR))

__all__ = ["harness"]
