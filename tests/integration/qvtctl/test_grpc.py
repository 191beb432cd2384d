#!/usr/bin/python3
"""Drains and releases of gRPC services, with stock servers and clients on both sides of HAProxy."""

import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc

from imports import harness
import haproxy
from exit_codes import REFUSED, ROLLED_BACK
from manual import Reader, block, read

WATCH = "/grpc.health.v1.Health/Watch"

# It speaks HTTP/2 without TLS, and never ends an answer.
PLAIN_SERVER = 'require("http2").createServer((_, answer) => answer.write("begun")).listen(8001, "127.0.0.1")'


class Service(grpc.GenericRpcHandler):
    """A call stays open until `may_answer`, unless it asks for the port. Its request says what is sent before."""

    def __init__(self):
        self.may_answer = threading.Event()
        self.calls = []
        self.server = grpc.server(ThreadPoolExecutor(20), [self])
        self.port = self.server.add_insecure_port("127.0.0.1:0")
        self.server.start()

    def service(self, details):
        return grpc.stream_stream_rpc_method_handler(self.answer)

    def answer(self, requests, call):
        request = next(requests)
        if request == b"port":
            yield b"%d" % self.port
            return

        if request == b"metadata":
            call.send_initial_metadata([("early", "yes")])
        elif request == b"message":
            yield b"first"

        self.calls.append(call)
        self.may_answer.wait()
        yield b"done"

    def count_open_calls(self):
        return sum(call.is_active() for call in self.calls)

    def close(self):
        self.may_answer.set()
        self.server.stop(0).wait()


class Case(Reader):
    def setUp(self):
        super().setUp()
        self.succeed(f"PATH=$PATH:{Path(haproxy.PROGRAM).parent}")  # other_haproxy.sh chooses this folder

    def connect(self):
        channel = grpc.insecure_channel(self.localize("127.0.0.1:8000"), [("grpc.enable_http_proxy", 0)])
        self.addCleanup(channel.close)
        return channel


class DrainCase(Case):
    def setUp(self):
        super().setUp()
        self.old, self.new = Service(), Service()
        self.addCleanup(self.old.close)
        self.addCleanup(self.new.close)

        self.succeed("qvtd --store memory --cache-ttl 100ms 2>qvtd.log &")
        self.repeat_until("qvtctl policy set shop --steps 100%:100ms")

    def release(self, build, port, flags=""):
        """Returns the command. The silo's id is the name of its build."""
        start = (f"qvtctl silo run {build} --address 127.0.0.1:{port} --drain-timeout 65s"
                 f" -- sleep 1000 >{build}.log 2>&1 &")
        return (f"qvtctl release shop {build} {flags}"
                f" --start '{start} echo $! >{build}.pid' --stop 'kill $(cat $QVT_BUILD.pid)'")

    def begin(self, port=None):
        self.succeed(self.release("old", port or self.old.port))
        self.succeed("echo 'http-response set-header own-rule yes' >own.cfg")
        self.succeed("qvtctl route haproxy shop --run --grpc --listen 127.0.0.1:8000 --include own.cfg"
                     " --status-listen 127.0.0.1:8404 &>proxy.log &")
        self.repeat_until("curl -sf 127.0.0.1:8404/healthz")
        self.channel = self.connect()

    def wait_for_calls(self, service, count):
        self.wait_until(lambda: service.count_open_calls() == count, f"{count} open calls")

    def open_streams(self, service):
        """Opens four streams. Two of them get no headers."""
        def send_without_end(request):
            yield request
            service.may_answer.wait()

        count = service.count_open_calls()
        streams = [self.channel.unary_stream("/shop.Shop/Follow")(b"message"),
                   self.channel.unary_stream("/shop.Shop/Follow")(b"nothing"),
                   self.channel.stream_unary("/shop.Shop/Upload").future(send_without_end(b"nothing")),
                   self.channel.stream_stream("/shop.Shop/Chat")(send_without_end(b"message"))]
        self.wait_for_calls(service, count + len(streams))
        return streams

    def wait_for_breaks(self, calls):
        self.wait_until(lambda: all(call.done() for call in calls), "the end of the calls")
        self.assertNotIn(grpc.StatusCode.OK, [call.code() for call in calls])


class Quick(DrainCase):
    def test_unary_calls_hold_a_drain_and_health_watches_do_not(self):
        self.begin()
        watches = [self.channel.unary_stream(WATCH)(request) for request in (b"message", b"nothing")]
        calls = [self.channel.unary_unary("/shop.Shop/Pay").future(request) for request in (b"metadata", b"nothing")]
        self.wait_for_calls(self.old, 4)

        self.succeed(self.release("new", self.new.port, "--drain-time 1h") + " &>release.log & job=$!")
        self.wait_for_breaks(watches)
        time.sleep(2)
        self.assertNotIn("stopping", self.succeed("cat release.log"))

        self.old.may_answer.set()
        self.assertEqual([b"done", b"done"], [call.result() for call in calls])
        self.assertNotIn("gRPC", self.succeed("wait $job && cat release.log"))

    def test_the_rules_of_include_see_the_answer_to_a_call(self):
        self.begin()
        _, call = self.channel.unary_unary("/shop.Shop/Port").with_call(b"port")
        self.assertIn(("own-rule", "yes"), call.initial_metadata())

    def test_a_rejected_build_with_streams_stops_and_the_old_build_keeps_its_streams(self):
        self.begin()
        kept = self.open_streams(self.old)
        self.succeed("qvtctl policy set shop --steps 100%:1h")
        self.succeed(self.release("new", self.new.port, "--drain-time 6s") + " &>release.log & job=$!")

        ask_port = self.channel.unary_unary("/shop.Shop/Port")
        self.wait_until(lambda: int(ask_port(b"port")) == self.new.port, "an answer of the new build")
        closed = self.open_streams(self.new)

        self.succeed("qvtctl rollout rollback shop")
        self.assertEqual(ROLLED_BACK, self.type("wait $job")[0])
        self.assertRegex(self.succeed("cat release.log"), "build new still had 4 open gRPC .*\n.*stopping build new")
        self.wait_for_breaks(closed)
        self.assertEqual([False] * 4, [call.done() for call in kept])


class Slow(DrainCase):
    def test_a_good_release_closes_streams_only_at_the_end_of_its_drain(self):
        self.begin()
        streams = self.open_streams(self.old)
        self.succeed(self.release("new", self.new.port, "--drain-time 15s") + " &>release.log & job=$!")
        self.repeat_until("cat release.log", "draining build old")

        time.sleep(8)
        self.assertEqual(4, self.old.count_open_calls())
        self.assertIn("build old still had 4 open gRPC", self.succeed("wait $job && cat release.log"))
        self.wait_for_breaks(streams)

    def test_a_drain_by_hand_closes_the_streams_from_before_and_after_a_reload(self):
        self.begin()
        streams = self.open_streams(self.old)
        self.succeed("kill -HUP $!")
        self.repeat_until("cat proxy.log", "Proxy qvt.shop stopped")
        streams += self.open_streams(self.old)
        self.succeed(self.release("new", self.new.port, "--keep"))

        self.assertIn("silo old still had 8 open gRPC", self.succeed("qvtctl silo drain old --wait --drain-time 6s"))
        self.wait_for_breaks(streams)

    def test_after_sigterm_the_calls_are_left_to_the_program(self):
        """The tracker's record of this drain times out after 60 s, before --drain-timeout."""
        self.begin()
        call = self.channel.unary_unary("/shop.Shop/Pay").future(b"metadata")
        self.wait_for_calls(self.old, 1)
        self.succeed(self.release("new", self.new.port, "--keep"))

        self.succeed("kill $(cat old.pid)")
        time.sleep(60)
        self.repeat_until("cat old.log", "the program gets the signal now")
        self.old.may_answer.set()
        self.assertEqual(b"done", call.result())

    def test_a_request_that_is_no_grpc_call_keeps_its_build_running(self):
        self.succeed(f"node -e '{PLAIN_SERVER}' &")
        self.begin(port=8001)
        self.succeed("curl -sN -d order 127.0.0.1:8000 >plain & plain=$!")
        self.succeed("curl -sN -d order -H 'content-type: application/grpc' 127.0.0.1:8000 >call &")
        self.repeat_until("cat plain call", "begunbegun")

        code, output = self.type(self.release("new", self.new.port, "--drain-time 4s"))
        self.assertEqual(REFUSED, code, output)
        self.assertIn("build old keeps running", output)

        self.succeed("kill $plain")
        self.repeat_until("qvtctl drain status old -o json", '"DRAIN_PHASE_EMPTY"')


class Manual(Case):
    patience_s = 300  # Go may have to compile gRPC

    def test_a_server_in_go_is_released_while_a_client_watches_its_health(self):
        page = read("tasks/grpc.md")
        Path(self.folder, "server.go").write_text(block(page, "go", "main"))
        Path(self.folder, "health.py").write_text(block(page, "python", "grpc"))
        self.succeed(f"export QVT_CACHE_TTL=100ms GOCACHE={harness.ROOT}/build/stock/go/cache")
        first_build, next_build = page.split("## Release the next build")

        self.follow(first_build)
        watch = self.connect().unary_stream(WATCH)(b"")
        self.assertEqual(b"\x08\x01", next(watch))

        self.follow(next_build)
        self.assertTrue(watch.done())
        self.assertNotIn("open gRPC", self.output())


if __name__ == "__main__":
    harness.main()
