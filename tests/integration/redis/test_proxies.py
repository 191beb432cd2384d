#!/usr/bin/python3
"""ReportProxy and GetProxies. The proxies report to one tracker, and the silo talks to another one on the same Redis."""

from imports import harness
import redis_harness
from drain_case import DrainCase
from redis_harness import RedisServer, until

PATH = "/v1/actor-types/Order/proxies"


class TestProxies(redis_harness.TestCase, DrainCase):
    def setUp(self):
        super().setUp()
        redis = self.use(RedisServer())
        self.one, self.two = (self.start(store=redis.url) for _ in range(2))
        self.register(self.one, "old")
        rollout = {"targetVersion": "2.0.0", "actorTypes": [{"actorType": "Order"}],
                   "steps": [{"basisPoints": 5000, "time": "3600s"}, {"basisPoints": 10000}]}
        self.assertEqual(200, self.one.curl("POST", "/v1/rollouts", {"rollout": rollout}).status)
        self.register(self.one, "new", actorTypeVersions={"Order": {"version": "2.0.0"}})
        self.incarnation = self.two.curl("GET", "/v1/silos/new?linearizable=true").json["silo"]["incarnation"]
        self.reports = 0

    def report(self, proxy=1, silo=None, status=200, **fields):
        self.reports += 1
        body = {"proxyId": proxy, "report": self.reports, "silos": [{"incarnation": self.incarnation, **(silo or {})}], **fields}
        answer = self.one.curl("POST", PATH, body)
        self.assertEqual(status, answer.status, answer)

    def view(self):
        return self.two.curl("GET", f"{PATH}?incarnations={self.incarnation}").json

    def report_totals(self, ok, failed, **more):
        """Returns when the other tracker has the report too. It shows that by the term of a quiet move."""
        moves = [{"slot": 1, "targetTerm": str(self.reports + 1)}]
        self.report(silo={"totals": {"ok": ok, "failed": failed}, **more}, quietMoves=moves)
        until(lambda: self.view().get("quietMoves") == moves)

    def counts(self, calls, failed, own=None):
        own = [{"actorType": "Order", "version": "2.0.0", "ok": own[0], "failed": own[1]}] if own else []
        self.heartbeat(self.two, "new", calls=own)
        rows = self.two.curl("GET", "/v1/actor-types/Order/rollout").json["progress"]["comparisons"]
        self.assertEqual((calls, failed), tuple(int(rows[0].get("target", {}).get(key, 0)) for key in ("calls", "failed")))

    def test_a_call_counts_once_whoever_reports_it_and_whoever_is_first(self):
        self.report_totals(1000, 0)  # from before the tracker knew this proxy
        self.report_totals(1100, 1)
        self.report_totals(1100, 1)
        self.counts(101, 1)
        self.counts(101, 1, own=(100, 1))
        self.counts(151, 1, own=(50, 0))
        self.report_totals(1150, 1)
        self.counts(151, 1)
        self.report_totals(1160, 1)
        self.counts(161, 3, own=(8, 2))  # the silo sees failures that the proxy takes for successes

    def test_each_tracker_counts_an_unanswered_request_once_and_the_guard_does_not(self):
        def unanswered(tracker):
            return int(tracker.curl("GET", "/v1/silos/new").json["silo"].get("recentCalls", {}).get("unanswered", 0))

        self.report_totals(0, 0)
        for total in (30, 30, 45):
            self.report_totals(10, 0, unanswered=total)
        self.counts(10, 0)

        # The second tracker has published its counts when the first one shows the calls.
        until(lambda: self.one.curl("GET", "/v1/silos/new").json["silo"].get("recentCalls", {}).get("ok"))
        self.assertEqual([45, 45], [unanswered(self.one), unanswered(self.two)])

    def test_a_silo_is_starting_while_one_proxy_says_so(self):
        self.report(1, {"starting": True})
        self.report(2, {"routed": True})
        view = until(lambda: (view := self.view()).get("proxies") == 2 and view)
        self.assertTrue(view["silos"][0]["starting"])
        self.report(1, {"routed": True})
        until(lambda: "starting" not in self.view()["silos"][0])

    def test_a_move_is_quiet_and_a_silo_is_idle_only_if_all_proxies_say_so(self):
        moves = [{"slot": slot, "targetTerm": "7"} for slot in (1, 2, 3)]
        self.report(1, {"idle": True}, quietMoves=moves)
        self.report(2, {"routed": True}, quietMoves=[moves[0], moves[0], {"slot": 2, "targetTerm": "6"}])
        view = until(lambda: (view := self.view()).get("proxies") == 2 and view)
        self.assertEqual(([moves[0]], True, True), (view["quietMoves"], view["silos"][0]["routed"], view["silos"][0]["busy"]))
        self.report(2, leaving=True)
        self.report(1, {"idle": True}, quietMoves=moves)
        view = until(lambda: (view := self.view()).get("proxies") == 1 and view)
        self.assertEqual((moves, [{"incarnation": self.incarnation}]), (view["quietMoves"], view["silos"]))
        self.report(0, status=400)
        self.report(3, quietMoves=[{"slot": 1024}], status=400)


if __name__ == "__main__":
    harness.main()
