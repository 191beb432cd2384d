#!/usr/bin/python3
"""Requests that their callers leave: which of them count, and what the guard says about them."""

import collections
import contextlib
import os
import re
import shlex
import subprocess
import time
from pathlib import Path

import grpc

from imports import harness
from endpoints_case import USERS, EndpointsCase
from haproxy import Caller
from harness import PATIENCE_S, until

NO_ANSWER = [PATIENCE_S, None]
WARNING = "callers gave up on GET /poll, which the new build has never answered"


class HangsCase(EndpointsCase):
    def leave(self, users, path):
        """Each user waits for over a second, and then leaves. The user None sends no id."""
        with contextlib.ExitStack() as callers:
            for user in users:
                caller = callers.enter_context(Caller(self.port))
                caller.connection.request("GET", path, headers={"qvt-actor": user} if user else {})
            self.get(self.users["old"][0])  # so HAProxy has begun to time the requests
            time.sleep(1.3)
        return True

    def visit(self, build, path):
        for user in self.users[build]:
            self.assertEqual(build, self.get(user, path))

    def problems(self):
        self.heartbeat(self.server, "old")
        return {problem["kind"].removeprefix("PROBLEM_KIND_"): problem["text"]
                for problem in self.server.curl("GET", "/v1/status").json.get("problems", [])}

    def recent_calls(self):
        self.heartbeat(self.server, "old")
        counts = self.server.curl("GET", "/v1/silos/old").json["silo"].get("recentCalls", {})
        return collections.Counter({name: int(count) for name, count in counts.items()})


class Hangs(HangsCase):
    def failing_endpoints(self):
        """A last endpoint shows that the tracker has all earlier votes."""
        self.visit("new", "/end")
        until(lambda: self.votes("GET /end", "target"))
        return {name for side in ("current", "target") for name, votes in self.table(side).items() if votes.get("failed")}

    def test_a_finding_says_that_callers_gave_up_and_its_advice_works(self):
        self.start(endpoints=["GET /old/*"])
        self.release()
        self.visit("old", "/orders/1")
        self.new["/orders/2"] = NO_ANSWER
        self.until_stopped("ROLLED_BACK", lambda: self.leave(self.users["new"], "/orders/2"))

        status = self.ctl("rollout", "status", "Order")
        self.assertRegex(status, r"finding +GET /orders/\* hung until the caller gave up for \d+ of \d+ users")
        self.assertRegex(status, r"(?m)^GET /orders/\* .* \d+ hung  ")

        self.ctl(*shlex.split(re.search(r"advice .*`qvtctl (.*)`", status)[1]))
        self.ctl("rollout", "start", "Order", "new")
        self.assertCountEqual(["GET /old/*", "GET /orders/*"], self.status()["rollout"]["tolerate"]["endpoints"])

        self.find_users()
        until(lambda: set(self.places(self.users["new"]).values()) == {"new"} and self.votes("GET /", "target"))

        # The proxy may have reported the last hangs of the first rollout after the second one began.
        self.beat()
        earlier_hangs = self.compared("target")[1]
        self.leave(self.users["new"], "/orders/2")
        self.assertEqual(set(), self.failing_endpoints())
        self.assertEqual(earlier_hangs, self.compared("target")[1])

    def test_a_finding_says_that_callers_gave_up_even_if_they_have_no_ids(self):
        self.start()
        self.release()
        self.visit("old", "/pay")
        self.new["/pay"] = NO_ANSWER
        self.until_stopped("ROLLED_BACK", lambda: self.leave([None] * 60, "/pay"))

        status = self.ctl("rollout", "status", "Order")
        self.assertIn("Requests hung until their callers gave up, most often at GET /pay", status)
        self.assertIn("--tolerate-endpoint 'GET /pay'", status)

    def test_left_polls_of_both_builds_count_as_nothing(self):
        self.start()
        self.release()
        self.old["/poll"] = self.new["/poll"] = NO_ANSWER
        self.leave(self.users["old"], "/poll")
        self.leave(self.users["new"], "/poll")

        self.assertEqual(set(), self.failing_endpoints())
        self.assertEqual((0, 0), (self.compared("current")[1], self.compared("target")[1]))
        self.assertEqual([], self.progress("unansweredEndpoints"))

    def test_a_new_endpoint_without_an_answer_gets_one_warning_and_no_verdict(self):
        self.start()
        self.release()
        log = Path(self.folder, "release.log")
        release = subprocess.Popen([harness.QVTCTL, "release", "Order", "new", "--start=true", "--stop=true"],
                                   stdout=subprocess.DEVNULL, stderr=self.enterContext(log.open("w")),
                                   env={**os.environ, "QVT_ENDPOINTS": self.server.grpc})
        self.addCleanup(release.wait)
        self.addCleanup(release.kill)

        self.visit("new", "/")
        self.new["/poll"] = NO_ANSWER
        self.leave(self.users["new"], "/poll")
        self.router.until_says(WARNING)
        until(lambda: WARNING in log.read_text())
        self.assertIn(WARNING, self.ctl("rollout", "status", "Order"))

        self.leave(self.users["new"], "/poll")
        self.assertEqual(set(), self.failing_endpoints())
        self.assertEqual(1, log.read_text().count(WARNING))

        del self.new["/poll"]
        self.visit("new", "/poll")
        until(lambda: self.progress("unansweredEndpoints") == [])
        self.assertIsNone(release.poll())

    def test_the_tracker_refuses_a_report_with_a_bad_name_or_too_many_names(self):
        stub = self.serve().stub()
        for fields in ({"hung_calls": 1, "hung_endpoint": "GET /\x1b"}, {"unanswered_endpoints": ["GET /\n"]},
                       {"unanswered_endpoints": ["GET /"] * 9}, {"given_up_endpoint": "GET /\n"}):
            with self.subTest(fields), self.assertRaises(grpc.RpcError) as refusal:
                stub.ReportProxy(harness.messages().ReportProxyRequest(actor_type="Order", proxy_id=1, report=1, **fields))
            self.assertEqual(grpc.StatusCode.INVALID_ARGUMENT, refusal.exception.code())


class ServingCase(HangsCase):
    """One build serves, and no rollout is open."""

    def start(self, **tolerate):
        super().start(**tolerate)
        self.users = {"old": USERS[:30]}
        self.visit("old", "/cart")

    def serve_some_and_hang(self, path):
        """Three requests get a quick answer, and the users of 30 others give up."""
        self.old.pop(path, None)
        for user in USERS[:3]:
            self.get(user, path)

        self.old[path] = NO_ANSWER
        self.leave(self.users["old"], path)


class BetweenRollouts(ServingCase):
    def test_hangs_that_have_become_usual_count_as_unanswered_until_their_endpoint_is_tolerated(self):
        self.start()
        until(lambda: self.serve_some_and_hang("/cart") or self.recent_calls()["unanswered"] >= 30)
        self.assertRegex(self.ctl("silo", "get", "old"), r"unanswered +\d+ more")

        # The first hangs count as failed calls, so these good calls keep the build from failing most of them.
        for _ in range(3):
            self.visit("old", "/")
        warning = until(lambda: self.problems().get("CURRENT_BUILD_LOSES_CALLS"))
        self.assertRegex(warning, r"unanswered: \d+.*GET /cart\. If this endpoint is a long poll, see --tolerate-endpoint")

        def is_ignored():
            before = self.recent_calls()
            self.serve_some_and_hang("/cart")
            self.visit("old", "/")
            after = until(lambda: (calls := self.recent_calls())["ok"] >= before["ok"] + 33 and calls)
            return after["failed"] + after["unanswered"] <= before["failed"] + before["unanswered"]

        self.ctl("policy", "update", "Order", "--tolerate-endpoint", "GET /cart")
        until(is_ignored)


class Incidents(ServingCase):
    """Each scene outlasts the minute for which the tracker remembers a call."""

    def watch(self, act, seconds):
        """Repeats the act, and returns the kinds of the problems after each time."""
        looks, ends_s = [], time.monotonic() + seconds
        while time.monotonic() < ends_s:
            act()
            looks.append(set(self.problems()))
        return looks

    def test_the_status_names_lasting_hangs_until_they_end(self):
        self.start()
        self.watch(lambda: self.serve_some_and_hang("/cart"), 10)
        for kinds in self.watch(lambda: self.serve_some_and_hang("/cart"), 70):
            self.assertIn(kinds, ({"CURRENT_BUILD_FAILS"}, {"CURRENT_BUILD_LOSES_CALLS"}))

        del self.old["/cart"]
        self.assertEqual(set(), self.watch(lambda: self.visit("old", "/cart") or time.sleep(1), 65)[-1])

    def test_long_polls_leave_the_status_clean(self):
        self.start(endpoints=["GET /news"])
        self.old["/poll"] = NO_ANSWER

        def poll():
            self.leave(self.users["old"], "/poll")
            self.serve_some_and_hang("/news")

        self.assertEqual(set(), set().union(*self.watch(poll, 70)))
        self.assertEqual({"ok"}, set(self.recent_calls()))


if __name__ == "__main__":
    harness.main()
