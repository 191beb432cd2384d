"""Silos and rollouts for tests of the commands that a pipeline runs."""

import subprocess

from imports import harness
from harness import qvtctl
from qvtctl_case import QvtctlTestCase


class PipelineCase(QvtctlTestCase):
    """Sets its scenes over HTTP, which is faster than a run of qvtctl for each silo."""

    def post(self, path, body):
        answer = self.server.curl("POST", path, body)
        self.assertEqual(200, answer.status, answer)
        return answer.json

    def silo(self, silo_id, version, types=("Order",), **fields):
        versions = {name: {"version": version} for name in types}
        silo = {"siloId": silo_id, "address": silo_id, "port": 1, "actorTypeVersions": versions, **fields}
        self.post("/v1/silos", {"silo": silo})

    def start(self, version, *steps, types=("Order",), **fields):
        steps = steps or [{"basisPoints": 1000, "time": "3600s"}, {"basisPoints": 10000}]
        rollout = {"targetVersion": version, "actorTypes": [{"actorType": name} for name in types], "steps": steps, **fields}
        self.post("/v1/rollouts", {"rollout": rollout, "who": "ci"})

    def control(self, action):
        self.post("/v1/actor-types/Order/rollout", {"action": f"ROLLOUT_ACTION_{action}"})

    def ends(self, expected, *words):
        """All that a command prints, if it ends with this code."""
        code, out, err = qvtctl(*words, server=self.server)
        self.assertEqual(expected, code, out + err)
        return out + err

    def spawn(self, *words):
        command = [harness.QVTCTL, *words, "--endpoint", self.server.grpc]
        stream = harness.LineStream(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        self.addCleanup(stream.close)
        return stream

    def read_until(self, stream, part):
        while part not in stream.read_line():
            pass
