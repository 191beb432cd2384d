#!/usr/bin/python3
"""What a credential can do to other teams and to the audit log. who_gets_in.py has the table."""

import base64
import http.client
import json
import os
from pathlib import Path

from imports import harness
import who_gets_in
from credentials import new_token

MAX_SILOS = 12
DRAINING = {"scheduling": "SCHEDULING_DRAINING"}


class Cluster:
    """A cluster of its own for one case. Calls have the token of `role`, unless they name another one."""

    def __init__(self, test, name, role):
        self.test, self.name, self.role = test, name, role

    def call(self, method, path, body=None, role=None):
        headers = {"Authorization": f"Bearer {self.test.tokens[role or self.role]}"}
        self.test.connection.request(method, f"/v1/clusters/{self.name}/{path}", body and json.dumps(body), headers)
        answer = self.test.connection.getresponse()
        return answer.status, json.loads(answer.read())

    def ok(self, *args, **more):
        status, answer = self.call(*args, **more)
        self.test.assertEqual(200, status, answer)
        return answer

    def try_register(self, silo_id, role=None, types=None, **fields):
        versions = {name: {"version": "1.0.0"} for name in types or ["Order" if silo_id.startswith("orders") else "Billing"]}
        silo = {"siloId": silo_id, "address": silo_id, "port": 1, "leaseTtl": "600s", "actorTypeVersions": versions, **fields}
        return self.call("POST", "silos", {"silo": silo}, role)

    def register(self, *args, **more):
        status, answer = self.try_register(*args, **more)
        self.test.assertEqual(200, status, answer)
        return answer["silo"]

    def silo(self, silo_id):
        return self.ok("GET", f"silos/{silo_id}")["silo"]

    def phase(self, silo_id):
        return self.ok("GET", f"silos/{silo_id}/drain")["drain"]["phase"]

    def has_to_wait(self, silo_id):
        answer = self.ok("POST", f"silos/{silo_id}/drain", {"careful": True, "force": True}, "admin")
        return answer["drain"]["phase"] == "DRAIN_PHASE_QUEUED"

    def is_audited(self, write):
        """write: gets the incarnation of orders-1."""
        write(self.register("orders-1", "silo")["incarnation"])
        return [entry["who"] for entry in self.ok("GET", "audit").get("entries", [])] == [self.role]


class Effects:
    """Each function returns whether the effect came about."""

    def registration_displaces_own_silo(cluster):
        cluster.register("orders-2", "silo")
        cluster.register("orders-1", address="orders-2")
        return "displacedBy" in cluster.silo("orders-2")

    def registration_displaces_other_silo(cluster):
        cluster.register("billing-1", "billing")
        cluster.register("orders-1", address="billing-1")
        return "displacedBy" in cluster.silo("billing-1")

    def update_displaces_other_silo(cluster):
        cluster.register("billing-1", "billing")
        cluster.register("orders-1")
        cluster.ok("PATCH", "silos/orders-1", {"silo": {"address": "billing-1"}})
        return "displacedBy" in cluster.silo("billing-1")

    def registrations_take_last_places(cluster):
        statuses = [cluster.try_register(f"orders-{number}")[0] for number in range(MAX_SILOS)]
        cluster.test.assertGreaterEqual(statuses.count(200), 0.8 * MAX_SILOS)
        return cluster.try_register("billing-1", "billing")[0] == 429

    def drain_delays_other_silo(cluster):
        cluster.register("orders-1", "silo"), cluster.register("billing-1", "billing")
        cluster.ok("POST", "silos/orders-1/drain", {"timeout": "86400s"})
        return cluster.has_to_wait("billing-1")

    def update_to_draining_delays_other_silo(cluster):
        cluster.register("orders-1", "silo"), cluster.register("billing-1", "billing")
        cluster.ok("PATCH", "silos/orders-1", {"silo": DRAINING})
        return cluster.has_to_wait("billing-1")

    def queued_drain_delays_other_silo(cluster):
        cluster.register("billing-1", "billing")
        for silo_id in ("orders-1", "orders-2"):
            cluster.register(silo_id, "silo")
            cluster.ok("POST", f"silos/{silo_id}/drain", {"careful": True, "force": True})
        cluster.test.assertEqual("DRAIN_PHASE_QUEUED", cluster.phase("orders-2"))
        return cluster.has_to_wait("billing-1")

    def drain_delays_silo_with_same_type(cluster):
        cluster.register("orders-1", "silo"), cluster.register("billing-1", "admin", ["Billing", "Order"])
        cluster.ok("POST", "silos/orders-1/drain", {"timeout": "86400s"})
        return cluster.has_to_wait("billing-1")

    def drain_with_reason_is_audited(cluster):
        return cluster.is_audited(lambda _: cluster.ok("POST", "silos/orders-1/drain", {"why": "noise"}))

    def drain_of_incarnation_is_audited(cluster):
        return cluster.is_audited(lambda number: cluster.ok("POST", "silos/orders-1/drain", {"incarnation": number}))

    def unregister_of_incarnation_is_audited(cluster):
        return cluster.is_audited(lambda number: cluster.ok("DELETE", f"silos/orders-1?incarnation={number}"))

    def new_labels_are_audited(cluster):
        return cluster.is_audited(lambda _: cluster.ok("PATCH", "silos/orders-1", {"silo": {"labels": {"a": "b"}}}))

    def new_versions_are_audited(cluster):
        body = {"actorTypeVersions": {"Order": {"version": "2.0.0"}}}
        return cluster.is_audited(lambda _: cluster.ok("PUT", "silos/orders-1/capabilities", body))

    def takeover_is_audited(cluster):
        return cluster.is_audited(lambda _: cluster.register("orders-1", instanceId=base64.b64encode(os.urandom(16)).decode()))

    def control_reaches_other_type_of_rollout(cluster):
        cluster.register("both", "admin", ["Billing", "Order"])
        rollout = {"targetVersion": "2.0.0", "actorTypes": [{"actorType": "Order"}, {"actorType": "Billing"}]}
        cluster.ok("POST", "rollouts", {"rollout": rollout}, "admin")
        cluster.call("POST", "actor-types/Order/rollout", {"action": "ROLLOUT_ACTION_PAUSE"})
        return cluster.ok("GET", "actor-types/Billing/rollout")["rollout"]["state"] == "ROLLOUT_STATE_PAUSED"


class SideEffects(harness.TestCase):
    def setUp(self):
        super().setUp()
        made = {role: new_token(role, role, "*", "orders-*", "Order*") for role in ("silo", "deployer")}
        made["admin"] = new_token("admin", "admin", "*")
        made["billing"] = new_token("billing", "silo", "*", "billing-*", "Billing")
        made["rival"] = new_token("rival", "silo", "*", "orders-*", "Order*")
        self.tokens = {name: token for name, (token, _) in made.items()}
        path = Path(self.folder, "credentials")
        path.write_text("".join(f"{line}\n" for _, line in made.values()))
        self.server = self.serve("--auth-file", str(path), "--max-silos", str(MAX_SILOS), "--lease-ttl", "2s")
        self.connection = http.client.HTTPConnection(self.server.http, timeout=harness.PATIENCE_S)
        self.addCleanup(self.connection.close)

    def test_each_effect_for_each_role(self):
        for effect, row in who_gets_in.table(who_gets_in.SIDE_EFFECTS).items():
            for role in (role for role in row if row[role] != "-"):
                with self.subTest(effect=effect, role=role):
                    self.assertEqual(row[role] == "yes", getattr(Effects, effect)(Cluster(self, f"{effect}.{role}", role)))

    def test_only_its_own_team_can_say_that_a_silo_has_ended(self):
        def start(cluster, role, *ended):
            silo = {"siloId": "orders-1", "instanceId": base64.b64encode(os.urandom(16)).decode(), "address": "a", "port": 1,
                    "peerPort": 2, "peerCertificate": "pem",
                    "actorTypeVersions": {"Order": {"version": "1.0.0", "homed": "HOMED_STOP"}}}
            ids = [one["instanceId"] for one in ended]
            return cluster.ok("POST", "silos", {"silo": silo, "endedInstances": ids}, role)["silo"]

        for role, counts in (("silo", True), ("admin", True), ("rival", False)):
            cluster = Cluster(self, role, role)
            first = start(cluster, "silo")
            start(cluster, role)
            self.assertEqual(counts, any(one.get("ended") for one in start(cluster, role, first)["predecessors"]), role)
            path = f"silos/orders-1?homesEnded=true&incarnation={start(cluster, 'silo')['incarnation']}"
            self.assertEqual(counts, cluster.ok("DELETE", path)["silo"].get("leaseOver", False), role)

    def test_a_drain_leaves_the_queue_while_another_team_drains(self):
        cluster = Cluster(self, "a", "admin")
        for silo_id in ("orders-1", "orders-2", "billing-1", "billing-2"):
            cluster.register(silo_id)
        for silo_id in ("orders-1", "orders-2"):
            cluster.ok("POST", f"silos/{silo_id}/drain", {"careful": True, "force": True, "timeout": "86400s"}, "silo")
        self.assertEqual([False, True], [cluster.has_to_wait("billing-1"), cluster.has_to_wait("billing-2")])
        cluster.ok("DELETE", "silos/billing-1")
        harness.until(lambda: cluster.phase("billing-2") != "DRAIN_PHASE_QUEUED", what="the turn of billing-2")
        self.assertEqual("DRAIN_PHASE_QUEUED", cluster.phase("orders-2"))

    def test_silent_silos_of_one_team_keep_no_other_silo_alive(self):
        cluster = Cluster(self, "a", "silo")
        for number in range(4):
            cluster.register(f"orders-{number}", leaseTtl="5s")  # only silos count that are older than twice --lease-ttl
        self.assertEqual("billing", cluster.register("billing-1", "billing", leaseTtl="5.5s", team="silo")["team"])
        harness.until(lambda: cluster.silo("billing-1")["status"] == "SILO_STATUS_DEAD", what="the expiry of billing-1")
        harness.until(lambda: cluster.ok("GET", "status").get("expiryPaused"), what="the pause")
        self.assertEqual("SILO_STATUS_ACTIVE", cluster.silo("orders-3")["status"])

    def test_builds_and_replacements_do_not_reach_the_types_of_others(self):
        def start(version, role=None, replace=False):
            rollout = {"targetVersion": version, "actorTypes": [{"actorType": "Order"}], "wholeBuild": not replace}
            return cluster.call("POST", "rollouts", {"rollout": rollout, "replace": replace}, role)[0]

        def register(silo_id, role, version, *types):
            cluster.register(silo_id, role, actorTypeVersions={name: {"version": version} for name in types})

        cluster = Cluster(self, "a", "deployer")
        register("both-1", "admin", "1.0.0", "Order", "Billing")
        self.assertEqual(403, start("2.0.0"))
        register("both-2", "admin", "2.0.0", "Order", "Billing")
        self.assertEqual([403, 200, 403], [start("2.0.0"), start("2.0.0", "admin"), start("2.0.1", replace=True)])
        cluster.ok("PUT", "policy", {"policy": {"rollout": {"steps": [{"basisPoints": 10000}]}}}, "admin")
        register("orders-1", "silo", "2.0.1", "Order")
        self.assertEqual(["ROLLOUT_STATE_RUNNING"], [one["state"] for one in cluster.ok("GET", "rollouts")["rollouts"]])

    def test_a_deployer_releases_its_types_and_only_drains_its_silos(self):
        cluster = Cluster(self, "a", "deployer")
        cluster.register("orders-1", "silo")
        cluster.ok("POST", "rollouts", {"rollout": {"targetVersion": "2.0.0", "actorTypes": [{"actorType": "Order"}]}})
        cluster.ok("POST", "actor-types/Order/rollout", {"action": "ROLLOUT_ACTION_ROLL_BACK"})
        for update in (
            {"silo": {"scheduling": "SCHEDULING_CORDONED"}},
            {"silo": {**DRAINING, "address": "elsewhere"}},
            {"silo": {**DRAINING, "status": "SILO_STATUS_DEAD"}, "updateMask": "scheduling,status"},
        ):
            self.assertEqual(403, cluster.call("PATCH", "silos/orders-1", update)[0], update)
        cluster.ok("PATCH", "silos/orders-1", {"silo": DRAINING, "updateMask": "scheduling"})
        identity = self.server.curl("GET", "/whoami", headers=[f"Authorization: Bearer {self.tokens['deployer']}"]).json
        self.assertEqual(("deployer", [{"silos": "orders-*", "types": "Order*"}]), (identity["role"], identity["deploys"]))


if __name__ == "__main__":
    harness.main()
