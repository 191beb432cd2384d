#!/usr/bin/python3
"""Two silos offer the same version of an actor type with different contracts: the tracker warns, cordons or refuses."""

from imports import harness

WARNING = "two silos offer one version with other contents"


class Contents(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.server = self.serve()

    def register(self, silo_id, fingerprint, actor_type="Order", version="1.0.0"):
        info = {"version": version, **({"contractFingerprint": str(fingerprint)} if fingerprint else {})}
        silo = {"siloId": silo_id, "address": silo_id, "port": 9000, "actorTypeVersions": {actor_type: info}}
        return self.server.curl("POST", "/v1/silos", {"silo": silo})

    def scheduling(self, silo_id):
        return self.server.curl("GET", f"/v1/silos/{silo_id}").json["silo"]["scheduling"]

    def set_policy(self, action, path="/v1/policy"):
        answer = self.server.curl("PUT", path, {"policy": {"otherContents": f"OTHER_CONTENTS_{action}"}})
        self.assertEqual(200, answer.status, answer)

    def test_the_first_silo_with_other_contents_is_logged_once(self):
        for silo_id, fingerprint in (("a", 1), ("b", 1), ("no-contract", 0), ("c", 2), ("d", 2)):
            self.assertEqual(200, self.register(silo_id, fingerprint).status)
        self.assertEqual(200, self.register("e", 3, version="1.0.1").status)
        harness.until(lambda: WARNING in self.server.log())
        lines = [line for line in self.server.log().splitlines() if WARNING in line]
        self.assertEqual(1, len(lines), lines)
        for part in ("silo=c", "type=Order", "version=1.0.0"):
            self.assertIn(part, lines[0])
        self.assertEqual("SCHEDULING_SCHEDULABLE", self.scheduling("c"))

    def test_a_newcomer_is_refused_with_the_silo_that_it_differs_from(self):
        self.set_policy("REFUSE")
        self.assertEqual(200, self.register("a", 1).status)
        refused = self.register("b", 2)
        self.assertEqual((400, "OTHER_CONTENTS"), (refused.status, refused.reason))
        expected = 'version 1.0.0 of actor type "Order" has another contract fingerprint than on silo "a"'
        self.assertEqual(expected, refused.json["message"])
        self.assertEqual(404, self.server.curl("GET", "/v1/silos/b").status)
        self.assertEqual(200, self.register("b", 2, version="1.0.1").status)
        self.assertEqual(200, self.register("a", 2).status)  # the silo itself may change
        self.assertEqual(400, self.register("c", 1).status)
        self.server.curl("DELETE", "/v1/silos/a")
        self.assertEqual(200, self.register("c", 1).status)

    def test_a_newcomer_is_cordoned_until_somebody_uncordons_it(self):
        self.set_policy("CORDON", "/v1/actor-types/Order/policy")
        for actor_type in ("Order", "Cart"):
            self.assertEqual(200, self.register(f"a-{actor_type}", 1, actor_type).status)
            self.assertEqual(200, self.register(f"b-{actor_type}", 2, actor_type).status)
        self.assertEqual("SCHEDULING_SCHEDULABLE", self.scheduling("b-Cart"))
        self.assertEqual("SCHEDULING_CORDONED", self.scheduling("b-Order"))
        self.server.curl("PATCH", "/v1/silos/b-Order", {"silo": {"scheduling": "SCHEDULING_SCHEDULABLE"}})
        versions = {"actorTypeVersions": {"Order": {"version": "1.0.0", "contractFingerprint": "2"}}}
        self.assertEqual(200, self.server.curl("PUT", "/v1/silos/b-Order/capabilities", versions).status)
        self.assertEqual("SCHEDULING_SCHEDULABLE", self.scheduling("b-Order"))
        versions["actorTypeVersions"]["Order"]["contractFingerprint"] = "3"
        self.assertEqual(200, self.server.curl("PUT", "/v1/silos/b-Order/capabilities", versions).status)
        self.assertEqual("SCHEDULING_CORDONED", self.scheduling("b-Order"))

    def test_a_policy_shows_the_action_in_force(self):
        def shown():
            return self.server.curl("GET", "/v1/actor-types/Order/policy").json["policy"]["otherContents"]

        self.assertEqual("OTHER_CONTENTS_WARN", shown())
        self.set_policy("REFUSE")
        self.server.curl("PUT", "/v1/actor-types/Order/policy", {"policy": {"mode": "COMPATIBILITY_MODE_MINOR"}})
        self.assertEqual("OTHER_CONTENTS_REFUSE", shown())
        self.set_policy("CORDON", "/v1/actor-types/Order/policy")
        self.assertEqual("OTHER_CONTENTS_CORDON", shown())

    def test_an_unknown_action_is_refused(self):
        answer = self.server.curl("PUT", "/v1/policy", {"policy": {"otherContents": 9}})
        self.assertEqual(400, answer.status)
        self.assertIn("policy.other_contents", answer.json["message"])


if __name__ == "__main__":
    harness.main()
