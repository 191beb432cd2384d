#!/usr/bin/python3
"""Plays the stories in story_*.py side by side. In each story, real silos and callers go through a change of version."""

import sys
from pathlib import Path

from imports import side_by_side

if __name__ == "__main__":
    sys.exit(side_by_side.main(__doc__, Path(__file__).resolve().parent, "story_*.py", at_once=12))
