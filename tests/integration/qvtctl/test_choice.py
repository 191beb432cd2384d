#!/usr/bin/python3
"""Which silo the proxy chooses when silos fail, when the tracker loses them, and when it starts from saved routes."""

import json
from pathlib import Path

from imports import harness
from exit_codes import DONE, USAGE
from haproxy import Router
from harness import qvtctl, until
from proxy_case import KEYS, ProxyCase

pb = harness.messages()


class Choice(ProxyCase):
    def join(self, name, ttl_s=600, schema=0):
        """The name begins with that of the build."""
        service = self.service(name)
        silo = pb.SiloInfo(silo_id=name, address="127.0.0.1", port=service.port, service="Order",
                           build_id=name.partition("-")[0], lease_ttl={"seconds": ttl_s})
        silo.actor_type_versions["Order"].version = "1.0.0"
        if schema:
            silo.actor_type_versions["Order"].state_schema.CopyFrom(pb.StateSchema(reads_min=1, reads_max=schema, writes=schema))
        self.server.stub().RegisterSilo(pb.RegisterSiloRequest(silo=silo))
        return service

    def begin(self, *args, **more):
        super().begin(*args, **more)
        self.ctl("policy", "set", "Order", "--steps=50%:1h,100%", "--min-ready=1")
        self.state = Path(self.folder, "routes")
        self.flags = [f"--state={self.state}", f"--fallback=localhost:{self.service('spare').port}"]
        self.router = None
        self.addCleanup(self.stop_router)

    def stop_router(self):
        if self.router is not None:
            self.assertEqual(DONE, self.router.stop())

    def start_router(self, *flags, empties_haproxy=True):
        self.stop_router()
        if empties_haproxy:
            self.haproxy.kill()
            self.haproxy.start()
        self.router = Router(self.haproxy, self.server.grpc, "Order", *self.flags, *flags)
        return self.router

    def seen(self):
        return set(self.places(KEYS).values())

    def until_seen(self, *names):
        until(lambda: self.seen() == set(names), what=f"answers from {names}")

    def test_a_dead_canary_loses_no_request_and_is_rolled_back(self):
        self.begin()
        old = {self.join(f"old-{number}").name for number in range(5)}
        canary = [self.join(f"new-{number}") for number in range(5)]
        self.start_router().until_says("silos 10,")
        for service in canary:
            service.close()
        self.assertLessEqual(set(self.places(KEYS[:6]).values()), old)
        self.router.until_says("silos 5,")

        def is_rolled_back():
            self.assertLessEqual(self.seen(), old)
            for name in old | {service.name for service in canary}:
                self.heartbeat(self.server, name)
            return "ROLLED_BACK" in json.loads(self.ctl("rollout", "status", "Order", "-o", "json"))["rollout"]["state"]

        until(is_rolled_back)

    def test_expired_silos_serve_before_a_rejected_build_until_the_proxy_must_forget_them(self):
        self.begin()
        self.join("good-0")
        for number in range(8):
            self.join(f"bad-{number}")
        self.ctl("rollout", "rollback", "Order")
        self.ctl("policy", "set", "Order", "--max-load=8")
        good = [self.join(f"good-{number}", ttl_s=2) for number in (1, 2, 3)]
        self.ctl("silo", "unregister", "good-0")
        until(lambda: all("DEAD" in self.ctl("silo", "get", service.name) for service in good))
        self.start_router().until_says("has the routes")
        self.assertEqual({"good-1", "good-2", "good-3"}, self.seen())
        self.server.stub().UnregisterSilo(pb.UnregisterSiloRequest(silo_id="good-1", crashed=True))
        self.offer("stranger", good[1].port, actor_type="Other")
        self.until_seen("good-3")
        good[2].close()
        until(lambda: not any(name.startswith("good") for name in self.haproxy.servers()))

    def test_a_lost_silo_that_answers_its_check_with_an_error_serves_until_it_ends(self):
        self.begin(flags=["--check-path=/fail"])
        self.start_router().until_says("has the routes")
        service = self.join("old", ttl_s=2)
        until(lambda: "DEAD" in self.ctl("silo", "get", "old"))
        self.assertEqual({"old"}, self.seen())
        service.close()
        until(lambda: not any(name.startswith("old") for name in self.haproxy.servers()))

    def test_saved_routes_serve_while_the_tracker_is_away_or_empty(self):
        self.begin()
        self.join("old")
        new = self.join("new")
        self.start_router().until_says("silos 2,")
        before, saved = self.places(KEYS), self.state.stat()
        self.assertEqual(0o600, saved.st_mode & 0o777)
        self.server.kill()
        self.start_router().until_says("silos 2,")
        self.assertEqual(before, self.places(KEYS))
        self.assertEqual(saved.st_mtime_ns, self.state.stat().st_mtime_ns)
        self.server = self.serve(long_leases=False)
        self.start_router().until_says("silos 2,")
        self.assertEqual(before, self.places(KEYS))
        new.close()
        self.router.until_says("silos 1,")
        self.assertEqual({"old"}, self.seen())

    def test_the_slots_of_a_one_way_target_never_go_back(self):
        self.begin()
        self.join("old", schema=1)
        self.join("new", schema=2)
        self.start_router().until_says("silos 1,")
        self.ctl("rollout", "start", "Order", "new", "--one-way")
        self.until_seen("old", "new")
        self.ctl("silo", "unregister", "new")
        self.until_seen("old", 503)
        self.start_router().until_says("silos 1,")
        self.assertEqual({"old", 503}, self.seen())

    def test_a_bad_file_is_not_used_and_the_fallback_replaces_no_routes(self):
        self.begin()
        self.join("old")
        self.start_router().until_says("silos 1,")
        self.server.kill()
        whole = self.state.read_bytes()
        self.start_router("--version=1.0.0", empties_haproxy=False).until_says("it is for another")
        self.router.until_says("keeps the routes that it has")
        self.assertEqual({"old"}, self.seen())
        for content, why in ((b"", "has no routes"), (whole[:-1], "damaged"), (whole.replace(b"old", b"odd"), "damaged")):
            self.state.write_bytes(content)
            self.start_router().until_says(why)
        self.router.until_says("silos 0,")
        self.assertEqual({"spare"}, self.seen())
        for path, why in ((self.folder, "not a regular file"), (f"{self.folder}/no/routes", "No such file")):
            code, _, err = qvtctl("route", "haproxy", "Order", "--socket", self.haproxy.socket, f"--state={path}",
                                  "--endpoint", self.server.grpc)
            self.assertEqual(USAGE, code)
            self.assertIn(why, err)


if __name__ == "__main__":
    harness.main()
