"""How long a change takes to reach HAProxy, and what `qvtctl route haproxy` costs at rest."""

import contextlib
import statistics
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

import table
import tracker
from homes import ask

sys.path.append(str(Path(__file__).resolve().parents[1] / "support"))

import haproxy  # noqa: E402
import harness  # noqa: E402

COLUMNS = ["median, ms", "at most, ms", "at rest, % CPU"]
GOAL_MS, REST_S = 100, 5


def change_ms(qvtd: tracker.Tracker, router: haproxy.Router, scheduling: str) -> float:
    """From the operator's call until qvtctl says that HAProxy has the new map."""
    began = time.monotonic()
    ask(qvtd, "UpdateSilo", silo_id="silo-0", silo={"scheduling": scheduling})
    router.until_says("HAProxy has the routes")
    return (time.monotonic() - began) * 1000


def cpu_at_rest_percent(pid: int) -> float:
    def used_ns() -> int:
        return sum(int(path.read_text().split()[0]) for path in Path(f"/proc/{pid}/task").glob("*/schedstat"))

    before = used_ns()
    time.sleep(REST_S)
    return (used_ns() - before) / 1e7 / REST_S


def measure(bench: Any, silos: int) -> None:
    with contextlib.ExitStack() as stack:
        qvtd = tracker.Tracker(bench.qvtd, bench.folder("routing"), bench.messages, ["--lease-ttl=10m"])
        stack.callback(qvtd.stop)
        for number in range(silos):
            request = qvtd.messages.RegisterSiloRequest(silo={"silo_id": f"silo-{number}", "port": 1 + number})
            request.silo.address = "127.0.0.1"
            request.silo.actor_type_versions["Order"].version = "1.0.0"
            qvtd.register(request.silo.SerializeToString())
        proxy = haproxy.Haproxy(stack.enter_context(tempfile.TemporaryDirectory()))
        stack.callback(proxy.kill)
        proxy.configure("Order")
        proxy.start()
        router = haproxy.Router(proxy, f"127.0.0.1:{qvtd.port}", "Order")
        stack.callback(router.stop)
        router.until_says("HAProxy has the routes")
        there_and_back = ["SCHEDULING_CORDONED", "SCHEDULING_SCHEDULABLE"] * (5 if bench.quick else 50)
        times = [change_ms(qvtd, router, scheduling) for scheduling in there_and_back]
        figures = statistics.median(times), max(times), cpu_at_rest_percent(router.process.pid)
        table.print_row(f"{silos} silos", COLUMNS, *(table.figure(each, 1) for each in figures),
                        note=table.at_most(GOAL_MS, max(times), "ms"))


def run(bench: Any) -> list[str]:
    """Prints one table; returns what did not run, as sentences."""
    harness.BIN_DIR = bench.qvtd.parent
    table.print_title("a change reaches HAProxy; the tracker on SQLite", *COLUMNS)
    for silos in (3, 100, 1000):
        measure(bench, silos)
    return []
