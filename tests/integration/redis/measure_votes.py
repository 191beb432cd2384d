#!/usr/bin/python3
"""Prints the traffic between Redis and idle trackers in an open rollout. QVT_BIN_DIR has the programs."""

import time

from imports import harness
from shared_votes_case import SharedCase
from votes_case import PAGES


class Measure(SharedCase):
    def measure(self, count):
        def show(what, each_second=lambda: None):
            time.sleep(6)
            written, read = self.measure_traffic(10, each_second)
            print(f"{count} trackers, {what}: {written / 1000:.1f} KB/s to Redis, {read / 1000:.1f} KB/s from it")

        for _ in range(count - 1):
            self.add_tracker()
        show("no votes")
        show("no votes, empty reports", lambda: self.report([]))

        self.vote_with_all_slots(PAGES)
        show("all votes, empty reports", lambda: self.report([]))
        show("all votes, repeated", self.repeat_votes)
        show("all votes, no reports")

    def test_2_trackers(self):
        self.measure(2)

    def test_3_trackers(self):
        self.measure(3)


if __name__ == "__main__":
    harness.main()
