"""Releases of the service `orders`, whose silos have labels. The test plays the silos and the callers over HTTP."""

import collections
import time
from collections.abc import Callable, Sequence
from typing import Any

import harness

GPU = {"gpu": "a100"}
PLAIN, LABELED = "caller=web", "caller=trainer&labels=gpu"
LATENCY_BUCKETS = 12

# Says how a call of this caller ends at this silo: "ok", "failed" or "slow".
Outcome = Callable[[str, str], str]


def always_ok(caller: str, silo_id: str) -> str:
    return "ok"


class GroupCase(harness.TestCase):
    """A subclass sets `self.server`. A silo's id begins with the name of its build, as in `old-gpu1`."""

    server: Any

    def setUp(self) -> None:
        super().setUp()
        self.reports: dict[str, int] = {}

    def ok(self, method: str, path: str, body: Any = None, server: Any = None) -> Any:
        answer = (server or self.server).curl(method, f"/v1/{path}", body)
        self.assertEqual(200, answer.status, answer)
        return answer.json

    def tracker_of(self, silo_id: str) -> Any:
        """The tracker to which the silo reports."""
        return self.server

    def deploy(self, *silo_ids: str, labels: dict[str, str] | None = None, version: str = "1.0.0", **fields: Any) -> None:
        for silo_id in silo_ids:
            silo = {"siloId": silo_id, "address": silo_id, "port": 1, "labels": labels or {}, "service": "orders",
                    "buildId": silo_id.partition("-")[0], "actorTypeVersions": {"Order": {"version": version}}}
            self.ok("POST", "silos", {"silo": silo | fields})
            self.reports.setdefault(silo_id, 0)

    def remove(self, silo_id: str) -> None:
        self.ok("DELETE", f"silos/{silo_id}")
        del self.reports[silo_id]

    def first_silos(self, caller: str) -> list[str]:
        """The first silo of each slot's route. `caller` is a query string."""
        answer = self.ok("GET", f"actor-types/Order/routes?version=1.0.0&{caller}")
        return [answer["silos"][slot["silos"][0]]["siloId"] for slot in answer["slots"] if slot.get("silos")]

    def serve_calls(self, callers: Sequence[str], outcome: Outcome = always_ok) -> None:
        """Each caller calls 256 actors, and the silos report these calls."""
        calls = collections.Counter((silo_id, outcome(caller, silo_id))
                                    for caller in callers for silo_id in self.first_silos(caller)[::4])
        for silo_id in self.reports:
            good, failed, slow = (calls[silo_id, kind] for kind in ("ok", "failed", "slow"))
            buckets = [0] * LATENCY_BUCKETS
            buckets[2], buckets[11] = good, slow
            count = {"actorType": "Order", "version": "1.0.0", "ok": good + slow, "failed": failed, "latencyBuckets": buckets}

            self.reports[silo_id] += 1
            report = {"report": self.reports[silo_id], "calls": [count] if good + failed + slow > 0 else []}
            self.ok("POST", f"silos/{silo_id}/heartbeat", report, self.tracker_of(silo_id))
        time.sleep(0.2)

    def rollout(self) -> Any:
        return self.ok("GET", "actor-types/orders/rollout")

    def serve_until_end(self, callers: Sequence[str], outcome: Outcome = always_ok) -> Any:
        """Returns the rollout when it no longer runs."""
        harness.until(lambda: self.ok("GET", "rollouts").get("rollouts"), what="the rollout")

        def find_ended() -> Any:
            self.serve_calls(callers, outcome)
            rollout = self.rollout()["rollout"]
            return rollout if rollout["state"] != "ROLLOUT_STATE_RUNNING" else None

        return harness.until(find_ended, what="the end of the rollout")

    def expect_guard_to_see_through(self, bad: str, verdict: str) -> None:
        """All labeled calls are bad, and only the old build gets them. One new silo of four is bad too."""
        def outcome(caller: str, silo_id: str) -> str:
            return bad if caller == LABELED or silo_id == "new-1" else "ok"

        callers = [PLAIN, LABELED, LABELED]
        self.ctl("policy", "set", "orders", "--steps=50%:12s,100%:1h")
        self.deploy("old-1", "old-2", "old-3")
        self.deploy("old-gpu1", "old-gpu2", labels=GPU)
        harness.until(lambda: self.ok("GET", "services").get("services"), what="the service")
        for _ in range(5):
            self.serve_calls(callers, outcome)

        # A tracker sets a silo's calls apart only after it has heard of the labeled caller.
        for tracker in {self.tracker_of(silo_id) for silo_id in self.reports}:
            harness.until(lambda: "trainer" in harness.qvtctl("versions", server=tracker).stdout, what="the caller")

        self.deploy("new-1", "new-2", "new-3", "new-4")
        rollout = self.serve_until_end(callers, outcome)
        self.assertEqual(("ROLLOUT_STATE_ROLLED_BACK", 0, verdict),
                         (rollout["state"], rollout.get("step", 0), rollout["decision"]["verdict"]))
