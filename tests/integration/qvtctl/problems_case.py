"""A tracker whose problems a test causes and reads."""

import os
import subprocess
from urllib.parse import quote

from imports import harness
from exit_codes import DONE
from harness import qvtctl


class ProblemsCase(harness.TestCase):
    cluster = "blue"

    def setUp(self):
        super().setUp()
        self.server = self.serve()

    def ok(self, method, path, body=None):
        answer = self.server.curl(method, f"/v1/clusters/{self.cluster}/{path}", body)
        self.assertEqual(200, answer.status, answer)
        return answer.json

    def silo(self, silo_id, version="1.0.0", types=("Order",), info=None, **fields):
        versions = {name: {"version": version, **(info or {})} for name in types}
        silo = {"siloId": silo_id, "address": silo_id.encode().hex(), "port": 1, "actorTypeVersions": versions, **fields}
        self.ok("POST", "silos", {"silo": silo})

    def start(self, version, *steps, types=("Order",), **fields):
        """Unless the fields say otherwise, a finding freezes the rollout, because that is a problem with advice."""
        steps = steps or [{"basisPoints": 2500, "time": "3600s"}, {"basisPoints": 10000, "time": "3600s"}]
        rollout = {"targetVersion": version, "actorTypes": [{"actorType": name} for name in types], "steps": steps,
                   "onBadVersion": "BAD_VERSION_ACTION_FREEZE", **fields}
        self.ok("POST", "rollouts", {"rollout": rollout})

    def control(self, action, name="Order", **fields):
        return self.ok("POST", f"actor-types/{quote(name)}/rollout", {"action": f"ROLLOUT_ACTION_{action}", **fields})

    def problems(self, kind=""):
        return [one for one in self.ok("GET", "status").get("problems", []) if one["kind"].endswith(kind)]

    def kinds(self):
        return [one["kind"].removeprefix("PROBLEM_KIND_") for one in self.problems()]

    def problem(self, kind, severity):
        """Waits for the only problem of the kind. The metrics must count it, and the command for its details must work."""
        [found] = harness.until(lambda: self.problems(kind), what=kind)
        self.assertEqual(f"SEVERITY_{severity.upper()}", found["severity"])
        self.assertIn(f'qvt_problems{{cluster="{self.cluster}",kind="{kind}",severity="{severity}"}} 1\n',
                      self.server.curl("GET", "/metrics").body)
        if "detailsCommand" in found:
            self.paste(found["detailsCommand"])
        return found

    def paste(self, command, endpoint=None):
        variables = {"PATH": f"{harness.BIN_DIR}:{os.environ['PATH']}", "QVT_ENDPOINTS": endpoint or self.server.grpc}
        done = subprocess.run(command, shell=True, capture_output=True, text=True, timeout=60, env={**os.environ, **variables})
        self.assertEqual(DONE, done.returncode, f"{command}: {done.stdout}{done.stderr}")
        return done.stdout

    def end(self, kind, severity):
        self.paste(self.problem(kind, severity)["command"])
        harness.until(lambda: not self.problems(kind), what=f"the end of {kind}")

    def status(self, *words):
        code, out, err = qvtctl("status", "--cluster", self.cluster, "--endpoint", self.server.grpc, *words)
        self.assertEqual(DONE, code, err)
        return out
