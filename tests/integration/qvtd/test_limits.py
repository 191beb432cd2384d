#!/usr/bin/python3
"""Every limit that is a flag: reach it, pass it, go below it, and see that work goes on.

A limit is judged by a function that does work of a given size and says whether all of it was done. A new flag --max-… needs
a row in one of the tables below.
"""

import contextlib
import http.client
import json
import os
import resource
import socket
import ssl
import struct
import types
import typing
from pathlib import Path

from imports import harness
from credentials import new_token
from peer import DATA, END_HEADERS, END_STREAM, HEADERS, PING, RST_STREAM, SETTINGS, WINDOW_UPDATE, Raw, block, message
from qvtd_help import flags
from secure_server import open_http, serve_tls

PRIORITY = 2
SERVICE = "/quark.version.v1.VersionTracker/"


# --- work over HTTP


def ask(server, method, path, body=b"", headers=(), source=None):
    """(status, JSON) of one request on a connection of its own."""
    connection = http.client.HTTPConnection(server.http, timeout=harness.PATIENCE_S, source_address=source)
    with contextlib.closing(connection):
        connection.request(method, path, body if isinstance(body, bytes) else json.dumps(body), dict(headers))
        answer = connection.getresponse()
        return answer.status, json.loads(answer.read())


def begin_post(server, size):
    """A request that lacks the last byte of its body, which is no JSON."""
    connection = http.client.HTTPConnection(server.http, timeout=harness.PATIENCE_S)
    connection.putrequest("POST", "/v1/silos")
    connection.putheader("Content-Length", str(size))
    connection.endheaders()
    connection.send(b" " * (size - 1))
    return connection


def register(server, silo_id="a", cluster="default", **fields):
    body = {"silo": {"siloId": silo_id, "address": silo_id, "port": 1, **fields}}
    return ask(server, "POST", f"/v1/clusters/{cluster}/silos", body)[0] == 200


def clusters(server, count):
    names = ["default"] + [f"cluster-{i}" for i in range(1, count)]
    return all([register(server, cluster=name) for name in names])


def silos(server, count):
    done = all([register(server, f"silo-{i}") for i in range(count)])
    for i in range(count):
        ask(server, "DELETE", f"/v1/silos/silo-{i}")
    return done


def dead_cordoned(server, count):
    for i in range(count):
        register(server, f"cordoned-{i}", scheduling="SCHEDULING_CORDONED")
        ask(server, "DELETE", f"/v1/silos/cordoned-{i}")
    return silos(server, 1)


def actor_types(server, count):
    return register(server, actorTypeVersions={f"T{i}": {"version": "1.0.0"} for i in range(count)})


def type_bytes(server, size):
    return register(server, actorTypeVersions={"T" * size: {"version": "1.0.0"}})


def labels(server, count):
    return register(server, labels={f"{i}": "" for i in range(count)})


def label_bytes(server, size):
    return register(server, labels={"k" * size: "v" * size})


def registration_bytes(server, size):
    return register(server, labels={f"{i}": "v" * 100 for i in range(size // 100)})


def message_bytes(server, size):
    body = json.dumps({"silo": {"siloId": "a", "address": "h", "port": 1}}).encode()
    return ask(server, "POST", "/v1/silos", body.ljust(size))[0] == 200 and call(server, unknown_bytes(size))


def page_size(server, count):
    for i in range(count):
        ask(server, "PUT", f"/v1/actor-types/T{i}/policy", {"policy": {"minReady": 1}})
    return len(ask(server, "GET", f"/v1/policies?pageSize={count}")[1]["policies"]) == count


def is_healthy(connection):
    connection.sendall(b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n")
    answer = piece = connection.recv(4096)
    while piece and not answer.endswith(b"}\n"):
        piece = connection.recv(4096)
        answer += piece
    return answer.startswith(b"HTTP/1.1 200")


def http_connections(server, count):
    """Connections that are open at the same time, and used then."""
    with contextlib.ExitStack() as stack:
        try:
            return all([is_healthy(each) for each in [stack.enter_context(open_http(server)) for _ in range(count)]])
        except (ConnectionError, ssl.SSLError):
            return False


# --- work over gRPC, as bytes: stock clients keep to what the server tells them of its limits


class Connection(Raw):
    def __init__(self, server):
        host, port = server.grpc.split(":")
        super().__init__(types.SimpleNamespace(host=host, port=int(port)))
        self.last = -1

    def begin(self, method, body=message(b""), flags=END_STREAM, **fields):
        self.last += 2
        usual = {":method": "POST", ":scheme": "http", ":path": SERVICE + method, ":authority": "localhost",
                 "content-type": "application/grpc", "te": "trailers"}
        self.send(HEADERS, END_HEADERS, self.last, block({**usual, **fields}.items()))
        self.send(DATA, flags, self.last, body)

    def is_answered(self):
        """Whether a message comes for the call that began last."""
        while True:
            frame = self.frame()
            if frame is None or (frame[2] == self.last and (frame[0] == RST_STREAM or frame[1] & END_STREAM)):
                return False
            if frame[0] == DATA and frame[2] == self.last:
                return True

    def call(self, *args, **fields):
        try:
            self.begin("GetClusterStatus", *args, **fields)
            return self.is_answered()
        except ConnectionError:
            return False


def call(server, payload=b"", **fields):
    with Connection(server) as connection:
        return connection.call(message(payload), **fields)


def unknown_bytes(size):
    """A message of the size with one field that nobody knows; its length takes two bytes."""
    rest = size - 4
    return b"\x92\x7d" + bytes([rest & 127 | 128, rest >> 7]) + b"x" * rest


def request_memory(server, count):
    """Fields that nobody knows are kept, each for some tens of bytes."""
    return call(server, b"\x90\x7d\x00" * count)


def header_bytes(server, size):
    return call(server, filler="x" * size)


def succeeds(work, server, size):
    """A connection that the server refuses may end while the client still writes its first frames."""
    try:
        return work(server, size)
    except ConnectionError:
        return False


def connections(server, count):
    with contextlib.ExitStack() as stack:
        return all([stack.enter_context(Connection(server)).call() for _ in range(count)])


def unused_connections(server, count):
    """The first of them is used when all are open."""
    with contextlib.ExitStack() as stack:
        opened = [stack.enter_context(Connection(server)) for _ in range(count)]
        for each in opened[1:]:
            each.wait_for(SETTINGS)
        return opened[0].call()


def streams(server, count):
    with Connection(server) as connection:
        for _ in range(count):
            connection.begin("Watch", flags=0)
            if not connection.is_answered():
                return False
        return True


def unfinished_bytes(server, count):
    """Requests of 100 KB that arrive at the same time: each but its end, then the last one's end."""
    payload = message(10 * unknown_bytes(10_000))
    with Connection(server) as connection:
        try:
            for _ in range(count):
                connection.begin("GetClusterStatus", payload[:16_000], flags=0)
                for at in range(16_000, 96_000, 16_000):
                    connection.send(DATA, 0, connection.last, payload[at : at + 16_000])
            connection.send(DATA, END_STREAM, connection.last, payload[96_000:])
            return connection.is_answered()
        except ConnectionError:
            return False


def queued_bytes(server, count):
    """Answers that nobody reads until all calls have been sent."""
    register(server, labels={f"{i}": "v" * 200 for i in range(20)})
    with Connection(server) as connection:
        for _ in range(count):
            connection.begin("ListSilos")
        connection.send(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1 << 30))
        return connection.is_answered()


def frames(kind, flags, stream, payload=b"", begin=False):
    def send(server, count):
        length = struct.pack(">I", len(payload))[1:]
        with Connection(server) as connection:
            try:
                connection.socket.sendall((length + struct.pack(">BBI", kind, flags, stream) + payload) * count)
            except ConnectionError:
                return False
            return connection.call()
    return send


def empty_data(server, count):
    with Connection(server) as connection:
        try:
            connection.begin("GetClusterStatus", b"", flags=0)
            for _ in range(count):
                connection.send(DATA, 0, connection.last)
            connection.send(DATA, END_STREAM, connection.last, message(b""))
            return connection.is_answered()
        except ConnectionError:
            return False


def resets(server, count):
    with Connection(server) as connection:
        try:
            for _ in range(count):
                connection.begin("GetClusterStatus", b"", flags=0)
                connection.send(RST_STREAM, 0, connection.last, struct.pack(">I", 8))
        except ConnectionError:
            return False
        return connection.call()


# --- failures to prove who one is


def auth_failures(server, count, source=None):
    return all([ask(server, "GET", "/v1/status", source=source)[0] == 401 for _ in range(count)])


def auth_addresses(server, count):
    return all([auth_failures(server, 1, (f"127.0.1.{i}", 0)) for i in range(count)])


class Limit(typing.NamedTuple):
    value: str  # of the flag
    within: int
    beyond: int
    work: typing.Callable
    refuses: bool = True  # False: what is beyond is done all the same, later or in place of something older


# All of them at once in one server.
LIMITS = {
    "max-clusters": Limit("4", 4, 5, clusters),
    "max-silos": Limit("5", 4, 6, silos),  # there is another
    "max-actor-types": Limit("3", 3, 4, actor_types),
    "max-actor-type-bytes": Limit("300", 300, 301, type_bytes),
    "max-labels": Limit("16", 16, 17, labels),
    "max-label-bytes": Limit("100", 100, 101, label_bytes),
    "max-registration-bytes": Limit("1KiB", 800, 1500, registration_bytes),
    "max-message-bytes": Limit("8KiB", 8192, 8193, message_bytes),
    "max-page-size": Limit("3", 3, 4, page_size),
    "max-dead": Limit("2", 2, 3, silos, refuses=False),
    "max-dead-cordoned": Limit("2", 2, 3, dead_cordoned, refuses=False),
    "max-audit-entries": Limit("2", 2, 3, silos, refuses=False),  # each that is removed makes an entry
    "max-connections": Limit("8", 8, 9, connections),
    "max-unused-connections": Limit("4", 4, 5, unused_connections),
    "max-http-connections": Limit("5", 5, 6, http_connections),
    "max-streams": Limit("3", 3, 4, streams),
    "max-header-bytes": Limit("1KiB", 300, 1024, header_bytes),
    "max-request-memory": Limit("64KiB", 100, 2700, request_memory),
    "max-empty-data": Limit("20", 19, 100, empty_data),
    "max-window-updates": Limit("20", 20, 100, frames(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1))),
    "max-pings": Limit("20", 20, 100, frames(PING, 0, 0, bytes(8))),
    "max-settings": Limit("20", 19, 100, frames(SETTINGS, 0, 0)),
    "max-resets": Limit("20", 20, 100, resets),
    "max-priorities": Limit("20", 20, 100, frames(PRIORITY, 0, 1, struct.pack(">IB", 0, 7))),
}
# Those above leave no room for these.
MORE_LIMITS = {
    "max-ping-strikes": Limit("2", 1, 10, frames(PING, 0, 0, bytes(8))),
    "max-queued-bytes": Limit("64KiB", 2, 100, queued_bytes, refuses=False),
    "max-unfinished-bytes": Limit("250000", 2, 3, unfinished_bytes),
}
AUTH_LIMITS = {
    "max-auth-failures": Limit("600", 1, 700, auth_failures),
    "max-auth-addresses": Limit("8", 8, 20, auth_addresses, refuses=False),
}
# Loopback has no such limit.
ELSEWHERE = {"max-connections-per-address": "tests/unit/rpc/net/address_counts_test.c"}


class Limits(harness.TestCase):
    def judge(self, limits, *args):
        server = self.serve(*[f"--{flag}={limit.value}" for flag, limit in limits.items()], *args)
        for flag, limit in limits.items():
            with self.subTest(flag):
                self.expect(True, limit.work, server, limit.within)
                self.expect(not limit.refuses, limit.work, server, limit.beyond)
                self.expect(True, limit.work, server, limit.within)
        return server

    def expect(self, done, work, server, size):
        """The server may hear a moment later that the work before is over."""
        harness.until(lambda: succeeds(work, server, size) == done)

    def test_work_goes_on_after_every_limit(self):
        server = self.judge(LIMITS, "--min-ping-interval=0s", "--min-idle-ping-interval=0s")
        self.assertRegex(server.log(), "warn .*connection refused.*max-http-connections")

    def test_work_goes_on_after_limits_that_others_hide(self):
        self.judge(MORE_LIMITS)

    def test_work_goes_on_after_failures_to_prove_who_one_is(self):
        token, line = new_token("ops", "admin", "*")
        Path(f"{self.folder}/auth").write_text(line + "\n", encoding="utf-8")
        server = self.judge(AUTH_LIMITS, f"--auth-file={self.folder}/auth")
        self.assertEqual(200, ask(server, "GET", "/v1/status", headers={"Authorization": f"Bearer {token}"})[0])

    def test_https_goes_on_after_its_limit(self):
        server = serve_tls(self, "--max-http-connections=5")
        for done, count in ((True, 5), (False, 6), (True, 5)):
            self.expect(done, http_connections, server, count)
        self.assertRegex(server.log(), "warn .*connection refused.*max-http-connections")

    def test_a_client_that_takes_nothing_gives_its_place_back(self):
        limits = ["--max-http-connections=1", "--http-idle=1s"]
        for server in (self.serve(*limits), serve_tls(self, *limits)):
            with open_http(server) as stuck:
                stuck.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
                stuck.sendall(b"GET /openapi.json HTTP/1.1\r\nHost: localhost\r\n\r\n" * 100)
                self.expect(True, http_connections, server, 1)

    def test_work_goes_on_after_descriptors_ran_out(self):
        """New connections must not wait until one that stays open is closed."""
        for server in (self.serve(), serve_tls(self)):
            with open_http(server) as stays, contextlib.ExitStack() as holders:
                self.assertTrue(is_healthy(stays))
                few = len(os.listdir(f"/proc/{server.process.pid}/fd")) + 10
                resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, (few, few))

                def is_refused():
                    host, port = server.grpc.split(":")
                    holders.enter_context(socket.create_connection((host, int(port)), harness.PATIENCE_S))
                    return not http_connections(server, 1)

                harness.until(is_refused)
                self.assertTrue(is_healthy(stays))
                holders.close()
                self.expect(True, http_connections, server, 1)
            self.assertRegex(server.log(), "warn .*connection refused.*no file descriptor left")

    def test_unfinished_requests_over_http_share_their_limit(self):
        server = self.serve("--max-unfinished-bytes=250000")
        for count, statuses in ((2, {400}), (5, {400, 429}), (2, {400})):
            with contextlib.ExitStack() as stack:
                opened = [stack.enter_context(contextlib.closing(begin_post(server, 100_000))) for _ in range(count)]
                for connection in opened:
                    connection.send(b" ")
                self.assertEqual(statuses, {connection.getresponse().status for connection in opened})

    def test_every_limit_has_a_row(self):
        known = {*LIMITS, *MORE_LIMITS, *AUTH_LIMITS, *ELSEWHERE}
        self.assertEqual(known, {name for name, value, _, _ in flags() if name.startswith("max-") and value in ("N", "SIZE")})
        for path in ELSEWHERE.values():
            self.assertTrue((harness.ROOT / path).exists(), path)


if __name__ == "__main__":
    harness.main()
