#!/usr/bin/python3
"""The tracker hears of each call that hangs once, although all threads of the silo's application are stuck."""

import os
import re
import subprocess
from pathlib import Path

from imports import harness

SILO = Path(os.environ.get("QVT_TEST_BIN_DIR", harness.BIN_DIR.parent / "tests/bin")) / "libqvt_hanging_silo"


class Hangs(harness.TestCase):
    def test_each_hanging_call_fails_once(self):
        server = self.serve("--home-lease=2s", long_leases=False)
        steps = [{"basisPoints": 5000, "time": "600s"}, {"basisPoints": 10000, "time": "600s"}]
        rollout = {"targetVersion": "2.0.0", "actorTypes": [{"actorType": "Order", "fromVersion": "1.0.0"}], "steps": steps}
        self.assertEqual(200, server.curl("POST", "/v1/rollouts", {"rollout": rollout}).status)
        silo = subprocess.Popen([SILO], env={**os.environ, "QVT_ENDPOINTS": server.grpc})
        self.addCleanup(silo.wait)
        self.addCleanup(silo.kill)

        def failed():
            comparison = server.curl("GET", "/v1/actor-types/Order/rollout").json["progress"]["comparisons"][0]
            return int(comparison.get("target", {}).get("failed", 0))

        def heartbeats():
            return int(re.search(r"^qvt_heartbeats_total (\d+)$", server.curl("GET", "/metrics").body, re.MULTILINE).group(1))

        harness.until(lambda: failed() >= 4, what="four failed calls")
        before = heartbeats()
        harness.until(lambda: heartbeats() >= before + 3, what="more heartbeats")
        self.assertEqual(4, failed())


if __name__ == "__main__":
    harness.main()
