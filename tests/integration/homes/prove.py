#!/usr/bin/python3
"""Runs the proofs in proof_*.py. They mostly wait for leases, so they run side by side, each in a process of its own."""

import sys
from pathlib import Path

from imports import side_by_side

if __name__ == "__main__":
    sys.exit(side_by_side.main(__doc__, Path(__file__).resolve().parent, "proof_*.py", at_once=12))
