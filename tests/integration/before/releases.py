"""Builds the last release (build.sh), and runs its programs beside today's. The file last_release names its commit.

QVT_BIN_DIR is in a release build of today, because an old program cannot load a library with sanitizers.
"""

import json
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[1:1] = [str(HERE.parents[1] / folder) for folder in ("support", "stored")]

import harness  # noqa: E402
from harness import until  # noqa: E402
from redis_harness import RedisServer  # noqa: E402


def build_last_release(*programs):
    """The folder of the build. The sources are two folders above it."""
    command = [HERE / "build.sh", (HERE / "last_release").read_text().strip(), *programs]
    return Path(subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.strip())


BEFORE = build_last_release("qvtd", "qvtctl", "example_silo")
TODAY = harness.BIN_DIR.parent
VERSIONS = (BEFORE, TODAY)
BOTH_WAYS = ((BEFORE, TODAY), (TODAY, BEFORE))


def qvtctl(build, server, *words):
    done = harness.qvtctl(*words, "-o", "json", server=server, check=True, program=build / "bin/qvtctl")
    return json.loads(done.stdout) if done.stdout else None


def register(build, server, silo_id, version, address=None):
    place = ["--address", address or silo_id, "--port", "9000"]
    qvtctl(build, server, "silo", "register", silo_id, *place, "--type", f"Order={version}")


def register_build(server, silo_id, build=None):
    silo = {"siloId": silo_id, "address": silo_id, "port": 9000, "service": "orders", "buildId": build or silo_id,
            "actorTypeVersions": {"Order": {"version": "1.0.0"}}}
    answer = server.curl("POST", "/v1/silos", {"silo": silo})
    assert answer.status == 200, answer


def found(server):
    answer = server.curl("GET", "/v1/actor-types/Order/compatible-silos").json
    return {silo["siloId"] for silo in answer.get("silos", [])}


def policies(server):
    answer = server.curl("GET", "/v1/policies").json
    return {policy.get("actorType", ""): policy["mode"] for policy in answer.get("policies", [])}


def scheduling(server, silo_id):
    return server.curl("GET", f"/v1/silos/{silo_id}").json["silo"]["scheduling"]


def builds(server):
    """The id and the standing of each build. The current build is the first."""
    services = server.curl("GET", "/v1/services?linearizable=true").json.get("services", [])
    return [f"{build['buildId']} {build['standing'].removeprefix('STANDING_').lower()}"
            for service in services for build in service["builds"]]


class Case(harness.TestCase):
    def run_tracker(self, build, store, *flags):
        server = harness.Server(store=store, args=harness.with_long_leases(flags))
        server.program = build / "bin/qvtd"
        server.start()
        self.addCleanup(self._end, server)
        return server

    def run_wrapper(self, tool, endpoints, build, *more_flags):
        """Runs a silo of the service orders under `qvtctl silo run`. Its id is the build."""
        flags = [f"--endpoint={endpoints}", "--service=orders", f"--build={build}", *more_flags]
        command = [tool / "bin/qvtctl", "silo", "run", build, *flags, "--", "cat"]
        wrapper = self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL))
        self.addCleanup(wrapper.kill)
        return wrapper


__all__ = ["RedisServer", "until"]
