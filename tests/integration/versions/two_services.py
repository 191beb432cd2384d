"""Two services, of which one calls the other, and the orders in which they can be released."""

from stage import ROLLED_BACK, Story

# The library reports its finds every 10 s, so the tracker needs such steps to see a wrong order.
LONG_STEPS = "25%:10s,100%:10s"


class TwoServices(Story):
    def start_both(self, mode, every_ms=100, **settings):
        self.begin(mode, **settings)
        self.release_first("orders", "front")
        self.user = self.start_caller("user", "Front", every_ms=every_ms)
        self.until_asked("Order", "1.0.0", "front-1.0.0")

    def release_in_order_under_strict(self, **settings):
        self.start_both("strict", **settings)
        self.assert_kept(self.release("orders", "1.1.0"), "orders-1.0.0", "front-1.0.0")
        self.release("front", "1.1.0")
        self.release("orders", "1.1.0")
        self.assert_upgraded()

    def release_in_order_under_backward(self, **settings):
        self.start_both("backward", **settings)
        self.release("orders", "1.1.0")
        self.release("front", "1.1.0")
        self.assert_upgraded()

    def assert_upgraded(self):
        self.assert_stopped("orders-1.0.0", "front-1.0.0")
        self.assert_no_call_lost()
        self.assert_served_by(self.user, "front-1.1.0", "orders-1.1.0")

    def release_in_the_wrong_order(self, mode, **settings):
        """The first calls of the new build are lost, because nobody knows beforehand what it asks for."""
        self.start_both(mode, steps=LONG_STEPS, **settings)
        self.assertRegex(self.release("front", "1.1.0", code=ROLLED_BACK), r"Order\b.*1\.1\.0")
        self.assert_stopped("front-1.1.0")
        self.assert_served_by(self.user, "front-1.0.0", "orders-1.0.0")
