#!/usr/bin/python3
"""A rare method fails beside other errors. The rollout stops, and names that method."""

import os
import subprocess
from pathlib import Path

from imports import harness

SILO = Path(os.environ.get("QVT_TEST_BIN_DIR", harness.BIN_DIR.parent / "tests/bin")) / "libqvt_naming_silo"


class Methods(harness.TestCase):
    def release(self, kind):
        server = self.serve("--home-lease=3s", long_leases=False)
        environment = {**os.environ, "QVT_ENDPOINTS": server.grpc}
        harness.qvtctl("policy", "set", "--steps", "50%,100%", "--step-time", "1h", check=True, timeout_s=None, env=environment)
        for build in ("good", "bad"):
            silo = subprocess.Popen([SILO, build, kind], env=environment)
            self.addCleanup(silo.wait)
            self.addCleanup(silo.kill)
            harness.until(lambda: "ACTIVE" in server.curl("GET", f"/v1/silos/{build}").body, what="the silo")

        def rollout():
            return server.curl("GET", "/v1/actor-types/Cart/rollout").json.get("rollout", {})

        harness.until(lambda: rollout().get("state") == "ROLLOUT_STATE_ROLLED_BACK", what="the rollback")
        self.assertRegex(rollout()["decision"]["votes"]["text"],
                         r"^Cart\.Checkout failed for (\d+) of \1 actors( at least once)?, against 0 of")

    def test_calls_that_the_silo_counts(self):
        self.release("plain")

    def test_calls_of_homed_actors(self):
        self.release("homed")


if __name__ == "__main__":
    harness.main()
