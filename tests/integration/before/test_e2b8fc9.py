#!/usr/bin/python3
"""Programs, libraries and data of commit e2b8fc9, which is 0.5.0, beside those of today."""

import since_59506a1
from every_release import Data, Libraries, Trackers
from releases import Case, build_release, harness

BEFORE = build_release("e2b8fc9")


class Release(Case, Trackers, Data, Libraries, since_59506a1.Services):
    before = BEFORE


class SharedVotes(Case, since_59506a1.Votes):
    before = BEFORE


if __name__ == "__main__":
    harness.main()
