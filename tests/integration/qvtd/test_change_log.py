#!/usr/bin/python3
"""At the log level info, operators read who changed which silo or policy, and what went wrong with the store."""

import json
import resource
import types

from imports import harness
import certificates
from credentials import new_token
from redis_harness import RedisServer
from secure_server import SecureServer

PEER = r"^127\.0\.0\.1:\d+$"


class ChangeLog(harness.TestCase):
    def events(self, server, name):
        return [event for event in map(json.loads, server.log().splitlines()) if event["event"] == name]

    def event(self, server, name):
        (event,) = self.events(server, name)
        return event

    def log(self, *args, **more):
        return self.serve("--log-format=json", *args, **more)

    def register(self, server, silo_id, headers=(), **fields):
        versions = {"Order": {"version": "1.0.0"}, "Bill": {"version": "2.0.0"}}
        silo = {"siloId": silo_id, "address": silo_id, "port": 1, "actorTypeVersions": versions}
        answer = server.curl("POST", "/v1/clusters/shop/silos", {"silo": {**silo, **fields}}, headers)
        self.assertEqual(200, answer.status, answer)

    def update(self, server, scheduling, **more):
        answer = server.curl("PATCH", "/v1/clusters/shop/silos/a", {"silo": {"scheduling": scheduling}, **more})
        self.assertEqual(200, answer.status, answer)

    def test_lines_of_a_rollout_name_its_types_and_its_version(self):
        server = self.log()
        self.register(server, "a")
        rollout = {"targetVersion": "3.0.0", "actorTypes": [{"actorType": "Order"}, {"actorType": "Bill"}],
                   "steps": [{"basisPoints": 10000, "approval": True}]}
        server.curl("POST", "/v1/clusters/shop/rollouts", {"rollout": rollout})
        server.curl("POST", "/v1/clusters/shop/actor-types/Bill/rollout", {"action": "ROLLOUT_ACTION_APPROVE"})
        server.stop()
        for name in ("rollout started", "rollout approved"):
            event = self.event(server, name)
            self.assertEqual(("Order,Bill", "3.0.0"), (event["types"], event["version"]))

    def test_cordon_drain_and_end_of_a_silo_have_its_names_and_the_caller(self):
        server = self.log()
        self.register(server, "a")
        self.update(server, "SCHEDULING_CORDONED", who="ann", why="disk")
        messages = harness.messages()
        draining = messages.SiloInfo(scheduling="SCHEDULING_DRAINING")
        server.stub().UpdateSilo(messages.UpdateSiloRequest(cluster="shop", silo_id="a", silo=draining), timeout=30)
        server.curl("DELETE", "/v1/clusters/shop/silos/a")
        server.curl("DELETE", "/v1/clusters/shop/silos/a")  # changes nothing
        self.register(server, "b", scheduling="SCHEDULING_CORDONED")
        server.stop()
        cordon, drain = self.events(server, "silo updated")
        left, held = self.event(server, "silo left"), self.event(server, "silo registered")
        for event, key, scheduling in ((cordon, "a", "CORDONED"), (drain, "a", "DRAINING"), (held, "b", "CORDONED")):
            self.assertEqual(("shop", key, scheduling), (event["cluster"], event["key"], event["scheduling"]))
        self.assertEqual(("shop", "a", "DEAD"), (left["cluster"], left["key"], left["status"]))
        for event in (cordon, drain, left, held):
            self.assertEqual({"Order", "Bill"}, set(event["types"].split(",")))
            self.assertEqual("info", event["level"])
            self.assertRegex(event["peer"], PEER)
        self.assertEqual(("ann", "disk"), (cordon["who"], cordon["why"]))

    def test_policies_have_their_type_and_the_caller(self):
        server = self.log()
        messages = harness.messages()
        for actor_type in ("Order", ""):
            policy = messages.Policy(actor_type=actor_type, min_ready=1)
            request = messages.SetPolicyRequest(cluster="shop", actor_type=actor_type, policy=policy)
            server.stub().SetPolicy(request, timeout=30)
        server.stub().DeletePolicy(messages.DeletePolicyRequest(cluster="shop", actor_type="Order"), timeout=30)
        server.stop()
        self.assertEqual(["Order", ""], [event["key"] for event in self.events(server, "policy set")])
        self.assertEqual("Order", self.event(server, "policy deleted")["key"])
        for event in self.events(server, "policy set") + self.events(server, "policy deleted"):
            self.assertEqual("shop", event["cluster"])
            self.assertRegex(event["peer"], PEER)

    def test_the_credential_names_who_did_it(self):
        token, line = new_token("ops-ann", "admin", "*")
        path = f"{self.folder}/credentials"
        with open(path, "w", encoding="utf-8") as file:
            file.write(line + "\n")
        server = self.log("--auth-file", path)
        headers = [f"Authorization: Bearer {token}"]
        self.register(server, "a", headers)
        body = {"silo": {"scheduling": "SCHEDULING_CORDONED"}, "who": "somebody else"}
        server.curl("PATCH", "/v1/clusters/shop/silos/a", body, headers)
        server.stop()
        self.assertEqual("ops-ann", self.event(server, "silo updated")["who"])

    def test_a_certificate_without_a_credential_is_named_too(self):
        authority = certificates.Authority(self.folder, "authority")
        own = authority.sign("ops-bob")
        world = types.SimpleNamespace(authority=authority, server=authority.sign("server", dns=["localhost"]))
        required = ["--tls-client-auth=require", "--tls-client-ca", authority.files.certificate]
        server = SecureServer(world, ["--log-format=json", *required], own=own)
        server.start()
        self.addCleanup(self._end, server)
        self.register(server, "a")
        server.curl("DELETE", "/v1/clusters/shop/silos/a")
        self.register(server, "b")
        messages = harness.messages()
        server.stub().UnregisterSilo(messages.UnregisterSiloRequest(cluster="shop", silo_id="b"), timeout=30)
        server.stop()
        self.assertEqual([("a", "ops-bob"), ("b", "ops-bob")],
                         [(event["key"], event["certificate"]) for event in self.events(server, "silo left")])

    def test_every_expired_silo_has_a_line_and_is_counted(self):
        server = self.serve("--log-format=json", "--min-lease-ttl=100ms")
        for silo_id in ("a", "b", "c"):
            self.register(server, silo_id, leaseTtl="0.2s" if silo_id != "c" else "600s")
        harness.until(lambda: len(self.events(server, "silo expired")) == 2, what="two lines")
        metrics = server.curl("GET", "/metrics").body
        self.assertIn('\nqvt_silos_expired_total{cluster="shop"} 2\n', metrics)
        self.assertIn("\nqvt_histories_lost_total 0\n", metrics)
        for event in self.events(server, "silo expired"):
            self.assertEqual("shop", event["cluster"])
            self.assertNotIn("peer", event)
        self.assertEqual({"a", "b"}, {event["key"] for event in self.events(server, "silo expired")})

    def test_replicas_log_the_same_and_the_one_that_was_asked_knows_the_caller(self):
        redis = RedisServer().start()
        self.addCleanup(redis.close)
        asked, other = self.log(store=redis.url), self.log(store=redis.url)
        self.register(asked, "a")
        harness.until(lambda: other.curl("GET", "/v1/clusters/shop/silos/a").status == 200, what="the silo")
        self.update(asked, "SCHEDULING_CORDONED", who="ann")
        harness.until(lambda: self.events(other, "silo updated"), what="the line of the other replica")
        for server in (asked, other):
            event = self.event(server, "silo updated")
            self.assertEqual(("shop", "a", "ann"), (event["cluster"], event["key"], event["who"]))
            self.assertEqual(server is asked, "peer" in event)

    def test_a_full_disk_is_told_once_and_so_is_its_end(self):
        server = self.log(store=self.sqlite())
        self.register(server, "first")
        resource.prlimit(server.process.pid, resource.RLIMIT_FSIZE, (1 << 20, resource.RLIM_INFINITY))
        silo = {"siloId": "a", "address": "h", "port": 1, "labels": {f"l{i}": "x" * 250 for i in range(60)}}
        refused = 0
        for i in range(1000):
            silo["siloId"] = f"silo-{i}"
            refused += server.curl("POST", "/v1/clusters/shop/silos", {"silo": silo}).status != 200
            if refused == 3:
                break
        self.assertEqual(3, refused)
        told = self.event(server, "store refuses writes")
        self.assertEqual(("error", "RESOURCE_EXHAUSTED"), (told["level"], told["code"]))
        self.assertIn(f"{self.folder}/qvt.db may not grow", told["why"])
        resource.prlimit(server.process.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))
        self.register(server, "b")
        self.event(server, "store takes writes again")


if __name__ == "__main__":
    harness.main()
