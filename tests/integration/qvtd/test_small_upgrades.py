#!/usr/bin/python3
"""Upgrades of small and odd deployments: one to three silos, six pods that Kubernetes replaces one by one, and none at all."""

from imports import harness
from drain_case import DrainCase


class SmallUpgrades(DrainCase):
    def begin(self, silo_ids, *percents):
        self.server = self.start("--cache-ttl=100ms")
        policy = {"policy": {"mode": "COMPATIBILITY_MODE_MAJOR"}}
        self.assertEqual(200, self.server.curl("PUT", "/v1/actor-types/Order/policy", policy).status)
        self.register(self.server, *silo_ids)
        steps = [{"basisPoints": percent * 100, "time": "0.2s"} for percent in percents]
        rollout = {"targetVersion": "2.0.0", "actorTypes": [{"actorType": "Order"}], "steps": steps}
        answer = self.server.curl("POST", "/v1/rollouts", {"rollout": rollout})
        self.assertEqual(200, answer.status, answer)

    def join(self, silo_id):
        self.register(self.server, silo_id, actorTypeVersions={"Order": {"version": "2.0.0"}})

    def is_ready(self, silo_id):
        return self.server.curl("GET", f"/v1/silos/{silo_id}/ready").status == 200

    def control(self, action):
        answer = self.server.curl("POST", "/v1/actor-types/Order/rollout", {"action": f"ROLLOUT_ACTION_{action}"})
        self.assertEqual(200, answer.status, answer)

    def found(self, prefix=""):
        """The silos that callers of the old version get, whatever actor they look for."""
        path = "/v1/actor-types/Order/compatible-silos?version=1.0.0&caller=web"
        silos = [silo["siloId"] for silo in self.server.curl("GET", path).json.get("silos", [])]
        return [silo_id for silo_id in silos if silo_id.startswith(prefix)]

    def leave(self, silo_id):
        """The silo is drained with care, and goes when it is empty. The last old silo has to wait for the rollout."""
        check = {"siloIds": [silo_id]}
        harness.until(lambda: self.server.curl("POST", "/v1/stop-check", check).json["result"] != "STOP_RESULT_BLOCKED")
        self.drain(self.server, silo_id, careful=True)
        self.until_phase(self.server, silo_id, "DRAIN_PHASE_EMPTY", empty=True)
        self.assertEqual(200, self.server.curl("DELETE", f"/v1/silos/{silo_id}").status)

    def until_complete(self):
        def state():
            return self.server.curl("GET", "/v1/actor-types/Order/rollout").json["rollout"]["state"]

        harness.until(lambda: state() == "ROLLOUT_STATE_COMPLETED", what="the rollout")

    def test_clusters_of_one_two_and_three_silos_are_replaced_and_serve_all_along(self):
        for count in (1, 2, 3):
            with self.subTest(silos=count):
                self.begin([f"old-{i}" for i in range(count)], 10, 100)
                for i in range(count):
                    self.assertTrue(self.found())
                    self.join(f"new-{i}")
                    harness.until(lambda i=i: self.is_ready(f"new-{i}"), what=f"new-{i} ready")
                    self.leave(f"old-{i}")
                self.until_complete()
                self.assertEqual([f"new-{i}" for i in range(count)], sorted(self.found()))

    def test_the_only_silo_stays_until_there_is_another(self):
        self.begin(["old"], 10, 100)
        self.assertEqual(["old"], self.found())
        self.assertEqual("BLOCKED", self.drain(self.server, "old", status=400, careful=True).reason)
        self.join("new")
        self.leave("old")
        self.until_complete()

    def test_six_pods_are_replaced_one_by_one_and_the_canary_holds_them_back(self):
        """maxSurge 1, maxUnavailable 0: the next pod comes when the last one is ready and an old one has gone."""
        self.begin([f"old-{i}" for i in range(6)], 5, 25, 100)
        for i in range(6):
            if i == 1:
                self.control("PAUSE")
            self.join(f"new-{i}")
            if i == 1:
                self.assertFalse(self.is_ready("new-1"))
                self.assertEqual(5, len(self.found("old")))
                self.control("RESUME")
            harness.until(lambda i=i: self.is_ready(f"new-{i}"), what=f"new-{i} ready")
            self.leave(f"old-{i}")
        self.until_complete()
        self.assertEqual(6, len(self.found()))

    def test_a_deployment_that_was_scaled_to_zero_comes_back_at_the_new_version(self):
        self.begin(["old-0", "old-1"], 10, 100)
        for silo_id in ("old-0", "old-1"):
            self.drain(self.server, silo_id)  # a silo that stops itself is never refused
            self.assertEqual(200, self.server.curl("DELETE", f"/v1/silos/{silo_id}").status)
        self.assertEqual([], self.found())
        self.join("new-0")
        self.assertTrue(self.is_ready("new-0"))
        self.assertEqual(["new-0"], self.found())
        self.join("new-1")
        self.until_complete()


if __name__ == "__main__":
    harness.main()
