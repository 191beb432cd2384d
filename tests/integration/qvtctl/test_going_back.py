#!/usr/bin/python3
"""What the tracker does when a service goes back to an earlier build, shrinks, or loses its machine."""

import base64
import os

from imports import harness
from exit_codes import DONE, TIME_OVER
from harness import until
from pipeline_case import PipelineCase

WRAPPED = {"qvt/hold-pins": "true"}


class Case(PipelineCase):
    def setUp(self):
        super().setUp()
        self.store = self.sqlite()
        self.start_tracker()

    def start_tracker(self):
        self.server = self.serve("--build-gone-after=1s", store=self.store)

    def deploy(self, silo_ids, **fields):
        """Starts a new process for each silo. The silo a1 has the build a."""
        for silo_id in silo_ids.split():
            silo = {"siloId": silo_id, "address": silo_id, "port": 1, "service": "orders", "buildId": silo_id[0],
                    "actorTypeVersions": {"orders": {}}, **fields}
            self.post("/v1/silos", {"silo": silo, "instanceId": base64.b64encode(os.urandom(16)).decode()})

    def remove(self, silo_ids):
        for silo_id in silo_ids.split():
            self.server.curl("DELETE", f"/v1/silos/{silo_id}")

    def complete(self):
        while "COMPLETED" not in self.run_ok("rollout", "advance", "orders"):
            pass

    def drain(self, silo_ids, **fields):
        for silo_id in silo_ids.split():
            self.post(f"/v1/silos/{silo_id}/drain", fields)

    def read(self, path):
        return self.server.curl("GET", path).json

    def draining(self):
        silos = self.read("/v1/silos")["silos"]
        return " ".join(silo["siloId"] for silo in silos if silo.get("scheduling") == "SCHEDULING_DRAINING")

    def rollout(self):
        return self.read("/v1/actor-types/orders/rollout")["rollout"]

    def incarnation(self, silo_id):
        return self.read(f"/v1/silos/{silo_id}")["silo"]["incarnation"]


class Drains(Case):
    def setUp(self):
        super().setUp()
        self.deploy("a1 a2 a3 a4 a5 b1 b2 b3 b4 b5")
        self.complete()

    def test_a_rollback_counts_on_the_silos_that_a_release_drains(self):
        self.drain("a1 a2 a3 a4 a5", byRelease=True)
        for flags in ["--dry-run"], []:
            self.assertNotIn("no eligible silo", self.ends(DONE, "rollout", "rollback", "orders", *flags))
        until(lambda: self.draining() == "")
        self.assertTrue(self.rollout()["absolute"])
        self.assertRegex(self.run_ok("services"), "a +PROVEN +current +5 +100%")
        self.assertRegex(self.run_ok("audit"), "qvtd .*current again")

        self.drain("a1", byRelease=True)  # the release has not seen the rollback yet
        until(lambda: self.draining() == "")

    def test_the_drains_of_operators_and_of_stopping_silos_stay(self):
        self.drain("a1", who="ann")
        self.drain("a1 a2 a3 a4 a5", byRelease=True)
        self.drain("a2", who="ann")
        self.drain("a3", incarnation=self.incarnation("a3"))
        self.run_ok("silo", "update", "a4", "--scheduling", "draining")
        self.drain("a5", incarnation=self.incarnation("a5"), pins="DRAIN_PINS_AWAITED")
        self.ends(DONE, "rollout", "reject", "orders", "b", "--why=prices")
        until(lambda: self.draining() == "a1 a2 a3 a4")
        self.assertIs(False, self.read("/v1/silos/a1/drain")["drain"]["byRelease"])  # so qvtctl leaves it alone too

    def test_a_skip_cancels_the_drains_after_a_restart_of_the_tracker(self):
        self.drain("a1 a2 a3 a4 a5", byRelease=True)
        self.server.kill()
        self.start_tracker()
        self.ends(DONE, "rollout", "skip", "orders", "a", "--why=prices")
        self.ends(DONE, "rollout", "wait", "orders", "a")
        self.assertEqual("", self.draining())


class Pins(Case):
    def setUp(self):
        super().setUp()
        self.deploy("a1 b1")
        self.complete()

    def has_lost_pins(self, silo_id):
        answer = self.read(f"/v1/actor-types/orders/proxies?incarnations={self.incarnation(silo_id)}")
        return answer["silos"][0].get("pinsEnded", False)

    def test_a_revert_ends_the_pins_until_the_build_is_released_again(self):
        self.assertFalse(self.has_lost_pins("a1"))
        for build, left in "ab", "ba":
            self.ends(DONE, "rollout", "skip", "orders", build, "--why=prices")
            self.ends(DONE, "rollout", "wait", "orders", build)
            self.assertEqual((False, True), (self.has_lost_pins(f"{build}1"), self.has_lost_pins(f"{left}1")))
        self.deploy("c1")
        self.complete()
        self.assertEqual((True, False), (self.has_lost_pins("a1"), self.has_lost_pins("b1")))

    def test_a_deployment_that_goes_back_ends_the_pins_but_a_restart_does_not(self):
        self.drain("b1")
        self.assertFalse(self.has_lost_pins("b1"))
        self.deploy("a2")
        self.assertTrue(self.has_lost_pins("b1"))


class Sizes(Case):
    def setUp(self):
        super().setUp()
        self.run_ok("policy", "set", "orders", "--steps", "50%:100ms,100%:100ms")
        self.deploy("a1 a2 a3 a4")
        until(lambda: self.read("/v1/services")["services"][0]["size"] == 4)

    def test_a_release_just_after_a_scale_in_completes(self):
        self.remove("a3 a4")
        self.deploy("b1 b2")
        self.ends(DONE, "rollout", "wait", "orders", "b")

    def test_a_release_with_a_scale_in_completes(self):
        self.deploy("b1 b2 b3")
        self.remove("a4")
        self.ends(DONE, "rollout", "wait", "orders", "b")

    def test_a_replacement_that_pauses_at_half_time_keeps_the_size(self):
        self.deploy("b1 b2")
        self.remove("a3 a4")
        self.ends(TIME_OVER, "rollout", "wait", "orders", "b", "--for=3s")


class Machines(Case):
    def crashes(self):
        crashes = self.rollout()["crashes"]
        return crashes["count"], crashes["processes"]

    def test_a_power_cut_that_ends_the_tracker_too_is_one_crash(self):
        self.deploy("a1 a2 a3 b1 b2 b3")
        self.server.kill()
        self.start_tracker()
        self.deploy("b1 b2 b3")
        self.assertEqual((1, 3), self.crashes())
        self.deploy("b1 b2")
        until(lambda: self.rollout()["state"] == "ROLLOUT_STATE_ROLLED_BACK")

    def test_wrappers_that_vanish_together_are_one_crash_each_time(self):
        self.deploy("a1 a2 a3 b1 b2 b3", labels=WRAPPED)
        for count in 1, 2:
            self.deploy("b1 b2 b3", labels=WRAPPED)
            self.assertEqual((count, 3 * count), self.crashes())

    def test_a_reboot_is_one_crash_but_restarts_in_turn_are_several(self):
        self.deploy("a1 a2 a3 b1 b2 b3")
        self.remove("a1 a2 a3 b1 b2 b3")
        self.deploy("b1 b2 b3")
        self.assertEqual((1, 3), self.crashes())
        for silo_id in "b1", "b2":
            self.remove(silo_id)
            self.deploy(silo_id)
        self.assertEqual((3, 5), self.crashes())


if __name__ == "__main__":
    harness.main()
