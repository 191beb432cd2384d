"""What a replaced silo costs the tracker, a caller that picks one actor type, and a caller that picks many types of one
service."""

import contextlib
import subprocess
import time
from typing import Any

import table
import tracker
from process import cpu_ns

FEW_SILOS, MANY_SILOS = 100, 1000
OLD_BUILD, NEW_BUILD = "9f8e7d6", "a1b2c3d"
TYPES = [f"Acme.Shop.Domain.Actor{number:02}" for number in range(50)]
PAUSE_SECONDS = 0.3  # after each change, so that a caller does not handle two changes at once
COST_GOAL = 6  # for all types, over the cost for one type
COLUMNS = ["tracker", "caller of 1 type", f"caller of {len(TYPES)} types"]


class Caller:
    """A running bench_caller."""

    def __init__(self, bench: Any, qvtd: tracker.Tracker, types: list[str]) -> None:
        command = [bench.loads.folder / "bench_caller", f"127.0.0.1:{qvtd.port}", *types]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def pick_until_it_knows(self, incarnation: int) -> None:
        assert self.process.stdout is not None
        for _ in range(30):
            print(file=self.process.stdin, flush=True)
            if self.process.stdout.readline() == f"{incarnation}\n":
                return
            time.sleep(PAUSE_SECONDS)
        raise RuntimeError("bench_caller has not learned of a new silo")

    def cpu_ms(self) -> float:
        return cpu_ns(self.process.pid) / 1e6

    def close(self) -> None:
        self.process.communicate(timeout=30)


def start_silo(qvtd: tracker.Tracker, number: int, build: str) -> int:
    """Returns the silo's incarnation."""
    name = tracker.silo_id(number)
    silo = qvtd.messages.RegisterSiloRequest().silo
    silo.silo_id, silo.address, silo.port = name, name, 5000
    silo.service, silo.build_id = "shop", build
    silo.lease_ttl.FromSeconds(tracker.LEASE_SECONDS)
    for actor_type in TYPES:
        silo.actor_type_versions[actor_type].version = "2.1.0"
    return int(qvtd.register(silo.SerializeToString()).incarnation)


def replace_silo(qvtd: tracker.Tracker, old: int, new: int, build: str, callers: list[Caller]) -> None:
    request = qvtd.messages.UnregisterSiloRequest(silo_id=tracker.silo_id(old))
    qvtd.call("UnregisterSilo", request, qvtd.messages.UnregisterSiloResponse)
    time.sleep(PAUSE_SECONDS)

    incarnation = start_silo(qvtd, new, build)
    time.sleep(PAUSE_SECONDS)
    for caller in callers:
        caller.pick_until_it_knows(incarnation)


def has_open_rollout(qvtd: tracker.Tracker) -> bool:
    request = qvtd.messages.ListRolloutsRequest(open_only=True)
    return len(qvtd.call("ListRollouts", request, qvtd.messages.ListRolloutsResponse)[1].rollouts) > 0


def read_cpu_ms(qvtd: tracker.Tracker, callers: list[Caller]) -> list[float]:
    return [qvtd.server.cpu_us() / 1000, *(caller.cpu_ms() for caller in callers)]


def measure(bench: Any, silos: int, in_rollout: bool) -> list[float]:
    """What one replacement costs in ms, in the order of COLUMNS. In a rollout, a fifth of the silos and all their
    replacements have the new build."""
    replacements = 3 if bench.quick else 20
    build = NEW_BUILD if in_rollout else OLD_BUILD

    with contextlib.ExitStack() as running:
        qvtd = tracker.Tracker(bench.qvtd, bench.folder("silo"), bench.messages, store="memory")
        running.callback(qvtd.stop)
        for number in range(silos):
            start_silo(qvtd, number, OLD_BUILD if number < silos * 4 // 5 else build)
        callers = [running.enter_context(contextlib.closing(Caller(bench, qvtd, types))) for types in (TYPES[:1], TYPES)]

        # The callers fill their caches during the first two replacements.
        for number in range(2):
            replace_silo(qvtd, number, silos + number, build, callers)

        before_ms = read_cpu_ms(qvtd, callers)
        for number in range(2, 2 + replacements):
            replace_silo(qvtd, number, silos + number, build, callers)
        after_ms = read_cpu_ms(qvtd, callers)

        if has_open_rollout(qvtd) != in_rollout:
            raise RuntimeError("the rollout did not stay as it was while the silos were replaced")
    return [(after - before) / replacements for before, after in zip(before_ms, after_ms)]


def print_costs(silos: int, costs_ms: list[float]) -> None:
    _, one_ms, many_ms = costs_ms
    table.print_row(f"among {silos} silos", COLUMNS, *(table.figure(cost, 2) for cost in costs_ms),
                    note=table.beside("1 type", COST_GOAL, many_ms, one_ms))


def print_tables(bench: Any) -> None:
    for in_rollout, state in ((False, "without a rollout"), (True, "in an open rollout")):
        table.print_title(f"a silo is replaced {state}, ms of CPU", *COLUMNS)
        few_ms = measure(bench, FEW_SILOS, in_rollout)
        print_costs(FEW_SILOS, few_ms)
        many_ms = measure(bench, MANY_SILOS, in_rollout)
        print_costs(MANY_SILOS, many_ms)

        ratios = [table.figure(many / few, 1) for few, many in zip(few_ms, many_ms)]
        table.print_row(f"  over {FEW_SILOS} silos", COLUMNS, *ratios)
