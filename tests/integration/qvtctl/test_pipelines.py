#!/usr/bin/python3
"""qvtctl in scripts: waiting for a rollout, approvals, freezes, commands that run twice, several silos, and audit filters."""

import json

from imports import harness
from exit_codes import BLOCKED, DONE, FROZEN, NOT_FOUND, REFUSED, ROLLED_BACK, TIME_OVER, USAGE
from harness import qvtctl
from pipeline_case import PipelineCase
from redis_harness import Proxy


class Races(PipelineCase):
    def test_wait_shows_the_end_of_a_rollout_that_ends_between_two_of_its_questions(self):
        self.run_ok("policy", "set", "--steps", "100%:1h")
        self.silo("a", "0", service="orders", buildId="a")
        self.silo("b", "0", service="orders", buildId="b")
        proxy = Proxy(int(self.server.grpc.split(":")[1]))
        self.addCleanup(proxy.close)

        def complete_after_the_rollout_was_read(answer):
            if b"Order" in answer:
                proxy.rewrite = None
                self.control("ADVANCE")
            return answer

        proxy.rewrite = complete_after_the_rollout_was_read
        code, out, err = qvtctl("rollout", "wait", "orders", "b", "--endpoint", f"127.0.0.1:{proxy.port}")
        self.assertEqual(DONE, code, err)
        self.assertIn("COMPLETED", out)


class Rollouts(PipelineCase):
    def setUp(self):
        super().setUp()
        self.silo("old", "1.0.0")

    def test_wait_begins_early_outlasts_a_restart_and_ends_after_the_approval(self):
        self.server = self.serve(store=self.sqlite())
        self.silo("old", "1.0.0")
        wait = self.spawn("rollout", "wait", "Order", "v2.0.0")
        self.read_until(wait, "has not begun")
        self.server.kill()
        self.read_until(wait, "does not answer")
        self.server.restart(crash=True, same_ports=True)
        self.ends(DONE, "rollout", "start", "Order", "2.0.0", "--steps", "10%:approval,100%:0")
        self.silo("new", "2.0.0")
        self.read_until(wait, "waits for approval")
        self.silo("newer", "2.0.0")
        self.run_ok("silo", "ready", "new")
        self.assertIn("waits for an approval", self.fails(REFUSED, "silo", "ready", "newer"))
        self.run_ok("rollout", "approve", "Order", "--version", "2.0.0", "--who", "ann")
        self.read_until(wait, "COMPLETED")
        self.assertEqual(DONE, wait.process.wait(harness.PATIENCE_S))
        self.assertIn("nothing changed", self.ends(DONE, "rollout", "approve", "Order"))
        timeline = [line.split()[1:5] for line in self.run_ok("rollout", "status", "1").split("\n\n")[1].splitlines()[2:]]
        self.assertEqual([["ann", "ROLLOUT_APPROVED", "1/2", "10%"], ["qvtd", "ROLLOUT_STEPPED", "2/2", "100%"],
                          ["qvtd", "ROLLOUT_COMPLETED", "2/2", "100%"]], timeline)

    def test_the_exit_code_of_wait_is_the_result_of_that_version(self):
        self.assertIn("is current", self.run_ok("rollout", "wait", "Order", "1.0.0"))
        self.start("2.0.0", onBadVersion="BAD_VERSION_ACTION_FREEZE")
        self.assertIn("stays open", self.ends(TIME_OVER, "rollout", "wait", "Order", "2.0.0", "--for", "0"))
        self.assertIn("needs no approval", self.fails(REFUSED, "rollout", "approve", "Order"))
        for why in ("few orders", "again"):
            self.run_ok("rollout", "freeze", "Order", "--why", why)
        self.assertRegex(self.ends(FROZEN, "rollout", "wait", "Order", "2.0.0"), "reason +few orders")
        self.assertIn("is frozen", self.fails(REFUSED, "rollout", "approve", "Order"))
        self.control("ROLL_BACK")
        self.start("2.0.1")
        self.ends(ROLLED_BACK, "rollout", "wait", "Order", "2.0.0")
        self.assertIn("OTHER_TARGET", self.fails(REFUSED, "rollout", "rollback", "Order", "--version", "2.0.0"))
        self.assertIn("ROLLED_BACK", self.run_ok("rollout", "freeze", "Order", "--version", "2.0.1", "--why", "errors"))

    def test_wait_is_not_green_for_a_version_that_was_current_once(self):
        for version in ("2.0.0", "3.0.0"):
            self.silo(version, version)
            self.start(version, {"basisPoints": 10000, "time": "3600s"})
            self.control("ADVANCE")
            self.assertIn("COMPLETED", self.run_ok("rollout", "wait", "Order", version))
        for version in ("1.0.0", "2.0.0"):
            self.ends(TIME_OVER, "rollout", "wait", "Order", version, "--for", "0")

    def test_a_new_type_fails_with_its_release_and_a_second_try_takes_the_steps_of_the_policy(self):
        self.run_ok("policy", "set", "--steps", "10%:approval,100%", "--on-bad-version", "roll_back")
        self.silo("new", "2.0.0", types=("Order", "Cart"))
        self.run_ok("rollout", "freeze", "Order", "--why", "errors")
        self.ends(ROLLED_BACK, "rollout", "wait", "Cart", "2.0.0")
        self.assertNotIn("CURRENT", self.run_ok("versions", "Cart"))
        rollout = json.loads(self.run_ok("rollout", "start", "Order", "2.0.0", "-o", "json"))["rollout"]
        self.assertEqual([1000, 10000], [step["basisPoints"] for step in rollout["steps"]])
        self.assertTrue(rollout["steps"][0]["approval"])
        self.assertEqual("BAD_VERSION_ACTION_ROLL_BACK", rollout["onBadVersion"])

    def test_wait_says_why_no_rollout_has_begun(self):
        self.read_until(self.spawn("rollout", "wait", "Ordr", "2.0.0"), "no silo of this cluster has the type")
        wait = self.spawn("rollout", "wait", "Order", "0.9.0")
        self.read_until(wait, "no silo offers the version")
        self.silo("old-2", "1.0.0")
        self.silo("lower", "0.9.0")
        self.read_until(wait, "the policy has no steps")

    def test_follow_stays_with_its_rollout(self):
        self.start("2.0.0")
        follow = self.spawn("rollout", "status", "Order", "--follow")
        self.read_until(follow, "RUNNING")
        self.control("ROLL_BACK")
        self.start("2.0.1")
        self.read_until(follow, "ROLLED_BACK")
        self.assertEqual(ROLLED_BACK, follow.process.wait(harness.PATIENCE_S))

    def test_the_status_of_200_types_is_short(self):
        types = [f"Type{number}" for number in range(200)]
        self.silo("many", "1.0.0", types)
        self.start("2.0.0", types=types)
        lines = self.run_ok("rollout", "status", "Type7").splitlines()
        self.assertEqual("1 Type7 1.0.0 2.0.0 RUNNING 1/2 10% 200", " ".join(lines[1].split()))
        self.assertLess(len(lines), 10)
        self.assertIn("Type0 2.0.0, Type1 2.0.0, Type2 2.0.0 and 197 more", self.run_ok("audit", "--type", "Type199"))

    def test_bad_input(self):
        self.start("2.0.0")
        for words in (["wait", "Order"], ["wait", "Order", "new"], ["freeze", "Order"], ["rollback", "Order", "--version", ""]):
            self.fails(USAGE, "rollout", *words)
        self.assertIn("no rollout 7", self.fails(NOT_FOUND, "rollout", "status", "7"))
        for body in ({"action": "ROLLOUT_ACTION_FREEZE"}, {"action": "ROLLOUT_ACTION_PAUSE", "version": "two"}):
            self.assertEqual(400, self.server.curl("POST", "/v1/actor-types/Order/rollout", body).status)
        for path, status in (("rollouts/1", 200), ("rollouts/1?actorType=Cart", 404), ("rollouts/1?version=two", 400)):
            self.assertEqual(status, self.server.curl("GET", f"/v1/{path}").status, path)


class Silos(PipelineCase):
    def setUp(self):
        super().setUp()
        for silo_id in ("a1", "a2", "b1"):
            self.silo(silo_id, "1.0.0", zoneId=silo_id[0], labels={"pool": "main"})

    def schedulings(self):
        return [silo["scheduling"].removeprefix("SCHEDULING_") for silo in self.server.curl("GET", "/v1/silos").json["silos"]]

    def test_ids_and_selectors_name_several_silos(self):
        self.fails(NOT_FOUND, "silo", "cordon", "b1", "nobody")
        self.fails(NOT_FOUND, "silo", "drain", "--zone", "c")
        for words in (["--zone", ""], ["b1", "--zone", "a"], ["a1", "b1", "--request-id", "1"]):
            self.fails(USAGE, "silo", "cordon", *words)
        self.assertEqual(["a1", "a2"], [silo["siloId"] for silo in self.run_json("silo", "cordon", "--zone", "a")["silos"]])
        self.assertEqual(["CORDONED", "CORDONED", "SCHEDULABLE"], self.schedulings())
        self.run_ok("silo", "drain", "a1", "b1")
        self.assertEqual(["DRAINING", "CORDONED", "DRAINING"], self.schedulings())
        self.run_ok("silo", "uncordon", "--label", "pool=main")
        self.assertEqual(["SCHEDULABLE"] * 3, self.schedulings())

    def test_careful_drains_are_judged_together_and_can_be_repeated_after_the_silos_left(self):
        self.run_ok("find", "Order", "--version", "1.0.0")
        self.ends(BLOCKED, "silo", "can-stop", "--label", "pool")
        self.assertIn("no drain began", self.ends(BLOCKED, "silo", "drain", "--label", "pool", "--wait"))
        self.assertEqual(["SCHEDULABLE"] * 3, self.schedulings())
        drain = self.spawn("silo", "drain", "--zone", "a", "--wait")
        for silo_id in ("a1", "a2"):
            self.read_until(drain, f"{silo_id}: ANNOUNCED")
            self.server.curl("DELETE", f"/v1/silos/{silo_id}")
        self.assertEqual(DONE, drain.process.wait(harness.PATIENCE_S))
        self.assertEqual("DRAIN_PHASE_EMPTY", self.post("/v1/silos/a1/drain", {"careful": True})["drain"]["phase"])
        for _ in range(2):
            self.run_ok("silo", "update", "b1", "--status", "dead")
        self.ends(DONE, "silo", "drain", "--label", "pool", "--wait")
        self.assertEqual("SILO_STATUS_DEAD", json.loads(self.ends(DONE, "silo", "drain", "b1", "-o", "json"))["silo"]["status"])

    def test_audit_filters_by_type_silo_and_time(self):
        self.run_ok("silo", "cordon", "a1", "a2")
        self.start("2.0.0")
        self.control("PAUSE")
        self.run_ok("policy", "set", "Cart", "--mode", "major")
        started = self.server.curl("GET", "/v1/audit").json["entries"][2]["time"]
        for words, numbers in ((["--type", "Cart"], "5"), (["--silo", "a2", "--since", "1h"], "2"), (["--since", started], "345"),
                               (["--since", "2020-01-01", "--until", started], "12"), (["--until", "1h"], "")):
            entries = self.run_json("audit", *words).get("entries", [])
            self.assertEqual(numbers, "".join(entry["number"] for entry in entries), words)
        self.fails(USAGE, "audit", "--since", "2026-02-30")
        first = self.server.curl("GET", "/v1/audit?actorType=Order&pageSize=1").json
        second = self.server.curl("GET", f"/v1/audit?actorType=Order&pageSize=1&pageToken={first['nextPageToken']}").json
        self.assertEqual(["3", "4"], [entry["number"] for entry in first["entries"] + second["entries"]])
        self.assertNotIn("nextPageToken", second)
        self.assertEqual(400, self.server.curl("GET", f"/v1/audit?pageToken={first['nextPageToken']}").status)


if __name__ == "__main__":
    harness.main()
