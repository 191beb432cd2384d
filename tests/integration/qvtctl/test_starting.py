#!/usr/bin/python3
"""Silos that have opened their port, but do not pass the proxy's check yet."""

import json
import time
from pathlib import Path

from imports import harness
from exit_codes import DONE, REFUSED
from haproxy import Browser, Router
from harness import PATIENCE_S, qvtctl, until
from proxy_case import KEYS, ProxyCase

pb = harness.messages()


class Starting(ProxyCase):
    def begin(self, *flags):
        """The check of a service hangs until may_answer is set. Its other pages answer, so each visitor shows."""
        super().begin(flags=("--check-path=/slow", *flags))
        self.ctl("policy", "set", "Order", "--steps=100%:0s", "--min-ready=1")

    def join(self, name):
        """The name begins with that of the build."""
        service = self.service(name)
        request = pb.RegisterSiloRequest(silo={"silo_id": name, "address": "127.0.0.1", "port": service.port,
                                               "service": "Order", "build_id": name.partition("-")[0]})
        request.silo.actor_type_versions["Order"].version = "1.0.0"
        self.server.stub().RegisterSilo(request)
        return service

    def start_router(self):
        router = Router(self.haproxy, self.server.grpc, "Order")
        self.addCleanup(router.stop)
        router.until_says("has the routes")
        until(lambda: self.server.stub().GetProxies(pb.GetProxiesRequest(actor_type="Order")).proxies)
        return router

    def seen(self):
        return set(self.places(KEYS).values())

    def status(self):
        return json.loads(self.ctl("rollout", "status", "Order", "-o", "json"))

    def until_check_fails(self, serving):
        def has_failed():
            self.assertEqual(serving, self.seen())
            return "L7TOUT" in self.haproxy.ask("show stat")

        until(has_failed)

    def test_a_step_without_time_waits_for_the_start_even_if_the_proxy_restarts(self):
        self.begin()
        self.join("old").may_answer.set()
        router = self.start_router()
        new = self.join("new")
        self.until_check_fails(serving={"old"})
        router.until_says("1 of these silos still starting")

        self.assertEqual(DONE, router.stop())
        self.haproxy.reload()
        self.assertIn('a starting silo: "new"', self.status()["progress"]["waitsFor"])
        self.start_router()
        self.assertEqual({"old"}, self.seen())
        self.assertEqual((0, 0), self.target_calls("new"))
        self.assertEqual("ROLLOUT_WAIT_START", self.status()["progress"]["wait"])

        new.may_answer.set()
        until(lambda: "COMPLETED" in self.status()["rollout"]["state"])
        self.assertEqual({"new"}, self.seen())

    def test_a_silo_gets_the_blame_five_minutes_after_its_registration(self):
        self.begin()
        self.add("old").may_answer.set()
        self.start_rollout()
        self.start_router()

        silo = pb.SiloInfo(silo_id="new", address="127.0.0.1", port=self.service("new").port)
        silo.actor_type_versions["Order"].version = "2.0.0"
        earlier = {"incarnation": int((time.time() - 297) * 1e6), "store_id": "0" * 32}
        self.server.stub().RegisterSilo(pb.RegisterSiloRequest(silo=silo, held=earlier))
        until(lambda: self.seen() and self.target_calls("new")[1] > 0)

    def test_a_pin_holds_while_a_new_proxy_waits_for_a_slow_check(self):
        self.begin("--pin", "--cookie=visitor")
        first = self.join("old-1")
        first.may_answer.set()
        router = self.start_router()
        user = Browser(self.port)
        self.assertEqual("old-1", user.get())

        self.assertEqual(DONE, router.stop())
        self.join("old-2").may_answer.set()
        first.may_answer.clear()
        self.haproxy.reload()
        self.route()
        self.assertEqual("old-1", user.get())

    def test_the_last_passing_silo_serves_in_its_drain_until_the_next_has_started(self):
        self.begin()
        old = self.run_silo("old")
        old.may_answer.set()
        until(lambda: "ACTIVE" in self.ctl("silo", "list"))
        self.start_router()
        new = self.add("new")

        old.wrapper.terminate()
        until(lambda: "DRAINING" in self.ctl("silo", "get", "old"))
        self.until_check_fails(serving={"old"})
        self.assertIsNone(old.wrapper.poll())

        new.may_answer.set()
        old.wrapper.wait(PATIENCE_S)
        self.assertEqual({"new"}, self.seen())

    def test_going_back_stops_nothing_while_the_proven_build_starts(self):
        self.begin()
        self.join("old-1")
        self.join("new").may_answer.set()
        until(lambda: "COMPLETED" in self.status()["rollout"]["state"])
        self.ctl("silo", "unregister", "old-1")
        self.start_router()
        self.join("old-2")

        stopped = Path(self.folder, "stopped")
        code, _, err = qvtctl("release", "Order", "old", "--start=true", f"--stop=touch {stopped}", "--start-timeout=2s",
                              "--endpoint", self.server.grpc)
        self.assertEqual(REFUSED, code, err)
        self.assertIn("waits for a starting silo", err)
        self.assertNotIn("DRAINING", self.ctl("silo", "get", "new"))
        self.assertEqual(({"new"}, False), (self.seen(), stopped.exists()))


if __name__ == "__main__":
    harness.main()
