#!/usr/bin/python3
"""Programs, libraries and data of commit c986045, which is 0.8.0, beside those of today."""

import since_1068592
import since_59506a1
from every_release import Data, Libraries, Trackers
from releases import Case, build_release, harness

BEFORE = build_release("c986045")


class Release(Case, Trackers, Data, Libraries, since_59506a1.Services):
    before = BEFORE
    has_picks = True


class SavedCallers(Case, since_1068592.SavedCallers):
    before = BEFORE


class LostStore(Case, since_1068592.LostStore):
    before = BEFORE


class SharedVotes(Case, since_59506a1.Votes):
    before = BEFORE


if __name__ == "__main__":
    harness.main()
