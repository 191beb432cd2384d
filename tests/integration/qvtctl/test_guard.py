#!/usr/bin/python3
"""The guard as operators meet it: restarts that count as crashes, tolerances, and comparisons of several actor types, and
the builds of services."""

import base64
import json
import tempfile

from imports import harness
from exit_codes import DONE, REFUSED, USAGE
from pipeline_case import PipelineCase

POLICY = """
policies:
  - mode: major
    rollout:
      steps: ["50%%:1h", "100%%"]
      tolerate: {%s}
"""


class Guard(PipelineCase):
    def status(self):
        return json.loads(self.ends(DONE, "rollout", "status", "Order", "--output", "json"))

    def crashes(self):
        return self.status()["rollout"].get("crashes", {}).get("count", 0)

    def process(self, number, **fields):
        """A process of the silo "new" registers."""
        self.silo("new", "2.0.0", instanceId=base64.b64encode(bytes([number]) * 16).decode(), **fields)

    def leave(self, query=""):
        self.assertEqual(200, self.server.curl("DELETE", f"/v1/silos/new{query}").status)

    def report(self, silo_id, version, ok, failed=0):
        self.post(f"/v1/silos/{silo_id}/heartbeat",
                  {"calls": [{"actorType": "Order", "version": version, "ok": ok, "failed": failed}]})

    def test_process_that_ends_by_itself_and_returns_counts_once_as_a_crash(self):
        self.silo("old", "1.0.0")
        self.process(1)
        self.leave()
        self.start("2.0.0")
        self.process(2)
        self.assertEqual(0, self.crashes(), "it ended before the rollout")
        self.leave()
        self.process(2)
        self.assertEqual(0, self.crashes(), "the process is the same")
        self.ends(DONE, "silo", "drain", "new")
        self.leave()
        self.process(3)
        self.assertEqual(0, self.crashes(), "an operator drained it")
        self.leave()
        self.process(4)
        self.assertEqual(1, self.crashes())
        self.leave("?crashed=true")
        self.process(5)
        self.assertEqual(2, self.crashes())
        self.process(5, scheduling="SCHEDULING_DRAINING")
        self.leave()
        self.process(6)
        harness.until(lambda: self.status()["rollout"].get("decision", {}).get("verdict") == "VERDICT_CRASHES")

    def apply(self, expected, tolerance):
        with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
            file.write(POLICY % tolerance)
            file.flush()
            return self.ends(expected, "apply", "-f", file.name)

    def test_policy_says_what_is_not_worth_a_stop(self):
        self.assertRegex(self.apply(REFUSED, "failures: some"), r'tolerate.failures.*"some" is not a share')
        self.assertRegex(self.apply(USAGE, "latency: 50"), "'50' needs a unit")
        self.apply(DONE, "failures: 0.5%, latency: 50ms")
        self.silo("old", "1.0.0")
        self.report("old", "1.0.0", 100000)
        self.silo("new", "2.0.0")
        self.assertEqual({"failures": "0.5%", "latency": "0.050s", "endpoints": []}, self.status()["rollout"]["tolerate"])

        def serve(failed):
            self.report("old", "1.0.0", 100000)
            self.report("new", "2.0.0", 100000 - failed, failed)
            return self.status()

        self.assertRegex(serve(400)["progress"]["waitsFor"], "^time")
        harness.until(lambda: serve(4000)["rollout"].get("decision", {}).get("verdict") == "VERDICT_FAILS_MORE")

    def test_type_without_calls_does_not_hold_up_a_required_comparison(self):
        types = ("Idle", "Order")
        self.silo("old", "1.0.0", types)
        self.silo("new", "2.0.0", types)
        self.start("2.0.0", {"basisPoints": 5000, "time": "0s"}, {"basisPoints": 10000, "time": "0s"}, types=types,
                   requireComparison=True)
        self.report("old", "1.0.0", 200)
        self.report("new", "2.0.0", 199)
        self.assertRegex(self.status()["progress"]["waitsFor"], "^calls")
        harness.until(lambda: self.report("new", "2.0.0", 200) or self.status()["rollout"]["state"] == "ROLLOUT_STATE_COMPLETED")


class Services(PipelineCase):
    """The service "orders" has three silos of the build "old", and one of the build "new"."""

    def pod(self, silo_id):
        self.silo(silo_id, "1.0.0", service="orders", buildId=silo_id[:3])

    def begin(self, steps):
        self.ends(DONE, "policy", "set", "orders", "--steps", steps, "--min-ready", "1")
        for number in range(3):
            self.pod(f"old-{number}")
        self.report("old-0", 0)
        self.pod("new-0")

    def status(self):
        return json.loads(self.ends(DONE, "rollout", "status", "orders", "--output", "json"))

    def report(self, silo_id, failed):
        self.post(f"/v1/silos/{silo_id}/heartbeat", {"calls": [{"actorType": "Order", "version": "1.0.0", "ok": 1000 - failed,
                                                                "failed": failed}]})

    def call_both(self, old_failed, new_failed):
        self.report("old-0", old_failed)
        self.report("new-0", new_failed)
        return self.status()

    def old_slots(self):
        routes = self.server.curl("GET", "/v1/actor-types/Order/routes").json
        return sum(routes["silos"][slot["silos"][0]]["siloId"].startswith("old") for slot in routes["slots"])

    def test_build_that_restarts_again_and_again_is_rolled_back(self):
        self.begin("25%:1h,100%")
        for _ in range(3):
            self.assertEqual(200, self.server.curl("DELETE", "/v1/silos/new-0").status)
            self.pod("new-0")
        harness.until(lambda: self.status()["rollout"]["state"] == "ROLLOUT_STATE_ROLLED_BACK")
        self.assertEqual("VERDICT_CRASHES", self.status()["rollout"]["decision"]["verdict"])

    def test_last_step_asks_the_current_build_and_waits_while_it_fails_too(self):
        self.begin("100%:1h")
        for number in (1, 2):
            self.pod(f"new-{number}")
        harness.until(lambda: self.old_slots() == 0)
        self.report("new-0", 400)
        harness.until(lambda: self.old_slots() == 512)
        self.assertRegex(self.call_both(400, 400)["progress"]["waitsFor"], "^recovery")
        self.assertRegex(self.ends(DONE, "status"), "warning .* waits for recovery: .* at both versions")
        harness.until(lambda: self.call_both(0, 0)["progress"]["waitsFor"].startswith("time"))
        self.assertEqual(0, self.old_slots())
        harness.until(lambda: self.call_both(0, 1000)["rollout"]["state"] == "ROLLOUT_STATE_ROLLED_BACK")


if __name__ == "__main__":
    harness.main()
