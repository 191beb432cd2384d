#!/usr/bin/python3
"""Silos of libqvt in an upgrade: a drained one empties itself, calls of a bad version freeze its rollout, and the tracker knows
who calls which version."""

import os
import subprocess
from pathlib import Path

from imports import harness

SILO = Path(os.environ.get("QVT_TEST_BIN_DIR", harness.BIN_DIR.parent / "tests/bin")) / "libqvt_upgrade_silo"


class Upgrades(harness.TestCase):
    def start(self, server, silo_id, version="1.0.0", failed=0):
        silo = subprocess.Popen([SILO, silo_id, version, str(failed)], stdout=subprocess.PIPE, text=True,
                                env={**os.environ, "QVT_ENDPOINTS": server.grpc})
        self.addCleanup(silo.stdout.close)
        self.addCleanup(silo.wait)
        self.addCleanup(silo.kill)
        self.expect(silo, "joining", "active")
        return silo

    def expect(self, silo, *lines):
        self.assertEqual([*lines], [silo.stdout.readline().strip() for _ in lines])

    def ok(self, server, method, path, body=None):
        answer = server.curl(method, path, body)
        self.assertEqual(200, answer.status, answer)
        return answer.json

    def drain(self, server, silo_id):
        return harness.qvtctl("silo", "drain", silo_id, "--wait", server=server)

    def test_drained_silo_empties_itself_and_returns_when_the_drain_is_cancelled(self):
        server = self.serve("--cache-ttl=1s", long_leases=False)
        first, _ = self.start(server, "a"), self.start(server, "b")
        done = self.drain(server, "a")
        self.assertEqual(0, done.returncode, done)
        self.expect(first, "draining", "saved order-1")
        self.assertEqual("DRAIN_PHASE_EMPTY", self.ok(server, "GET", "/v1/silos/a/drain")["drain"]["phase"])
        self.assertEqual("SILO_STATUS_ACTIVE", self.ok(server, "GET", "/v1/silos/a")["silo"]["status"])
        self.ok(server, "PATCH", "/v1/silos/a", {"silo": {"scheduling": "SCHEDULING_SCHEDULABLE"}})
        self.expect(first, "active")
        first.terminate()
        self.expect(first, "draining", "saved order-1", "shutting down")
        self.assertEqual(0, first.wait(harness.PATIENCE_S))

    def test_calls_of_a_bad_version_roll_it_back(self):
        server = self.serve(long_leases=False)
        for silo_id, version, failed in (("old", "1.0.0", 1), ("new", "2.0.0", 50)):
            self.start(server, silo_id, version, failed)
        steps = [{"basisPoints": 5000, "time": "600s"}, {"basisPoints": 10000, "time": "600s"}]
        rollout = {"targetVersion": "2.0.0", "actorTypes": [{"actorType": "Order", "fromVersion": "1.0.0"}], "steps": steps}
        self.ok(server, "POST", "/v1/rollouts", {"rollout": rollout})

        def rolled_back():
            rollout = self.ok(server, "GET", "/v1/actor-types/Order/rollout")["rollout"]
            return rollout if rollout["state"] == "ROLLOUT_STATE_ROLLED_BACK" else None

        decision = harness.until(rolled_back, what="the rollback")["decision"]
        self.assertEqual("VERDICT_FAILS_MORE", decision["verdict"])
        self.assertAlmostEqual(0.5, int(decision["target"]["failed"]) / int(decision["target"]["calls"]), delta=0.2)

    def test_tracker_knows_who_calls_which_version(self):
        server = self.serve(long_leases=False)
        self.start(server, "caller")

        def versions():
            return self.ok(server, "GET", "/v1/versions").get("versions", [])

        # The first find asks the tracker. The others are answered in the silo, and reported every 10 s.
        harness.until(lambda: versions() and int(versions()[0].get("finds", 0)) > 100, what="the reported finds")
        self.assertEqual(["caller"], [caller["name"] for caller in versions()[0]["callers"]])


if __name__ == "__main__":
    harness.main()
