"""What `qvtctl silo run` costs while nothing happens: its memory and threads, and the processor time of it and its commands."""

import re
import subprocess
import time
from pathlib import Path
from typing import Any

import process
import table
import tracker

COLUMNS = ["own, MiB", "resident, MiB", "threads", "CPU, %"]
GOAL_MIB = 10
# The silo is offered once the port of its address is open, so the tracker's own port stands in for the program's.
CASES = {"a silo": [], "with --homed": ["--homed"], "with --check true": ["--check", "true"]}


def memory_mib(pid: int, field: str) -> float:
    return int(re.findall(rf"^{field}:\s+(\d+)", Path(f"/proc/{pid}/status").read_text(), re.MULTILINE)[0]) / 1024


def cpu_s(pid: int) -> float:
    """Of its threads, exactly, and of the commands that have ended, in ticks of 10 ms."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return process.cpu_ns(pid) / 1e9 + (int(fields[13]) + int(fields[14])) / 100


def measure(bench: Any, flags: list[str]) -> tuple[float, float, int, float]:
    qvtd = tracker.Tracker(bench.qvtd, bench.folder("wrapper"), bench.messages, store="memory")
    address = f"127.0.0.1:{qvtd.port}"
    command = [bench.qvtd.with_name("qvtctl"), "silo", "run", "a", "--endpoint", address, "--address", address]
    command += ["--type", "Order=1.0.0"]
    rest_s = 1 if bench.quick else 15
    with subprocess.Popen([*command, *flags, "--", "sleep", "1000"], stderr=subprocess.PIPE, text=True) as wrapper:
        try:
            if wrapper.stderr is None or "silo registered" not in wrapper.stderr.readline():
                raise RuntimeError("qvtctl silo run did not register its silo")
            time.sleep(1)
            before_s = cpu_s(wrapper.pid)
            time.sleep(rest_s)
            percent = 100 * (cpu_s(wrapper.pid) - before_s) / rest_s
            threads = len(list(Path(f"/proc/{wrapper.pid}/task").iterdir()))
            return memory_mib(wrapper.pid, "RssAnon"), memory_mib(wrapper.pid, "VmRSS"), threads, percent
        finally:
            wrapper.kill()
            qvtd.stop()


def print_table(bench: Any, cases: dict[str, list[str]]) -> None:
    """Resident memory includes the pages of programs and libraries, which all processes share."""
    table.print_title("qvtctl silo run at rest", *COLUMNS)
    for name, flags in cases.items():
        own, resident, threads, percent = measure(bench, flags)
        cells = table.figure(own, 1), table.figure(resident, 1), str(threads), table.figure(percent, 3)
        table.print_row(name, COLUMNS, *cells, note="resident " + table.at_most(GOAL_MIB, resident, "MiB"))


def run(bench: Any) -> list[str]:
    print_table(bench, CASES)
    return []
