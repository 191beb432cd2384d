"""Users call `front`, and `front` calls `orders`. Both services go from 1.0 to 1.1."""

from stage import ROLLED_BACK
from two_services import TwoServices


class Main(TwoServices):
    def test_orders_keeps_its_old_build_until_front_has_moved_on(self):
        self.release_in_order_under_strict()

    def test_the_old_builds_of_two_services_do_not_keep_each_other(self):
        self.start_both("strict", calls="Front")
        other_user = self.start_caller("other-user", "Order")
        self.until_asked("Front", "1.0.0", "orders-1.0.0")

        # Each new build needs the other one. So no user may call until both are there.
        self.user.stop()
        other_user.stop()
        self.release("orders", "1.1.0", "--keep")
        self.release("front", "1.1.0", "--keep")
        self.user = self.start_caller("next-user", "Front")
        self.start_caller("next-other-user", "Order")

        self.release("orders", "1.1.0")
        self.release("front", "1.1.0")
        self.assert_upgraded()

    def test_a_build_that_finds_no_version_is_rolled_back_although_it_counts_no_calls(self):
        self.release_in_the_wrong_order("backward", uncounted=True)


class MainOnRedis(Main):
    on_redis = True


class Others(TwoServices):
    def test_orders_keeps_its_old_build_for_a_front_that_counts_no_calls(self):
        self.release_in_order_under_strict(uncounted=True)

    def test_a_busy_front_does_not_make_the_new_orders_wait_as_silent(self):
        """The guard calls a build silent only if it expected 200 calls in one step."""
        self.release_in_order_under_strict(every_ms=20, steps="50%:40s,100%:10s")

    def test_each_release_stops_its_old_build_under_backward(self):
        self.release_in_order_under_backward()

    def test_each_release_stops_its_old_build_under_backward_if_orders_has_homes(self):
        self.release_in_order_under_backward(homes=True)

    def test_users_return_to_the_old_builds_if_only_the_new_front_meets_a_bad_orders(self):
        self.start_both("strict")
        self.fault_file("orders", "1.1.0").touch()
        self.release("orders", "1.1.0", "--keep")

        # The step must last until the guard has seen enough calls, however slow the machine is.
        self.qvtctl("policy", "set", "front", "--steps=50%:approval,100%")
        self.release("front", "1.1.0", code=ROLLED_BACK)
        self.assert_no_call_lost()
        self.assert_served_by(self.user, "front-1.0.0", "orders-1.0.0")

    def test_the_rollback_of_the_wrong_order_names_the_version_under_strict(self):
        self.release_in_the_wrong_order("strict")

    def test_the_rollback_of_the_wrong_order_names_the_version_under_backward(self):
        self.release_in_the_wrong_order("backward")
