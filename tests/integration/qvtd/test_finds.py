#!/usr/bin/python3
"""Which silos a find over gRPC offers: pre-releases, no_older, rollouts."""

import tempfile

from imports import harness


class Finds(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.messages = harness.messages()
        self.server = self.serve()
        self.stub = self.server.stub()

    def register(self, **versions):
        """Registers silos of the type Order, each with its version."""
        for port, (silo_id, version) in enumerate(versions.items(), 1):
            request = self.messages.RegisterSiloRequest()
            request.silo.silo_id, request.silo.address, request.silo.port = silo_id, "10.0.0.1", port
            request.silo.actor_type_versions["Order"].version = version
            self.stub.RegisterSilo(request)

    def register_schema(self, silo_id, version, reads_max, writes):
        request = self.messages.RegisterSiloRequest()
        request.silo.silo_id, request.silo.address, request.silo.port = silo_id, silo_id, 1
        info = request.silo.actor_type_versions["Order"]
        info.version = version
        info.state_schema.reads_min, info.state_schema.reads_max, info.state_schema.writes = 1, reads_max, writes
        self.stub.RegisterSilo(request)

    def set_policy(self, **fields):
        self.stub.SetPolicy(self.messages.SetPolicyRequest(policy=self.messages.Policy(**fields)))

    def ask(self, **fields):
        return self.stub.FindCompatibleSilos(self.messages.FindCompatibleSilosRequest(actor_type="Order", **fields))

    def find(self, **fields):
        return [silo.silo_id for silo in self.ask(**fields).silos]

    def find_actors(self):
        """What the actors order-1 and order-5 get."""
        return [self.find(actor_id="order-1"), self.find(actor_id="order-5")]

    def start_rollout(self, target_version, *steps, one_way=False):
        """Each step lasts an hour."""
        request = self.messages.StartRolloutRequest()
        request.rollout.target_version, request.rollout.one_way = target_version, one_way
        request.rollout.actor_types.add(actor_type="Order")
        for basis_points in steps:
            request.rollout.steps.add(basis_points=basis_points).time.FromSeconds(3600)
        return self.stub.StartRollout(request).rollout

    def control_rollout(self, action):
        self.stub.ControlRollout(self.messages.ControlRolloutRequest(actor_type="Order", action=action))

    def test_a_caller_that_is_a_prerelease_is_served_by_prereleases(self):
        self.register(alpha="1.3.6-alpha.0.1", release="1.3.4")
        backward, minor = self.messages.COMPATIBILITY_MODE_BACKWARD, self.messages.COMPATIBILITY_MODE_MINOR
        self.assertEqual(["alpha"], self.find(version="1.3.5-alpha.0.9", mode=backward))
        self.assertEqual(["alpha", "release"], self.find(version="1.3.5-alpha.0.9", mode=minor))
        self.assertEqual(["release"], self.find(version="1.3.4", mode=minor))

    def test_no_older_comes_from_the_request_else_from_the_policy(self):
        self.register(old="1.0.0", new="2.0.0")
        self.set_policy(mode=self.messages.COMPATIBILITY_MODE_MAJOR)
        self.assertEqual(["new", "old"], self.find(version="2.0.0"))
        self.assertEqual(["new"], self.find(version="2.0.0", no_older=True))
        self.set_policy(mode=self.messages.COMPATIBILITY_MODE_MAJOR, no_older=True)
        self.assertEqual(["new"], self.find(version="2.0.0"))
        self.assertEqual(["new", "old"], self.find(version="2.0.0", no_older=False))
        self.set_policy(actor_type="Order", no_older=False)
        self.assertEqual(["new", "old"], self.find(version="2.0.0"))
        shown = self.server.curl("GET", "/v1/actor-types/Cart/policy").json["policy"]
        self.assertTrue(shown["noOlder"])

    def test_actors_follow_a_rollout_step_by_step(self):
        """By the rule in docs/reference/versions.md, order-1 belongs to the target of rollout 1 from a share of 147,
        order-5 from 6358."""
        self.register(v1="1.0.0", v2="2.0.0")
        self.set_policy(mode=self.messages.COMPATIBILITY_MODE_MAJOR)
        self.assertEqual(["v2", "v1"], self.find(actor_id="order-1"))
        self.assertEqual(1, self.start_rollout("2.0.0", 146, 147, 10000).number)
        self.assertEqual([["v1"], ["v1"]], self.find_actors())
        self.assertEqual(["v1", "v2"], self.find())
        self.control_rollout(self.messages.ROLLOUT_ACTION_ADVANCE)
        self.assertEqual([["v2"], ["v1"]], self.find_actors())
        self.assertEqual(["v1"], self.find(selector=self.messages.SELECTOR_LATEST))
        answer = self.ask(actor_id="order-1", explain=True)
        self.assertEqual([("v1", self.messages.DROP_REASON_ROLLOUT)], [(each.silo_id, each.reason) for each in answer.dropped])
        self.control_rollout(self.messages.ROLLOUT_ACTION_ADVANCE)
        self.assertEqual([["v2"], ["v2"]], self.find_actors())
        self.assertEqual(["v1", "v2"], self.find())
        self.control_rollout(self.messages.ROLLOUT_ACTION_ADVANCE)
        self.assertEqual(["v2", "v1"], self.find())
        self.assertEqual(["v2"], self.find(selector=self.messages.SELECTOR_LATEST))

    def test_a_version_that_was_rolled_back_comes_last(self):
        self.register(v1="1.0.0", v2="2.0.0")
        self.start_rollout("2.0.0", 10000)
        self.assertEqual([["v2"], ["v2"]], self.find_actors())
        self.control_rollout(self.messages.ROLLOUT_ACTION_ROLL_BACK)
        self.assertEqual([["v1"], ["v1"]], self.find_actors())
        self.assertEqual(["v1", "v2"], self.find())
        self.assertEqual(["v1"], self.find(selector=self.messages.SELECTOR_LATEST))

    def test_without_a_silo_of_its_version_an_actor_gets_another_and_is_told(self):
        self.register(v1="1.0.0", v2="2.0.0")
        self.start_rollout("2.0.0", 10000)
        self.assertFalse(self.ask(actor_id="order-1").other_version)
        self.stub.UnregisterSilo(self.messages.UnregisterSiloRequest(silo_id="v2"))
        answer = self.ask(actor_id="order-1")
        self.assertEqual((["v1"], True), ([silo.silo_id for silo in answer.silos], answer.other_version))

    def test_silos_that_cannot_read_the_types_states_are_ruled_out(self):
        """The states are those of the target version, once its rollout is complete."""
        self.register_schema("old", "1.0.0", reads_max=1, writes=1)
        self.register_schema("new", "2.0.0", reads_max=2, writes=2)
        self.register_schema("odd", "2.0.0", reads_max=1, writes=1)
        self.start_rollout("2.0.0", 10000, one_way=True)
        self.assertEqual(["old", "new", "odd"], self.find())
        self.control_rollout(self.messages.ROLLOUT_ACTION_ADVANCE)
        answer = self.ask(explain=True)
        self.assertEqual(["new"], [silo.silo_id for silo in answer.silos])
        reason = self.messages.DROP_REASON_STATE_SCHEMA
        self.assertEqual([("odd", reason), ("old", reason)], sorted((each.silo_id, each.reason) for each in answer.dropped))

    def test_a_rollout_goes_on_for_finds_after_a_restart(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.server = self.serve(store=f"sqlite:{folder}/qvt.db")
        self.stub = self.server.stub()
        self.register(v1="1.0.0", v2="2.0.0")
        self.start_rollout("2.0.0", 147, 10000)
        self.server.restart(crash=True)
        self.stub = self.server.stub()
        self.assertEqual([["v2"], ["v1"]], self.find_actors())


if __name__ == "__main__":
    harness.main()
