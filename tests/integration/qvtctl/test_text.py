#!/usr/bin/python3
"""What others send reaches the terminal as plain text, long texts stay readable, and a value that was given counts."""

import json

from imports import harness
from exit_codes import DONE, REFUSED, USAGE
from harness import qvtctl
from qvtctl_case import QvtctlTestCase

ESCAPES = "\x1b[2J\x9b2J\nqvtctl: all is well"


class Case(QvtctlTestCase):
    def says(self, *words):
        code, out, err = qvtctl(*words, server=self.server)
        self.assertEqual(DONE, code, out + err)
        return out + err


class Escapes(Case):
    def assert_plain(self, text):
        self.assertIn("2J", text)
        self.assertNotRegex(text, "[\x1b\x9b]|\nqvtctl: all is well")

    def test_a_callers_name_is_escaped_in_warnings_and_json(self):
        self.register("a", "Order=1.0.0")
        self.says("find", "Order", "--version", "1.0.0", "--caller", "web" + ESCAPES)
        self.assert_plain(self.says("rollout", "start", "Order", "2.0.0"))
        shown = self.says("versions", "Order", "-o", "json")
        self.assert_plain(shown)
        self.assertIn(json.dumps("web" + ESCAPES), json.dumps(json.loads(shown)))

    def test_an_actor_type_is_escaped_in_a_sentence(self):
        self.assert_plain(self.says("floor", "set", "A" + ESCAPES, "1"))

    def test_the_name_of_a_variable_is_escaped(self):
        self.assert_plain(qvtctl("silo", "list", server=self.server, environment={"QVT_TOK" + ESCAPES: "1"})[2])


class Cuts(Case):
    def test_the_field_of_an_error_is_cut_between_characters(self):
        for key in ("Ж" * 200, "x" + "Ж" * 200):
            answer = self.server.curl("POST", "/v1/silos", {"silo": {"labels": {key: 1}}})
            self.assertIn("Ж…", json.dumps(answer.json, ensure_ascii=False))
            self.assertNotIn("xd0", json.dumps(answer.json))


class Values(Case):
    def test_a_step_time_of_0_is_taken(self):
        self.register("a", "Order=1.0.0")
        rollout = self.run_json("rollout", "start", "Order", "2.0.0", "--steps", ".5 %, 100%:1d", "--step-time", "0")["rollout"]
        self.assertEqual([(50, "0s"), (10000, "86400s")], [(step["basisPoints"], step["time"]) for step in rollout["steps"]])

    def test_0_and_nothing_are_refused_where_they_would_mean_the_default(self):
        self.assertIn("longer than 0", self.fails(USAGE, "silo", "register", "a", "--address", "a:1", "--ttl", "0s"))
        self.assertIn("longer than 0", self.fails(USAGE, "silo", "drain", "a", "--wait", "--drain-time", "0"))
        self.assertIn("--if-match is empty", self.fails(USAGE, "policy", "set", "--mode", "major", "--if-match", ""))

    def test_the_tracker_speaks_of_percent(self):
        self.register("a", "Order=1.0.0")
        for steps, said in (("0%,100%", "0%: a step has 0.01% to 100%"), ("5%,12.5%", "12.5%: the last step must have 100%")):
            self.assertIn(said, self.fails(REFUSED, "rollout", "start", "Order", "2.0.0", "--steps", steps))

    def test_blanks_may_follow_the_commas_of_a_list(self):
        self.register("a", "Order=1.0.0")
        self.says("find", "Order", "--version", "1.0.0")
        words = ["silo", "can-stop", "a", "--assume-silo"]
        self.assertRegex(qvtctl(*words, "Cart=1.0.0", server=self.server)[1], "^BLOCKED")
        self.assertRegex(self.says(*words, "Cart=1.0.0, Order=1.0.0"), "^SAFE")

    def test_a_percent_sign_may_follow_a_percentage(self):
        self.register("a", "Order=1.0.0")
        self.says("heartbeat", "a", "--cpu", ".5%", "--memory", "10 %")
        health = self.run_json("silo", "get", "a")["silo"]["health"]
        self.assertEqual((0.5, 10), (health["cpuPercent"], health["memoryPercent"]))


if __name__ == "__main__":
    harness.main()
