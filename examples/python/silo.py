#!/usr/bin/python3
r"""A silo with the stock Python gRPC stubs: registers, reports its calls in heartbeats, picks, watches, drains on SIGTERM.

usage: silo.py ENDPOINT[,ENDPOINT...] SILO-ID PORT

The stubs come from the contract, with Debian's python3-grpcio, protobuf-compiler and protobuf-compiler-grpc; from the top of
the repository, beside a running qvtd:

    mkdir -p stubs
    protoc -I proto -I /usr/include --plugin=protoc-gen-grpc=/usr/bin/grpc_python_plugin \
        --python_out=stubs --grpc_out=stubs proto/quark/version/v1/*.proto proto/google/*/*.proto
    PYTHONPATH=stubs /usr/bin/python3 examples/python/silo.py localhost:7070 orders-1 11111

QVT_CLIENT_TLS_CA names the authority of the tracker's certificate, and QVT_TOKEN_FILE the file with the silo's token.
Without TLS, the token goes only to this machine, unless QVT_CLIENT_TLS is false.
QVT_SERVICE names its service, and QVT_BUILD its build, such as a commit.
"""

import ipaddress
import itertools
import os
import queue
import signal
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path

import grpc
from google.protobuf.message import Message
from google.rpc import error_details_pb2, status_pb2
from quark.version.v1 import silo_pb2, upgrade_pb2, version_tracker_pb2 as tracker
from quark.version.v1 import version_tracker_pb2_grpc as rpc

TYPE, VERSION = "OrderActor", "2.1.0"
HANG_S, BUCKETS = 30, 24
ATTEMPT_S = 2.5  # for one tracker to answer: a sixth of the default lease
PATIENCE_S = 10  # for any tracker to answer
PAUSE_S = 1  # after a failure, and between the heartbeats of a drain
LEAVE_S = 20  # for the silo's own drain: longer than the tracker's --cache-ttl
WATCH_S = 60  # for one watch, so that a silent tracker cannot keep it
UNANSWERED = (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED)
MUST_BE_EMPTY = range(upgrade_pb2.DRAIN_PHASE_UNREACHABLE, upgrade_pb2.DRAIN_PHASE_TIMED_OUT + 1)


def connect(endpoint):
    options = [
        ("grpc.use_local_subchannel_pool", 1),  # otherwise a new channel may take over the old connection
        ("grpc.enable_http_proxy", 0),  # otherwise the calls would go to the web proxy of http_proxy
    ]
    if authority := os.environ.get("QVT_CLIENT_TLS_CA"):
        return grpc.secure_channel(endpoint, grpc.ssl_channel_credentials(Path(authority).read_bytes()), options)
    return grpc.insecure_channel(endpoint, options)


def read_token() -> list[tuple[str, str]]:
    """Returns the metadata of each call."""
    if token_file := os.environ.get("QVT_TOKEN_FILE"):
        return [("authorization", f"Bearer {Path(token_file).read_text().strip()}")]
    return []


def is_loopback(endpoint: str) -> bool:
    host = endpoint.removeprefix("dns:///").rpartition(":")[0].strip("[]")
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host.lower() == "localhost"


def refuse_plain_token(endpoints: str) -> None:
    """Ends the process if others could read its token on the network."""
    is_allowed = os.environ.get("QVT_CLIENT_TLS", "").lower() in ("false", "no", "off", "0")
    if is_allowed or os.environ.get("QVT_CLIENT_TLS_CA") or not os.environ.get("QVT_TOKEN_FILE"):
        return
    for endpoint in endpoints.split(","):
        if not is_loopback(endpoint):
            sys.exit(f"the token would go to {endpoint} without TLS: "
                     "set QVT_CLIENT_TLS_CA, or allow plain text with QVT_CLIENT_TLS=false")


def reason(error):
    """The reason of docs/reference/errors.md; empty if the error has none."""
    info = error_details_pb2.ErrorInfo()
    for key, value in error.trailing_metadata() or ():
        if key == "grpc-status-details-bin":
            for detail in status_pb2.Status.FromString(value).details:
                if detail.Unpack(info):
                    return info.reason
    return ""


class Trackers:
    """Calls one tracker, and turns to the next one if it gets no answer."""

    def __init__(self, endpoints: str) -> None:
        self.endpoints = itertools.cycle(endpoints.split(","))
        self.turn()

    def turn(self) -> None:
        """Connects anew even to a single endpoint, because it may stand for several trackers."""
        self.metadata = read_token()
        self.stub = rpc.VersionTrackerStub(connect(next(self.endpoints)))

    def call(self, method: str, request: Message) -> Message:
        deadline = time.monotonic() + PATIENCE_S
        while True:
            try:
                return getattr(self.stub, method)(request, timeout=ATTEMPT_S, metadata=self.metadata)
            except grpc.RpcError as error:
                if error.code() not in UNANSWERED or time.monotonic() > deadline:
                    raise
            time.sleep(PAUSE_S)
            self.turn()


class Calls:
    """Counts calls, and hands them to heartbeats in numbered reports."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.counted = self.no_calls()
        self.number = 0
        self.unanswered: tracker.CallCount | None = None

    @staticmethod
    def no_calls() -> tracker.CallCount:
        return tracker.CallCount(actor_type=TYPE, version=VERSION, latency_buckets=[0] * BUCKETS)

    def serve(self, work: Callable[[], None]) -> None:
        """Runs one call of an actor. It fails if it raises an exception or hangs."""
        began, uncounted = time.monotonic(), threading.Lock()

        def count(failed: bool) -> None:
            if uncounted.acquire(blocking=False):  # only the first outcome counts
                bucket = min(int(1000 * (time.monotonic() - began)).bit_length(), BUCKETS - 1)
                with self.lock:
                    self.counted.ok += not failed
                    self.counted.failed += failed
                    self.counted.latency_buckets[bucket] += 1

        hang = threading.Timer(HANG_S, count, [True])
        hang.start()
        try:
            work()
            count(failed=False)
        finally:
            count(failed=True)
            hang.cancel()

    def report(self) -> tuple[int, tracker.CallCount]:
        """Returns the same number and calls until a tracker has accepted them."""
        with self.lock:
            if self.unanswered is None:
                self.number, self.unanswered, self.counted = self.number + 1, self.counted, self.no_calls()
            return self.number, self.unanswered


class Silo:
    def __init__(self, endpoints, silo_id, port):
        self.trackers = Trackers(endpoints)
        self.silo_id = silo_id
        self.info = silo_pb2.SiloInfo(silo_id=silo_id, address="127.0.0.1", port=port)
        self.info.service = os.environ.get("QVT_SERVICE", "")
        self.info.build_id = os.environ.get("QVT_BUILD", "") if self.info.service else ""
        self.info.actor_type_versions[TYPE].version = VERSION
        self.instance_id = os.urandom(16)  # picked once a process: makes retries harmless
        self.held = None
        self.claim = None
        self.calls = Calls()
        self.is_lost = False  # the tracker has forgotten the silo
        self.is_superseded = False
        self.is_empty = False
        self.stopping = threading.Event()

    def keep_claim(self, answer: Message) -> None:
        """After a loss of data, the claims of the silos tell the tracker which build is current and which is rejected."""
        if answer.HasField("claim"):
            self.claim = answer.claim

    def register(self):
        request = tracker.RegisterSiloRequest(silo=self.info, instance_id=self.instance_id, held=self.held, claim=self.claim)
        answer = self.trackers.call("RegisterSilo", request)
        self.held = tracker.HeldIncarnation(
            incarnation=answer.silo.incarnation, store_id=answer.position.store_id
        )
        self.ttl = answer.silo.lease_ttl.seconds + answer.silo.lease_ttl.nanos / 1e9
        self.keep_claim(answer)
        self.is_lost = False

    def announce_drain(self) -> None:
        request = tracker.UpdateSiloRequest(
            silo_id=self.silo_id, incarnation=self.held.incarnation, silo=self.info, update_mask={"paths": ["scheduling"]}
        )
        self.trackers.call("UpdateSilo", request)

    def beat(self) -> float:
        """Returns the seconds until the next heartbeat."""
        number, calls = self.calls.report()
        request = tracker.HeartbeatRequest(
            silo_id=self.silo_id, incarnation=self.held.incarnation, empty=self.is_empty, report=number, calls=[calls]
        )
        answer = self.trackers.call("Heartbeat", request)
        self.calls.unanswered = None
        self.keep_claim(answer)
        self.is_empty = answer.drain_phase in MUST_BE_EMPTY  # a real silo saves its actors first

        if answer.HasField("age") or answer.lease_remaining_ms / 1000 < self.ttl / 2:  # the tracker is cut from its store
            self.trackers.turn()
            return self.ttl / 6
        return min(PAUSE_S, self.ttl / 3) if answer.drain_phase else self.ttl / 3

    def renew(self) -> float:
        """Tells the tracker what it does not know, and sends a heartbeat. Returns the seconds until the next one."""
        try:
            if self.is_lost:
                self.register()
            if self.info.scheduling == silo_pb2.SCHEDULING_DRAINING:
                self.announce_drain()
            return self.beat()
        except grpc.RpcError as error:
            print("lease not renewed:", error.details(), file=sys.stderr)
            self.is_lost |= error.code() == grpc.StatusCode.NOT_FOUND
            if error.code() == grpc.StatusCode.ABORTED:
                self.is_superseded = True
                self.stopping.set()
            return PAUSE_S

    def keep_lease(self):
        while not self.stopping.wait(self.renew()):
            pass

    def watch(self):
        """Prints each silo of the type that changes. Acknowledging is optional, unless the request sets answers_finds."""
        position = None
        while not self.stopping.is_set():
            acknowledged = queue.SimpleQueue()
            acknowledged.put(tracker.WatchRequest(actor_types=[TYPE], resume_after=position))
            try:
                requests = iter(acknowledged.get, None)
                for told in self.trackers.stub.Watch(requests, timeout=WATCH_S, metadata=self.trackers.metadata):
                    # After an age, the heartbeats turn to another tracker, and the next watch follows them.
                    if self.stopping.is_set() or told.progress.HasField("age"):
                        break
                    for record in told.change.puts:
                        print("changed", record.key, flush=True)
                    if told.HasField("position"):
                        position = told.position
                        acknowledged.put(tracker.WatchRequest(acknowledged=position))
            except grpc.RpcError:
                pass
            acknowledged.put(None)
            self.stopping.wait(PAUSE_S)

    def pick(self, actor_id):
        """Prints the route of an actor. A caller tries the next silo only if the call cannot have begun."""
        request = tracker.FindCompatibleSilosRequest(
            actor_type=TYPE, version=VERSION, actor_id=actor_id, pick=True, caller=self.silo_id
        )
        for silo in self.trackers.call("FindCompatibleSilos", request).silos:
            host = f"[{silo.address}]" if ":" in silo.address else silo.address
            print("found", silo.silo_id, silo.version, f"{host}:{silo.port}", flush=True)

    def drain(self) -> None:
        """The silo serves on until its callers know that it ends, and its actors are saved."""
        self.info.scheduling = silo_pb2.SCHEDULING_DRAINING
        deadline = time.monotonic() + LEAVE_S
        while not self.is_empty and not self.is_superseded and time.monotonic() < deadline:
            time.sleep(self.renew())

    def leave(self):
        request = tracker.UnregisterSiloRequest(silo_id=self.silo_id, incarnation=self.held.incarnation)
        try:
            self.beat()  # reports the last calls
            self.trackers.call("UnregisterSilo", request)
        except grpc.RpcError as error:
            sys.exit(f"not unregistered, so the lease ends by itself: {error.details()}")


def main():
    if len(sys.argv) != 4:
        sys.exit(__doc__.splitlines()[2])
    refuse_plain_token(sys.argv[1])
    silo = Silo(sys.argv[1], sys.argv[2], int(sys.argv[3]))

    signalled_at = []

    def stop(number, _):
        # One stop often arrives twice, for example through a start script. Only a later signal ends the process at once.
        signalled_at.append(time.monotonic())
        if signalled_at[-1] - signalled_at[0] >= 1:
            signal.signal(number, signal.SIG_DFL)
            signal.raise_signal(number)

        # In a thread: a handler may interrupt wait() while that holds the lock which set() needs.
        threading.Thread(target=silo.stopping.set).start()

    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, stop)
    try:
        silo.register()
        # Find each type that you call once at the start, so that no release stops its version.
        silo.pick("order-17")
    except grpc.RpcError as error:
        if error.code() in UNANSWERED:
            sys.exit(f"no tracker answers at {sys.argv[1]}")
        sys.exit(f"refused: {reason(error)} {error.details()}")
    silo.calls.serve(lambda: None)  # a real silo does this for each call to an actor

    threading.Thread(target=silo.watch, daemon=True).start()
    lease = threading.Thread(target=silo.keep_lease)
    lease.start()
    while lease.is_alive():
        lease.join(0.5)  # Python handles a signal that another thread got only when this one runs

    silo.drain()
    if silo.is_superseded:  # the id belongs to the other process
        print("superseded", flush=True)
    else:
        silo.leave()
        print("left", flush=True)


if __name__ == "__main__":
    main()
