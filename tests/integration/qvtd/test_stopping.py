#!/usr/bin/python3
"""A planned stop: what is under way is answered, what stays open ends at once, and the process ends when nothing is left."""

import queue
import signal
import socket
import time

import grpc

from imports import harness
from redis_harness import RedisServer
from standard import NOT_SERVING, SERVING, Health, Reflection
from stop_signals import REPEAT_S, outlast_repeats, send_with_repeat

SILO = {"siloId": "a", "address": "10.0.0.1", "port": 1}
# No test waits for so long: what ends sooner does not owe it to the grace.
LONG_GRACE = "--drain-grace=10m"


class Stream:
    """A stream of stock grpcio whose client may always send more."""

    def __init__(self, method, patience_s=harness.PATIENCE_S):
        self._requests = queue.SimpleQueue()
        self.call = method(iter(self._requests.get, None), timeout=patience_s)

    def send(self, request):
        self._requests.put(request)

    def ask(self, request):
        self.send(request)
        return next(self.call)


class Stopping(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.messages = harness.messages()
        self.beat = self.messages.HeartbeatRequest(silo_id="a")

    def register(self, server):
        self.assertEqual(200, server.curl("POST", "/v1/silos", {"silo": SILO}).status)

    def assert_refused(self, call):
        with self.assertRaises(grpc.RpcError) as raised:
            next(call)
        self.assertEqual(("UNAVAILABLE", "SHUTTING_DOWN"), harness.error_info(raised.exception)[:2])

    def assert_ends(self, server):
        self.assertEqual(0, server.process.wait(harness.PATIENCE_S), server.log())

    def serve_on_redis(self):
        redis = RedisServer().start()
        self.addCleanup(redis.close)
        server = self.serve(LONG_GRACE, "--redis-timeout=1m", store=redis.url)
        self.register(server)
        return redis, server

    def received(self, server):
        lines = server.curl("GET", "/metrics").body.splitlines()
        return next(int(line.split()[1]) for line in lines if line.startswith('qvt_received_bytes_total{protocol="grpc"}'))

    def stop_meanwhile(self, redis, server, ask):
        """SIGTERM comes while Redis owes the answer to what ask() sends."""
        redis.signal(signal.SIGSTOP)
        before = self.received(server)
        asked = ask()
        harness.until(lambda: self.received(server) > before)
        server.process.send_signal(signal.SIGTERM)
        harness.until(lambda: "draining" in server.log())
        redis.signal(signal.SIGCONT)
        return asked

    def test_heartbeat_streams_end_at_once(self):
        server = self.serve(LONG_GRACE)
        self.register(server)
        stream = Stream(server.stub().HeartbeatStream)
        self.assertGreater(stream.ask(self.beat).incarnation, 0)
        server.process.send_signal(signal.SIGTERM)
        self.assert_refused(stream.call)
        self.assert_ends(server)

    def test_a_heartbeat_under_way_is_answered_first(self):
        redis, server = self.serve_on_redis()
        stream = Stream(server.stub().HeartbeatStream)
        stream.ask(self.beat)
        self.stop_meanwhile(redis, server, lambda: stream.send(self.beat))
        self.assertGreater(next(stream.call).incarnation, 0)
        self.assert_refused(stream.call)
        self.assert_ends(server)

    def test_a_write_under_way_is_answered_whole(self):
        redis, server = self.serve_on_redis()
        info = self.messages.SiloInfo(silo_id="b", address="10.0.0.1", port=1)
        request = self.messages.RegisterSiloRequest(silo=info)
        stub = server.stub()
        stub.GetSilo(self.messages.GetSiloRequest(silo_id="a"), timeout=harness.PATIENCE_S)
        write = self.stop_meanwhile(redis, server, lambda: stub.RegisterSilo.future(request, timeout=harness.PATIENCE_S))
        self.assertEqual("b", write.result().silo.silo_id)
        self.assert_ends(server)

    def test_streams_without_a_question_end_too(self):
        server = self.serve(LONG_GRACE)
        reflection = Reflection(server.channel(), "v1")
        watch = Stream(server.stub().Watch)
        tool = Stream(reflection.call)
        tool.ask(reflection.request(list_services=""))
        server.process.send_signal(signal.SIGTERM)
        for stream in (watch, tool):
            self.assert_refused(stream.call)
        self.assert_ends(server)

    def test_the_connection_of_an_event_stream_is_closed(self):
        """A browser that stayed connected would ask the tracker that stops, get an error, and never try again."""
        server = self.serve(LONG_GRACE)
        host, port = server.http.split(":")
        with socket.create_connection((host, int(port)), harness.PATIENCE_S) as slow:
            slow.sendall(b"POST /v1/silos HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\n{")
            with socket.create_connection((host, int(port)), harness.PATIENCE_S) as events:
                events.sendall(b"GET /v1/watch HTTP/1.1\r\nHost: localhost\r\n\r\n")
                text = events.recv(65536)
                self.assertIn(b"HTTP/1.1 200", text)
                server.process.send_signal(signal.SIGTERM)
                while piece := events.recv(65536):
                    text += piece
            self.assertIn(b"retry: 1000\n\n", text)
            self.assertIsNone(server.process.poll(), "the end of the process closed it")
            slow.sendall(b"}")
            self.assertIn(b"HTTP/1.1 400", slow.recv(65536))
        self.assert_ends(server)

    def test_whoever_has_connected_is_answered(self):
        """The process is stopped meanwhile, so it finds the signal before it has accepted all of them."""
        server = self.serve(LONG_GRACE)
        host, port = server.http.split(":")
        server.process.send_signal(signal.SIGSTOP)
        clients = [self.enterContext(socket.create_connection((host, int(port)), harness.PATIENCE_S)) for _ in range(100)]
        for client in clients:
            client.sendall(b"GET /v1/status HTTP/1.1\r\nHost: localhost\r\n\r\n")
        server.process.send_signal(signal.SIGTERM)
        server.process.send_signal(signal.SIGCONT)
        for client in clients:
            self.assertIn(b"HTTP/1.1 200", client.recv(65536))
        self.assert_ends(server)

    def test_load_balancers_are_told_first(self):
        """Until the second signal, all is served, also to those who connect only now."""
        server = self.serve(LONG_GRACE, "--lame-duck=10m")
        self.register(server)
        health = [Health(server.channel()).watch(service) for service in ("", "writes")]
        self.assertEqual([SERVING, SERVING], [next(watch).status for watch in health])
        stream = Stream(server.stub().HeartbeatStream)
        stream.ask(self.beat)
        server.process.send_signal(signal.SIGTERM)
        self.assertEqual([NOT_SERVING, NOT_SERVING], [next(watch).status for watch in health])
        for path in ("/readyz", "/readyz/writes"):
            answer = server.curl("GET", path)
            self.assertEqual((503, "draining", "close"), (answer.status, answer.json["status"], answer.headers["connection"]))
        self.assertIn("\nqvt_ready 0\n", server.curl("GET", "/metrics").body)
        self.register(server)
        with grpc.insecure_channel(server.grpc, [("grpc.use_local_subchannel_pool", 1)]) as late:
            find = self.messages.FindCompatibleSilosRequest(actor_type="Order")
            self.messages.grpc_stub(late).FindCompatibleSilos(find, timeout=harness.PATIENCE_S)
        self.assertGreater(stream.ask(self.beat).incarnation, 0)

        outlast_repeats()
        server.process.send_signal(signal.SIGTERM)
        self.assert_refused(stream.call)
        self.assert_ends(server)

    def test_a_repeated_signal_is_one_stop_but_a_later_one_ends_the_lame_duck(self):
        server = self.serve(LONG_GRACE, "--lame-duck=10m")
        send_with_repeat(server.process, signal.SIGTERM)
        harness.until(lambda: "event=leaving" in server.log())

        outlast_repeats()
        self.assertNotIn("event=draining", server.log())
        self.register(server)

        server.process.send_signal(signal.SIGINT)
        self.assert_ends(server)

    def test_repeats_do_not_extend_the_time_in_which_signals_are_ignored(self):
        def signal_until_end():
            server.process.send_signal(signal.SIGTERM)
            return server.process.poll() is not None

        server = self.serve(LONG_GRACE, "--lame-duck=10m")
        began_s = time.monotonic()
        harness.until(signal_until_end, what="the tracker's end")

        self.assertGreaterEqual(time.monotonic() - began_s, REPEAT_S)
        self.assert_ends(server)

    def test_the_time_of_a_lame_duck_ends(self):
        server = self.serve(LONG_GRACE, "--lame-duck=50ms")
        server.process.send_signal(signal.SIGTERM)
        self.assert_ends(server)
        self.assertRegex(server.log(), r'(?s)event="?leaving"? signal=15 lame_duck_ms=50.*event="?draining"? signal=15')


if __name__ == "__main__":
    harness.main()
