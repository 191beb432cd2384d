#!/usr/bin/python3
"""Programs, libraries and data of commit 9fef7d2, which is 0.6.0, beside those of today."""

import since_59506a1
from every_release import Data, Libraries, Trackers
from releases import Case, build_release, harness

BEFORE = build_release("9fef7d2")


class Release(Case, Trackers, Data, Libraries, since_59506a1.Services):
    before = BEFORE
    has_picks = True


class SharedVotes(Case, since_59506a1.Votes):
    before = BEFORE


if __name__ == "__main__":
    harness.main()
