"""What others cost: how long a small find waits behind large requests, and how costs grow with silos and clusters."""

import json
import statistics
import subprocess
import threading
import time
from pathlib import Path
from typing import Any, Callable, Iterator

import pb
import table
import tracker
import watching

Load = Callable[[], object]

TYPE = "Acme.Shop.Domain.Actor00"
LARGE_TYPES = 1000
REGISTRATIONS = 200
WAIT_GOAL_MS = 10
JSON_GOAL = 3  # times gRPC


def waits_behind(bench: Any, one: tracker.Tracker, load: Load) -> tuple[float, float, float]:
    """Runs load() and asks small finds meanwhile. In ms: how long the middle one and the longest took, and the most CPU
    time that the server spent while one waited, which does not grow when other programs need the processors."""
    find = bench.messages.FindCompatibleSilosRequest(actor_type="Acme.None")
    answer = bench.messages.FindCompatibleSilosResponse
    one.call("FindCompatibleSilos", find, answer)
    faults, waits, spent = [], [], []

    def work() -> None:
        try:
            load()
        except (OSError, RuntimeError, subprocess.CalledProcessError) as fault:
            faults.append(fault)

    thread = threading.Thread(target=work)
    thread.start()
    while thread.is_alive():
        begun, cpu = time.monotonic(), one.server.cpu_us()
        one.call("FindCompatibleSilos", find, answer)
        waits.append((time.monotonic() - begun) * 1000)
        spent.append((one.server.cpu_us() - cpu) / 1000)
        time.sleep(0.001)
    thread.join()
    if faults:
        raise faults[0]
    return statistics.median(waits), max(waits), max(spent)


def print_waits(bench: Any, one: tracker.Tracker, name: str, columns: list[str], load: Load,
                goal_ms: float = WAIT_GOAL_MS) -> None:
    figures = waits_behind(bench, one, load)
    note = table.at_most(goal_ms, figures[-1], "ms of CPU")
    table.print_row(name, columns, *(f"{figure:.1f}" for figure in figures), note=note)


def cpu_ms(bench: Any, one: tracker.Tracker, work: Path, method: str, requests: list[Any], connections: int = 1) -> float:
    """What a call costs the server; all requests are sent once."""
    file = pb.write_messages(work / "requests", requests)
    before = one.server.cpu_us()
    bench.loads.run("calls", one.port, tracker.SERVICE + method, file, connections, 1, len(requests))
    return (one.server.cpu_us() - before) / len(requests) / 1000


def registrations(bench: Any, count: int, clusters: bool = False) -> list[bytes]:
    """Of `count` silos, all in one cluster or each in its own."""
    silos = tracker.silos(bench.messages, 3, count)
    places = [pb.text(1, f"c{number}") if clusters else b"" for number in range(count)]
    return [place + tracker.registration(silo) for place, silo in zip(places, silos)]


def filling(bench: Any, one: tracker.Tracker, work: Path, requests: list[bytes]) -> Load:
    file = pb.write_messages(work / "silos", requests)
    path = tracker.SERVICE + "RegisterSilo"
    return lambda: bench.loads.run("calls", one.port, path, file, 10, 10, len(requests), tracker.INSTANCE_FIELD)


def start(bench: Any, work: Path, *flags: str) -> tracker.Tracker:
    flags = ("--max-clusters", "20000", "--max-silos", "200000", *flags)
    return tracker.Tracker(bench.qvtd, work, bench.messages, store="memory", flags=flags)


# ---- large registrations ----


def large_silo(number: int) -> dict[str, Any]:
    version = {"version": "1.0.0", "assemblyName": "Acme.Shop", "buildId": "a" * 40, "stateSchema": {"writes": 2}}
    types = {f"Acme.Shop.Module{each}.Actors.ThingActor": version for each in range(LARGE_TYPES)}
    return {"silo": {"siloId": f"large-{number}", "address": f"large-{number}", "port": 1, "actorTypeVersions": types}}


def http_address(one: tracker.Tracker) -> str:
    ready = next(line for line in one.server.log.read_text().splitlines() if line.startswith("ready "))
    return ready.split("http=")[1].split()[0]


def write_curl(one: tracker.Tracker, work: Path, numbers: range) -> Path:
    """A configuration of curl that registers the silos."""
    address = http_address(one)
    lines = []
    for number in numbers:
        body = work / f"body-{number}"
        body.write_text(json.dumps(large_silo(number)))
        lines.append(f'url="http://{address}/v1/silos"\ndata="@{body}"\noutput="/dev/null"\nfail\n')
    config = work / "curl"
    config.write_text("next\n".join(lines))
    return config


def register_by_curl(config: Path, *how: str) -> None:
    command = ["curl", "--silent", *how, "--config", str(config)]
    subprocess.run(command, check=True, timeout=300, stderr=subprocess.DEVNULL)  # it shows its progress all the same


def large_rows(bench: Any, work: Path, columns: list[str]) -> None:
    """The wait behind a burst."""
    from google.protobuf import json_format

    one = start(bench, work)
    try:
        config = write_curl(one, work, range(REGISTRATIONS))
        burst = ["--parallel", "--parallel-immediate", "--parallel-max", str(REGISTRATIONS)]
        name = f"{REGISTRATIONS} large registrations"
        print_waits(bench, one, f"{name}, HTTP", columns, lambda: register_by_curl(config, *burst))
        numbers = range(REGISTRATIONS)
        requests = [json_format.ParseDict(large_silo(each), bench.messages.RegisterSiloRequest()) for each in numbers]
        file = pb.write_messages(work / "large", [request.SerializeToString() for request in requests])
        words = ["calls", one.port, tracker.SERVICE + "RegisterSilo", file, REGISTRATIONS, 1, REGISTRATIONS]
        print_waits(bench, one, f"{name}, gRPC", columns, lambda: bench.loads.run(*words, tracker.INSTANCE_FIELD))
    finally:
        one.stop()


def large_costs(bench: Any, work: Path) -> tuple[float, float]:
    """What a large registration costs over HTTP and over gRPC: medians of rounds in which they take turns."""
    from google.protobuf import json_format

    by_http, by_grpc = [], []
    one = start(bench, work)
    try:
        for first in range(0, (1 if bench.quick else 7) * 100, 100):
            config = write_curl(one, work, range(first, first + 50))
            before = one.server.cpu_us()
            register_by_curl(config)
            by_http.append((one.server.cpu_us() - before) / 50 / 1000)
            silos = [large_silo(each) for each in range(first + 50, first + 100)]
            requests = [json_format.ParseDict(silo, bench.messages.RegisterSiloRequest()).SerializeToString() for silo in silos]
            by_grpc.append(cpu_ms(bench, one, work, "RegisterSilo", requests))
    finally:
        one.stop()
    return statistics.median(by_http), statistics.median(by_grpc)


# ---- what takes long among many silos ----

CALLERS = 50000
TIMES = 10
WATCHERS = 10


RARE = "Acme.Rare"  # a type that one silo has


def note_callers(bench: Any, one: tracker.Tracker) -> None:
    """So many callers have asked for a type that only one silo has."""
    body = bench.messages.quark_dot_version_dot_v1_dot_silo__pb2.SiloInfo(port=5000)
    body.actor_type_versions[RARE].version = "1.0.0"
    one.register(tracker.named("rare", body.SerializeToString()))
    request = bench.messages.WatchRequest(actor_types=["Acme.None"], answers_finds=True)
    for number in range(CALLERS):
        request.counts.add(actor_type=RARE, version="1.0.0", caller=f"caller-{number}", finds=1)
    one.watch_once(request)


def calls(bench: Any, one: tracker.Tracker, work: Path, method: str, requests: list[Any]) -> Load:
    """Sends each request, one after another."""
    file = pb.write_messages(work / method, [request.SerializeToString() for request in requests])
    return lambda: bench.loads.run("calls", one.port, tracker.SERVICE + method, file, 1, 1, len(requests))


def gets(one: tracker.Tracker, path: str) -> Load:
    """Asks for the path by HTTP, again and again."""
    url = f"http://{http_address(one)}{path}"
    command = ["curl", "--silent", "--fail", *["--output", "/dev/null", url] * TIMES]
    return lambda: subprocess.run(command, check=True, timeout=300)


def watches(bench: Any, one: tracker.Tracker, work: Path) -> Load:
    """New watchers, who get all records first."""
    watch = pb.write_messages(work / "watch", [b""])
    write = work / "write"
    write.write_bytes(watching.update(bench.messages))
    words = [one.port, tracker.SERVICE + "Watch", watch, WATCHERS, 1, tracker.SERVICE + "UpdateSilo", write, 1]
    return lambda: bench.loads.run("watch", *words)


def finds(bench: Any, **fields: int) -> list[Any]:
    """Each names another caller, so that no answer is kept for the next."""
    find = bench.messages.FindCompatibleSilosRequest
    return [find(actor_type=TYPE, caller=f"caller-{number}", **fields) for number in range(TIMES)]


def loads_among(bench: Any, one: tracker.Tracker, work: Path) -> Iterator[tuple[str, Load]]:
    """(name, what to run) for each request that may take long."""
    messages = bench.messages
    versions = [messages.ListVersionsRequest()] * TIMES
    no_silo = messages.ListSilosRequest(labels=["none"])
    yield "find all", calls(bench, one, work, "FindCompatibleSilos", finds(bench))
    yield "find 10", calls(bench, one, work, "FindCompatibleSilos", finds(bench, limit=10))
    yield "find all by HTTP", gets(one, f"/v1/actor-types/{TYPE}/compatible-silos")
    yield "list 1000", calls(bench, one, work, "ListSilos", [messages.ListSilosRequest()] * TIMES)
    yield "list 1000 by HTTP", gets(one, "/v1/silos")
    yield "list by a label", calls(bench, one, work, "ListSilos", [no_silo] * TIMES)
    yield "list versions", calls(bench, one, work, "ListVersions", versions)
    yield "snapshot", calls(bench, one, work, "GetSnapshot", [messages.GetSnapshotRequest()] * TIMES)
    yield "/readyz", gets(one, "/readyz")
    yield "/metrics", gets(one, "/metrics")
    yield f"{WATCHERS} new watchers", watches(bench, one, work)
    note_callers(bench, one)
    stop = messages.CheckStopRequest(silo_ids=["rare"])
    yield "check a stop", calls(bench, one, work, "CheckStop", [stop] * TIMES)
    yield "list versions and callers", calls(bench, one, work, "ListVersions", versions)
    deletion = messages.DeleteClusterRequest(cluster="default", force=True)
    yield "delete the cluster", calls(bench, one, work, "DeleteCluster", [deletion])


# ---- floods of questions ----

FLOOD = 40000

# The fields of the find with this number. One silo has all types that begin with TYPE, at 1.0.0.
FLOODS: dict[str, Callable[[int], dict[str, Any]]] = {
    "versions": lambda number: {"actor_type": TYPE, "version": f"1.0.{number}", "caller": "flood"},
    "versions, callers": lambda number: {"actor_type": TYPE, "version": f"1.0.{number}", "caller": f"flood-{number}"},
    "ranges": lambda number: {"actor_type": TYPE, "range": f">=1.0.0 <2.0.{number}", "caller": f"flood-{number}"},
    "fingerprints": lambda number: {
        "actor_type": TYPE, "version": "1.0.0", "contract_fingerprint": number, "caller": f"flood-{number}",
    },
    "types, fingerprints": lambda number: {
        "actor_type": f"{TYPE}{number % LARGE_TYPES}", "version": "1.0.0", "contract_fingerprint": number,
    },
    "tenants": lambda number: {"actor_type": TYPE, "version": "1.0.0", "labels": [f"tenant={number}"], "caller": "flood"},
    "keys of labels": lambda number: {"actor_type": TYPE, "labels": [f"key-{number}=1"], "caller": f"flood-{number}"},
    "long names": lambda number: {"actor_type": TYPE, "version": "1.0.0", "caller": f"{number:0256}"},
    "long unknown types": lambda number: {"actor_type": f"{number:04000}", "caller": f"flood-{number}"},
}


def flood_row(bench: Any, work: Path, name: str, columns: list[str]) -> None:
    """What the tracker keeps of the flood, and what it then costs to read that."""
    messages = bench.messages
    count = FLOOD // 10 if bench.quick else FLOOD
    flood = [messages.FindCompatibleSilosRequest(**FLOODS[name](number)) for number in range(count)]
    one = start(bench, work, "--find-cache-bytes", "1MiB")
    try:
        body = messages.quark_dot_version_dot_v1_dot_silo__pb2.SiloInfo(port=5000)
        body.lease_ttl.FromSeconds(tracker.LEASE_SECONDS)
        for actor_type in {TYPE, *(find.actor_type for find in flood if find.actor_type.startswith(TYPE))}:
            body.actor_type_versions[actor_type].version = "1.0.0"
        one.register(tracker.named("only", body.SerializeToString()))
        policy = messages.quark_dot_version_dot_v1_dot_policy__pb2.Policy(mode="COMPATIBILITY_MODE_MAJOR")
        one.call("SetPolicy", messages.SetPolicyRequest(policy=policy), messages.SetPolicyResponse)
        before_mib = one.server.rss_mib()
        calls(bench, one, work, "FindCompatibleSilos", flood)()
        figures = [one.server.rss_mib() - before_mib]
        for load in (
            calls(bench, one, work, "ListVersions", [messages.ListVersionsRequest()] * TIMES),
            calls(bench, one, work, "CheckStop", [messages.CheckStopRequest(silo_ids=["only"])] * TIMES),
            gets(one, "/v1/status"),
            gets(one, "/metrics"),
        ):
            before_us = one.server.cpu_us()
            load()
            figures.append((one.server.cpu_us() - before_us) / TIMES / 1000)
        note = table.at_most(WAIT_GOAL_MS, max(figures[1:]), "ms of CPU")
        table.print_row(name, columns, *(f"{figure:.1f}" for figure in figures), note=note)
    finally:
        one.stop()


def flood_rows(bench: Any, work: Path) -> None:
    columns = ["MiB kept", "versions ms", "stop check ms", "status ms", "metrics ms"]
    table.print_title("after a flood of finds with different", *columns)
    for name in FLOODS:
        flood_row(bench, work, name, columns)


# ---- growth ----


def silo_rows(bench: Any, work: Path, count: int, rows: list[tuple[str, float]]) -> None:
    one = start(bench, work)
    try:
        filling(bench, one, work, registrations(bench, count))()
        for name, requests in (("all", finds(bench)), ("10", finds(bench, limit=10))):
            encoded = [request.SerializeToString() for request in requests]
            rows.append((f"find {name} of {count} silos", cpu_ms(bench, one, work, "FindCompatibleSilos", encoded)))
    finally:
        one.stop()


def service_registration(bench: Any, number: int) -> Any:
    request = bench.messages.RegisterSiloRequest.FromString(
        tracker.registration(tracker.named(tracker.silo_id(number), tracker.silo_body(bench.messages, 3))))
    request.silo.service, request.silo.build_id = "shop", "9f8e7d6"
    return request


def claim_from_lost_store(bench: Any, work: Path) -> Any:
    """The claim that the silos of a service bring back after a loss of data."""
    one = start(bench, work)
    try:
        return one.call("RegisterSilo", service_registration(bench, 0), bench.messages.RegisterSiloResponse)[1].claim
    finally:
        one.stop()


def service_row(bench: Any, work: Path, count: int, is_lost: bool, rows: list[tuple[str, float]]) -> None:
    """What a registration costs in the first lease of a service, including the tracker's work after its answer."""
    requests = [service_registration(bench, number) for number in range(count + TIMES)]
    if is_lost:
        claim = claim_from_lost_store(bench, work)
        for request in requests:
            request.claim.CopyFrom(claim)

    one = start(bench, work)
    try:
        filling(bench, one, work, [request.SerializeToString() for request in requests[:count]])()
        time.sleep(1)
        before = one.server.cpu_us()
        for request in requests[count:]:
            one.call("RegisterSilo", request, bench.messages.RegisterSiloResponse)
            time.sleep(0.3)
        name = f"register, {count}, " + ("lost service" if is_lost else "new service")
        rows.append((name, (one.server.cpu_us() - before) / TIMES / 1000))
    finally:
        one.stop()


def wait_rows(bench: Any, work: Path, count: int, columns: list[str]) -> None:
    one = start(bench, work)
    try:
        print_waits(bench, one, f"{count} small registrations", columns, filling(bench, one, work, registrations(bench, count)))
        table.print_title(f"the same among {count} silos, {TIMES} requests each", *columns)
        for name, load in loads_among(bench, one, work):
            print_waits(bench, one, name, columns, load)
    finally:
        one.stop()


def cluster_row(bench: Any, work: Path, count: int, rows: list[tuple[str, float]]) -> None:
    one = start(bench, work)
    try:
        again = [pb.text(3, number.to_bytes(16, "big")) for number in range(50)]
        requests = registrations(bench, count, clusters=True)
        before = one.server.cpu_us()
        filling(bench, one, work, requests)()
        rows.append((f"create one of {count} clusters", (one.server.cpu_us() - before) / count / 1000))
        writes = [request + instance for request, instance in zip(requests, again)]
        rows.append((f"register, {count} clusters", cpu_ms(bench, one, work, "RegisterSilo", writes)))
    finally:
        one.stop()


def run(bench: Any) -> list[str]:
    """Prints the tables; returns what did not run, as sentences."""
    work = bench.folder("crowd")
    rows: list[tuple[str, float]] = []
    columns = ["median ms", "worst ms", "worst CPU ms"]
    table.print_title("how long a small find waits behind", *columns)
    large_rows(bench, work, columns)
    by_http, by_grpc = large_costs(bench, work)
    counts = (1000, 10000) if bench.quick else (10000, 100000)
    wait_rows(bench, work, counts[-1], columns)
    flood_rows(bench, work)
    for count in counts:
        silo_rows(bench, work, count, rows)
        for is_lost in (False, True):
            service_row(bench, work, count, is_lost, rows)
    for count in (100, 1000) if bench.quick else (100, 10000):
        cluster_row(bench, work, count, rows)
    table.print_title("how costs grow", "CPU ms")
    for name, cost in rows:
        table.print_row(name, ["CPU ms"], f"{cost:.3f}")
    table.print_row(f"register {LARGE_TYPES} types, gRPC", ["CPU ms"], f"{by_grpc:.3f}")
    note = table.at_most(JSON_GOAL, by_http / by_grpc, "x gRPC")
    table.print_row(f"register {LARGE_TYPES} types, HTTP", ["CPU ms"], f"{by_http:.3f}", note=note)
    return []
