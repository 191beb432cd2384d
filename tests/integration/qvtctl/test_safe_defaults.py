#!/usr/bin/python3
"""What a policy and a rollout do if nobody says otherwise."""

from imports import harness
from apply_case import ApplyCase


class Case(ApplyCase):
    def put(self, name, policy):
        answer = self.server.curl("PUT", f"/v1/actor-types/{name}/policy", {"policy": policy})
        self.assertEqual(200, answer.status, answer)
        return answer.json["policy"]


class BadVersion(Case):
    def stop_rollout(self):
        self.register("old", "Order=1.0.0")
        self.register("new", "Order=2.0.0")
        self.warns("rollout", "start", "Order", "2.0.0", "--from=1.0.0")
        self.warns("rollout", "freeze", "Order", "--why=test")
        return self.run_json("rollout", "status", "Order")["rollout"]["state"]

    def test_it_is_rolled_back_without_a_service(self):
        self.assertEqual("ROLLOUT_STATE_ROLLED_BACK", self.stop_rollout())

    def test_a_policy_can_still_freeze_it(self):
        self.run_ok("policy", "update", "Order", "--on-bad-version=freeze")
        self.assertEqual("ROLLOUT_STATE_FROZEN", self.stop_rollout())


class Inheritance(Case):
    def setUp(self):
        super().setUp()
        self.run_ok("policy", "update", "--keep-current")

    def keeps_current(self, server=None):
        return (server or self.server).curl("GET", "/v1/actor-types/shop/policy").json["policy"]["rollout"].get("keepCurrent")

    def test_a_put_without_the_key_inherits_and_still_replaces_the_policy(self):
        self.put("shop", {"minReady": 3, "inherits": False, "rollout": {"maxLoad": 4}})
        self.put("shop", {"rollout": {"maxLoad": 3}})
        self.assertEqual({"inherits": True, "rollout": {"steps": [], "maxLoad": 3}}, self.policies()["shop"])
        self.assertTrue(self.keeps_current())

    def test_false_is_shown_and_outlasts_a_write_back_and_a_snapshot(self):
        self.assertIs(False, self.put("shop", {"inherits": False, "rollout": {"maxLoad": 3}})["inherits"])
        self.assertIs(False, self.run_json("audit")["entries"][-1]["after"]["policy"]["inherits"])
        self.put("shop", self.policies()["shop"] | {"minReady": 3})
        self.assertIsNone(self.keeps_current())

        other = self.serve()
        self.run_ok("snapshot", "save", f"{self.folder}/backup")
        harness.qvtctl("snapshot", "restore", f"{self.folder}/backup", server=other, check=True)
        self.assertIsNone(self.keeps_current(other))


if __name__ == "__main__":
    harness.main()
