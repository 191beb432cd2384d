"""What a replaced silo costs a caller that picks many actor types of one service, beside a caller that picks one."""

import contextlib
import subprocess
import time
from typing import Any

import table
import tracker
from process import cpu_ns

SILOS = 100
TYPES = [f"Acme.Shop.Domain.Actor{number:02}" for number in range(50)]
PAUSE_SECONDS = 0.3  # after each change, so that a caller does not handle two changes at once
COST_GOAL = 6  # for all types, over the cost for one type
COLUMNS = ["CPU ms"]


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


def start_silo(qvtd: tracker.Tracker, number: int) -> int:
    """Returns the silo's incarnation."""
    name = tracker.silo_id(number)
    silo = qvtd.messages.RegisterSiloRequest().silo
    silo.silo_id, silo.address, silo.port = name, name, 5000
    silo.service, silo.build_id = "shop", "9f8e7d6"
    silo.lease_ttl.FromSeconds(tracker.LEASE_SECONDS)
    for actor_type in TYPES:
        silo.actor_type_versions[actor_type].version = "2.1.0"
    return int(qvtd.register(silo.SerializeToString()).incarnation)


def replace_silo(qvtd: tracker.Tracker, number: int, callers: list[Caller]) -> None:
    request = qvtd.messages.UnregisterSiloRequest(silo_id=tracker.silo_id(number))
    qvtd.call("UnregisterSilo", request, qvtd.messages.UnregisterSiloResponse)
    time.sleep(PAUSE_SECONDS)

    incarnation = start_silo(qvtd, SILOS + number)
    time.sleep(PAUSE_SECONDS)
    for caller in callers:
        caller.pick_until_it_knows(incarnation)


def measure(qvtd: tracker.Tracker, callers: list[Caller], replacements: int) -> list[float]:
    """What one replacement costs each caller, in ms. Two replacements come first, in which the callers fill their caches."""
    for number in range(2):
        replace_silo(qvtd, number, callers)

    before_ms = [caller.cpu_ms() for caller in callers]
    for number in range(2, 2 + replacements):
        replace_silo(qvtd, number, callers)
    return [(caller.cpu_ms() - before) / replacements for caller, before in zip(callers, before_ms)]


def print_table(bench: Any) -> None:
    with contextlib.ExitStack() as running:
        qvtd = tracker.Tracker(bench.qvtd, bench.folder("silo"), bench.messages, store="memory")
        running.callback(qvtd.stop)
        for number in range(SILOS):
            start_silo(qvtd, number)

        callers = [running.enter_context(contextlib.closing(Caller(bench, qvtd, types))) for types in (TYPES[:1], TYPES)]
        one_ms, many_ms = measure(qvtd, callers, 3 if bench.quick else 20)

    table.print_title(f"one of {SILOS} silos is replaced", *COLUMNS)
    table.print_row("a caller of 1 type", COLUMNS, table.figure(one_ms, 2))
    table.print_row(f"a caller of {len(TYPES)} types", COLUMNS, table.figure(many_ms, 2),
                    note=table.beside("1 type", COST_GOAL, many_ms, one_ms))
