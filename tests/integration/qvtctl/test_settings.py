#!/usr/bin/python3
"""Each setting comes from the request, the own policy, the cluster's default or the built-in values."""

import json
import re

from imports import harness
from apply_case import ApplyCase
from exit_codes import REFUSED, USAGE

DEFAULT = ("--steps 25%:1h:approval,100% --on-bad-version freeze --require-comparison --keep-current --max-load 3 "
           "--tolerate-failures 2% --tolerate-latency 50ms --tolerate-endpoint /old/* --tolerate-endpoint Cart.Pay").split()
STEPS = [{"basisPoints": 5000}, {"basisPoints": 10000}]
PATH = "actor-types/shop/policy"


def keys_of(message):
    for field in message.fields:
        if field.name == "tolerate":
            yield from (f"tolerate.{key}" for key in keys_of(field.message_type))
        elif field.name != "zero_keys":
            yield field.json_name


class Settings(ApplyCase):
    def setUp(self):
        super().setUp()
        self.run_ok("policy", "set", *DEFAULT)

    def call(self, method, path, body=None):
        answer = self.server.curl(method, f"/v1/{path}", body)
        self.assertEqual(200, answer.status, answer.body)
        return answer.json

    def shown(self, source, name="shop"):
        """The values in `rollout` that `policy get` shows with this source."""
        table = self.run_ok("policy", "get", name, "-o", "wide")
        return dict(re.findall(rf"(?m)^rollout\.(\S+) +(\S+) +{source}", table))

    def release(self):
        for build in "ab":
            self.run_ok("silo", "register", build, "--address", f"{build}:1", "--service", "shop", "--build", build)
        return self.call("GET", "actor-types/shop/rollout")["rollout"]

    def retry(self, *flags):
        self.call("POST", "actor-types/shop/rollout", {"action": "ROLLOUT_ACTION_ROLL_BACK"})
        return self.run_json("rollout", "start", "shop", "b", *flags)["rollout"]

    def test_every_key_of_the_contract_is_inherited_and_printed(self):
        policy = harness.messages().SetPolicyRequest().policy
        keys = list(keys_of(policy.rollout.DESCRIPTOR))
        self.assertEqual(keys, list(self.shown("default policy")))
        text = "policies: [{service: shop, rollout: {steps: '50%,100%'}}]"
        for out in (self.apply(text, "--dry-run"), self.run_ok("policy", "set", "shop", "--steps", "50%,100%")):
            self.assertEqual(keys[1:], re.findall(r"rollout\.(\S+): \S+ \(inherited", out))
        self.assertIn(",tolerate-failures=2%,tolerate-latency=50ms,tolerate-endpoint=/old/*,tolerate-endpoint=Cart.Pay\n",
                      self.run_ok("policy", "get", "shop"))
        rollout = self.release()
        self.assertEqual((5000, True, "BAD_VERSION_ACTION_FREEZE"),
                         (rollout["steps"][0]["basisPoints"], rollout["requireComparison"], rollout["onBadVersion"]))

    def test_false_and_0_override_and_survive_exports_and_snapshots(self):
        zeros = {"requireComparison": False, "keepCurrent": False, "maxLoad": 0, "tolerate": {"failures": "0"}}
        self.run_ok("policy", "set", "shop", "--require-comparison=false", "--keep-current=false", "--max-load=0",
                    "--tolerate-failures=0")
        self.apply(json.dumps({"policies": [{"actorType": "file", "rollout": zeros}]}))
        self.call("PUT", "actor-types/http/policy", {"policy": {"rollout": zeros}})
        self.call("PUT", "actor-types/old/policy", {"policy": {"inherits": False, "rollout": {"steps": STEPS}}})
        written = self.policies()
        self.assertEqual([written["shop"]] * 2, [written["file"], written["http"]])
        for kind in ("yaml", "json"):
            self.assertEqual(5, self.apply(self.run_ok("policy", "list", "-o", kind)).count(": unchanged"))
        snapshot = self.file.with_name("snapshot")
        self.run_ok("snapshot", "save", snapshot)
        self.apply("policies: []", "--prune")
        self.run_ok("snapshot", "restore", snapshot)
        self.assertEqual(written, self.policies())
        self.assertEqual({}, self.shown("default policy", "old"))
        self.assertEqual(["false", "false", "2", '"0"'], list(self.shown("own policy").values()))
        rollout = self.release()
        self.assertNotIn("requireComparison", rollout)
        self.assertEqual({"failures": "0", "latency": "0.050s", "endpoints": ["/old/*", "Cart.Pay"]}, rollout["tolerate"])

    def test_a_policy_that_is_read_and_written_back_owns_only_the_changed_keys(self):
        for change, own in (({}, {}), ({"keepCurrent": False}, {"keepCurrent": "false"}),
                            ({"maxLoad": 4}, {"keepCurrent": "false", "maxLoad": "4"})):
            policy = self.run_json("policy", "get", "shop")["policy"]
            policy["rollout"].update(change)
            self.call("PUT", PATH, {"policy": policy})
            self.assertEqual((own, {}), (self.shown("own policy"), self.shown("built in")))

    def test_a_start_overrides_only_what_it_names(self):
        self.release()
        self.assertEqual([{"basisPoints": 2500, "time": "7s", "approval": True}, {"basisPoints": 10000, "time": "7s"}],
                         self.retry("--step-time", "7s")["steps"])
        self.assertTrue(self.retry("--steps", "50%,100%")["requireComparison"])
        self.assertNotIn("requireComparison", self.retry("--require-comparison=false"))
        rollout = {"actorTypes": [{"actorType": "Cart", "fromVersion": "1.0.0"}], "targetVersion": "2.0.0",
                   "requireComparison": False}
        self.assertNotIn("requireComparison", self.call("POST", "rollouts", {"rollout": rollout})["rollout"])

    def test_one_key_is_enough_and_each_kind_keeps_its_built_in_values(self):
        self.apply("policies: [{rollout: {tolerate: {failures: 1%}}}]")
        self.release()
        self.assertEqual(["5%,25%,50%,100%"], list(self.shown("built in, for").values()))
        self.assertEqual(["1%,5%,25%,100%"], list(self.shown("built in, for", "Cart").values()))
        self.assertEqual("ROLL_BACK", self.shown("built in", "Cart")["onBadVersion"])
        self.assertIn("only on the next one", self.warns("policy", "set", "shop", "--on-bad-version", "freeze"))
        self.assertEqual([500, 2500, 5000, 10000], [one["basisPoints"] for one in self.retry("--step-time=1h")["steps"]])

    def test_bad_values_are_refused(self):
        self.assertIn("needs a unit", self.fails(USAGE, "policy", "set", "--tolerate-latency", "50"))
        self.assertIn('"steps"', self.refused(REFUSED, "policies: [{rollout: {zeroKeys: steps}}]"))
        rollout = {"actorTypes": [{"actorType": "Cart"}], "targetVersion": "2.0.0", "stepTime": "-1s"}
        self.assertIn("must not be negative", self.server.curl("POST", "/v1/rollouts", {"rollout": rollout}).json["message"])
        rollout |= {"stepTime": "1s", "steps": [{}]}
        self.assertIn("a step has 0.01% to 100%", self.server.curl("POST", "/v1/rollouts", {"rollout": rollout}).json["message"])


if __name__ == "__main__":
    harness.main()
