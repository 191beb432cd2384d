"""Actors with homes: how even the load gets, and how often a slot moves while all silos are replaced."""

import contextlib
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Iterator

import load
import table
import tracker

COLUMNS = ["figure"]
LEASE_S = 5
LOADED_SILOS, CALLS_PER_S, LOOK_EVERY_S, STEADY_S = 50, 5000, 5, 120
BUSIEST_GOAL, EVEN_GOAL_S = 1.15, 180
REPLACED_SILOS, PACE_MS, MOVES_GOAL = 10, 2000, 1.3
# How the silos are replaced, and the moves before new silos waited: with the new silo first, and the old one first.
WAYS = {"same version": (1.82, 1.99), "new version": (1.82, 1.99), "overflow": (2.54, 2.70), "rollout": (2.43, 2.59)}


class Cluster:
    """A tracker, and the process of tests/bench/load/balance.c."""

    def __init__(self, qvtd: tracker.Tracker, silos: "subprocess.Popen[str]") -> None:
        self.qvtd, self.silos = qvtd, silos

    def order(self, word: str, number: int = 0) -> dict[str, float]:
        assert self.silos.stdin and self.silos.stdout
        print(word, number, file=self.silos.stdin, flush=True)
        line = self.silos.stdout.readline()
        if not line:
            raise RuntimeError(f"bench_balance ended at the order {word}")
        return dict(load.numbers(line))

    def ask(self, method: str, **fields: object) -> Any:
        request = getattr(self.qvtd.messages, f"{method}Request")(**fields)
        return self.qvtd.call(method, request, getattr(self.qvtd.messages, f"{method}Response"))[1]

    def await_even_slots(self, silos: int) -> None:
        for _ in range(120):
            homes = self.ask("GetHomes", actor_type="Cart")
            if not homes.moves and [silo.slots >= 1024 // silos for silo in homes.silos] == [True] * silos:
                return
            time.sleep(1)
        raise RuntimeError("the slots were not spread over all silos")

    def roll_out(self, version: str) -> None:
        steps = [{"basis_points": share, "time": {"seconds": 1}} for share in (1000, 5000, 10000)]
        self.ask("StartRollout", rollout={"target_version": version, "actor_types": [{"actor_type": "Cart"}], "steps": steps})


@contextlib.contextmanager
def running_cluster(bench: Any, name: str, silos: int) -> Iterator[Cluster]:
    qvtd = tracker.Tracker(bench.qvtd, bench.folder(name), bench.messages, [f"--home-lease={LEASE_S}s"])
    command = [bench.loads.folder / "bench_balance", str(qvtd.port)]
    try:
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
            cluster = Cluster(qvtd, process)
            for _ in range(silos):
                cluster.order("start", 1)
            cluster.await_even_slots(silos)
            yield cluster
    finally:
        qvtd.stop()


def measure_load(bench: Any) -> dict[str, float]:
    """The goal for the busiest silo is that of the product, unless the hottest slot alone has more."""
    with running_cluster(bench, "balance", LOADED_SILOS) as cluster:
        first = last = cluster.order("busiest")
        goal = max(BUSIEST_GOAL, first["slot"] * 1.01)
        cluster.order("call", CALLS_PER_S)
        began, even_s = time.monotonic(), float("inf")
        while (passed_s := time.monotonic() - began) < (60 if bench.quick else EVEN_GOAL_S):
            even_s = min(even_s, passed_s) if last["silo"] <= goal else float("inf")
            time.sleep(LOOK_EVERY_S)
            last = cluster.order("busiest")
        steady = cluster.order("pause", 1000 * (LOOK_EVERY_S if bench.quick else STEADY_S))
        return {"first": first["silo"], "last": last["silo"], "goal": goal, "even_s": even_s,
                "moves": last["moves"] - first["moves"], "steady_moves": steady["moves"] - last["moves"]}


def measure_replacement(bench: Any, way: str, is_new_first: bool) -> float:
    """Moves for each slot. A type overflows only if it has a current version, which a rollout gives it."""
    with running_cluster(bench, f"balance-{way.split()[0]}-{is_new_first}", REPLACED_SILOS) as cluster:
        if way == "overflow":
            cluster.roll_out("9.0.0")
            cluster.ask("ControlRollout", actor_type="Cart", action="ROLLOUT_ACTION_ROLL_BACK")
        elif way == "rollout":
            cluster.roll_out("2.0.0")
        orders = [("start", 1 if way == "same version" else 2), ("stop", 1)]
        before = cluster.order("pause", PACE_MS)["moves"]
        for word, number in (orders if is_new_first else orders[::-1]) * REPLACED_SILOS:
            cluster.order(word, number)
            cluster.order("pause", PACE_MS)
        cluster.await_even_slots(REPLACED_SILOS)
        return (cluster.order("pause", PACE_MS)["moves"] - before) / 1024


def run(bench: Any) -> list[str]:
    """Prints two tables; returns what did not run, as sentences."""
    figures = measure_load(bench)
    table.print_title(f"balance; Zipf 0.8 over 100,000 actors on {LOADED_SILOS} silos", *COLUMNS)
    table.print_row("busiest silo by count, x mean", COLUMNS, table.figure(figures["first"], 2))
    for name, key, digits, goal, unit in [
        ("  by load, x mean", "last", 2, round(figures["goal"], 2), "x"),
        ("  reached after, s", "even_s", 0, EVEN_GOAL_S, "s"),
    ]:
        table.print_row(name, COLUMNS, table.figure(figures[key], digits), note=table.at_most(goal, figures[key], unit))
    table.print_row("  slots moved", COLUMNS, table.figure(figures["moves"], 0))
    table.print_row("  then, under steady load", COLUMNS, table.figure(figures["steady_moves"], 0), note="must be 0")

    cases = [(way, is_new_first) for way in WAYS for is_new_first in (True, False)]
    with ThreadPoolExecutor(len(cases)) as pool:
        moves = list(pool.map(lambda case: measure_replacement(bench, *case), cases))
    table.print_title(f"moves of a slot while {REPLACED_SILOS} silos are replaced one by one", *COLUMNS)
    for (way, is_new_first), value in zip(cases, moves):
        name = f"{way}, {'new' if is_new_first else 'old'} first"
        note = f"{table.at_most(MOVES_GOAL, value, 'moves')}; was {WAYS[way][0 if is_new_first else 1]}"
        table.print_row(name, COLUMNS, table.figure(value, 2), note=note)
    return []
