#!/usr/bin/python3
"""What the metrics and the log of a real qvtd say of rollouts and overflows."""

import base64
import json
import os
import re
import subprocess
import time

from imports import harness

STEPS = [{"basisPoints": 2500, "time": "3600s"}, {"basisPoints": 5000, "time": "3600s"}, {"basisPoints": 10000}]
FREEZING = {"steps": STEPS, "onBadVersion": "BAD_VERSION_ACTION_FREEZE"}


class Rollouts(harness.TestCase):
    def begin(self, *flags, store="memory"):
        self.server = self.serve("--log-format=json", "--log-level=info", *flags, store=store)

    def call(self, method, path, body=None):
        answer = self.server.curl(method, f"/v1/{path}", body)
        self.assertEqual(200, answer.status, answer.body)
        return answer.json

    def register(self, silo, version, types=("Order",), **more):
        versions = {name: {"version": version} for name in types}
        instance = base64.b64encode(os.urandom(16)).decode()
        self.call("POST", "silos", {"silo": {"siloId": silo, "address": silo, "port": 1, "instanceId": instance,
                                             "actorTypeVersions": versions, **more}})

    def start(self, version, types=("Order",)):
        named = [{"actorType": name, "fromVersion": "1.0.0"} for name in types]
        self.call("POST", "rollouts", {"rollout": {"actorTypes": named, "targetVersion": version, **FREEZING}})

    def control(self, action):
        self.call("POST", "actor-types/Order/rollout", {"action": f"ROLLOUT_ACTION_{action}"})

    def report(self, failed):
        """Each version reports 1,000 calls. So many of the target's calls failed."""
        for silo, version, bad in (("old", "1.0.0", 0), ("new", "2.0.0", failed)):
            calls = [{"actorType": "Order", "version": version, "ok": 1000 - bad, "failed": bad}]
            self.call("POST", f"silos/{silo}/heartbeat", {"calls": calls})

    def metric(self, name):
        """The values, by the values of their labels after the cluster."""
        text = self.server.curl("GET", "/metrics").body
        samples = re.findall(rf'^qvt_{name}{{cluster="default",(.*)}} (\S+)$', text, re.MULTILINE)
        found = {" ".join(map(json.loads, re.findall(r'"(?:\\.|[^"\\])*"', labels))): float(value)
                 for labels, value in samples}
        self.assertEqual(len(samples), len(found))
        return found

    def lines(self, event, *keys):
        logged = [json.loads(line) for line in self.server.log().splitlines()]
        return [[line[key] for key in keys] for line in logged if line["event"] == event]

    def pair(self):
        self.register("old", "1.0.0")
        self.register("new", "2.0.0")
        self.start("2.0.0")

    def test_only_the_last_rollout_of_each_type_has_series(self):
        self.begin()
        odd = 'A"b\\c\nd'
        self.register("old", "1.0.0", ["Order", odd])
        self.start("2.0.0", ["Order", odd])
        self.assertEqual({"Order 2.0.0": 0.25, f"{odd} 2.0.0": 0.25}, self.metric("rollout_share_ratio"))
        self.control("ROLL_BACK")
        self.assertLess(abs(self.metric("rollout_changed_seconds")["Order 2.0.0"] - time.time()), harness.PATIENCE_S)
        self.start("3.0.0")
        self.assertEqual({"Order 3.0.0 RUNNING": 1, f"{odd} 2.0.0 ROLLED_BACK": 1}, self.metric("rollout_state"))
        for _ in STEPS:
            self.control("ADVANCE")
        self.assertEqual({"Order 3.0.0 COMPLETED": 1, f"{odd} 2.0.0 ROLLED_BACK": 1}, self.metric("rollout_state"))
        self.assertEqual({"Order 3.0.0": 1, f"{odd} 2.0.0": 0}, self.metric("rollout_share_ratio"))
        done = subprocess.run(["promtool", "check", "metrics"], input=self.server.curl("GET", "/metrics").body,
                              capture_output=True, text=True, check=False)
        self.assertEqual((0, "", ""), (done.returncode, done.stdout, done.stderr))

    def test_the_metrics_can_be_read_in_each_state_of_a_rollout(self):
        def expect(*states):
            seen.update(states)
            self.assertCountEqual(states, [labels.split()[-1] for labels in self.metric("rollout_state")])
            counted = {state: int(state in states) for state in ("RUNNING", "PAUSED", "FROZEN")}
            self.assertEqual(counted, self.metric("rollouts"))
            self.assertIn('qvt_silos_contested{cluster="default"} 0\n', self.server.curl("GET", "/metrics").body)

        seen = set()
        self.begin()
        self.call("POST", "policies", {"policies": [{"rollout": FREEZING}]})
        self.register("old", "1.0.0", ["Cart", "Order"])
        self.register("new", "2.0.0", ["Cart", "Order"])
        expect("RUNNING", "RUNNING")
        self.control("PAUSE")
        expect("PAUSED", "PAUSED")
        self.control("RESUME")
        self.call("POST", "rollouts", {"rollout": {"actorTypes": [{"actorType": "Order"}], "targetVersion": "3.0.0"},
                                       "replace": True})
        expect("REPLACED", "RUNNING")
        self.call("POST", "actor-types/Order/rollout", {"action": "ROLLOUT_ACTION_FREEZE", "why": "a test"})
        expect("REPLACED", "FROZEN")
        self.control("ROLL_BACK")
        expect("REPLACED", "ROLLED_BACK")
        self.start("4.0.0")
        for _ in STEPS:
            self.control("ADVANCE")
        expect("REPLACED", "COMPLETED")
        self.assertCountEqual(harness.messages().RolloutState.keys(),
                              [f"ROLLOUT_STATE_{each}" for each in {*seen, "UNSPECIFIED"}])

    def test_an_approval_is_asked_for_only_when_the_step_has_its_silos(self):
        self.begin()
        self.register("old", "1.0.0")
        steps = [{"basisPoints": 100, "approval": True}, *STEPS]
        rollout = {"actorTypes": [{"actorType": "Order"}], "targetVersion": "2.0.0", "steps": steps}
        self.call("POST", "rollouts", {"rollout": rollout})
        self.assertEqual({"Order 2.0.0": 0}, self.metric("rollout_waits_for_approval"))
        self.register("new", "2.0.0")
        harness.until(lambda: self.metric("rollout_waits_for_approval")["Order 2.0.0"])
        self.control("APPROVE")
        self.assertEqual({"Order 2.0.0": 0}, self.metric("rollout_waits_for_approval"))

    def test_the_calls_of_all_steps_count_and_stay_after_the_end(self):
        self.begin()
        self.pair()
        self.report(1)
        self.control("ADVANCE")
        self.report(1)
        for _ in ("open", "rolled back"):
            self.assertEqual({"Order 2.0.0 target": 2000, "Order 1.0.0 current": 2000}, self.metric("rollout_calls"))
            self.assertEqual({"Order 2.0.0 target": 2, "Order 1.0.0 current": 0}, self.metric("rollout_failed_calls"))
            self.control("ROLL_BACK")

    def test_a_suspicion_is_cleared_and_the_next_one_becomes_a_finding(self):
        self.begin()
        self.pair()
        self.report(300)
        harness.until(lambda: self.metric("rollout_suspected")["Order 2.0.0"])
        harness.until(lambda: self.report(0) or not self.metric("rollout_suspected")["Order 2.0.0"])
        harness.until(lambda: self.report(900) or "Order 2.0.0 FROZEN" in self.metric("rollout_state"))
        self.assertEqual({"Order 2.0.0 FAILS_MORE": 1, "Order 2.0.0 SLOWER": 0, "Order 2.0.0 CRASHES": 0,
                          "Order 2.0.0 ANSWERS_DIFFER": 0, "Order 2.0.0 FINDS_NO_VERSION": 0,
                          "Order 2.0.0 UNREACHABLE": 0}, self.metric("rollout_findings"))
        self.assertEqual({"Order 2.0.0 FAILS_MORE: calls fail more often than before": 1},
                         self.metric("rollout_finding_info"))
        line = ["Order", "2.0.0", "FAILS_MORE"]
        self.assertEqual([line, line], self.lines("suspicion raised", "type", "version", "kind"))
        self.assertEqual([line], self.lines("suspicion cleared", "type", "version", "kind"))

    def test_crashes_are_counted_and_logged_also_after_a_restart(self):
        self.begin(store=self.sqlite())
        self.pair()
        self.server.restart()
        self.register("new", "2.0.0")
        self.register("new", "2.0.0")
        self.register("brief", "2.0.0", leaseTtl="1s")
        harness.until(lambda: "Order 2.0.0 FROZEN" in self.metric("rollout_state"))
        self.register("old", "1.0.0")
        self.assertEqual({"Order 2.0.0 target": 3, "Order 1.0.0 current": 1}, self.metric("rollout_crashes"))
        self.assertEqual(1, self.metric("rollout_findings")["Order 2.0.0 CRASHES"])
        self.assertEqual([["Order", "2.0.0", "new", 1], ["Order", "2.0.0", "new", 2], ["Order", "2.0.0", "brief", 3]],
                         self.lines("target silo crashed", "type", "version", "silo", "crashes"))
        self.assertEqual([["brief", "Order", "DEAD"]], self.lines("silo expired", "key", "types", "status"))
        self.server.restart()
        self.assertEqual({"Order 2.0.0 CRASHES: silos of the target version crash": 1}, self.metric("rollout_finding_info"))

    def test_a_stop_by_hand_has_its_reason_as_the_cause(self):
        self.begin()
        self.pair()
        self.call("POST", "actor-types/Order/rollout", {"action": "ROLLOUT_ACTION_FREEZE", "why": 'a "sale"'})
        self.assertEqual({'Order 2.0.0 STOPPED: a "sale"': 1}, self.metric("rollout_finding_info"))
        self.control("RESUME")
        self.assertEqual({}, self.metric("rollout_finding_info"))
        self.control("ROLL_BACK")
        self.assertEqual({"Order 2.0.0 STOPPED: somebody stopped the rollout, and gave no reason": 1},
                         self.metric("rollout_finding_info"))

    def test_a_rollout_is_stalled_until_its_silo_comes(self):
        self.begin("--stalled-after=1s")
        self.register("old", "1.0.0")
        self.start("2.0.0")
        harness.until(lambda: self.metric("rollout_stalled") == {"Order 2.0.0": 1})
        self.register("new", "2.0.0")
        harness.until(lambda: self.metric("rollout_stalled") == {"Order 2.0.0": 0})

    def test_an_overflow_begins_grows_and_ends(self):
        self.begin()
        for number in range(4):
            self.register(f"old-{number}", "1.0.0")
        self.start("2.0.0")
        self.control("ROLL_BACK")
        for number in range(4):
            self.register(f"new-{number}", "3.0.0")
        self.call("DELETE", "silos/old-0")
        self.assertEqual({"Order 1.0.0": 0}, self.metric("current_version_silos_missing"))
        for gone in (2, 3):
            self.call("DELETE", f"silos/old-{gone}")
            harness.until(lambda: self.metric("current_version_overflow_ratio") == {"Order 1.0.0": gone / 4})
            self.assertEqual({"Order 1.0.0": gone}, self.metric("current_version_silos_missing"))
        for number in (2, 3):
            self.register(f"old-{number}", "1.0.0")
        harness.until(lambda: self.metric("current_version_overflow_ratio") == {"Order 1.0.0": 0})
        for event in ("overflow began", "overflow ended"):
            self.assertEqual([["Order", "1.0.0", "3.0.0"]], self.lines(event, "type", "version", "to"))


if __name__ == "__main__":
    harness.main()
