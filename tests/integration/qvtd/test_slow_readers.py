#!/usr/bin/python3
"""Clients ask for large answers and do not read them. The tracker's memory stays bounded, and it serves the others.

Without sanitizers, the tracker gets only 1,000,000 KiB of address space. `./dev soak floods` runs that."""

import contextlib
import http.client
import json
import re
import resource
import socket
import ssl
import struct
import threading
import time

from imports import harness
import secure_server
from harness import until
from peer import DATA, END_HEADERS, HEADERS, SETTINGS, block, message

MIB = 1 << 20
ANSWER_MEMORY_MAX = 256 * MIB
ADDRESS_SPACE = 1000000 * 1024


def frame(kind, flags, stream, payload=b""):
    return struct.pack(">I", len(payload))[1:] + struct.pack(">BBI", kind, flags, stream) + payload


class ReadersCase(harness.TestCase):
    limits_address_space = True

    def setUp(self):
        super().setUp()
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        self.server = self.start_server()
        if self.limits_address_space and not harness.is_sanitized():
            resource.prlimit(self.server.process.pid, resource.RLIMIT_AS, (ADDRESS_SPACE, ADDRESS_SPACE))

    def start_server(self):
        return self.serve(store=self.sqlite())

    def register(self, count, **fields):
        pb = harness.messages()
        for number in range(count):
            silo = pb.SiloInfo(silo_id=f"s{number:05}", address=f"host-{number}", port=1, **fields)
            self.server.stub().RegisterSilo(pb.RegisterSiloRequest(silo=silo), timeout=harness.PATIENCE_S)

    def register_large_silos(self, count=4):
        """Each one adds about 1 MB to a list. Together they are more than the kernel takes of an unread answer."""
        self.register(count, labels={f"label-{number}": '"' * 16000 for number in range(32)})

    def connect(self, address):
        """A socket whose small buffer leaves the answers with the tracker."""
        plain = socket.socket()
        plain.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1000)
        plain.settimeout(harness.PATIENCE_S)
        plain.connect(secure_server.port(address))
        if isinstance(self.server, secure_server.SecureServer):
            plain = ssl.create_default_context(cafile=self.server.authority).wrap_socket(plain, server_hostname="localhost")
        self.addCleanup(plain.close)
        return plain

    def ask(self, path):
        connection = self.connect(self.server.http)
        connection.sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
        return connection

    def metric(self, name):
        return int(re.search(rf"^{re.escape(name)} (\d+)$", self.server.curl("GET", "/metrics").body, re.MULTILINE)[1])

    @contextlib.contextmanager
    def repeating(self, action):
        """Runs the action ten times a second. It must not fail."""
        def repeat():
            try:
                while not ends.wait(0.1):
                    action()
            except Exception as error:
                failures.append(error)

        ends, failures = threading.Event(), []
        thread = threading.Thread(target=repeat)
        thread.start()
        try:
            yield
        finally:
            ends.set()
            thread.join()
        self.assertEqual([], failures)

    @contextlib.contextmanager
    def living_silo(self):
        """A silo with a short lease, which it must keep."""
        pb, stub = harness.messages(), self.server.stub()
        silo = pb.SiloInfo(silo_id="living", address="living", port=1)
        silo.lease_ttl.FromSeconds(10)
        stub.RegisterSilo(pb.RegisterSiloRequest(silo=silo), timeout=harness.PATIENCE_S)

        with self.repeating(lambda: stub.Heartbeat(pb.HeartbeatRequest(silo_id="living"), timeout=harness.PATIENCE_S)):
            yield
        self.assertNotIn("silo expired", self.server.log())

    def expect_ordinary_readers(self):
        self.assertTrue(self.server.curl("GET", "/v1/silos").json["silos"])
        for path in ("/metrics", "/v1/snapshot", "/prometheus/targets"):
            self.assertEqual(200, self.server.curl("GET", path).status, path)


class UnreadAnswers(ReadersCase):
    def test_those_that_have_read_nothing_for_longest_are_closed_and_a_slow_reader_is_not(self):
        self.register_large_silos()
        slow = http.client.HTTPResponse(self.ask("/v1/silos"))
        slow.begin()
        received = []

        with self.living_silo(), self.repeating(lambda: received.append(slow.read(4096))):
            stalled = [self.ask("/v1/silos") for _ in range(40)]
            until(lambda: self.metric("qvt_http_answer_bytes") > 40 * 4000000, what="the first answers")
            time.sleep(1)
            for _ in range(30):
                self.ask("/v1/silos")

            until(lambda: "unread answers may take only 256 MiB" in self.server.log(), what="a closed connection")
            self.expect_ordinary_readers()
            self.assertLessEqual(self.metric("qvt_http_answer_bytes"), ANSWER_MEMORY_MAX)

        self.assertEqual(4, len(json.loads(b"".join(received) + slow.read())["silos"]))
        self.assertIn(self.count_broken(stalled), range(5, 20))

    @staticmethod
    def count_broken(connections):
        broken = 0
        for connection in connections:
            answer = http.client.HTTPResponse(connection)
            try:
                answer.begin()
                answer.read()
            except (OSError, http.client.IncompleteRead):
                broken += 1
        return broken


class UnreadAnswersOverTls(UnreadAnswers):
    def start_server(self):
        return secure_server.serve_tls(self)


class FullMemory(ReadersCase):
    @contextlib.contextmanager
    def filled_by_slow_readers(self):
        """Each of them reads a little ten times a second."""
        self.register_large_silos()
        size = len(self.server.curl("GET", "/v1/silos").body)
        readers = []

        def read_all():
            for reader in list(readers):
                self.assertTrue(reader.recv(4096))

        with self.repeating(read_all):
            while (len(readers) + 2) * size < ANSWER_MEMORY_MAX:
                reader = self.ask("/v1/silos")
                self.assertIn(b" 200 ", reader.recv(100))
                readers.append(reader)
            yield

    def test_if_all_clients_read_a_large_read_is_refused_and_a_write_is_answered(self):
        labels = {f"label-{number}": "x" * 16000 for number in range(200)}
        silo = {"siloId": "w", "address": "w", "port": 1, "labels": labels}

        with self.filled_by_slow_readers():
            refused = self.server.curl("GET", "/v1/silos")
            self.assertEqual((429, "1"), (refused.status, refused.headers["retry-after"]), refused)
            self.assertIn(f"limit of {ANSWER_MEMORY_MAX} bytes", refused.json["message"])

            self.assertEqual(labels, self.server.curl("POST", "/v1/silos", {"silo": silo}).json["silo"]["labels"])
            self.assertEqual(200, self.server.curl("GET", "/readyz").status)
            self.assertNotIn("connection closed", self.server.log())

    def test_a_tracker_stops_while_requests_wait_for_memory(self):
        self.server = self.serve("--drain-grace=200ms")
        self.register_large_silos()
        connections = [self.ask("/v1/silos") for _ in range(100)]
        until(lambda: self.metric('qvt_calls_open{protocol="http"}') > len(connections), what="all requests")
        self.assertEqual(0, self.server.stop())

    def test_unread_event_streams_count_too(self):
        self.register_large_silos()
        for _ in range(320):
            self.ask("/v1/watch")

        def fills_and_closes():
            self.assertEqual(200, self.server.curl("GET", "/v1/silos").status)
            return "unread answers may take only 256 MiB" in self.server.log()

        until(fills_and_closes, what="a closed connection")
        self.assertLessEqual(self.metric("qvt_http_answer_bytes"), ANSWER_MEMORY_MAX)


class HugeAnswer(ReadersCase):
    limits_address_space = False

    def start_server(self):
        return self.serve("--max-message-bytes=64MiB")

    def test_an_answer_above_the_limit_is_served_if_it_is_alone(self):
        # JSON needs six bytes for each of these characters.
        self.register(90, labels={f"label-{number}": "\x01" * 16000 for number in range(32)})
        answer = http.client.HTTPResponse(self.ask("/v1/silos"))
        answer.begin()
        self.assertEqual(200, answer.status)
        self.assertGreater(len(answer.read()), ANSWER_MEMORY_MAX)


class WatchesCase(ReadersCase):
    def open_watches(self, count):
        fields = block([(":method", "POST"), (":scheme", "http"), (":path", "/quark.version.v1.VersionTracker/Watch"),
                        (":authority", "localhost"), ("content-type", "application/grpc"), ("te", "trailers")])
        calls = [frame(HEADERS, END_HEADERS, stream, fields) + frame(DATA, 0, stream, message(b""))
                 for stream in range(1, 2 * count, 2)]
        self.connect(self.server.grpc).sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0) + b"".join(calls))

    def register_many_silos(self, count):
        pb = harness.messages()
        self.register(count, actor_type_versions={f"T{number}": pb.AssemblyVersionInfo(version="1.0.0") for number in range(20)})


class UnreadWatches(WatchesCase):
    def test_watches_keep_to_the_limit_of_their_connection(self):
        self.register_many_silos(200)
        before_kib = self.server.rss_kib()
        self.open_watches(1000)
        until(lambda: self.metric('qvt_watchers{cluster="default"}') == 1000, what="all watches")

        # This watch begins last, so the others have had their turn when its walk is over.
        self.server.changes().close()
        self.assertLess(self.server.rss_kib() - before_kib, (48 if harness.is_sanitized() else 8) * 1024)


class Floods(WatchesCase):
    def test_both_kinds_of_slow_reader_at_once(self):
        self.register_many_silos(2000)
        with self.living_silo():
            for _ in range(20):
                self.open_watches(1000)
            for _ in range(1000):
                self.ask("/v1/silos")

            def is_flood_served():
                self.expect_ordinary_readers()
                return self.metric('qvt_calls_total{method="ListSilos",protocol="http",code="OK"}') > 1000

            until(is_flood_served, timeout_s=600, what="the answers to all lists")


if __name__ == "__main__":
    harness.main()
