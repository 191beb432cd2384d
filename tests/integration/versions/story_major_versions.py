"""Version 2.0 breaks the callers of 1.0, so both versions must run side by side."""

from stage import Story


class Others(Story):
    def start_first_line(self):
        self.begin("backward")
        self.release_first("orders")
        self.start_caller("billing", "Order", "1.0.0")

    def add_second_line(self, *flags):
        """Its caller starts during the rollout. Returns the output of the release."""
        release = self.begin_release("orders", "2.0.0", *flags)
        self.until_serving("orders-2.0.0")
        self.start_caller("shipping", "Order", "2.0.0")
        return release.end(0)

    def test_a_major_release_keeps_the_build_for_the_old_callers(self):
        self.start_first_line()
        self.assert_kept(self.add_second_line(), "orders-1.0.0", "billing")
        self.assert_no_call_lost()

    def test_a_fix_of_the_new_line_keeps_the_old_line(self):
        self.start_first_line()
        self.add_second_line("--keep")
        self.assert_kept(self.release("orders", "2.0.1", "--keep"), "orders-1.0.0", "billing")
        self.assert_no_call_lost()

    def test_a_fix_of_the_old_line_keeps_the_new_line(self):
        self.start_first_line()
        self.add_second_line("--keep")
        self.assert_kept(self.release("orders", "1.0.1"), "orders-2.0.0", "shipping")
        self.assert_stopped("orders-1.0.0")
        self.assert_no_call_lost()

    def test_a_service_for_each_line_gets_its_own_fixes(self):
        self.start_first_line()
        self.release("orders2", "2.0.0")
        self.start_caller("shipping", "Order", "2.0.0")

        self.release("orders", "1.0.1")
        self.release("orders2", "2.0.1")
        self.assert_stopped("orders-1.0.0", "orders2-2.0.0")
        self.assert_no_call_lost()
