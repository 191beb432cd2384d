#!/usr/bin/python3
"""The guard behind proxies that pin users, or that have testers."""

import collections
import json

from imports import harness
from guard_case import GuardCase
from haproxy import Browser
from harness import until
from redis_harness import RedisServer

PROXIES = "/v1/actor-types/Order/proxies"


class Reports(GuardCase):
    def begin(self, steps, pins=True, **more):
        self.server = self.serve(**more)
        self.pins, self.reports, self.silos = pins, 0, {}
        self.ctl("policy", "set", "Order", "--steps", steps)
        self.deploy("old")
        until(lambda: self.server.curl("GET", "/v1/services").json["services"])
        self.report("old")

    def report(self, silo_id, placed=0, own=(0, 0), more=None, **sums):
        """Adds pairs of good and failed calls to the proxy's sums. Then the silo sends a heartbeat."""
        silo = self.silos.setdefault(silo_id, self.server.curl("GET", f"/v1/silos/{silo_id}").json["silo"])
        calls = silo.setdefault("calls", {"incarnation": silo["incarnation"], "placed": 0, "busySlots": 500})
        calls.update(placed=calls["placed"] + placed)
        for name, (ok, failed) in sums.items():
            calls.setdefault(name, collections.Counter()).update(ok=ok, failed=failed)
        self.reports += 1
        body = {"proxyId": 1, "report": self.reports, "pins": self.pins, "silos": [it["calls"] for it in self.silos.values()]}
        self.assertEqual(200, self.server.curl("POST", PROXIES, body | (more or {})).status)
        self.heartbeat(self.server, silo_id, calls=[{"actorType": "Order", "version": "1.0.0", "ok": own[0], "failed": own[1]}])

    def until_waits_for(self, words):
        until(lambda: words in self.progress("waitsFor"), what=words)

    def test_without_newcomers_the_target_is_not_silent(self):
        self.begin("50%:approval,100%:1s")
        self.report("old", placed=9000, totals=(90000, 0))
        self.deploy("new")
        self.report("old", totals=(5000, 0), earlierUsers=(5000, 0))
        self.until_waits_for("approv")
        self.report("new")
        self.assertRegex(self.ctl("rollout", "status", "Order"), "share of newcomers +none came")
        self.ctl("rollout", "approve", "Order")
        until(lambda: self.status()["rollout"].get("step") == 1)
        self.until_waits_for("silent")  # no proxy has reported on the target in this step
        self.report("new")
        self.assertTrue(self.until_state("COMPLETED")["nothingCompared"])

    def test_a_target_that_misses_its_newcomers_is_silent(self):
        self.begin("50%:approval,100%")
        self.deploy("new")
        self.report("new")
        self.report("old", placed=200, totals=(200, 0))
        self.until_waits_for("silent")

    def test_another_tracker_shows_both_shares_and_does_not_blame_the_logins(self):
        redis = self.enterContext(RedisServer())
        self.begin("100%:approval", store=redis.url)
        other = self.serve(store=redis.url)
        self.report("old", placed=1000, totals=(99800, 200))
        self.deploy("new")
        self.report("old", earlierUsers=(2900, 100), own=(2900, 100))
        self.report("new", placed=500, totals=(900, 100), own=(900, 100))
        self.assertRegex(self.server.curl("GET", "/metrics").body, r'(?m)^qvt_actor_calls_total.*"old".* 103000$')
        self.server = other
        until(lambda: self.progress("calledBasisPoints") == 2500)
        self.assertRegex(self.ctl("rollout", "status", "Order"), r"share of newcomers +100%\nshare of requests +25%")
        self.until_waits_for("approv")

    def test_a_second_tracker_goes_on_with_the_wait_for_earlier_users(self):
        redis = self.enterContext(RedisServer())
        self.begin("100%:1s", store=redis.url)
        self.silos["old"]["calls"].update(takesPins=True, pinIdle="1s")
        self.report("old")
        self.deploy("new")
        saves = {"endpoint": "POST /save", "calls": 9, "votes": [{"slot": n, "kind": "VOTE_KIND_GOOD"} for n in range(9)]}
        votes = {"votedRollout": self.status()["rollout"]["number"], "earlierEndpoints": [saves]}
        until(lambda: self.report("new", more=votes) or float(self.status()["rollout"]["stepState"]["time"][:-1]) > 4)

        self.server.kill()
        self.server = self.serve(store=redis.url)
        until(lambda: self.report("new") or "POST /save" in self.progress("waitsFor"))
        self.assertRegex(self.progress("waitsFor"), r"at most 17([0-8]\d|9[0-7]) s more")

    def test_failures_of_earlier_users_do_not_excuse_a_bad_target(self):
        self.begin("50%:1h,100%")
        self.report("old", placed=10, totals=(500, 500))
        self.deploy("new")
        self.report("old", placed=50, totals=(150, 0), earlierUsers=(500, 500), own=(650, 500))
        self.report("new", placed=50, totals=(110, 40))
        self.assertEqual((150, 0), self.compared("current"))
        self.until_waits_for("fresh")

    def test_a_silo_that_counts_its_testers_gives_them_no_vote(self):
        self.begin("50%:1h,100%", pins=False)
        self.deploy("new")
        self.report("new", own=(10, 30))
        self.report("new", totals=(10, 0), uncompared=(0, 60))
        self.report("new", own=(0, 30))
        self.assertEqual(((10, 0), None), (self.compared("target"), self.progress("pins")))

    def test_without_testers_the_failures_that_only_the_silo_sees_count(self):
        self.begin("50%:1h,100%", pins=False)
        self.deploy("new")
        self.report("new", own=(7, 3))
        until(lambda: self.report("new") or self.compared("target") == (10, 3))


class Haproxy(GuardCase):
    def test_advance_completes_a_release_while_all_users_stay_on_the_old_build(self):
        self.begin(flags=["--pin"])
        self.ctl("policy", "set", "Order", "--steps=50%:2s,100%:2s")
        self.deploy("old", address="127.0.0.1", port=self.service("old").port)
        self.route().until_says("silos 1,")
        users = [Browser(self.port) for _ in range(40)]

        def click(*silo_ids):
            self.assertEqual({"old"}, {user.get() for user in users})
            for silo_id in silo_ids:
                self.heartbeat(self.server, silo_id)

        click("old")
        self.deploy("new", address="127.0.0.1", port=self.service("new").port)
        until(lambda: click("old", "new") or self.progress("wait") == "ROLLOUT_WAIT_EARLIER_USERS")
        self.ctl("rollout", "advance", "Order")
        self.assertEqual(["GET /"], self.until_state("COMPLETED")["unseenEndpoints"])
        click()

    def test_only_newcomers_are_compared_and_their_failures_stop_the_build(self):
        self.begin(flags=["--pin"])
        self.ctl("policy", "set", "Order", "--steps=50%:1h,100%")
        self.deploy("old", address="127.0.0.1", port=self.service("old").port)
        router = self.route()
        router.until_says("silos 1,")
        earlier = Browser(self.port)
        earlier.get("/fail")  # no heartbeat takes this call before the rollout
        self.deploy("new", address="127.0.0.1", port=self.service("new").port)
        router.until_says("silos 2,")

        def beat():
            for silo_id in ("new", "old"):  # so the old silo has each report that the new one has
                self.heartbeat(self.server, silo_id)

        self.assertEqual({500}, {earlier.get("/fail") for _ in range(50)})
        until(lambda: beat() or Browser(self.port).get() and self.compared("target")[0] > 0)
        progress = json.loads(self.ctl("rollout", "status", "Order", "-o", "json"))["progress"]
        self.assertGreater(progress["newcomerBasisPoints"], progress["calledBasisPoints"])
        self.assertEqual(0, self.compared("current")[1])

        def is_stopped():
            for newcomer in (Browser(self.port) for _ in range(10)):
                newcomer.get("/fail" if newcomer.get() == "new" else "/")
            beat()
            return self.status()["rollout"]["state"].endswith("ROLLED_BACK")

        until(is_stopped)


if __name__ == "__main__":
    harness.main()
