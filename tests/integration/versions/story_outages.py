"""Ordinary commands that would make all calls fail, if the tracker knew only the callers that are busy now."""

from imports import until
from stage import BLOCKED, REFUSED, ROLLED_BACK
from two_services import TwoServices

MISSING_ORDERS = 'for "Order" 1.0.0, which no silo can serve'


class Others(TwoServices):
    def test_a_revert_is_refused_until_the_version_that_it_calls_runs_again(self):
        self.release_in_order_under_strict()
        self.tracker.restart(same_ports=True)
        self.assertIn(f"build 1.0.0 asks {MISSING_ORDERS}", self.release("front", "1.0.0", code=REFUSED))
        self.assert_upgraded()

        for service in ("orders", "front", "orders"):
            self.release(service, "1.0.0")
        self.assert_stopped("front-1.1.0", "orders-1.1.0")
        self.assert_no_call_lost()

    def test_a_rollback_to_a_stranded_build_needs_a_yes_and_the_working_build_stays(self):
        self.release_in_order_under_strict()
        self.assertIn(MISSING_ORDERS, self.qvtctl("rollout", "rollback", "front", "--version=1.1.0", code=REFUSED))
        for flags in (["--dry-run"], ["--yes"]):
            self.assertRegex(self.qvtctl("rollout", "rollback", "front", "--version=1.1.0", *flags),
                             f"warning: .*{MISSING_ORDERS}")
        self.release("front", "1.0.0", code=REFUSED)
        self.assert_running("front-1.1.0")

        self.release("orders", "1.0.0")
        self.release("front", "1.0.0")
        self.assert_stopped("front-1.1.0")
        self.assert_served_by(self.user, "front-1.0.0", "orders-1.0.0")

    def test_a_release_keeps_the_version_that_a_standby_calls(self):
        self.start_both("strict")
        self.release("orders", "1.1.0")
        self.release("front", "1.1.0", "--keep")
        self.assert_kept(self.release("orders", "1.1.0"), "orders-1.0.0", "front-1.0.0")
        self.qvtctl("silo", "can-stop", "orders-1.0.0-1", "orders-1.0.0-2", code=BLOCKED)

        self.qvtctl("rollout", "rollback", "front")
        self.assert_no_call_lost()
        self.assert_served_by(self.user, "front-1.0.0", "orders-1.0.0")

    def give_an_untested_build_its_callers(self):
        self.start_both("strict")
        self.assertIn("untested", self.release("orders", "1.1.0"))
        self.set_mode("backward")

    def test_a_broken_untested_build_is_rolled_back_when_a_mode_gives_it_callers(self):
        self.fault_file("orders", "1.1.0").touch()
        self.give_an_untested_build_its_callers()

        self.release("orders", "1.1.0", code=ROLLED_BACK)
        self.assert_stopped("orders-1.1.0")
        self.assert_no_call_lost()
        self.assert_served_by(self.user, "front-1.0.0", "orders-1.0.0")

    def test_a_good_untested_build_passes_its_steps_when_a_mode_gives_it_callers(self):
        self.give_an_untested_build_its_callers()

        self.assertIn("has passed with", self.release("orders", "1.1.0"))
        self.assert_stopped("orders-1.0.0")
        self.assert_no_call_lost()

    def test_the_advice_ends_the_outage_after_a_rollback_to_an_untested_build_that_misses_a_version(self):
        self.begin("strict")
        self.release_first("orders", "front")
        user = self.start_caller("user", "Front", "1.0.0")
        self.until_asked("Order", "1.0.0", "front-1.0.0")

        for version in ("2.0.0", "2.1.0"):
            for service in ("orders", "front"):
                self.assertIn("untested", self.release(service, version))
        self.assert_stopped("front-2.0.0", "orders-2.0.0")

        self.qvtctl("policy", "set", "Front", "--mode", "minor")
        billing = self.start_caller("billing", "Front", "2.1.0")
        self.qvtctl("rollout", "rollback", "front", "--version=2.1.0", "--yes")
        self.start_build("front", "2.0.0")
        until(lambda: self.get("actor-types/front/rollout")["rollout"]["targetVersion"] == "2.0.0", what="the repeated rollout")

        output = self.release("front", "2.0.0", code=ROLLED_BACK)
        self.assertRegex(output, '"Order" 2.0.0, which no silo can serve; when one can, `qvtctl rollout start front 2.0.0')
        self.assert_running("front-2.1.0")

        self.release("orders", "2.0.0")
        self.qvtctl("rollout", "start", "front", "2.0.0")
        self.release("front", "2.0.0")
        self.assert_served_by(billing, "front-2.0.0", "orders-2.0.0")
        self.assertEqual([], user.lost())


class OthersOnRedis(Others):
    on_redis = True
