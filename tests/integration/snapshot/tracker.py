"""qvtctl and HTTP as operators use them, on trackers over SQLite and Redis."""

import json
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import redis_harness  # noqa: E402
from exit_codes import DONE  # noqa: E402
from redis_harness import harness  # noqa: E402


def register(server, silo_id, cluster="default", **more):
    silo = {"siloId": silo_id, "address": silo_id, "port": 1, "actorTypeVersions": {"Order": {"version": "1.0.0"}}}
    answer = server.curl("POST", f"/v1/clusters/{cluster}/silos", {"silo": silo, **more})
    assert answer.status == 200, answer
    return answer.json["silo"]


def set_policy(server, actor_type, mode, cluster="default"):
    path = f"/v1/clusters/{cluster}/actor-types/{actor_type}/policy"
    answer = server.curl("PUT", path, {"policy": {"mode": f"COMPATIBILITY_MODE_{mode}"}})
    assert answer.status == 200, answer


def modes(server, cluster="default"):
    """Of the policies that are set, by actor type."""
    policies = server.curl("GET", f"/v1/clusters/{cluster}/policies?linearizable=true").json.get("policies", [])
    return {policy.get("actorType", ""): policy["mode"].removeprefix("COMPATIBILITY_MODE_") for policy in policies}


def scheduling(server, silo_id, cluster="default"):
    silo = server.curl("GET", f"/v1/clusters/{cluster}/silos/{silo_id}?linearizable=true").json["silo"]
    return silo["scheduling"].removeprefix("SCHEDULING_")


def clusters(server):
    return {entry["cluster"]: entry for entry in server.curl("GET", "/v1/clusters").json.get("clusters", [])}


class TestCase(redis_harness.TestCase):
    def ctl_ok(self, server, *words, **more):
        """What the command prints; it succeeds."""
        code, out, err = harness.qvtctl(*words, server=server, text=False, **more)
        self.assertEqual((DONE, b""), (code, b"" if words[0] == "rollout" else err))  # rollouts without silos warn
        return out

    def ctl_json(self, server, *words):
        return [json.loads(line) for line in self.ctl_ok(server, *words, "-o", "json").splitlines()]

    def ctl_fails(self, expected, server, *words, **more):
        """The one line that says why."""
        code, _, err = harness.qvtctl(*words, server=server, text=False, **more)
        self.assertEqual(expected, code, err)
        self.assertEqual(1, err.count(b"\n"), err)
        return err.decode()
