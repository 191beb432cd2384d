#!/usr/bin/python3
"""The role proxy is enough for `route haproxy`, and its watch shows only routes. who_gets_in.py has the other methods."""

import json
import signal
from pathlib import Path

import grpc

from imports import harness
from harness import PATIENCE_S, qvtctl, until
from proxy_case import ProxyCase

pb = harness.messages()


class Role(ProxyCase):
    def setUp(self):
        super().setUp()
        self.credentials = Path(self.folder, "credentials")
        self.credentials.write_text(self.issue("admin") + self.issue("proxy", "--services=Order"))
        self.admin = f"--token-file={self.folder}/admin"
        self.ctl_flags += (self.admin,)
        self.bearer = "Bearer " + Path(self.folder, "proxy").read_text()
        self.begin(f"--auth-file={self.credentials}", "--cache-ttl=10m")

    def issue(self, role, *scope):
        made = json.loads(qvtctl("token", "new", f"--name={role}", f"--role={role}", *scope, "-o", "json")[1])
        Path(self.folder, role).write_text(made["token"])
        return made["line"] + "\n"

    def ask(self, path):
        return self.server.curl("GET", path, headers=[f"Authorization: {self.bearer}"])

    def watch(self, **fields):
        stream = self.server.stub().Watch(iter([pb.WatchRequest(**fields)]), metadata=[("authorization", self.bearer)],
                                          timeout=PATIENCE_S)
        self.addCleanup(stream.cancel)
        return stream

    def refusal(self, stream):
        with self.assertRaises(grpc.RpcError) as raised:
            list(stream)
        return harness.error_info(raised.exception)[1]

    def test_a_proxy_follows_a_rollback_and_a_drain(self):
        self.route("Order", f"--token-file={self.folder}/proxy")
        self.run_silo("old", self.admin)
        self.key_on("old")
        self.start_rollout()
        new = self.run_silo("new", self.admin, version="2.0.0")
        key = self.key_on("new")
        until(lambda: self.ask("/v1/actor-types/Order/proxies").json.get("proxies") == 1)
        self.ctl("rollout", "rollback", "Order")
        until(lambda: self.get(key) == "old")
        new.wrapper.terminate()  # the drain ends only if the proxy may acknowledge it
        self.assertEqual(128 + signal.SIGTERM, new.wrapper.wait(PATIENCE_S))
        self.assertNotRegex(self.server.log(), "ROLE_TOO_LOW|NOT_ALLOWED")

    def test_a_proxy_learns_the_token_of_testers(self):
        self.ctl("policy", "set", "Order", "--steps=0%:approval,100%")
        for name in ("old", "new"):
            self.ctl("silo", "register", name, f"--address=127.0.0.1:{self.service(name).port}", "--service=Order",
                     f"--build={name}")
        self.route("Order", f"--token-file={self.folder}/proxy").until_says("silos ")
        link = json.loads(self.ctl("rollout", "status", "Order", "-o", "json"))["progress"]["testerLink"]
        self.assertEqual(["old", "new"], [self.get("x", path) for path in ("/", link)])

    def test_a_proxy_reads_only_the_routes_of_its_types(self):
        self.assertEqual("ACTOR_TYPE_NOT_ALLOWED", self.refusal(self.watch(actor_types=["Order", "Pay"])))
        for more in ({"silo_ids": ["a"]}, {"silo_id_prefixes": ["a"]}, {"actor_type_prefixes": ["Order"]},
                     {"record_kinds": ["RECORD_KIND_AUDIT"]}):
            self.assertEqual("ROLE_TOO_LOW", self.refusal(self.watch(actor_types=["Order"], **more)), more)
        for path in ("/metrics", "/prometheus/targets", "/v1/watch?actor_types=Pay"):
            self.assertEqual(403, self.ask(path).status, path)
        self.assertEqual("proxy", self.ask("/whoami").json["role"])
        routes = "/v1/actor-types/Order/routes"
        self.assertEqual(200, self.ask(f"{routes}?wait=0.1s&known_digest={self.ask(routes).json['digest']}").status)

    def test_only_finds_of_its_types_count_and_a_watch_ends_when_its_type_is_withdrawn(self):
        self.ctl("silo", "register", "a", "--address=127.0.0.1:1", "--type=Order=1.0.0", "--type=Pay=1.0.0")
        counts = [{"actor_type": name, "version": "1.0.0", "caller": f"of-{name}", "finds": 1} for name in ("Order", "Pay")]
        stream = self.watch(actor_types=["Order"], counts=counts,
                            record_kinds=["RECORD_KIND_ACTOR_TYPE", "RECORD_KIND_HOMES", "RECORD_KIND_SERVICE"])
        next(stream)
        callers = self.ctl("versions", "-o", "json")
        self.assertEqual((True, False), ("of-Order" in callers, "of-Pay" in callers))
        self.assertNotIn("default", self.ask("/v1/clusters").body)
        narrowed = Path(self.folder, "narrowed")
        narrowed.write_text(self.credentials.read_text().replace("services=Order", "types=Pay"))
        narrowed.rename(self.credentials)
        self.server.process.send_signal(signal.SIGHUP)
        self.assertEqual("ACTOR_TYPE_NOT_ALLOWED", self.refusal(stream))


if __name__ == "__main__":
    harness.main()
