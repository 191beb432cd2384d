"""`orders` goes back to 1.0 after a caller has moved on to 1.1."""

from imports import until
from stage import FROZEN, ROLLED_BACK, Story


class GoingBack(Story):
    def move_on(self, mode, *flags, **orders):
        self.begin(mode, **orders)
        self.release_first("orders")
        self.user = self.start_caller("user", "Order")
        self.release("orders", "1.1.0", *flags)
        self.until_serving("orders-1.1.0")
        self.billing = self.start_caller("billing", "Order", "1.1.0")

    def roll_back(self):
        self.assertIn("billing", self.qvtctl("rollout", "rollback", "orders", "--version=1.1.0", "--dry-run"))
        self.assertIn("billing", self.qvtctl("rollout", "rollback", "orders", "--version=1.1.0"))

    def roll_back_and_clean_up(self, mode):
        self.move_on(mode, "--keep")
        self.roll_back()
        self.assert_kept(self.release("orders", "1.0.0"), "orders-1.1.0", "billing")
        self.assert_no_call_lost()
        self.assert_served_by(self.user, "orders-1.0.0")
        self.assert_served_by(self.billing, "orders-1.1.0")


class Main(GoingBack):
    def test_a_rollback_names_the_callers_of_the_rejected_build_and_keeps_it_under_backward(self):
        self.roll_back_and_clean_up("backward")


class MainOnRedis(Main):
    on_redis = True


class Others(GoingBack):
    def test_a_rollback_names_the_callers_of_the_rejected_build_and_keeps_it_under_strict(self):
        self.roll_back_and_clean_up("strict")

    def test_a_rollback_names_the_callers_of_the_rejected_build_although_the_earlier_one_has_no_silo(self):
        self.move_on("backward")
        self.assert_stopped("orders-1.0.0")
        self.roll_back()

    def test_a_rollback_of_homes_names_the_callers_that_lose_their_silos(self):
        self.move_on("backward", "--keep", homes=True)
        self.roll_back()
        until(self.billing.lost, what="a lost call")
        until(lambda: "billing" in self.qvtctl("versions", "--unserved"), what="a row for billing")
        self.assertEqual([], self.user.lost())

    def let_the_guard_reject(self, mode):
        self.begin(mode, steps="50%:approval,100%")
        self.release_first("orders")
        user = self.start_caller("user", "Order")
        release = self.begin_release("orders", "1.1.0")
        self.until_serving("orders-1.1.0")
        self.start_caller("billing", "Order", "1.1.0")

        self.fault_file("orders", "1.1.0").touch()
        self.assert_kept(release.end(ROLLED_BACK), "orders-1.1.0", "billing")
        self.assert_no_call_lost()
        self.assert_served_by(user, "orders-1.0.0")

    def test_a_build_that_the_guard_rejects_stays_for_its_callers_under_strict(self):
        self.let_the_guard_reject("strict")

    def test_a_build_that_the_guard_rejects_stays_for_its_callers_under_backward(self):
        self.let_the_guard_reject("backward")

    def revert(self, mode):
        self.move_on(mode)
        self.assert_kept(self.release("orders", "1.0.0"), "orders-1.1.0", "billing")
        self.assert_no_call_lost()

    def test_a_revert_keeps_the_later_build_for_its_callers_under_strict(self):
        self.revert("strict")

    def test_a_revert_keeps_the_later_build_for_its_callers_under_backward(self):
        self.revert("backward")

    def test_a_revert_of_homes_freezes_before_it_cuts_off_a_caller(self):
        self.move_on("backward", homes=True)
        self.release("orders", "1.0.0", code=FROZEN)
        self.assert_running("orders-1.1.0")
        self.assert_no_call_lost()
