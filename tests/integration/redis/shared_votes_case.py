"""Trackers that share their votes through one Redis."""

import re
import time

import imports  # noqa: F401
from redis_harness import Proxy, RedisServer
from votes_case import PAGES, VotesCase


class SharedCase(VotesCase):
    def setUp(self):
        super().setUp()
        self.redis = self.use(RedisServer("--repl-diskless-sync-delay", "0"))
        self.link = self.use(Proxy(self.redis.port))
        self.begin(store=self.link.url)

    def add_tracker(self):
        return self.start(store=self.redis.url)

    def measure_traffic(self, seconds, each_second):
        """The bytes that Redis gets in a second, and those that it sends."""
        def totals():
            stats = self.redis.cli("INFO", "stats")
            return [int(re.search(rf"total_net_{way}_bytes:(\d+)", stats)[1]) for way in ("input", "output")]

        began, before = time.monotonic(), totals()
        for _ in range(seconds):
            each_second()
            time.sleep(1)
        return [(end - start) / (time.monotonic() - began) for start, end in zip(before, totals())]

    def repeat_votes(self):
        """The statuses differ from report to report, but their kind is the same."""
        vote = {"slot": 1, "kind": "VOTE_KIND_GOOD", "status": 200 + next(self.reports) % 3}
        self.report([{"endpoint": name, "target": True, "calls": 100, "votes": [vote]} for name in PAGES])
