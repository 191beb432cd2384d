"""A tracker, and clients that reach it through a reverse proxy."""

import subprocess

from imports import harness


def describe_silo(silo_id, version="1.0.0"):
    return {"silo": {"siloId": silo_id, "address": "127.0.0.1", "port": harness.free_port(), "status": "SILO_STATUS_ACTIVE",
                     "leaseTtl": "600s", "actorTypeVersions": {"Order": {"version": version}}}}


class IngressCase(harness.TestCase):
    endpoint = None  # the proxy's address for gRPC

    def setUp(self):
        super().setUp()
        self.tracker = self.serve("--http-host=qvt.internal", store=self.sqlite(), long_leases=False)

    def client_environment(self):
        return self.tracker.environment | {"QVT_ENDPOINTS": self.endpoint}

    def start(self, *command):
        process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                   cwd=self.folder, env=self.client_environment())
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def start_qvtctl(self, *words):
        return self.start(harness.QVTCTL, *words)

    def finish(self, process, code=0):
        """Returns the output."""
        output, _ = process.communicate(timeout=harness.PATIENCE_S)
        self.assertEqual(code, process.returncode, output)
        return output

    def qvtctl(self, *words, code=0):
        done = harness.qvtctl(*words, "--timeout=25s", input="", stderr=subprocess.STDOUT, cwd=self.folder,
                              env=self.client_environment())
        self.assertEqual(code, done.returncode, done.stdout)
        return done.stdout

    def get(self, path):
        return self.tracker.curl("GET", f"/v1/{path}").json

    def register(self, silo_id, version="1.0.0"):
        self.assertEqual(200, self.tracker.curl("POST", "/v1/silos", describe_silo(silo_id, version)).status)

    def until_active(self, silo_id):
        harness.until(lambda: self.get(f"silos/{silo_id}").get("silo", {}).get("status") == "SILO_STATUS_ACTIVE",
                      what=f"the start of {silo_id}")
