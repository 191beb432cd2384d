#!/usr/bin/python3
"""How qvtctl, the problems and the metrics tell of endpoints. The tests send the reports of proxies and silos."""

import json
import re
import subprocess

from imports import harness
from apply_case import ApplyCase
from exit_codes import FROZEN, ROLLED_BACK
from harness import qvtctl

ODD = 'GET /a"\'\\%s%n<script>{{.}}'


def votes(endpoint, count, kind="GOOD", status=0, target=False):
    ballots = [{"slot": 512 * target + slot, "kind": f"VOTE_KIND_{kind}", "status": status} for slot in range(count)]
    return {"endpoint": endpoint, "calls": count, "target": target, "votes": ballots}


class Users(ApplyCase):
    def setUp(self):
        super().setUp()
        self.reports = 0
        self.run_ok("policy", "set", "shop", "--steps", "50%:1h,100%:1h", "--tolerate-endpoint", "/gone")
        for build in "old", "new":
            self.run_ok("silo", "register", build, "--address", f"{build}:1", "--service", "shop", "--build", build)
        self.report_until("GET /home", votes("GET /home", 100), votes("GET /home", 100, target=True))

    def status(self, *flags):
        return self.run_ok("rollout", "status", "shop", *flags)

    def report_until(self, text, *endpoints):
        def is_shown():
            self.reports += 1
            silos = [{"incarnation": silo["incarnation"]} for silo in self.server.curl("GET", "/v1/silos").json["silos"]]
            body = {"proxyId": 1, "report": self.reports, "silos": silos, "votedRollout": 1, "endpoints": endpoints}
            answer = self.server.curl("POST", "/v1/actor-types/shop/proxies", body)
            self.assertEqual(200, answer.status, answer.body)
            return text in self.status()
        harness.until(is_shown, what=text)

    def labels(self):
        page = self.server.curl("GET", "/metrics").body
        subprocess.run(["promtool", "check", "metrics"], input=page, text=True, check=True)
        return {name: json.loads(value) for name, value in re.findall(r',(finding|question)=("(?:\\.|[^"\\])*")', page)}

    def assert_told(self, code, sentence):
        result, out, error = qvtctl("rollout", "wait", "shop", "new", server=self.server)
        self.assertEqual(code, result)
        self.assertIn(sentence, error)
        self.assertRegex(out, f"\nfinding +{re.escape(sentence)}\n")
        self.assertRegex(self.run_ok("rollout", "status", "1"), f"ROLLOUT_.* {re.escape(sentence)}\n")
        self.assertIn(f"({sentence})", self.run_ok("status"))
        self.assertEqual(sentence, self.labels()["finding"])

    def test_each_output_has_the_sentence_of_a_rollback(self):
        self.report_until("ROLLED_BACK", votes(ODD, 60), votes(ODD, 7, "FAILED", 500, target=True))
        self.assert_told(ROLLED_BACK, f"{ODD} answered 500 for 7 of 7 users, against 0 of 60")
        self.assertRegex(self.status(), f"ENDPOINT +OLD +NEW +NOTE\n{re.escape(ODD)} +60 users +7 users, 7 failed")
        self.assertNotRegex(self.status() + self.run_ok("status"), "actors|calls|7 requests|may be meant")
        self.assertNotIn("question", self.labels())
        self.assertIn("\nEach row counts one answer of each user, usually the first. More users may", self.status())

    def assert_rejection_shows(self, *flags):
        qvtctl("rollout", "reject", "shop", "new", "--why", "wrong prices", *flags, server=self.server, check=True)
        self.assertIn("was rolled back (rejected by an operator: wrong prices)", self.run_ok("status"))
        self.assertRegex(self.run_ok("audit"), "(?s)ROLLED_BACK .* answered 500 .*BUILD_REJECTED .* wrong prices")

        _, _, notice = qvtctl("rollout", "reject", "shop", "new", "--why", "again", *flags, server=self.server)
        self.assertIn("nothing was left to do", notice)

    def is_absolute(self):
        return json.loads(self.status("-o", "json"))["rollout"].get("absolute", False)

    def test_a_rejection_replaces_the_cause_of_the_guard(self):
        self.report_until("ROLLED_BACK", votes(ODD, 60), votes(ODD, 7, "FAILED", 500, target=True))
        self.assert_rejection_shows()
        self.assertTrue(self.is_absolute())

    def test_a_gradual_rejection_replaces_the_cause_of_the_guard(self):
        self.report_until("ROLLED_BACK", votes(ODD, 60), votes(ODD, 7, "FAILED", 500, target=True))
        self.assert_rejection_shows("--gradually")
        self.assertFalse(self.is_absolute())

    def test_a_rejection_without_old_silos_replaces_the_cause_of_the_guard(self):
        self.report_until("ROLLED_BACK", votes(ODD, 60), votes(ODD, 7, "FAILED", 500, target=True))
        self.run_ok("silo", "unregister", "old")
        self.assert_rejection_shows()
        self.assertFalse(self.is_absolute())

    def test_a_question_has_both_answers_until_it_is_accepted(self):
        self.report_until("FROZEN", votes(ODD, 60), votes(ODD, 7, "REFUSED", 404, target=True))
        sentence = f"{ODD} answered 404 for 7 of 7 users, against 0 of 60"
        self.assert_told(FROZEN, sentence)
        self.assertEqual("true", self.labels()["question"])
        for text in self.status(), self.run_ok("status"):
            for part in "may be meant", "rollout resume shop", "rollout rollback shop":
                self.assertIn(part, text)
            self.assertNotRegex(text, "actors|calls")
        qvtctl(*re.search("`qvtctl (rollout resume.*?)`", self.run_ok("status"))[1].split(), "--endpoint", self.server.grpc)
        self.assertRegex(self.status(), f"\naccepted +{re.escape(sentence)}\n")
        self.assertNotRegex(self.status(), "\nfinding|may be meant")
        self.assertEqual({}, self.labels())

    def test_each_output_shows_that_a_question_has_taken_the_share(self):
        self.report_until("FROZEN", votes(ODD, 60), votes(ODD, 7, "REFUSED", 404, target=True))
        for text in self.status(), self.run_ok("rollout", "list"):
            self.assertRegex(text, "FROZEN +1/2 +0%")
        self.assertIn('100% of the users of "shop" belong to build old', self.run_ok("status"))
        self.assertRegex(self.server.curl("GET", "/metrics").body, r"\nqvt_rollout_share.* 0\n")

        self.run_ok("silo", "unregister", "old")
        for text in self.status(), self.run_ok("rollout", "list"):
            self.assertRegex(text, "FROZEN +1/2 +100%")

    def test_the_table_is_short_and_the_result_names_what_was_not_seen(self):
        names = ["GET /gone", "GET /rare", "GET /a", "GET /b", "GET /c", ODD]
        self.report_until("and 2 more", *(votes(name, 60) for name in names), votes("GET /rare", 1, target=True))
        self.assertRegex(self.status("-o", "wide"), "GET /gone +60 users +- +tolerated\n")
        self.assertRegex(self.status("-o", "wide"), "GET /rare +60 users +1 user +few votes\n")
        for _ in range(2):
            self.server.curl("POST", "/v1/actor-types/shop/rollout", {"action": "ROLLOUT_ACTION_ADVANCE"})
        result = self.run_ok("rollout", "wait", "shop", "new")
        self.assertIn(f"{ODD} was busy on the old build, but had no requests on the new one", result)
        self.assertIn("GET /rare was busy on the old build, but had too few users on the new one before 100%", result)
        self.assertNotIn("GET /home was", result)


class Actors(ApplyCase):
    def setUp(self):
        super().setUp()
        self.run_ok("policy", "set", "shop", "--steps", "50%:1h,100%:1h")
        for build in "old", "new":
            self.run_ok("silo", "register", build, "--address", f"{build}:1", "--service", "shop", "--build", build,
                        "--type", "Order=1.0.0")

    def report(self, silo_id, **counts):
        calls = [{"actorType": "Order", "version": "1.0.0", **counts}]
        self.assertEqual(200, self.server.curl("POST", f"/v1/silos/{silo_id}/heartbeat", {"calls": calls}).status)

    def test_a_method_that_only_explains_the_sums_stands_beside_them(self):
        def is_stopped():
            self.report("old", ok=1000, methods=[votes("Pay", 60)])
            self.report("new", ok=700, failed=300, methods=[{**votes("Pay", 4, "FAILED"), "calls": 300, "failed": 300}])
            return "ROLLED_BACK" in self.run_ok("rollout", "status", "shop")
        harness.until(is_stopped)
        self.assertRegex(self.run_ok("rollout", "status", "shop"), r"(?s)000 calls, \d+00 failed.*\nfinding +Order.Pay ")
        self.assertRegex(self.run_ok("rollout", "status", "shop"),
                         r"(?s)\nfinding +Order.Pay failed for 4 of 4 actors at least once, against 0 of 60\n"
                         r".*\nEach row counts one answer of each actor, usually the first")
        self.assertRegex(self.run_ok("status"), r'\(Order.Pay .*; 30% of its calls of "Order" failed')

    def test_the_result_names_a_type_without_calls(self):
        self.report("old", ok=1000)
        for _ in range(2):
            _, _, warnings = qvtctl("rollout", "advance", "shop", server=self.server)
        self.assertIn("Order was busy", warnings)
        self.assertIn("Order was busy on the old build, but had no calls", self.run_ok("rollout", "wait", "shop", "new"))


if __name__ == "__main__":
    harness.main()
