"""What it costs to find the builds that callers need, while 100 services with 10,000 silos are all in a rollout."""

import time
from pathlib import Path
from typing import Any, Iterator

import crowd
import table
import tracker

SERVICES = 100
SILOS_OF_BUILD = 50
TYPES = 10  # of each service
QUESTIONS = 3  # of each silo
BUILDS = ("1.0.0", "1.1.0")
WAIT_GOAL_MS = 16


def silo_id(service: int, build: str, number: int) -> str:
    return f"s{service}-{build}-{number}"


def registration(bench: Any, service: int, build: str, number: int) -> bytes:
    request = bench.messages.RegisterSiloRequest()
    silo = request.silo
    silo.silo_id = silo.address = silo_id(service, build, number)
    silo.port, silo.service, silo.build_id = 1, f"s{service}", build
    silo.lease_ttl.FromSeconds(tracker.LEASE_SECONDS)
    for each in range(TYPES):
        silo.actor_type_versions[f"S{service}.Actor{each}"].version = build
    return bytes(request.SerializeToString())


def note_callers(bench: Any, one: tracker.Tracker) -> None:
    """Each silo asks the next service for its own version, and a program asks the first one for the old version."""
    request = bench.messages.WatchRequest(actor_types=["Acme.None"], answers_finds=True)
    request.counts.add(actor_type="S0.Actor0", version=BUILDS[0], caller="billing", finds=1)
    for service in range(SERVICES):
        for build in BUILDS:
            for number in range(SILOS_OF_BUILD):
                for each in range(number, number + QUESTIONS):
                    request.counts.add(actor_type=f"S{(service + 1) % SERVICES}.Actor{each % TYPES}", version=build,
                                       caller=silo_id(service, build, number), finds=1)
    one.watch_once(request)


def after_changes(bench: Any, one: tracker.Tracker, load: crowd.Load) -> crowd.Load:
    """The tracker keeps its result until something changes. So a new caller comes before each run of the load."""
    def run() -> None:
        for _ in range(crowd.TIMES):
            find = bench.messages.FindCompatibleSilosRequest(actor_type="S0.Actor0", limit=1, linearizable=True,
                                                             caller=f"web-{time.monotonic_ns()}")
            one.call("FindCompatibleSilos", find, bench.messages.FindCompatibleSilosResponse)
            load()

    return run


def loads(bench: Any, one: tracker.Tracker, work: Path) -> Iterator[tuple[str, crowd.Load]]:
    messages = bench.messages
    cordons = {"silo_ids": [silo_id(50, BUILDS[0], number) for number in range(SILOS_OF_BUILD)],
               "scheduling": "SCHEDULING_CORDONED"}
    yield "the rollouts alone", lambda: time.sleep(3)
    for name, method, request in (
        ("the look of a release", "ListServices", messages.ListServicesRequest(name="s50", linearizable=True)),
        ("list all services", "ListServices", messages.ListServicesRequest()),
        ("the status", "GetClusterStatus", messages.GetClusterStatusRequest()),
        ("check a harmless policy", "CheckChange",
         messages.CheckChangeRequest(set_policy={"policy": {"mode": "COMPATIBILITY_MODE_MINOR"}})),
        ("check a harmful policy", "CheckChange",
         messages.CheckChangeRequest(set_policy={"policy": {"mode": "COMPATIBILITY_MODE_RANGE", "range": ">=9.0.0"}})),
        ("check 50 cordons", "CheckChange", messages.CheckChangeRequest(set_scheduling=cordons)),
    ):
        yield name, after_changes(bench, one, crowd.calls(bench, one, work, method, [request]))


def run(bench: Any) -> list[str]:
    """Prints the table; returns what did not run, as sentences."""
    work = bench.folder("needs")
    columns = ["median ms", "worst ms", "worst CPU ms"]
    one = crowd.start(bench, work)
    try:
        for build in BUILDS:
            silos = [registration(bench, service, build, number) for service in range(SERVICES)
                     for number in range(SILOS_OF_BUILD)]
            crowd.filling(bench, one, work, silos)()
        note_callers(bench, one)

        table.print_title(f"{SERVICES} services in rollouts: how long a small find waits behind", *columns)
        for name, load in loads(bench, one, work):
            crowd.print_waits(bench, one, name, columns, load, WAIT_GOAL_MS)
    finally:
        one.stop()
    return []
