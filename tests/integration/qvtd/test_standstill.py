#!/usr/bin/python3
"""A tracker that stood still (SIGSTOP here, a sleeping machine elsewhere) reads what was sent meanwhile before it judges
anybody by the time that has passed."""

import signal
import socket
import subprocess
import tempfile
import time

from imports import harness
from pings import PREFACE, is_served

LEASE_S = 2
PREFACE_TIMEOUT_S = 1


def connect(server):
    host, port = server.grpc.rsplit(":", 1)
    return socket.create_connection((host, int(port)), timeout=harness.PATIENCE_S)


class StandStill(harness.TestCase):
    def register(self, server):
        silo = {"siloId": "s1", "address": "10.0.0.1", "port": 1, "leaseTtl": f"{LEASE_S}s"}
        self.assertEqual(200, server.curl("POST", "/v1/silos", {"silo": silo}).status)

    def stand_still(self, server, meanwhile):
        """For longer than the lease and the timeout of connections. Returns what `meanwhile` returned."""
        server.process.send_signal(signal.SIGSTOP)
        try:
            begun = time.monotonic()
            sent = meanwhile()
            time.sleep(LEASE_S + 1 - (time.monotonic() - begun))
        finally:
            server.process.send_signal(signal.SIGCONT)
        return sent

    def check_silo_lives(self, store):
        with harness.Server(store=store) as server:
            self.register(server)
            command = ["curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "-d", "{}"]
            command += [server.url("/v1/silos/s1/heartbeat")]
            beat = self.stand_still(server, lambda: subprocess.Popen(command, stdout=subprocess.PIPE))
            self.assertEqual(b"200", beat.communicate(timeout=harness.PATIENCE_S)[0], server.log())
            self.assertNotIn("silo expired", server.log())

    def test_silo_whose_heartbeat_waits_is_alive_in_memory(self):
        self.check_silo_lives("memory")

    def test_silo_whose_heartbeat_waits_is_alive_in_sqlite(self):
        with tempfile.TemporaryDirectory() as folder:
            self.check_silo_lives(f"sqlite:{folder}/q.db")

    def test_connection_whose_preface_waits_is_served(self):
        with harness.Server(args=[f"--preface-timeout={PREFACE_TIMEOUT_S}s"]) as server:
            with connect(server) as waiting, connect(server) as other:
                other.sendall(PREFACE)
                self.assertTrue(is_served(other))  # so the one before it was accepted too
                self.stand_still(server, lambda: waiting.sendall(PREFACE))
                self.assertTrue(is_served(waiting), server.log())


if __name__ == "__main__":
    harness.main()
