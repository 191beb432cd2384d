#!/usr/bin/python3
"""A tracker that is cut from its Redis tells its callers, and libqvt turns to another tracker."""

import json
import os
import re
import subprocess
import time
from pathlib import Path

from imports import harness
import redis_harness
from redis_harness import Proxy, RedisServer, until

FOLLOWER = Path(os.environ.get("QVT_TEST_BIN_DIR", harness.BIN_DIR.parent / "tests/bin")) / "libqvt_follower"


def metric(server, name):
    return int(re.search(rf"^{name}\S* (\d+)$", server.curl("GET", "/metrics").body, re.MULTILINE).group(1))


def cut(proxy):
    proxy.open = False
    proxy.cut()


def await_line(lines, wanted):
    """Returns the lines before it."""
    before = []
    while (line := lines.read_line()) != wanted:
        before.append(line)
    return before


class TestCutOff(redis_harness.TestCase):
    def setUp(self):
        super().setUp()
        self.redis = self.use(RedisServer())
        self.proxy = self.use(Proxy(self.redis.port))

    def follower(self, mode, *servers):
        lines = harness.LineStream(subprocess.Popen([FOLLOWER, mode, *(each.grpc for each in servers)], stdout=subprocess.PIPE))
        self.addCleanup(lines.close)
        return lines

    def control(self, server, *words):
        harness.qvtctl("rollout", *words, server=server, check=True, timeout_s=None)

    def begin_rollout(self, *args):
        """Two trackers, each behind a proxy. The actor order-1 belongs to 2.0.0."""
        self.other_proxy = self.use(Proxy(self.redis.port))
        one, two = (self.replica(proxy.url, *args) for proxy in (self.proxy, self.other_proxy))
        self.register(one, "1.0.0")
        self.register(one, "2.0.0")
        self.control(one, "start", "Order", "2.0.0", "--from", "1.0.0", "--steps", "99%,100%", "--step-time", "1h")
        return one, two

    def register(self, server, version):
        versions = {"Order": {"version": version}}
        silo = {"siloId": f"silo-{version}", "address": version, "port": 1, "actorTypeVersions": versions}
        answer = server.curl("POST", "/v1/silos", {"silo": silo})
        self.assertEqual(200, answer.status, answer)

    def test_watches_hear_at_once_that_the_store_is_out_of_reach_and_that_it_is_back(self):
        server = self.replica(self.proxy.url, "--watch-progress=1h")
        self.register(server, "1.0.0")
        with server.changes() as early:
            cut(self.proxy)
            self.assertIn("age", json.loads(early.read_line())["progress"])
            with server.changes() as late:
                self.assertIn("age", json.loads(late.read_line())["progress"])
            self.proxy.open = True
            self.assertEqual({}, json.loads(early.read_line())["progress"])

    def test_rollback_at_another_tracker_reaches_callers_and_heartbeats_move_there(self):
        one, two = self.begin_rollout()
        callers = [self.follower(mode, one, two) for mode in ("cached", "asking")]
        self.assertEqual("registered", self.follower("silo", one, two).read_line())
        for caller in callers:
            await_line(caller, "2.0.0 fresh")
        until(lambda: metric(one, "qvt_watchers") == len(callers), what="the watches of both callers")
        cut(self.proxy)
        self.control(two, "rollback", "Order")
        for caller in callers:
            await_line(caller, "1.0.0 fresh")
        until(lambda: metric(two, "qvt_heartbeats_total") > 0, what="a heartbeat at the other tracker")

    def test_with_all_trackers_cut_a_caller_keeps_the_rollback_and_moves_seldom(self):
        one, two = self.begin_rollout("--watch-progress=100ms")
        caller = self.follower("cached", two, one)
        await_line(caller, "2.0.0 fresh")
        until(lambda: metric(two, "qvt_watchers") == 1, what="the watch")
        cut(self.proxy)
        self.control(two, "rollback", "Order")
        await_line(caller, "1.0.0 fresh")
        until(lambda: "store out of reach" in one.log(), what="the first cut")
        began = time.monotonic()
        cut(self.other_proxy)
        until(lambda: metric(two, "qvt_watches_total") >= 3, what="two returns from the tracker that knows less")
        self.assertEqual(0, metric(one, "qvt_watches_total"))
        self.assertLessEqual(metric(two, "qvt_watches_total"), 1 + 4 + (time.monotonic() - began) / 3)
        self.proxy.open = True
        self.assertEqual({"1.0.0 aged"}, set(await_line(caller, "1.0.0 fresh")))

    def test_caller_of_an_only_tracker_keeps_its_cache_and_reconnects_seldom(self):
        server = self.replica(self.proxy.url)
        self.register(server, "1.0.0")
        caller = self.follower("cached", server)
        self.assertEqual("1.0.0 fresh", caller.read_line())
        until(lambda: metric(server, "qvt_watchers") == 1, what="the watch")
        began = time.monotonic()
        cut(self.proxy)
        self.assertEqual("1.0.0 aged", caller.read_line())
        until(lambda: metric(server, "qvt_watches_total") >= 1 + 3 + 1, what="a new connection after the quick ones")
        self.proxy.open = True
        self.assertEqual("1.0.0 fresh", caller.read_line())
        self.assertLessEqual(metric(server, "qvt_watches_total"), 1 + 3 + (time.monotonic() - began) / 3)


if __name__ == "__main__":
    redis_harness.main()
