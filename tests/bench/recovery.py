"""How long callers wait for homes in a new cluster and after a crash, with default settings and the host of examples/actors."""

import contextlib
import os
import shutil
import socket
import statistics
import subprocess
import time
from typing import Any, Iterator

import table
import tracker

COLUMNS = ["with", "without"]
GOAL_S, PATIENCE_S = 1, 90


class Cluster:
    def __init__(self, bench: Any, stack: contextlib.ExitStack) -> None:
        self.stack, self.programs = stack, bench.qvtd.parent
        shutil.rmtree(bench.folder("recovery"))
        self.folder = bench.folder("recovery")
        qvtd = tracker.Tracker(bench.qvtd, self.folder, bench.messages)
        stack.callback(qvtd.stop)
        self.environment = os.environ | {"QVT_ENDPOINTS": f"127.0.0.1:{qvtd.port}"}
        self.ports: dict[str, int] = {}

    def create(self) -> None:
        command = [self.programs / "qvtctl", "cluster", "create", "default"]
        subprocess.run(command, env=self.environment, stdout=subprocess.DEVNULL, check=True)

    def start_silo(self, name: str, has_lock_file: bool) -> "subprocess.Popen[str]":
        command = [self.programs / "actors_host", name, "1.0.0", self.folder / "actors.db"]
        command += [self.folder / f"{name}.lock"] if has_lock_file else []
        silo = self.stack.enter_context(subprocess.Popen(command, env=self.environment, stdout=subprocess.PIPE, text=True))
        self.stack.callback(silo.kill)
        assert silo.stdout
        line = silo.stdout.readline()
        if not line.startswith("ready"):
            raise RuntimeError("actors_host did not start")
        self.ports[name] = int(line.split(":")[1])
        return silo

    def call(self, number: int) -> str:
        """Repeats a message until a silo has handled it. Returns that silo."""
        end = time.monotonic() + PATIENCE_S
        while time.monotonic() < end:
            for name, port in self.ports.items():
                with socket.create_connection(("127.0.0.1", port), PATIENCE_S) as connection, connection.makefile() as lines:
                    connection.sendall(f"Counter 0 {number} apples\n".encode())
                    if lines.readline().startswith("ok "):
                        return name
            time.sleep(0.005)
        raise RuntimeError("the actor got no home")


@contextlib.contextmanager
def new_cluster(bench: Any) -> Iterator[Cluster]:
    with contextlib.ExitStack() as stack:
        yield Cluster(bench, stack)


def measure(bench: Any, is_helped: bool) -> tuple[float, float]:
    """Seconds from the start of the tracker, and from the kill of the holder, until the actor answers."""
    with new_cluster(bench) as cluster:
        began = time.monotonic()
        if is_helped:
            cluster.create()
        silos = {"one": cluster.start_silo("one", is_helped)}
        cluster.call(1)
        new_s = time.monotonic() - began
        silos["two"] = cluster.start_silo("two", is_helped)
        time.sleep(2)  # for the moves
        holder = cluster.call(2)
        began = time.monotonic()
        silos[holder].kill()
        cluster.start_silo(holder, is_helped)
        cluster.call(3)
        return new_s, time.monotonic() - began


def run(bench: Any) -> None:
    rounds = [measure(bench, True) for _ in range(1 if bench.quick else 5)]
    unhelped = (None, None) if bench.quick else measure(bench, False)
    table.print_title("callers wait, with and without `cluster create` and a lock file", *COLUMNS)
    for index, name in enumerate(["a new cluster, s", "crash and restart, s"]):
        wait_s = statistics.median(figures[index] for figures in rounds)
        table.print_row(name, COLUMNS, table.figure(wait_s, 2), table.figure(unhelped[index], 2),
                        note=table.at_most(GOAL_S, wait_s, "s"))
