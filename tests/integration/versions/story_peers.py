"""The silos of one service call each other, and each asks for its own version."""

from stage import FROZEN, Story


class Peers(Story):
    def start_peers(self, mode, **orders):
        self.begin(mode, calls="Order", **orders)
        self.release_first("orders")
        self.start_caller("user", "Order")
        self.until_asked("Order", "1.0.0", "orders-1.0.0")

    def replace_peers(self):
        self.release("orders", "1.1.0")
        self.assert_stopped("orders-1.0.0")
        self.assert_no_call_lost()

    def follow_the_advice_for_homes(self, mode):
        self.start_peers(mode, homes=True)
        output = self.release("orders", "1.1.0", code=FROZEN)
        self.assertRegex(output, "(?i)minor")
        self.assertNotIn("rollout resume", output)
        self.assert_served_by(self.callers[0], "orders-1.0.0", "orders-1.0.0")

        self.qvtctl("policy", "set", "Order", "--mode", "minor")
        self.replace_peers()


class Main(Peers):
    def test_homes_that_call_each_other_freeze_under_backward_and_go_on_under_minor(self):
        self.follow_the_advice_for_homes("backward")


class MainOnRedis(Main):
    on_redis = True


class Others(Peers):
    def test_homes_that_call_each_other_freeze_under_strict_and_go_on_under_minor(self):
        self.follow_the_advice_for_homes("strict")

    def test_homes_that_call_each_other_lose_no_call_under_minor(self):
        self.start_peers("minor", homes=True)
        self.replace_peers()

    def test_old_silos_do_not_keep_their_own_build_under_strict(self):
        self.start_peers("strict")
        self.replace_peers()

    def test_old_silos_do_not_keep_their_own_build_under_backward(self):
        self.start_peers("backward")
        self.replace_peers()

    def test_timers_of_old_silos_do_not_keep_their_build_under_strict(self):
        self.start_peers("strict", every_ms=100)
        self.replace_peers()

    def test_timers_of_old_silos_do_not_keep_their_build_under_backward(self):
        self.start_peers("backward", every_ms=100)
        self.replace_peers()
