"""What the packages for Python and Node cost: a whole call beside the plain client, and counting a served request.

The programs in clients/ run under `qvtctl silo run`, and do what this file orders. It reads the CPU clocks of the program
and of its wrapper before and after each order, so the figures include all threads, and the kernel's time for both.
"""

import contextlib
import functools
import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import process
import rounds
import table
import tracker
import wrapper

HERE = Path(__file__).resolve().parent
GOAL_RATIO, GOAL_COUNT_US = 1.2, 20
ROUNDS = 7
# Node compiles the code that runs often, so it needs thousands of calls to reach its usual speed.
WARM_UP_CALLS = {"Python": 100, "Node": 5000}

CALL_COLUMNS = ["plain, µs", "with qvt, µs", "of it qvtctl"]
COUNT_COLUMNS = ["added, µs", "of it qvtctl"]

COMMANDS = {"Python": [sys.executable, "-B", HERE / "clients/program.py"], "Node": ["node", HERE / "clients/program.mjs"]}
CLIENTS = {
    "requests": ("Python", "http"),
    "httpx": ("Python", "http"),
    "httpx, async": ("Python", "http"),
    "gRPC": ("Python", "grpc"),
    "fetch": ("Node", "http"),
}
SERVERS = {"WSGI": "Python", "ASGI": "Python", "Node": "Node"}

SILO_COUNTS = (3, 100)
# The bytes that a call sends and gets back, and the calls of a round.
BODIES = {"100 B": (100, 300), "256 KiB": (256 * 1024, 50)}
# The pause within each request and after it, in seconds, and the requests of a round.
# Without pauses, qvtctl reads many lines each time that it wakes up. With them, it reads only a few.
PACES = {"without pauses": (0, 2000), "with pauses of 1 ms": (0.001, 100)}


@contextlib.contextmanager
def started(core: str, command: list[Any], **options: Any) -> Iterator[subprocess.Popen]:
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen(process.pinned(core, command), **pipes, **options) as child:
        try:
            yield child
        finally:
            child.kill()


class Program:
    """A program of clients/ and its wrapper, which share a core."""

    def __init__(self, bench: Any, stack: contextlib.ExitStack, qvtd: tracker.Tracker, language: str, port: int):
        """The wrapper offers its silo once `port` is open, so that port stands in for the program's."""
        command = [bench.qvtd.with_name("qvtctl"), "silo", "run", language, "--endpoint", f"127.0.0.1:{qvtd.port}"]
        command += ["--address", f"127.0.0.1:{port}", "--service", language.lower(), "--build", "1", "--", *COMMANDS[language]]
        environment = os.environ | {"PYTHONPATH": str(HERE.parents[1] / "client/python")}

        self.language = language
        self.is_quick = bench.quick
        self.log = bench.folder("packages") / f"{language}.log"
        with self.log.open("w") as log:
            self.wrapper = stack.enter_context(started(process.SERVER_CORE, command, stderr=log, env=environment))
        self.pid = self.read_number()

    def read_number(self) -> int:
        line = self.wrapper.stdout.readline()
        if not line:
            raise RuntimeError(f"a program has ended early; see {self.log}")
        return int(line)

    def measure(self, **order: Any) -> dict[str, float]:
        """The CPU time of one call or request, in µs."""
        program_before, qvtctl_before = process.cpu_ns(self.pid), process.cpu_ns(self.wrapper.pid)
        print(json.dumps(order), file=self.wrapper.stdin, flush=True)
        count = self.read_number()

        program_us = (process.cpu_ns(self.pid) - program_before) / 1000 / count
        qvtctl_us = (process.cpu_ns(self.wrapper.pid) - qvtctl_before) / 1000 / count
        if not order["with_qvt"]:
            return {"total": program_us}
        return {"total": program_us + qvtctl_us, "qvtctl": qvtctl_us}

    def warm_up(self, **order: Any) -> None:
        for with_qvt in () if self.is_quick else (False, True):
            self.measure(with_qvt=with_qvt, times=WARM_UP_CALLS[self.language], **order)

    def compare(self, **order: Any) -> tuple[float, float, float]:
        """The medians without qvt, with qvt, and of qvtctl's share."""
        measures = {with_qvt: functools.partial(self.measure, with_qvt=with_qvt, **order) for with_qvt in (False, True)}
        medians = rounds.interleaved(measures, 1 if self.is_quick else ROUNDS)
        return medians[False]["total"], medians[True]["total"], medians[True]["qvtctl"]


def start_silos(stack: contextlib.ExitStack, qvtd: tracker.Tracker) -> dict[str, list[int]]:
    """Registers services such as `http-3`, which has three silos. Returns the ports of each protocol.

    The last ports are not registered, so that each wrapper can take one.
    """
    command = ["node", HERE / "clients/silos.mjs", max(SILO_COUNTS) + len(COMMANDS)]
    silos = stack.enter_context(started(process.LOAD_CORE, command))
    ports = json.loads(silos.stdout.readline())

    for protocol in ports:
        for number, port in enumerate(ports[protocol][:max(SILO_COUNTS)]):
            request = qvtd.messages.RegisterSiloRequest(silo={"silo_id": f"{protocol}-{number}", "port": port})
            request.silo.address = "127.0.0.1"
            for count in SILO_COUNTS:
                if number < count:
                    request.silo.actor_type_versions[f"{protocol}-{count}"].version = "1.0.0"
            qvtd.register(request.silo.SerializeToString())
    return ports


def print_calls(program: Program, client: str, protocol: str, port: int) -> None:
    """The plain client calls one address, as it would call a load balancer."""
    order = {"subject": client, "address": f"127.0.0.1:{port}"}
    table.print_title(f"CPU time of a call with {client}", *CALL_COLUMNS)

    for count in SILO_COUNTS:
        program.warm_up(**order, service=f"{protocol}-{count}", size=100)
        for name, (size, times) in BODIES.items():
            plain, ours, qvtctl = program.compare(**order, service=f"{protocol}-{count}", size=size, times=times)
            cells = [table.figure(value, 0) for value in (plain, ours, qvtctl)]
            table.print_row(f"{count} silos, {name}", CALL_COLUMNS, *cells, note=table.beside("plain", GOAL_RATIO, ours, plain))


def print_counting(program: Program, server: str) -> None:
    program.warm_up(subject=server, pause_s=0)

    for name, (pause_s, times) in PACES.items():
        plain, ours, qvtctl = program.compare(subject=server, pause_s=pause_s, times=times)
        table.print_row(f"{server}, {name}", COUNT_COLUMNS, table.figure(ours - plain, 1), table.figure(qvtctl, 1),
                        note=table.at_most(GOAL_COUNT_US, ours - plain, "µs"))


def run(bench: Any) -> list[str]:
    with contextlib.ExitStack() as stack:
        qvtd = tracker.Tracker(bench.qvtd, bench.folder("packages"), bench.messages, ["--lease-ttl=10m"], store="memory",
                               core=process.LOAD_CORE)
        stack.callback(qvtd.stop)
        ports = start_silos(stack, qvtd)
        programs = {language: Program(bench, stack, qvtd, language, ports["http"].pop()) for language in COMMANDS}

        for client, (language, protocol) in CLIENTS.items():
            print_calls(programs[language], client, protocol, ports[protocol][0])

        table.print_title("CPU time of counting a served request", *COUNT_COLUMNS)
        for server, language in SERVERS.items():
            print_counting(programs[language], server)

    wrapper.print_table(bench, {"a program without a package": []})
    return []
