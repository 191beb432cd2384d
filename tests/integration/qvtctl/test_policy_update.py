#!/usr/bin/python3
"""qvtctl policy update."""

from concurrent import futures

from imports import harness
from apply_case import EVERY_KEY, ApplyCase
from exit_codes import REFUSED, USAGE


class Update(ApplyCase):
    def update(self, *flags):
        self.run_ok("policy", "update", "Order", *flags)
        return self.policies()["Order"]

    def made_by_set(self, *flags):
        self.ctl("policy", "delete", "Other")
        self.run_ok("policy", "set", "Other", *flags)
        return self.policies()["Other"]

    def test_updates_at_once_create_the_policy_and_lose_nothing(self):
        with futures.ThreadPoolExecutor(len(EVERY_KEY)) as pool:
            list(pool.map(self.update, EVERY_KEY.values()))

        self.assertEqual(self.made_by_set(*EVERY_KEY.values()), self.policies()["Order"])

    def test_each_key_can_be_removed_alone(self):
        left = dict(EVERY_KEY)
        self.update(*left.values())

        for key in EVERY_KEY:
            del left[key]
            self.assertEqual(self.made_by_set(*left.values()), self.update("--remove", key), key)

    def test_false_and_zero_are_values(self):
        self.update("--keep-current", "--max-load=3", "--no-older", "--ramp-version=2.0.0", "--ramp-basis-points=5")
        zeros = ["--keep-current=false", "--max-load=0", "--no-older=false", "--ramp-basis-points=0"]

        self.assertEqual(self.made_by_set("--ramp-version=2.0.0", *zeros), self.update(*zeros))

    def test_inherited_keys_stay_inherited(self):
        self.run_ok("policy", "update", "--mode=backward", "--keep-current")

        self.assertEqual({"rollout": {"steps": [], "maxLoad": 3}, "inherits": True}, self.update("--max-load=3"))

    def test_a_policy_that_does_not_inherit_stays_so(self):
        self.apply("policies: [{service: Order, inherits: false, rollout: {maxLoad: 4}}]")

        self.assertEqual({"service": "Order", "inherits": False, "rollout": {"steps": [], "maxLoad": 3}},
                         self.update("--max-load=3"))

    def test_the_conditions_of_the_user_hold(self):
        self.assertIn("ETAG_MISMATCH", self.fails(REFUSED, "policy", "update", "Order", "--mode=minor", "--if-match=*"))

        first = self.update("--max-load=3", "--request-id=once")
        self.assertEqual(first, self.update("--max-load=3", "--request-id=once"))

    def test_wrong_flags_change_nothing(self):
        for flags in ([], ["--remove=mod"], ["--remove="], ["--remove=rollout", "--max-load=3"],
                      ["--ramp-basis-points=5"], ["", "--mode=minor"]):
            self.fails(USAGE, "policy", "update", *flags)
        self.assertEqual(0, self.revision())


if __name__ == "__main__":
    harness.main()
