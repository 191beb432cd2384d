"""A client of Orleans calls grains through the gateway of the old silo. The folder orleans has the programs."""

import fcntl
import os
import re
import subprocess
import time
from dataclasses import dataclass

from imports import harness
from table import CannotOccur, Counted, Fault, Habit, Limit, Outcome, Row, Stopped
from tracker import rollout_state, told_failures

START_S = 180
BASELINE_CALLS = 300


@dataclass(frozen=True)
class Scene:
    call: str  # see Visitors.cs
    fault: str = "none"  # see Cart.cs
    project: str = "Shop"  # of the new build
    step_s: int = 20


CANCELLED_HANG = "hangs until the caller cancels"

# A hang needs long steps. A call fails only after 30 s, and the guard judges no speed at the start of a step.
SCENES = {
    Fault.ERROR: Scene("order", "error"),
    Fault.HANG: Scene("order", "hang", step_s=60),
    CANCELLED_HANG: Scene("order-or-cancel", "hang-until-cancelled", step_s=60),
    Fault.CLOSED_BEFORE_ANSWER: Scene("order", "crash"),
    Fault.CLOSED_DURING_ANSWER: Scene("items", "crash"),
    Fault.MISSING_METHOD: Scene("pay", project="ChangedShop"),
    Fault.UNREADABLE_REQUEST: Scene("add", project="ChangedShop"),
    Fault.CLOSED_PORT: Scene("order"),
    Habit.CANCEL: Scene("watch"),
    Habit.RETRY: Scene("reserve"),
}

CRASH = Stopped("A grain can close the connection only by ending its silo, which then reports nothing. "
                "The rollout cannot go on without that silo.")


def build_shops():
    """Several cells run at once, but only one may build."""
    with open(__file__) as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        subprocess.run([harness.ROOT / "client/dotnet/run.sh", "build-shops"], check=True)


class Orleans(Row):
    caller = "Orleans client"
    stopped_states = (*Row.stopped_states, "RUNNING")  # a rollout waits if its only new silo has crashed
    cells = {
        Fault.HANG: Counted("A grain's call counts as failed after `HangTime` (30 s), so a step must last longer. "
                            "If the caller's cancellation ends the method earlier, the call counts as slow."),
        Fault.CLOSED_BEFORE_ANSWER: CRASH,
        Fault.CLOSED_DURING_ANSWER: CRASH,
        Fault.CLOSED_PORT: Limit("If the gateways of the new silos are closed, clients use those of the old silos. "
                                 "Clients report nothing, and all their calls fail when the old silos stop."),
        Habit.BROKEN_UPLOAD: CannotOccur("Orleans gives a grain only whole requests."),
    }

    def setUp(self):
        super().setUp()
        build_shops()
        self.server = self.serve(long_leases=False)
        self.first_port = harness.free_port()

    def test_a_cancelled_hang_counts_as_slow(self):
        self.prove(CANCELLED_HANG, Stopped())

        rollout = self.server.curl("GET", "/v1/actor-types/cart/rollout").json["rollout"]
        self.assertEqual("VERDICT_SLOWER", rollout["decision"]["verdict"])

    def play(self, case):
        scene = SCENES[case]
        self.set_steps(scene.step_s)

        gateway = harness.free_port()
        old = self.start_silo("old", Scene(scene.call), self.first_port, gateway)
        harness.until(lambda: self.silo("old").get("status") == "SILO_STATUS_ACTIVE", START_S, "the old silo")

        # The new silo never opens a gateway. Only in this case does the client expect one.
        gateways = f"{gateway}"
        if case is Fault.CLOSED_PORT:
            gateways += f",{harness.free_port()}"
        client = self.start_program("Shop", "--gateway", gateways, "--call", scene.call)
        harness.until(lambda: self.told_calls() >= BASELINE_CALLS, START_S, "the calls of the old build")

        self.start_silo("new", scene, harness.free_port(), gateway=0)
        harness.until(self.state, START_S, "the rollout")
        patience_s = 2 * scene.step_s + 60
        end = time.monotonic() + patience_s
        harness.until(lambda: self.state() != "RUNNING" or time.monotonic() > end, 2 * patience_s)

        if case is Fault.CLOSED_PORT:
            old.kill()
            harness.until(lambda: self.silo("old").get("status") != "SILO_STATUS_ACTIVE", what="the old silo's end")

        calls, seen = map(int, client.communicate(timeout=START_S)[0].split())
        self.wait_for_last_reports()
        return Outcome(calls, seen, told_failures(self.server), self.state())

    def set_steps(self, step_s):
        steps = [{"basisPoints": share, "time": f"{step_s}s"} for share in (2500, 10000)]
        answer = self.server.curl("PUT", "/v1/actor-types/shop/policy", {"policy": {"rollout": {"steps": steps}}})
        self.assertEqual(200, answer.status, answer)

    def start_program(self, project, *flags):
        # Several processes share few cores, so their threads must not spin for work.
        environment = {name: value for name, value in os.environ.items() if not name.startswith("QVT_")}
        environment.update(DOTNET_TieredPGO="0", DOTNET_ThreadPool_UnfairSemaphoreSpinLimit="0")

        command = ["dotnet", harness.ROOT / f"build/dotnet/bin/{project}/release/Shop.dll", *flags]
        process = subprocess.Popen(command, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def start_silo(self, build, scene, port, gateway):
        # A busy machine must not make a good build look slow.
        options = {"Endpoints": self.server.grpc, "Service": "shop", "Build": build, "SiloId": build,
                   "FastEnough": "00:00:00.5", "LeaseTime": "00:00:09", "CallTimeout": "00:01:00"}
        flags = [f"--port={port}", f"--gateway={gateway}", f"--first={self.first_port}", f"--fault={scene.fault}"]
        flags += [f"--QuarkVersions:{name}={value}" for name, value in options.items()]
        return self.start_program(scene.project, *flags)

    def state(self):
        return rollout_state(self.server, "cart")

    def silo(self, silo_id):
        return self.server.curl("GET", f"/v1/silos/{silo_id}").json.get("silo", {})

    def told_calls(self):
        metrics = self.server.curl("GET", "/metrics").body
        return sum(int(count) for count in re.findall(r"^qvt_actor_calls_total\S* (\d+)$", metrics, re.MULTILINE))

    def wait_for_last_reports(self):
        """The next heartbeat may be on its way already, so this waits for two."""
        heartbeats = set()

        def has_reported():
            silo = self.silo("new")
            heartbeats.add(silo.get("lastHeartbeat"))
            return len(heartbeats) > 2 or silo.get("status") != "SILO_STATUS_ACTIVE"

        harness.until(has_reported, what="the last report of the new silo")
