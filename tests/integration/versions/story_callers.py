"""Who counts as a caller of a build, and for how long."""

from imports import until
from stage import BLOCKED, Story


class Main(Story):
    def test_a_release_keeps_a_needed_build_and_a_later_run_stops_it(self):
        self.begin("strict")
        self.release_first("orders")
        billing = self.start_caller("billing", "Order", "1.0.0")

        self.assert_kept(self.release("orders", "1.1.0"), "orders-1.0.0", "billing")
        self.assert_served_by(billing, "orders-1.0.0")
        self.assertIn("billing", self.qvtctl("services", "orders"))

        self.set_mode("backward")
        self.release("orders", "1.1.0")
        self.assert_stopped("orders-1.0.0")
        self.assert_no_call_lost()

    def test_a_quiet_caller_keeps_its_build_through_a_restart_of_its_tracker(self):
        self.begin("strict")
        self.release_first("orders")
        self.release("orders", "1.1.0", "--keep")
        self.start_caller("billing", "Order", "1.0.0", every_ms=None)

        self.tracker.restart(same_ports=True)
        self.assert_kept(self.release("orders", "1.1.0"), "orders-1.0.0", "billing")
        self.assert_no_call_lost()


class MainOnRedis(Main):
    on_redis = True


class Nightly(Story):
    def test_a_running_caller_keeps_its_build_after_ten_minutes_without_a_call(self):
        self.begin("strict")
        self.release_first("orders")
        self.start_caller("billing", "Order", "1.0.0", every_ms=None)
        until(lambda: not self.recent_callers("Order", "1.0.0"), 15 * 60, "ten minutes without a find")

        self.assert_kept(self.release("orders", "1.1.0"), "orders-1.0.0", "billing")
        self.assert_no_call_lost()


class Others(Story):
    def release_beside_a_quiet_caller(self, mode):
        self.begin(mode)
        self.release_first("orders")
        self.start_caller("billing", "Order", "1.0.0", every_ms=None)
        return self.release("orders", "1.1.0")

    def test_a_quiet_caller_keeps_the_only_build_that_serves_it(self):
        self.assert_kept(self.release_beside_a_quiet_caller("strict"), "orders-1.0.0", "billing")
        self.assert_no_call_lost()

    def test_a_quiet_caller_keeps_no_build_if_the_new_one_serves_it(self):
        self.release_beside_a_quiet_caller("backward")
        self.assert_stopped("orders-1.0.0")
        self.assert_no_call_lost()

    def test_force_stops_a_needed_build(self):
        self.assert_kept(self.release_beside_a_quiet_caller("strict"), "orders-1.0.0", "billing")
        self.release("orders", "1.1.0", "--force")
        self.assert_stopped("orders-1.0.0")

    def test_a_caller_that_has_ended_holds_no_rollout(self):
        self.begin("strict")
        self.release_first("orders")
        user = self.start_caller("user", "Order")
        self.start_caller("billing", "Order", "1.0.0").stop()

        self.release("orders", "1.1.0", "--keep")
        self.assert_served_by(user, "orders-1.1.0")
        self.assert_no_call_lost()

    def release_after_a_look(self, **orders):
        self.begin("strict", **orders)
        self.release_first("orders")
        self.start_caller("user", "Order")
        self.assertIn("orders-1.0.0", self.qvtctl("find", "Order", "--version", "1.0.0"))

        self.release("orders", "1.1.0", "--keep")
        self.qvtctl("silo", "can-stop", "orders-1.0.0-1", "orders-1.0.0-2", code=BLOCKED)
        self.release("orders", "1.1.0")
        self.assert_stopped("orders-1.0.0")
        self.assert_no_call_lost()

    def test_the_look_of_a_person_keeps_no_build(self):
        self.release_after_a_look()

    def test_the_look_of_a_person_freezes_no_rollout_of_homes(self):
        self.release_after_a_look(homes=True)

    def test_a_release_outlasts_a_restart_of_the_tracker_during_a_step(self):
        self.begin("backward", steps="25%:1s:approval,100%:5s")
        self.release_first("orders")
        billing = self.start_caller("billing", "Order", "1.0.0")
        release = self.begin_release("orders", "1.1.0")
        until(lambda: billing.served_by("orders-1.1.0"), what="a call of the new build")

        self.tracker.restart(same_ports=True)
        self.qvtctl("rollout", "approve", "orders")
        release.end(0)
        self.assert_stopped("orders-1.0.0")
        self.assert_no_call_lost()
