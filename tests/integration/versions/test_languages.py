#!/usr/bin/python3
"""Takes the silos of examples/ through a release, a rollback and a loss of the tracker's data.

usage: test_languages.py python|go|node|dotnet [ARGUMENT-OF-UNITTEST...]
Without the .NET SDK, `dotnet` ends with the exit code of client/dotnet/run.sh.
"""

import re
import signal
import subprocess
import sys
import time

from imports import harness, stock_clients, until
from programs import Process, Silo
from stage import ROLLED_BACK, Story

EXAMPLES = harness.ROOT / "examples"

# A drain takes at most the cache time and a few heartbeats, if the silo says that it is empty.
DRAIN_TIME = "--drain-time=30s"
HEARTBEAT_S = 5


# Each of these prepares an example. It returns a function that makes the command line, and the variables that the command needs.


def python():
    return (lambda *words: [sys.executable, "-B", EXAMPLES / "python/silo.py", *words],
            {"PYTHONPATH": harness.messages().folder})


def go():
    program = stock_clients.build_go(harness.ROOT / "build/stock", EXAMPLES / "go/silo.go", "silo")
    return lambda *words: [program, *words], {}


def node():
    stock_clients.install_node_modules()
    return (lambda *words: ["node", EXAMPLES / "node/silo.js", *words, stock_clients.PROTO],
            {"NODE_PATH": str(stock_clients.NODE_MODULES)})


def dotnet():
    if code := subprocess.call([harness.ROOT / "client/dotnet/run.sh", "build-example"]):
        sys.exit(code)
    return lambda *words: ["dotnet", harness.ROOT / "build/dotnet/bin/Silo/release/Silo.dll", *words], {}


LANGUAGES = {prepare.__name__: prepare for prepare in (python, go, node, dotnet)}


class ExampleSilo(Silo):
    """Its `answers` are the lines that it has printed."""

    def __init__(self, folder, name, command, tracker, **variables):
        Process.__init__(self, folder, name, command, tracker, **variables)


class Example(Story):
    language = None  # what a function of LANGUAGES has returned

    def serve(self, **_):
        """The tracker loses its data in a restart. The short cache time only shortens the drains."""
        return super().serve("--cache-ttl=3s", store="memory", long_leases=False)

    def start_silo(self, service, version, number, in_service=True, endpoints=None):
        silo_id = f"{service}-{version}-{number}"
        if silo_id not in self.silos:
            command_for, variables = self.language
            if in_service:
                variables = {**variables, "QVT_SERVICE": service, "QVT_BUILD": version}
            command = command_for(endpoints or self.tracker.grpc, silo_id, str(harness.free_port()))
            silo = ExampleSilo(self.folder, silo_id, command, self.tracker, **variables)
            self.silos = {**self.silos, silo_id: silo}  # another thread may be reading the old dict
        return self.silos[silo_id]

    def test_a_rejected_build_stays_rejected_after_a_loss_of_data(self):
        self.release_a_good_build()
        self.roll_a_bad_build_back()
        self.lose_the_data()

        self.assertEqual([("good", "STANDING_PROVEN"), ("bad", "STANDING_REJECTED")], self.builds())
        self.release("orders", "bad", DRAIN_TIME, code=ROLLED_BACK)
        self.assert_stopped("orders-bad")
        self.assert_running("orders-good")

    def test_a_silo_passes_over_a_dead_tracker_picks_and_drains_before_it_ends(self):
        self.begin("strict")
        for port in range(1, 12):
            other = {"siloId": f"other-{port}", "address": "127.0.0.1", "port": port, "leaseTtl": "600s"}
            self.tracker.curl("POST", "/v1/silos", {"silo": {**other, "actorTypeVersions": {"OrderActor": {"version": "2.1.0"}}}})
        endpoints = f"127.0.0.1:{harness.free_port()},{self.tracker.grpc}"
        silo = self.start_silo("orders", "first", 1, in_service=False, endpoints=endpoints)

        self.until_asked("OrderActor", "2.1.0", silo.name)
        route = self.get("actor-types/OrderActor/compatible-silos?version=2.1.0&pick=true&actorId=order-17")["silos"]

        with self.tracker.changes("/v1/watch?recordKinds=RECORD_KIND_DRAIN") as drains:
            silo.stop()
            phases = [self.next_drain_phase(drains) for _ in range(2)]
        self.assertEqual(["DRAIN_PHASE_ANNOUNCED", "DRAIN_PHASE_UNREACHABLE"], phases)
        self.assertIn("left", silo.answers())

        # If the first try to register takes too long, .NET picks before the silo is registered. So only the others count.
        expected = [each["siloId"] for each in route if each["siloId"] != silo.name]
        found = re.findall(r"^found (other-\d+)", silo.stdout.read_text(), re.MULTILINE)
        self.assertEqual(expected[:7], found[:7])

    # --- the steps

    def release_a_good_build(self):
        self.begin("strict", steps="50%:1s,100%:1s")
        self.release("orders", "first")
        self.until_serving("orders-first")
        self.release("orders", "good", DRAIN_TIME)
        self.assert_stopped("orders-first")

    def roll_a_bad_build_back(self):
        """The bad build has the most silos. So it becomes current after a loss of data, unless a claim prevents that."""
        self.begin("strict", steps="50%:approval,100%")
        self.start_orders("bad", 1, 2, 3, in_service=True)
        until(lambda: self.rollout_state("orders") == "RUNNING", what="the rollout of the bad build")
        self.qvtctl("rollout", "rollback", "orders")

        # A silo has the answer to a heartbeat, and so the new claim, when it sends the next one.
        began = time.monotonic()
        for _ in range(2):
            before = self.last_heartbeats()
            until(lambda: not before & self.last_heartbeats(), what="a heartbeat of each silo")
        self.assertGreater(time.monotonic() - began, HEARTBEAT_S / 2, "the silos do not pause between heartbeats")

    def lose_the_data(self):
        """The silos of the bad build come back first. Returns when the service has settled."""
        for silo in self.silos_of("orders-good"):
            silo.process.send_signal(signal.SIGSTOP)
        self.tracker.restart(crash=True, same_ports=True)
        self.until_serving("orders-bad", count=3)

        for silo in self.silos_of("orders-good"):
            silo.process.send_signal(signal.SIGCONT)
        self.until_serving("orders-good")
        until(lambda: not self.service().get("settling"), what="a settled service")

    # --- what the tracker knows

    def service(self):
        return self.get("services")["services"][0]

    def builds(self):
        """The current build comes first."""
        return [(build["buildId"], build["standing"]) for build in self.service()["builds"]]

    def last_heartbeats(self):
        return {(silo["siloId"], silo.get("lastHeartbeat")) for silo in self.get("silos?statuses=SILO_STATUS_ACTIVE")["silos"]}

    @staticmethod
    def next_drain_phase(drains):
        return until(lambda: re.search(r"DRAIN_PHASE_\w+", drains.read_line()), what="a phase of the drain").group()


if __name__ == "__main__":
    if len(sys.argv) < 2 or sys.argv[1] not in LANGUAGES:
        sys.exit(__doc__)
    Example.language = LANGUAGES[sys.argv.pop(1)]()
    harness.main()
