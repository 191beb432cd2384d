#!/usr/bin/python3
"""Records that 0.9.0 has stored keep their meaning, although later releases write them in another form."""

import json

from imports import harness
import scene
from scene_case import builds, names_of_builds
from stored import OLD_FORMS, ask, show_records
from stored_case import StoredCase

from harness import until


def offered(server):
    silos = ask(server, "GET", "actor-types/Order/compatible-silos")["silos"]
    return {silo["siloId"]: (silo["address"], silo["incarnation"]) for silo in silos}


def listed_policy(policies, name):
    [policy] = [policy for policy in policies["policies"] if policy.get("actorType") == name]
    return policy


class OnEachStore:
    def ask_json(self, *words):
        return json.loads(self.ctl(*words, "-o", "json"))

    def expect_no_inheritance(self):
        self.assertNotIn("keepCurrent", ask(self.server, "GET", "actor-types/shop/policy")["policy"]["rollout"])

    def test_addresses_are_offered_without_their_brackets(self):
        expected = {"ipv6": "fd00::5", "long-ipv6": "FD00:0::6", "ipv4": "10.0.0.5", "garbled": "<no value>"}
        self.assertEqual(expected, {silo_id: address for silo_id, (address, _) in offered(self.server).items()})

    def test_an_ipv6_address_in_brackets_equals_the_plain_one(self):
        first = offered(self.server)["ipv6"]
        scene.register(self.server, "ipv6", "Order", "1.0.0", {"address": "[fd00::5]"})
        scene.register(self.server, "successor", "Order", "1.0.0", {"address": "fd00::6"})

        self.assertEqual({"ipv6", "successor", "ipv4", "garbled"}, set(offered(self.server)))
        self.assertEqual(first, offered(self.server)["ipv6"])

    def test_a_silo_with_brackets_around_ipv4_must_register_without_them(self):
        silo = {"siloId": "ipv4", "address": "[10.0.0.5]", "port": 9000}
        self.assertEqual(400, self.server.curl("POST", "/v1/silos", {"silo": silo}).status)

        first = offered(self.server)["ipv4"]
        scene.register(self.server, "ipv4", "Order", "1.0.0", {"address": "10.0.0.5"})
        self.assertEqual(first, offered(self.server)["ipv4"])

    def test_an_export_says_that_the_policy_inherits_nothing(self):
        exported = self.ask_json("policy", "list")
        self.assertIs(False, listed_policy(exported, "shop")["inherits"])
        self.assertIs(False, self.ask_json("policy", "get", "shop")["policy"]["inherits"])

        self.ctl("policy", "delete", "shop")
        harness.qvtctl("apply", "-f", "-", server=self.server, check=True, input=json.dumps(exported))
        self.expect_no_inheritance()

    def test_an_open_rollout_without_an_action_still_freezes(self):
        stopped = self.ask_json("rollout", "freeze", "Search", "--why=test")["rollout"]
        self.assertEqual("ROLLOUT_STATE_FROZEN", stopped["state"])

    def test_two_builds_with_one_id_get_their_names(self):
        until(lambda: len(names_of_builds(self.server, "news")) == 2, what="the names")
        self.assertEqual(["latest proven", "latest untried"], builds(self.server, "news"))


class Sqlite(OnEachStore, StoredCase):
    def setUp(self):
        super().setUp()
        self.read_records(OLD_FORMS, "killed")
        self.server = self.enterContext(self.open_tracker(f"sqlite:{self.unpack_sqlite(OLD_FORMS, 'killed')}"))


class Redis(OnEachStore, StoredCase):
    def setUp(self):
        super().setUp()
        self.stored = self.read_records(OLD_FORMS, "redis")
        self.redis = self.enterContext(self.unpack_redis(OLD_FORMS))
        self.server = self.enterContext(self.open_tracker(self.redis.url))

    def test_the_dump_opens_whole(self):
        self.expect_fields(self.stored, show_records(self.server, OLD_FORMS))

    def test_the_policy_inherits_nothing_after_a_refill_and_a_write_back(self):
        policy = listed_policy(ask(self.server, "GET", "policies"), "shop")

        self.redis.cli("FLUSHALL")
        until(lambda: self.redis.cli("HEXISTS", "{qvt:default}:records", "policy/shop") == "1", what="the refill")
        self.expect_no_inheritance()

        ask(self.server, "PUT", "actor-types/shop/policy", {"policy": policy | {"minReady": 3}})
        self.expect_no_inheritance()


class Snapshot(StoredCase):
    def test_a_restore_adds_the_old_builds_to_a_service_that_has_a_new_one(self):
        file, _ = self.read_snapshot(OLD_FORMS)
        self.server = self.enterContext(self.open_tracker("memory"))
        scene.register_build(self.server, "mail", "c")
        scene.until_service(self.server, "mail")
        ask(self.server, "DELETE", "silos/mail-c")

        self.ctl("snapshot", "restore", file)
        self.assertEqual(["c proven", "b proven", "a proven"], builds(self.server, "mail"))


if __name__ == "__main__":
    harness.main()
