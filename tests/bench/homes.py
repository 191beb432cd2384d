"""Actors with homes: what a look-up costs, how long moves take, what a watcher gets, and what the tracker keeps."""

import contextlib
import statistics
import subprocess
import time
from typing import Any, Iterator

import balance
import load
import move_waits
import recovery
import table
import tracker
from rounds import medians

COLUMNS = ["figure"]
LEASE_S = 5
SILOS, TYPES, ACTORS, SLOT_ACTORS = 100, 50, 10000, 10
SLOT_GOAL_MS, LEAVE_GOAL_S, WATCH_GOAL_KIB, MEMORY_GOAL_MIB = 20, 5, 20, 4


@contextlib.contextmanager
def running_tracker(bench: Any) -> Iterator[tracker.Tracker]:
    flags = [f"--home-lease={LEASE_S}s", "--replace-wait=0s"]  # these benches wait for even slots after each step
    qvtd = tracker.Tracker(bench.qvtd, bench.folder("homes"), bench.messages, flags)
    try:
        yield qvtd
    finally:
        qvtd.stop()


class Silos(subprocess.Popen[str]):
    """The process of tests/bench/load/homes.c."""

    def __init__(self, bench: Any, qvtd: tracker.Tracker) -> None:
        command = [bench.loads.folder / "bench_homes", str(qvtd.port)]
        super().__init__(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def order(self, word: str, count: int) -> dict[str, float]:
        assert self.stdin and self.stdout
        print(word, count, file=self.stdin, flush=True)
        line = self.stdout.readline()
        if not line:
            raise RuntimeError(f"bench_homes ended at the order {word}")
        return dict(load.numbers(line))


def ask(qvtd: tracker.Tracker, method: str, **fields: object) -> Any:
    request = getattr(qvtd.messages, f"{method}Request")(**fields)
    return qvtd.call(method, request, getattr(qvtd.messages, f"{method}Response"))[1]


def move_slot_ms(qvtd: tracker.Tracker, silos: Silos, actor_id: str, target: str) -> float:
    """From the operator's call until the last actor runs on the target."""
    began = time.monotonic()
    ask(qvtd, "MoveActor", actor_type="Cart", actor_id=actor_id, to_silo_id=target)
    silos.order("await", SLOT_ACTORS)
    return (time.monotonic() - began) * 1000


def measure_moves(bench: Any) -> dict[str, float]:
    with running_tracker(bench) as qvtd, Silos(bench, qvtd) as silos:
        silos.order("add", 2)
        figures = silos.order("find", 5_000_000)
        actor_id = f"cart-{silos.order('fill-slot', SLOT_ACTORS)['first']:.0f}"
        there_and_back = ["silo-1", "silo-0"] * 25
        figures["slot_ms"] = statistics.median(move_slot_ms(qvtd, silos, actor_id, target) for target in there_and_back)
        silos.order("add", 0)
        silos.order("fill-silo", ACTORS - SLOT_ACTORS)
        began = time.monotonic()
        silos.order("stop", 1)
        silos.order("await", ACTORS)
        return figures | {"leave_s": time.monotonic() - began}


def replace_silo_kib(qvtd: tracker.Tracker, silos: Silos) -> float:
    """The gRPC messages that a watcher gets while a new silo joins and the oldest one leaves."""
    before = ask(qvtd, "GetHomes", actor_type="Cart").position
    request = qvtd.messages.WatchRequest(actor_types=["Cart"], resume_after=before, record_kinds=["RECORD_KIND_HOMES"])
    answers = qvtd.channel.stream_stream(tracker.SERVICE + "Watch")(iter([request.SerializeToString()]), timeout=300)
    silos.order("add", 1)
    silos.order("stop", 1)
    silos.order("add", 0)
    after = ask(qvtd, "GetHomes", actor_type="Cart").position
    size = blocks = 0
    for encoded in answers:
        answer = qvtd.messages.WatchResponse.FromString(encoded)
        size += 5 + len(encoded)  # gRPC puts 5 bytes before each message
        blocks += sum(record.HasField("homes") for record in answer.change.puts)
        if answer.position.revision >= after.revision:
            break
    answers.cancel()
    if blocks == 0:
        raise RuntimeError("the watch told of no slots")
    return size / 1024


def measure_watch_kib(bench: Any) -> list[float]:
    """Replaces all silos one by one, because the records grow when the slots of a silo get scattered."""
    with running_tracker(bench) as qvtd, Silos(bench, qvtd) as silos:
        silos.order("add", SILOS)
        return [replace_silo_kib(qvtd, silos) for _ in range(5 if bench.quick else SILOS)]


def measure_memory_mib(bench: Any) -> float:
    """How much the tracker grows when it gives out the slots. The silos are records with heartbeats, without processes."""
    with running_tracker(bench) as qvtd:
        records = []
        for encoded in tracker.silos(qvtd.messages, TYPES, SILOS):
            silo = qvtd.messages.RegisterSiloRequest.FromString(tracker.registration(encoded)).silo
            silo.peer_port, silo.peer_certificate = 5001, "no silo connects to it"
            for version in silo.actor_type_versions.values():
                version.MergeFrom(type(version)(homed="HOMED_CONTINUE"))
            records.append(qvtd.register(silo.SerializeToString()))
        before = qvtd.server.rss_mib()
        for _ in range(10 * LEASE_S):
            for silo in records:
                ask(qvtd, "Heartbeat", silo_id=silo.silo_id, incarnation=silo.incarnation)
            homes = [ask(qvtd, "GetHomes", actor_type=name) for name in records[0].actor_type_versions]
            if all(len(one.silos) == SILOS and not one.unheld_slots and not one.moves for one in homes):
                return float(qvtd.server.rss_mib() - before)
            time.sleep(1)
    raise RuntimeError("the slots were not spread over all silos")


def run(bench: Any) -> list[str]:
    """Prints the tables; returns what did not run, as sentences."""
    moves = medians([measure_moves(bench) for _ in range(1 if bench.quick else 3)])
    watch_kib = measure_watch_kib(bench)
    table.print_title("homes; actors of 4 KiB without storage, the tracker on SQLite", *COLUMNS)
    table.print_row("cached find, ns of CPU", COLUMNS, table.figure(moves["find_ns"], 2))
    table.print_row("  of an actor's home, ns", COLUMNS, table.figure(moves["home_ns"], 2))
    for name, value, goal, unit in [
        (f"slot of {SLOT_ACTORS} actors moves", moves["slot_ms"], SLOT_GOAL_MS, "ms"),
        (f"{ACTORS} actors leave a silo", moves["leave_s"], LEAVE_GOAL_S, "s"),
        (f"watch, 1 of {SILOS} replaced", statistics.median(watch_kib), WATCH_GOAL_KIB, "KiB"),
        ("  at most", max(watch_kib), WATCH_GOAL_KIB, "KiB"),
        (f"{TYPES} types on {SILOS} silos", measure_memory_mib(bench), MEMORY_GOAL_MIB, "MiB"),
    ]:
        table.print_row(f"{name}, {unit}", COLUMNS, table.figure(value, 2), note=table.at_most(goal, value, unit))
    move_waits.print_table(bench)
    recovery.run(bench)
    return balance.run(bench)
