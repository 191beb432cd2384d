#!/usr/bin/python3
"""What trackers make of the votes in reports and heartbeats."""

from imports import harness
from redis_harness import RedisServer, until
from votes_case import PAY_FAILS, TYPE, VotesCase, both, step, votes


class TestVotes(VotesCase):
    def test_a_finding_rolls_a_paused_rollout_back_and_names_the_endpoint(self):
        self.begin()
        self.control("PAUSE")
        self.report(both("GET /") + both("POST /pay", 500))
        rollout = self.until_state("ROLLED_BACK")
        self.assertEqual(PAY_FAILS, rollout["decision"]["votes"]["text"])
        self.assertEqual({"calls": "7", "failed": "7"}, rollout["decision"]["target"])
        self.assertEqual(["POST /pay", "GET /"], [row["endpoint"] for row in rollout["endpoints"]])
        self.assertTrue(rollout["proxied"])
        self.assertIn(PAY_FAILS, [entry.get("why") for entry in self.ask("GET", "/v1/audit")["entries"]])
        self.assertNotIn("GET /", self.server.curl("GET", "/v1/audit").body)
        until(lambda: PAY_FAILS in self.server.log())

    def test_resume_answers_one_question_for_the_whole_rollout(self):
        self.begin()
        self.report(both("GET /") + both("GET /gone", 404))
        self.until_state("FROZEN")
        self.assertRegex(self.progress()["waitsFor"], "because GET /gone answered 404 .* if the change is meant")
        self.control("RESUME")
        self.assertEqual(["GET /gone"], [found["endpoint"] for found in self.control("ADVANCE")["acceptedFindings"]])
        self.report(both("GET /") + both("GET /gone", 404))
        self.assert_runs_on()
        self.report(both("GET /lost", 404))
        self.assertEqual("GET /lost", self.until_state("FROZEN")["decision"]["votes"]["endpoint"])
        self.report(both("POST /pay", 500))
        self.assertEqual(PAY_FAILS, self.until_state("ROLLED_BACK")["decision"]["votes"]["text"])

    def slots_of_new_build(self):
        [service] = self.ask("GET", "/v1/services")["services"]
        return next(build.get("slots", 0) for build in service["builds"] if build["buildId"] == "new")

    def test_a_question_takes_the_share_until_the_rollout_is_resumed(self):
        self.begin()
        self.report(both("GET /") + both("GET /gone", 404))
        self.until_state("FROZEN")
        self.assertEqual(0, self.slots_of_new_build())
        self.control("RESUME")
        self.assertEqual(256, self.slots_of_new_build())

    def test_the_share_stays_if_the_policy_forbids_rollbacks(self):
        self.begin(onBadVersion="BAD_VERSION_ACTION_FREEZE")
        self.report(both("GET /") + both("GET /gone", 404))
        self.until_state("FROZEN")
        self.assertEqual(256, self.slots_of_new_build())

    def test_the_share_of_a_one_way_rollout_stays(self):
        self.begin()
        rollout = {"actorTypes": [{"actorType": "Order"}], "targetVersion": "new", "oneWay": True}
        self.ask("POST", "/v1/rollouts", {"rollout": rollout})
        self.report(both("GET /") + both("GET /gone", 404))
        self.assertTrue(self.until_state("FROZEN")["oneWay"])
        self.assertEqual(256, self.slots_of_new_build())

    def test_the_regression_of_one_user_moves_nobody(self):
        self.begin()
        regression = {"slot": 500, "kind": "VOTE_KIND_FAILED", "status": 500}
        self.report([votes("POST /pay", 60), votes("POST /pay", 1, 500, first=500, target=True, regression=regression)])
        self.assertTrue(self.until_state("FROZEN")["decision"]["votes"]["question"])
        self.assertEqual(256, self.slots_of_new_build())

    def test_the_sums_roll_back_a_rollout_that_asks(self):
        self.begin()
        self.report(both("GET /") + both("GET /gone", 404) + both("POST /pay", 500, users=3))
        self.until_state("FROZEN")
        decision = self.until_state("ROLLED_BACK", lambda: self.beat_both(failed=100))["decision"]
        self.assertEqual(("VERDICT_FAILS_MORE", "POST /pay"), (decision["verdict"], decision["votes"]["endpoint"]))

    def test_failures_that_were_accepted_by_one_rule_do_not_come_back_by_the_other(self):
        self.begin(onBadVersion="BAD_VERSION_ACTION_FREEZE")
        self.until_state("FROZEN", lambda: self.beat_both(failed=100))
        self.control("RESUME")
        self.report(both("GET /") + both("POST /pay", 500))
        self.assert_runs_on()
        self.control("ADVANCE")
        self.report(both("GET /") + both("POST /pay", 500))
        self.until_state("FROZEN")
        self.control("RESUME")
        self.beat_both(failed=100)
        self.assert_runs_on()

    def test_votes_stop_nothing_at_0_percent_or_for_another_rollout(self):
        self.begin([step(0, approval=True), step(50), step(100)])
        self.report(both("POST /pay", 500))
        self.control("ADVANCE")
        self.report(both("POST /pay", 500), votedRollout=2)
        self.assert_runs_on()
        self.assertEqual(1, len(self.progress()["endpoints"]))

    def step_state(self):
        return self.ask("GET", f"{TYPE}/rollout")["rollout"]["stepState"]

    def test_at_100_percent_a_control_at_another_tracker_confirms_the_votes(self):
        redis = self.use(RedisServer())
        self.begin([step(100)], redis.url, onBadVersion="BAD_VERSION_ACTION_FREEZE")
        control, target = both("POST /pay", 500)
        self.report([control, target])
        until(lambda: self.step_state().get("controlBasisPoints") == 5000)
        self.assertEqual("fresh requests: so far, " + PAY_FAILS, self.progress()["waitsFor"])
        self.assertEqual("LAST_STEP", self.stage())

        first, second = self.server, self.start(store=redis.url)

        def vote():
            self.server = second
            self.report([control], proxyId=2)
            self.server = first
            self.report([target])

        until(lambda: vote() or "controlRound" in self.step_state())
        self.assertEqual(PAY_FAILS, self.until_state("FROZEN", vote)["decision"]["votes"]["text"])
        self.assertEqual("LAST_STEP", self.stage())

        self.control("RESUME")
        until(lambda: "controlBasisPoints" not in self.step_state())
        self.assert_runs_on()

    def test_a_suspicion_of_votes_outlasts_a_restart_until_good_votes_clear_it(self):
        self.begin([step(100, "2s")], self.sqlite())
        self.report(both("POST /pay", 500))
        until(lambda: "voteSuspicion" in self.step_state())
        self.server.restart(crash=True)
        until(lambda: self.beat_both() or self.progress()["waitsFor"] == "fresh requests: so far, " + PAY_FAILS)

        self.report(both("POST /pay"))
        self.until_state("COMPLETED")

    def test_a_fix_is_not_stopped_while_the_current_build_fails_more(self):
        self.begin()
        self.report([votes("GET /", 60, 500), votes("GET /", 60, target=True)] + both("POST /pay", 500))
        until(lambda: self.progress()["waitsFor"] == "fresh requests: so far, " + PAY_FAILS)
        until(lambda: self.beat("old", 10, 90) and self.beat("new", 99, 1) and "time" in self.progress()["waitsFor"])

    def test_tolerated_and_excused_calls_are_not_compared(self):
        self.begin(tolerate={"endpoints": ["/pay", "Export"]})
        self.assertEqual(["/pay", "Export"], self.report(both("POST /pay", 500))["toleratedEndpoints"])
        self.assertTrue(self.until_row("POST /pay")["tolerated"])
        new = self.beat("new", 10, 30, methods=[votes("Export", 30, 500, failed=30)])["incarnation"]
        self.report([], silos=[{"incarnation": new, "totals": {"ok": 5}, "excused": {"failed": 50}}])
        self.beat("new", 5, 50)
        self.assert_runs_on()
        self.assertEqual({"calls": "15"}, self.progress()["comparisons"][0]["target"])
        self.assertNotIn("pins", self.progress())
        self.assertRegex(self.server.curl("GET", "/metrics").body, r'(?m)^qvt_actor_calls_total.*"new".* 95$')

    def test_the_times_of_a_new_method_are_not_compared(self):
        self.begin([step(50, "0s"), step(100)], requireComparison=True)
        self.beat("old", 1)  # these calls may be from before the step, so their times do not count
        self.beat("old", 300, latencyBuckets=[300], methods=[votes("Get", 60)])
        self.beat("new", 1)
        slow = [0] * 10 + [50]
        self.beat("new", 50, latencyBuckets=slow, methods=[votes("Export", 50, latencyBuckets=slow)])
        self.beat("new", 50, latencyBuckets=slow, methods=[votes("Get", 50, latencyBuckets=slow)])
        self.assertEqual({"calls": "101", "slow": "50"}, self.progress()["comparisons"][0]["target"])

    def test_the_wait_for_votes_outlasts_a_restart(self):
        self.begin([step(50, "0s"), step(100)], self.sqlite(), requireComparison=True)
        self.report(both("GET /", users=15) + both("POST /pay", users=14))
        until(lambda: self.ask("GET", f"{TYPE}/rollout")["rollout"]["endpoints"])
        self.server.restart(crash=True)
        self.report(both("GET /", users=15))
        until(lambda: self.beat_both() or self.progress()["wait"] == "ROLLOUT_WAIT_VOTES")
        self.assertRegex(self.progress()["waitsFor"], "^users, for at most 30 min.*: POST /pay$")
        self.report(both("POST /pay", users=15))
        until(lambda: self.ask("GET", f"{TYPE}/rollout")["rollout"].get("step") == 1)

    def test_the_result_says_what_was_not_seen(self):
        self.begin([step(50), step(100)])
        self.report(both("GET /", users=15) + both("POST /pay", users=0))
        self.beat_both()
        self.control("ADVANCE")
        rollout = self.control("ADVANCE")
        self.assertEqual((["POST /pay"], []), (rollout["unseenEndpoints"], rollout["unseenTypes"]))
        self.begin([step(100, "0s")], calls=10)
        self.assertEqual(["Order"], self.until_state("COMPLETED")["unseenTypes"])

    def test_bad_input_is_refused_but_costs_no_lease(self):
        self.begin()
        bad = [votes("", 1), votes("a\nb", 1), votes("x" * 121, 1), votes("a", 129), votes("a", 1, first=1024)]
        for entry in bad:
            self.assertIn("endpoints[2].", self.report(both("POST /pay", 500) + [entry], 400)["message"])
        self.assertIn("at most 130", self.report([votes("a", 0)] * 131, 400)["message"])
        self.assertTrue(self.beat("new", 1, methods=bad)["wantsVotes"])
        self.assert_runs_on()
        for names in (["a", ""], ["a"] * 65):
            error = self.ask("PUT", "/v1/policy", {"policy": {"rollout": {"tolerate": {"endpoints": names}}}}, 400)
            self.assertIn(f"policy.rollout.tolerate.endpoints[{len(names) - 1}]", error["message"])

    def test_two_trackers_join_the_votes_of_silos_and_count_each_slot_once(self):
        redis = self.use(RedisServer())
        self.begin(store=redis.url)
        self.beat("old", 60, methods=[votes("Pay", 60)])
        self.beat("new", 4, methods=[votes("Pay", 4, 500)])
        first, self.server = self.server, self.start(store=redis.url)
        self.until_row("Order.Pay")
        self.beat("new", 4, methods=[votes("Pay", 4, 500, first=3)])
        self.server = first
        until(lambda: "so far, Order.Pay" in self.progress()["waitsFor"])
        rollout = self.until_state("ROLLED_BACK", self.beat_both)
        self.assertIn("7 of 7 actors, against 0 of 60", rollout["decision"]["votes"]["text"])
        self.assertNotIn("proxied", rollout)

    def test_two_trackers_join_the_first_times_in_the_row_of_the_method(self):
        redis = self.use(RedisServer())
        self.begin([step(50, "0s"), step(100)], redis.url, requireComparison=True)
        self.beat_first_answers("old", 60, 320)

        self.server = self.start(store=redis.url)
        self.until_row("Order.Get")
        rollout = self.until_state("ROLLED_BACK", lambda: self.beat("old") and self.beat_first_answers("new", 20, 640))
        self.assertEqual("First answers of Order.Get took 640 ms or more for 20 of 20 actors, against 0 of 60",
                         rollout["decision"]["votes"]["text"])
        [row] = rollout["endpoints"]
        self.assertEqual((True, 20, 320), (row["firstAnswers"], row["target"]["slow"], row["current"]["medianMs"]))


if __name__ == "__main__":
    harness.main()
