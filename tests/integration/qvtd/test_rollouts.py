#!/usr/bin/python3
"""Rollouts as operators and silos see them: over JSON and gRPC, over a crash, and for readiness probes."""

import base64
import re

import grpc

from imports import harness

ACTORS = 600


def steps(*percents, seconds=1):
    return [{"basisPoints": percent * 100, "time": f"{seconds}s"} for percent in percents]


class Rollouts(harness.TestCase):
    def begin(self, *args, **options):
        self.server = self.serve(*args, **options)
        self.set_policy("COMPATIBILITY_MODE_MAJOR")
        for i in range(3):
            self.register(f"old-{i}", "1.0.0")

    def ok(self, method, path, body=None):
        answer = self.server.curl(method, path, body)
        self.assertEqual(answer.status, 200, answer)
        return answer.json

    def refused(self, method, path, body=None):
        answer = self.server.curl(method, path, body)
        self.assertNotEqual(answer.status, 200, answer)
        return answer.status, answer.reason

    def set_policy(self, mode):
        self.ok("PUT", "/v1/actor-types/Order/policy", {"policy": {"mode": mode}})

    def register(self, silo_id, version, instance=0, ttl=None, **more):
        versions = {"Order": {"version": version, **more}}
        info = {"siloId": silo_id, "address": silo_id, "port": 1, "actorTypeVersions": versions}
        if instance:
            info["instanceId"] = base64.b64encode(bytes([instance]) * 16).decode()
        self.ok("POST", "/v1/silos", {"silo": {**info, **({"leaseTtl": ttl} if ttl else {})}})

    def start(self, target="2.0.0", **rollout):
        rollout = {"targetVersion": target, "actorTypes": [{"actorType": "Order"}], **rollout}
        return self.ok("POST", "/v1/rollouts", {"rollout": rollout})

    def rollout(self):
        return self.ok("GET", "/v1/actor-types/Order/rollout")

    def control(self, action):
        return self.ok("POST", "/v1/actor-types/Order/rollout", {"action": f"ROLLOUT_ACTION_{action}"})["rollout"]

    def until_state(self, state, meanwhile=lambda: None):
        harness.until(lambda: meanwhile() or self.rollout()["rollout"]["state"] == f"ROLLOUT_STATE_{state}")

    def beat_new_silos(self):
        for i in range(3):
            self.ok("POST", f"/v1/silos/new-{i}/heartbeat", {})

    def actors_at(self, version):
        """The actors whose calls go to this version."""
        messages, stub, found = harness.messages(), self.server.stub(), set()
        for i in range(ACTORS):
            request = messages.FindCompatibleSilosRequest(actor_type="Order", version="1.0.0", actor_id=f"order-{i}")
            silos = stub.FindCompatibleSilos(request, timeout=20).silos
            self.assertEqual(len({silo.version for silo in silos}), 1)
            if silos[0].version == version:
                found.add(i)
        return found

    def test_share_grows_and_no_actor_moves_back(self):
        self.begin()
        for i in range(3):
            self.register(f"new-{i}", "2.0.0")
        self.start(steps=steps(10, 50, 100, seconds=3600))
        shares = [self.actors_at("2.0.0")]
        for _ in range(2):
            self.control("ADVANCE")
            shares.append(self.actors_at("2.0.0"))
        self.assertTrue(shares[0] < shares[1] < shares[2])
        self.assertAlmostEqual(len(shares[0]) / ACTORS, 0.10, delta=0.05)
        self.assertAlmostEqual(len(shares[1]) / ACTORS, 0.50, delta=0.10)
        self.assertEqual(len(shares[2]), ACTORS)
        self.assertEqual(self.control("ROLL_BACK")["state"], "ROLLOUT_STATE_ROLLED_BACK")
        self.assertEqual(self.actors_at("2.0.0"), set())

    def test_etag_outlasts_what_the_tracker_notes(self):
        self.begin()
        for silo_id, version in (("old-3", "1.0.0"), ("new-0", "2.0.0"), ("new-1", "2.0.0")):
            self.register(silo_id, version)
        self.start(steps=steps(1, seconds=0) + steps(90, 100, seconds=3600))
        harness.until(lambda: self.rollout()["rollout"].get("stepState", {}).get("passed"))
        before = self.rollout()["rollout"]
        self.register("new-2", "2.0.0")
        harness.until(lambda: self.rollout()["rollout"]["modRevision"] != before["modRevision"])
        self.ok("POST", "/v1/actor-types/Order/rollout", {"action": "ROLLOUT_ACTION_PAUSE", "ifMatch": before["etag"]})
        self.assertNotEqual(self.rollout()["rollout"]["etag"], before["etag"])

    def test_steps_wait_for_time_and_silos_and_say_so(self):
        self.begin("--stalled-after=1s")
        self.start(steps=steps(10, 100))
        self.assertEqual(self.rollout()["progress"]["waitsFor"],
                         'silos: "Order" has 0 eligible silos at version 2.0.0, and this step needs 2; '
                         'start 2 more, or lower min_ready in the policy')
        harness.until(lambda: self.rollout()["progress"].get("stalled"))
        self.assertEqual(self.rollout()["progress"]["stepLeft"], "1s")
        for i in range(2):
            self.register(f"new-{i}", "2.0.0")
        harness.until(lambda: self.rollout()["rollout"]["stepState"].get("basisPoints") == 6666)
        progress = self.rollout()["progress"]
        self.assertEqual(progress["waitsFor"],
                         'silos: "Order" has 2 eligible silos at version 2.0.0, and the next step needs 3; start 1 more')
        self.assertEqual(progress["targetSilosNeeded"], 3)
        self.register("new-2", "2.0.0")
        self.until_state("COMPLETED")
        self.assertTrue(self.rollout()["rollout"]["nothingCompared"])
        self.assertNotIn("progress", self.rollout())

    def test_rollout_goes_on_after_a_crash_and_takes_each_step_once(self):
        self.begin(store=self.sqlite())
        for i in range(3):
            self.register(f"new-{i}", "2.0.0")
        self.start(steps=steps(10, 20, 40, 80, 100))
        harness.until(lambda: self.rollout()["rollout"].get("step") == 1)
        self.server.restart(crash=True)
        self.assertGreaterEqual(self.rollout()["rollout"]["step"], 1)
        self.assertRegex(self.rollout()["progress"]["waitsFor"], "^reports: ")
        self.until_state("COMPLETED", self.beat_new_silos)
        harness.until(lambda: "rollout completed" in self.server.log())
        events = re.findall(r'event="rollout (stepped|completed)" cluster=default revision=(\d+)', self.server.log())
        self.assertEqual(sorted(event for event, _ in set(events)), ["completed"] + ["stepped"] * 4)

    def test_paused_rollout_stands_still_over_a_restart(self):
        self.begin(store=self.sqlite())
        for i in range(3):
            self.register(f"new-{i}", "2.0.0")
        self.start(steps=steps(10, 100))
        self.control("PAUSE")
        self.server.restart()
        self.assertEqual(self.rollout()["progress"]["waitsFor"], "an operator: the rollout is paused")
        self.control("RESUME")
        self.until_state("COMPLETED", self.beat_new_silos)

    def test_readiness_probe_holds_the_deployment(self):
        self.begin()
        self.assertEqual(self.refused("GET", "/v1/silos/new-0/ready"), (404, "SILO_NOT_FOUND"))
        self.start(steps=steps(10, 50, 100, seconds=3600))
        self.register("new-0", "2.0.0")
        self.ok("GET", "/v1/silos/new-0/ready")
        self.register("new-1", "2.0.0")
        self.assertEqual(self.refused("GET", "/v1/silos/new-1/ready"), (400, "NOT_READY"))
        self.control("ADVANCE")
        self.assertEqual(self.refused("GET", "/v1/silos/new-1/ready"), (400, "NOT_READY"))
        self.control("ADVANCE")
        self.ok("GET", "/v1/silos/new-1/ready")
        self.control("ROLL_BACK")
        self.assertEqual(self.refused("GET", "/v1/silos/new-1/ready"), (400, "NOT_READY"))
        self.assertTrue(self.ok("GET", "/v1/silos/new-1")["silo"]["wasReady"])

    def test_another_interface_is_a_warning_while_the_rollout_is_open(self):
        self.begin()
        self.register("old-3", "1.0.0", contractFingerprint="1")
        self.register("same", "2.0.0", contractFingerprint="1")
        self.assertEqual(self.start()["warnings"], [])
        self.control("ROLL_BACK")
        self.assertEqual(self.start("3.0.0")["warnings"], [])
        self.register("other", "3.0.0", contractFingerprint="2")
        for answer in (self.rollout(), self.start("3.0.0")):
            self.assertRegex(" ".join(answer["warnings"]), 'interface of "Order" changes from version 1.0.0 to 3.0.0')
        self.control("ROLL_BACK")
        self.assertEqual(self.rollout()["warnings"], [])

    def test_strict_policy_is_a_warning_and_a_stale_etag_a_refusal(self):
        self.begin()
        self.assertEqual(self.start()["warnings"], [])
        self.control("ROLL_BACK")
        self.set_policy("COMPATIBILITY_MODE_STRICT")
        for caller, version in (("web", "1.0.0"), ("app", "1.0.0"), ("new", "2.0.0"), ("free", "")):
            self.ok("GET", f"/v1/actor-types/Order/compatible-silos?version={version}&caller={caller}")
        answer = self.start()
        self.assertRegex(answer["warnings"][0], "the mode of its policy is STRICT; it concerns (web, app|app, web). To let them")
        self.assertEqual([step["basisPoints"] for step in answer["rollout"]["steps"]], [100, 500, 2500, 10000])
        self.assertEqual({step["time"] for step in answer["rollout"]["steps"]}, {"120s"})
        messages = harness.messages()
        request = messages.ControlRolloutRequest(actor_type="Order", action="ROLLOUT_ACTION_PAUSE", if_match="1.0000000000000000")
        with self.assertRaises(grpc.RpcError) as raised:
            self.server.stub().ControlRollout(request, timeout=20)
        self.assertEqual(harness.error_info(raised.exception)[1], "ETAG_MISMATCH")
        request.if_match = answer["rollout"]["etag"]
        self.assertEqual(self.server.stub().ControlRollout(request, timeout=20).rollout.state, messages.ROLLOUT_STATE_PAUSED)

    def report_calls(self, ok, failed):
        """Of silo new-0, while the silo old-0 fails in one of a hundred calls."""
        for silo_id, version, counts in (("new-0", "2.0.0", (ok, failed)), ("old-0", "1.0.0", (990, 10))):
            calls = [{"actorType": "Order", "version": version, "ok": counts[0], "failed": counts[1]}]
            self.ok("POST", f"/v1/silos/{silo_id}/heartbeat", {"calls": calls})

    def test_version_that_fails_more_freezes_the_rollout_until_someone_decides(self):
        self.begin()
        self.register("new-0", "2.0.0")
        self.start(steps=steps(10, 100, seconds=3600), onBadVersion="BAD_VERSION_ACTION_FREEZE")
        self.report_calls(99, 1)
        self.assertNotIn("verdict", self.rollout()["progress"]["comparisons"][0])
        self.assertEqual(self.rollout()["progress"]["calledBasisPoints"], 909)
        self.until_state("FROZEN", lambda: self.report_calls(800, 200))
        decision = self.rollout()["rollout"]["decision"]
        self.assertEqual(decision["verdict"], "VERDICT_FAILS_MORE")
        self.assertEqual(int(decision["target"]["calls"]), 5 * int(decision["target"]["failed"]))
        self.assertEqual(
            self.rollout()["progress"]["waitsFor"],
            'an operator: the rollout is frozen, because calls of "Order" fail more often at version 2.0.0 than before; '
            'run `qvtctl rollout rollback Order --version 2.0.0 --cluster default` to undo it, '
            'or `qvtctl rollout resume Order --version 2.0.0 --cluster default` to go on',
        )
        warnings = self.ok("POST", "/v1/actor-types/Order/rollout", {"action": "ROLLOUT_ACTION_ADVANCE"})["warnings"]
        self.assertRegex(warnings[0], "was frozen")
        self.assertEqual(warnings[1], 'version 2.0.0 of "Order" has 1 of the 3 silos that 100% of the actors need')
        self.control("ROLL_BACK")
        self.start(steps=steps(10, 100, seconds=3600))
        self.control("PAUSE")
        self.until_state("ROLLED_BACK", lambda: self.report_calls(800, 200))

    def crashes(self, of="crashes"):
        return self.rollout()["rollout"].get(of, {}).get("count", 0)

    def test_three_crashes_stop_the_rollout_although_the_tracker_restarts(self):
        self.begin(store=self.sqlite())
        self.start(steps=steps(10, 100, seconds=3600), onBadVersion="BAD_VERSION_ACTION_FREEZE")
        self.register("new-0", "2.0.0", instance=1)
        self.register("new-0", "2.0.0", instance=1)
        self.register("old-0", "2.0.0", instance=2)
        self.assertEqual((self.crashes(), self.crashes("currentCrashes")), (0, 0))
        self.register("new-0", "2.0.0", instance=3, ttl="2s")
        harness.until(lambda: self.crashes() == 2)
        self.server.restart(crash=True)
        self.register("old-0", "2.0.0", instance=3)
        self.until_state("FROZEN")
        self.assertEqual(self.rollout()["rollout"]["decision"]["verdict"], "VERDICT_CRASHES")
        self.control("RESUME")
        self.assertEqual(self.control("ADVANCE")["state"], "ROLLOUT_STATE_RUNNING")
        self.assertNotRegex(self.rollout()["progress"]["waitsFor"], "stops")
        self.register("old-0", "2.0.0", instance=4)
        self.until_state("FROZEN")

    def test_silence_of_a_step_is_not_forgotten_in_a_restart(self):
        self.begin(store=self.sqlite())
        self.start(steps=steps(50, 100))
        self.control("PAUSE")
        for i in range(3):
            self.register(f"new-{i}", "2.0.0")
        self.report_calls(0, 0)
        self.control("RESUME")
        self.server.restart(crash=True)
        harness.until(lambda: self.beat_new_silos() or self.rollout()["progress"]["waitsFor"].startswith("answers"))

    def test_single_step_needs_a_baseline_and_a_new_cluster_has_none(self):
        self.begin()
        rollout = {"targetVersion": "2.0.0", "actorTypes": [{"actorType": "Order"}], "steps": steps(100),
                   "requireComparison": True}
        self.register("new-0", "2.0.0")
        self.report_calls(0, 0)
        self.assertEqual(self.ok("POST", "/v1/rollouts", {"rollout": rollout})["warnings"], [])
        self.ok("DELETE", "/v1/clusters/default?force=true")
        self.register("old-0", "1.0.0")
        self.assertEqual(self.refused("POST", "/v1/rollouts", {"rollout": rollout})[0], 400)
        self.assertRegex(" ".join(self.start(steps=steps(100))["warnings"]), "cannot be compared")

    def test_silos_that_are_replaced_without_a_rollout_share_the_actors(self):
        self.begin()
        self.start("1.5.0")
        self.control("ROLL_BACK")
        for i in range(2):
            self.register(f"new-{i}", "2.0.0")
            self.ok("DELETE", f"/v1/silos/old-{i}")
        harness.until(lambda: "takes 66.66% of them without a rollout" in " ".join(self.rollout().get("warnings", [])))
        self.assertEqual(self.ok("GET", "/v1/status")["warnings"], self.rollout()["warnings"])
        self.assertAlmostEqual(len(self.actors_at("2.0.0")) / ACTORS, 2 / 3, delta=0.1)

    def test_rollback_does_not_give_all_actors_to_an_overflow(self):
        self.begin()
        self.start("1.5.0", steps=steps(100, seconds=0))
        for i in range(3):
            self.register(f"mid-{i}", "1.5.0")
        self.until_state("COMPLETED")
        for silo_id in ("old-0", "old-1", "old-2"):
            self.ok("DELETE", f"/v1/silos/{silo_id}")
        for i in range(2):
            self.register(f"new-{i}", "2.0.0")
            self.ok("DELETE", f"/v1/silos/mid-{i}")
        harness.until(lambda: self.actors_at("2.0.0"))
        rollback = {"action": "ROLLOUT_ACTION_ROLL_BACK"}
        self.assertEqual(self.refused("POST", "/v1/actor-types/Order/rollout", rollback), (400, "ROLLOUT_CLOSED"))
        self.start()
        self.control("ROLL_BACK")
        self.assertEqual(self.actors_at("2.0.0"), set())

    def test_version_that_a_downgrade_left_behind_does_not_make_a_stop_safe(self):
        self.begin()
        for i in range(3):
            self.register(f"new-{i}", "0.9.0")
        self.start("0.9.0", steps=steps(100, seconds=0), actorTypes=[{"actorType": "Order", "fromVersion": "1.0.0"}])
        self.until_state("COMPLETED")
        check = self.ok("POST", "/v1/stop-check", {"siloIds": ["new-0", "new-1", "new-2"]})
        self.assertEqual(check["result"], "STOP_RESULT_DEGRADED")

    def pause_expiry(self, *living):
        """Three silos of the target fall silent, which pauses expiry. Only the living ones send heartbeats."""
        self.server = self.serve("--lease-ttl=2s")
        self.set_policy("COMPATIBILITY_MODE_MAJOR")
        self.register("old-0", "1.0.0", ttl="600s")
        self.register("new-3", "2.0.0", ttl="600s")
        self.start(steps=steps(10, 100, seconds=3600))
        for silo_id in {"old-0"} - set(living):
            self.ok("DELETE", f"/v1/silos/{silo_id}")
        for i in range(3):
            self.register(f"new-{i}", "2.0.0", instance=1, ttl="5s")
        harness.until(lambda: self.ok("GET", "/v1/status").get("expiryPaused"))

    def test_paused_expiry_does_not_hide_crashes_while_old_silos_are_heard(self):
        self.pause_expiry("old-0")
        harness.until(lambda: self.rollout()["rollout"].get("crashes", {}).get("processes") == 3)
        self.assertEqual(self.crashes(), 1)

    def test_paused_expiry_holds_the_step_and_a_reboot_is_one_crash(self):
        self.pause_expiry()
        self.assertRegex(self.rollout()["progress"]["waitsFor"], "^heartbeats")
        for i in range(3):
            self.register(f"new-{i}", "2.0.0", instance=2, ttl="600s")
        self.assertEqual(self.crashes(), 1)
        self.assertRegex(self.rollout()["progress"]["waitsFor"], "^time")

    def test_suspect_silos_do_not_replace_the_last_one_that_is_heard(self):
        self.pause_expiry()
        self.actors_at("2.0.0")
        self.assertEqual(self.ok("POST", "/v1/stop-check", {"siloIds": ["new-3"]})["result"], "STOP_RESULT_BLOCKED")

    def test_states_that_the_version_before_cannot_read_freeze_the_rollout(self):
        self.begin()
        self.register("old-0", "1.0.0", stateSchema={"readsMin": 1, "readsMax": 1, "writes": 1})
        self.start(steps=steps(50, 100, seconds=3600))
        self.register("new-0", "2.0.0", stateSchema={"readsMin": 1, "readsMax": 2, "writes": 2})
        self.until_state("FROZEN")
        why = 'version 1.0.0 of "Order" cannot read the states that version 2.0.0 saves'
        self.assertIn(why, self.rollout()["progress"]["waitsFor"])
        self.assertEqual(self.actors_at("2.0.0"), set())
        self.control("ROLL_BACK")
        rollout = {"targetVersion": "2.0.0", "actorTypes": [{"actorType": "Order"}]}
        self.assertEqual(self.refused("POST", "/v1/rollouts", {"rollout": rollout}), (400, "STATE_UNREADABLE"))
        self.start(steps=steps(100, seconds=0), oneWay=True)
        self.register("new-1", "2.0.0")
        self.register("new-2", "2.0.0")
        self.until_state("COMPLETED")
        path = "/v1/actor-types/Order/rollout"
        self.assertEqual(self.refused("POST", path, {"action": "ROLLOUT_ACTION_ROLL_BACK"}), (400, "STATE_UNREADABLE"))

    def test_rollouts_are_listed_in_pages(self):
        self.begin()
        for _ in range(3):
            self.start()
            self.control("ROLL_BACK")
        self.start()
        numbers, token = [], ""
        while True:
            page = self.ok("GET", f"/v1/rollouts?page_size=2&page_token={token}")
            numbers += [int(rollout["number"]) for rollout in page["rollouts"]]
            token = page.get("nextPageToken", "")
            if not token:
                break
        self.assertEqual(numbers, [1, 3, 5, 7])
        self.assertEqual([rollout["number"] for rollout in self.ok("GET", "/v1/rollouts?open_only=true")["rollouts"]], ["7"])


if __name__ == "__main__":
    harness.main()
