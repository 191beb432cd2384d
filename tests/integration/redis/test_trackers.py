#!/usr/bin/python3
"""The status lists the trackers on one Redis. tests/unit/server/control/trackers_test.c has the times."""

import re
import signal
import socket

from imports import harness
import redis_harness
from harness import until


class Trackers(redis_harness.TestCase):
    def test_the_status_shows_a_hung_tracker_and_forgets_one_that_stops_in_order(self):
        redis = self.use(redis_harness.RedisServer())
        asked, hung, stopped = (self.replica(redis.url) for _ in range(3))

        def trackers():
            return asked.curl("GET", "/v1/status").json["trackers"]

        def addresses():
            return sorted(tracker["address"] for tracker in trackers())

        self.assertEqual([], trackers())
        harness.qvtctl("cluster", "create", "default", server=asked, check=True)
        until(lambda: addresses() == sorted([asked.grpc, hung.grpc, stopped.grpc]))
        self.assertEqual((asked.grpc, socket.gethostname()), (trackers()[0]["address"], trackers()[0]["host"]))

        stopped.stop()
        hung.process.send_signal(signal.SIGSTOP)
        self.addCleanup(hung.process.send_signal, signal.SIGCONT)
        until(lambda: addresses() == sorted([asked.grpc, hung.grpc]))
        until(lambda: trackers()[1].get("silent"))

        shown = harness.qvtctl("status", server=asked, check=True).stdout
        rows = re.findall(r"(?m)^((?:silent )?tracker) +\w+ on \S+ \((\S+)\), version \S+, seen \d+ s ago$", shown)
        self.assertEqual([("tracker", asked.grpc), ("silent tracker", hung.grpc)], rows, shown)
        self.assertRegex(shown, rf"(?m)^warning +the tracker on \S+ \({hung.grpc}\) has been silent for \d+ s\. ")
        self.assertIn('kind="TRACKER_SILENT",severity="warning"} 1', asked.curl("GET", "/metrics").body)

        hung.process.send_signal(signal.SIGCONT)
        self.assertNotIn("TRACKER_SILENT", hung.curl("GET", "/v1/status").body)
        until(lambda: not trackers()[1].get("silent"))
        self.assertNotIn("TRACKER_SILENT", asked.curl("GET", "/v1/status").body)

    def test_a_tracker_that_starts_again_at_its_address_is_listed_once(self):
        redis = self.use(redis_harness.RedisServer())
        asked, crashing = (self.replica(redis.url) for _ in range(2))

        def ids(tracker):
            return [each["id"] for each in tracker.curl("GET", "/v1/status").json["trackers"]]

        harness.qvtctl("cluster", "create", "default", server=asked, check=True)
        for _ in range(3):
            until(lambda: len(ids(crashing)) == 2)
            crashing.restart(crash=True, same_ports=True)
        until(lambda: len(ids(crashing)) == 2 and ids(asked) == ids(crashing)[::-1])

    def test_another_tracker_knows_the_selector_of_a_caller(self):
        redis = self.use(redis_harness.RedisServer())
        asked, other = (self.replica(redis.url) for _ in range(2))
        for version in "1.0.0", "2.0.0":
            harness.qvtctl("silo", "register", version, "--address", f"{version}.invalid:1", "--type", f"Order={version}",
                           "--ttl", "5m", server=asked, check=True)
        harness.qvtctl("find", "Order", "--selector", "minimum", "--caller", "web", server=asked, check=True)

        def called():
            return [each["version"] for each in other.curl("GET", "/v1/versions").json["versions"] if each.get("calledBy")]

        self.assertEqual(["1.0.0"], until(called))


if __name__ == "__main__":
    redis_harness.main()
