#!/usr/bin/python3
"""A tracker that stood still drops the writes whose callers have gone, and serves the callers that still wait."""

import contextlib
import json
import signal
import socket
import time
from pathlib import Path

import grpc

from imports import harness
from pings import PREFACE, is_served
from redis_harness import RedisServer
from secure_server import open_http, port, serve_tls

pb = harness.messages()
STILL_S = 0.5
SET_POLICY = "/quark.version.v1.VersionTracker/SetPolicy"


def http_write(actor_type):
    body = json.dumps({"policy": {"mode": "COMPATIBILITY_MODE_MAJOR"}})
    head = f"PUT /v1/actor-types/{actor_type}/policy HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n"
    return (head + body).encode()


def frame(kind, flags, payload):
    """On the first stream (RFC 9113, section 4.1)."""
    return len(payload).to_bytes(3, "big") + bytes([kind, flags, 0, 0, 0, 1]) + payload


def grpc_write(actor_type, timeout):
    fields = {":method": "POST", ":scheme": "http", ":path": SET_POLICY, ":authority": "localhost",
              "content-type": "application/grpc", "grpc-timeout": timeout}
    block = b"".join(bytes([0, len(name)]) + name.encode() + bytes([len(value)]) + value.encode()
                     for name, value in fields.items())
    policy = pb.Policy(mode=pb.COMPATIBILITY_MODE_MAJOR)
    message = pb.SetPolicyRequest(actor_type=actor_type, policy=policy).SerializeToString()
    return frame(1, 4, block) + frame(0, 1, b"\0" + len(message).to_bytes(4, "big") + message)


class GoneCallers(harness.TestCase):
    @contextlib.contextmanager
    def standing_still(self, server):
        server.process.send_signal(signal.SIGSTOP)
        try:
            harness.until(lambda: Path(f"/proc/{server.process.pid}/stat").read_text().rpartition(")")[2][1] == "T")
            yield
            time.sleep(STILL_S)
        finally:
            server.process.send_signal(signal.SIGCONT)

    def expect_policies(self, server, calls, *actor_types):
        """Waits until so many writes have ended."""
        def count_ended():
            lines = server.curl("GET", "/metrics").body.splitlines()
            return sum(int(line.split()[-1]) for line in lines
                       if line.startswith("qvt_calls_total") and '"SetPolicy"' in line)

        harness.until(lambda: count_ended() == calls, what="the end of the calls")
        policies = server.curl("GET", "/v1/policies").json.get("policies", [])
        self.assertEqual(list(actor_types), [policy["actorType"] for policy in policies])

    def check_http(self, server):
        with open_http(server) as gone, open_http(server) as waiting:
            with self.standing_still(server):
                gone.sendall(http_write("Gone"))
                socket.socket.shutdown(gone, socket.SHUT_WR)
                waiting.sendall(http_write("Waiting"))
            self.assertIn(b" 200 ", waiting.recv(4096))
            self.expect_policies(server, 2, "Waiting")

    def test_http(self):
        self.check_http(self.serve())

    def test_http_over_tls(self):
        self.check_http(serve_tls(self))

    def test_a_write_that_waits_for_the_store_is_dropped_when_its_caller_goes(self):
        with RedisServer() as redis:
            server = self.serve("--redis-timeout=1m", store=redis.url)
            server.stub().CreateCluster(pb.CreateClusterRequest(cluster="default"))
            with open_http(server) as first:
                redis.cli("CLIENT", "PAUSE", 60000, "WRITE")
                first.sendall(http_write("First"))
                server.curl("GET", "/v1/policies")  # the tracker has read the first write by then
                request = pb.SetPolicyRequest(actor_type="Late", policy=pb.Policy(mode=pb.COMPATIBILITY_MODE_MAJOR))
                self.assertRaises(grpc.RpcError, server.stub().SetPolicy, request, timeout=0.2)
                server.stub().ListPolicies(pb.ListPoliciesRequest())  # and the end of the second one
                redis.cli("CLIENT", "UNPAUSE")
                self.assertIn(b" 200 ", first.recv(4096))
            server.stub().DeletePolicy(pb.DeletePolicyRequest(actor_type="First"))
            self.assertNotIn("Late", server.curl("GET", "/v1/policies").body)
            server.stop()

    def test_grpc(self):
        server = self.serve()
        with contextlib.ExitStack() as stack:
            closed, late, waiting = (stack.enter_context(socket.create_connection(port(server.grpc), harness.PATIENCE_S))
                                     for _ in range(3))
            for connection in (closed, late, waiting):
                connection.sendall(PREFACE)
                self.assertTrue(is_served(connection))
            with self.standing_still(server):
                closed.sendall(grpc_write("Closed", "1H"))
                closed.shutdown(socket.SHUT_WR)
                late.sendall(grpc_write("Late", f"{int(STILL_S * 800)}m"))
                waiting.sendall(grpc_write("Waiting", "1H"))
            self.expect_policies(server, 3, "Waiting")


if __name__ == "__main__":
    harness.main()
