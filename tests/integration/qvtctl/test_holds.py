#!/usr/bin/python3
"""How a proxy holds requests while it has no tracker, and how it cuts them for a stop."""

import signal
from pathlib import Path

from imports import harness
import redis_harness
from exit_codes import DONE
from haproxy import Router, WebSocket
from harness import PATIENCE_S, until
from proxy_case import ProxyCase, slot_of


class HoldCase(ProxyCase):
    def setUp(self):
        super().setUp()
        self.begin("--home-lease=10m", "--cache-ttl=100ms")
        self.ctl("cluster", "create", "default")
        self.link = redis_harness.Proxy(int(self.server.grpc.rpartition(":")[2]))
        self.addCleanup(self.link.close)
        self.start_router()
        self.addCleanup(lambda: self.assertEqual(DONE, self.router.stop()))

    def start_router(self):
        self.router = Router(self.haproxy, f"127.0.0.1:{self.link.port}", "Order")

    def cut_link(self):
        self.link.open = False
        self.link.cut()

    def start_silos(self, *flags, before_take=":", gives=True, **more):
        """The silo `small` gets 32 slots, so that it stops quickly. One of them is that of self.key."""
        def hooks(name):
            return ["--give", f"[ ! -e {name}/$QVT_SLOT ] || cat {name}/$QVT_SLOT", "--check-timeout=1m",
                    "--take", f"{before_take} && cat >{name}/$QVT_SLOT"] if gives else []

        self.run_silo("large", "--homed", *hooks("large"))
        self.key_on("large")
        self.ctl("rollout", "start", "Order", "2.0.0", "--steps=3.12%:1h,100%")
        self.small = self.run_silo("small", "--homed", *hooks("small"), *flags, version="2.0.0", **more)
        until(lambda: any(silo.get("slots") == 32 for silo in self.homes()["silos"]))
        self.key = next(key for key in map(str, range(10000)) if self.found(key) == ["small"])
        until(lambda: self.get(self.key) == "small")
        self.assertEqual("1", self.get(self.key, "/count"))

    def drain(self, time):
        self.spawn("silo", "drain", "small", "--wait", "--force", "--drain-time", time)

    def homes(self):
        return self.server.curl("GET", "/v1/actor-types/Order/homes").json

    def is_held(self):
        return f" {slot_of(self.key)} qvt:wait" in self.haproxy.ask(f"show map {self.map_name()}")

    def assert_moved(self, count):
        until(lambda: self.get(self.key) == "large")
        self.assertEqual(str(count + 1), self.get(self.key, "/count"))


class Quick(HoldCase):
    def test_without_a_tracker_only_reads_pass_until_the_wrapper_keeps_the_slot(self):
        self.start_silos(
            before_take="[ ! -e small/$QVT_SLOT ] || { touch taking; until [ -e fail ]; do sleep 0.1; done; false; }")
        self.drain("10m")
        until(Path(self.folder, "taking").exists)
        self.server.process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.server.process.send_signal, signal.SIGCONT)
        self.assertEqual("small", self.get(self.key))
        self.assertTrue(self.is_held())
        Path(self.folder, "fail").touch()
        until(lambda: not self.is_held())
        self.small.wrapper.send_signal(signal.SIGSTOP)
        until(self.is_held)

    def test_a_drain_cuts_the_request_that_keeps_a_slot(self):
        self.start_silos()
        answer = self.begin_slow(self.small, self.key)
        self.drain("2s")
        self.assert_moved(1)
        self.assertTrue(answer.exception() or answer.result() != "small")

    def test_a_new_proxy_holds_until_it_is_known_and_closes_no_stream(self):
        self.run_silo("a", "--homed", "--give=true", "--take=true")
        self.key = self.key_on("a")
        websocket = self.enterContext(WebSocket(self.port, self.key))
        self.assertEqual(DONE, self.router.stop())
        self.link.delay_s = 0.1
        self.start_router()
        until(self.is_held)
        self.assertEqual(("a", "a"), (self.get(self.key), websocket.who()))


class Slow(HoldCase):
    def test_a_move_waits_for_a_write_of_a_proxy_that_the_tracker_has_forgotten(self):
        self.start_silos()
        answer = self.begin_slow(self.small, self.key, "/slow/count")
        self.cut_link()
        until(lambda: not self.server.stub().GetProxies(harness.messages().GetProxiesRequest(actor_type="Order")).proxies)
        self.drain("10m")
        until(lambda: any(silo.get("slots") == 1 for silo in self.homes()["silos"]))
        self.small.may_answer.set()
        self.assertEqual("2", answer.result())
        until(lambda: self.found(self.key) == ["large"])
        self.assertTrue(self.is_held())
        self.link.open = True
        self.assert_moved(2)

    def stop_with_open_request(self):
        answer = self.begin_slow(self.small, self.key)
        self.small.wrapper.terminate()
        self.assertRaises(TimeoutError, answer.result, 5)
        self.assertEqual(128 + signal.SIGTERM, self.small.wrapper.wait(PATIENCE_S))
        self.assert_moved(1)

    def test_a_stop_cuts_in_time_for_give(self):
        self.start_silos(stop_time="30s")
        self.stop_with_open_request()

    def test_a_stop_cuts_in_time_for_on_drain(self):
        self.start_silos("--on-drain=cp small/* large", gives=False, stop_time="30s")
        self.stop_with_open_request()


if __name__ == "__main__":
    harness.main()
