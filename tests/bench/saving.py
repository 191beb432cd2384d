"""How many bytes the tracker writes to keep the callers, while 2,000 silos each call 50 actor types."""

import itertools
import re
import subprocess
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Any, Iterator

import redis
import table
import tracker

SILOS = 2000
SERVICES = 20
TYPES = 50
REPORT_EVERY_S = 10  # as libqvt does
MINUTES = 6  # a steady caller is saved every 5 minutes
NEW_CALLERS_A_SECOND = 10
LEASE_S = 3600  # the silos send no heartbeats, and the tracker would write down each silo that became suspect
GOAL_KB = 1000


def type_name(number: int) -> str:
    return f"Acme.Shop.Domain.Actor{number:02}"


class Scene:
    """One tracker and its callers. All scenes run side by side, because only bytes are counted."""

    def __init__(self, bench: Any, stack: ExitStack, name: str, *, has_services: bool = False, on_redis: bool = False,
                 has_new_callers: bool = False) -> None:
        self.name, self.messages, self.has_new_callers = name, bench.messages, has_new_callers
        work = bench.folder("saving") / re.sub(r"\W+", "-", name)
        self.redis, store = None, None
        if on_redis:
            self.redis = redis.Redis(work, ("--appendonly", "yes"))
            stack.callback(self.redis.stop)
            store = f"redis://127.0.0.1:{self.redis.port}"

        self.tracker = tracker.Tracker(bench.qvtd, work, bench.messages, flags=("--max-lease-ttl", f"{LEASE_S}s"), store=store)
        stack.callback(self.tracker.stop)
        for number in range(SILOS):
            self.register(number, has_services)
        self.marks: list[int] = []

    def register(self, number: int, has_service: bool) -> None:
        silo = self.messages.RegisterSiloRequest().silo
        silo.silo_id = silo.address = tracker.silo_id(number)
        silo.port = 1
        silo.lease_ttl.FromSeconds(LEASE_S)
        if has_service:
            silo.service, silo.build_id = f"s{number % SERVICES}", "1.0.0"
        for each in range(number % SERVICES, TYPES, SERVICES):
            silo.actor_type_versions[type_name(each)].version = "1.0.0"
        self.tracker.register(silo.SerializeToString())

    def play_second(self, report: Any) -> None:
        if not self.has_new_callers:
            self.tracker.watch_once(report)
            return

        for _ in range(NEW_CALLERS_A_SECOND):
            find = self.messages.FindCompatibleSilosRequest(actor_type=type_name(0), limit=1, caller=f"job-{time.time_ns()}")
            self.tracker.call("FindCompatibleSilos", find, self.messages.FindCompatibleSilosResponse)
            time.sleep(0.5 / NEW_CALLERS_A_SECOND)

    def written_bytes(self) -> int:
        """All that Redis has received, or all that the tracker has sent to the disk."""
        if self.redis is not None:
            stats = subprocess.check_output(["redis-cli", "-p", str(self.redis.port), "INFO", "stats"], text=True)
            return int(re.findall(r"total_net_input_bytes:(\d+)", stats)[0])

        counts = Path(f"/proc/{self.tracker.server.process.pid}/io").read_text()
        written = int(re.findall(r"\nwrite_bytes: (\d+)", counts)[0])
        if written == 0:
            raise RuntimeError("the kernel does not count the writes to this file system")
        return written


def report_of(bench: Any, second: int) -> Any:
    """The finds of those silos that report in this second."""
    request = bench.messages.WatchRequest(actor_types=["Acme.None"])
    for number in range(second, SILOS, REPORT_EVERY_S):
        for each in range(TYPES):
            request.counts.add(actor_type=type_name(each), version="1.0.0", caller=tracker.silo_id(number), finds=10)
    return request


def play_minute(scenes: list[Scene], reports: Iterator[Any]) -> None:
    end = time.monotonic() + 60
    while (began := time.monotonic()) < end:
        report = next(reports)
        for scene in scenes:
            scene.play_second(report)
        time.sleep(max(0, began + 1 - time.monotonic()))


def print_scenes(scenes: list[Scene]) -> None:
    columns = ["first minute", "later: mean", "later: worst"]
    table.print_title("saving the callers: KB written in a minute", *columns)
    for scene in scenes:
        first, *later = [(after - before) / 1000 for before, after in zip(scene.marks, scene.marks[1:])]
        cells = [table.figure(value, 0) for value in (first, sum(later) / len(later), max(later))]
        note = ""
        if scene.redis is None:
            note = table.at_most(GOAL_KB, max(later), "KB")
        table.print_row(scene.name, columns, *cells, note=note)


def run(bench: Any) -> list[str]:
    """Prints the table; returns what did not run, as sentences."""
    reports = itertools.cycle(report_of(bench, second) for second in range(REPORT_EVERY_S))
    with ExitStack() as stack:
        scenes = [
            Scene(bench, stack, "SQLite, no services"),
            Scene(bench, stack, "SQLite, services", has_services=True),
            Scene(bench, stack, "SQLite, only new callers", has_new_callers=True),
            Scene(bench, stack, "Redis, services", has_services=True, on_redis=True),
        ]
        for scene in scenes:
            scene.marks.append(scene.written_bytes())

        for _ in range(2 if bench.quick else MINUTES):
            play_minute(scenes, reports)
            for scene in scenes:
                scene.marks.append(scene.written_bytes())

    print_scenes(scenes)
    return []
