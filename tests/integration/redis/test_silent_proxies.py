#!/usr/bin/python3
"""A proxy that stops reporting is a problem. One test has all kinds of trackers, because each must wait 10 s."""

import signal

from imports import harness
import redis_harness
from drain_case import DrainCase
from redis_harness import RedisServer, until

PATH = "/v1/actor-types/Order/proxies"


def silent(tracker):
    problems = tracker.curl("GET", "/v1/status").json.get("problems", [])
    return [problem["subject"] for problem in problems if problem["kind"] == "PROBLEM_KIND_PROXY_SILENT"]


class SilentProxies(redis_harness.TestCase, DrainCase):
    def report(self, tracker, proxy, number=1, **fields):
        self.assertEqual(200, tracker.curl("POST", PATH, {"proxyId": proxy, "report": number, **fields}).status)

    def test_each_tracker_names_a_silent_proxy_unless_it_was_paused_itself(self):
        redis = self.use(RedisServer())
        told, other = (self.start(store=redis.url) for _ in range(2))
        alone, paused = (self.serve() for _ in range(2))
        for tracker in (paused, alone, told):
            self.register(tracker, "a")
        until(lambda: other.curl("GET", "/v1/silos/a").status == 200)
        for tracker in (paused, alone, told):
            self.report(tracker, 1, leaving=True)
            self.report(tracker, 2)
        paused.process.send_signal(signal.SIGSTOP)
        try:
            until(lambda: silent(told) == ["Order"])
        finally:
            paused.process.send_signal(signal.SIGCONT)
        self.assertTrue(paused.curl("GET", PATH).json["incomplete"])
        self.assertEqual(([], ["Order"]), (silent(paused), silent(alone)))
        until(lambda: silent(other) == ["Order"])
        self.assertIn('kind="PROXY_SILENT",severity="warning"} 1', other.curl("GET", "/metrics").body)

        self.report(alone, 2, number=2)
        self.report(other, 3)
        until(lambda: silent(alone) + silent(told) + silent(other) == [])


if __name__ == "__main__":
    harness.main()
