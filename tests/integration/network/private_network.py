"""Runs a test in a network of its own, with a name server whose answers and delays the test sets.

All ports are free in that network, and the programs use the real resolver of the C library.
"""

import json
import os
import re
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import haproxy  # noqa: E402
import harness  # noqa: E402
import redis_harness  # noqa: E402

TEST_BIN_DIR = Path(os.environ.get("QVT_TEST_BIN_DIR", harness.BIN_DIR.parent / "tests/bin"))
NEVER_S = 3600
SYSTEM_FILES = {
    "/etc/resolv.conf": "nameserver 127.0.0.1\nsearch .\noptions timeout:30 attempts:5\n",
    "/etc/nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\n",
}


class NameServer:
    """Answers questions for IPv4 addresses (RFC 1035 §4.1)."""

    TYPE_A, CLASS_INTERNET = 1, 1
    ANSWER, NO_SUCH_NAME = 0x8180, 0x8183
    NAME_OF_QUESTION = 0xC00C

    def __init__(self):
        self.names = {}
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.1", 53))
        threading.Thread(target=self.serve, daemon=True).start()

    def set(self, name, *addresses, delay_s=0):
        self.names[name] = (addresses, delay_s)

    def serve(self):
        while True:
            message, sender = self.socket.recvfrom(512)
            labels, at = [], 12
            while length := message[at]:
                labels.append(message[at + 1:at + 1 + length].decode())
                at += 1 + length

            addresses, delay_s = self.names.get(".".join(labels), ((), 0))
            answer = message[:2] + self.encode_answer(message[12:at + 5], addresses)
            timer = threading.Timer(delay_s, self.socket.sendto, (answer, sender))
            timer.daemon = True
            timer.start()

    def encode_answer(self, question, addresses):
        flags = self.ANSWER if addresses else self.NO_SUCH_NAME
        kind, _ = struct.unpack("!HH", question[-4:])
        head = struct.pack("!HHHIH", self.NAME_OF_QUESTION, self.TYPE_A, self.CLASS_INTERNET, 0, 4)
        records = [head + socket.inet_aton(address) for address in addresses if kind == self.TYPE_A]
        return struct.pack("!5H", flags, 1, len(records), 0, 0) + question + b"".join(records)


def metric(server, name):
    return int(re.search(rf"^{re.escape(name)}\S* (\d+)$", server.curl("GET", "/metrics").body, re.MULTILINE).group(1))


def await_line(lines, words):
    while words not in lines.read_line():
        pass


class TestCase(redis_harness.TestCase):
    dns = None

    def tracker(self, address, store="memory", *args):
        """A tracker on the usual ports of this address."""
        server = harness.Server(store, args)
        server.listen = (f"{address}:7070", f"{address}:7080")
        server.start()
        self.addCleanup(self._end, server)
        return server

    def freeze(self, server):
        server.process.send_signal(signal.SIGSTOP)
        self.addCleanup(server.kill)

    def spawn(self, *command):
        """The lines that the command prints."""
        lines = harness.LineStream(subprocess.Popen(command, stdout=subprocess.PIPE))
        self.addCleanup(lines.close)
        return lines

    def follower(self, mode, endpoints):
        return self.spawn(TEST_BIN_DIR / "libqvt_follower", mode, *endpoints.split(","))

    def attempt(self, endpoints, words):
        return harness.qvtctl(*words.split(), "--endpoint", endpoints, "-o", "json")

    def ask(self, endpoints, words):
        done = self.attempt(endpoints, words)
        self.assertEqual(0, done.returncode, done)
        return json.loads(done.stdout)

    def register(self, server, version):
        """Registers a web service that answers with its version."""
        service = self.use(haproxy.Service(version))
        silo = {"siloId": f"silo-{version}", "address": "127.0.0.1", "port": service.port, "leaseTtl": "600s",
                "actorTypeVersions": {"Order": {"version": version}}}
        answer = server.curl("POST", "/v1/silos", {"silo": silo})
        self.assertEqual(200, answer.status, answer)

    def proxy(self, endpoints):
        """Starts HAProxy and its router. Returns a function that says which version serves the actor order-1."""
        process = haproxy.Haproxy(self.folder)
        port = process.configure("Order")
        process.start()
        self.addCleanup(process.kill)
        self.spawn(harness.QVTCTL, "route", "haproxy", "Order", "--socket", process.socket, "--endpoint", endpoints)
        return lambda: haproxy.Browser(port).get(qvt_actor="order-1")

    def run_haproxy(self, config):
        path = Path(self.folder, "balancer.cfg")
        path.write_text("global\n    maxconn 200\n" + config)
        self.spawn(haproxy.PROGRAM, "-db", "-f", path)

        addresses = re.findall(r"bind ([\d.]+):(\d+)", config)
        harness.until(lambda: all(haproxy.is_open(int(port), host) for host, port in addresses), what="the start of HAProxy")


def main():
    """Runs this program again in new namespaces, and runs its tests there."""
    if "IN_PRIVATE_NETWORK" not in os.environ:
        as_root = [] if os.geteuid() == 0 else ["--map-root-user"]
        command = ["unshare", *as_root, "--net", "--mount", sys.executable, "-B", *sys.argv]
        os.execvpe("unshare", command, {**os.environ, "IN_PRIVATE_NETWORK": "1"})

    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with tempfile.TemporaryDirectory() as folder:
        for target, text in SYSTEM_FILES.items():
            source = Path(folder, Path(target).name)
            source.write_text(text)
            subprocess.run(["mount", "--bind", source, target], check=True)

        TestCase.dns = NameServer()
        harness.main()
