#!/usr/bin/python3
"""Load balancers learn which replicas take writes, by /readyz/writes and by the health service "writes"."""

import contextlib
import socket
import subprocess
import threading

from imports import harness
import redis_harness
from redis_harness import RedisServer, signal, until
from standard import NOT_SERVING, SERVING, Health


class Writable(redis_harness.TestCase):
    def checks(self, server):
        """(reads, writes) over HTTP and the same over gRPC."""
        health = Health(server.channel())
        codes = tuple(server.curl("GET", path).status for path in ("/readyz", "/readyz/writes"))
        return codes, (health.check(), health.check("writes"))

    def assert_only_reads_while(self, server, break_it, mend_it):
        works = ((200, 200), (SERVING, SERVING))
        self.assertEqual(works, self.checks(server))
        break_it()
        try:
            until(lambda: self.checks(server) == ((200, 503), (SERVING, NOT_SERVING)), what="the end of writes")
        finally:
            mend_it()
        until(lambda: self.checks(server) == works, what="their return")

    def serve_on(self, redis):
        return self.replica(redis.url, "--redis-timeout=500ms")

    def test_redis_is_out_of_reach(self):
        redis = self.use(RedisServer())
        for create in (False, True):
            server = self.serve_on(redis)
            if create:
                server.curl("POST", "/v1/silos", {"silo": {"siloId": "a", "address": "h", "port": 1}})
            with self.subTest(create=create):
                self.assert_only_reads_while(
                    server, lambda: redis.signal(signal.SIGSTOP), lambda: redis.signal(signal.SIGCONT))

    def test_redis_is_read_only(self):
        redis = self.use(RedisServer())
        server = self.serve_on(redis)
        server.curl("POST", "/v1/silos", {"silo": {"siloId": "a", "address": "h", "port": 1}})
        nobody = harness.free_port()
        for break_it, mend_it in (
            (("REPLICAOF", "127.0.0.1", nobody), ("REPLICAOF", "NO", "ONE")),
            (("CONFIG", "SET", "min-replicas-to-write", 1), ("CONFIG", "SET", "min-replicas-to-write", 0)),
        ):
            with self.subTest(break_it[0]):
                self.assert_only_reads_while(server, lambda: redis.cli(*break_it), lambda: redis.cli(*mend_it))

    def test_redis_refuses_appends_and_nobody_writes(self):
        redis = self.use(RedisServer())
        server = self.serve_on(redis)
        server.curl("POST", "/v1/silos", {"silo": {"siloId": "a", "address": "h", "port": 1}})

        def check_status_and_mend():
            self.assertIn("Redis refuses XADD: the ACL", server.curl("GET", "/v1/status").body)
            self.assertEqual(server.curl("POST", "/v1/silos/a/heartbeat", {}).status, 200)
            redis.cli("ACL", "SETUSER", "default", "+xadd")

        self.assert_only_reads_while(
            server, lambda: redis.cli("ACL", "SETUSER", "default", "-xadd"), check_status_and_mend)

    def test_an_empty_redis_has_no_streams(self):
        server = self.serve_on(self.use(RedisServer("--rename-command", "XADD", "")))
        until(lambda: self.checks(server) == ((200, 503), (SERVING, NOT_SERVING)), what="the end of writes")
        self.assertRegex(server.log(), "level=warn .*command=XADD")

    def test_only_a_write_shows_the_refusal(self):
        redis = self.use(RedisServer())
        server = self.serve_on(redis)

        def write_with(right, status):
            redis.cli("ACL", "SETUSER", "default", right)
            silo = {"siloId": "a", "address": "h", "port": 1}
            self.assertEqual(server.curl("POST", "/v1/silos", {"silo": silo}).status, status)

        self.assert_only_reads_while(server, lambda: write_with("-sadd", 503), lambda: write_with("+sadd", 200))

    def test_a_tracker_that_loads_refuses_grpc_clients(self):
        """They know other trackers. A tracker that only told them to wait would cost them their calls."""
        redis = self.use(RedisServer())
        server = harness.Server(redis.url, ["--redis-timeout=500ms"])
        server.listen = tuple(f"127.0.0.1:{harness.free_port()}" for _ in range(2))
        server.grpc, server.http = server.listen
        redis.signal(signal.SIGSTOP)
        start = threading.Thread(target=server.start)
        start.start()
        try:
            until(lambda: self.status(server) == "warming_up", what="its start")
            with self.assertRaises(ConnectionRefusedError):
                host, port = server.grpc.split(":")
                socket.create_connection((host, int(port)))
        finally:
            redis.signal(signal.SIGCONT)
            start.join()
            self.addCleanup(self._end, server)
        self.assertEqual(SERVING, Health(server.channel()).check())

    def status(self, server):
        with contextlib.suppress(subprocess.CalledProcessError):
            return server.curl("GET", "/readyz").json["status"]


if __name__ == "__main__":
    redis_harness.main()
