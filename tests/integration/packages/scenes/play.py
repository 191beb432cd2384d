#!/usr/bin/python3
"""Runs real servers with the packages for Python and Node through releases and faults. stage.py explains the scenes."""

import sys
from pathlib import Path

from imports import side_by_side

if __name__ == "__main__":
    sys.exit(side_by_side.main(__doc__, Path(__file__).resolve().parent, "story_*.py", at_once=12))
