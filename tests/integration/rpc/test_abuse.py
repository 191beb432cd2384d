#!/usr/bin/python3
"""qvtd under attack: its memory stays where it was, and honest clients on other connections are answered meanwhile.

usage: test_abuse.py [NAME]...    prints, for each attack, what qvtd's memory grew to and how honest calls fared

Each attack is made again and again until a second of honest calls has been seen beside it. The attacker is a process of
low priority: it stands for other machines, and must not take the processor from those whose answers are timed.
"""
import functools
import os
import random
import re
import resource
import select
import shutil
import socket
import ssl
import struct
import sys
import tempfile
import time
import unittest
from pathlib import Path

os.environ.setdefault("QVT_BIN_DIR", str(Path(__file__).resolve().parents[3] / "build/release/bin"))
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import certificates  # noqa: E402
import harness  # noqa: E402
from honest import Honest  # noqa: E402
from peer import (DATA, END_HEADERS, END_STREAM, GOAWAY, HEADERS, PING, RST_STREAM, SETTINGS, WINDOW_UPDATE, block,  # noqa: E402
                  literal, message, text)

PRIORITY, CONTINUATION = 2, 9
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
CALM = 11
# A sanitizer's own memory about each allocation, and its slowness, are not what is judged.
GROWTH_MAX_KIB = (128 if harness.is_sanitized() else 32) * 1024
# The limit shows starvation, and is far above what a short hiccup of the machine adds.
HONEST_MAX_MS = None if harness.is_sanitized() else 50
# Woken so late, the honest client measures the machine.
LATE_MAX_MS = 3
HONEST_S = 1
CONNECTIONS = 10000
SERVICE = "/quark.version.v1.VersionTracker/"


def frame(kind, flags, stream, payload=b""):
    return struct.pack(">I", len(payload))[1:] + struct.pack(">BBI", kind, flags, stream) + payload


def fields(method):
    return block([(":method", "POST"), (":scheme", "http"), (":path", SERVICE + method), (":authority", "x"),
                  ("content-type", "application/grpc"), ("te", "trailers")])


def request(method, stream, body=b""):
    return frame(HEADERS, END_HEADERS, stream, fields(method)) + frame(DATA, END_STREAM, stream, message(body))


class Attacker:
    """One connection that sends what it likes and reads only when it is told to."""

    def __init__(self, server, start=PREFACE + frame(SETTINGS, 0, 0)):
        host, port = server.grpc.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), timeout=30)
        self.send(start)

    def send(self, data):
        """False: the server has closed the connection."""
        try:
            self.socket.sendall(data)
            return True
        except (BrokenPipeError, ConnectionResetError):
            return False

    def flood(self, data, times):
        """Sends data so often, or until the server has had enough; what comes is thrown away."""
        view = memoryview(data * 50)
        for _ in range(times // 50):
            rest = view
            while rest:
                readable, writable, _ = select.select([self.socket], [self.socket], [], 30)
                try:
                    if readable and not self.keep(self.socket.recv(65536)):
                        return
                    if writable:
                        rest = rest[self.socket.send(rest[:65536]):]
                except (BrokenPipeError, ConnectionResetError):
                    return

    received = b""

    def keep(self, data):
        self.received = (self.received + data)[-65536:]
        return data

    def goaway(self):
        """The code of the last GOAWAY that came; None: the connection ended without one."""
        try:
            while self.keep(self.socket.recv(65536)):
                pass
        except (ConnectionResetError, TimeoutError):
            pass
        found = re.findall(rb"\x07\x00\x00\x00\x00\x00....(....)", self.received, re.DOTALL)
        return struct.unpack(">I", found[-1])[0] if found else None

    def ended(self):
        """Waits until the server closes the connection."""
        try:
            while self.socket.recv(65536):
                pass
            return True
        except ConnectionResetError:
            return True
        except TimeoutError:
            return False

    def close(self):
        self.socket.close()


def sustained(attack):
    """Makes the attack again until honest calls have been watched long enough."""
    @functools.wraps(attack)
    def again(self):
        attack(self)
        while time.monotonic() - self.started < HONEST_S:
            self.leave()
            attack(self)
    return again


class Attacked(unittest.TestCase):
    """What is watched during an attack on `server`."""

    def setUp(self):
        self.attackers = []
        self.idle_kib = self.server.rss_kib()
        Path(f"/proc/{self.server.process.pid}/clear_refs").write_text("5")
        self.honest.start()
        self.started = time.monotonic()

    def tearDown(self):
        rest_s = HONEST_S - (time.monotonic() - self.started)
        if rest_s > 0:
            select.select([], [], [], rest_s)
        took_s = time.monotonic() - self.started
        calls, median_ms, most_ms, late_ms = self.honest.stop()
        status = Path(f"/proc/{self.server.process.pid}/status").read_text()
        grown_kib = int(re.search(r"VmHWM:\s+(\d+)", status).group(1)) - self.idle_kib
        self.leave()
        print(f"{self._testMethodName.removeprefix('test_'):32} +{grown_kib / 1024:5.1f} MiB  {calls:5} honest calls, "
              f"50 % {median_ms:5.2f} ms, 99 % {most_ms:6.2f} ms (woken {late_ms:5.2f} ms late), {took_s:4.1f} s",
              flush=True)
        self.assertLess(grown_kib, GROWTH_MAX_KIB)
        if HONEST_MAX_MS is None:
            print("    99 % not judged: built with a sanitizer")
        elif most_ms >= HONEST_MAX_MS and late_ms >= LATE_MAX_MS:
            print("    99 % not judged: this machine is too busy to wake the honest client in time")
        else:
            self.assertLess(most_ms, HONEST_MAX_MS)

    def attack(self, count, start=PREFACE + frame(SETTINGS, 0, 0)):
        new = [Attacker(self.server, start) for _ in range(count)]
        self.attackers += new
        return new

    def leave(self):
        for attacker in self.attackers:
            attacker.close()
        self.attackers = []

    def passed(self, limit):
        page = self.server.curl("GET", "/metrics").body
        return int(re.search(rf'qvt_grpc_limits_passed_total{{limit="{limit}"}} (\d+)', page).group(1))


class Abuse(Attacked):
    def test_nothing(self):
        """What the figures of the attacks are to be compared with."""

    def assert_calmed(self, limit, data, times):
        before = self.passed(limit)
        attackers = self.attack(3)
        for attacker in attackers:
            attacker.flood(data, times)
            self.assertIn(attacker.goaway(), (CALM, None))
        self.assertEqual(self.passed(limit) - before, 3)

    @sustained
    def test_rapid_reset(self):
        before = self.passed("resets")
        for attacker in self.attack(3):
            stream = 1
            for _ in range(200):
                pairs = b"".join(
                    frame(HEADERS, END_HEADERS, i, fields("GetClusterStatus")) + frame(RST_STREAM, 0, i, struct.pack(">I", 8))
                    for i in range(stream, stream + 200, 2))
                stream += 200
                if not attacker.send(pairs):
                    break
            else:
                self.fail("20 000 resets were taken")
        self.assertGreater(self.passed("resets"), before)

    @sustained
    def test_continuation_flood(self):
        for attacker in self.attack(3):
            attacker.send(frame(HEADERS, 0, 1, fields("GetClusterStatus")))
            attacker.flood(frame(CONTINUATION, 0, 1, literal("x-padding", "y" * 1000)), 100000)
            self.assertTrue(attacker.ended())

    @sustained
    def test_empty_continuation_flood(self):
        for attacker in self.attack(3):
            attacker.send(frame(HEADERS, 0, 1, fields("GetClusterStatus")))
            attacker.flood(frame(CONTINUATION, 0, 1), 1000000)
            self.assertTrue(attacker.ended())

    @sustained
    def test_ping_flood(self):
        before = self.passed("ping_interval") + self.passed("pings")
        for attacker in self.attack(3):
            attacker.flood(frame(PING, 0, 0, b"12345678"), 100000)
            self.assertIn(attacker.goaway(), (CALM, None))
        self.assertEqual(self.passed("ping_interval") + self.passed("pings") - before, 3)

    @sustained
    def test_settings_flood(self):
        self.assert_calmed("settings", frame(SETTINGS, 0, 0), 100000)

    @sustained
    def test_empty_data_flood(self):
        before = self.passed("empty_data")
        for attacker in self.attack(3):
            attacker.send(frame(HEADERS, END_HEADERS, 1, fields("GetClusterStatus")))
            attacker.flood(frame(DATA, 0, 1), 100000)
            self.assertIn(attacker.goaway(), (CALM, None))
        self.assertEqual(self.passed("empty_data") - before, 3)

    @sustained
    def test_window_update_flood(self):
        self.assert_calmed("window_updates", frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1)), 100000)

    @sustained
    def test_priority_flood(self):
        self.assert_calmed("priorities", frame(PRIORITY, 0, 1, struct.pack(">IB", 0, 7)), 100000)

    @sustained
    def test_header_bomb(self):
        """112 KB of references to one field of 4 000 bytes: 400 MB of headers."""
        bomb = fields("GetClusterStatus") + b"\x40" + text("x") + text("y" * 3900)
        bomb += b"\xbe" * (112 * 1024 - len(bomb))
        pieces = [bomb[i:i + 16384] for i in range(0, len(bomb), 16384)]
        for attacker in self.attack(10):
            attacker.send(frame(HEADERS, 0, 1, pieces[0]))
            for piece in pieces[1:-1]:
                attacker.send(frame(CONTINUATION, 0, 1, piece))
            attacker.send(frame(CONTINUATION, END_HEADERS, 1, pieces[-1]) + frame(DATA, END_STREAM, 1, message(b"")))
            self.assertIn(attacker.goaway(), (CALM, None))

    @sustained
    def test_zero_window_with_parked_calls(self):
        """1 000 answers of 60 KB and more, of which the client takes no byte."""
        before = self.passed("queued_bytes")
        for attacker in self.attack(1, PREFACE + frame(SETTINGS, 0, 0, struct.pack(">HI", 4, 0))):
            for stream in range(1, 2000, 2):
                attacker.send(request("ListSilos", stream))
            attacker.send(frame(PING, 0, 0, b"12345678"))
            received = b""
            while b"12345678" not in received:
                received += attacker.socket.recv(65536)
        self.assertGreater(self.passed("queued_bytes"), before)

    @sustained
    def test_reader_that_stops(self):
        """The window is wide open, the socket takes nothing."""
        for attacker in self.attack(5, PREFACE + frame(SETTINGS, 0, 0, struct.pack(">HI", 4, (1 << 31) - 1)) +
                                    frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", (1 << 31) - 65536))):
            attacker.socket.settimeout(1)
            try:
                for stream in range(1, 2000, 2):
                    attacker.send(request("ListSilos", stream))
            except TimeoutError:
                pass

    @sustained
    def test_slow_preface(self):
        attackers = self.attack(300, PREFACE[:1])
        before = self.passed("preface_timeout")
        for attacker in attackers:
            attacker.send(PREFACE[1:2])
        for attacker in attackers:
            self.assertTrue(attacker.ended())
        self.assertGreaterEqual(self.passed("preface_timeout"), before + 1)

    def test_slow_headers(self):
        """A byte of the headers at a time, on more connections than may be without a call."""
        head = fields("GetClusterStatus")
        before = self.passed("unused_connections"), self.passed("header_timeout")
        whole = frame(HEADERS, END_HEADERS, 1, head)
        attackers = self.attack(2000, PREFACE + frame(SETTINGS, 0, 0) + whole[:10])
        until = time.monotonic() + 1.5
        for i in range(10, len(whole) - 1):
            for attacker in attackers:
                attacker.send(whole[i:i + 1])
            if time.monotonic() > until:
                break
        for attacker in attackers:
            self.assertTrue(attacker.ended())
        self.assertGreater(self.passed("unused_connections"), before[0])
        self.assertGreater(self.passed("header_timeout"), before[1])

    @sustained
    def test_half_closed(self):
        attackers = self.attack(300)
        for i, attacker in enumerate(attackers):
            attacker.send(request("GetClusterStatus", 1)[:i])
            attacker.socket.shutdown(socket.SHUT_WR)
        for attacker in attackers:
            self.assertTrue(attacker.ended())

    @sustained
    def test_garbage_behind_the_preface(self):
        noise = random.Random(harness.seed())
        for attacker in self.attack(300):
            attacker.send(noise.randbytes(2000))
            attacker.socket.shutdown(socket.SHUT_WR)
            self.assertTrue(attacker.ended())

    def test_many_connections_left(self):
        self.attack(CONNECTIONS, b"")

    def test_many_greeted_connections_left(self):
        """They have said hello, so that each has its HTTP/2 session."""
        before = self.passed("unused_connections")
        self.attack(CONNECTIONS)
        self.assertGreater(self.passed("unused_connections") - before, CONNECTIONS / 2)

    def test_many_slow_first_calls_left(self):
        """All but the last byte of a call's headers."""
        self.attack(CONNECTIONS, PREFACE + frame(SETTINGS, 0, 0) + request("GetClusterStatus", 1)[:60])


class AbuseOfTls(Attacked):
    def test_tls_nothing(self):
        pass

    def test_tls_connections_left(self):
        self.attack(CONNECTIONS, b"")

    @sustained
    def test_tls_garbage(self):
        for attacker in self.attack(300, b"\x16\x03\x01\x02\x00\x01" + b"x" * 600):
            self.assertTrue(attacker.ended())

    def test_tls_greeted_connections_left(self):
        for _ in range(2000):
            attacker, = self.attack(1, b"")
            attacker.socket = self.context.wrap_socket(attacker.socket, server_hostname="localhost")
            attacker.send(PREFACE + frame(SETTINGS, 0, 0))


def serve(*args):
    environment = {"ASAN_OPTIONS": "quarantine_size_mb=1:malloc_context_size=0"}
    server = harness.Server("memory", args, environment).start()
    unittest.addModuleCleanup(lambda: assert_ended(server.stop()))
    return server


def be_honest_to(server, *args):
    honest = Honest(server.grpc, SERVICE + "GetClusterStatus", *args)
    unittest.addModuleCleanup(lambda: assert_ended(honest.end()))
    return honest


def assert_ended(code):
    assert code == 0, code


def fill(server):
    for i in range(200):
        answer = server.curl("POST", "/v1/silos", {"silo": {
            "siloId": f"silo-{i}", "address": f"silo-{i}", "port": 9000, "labels": {"text": "x" * 200},
            "actorTypeVersions": {"Order": {"version": "1.2.0"}}}})
        assert answer.status == 200, answer
    # The first of everything costs memory that is kept.
    warm = Attacker(server)
    warm.send(b"".join(request("ListSilos", 2 * i + 1) for i in range(50)))
    warm.socket.recv(65536)
    warm.close()


def setUpModule():
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    assert hard >= CONNECTIONS + 500, f"only {hard} descriptors may be open here: {CONNECTIONS} connections cannot be made"
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    Abuse.server = serve("--preface-timeout", "1s", "--header-timeout", "4s")
    fill(Abuse.server)
    Abuse.honest = be_honest_to(Abuse.server)
    folder = tempfile.mkdtemp(prefix="qvt-abuse-")
    unittest.addModuleCleanup(shutil.rmtree, folder)
    authority = certificates.Authority(folder, "Test authority")
    own = authority.sign("server", dns=["localhost"], addresses=["127.0.0.1"])
    AbuseOfTls.server = serve("--tls-cert", own.certificate, "--tls-key", own.key)
    AbuseOfTls.context = ssl.create_default_context(cafile=authority.files.certificate)
    AbuseOfTls.context.set_alpn_protocols(["h2"])
    AbuseOfTls.honest = be_honest_to(AbuseOfTls.server, authority.files.certificate)
    os.nice(15)


if __name__ == "__main__":
    names = [f"{'AbuseOfTls' if name.startswith('tls') else 'Abuse'}.test_{name}" for name in sys.argv[1:]]
    unittest.main(argv=[sys.argv[0], *names])
