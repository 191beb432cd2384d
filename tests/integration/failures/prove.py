#!/usr/bin/python3
"""Runs the cells of the table of failures. table.py explains it."""

import sys
from pathlib import Path

from imports import side_by_side

if __name__ == "__main__":
    sys.exit(side_by_side.main(__doc__, Path(__file__).resolve().parent, "row_*.py", at_once=4))
