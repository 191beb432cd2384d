"""A shop whose silos and callers use libqvt."""

import enum
import os
import subprocess
import time
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

import tracker
from calls import Evidence, Result
from imports import harness
from libqvt_callers import Callers, CallerThread, Picker
from scene import Scene, SceneRow
from table import SEEN_MIN, Fault, Habit

PROGRAMS = Path(os.environ.get("QVT_TEST_BIN_DIR", harness.BIN_DIR.parent / "tests/bin"))
HEARTBEAT_S = 5
HANG_S = 30
MONITOR_PAUSE_S = 3

# Without a release, no silo may get more than this share of so many calls in a row.
# If a caller avoids two of four silos for a while, each of the others gets half.
BUSIEST_SHARE_MAX = 0.65
SHARED_CALLS = 1000


class SiloFault(enum.Enum):
    """Faults that are not limited to one method."""

    HANG_ALL = enum.auto()
    HANG_VAULT = enum.auto()  # each call of the actor type Vault hangs
    DROP = enum.auto()  # "browse odd" fails, and gets no answer
    CRASH = enum.auto()  # the silo dies at its next call


@dataclass(frozen=True, kw_only=True)
class ActorScene(Scene):
    callers: Callers = Callers()
    more_callers: tuple = ()
    noise: float = 0  # the share of the calls that the network loses, on both builds
    has_monitor: bool = False  # somebody finds Vault, and never calls it

    silos: int = 3  # of each build
    faulty_silos: int | None = None  # None: all silos of the new build
    fault_after_s: int = 0
    reports_starts: bool = False  # of calls; only then can libqvt count a hang
    reports_failures: bool = True
    old_carts_call_vault: bool = False  # for "browse savings"

    @property
    def all_callers(self):
        return [self.callers, *self.more_callers]

    def silo_options(self, build):
        options = {"reports-starts": self.reports_starts,
                   "reports-failures": self.reports_failures,
                   "has-vault": self.old_carts_call_vault or any(plan.vault_share for plan in self.all_callers),
                   "calls-vault": self.old_carts_call_vault and build == "old"}
        return [option for option, is_set in options.items() if is_set]

    def evidence(self):
        yield self.evidence_of_build()
        if self.noise:
            yield Evidence(Result.LOST_BY_NETWORK)
        if self.old_carts_call_vault:
            yield Evidence(Result.ANSWERED, "browse savings", silo="old")

        for plan in self.all_callers:
            if plan.is_cut_off:
                yield Evidence(Result.LOST_BY_NETWORK, "browse cut-off", silo="new")
            if plan.loses_every:
                yield Evidence(Result.LOST_BY_NETWORK, at_least=SEEN_MIN)
            if plan.has_stuck_cart:
                yield Evidence(Result.FAILED, "browse stuck", at_least=SEEN_MIN)
            if plan.vault_share and not plan.calls_max:
                yield Evidence(actor="vault")
            for habit in plan.requests.keys() & set(Habit):
                yield Evidence(habit.result, "search", silo="new", at_least=SEEN_MIN)

    def evidence_of_build(self):
        match self.fault:
            case None:
                return Evidence(Result.ANSWERED, silo="new" if self.cell.has_release else "old")
            case Fault.CLOSED_PORT:
                return Evidence(Result.REPEATED, silo="new")
            case Fault.HANG | SiloFault.HANG_ALL | SiloFault.CRASH:
                return Evidence(Result.FAILED, silo="new")
            case SiloFault.HANG_VAULT:
                return Evidence(Result.FAILED, silo="new", actor="vault")
            case SiloFault.DROP:
                return Evidence(Result.FAILED, "browse odd", silo="new")
            case _:
                return Evidence(Result.FAILED, "pay", silo="new", at_least=SEEN_MIN)


class ActorShop(SceneRow):
    def start(self, program, *words, **variables):
        environment = {**os.environ, "QVT_ENDPOINTS": self.server.grpc, **variables}
        process = self.enterContext(subprocess.Popen([PROGRAMS / program, *words], env=environment, text=True,
                                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(process.kill)
        return process

    def deploy(self, build, fault=None):
        silo_ids = [f"{build}-{number + 1}" for number in range(self.scene.silos)]
        for silo_id in silo_ids:
            is_faulty = fault and silo_id in silo_ids[:self.scene.faulty_silos]
            self.start("failures_silo", silo_id, fault.name if is_faulty else "none", str(self.scene.fault_after_s),
                       *self.scene.silo_options(build), QVT_SERVICE="shop", QVT_BUILD=build)

        for silo_id in silo_ids:
            tracker.wait_for_silo(self.server, silo_id)

    def open_shop(self):
        self.deploy("old")

    def start_new_build(self):
        self.deploy("new", self.scene.fault)

    def start_callers(self):
        plans = [plan for plan in self.scene.all_callers for _ in range(plan.count)]
        for number, plan in enumerate(plans):
            picker = Picker(self.start("failures_picker"))
            for thread in range(plan.threads):
                self.in_background(CallerThread(self, plan, picker, self.chance_for(f"{number}/{thread}")).run)

        if self.scene.has_monitor:
            self.in_background(self.monitor_vault)

    def monitor_vault(self):
        while self.pause(MONITOR_PAUSE_S):
            self.assertIn("siloId", tracker.read_text(self.server, "/v1/actor-types/Vault/compatible-silos?caller=monitor"))

    def follow_status(self):
        state = super().follow_status()

        silos = [call.silo for call in self.calls]
        starts = range(0, len(silos) - SHARED_CALLS, SHARED_CALLS)
        shares = [max(Counter(silos[start:start + SHARED_CALLS]).values()) / SHARED_CALLS for start in starts]
        print(f"the busiest silo's share of each {SHARED_CALLS} calls: {shares}")
        return "UNEVEN" if max(shares) > BUSIEST_SHARE_MAX else state

    def wait_for_last_reports(self):
        if self.scene.fault == Fault.HANG:
            time.sleep(HANG_S)
        time.sleep(2 * HEARTBEAT_S)
