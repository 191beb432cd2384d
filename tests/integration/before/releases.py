"""Builds an earlier release (build.sh), and runs its programs beside today's.

QVT_BIN_DIR is in a release build of today: a program of before cannot load a library with sanitizers.
"""

import json
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))

import harness  # noqa: E402
from harness import until  # noqa: E402
from redis_harness import RedisServer  # noqa: E402

TODAY = harness.BIN_DIR.parent


def build_release(commit, *programs):
    """The folder of the build. The sources are two folders above it."""
    command = [HERE / "build.sh", commit, "qvtd", "qvtctl", "example_silo", *programs]
    return Path(subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.strip())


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


class Case(harness.TestCase):
    before = None  # the build of the earlier release
    has_picks = False  # whether its tracker answers picks
    sharing_flags = ()  # what today's tracker needs to share a Redis with that release

    @property
    def versions(self):
        return (self.before, TODAY)

    @property
    def both_ways(self):
        return ((self.before, TODAY), (TODAY, self.before))

    def run_tracker(self, build, store, *flags):
        shares = build == TODAY and store.startswith("redis")
        server = harness.Server(store=store, args=[harness.LONG_LEASES, *flags, *(self.sharing_flags if shares else ())])
        server.program = build / "bin/qvtd"
        server.start()
        self.addCleanup(self._end, server)
        return server

    def run_finder(self, server, *version):
        """The lines of finder.c with the library of the earlier release."""
        finder, build = f"{self.folder}/finder", self.before
        headers = [f"-I{build.parents[1]}/{part}/include" for part in ("base", "common/base", "client")]
        libraries = [f"-L{build}/lib", "-lqvt", f"-Wl,-rpath,{build}/lib"]
        subprocess.run(["cc", "-o", finder, HERE / "finder.c", *headers, *libraries], check=True)
        process = subprocess.Popen([finder, server.grpc, "Order", *version], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.addCleanup(process.stdin.close)
        return self.enterContext(harness.LineStream(process))


__all__ = ["RedisServer", "until"]
