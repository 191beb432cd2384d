"""Something other than `qvtctl release` replaces three silos one by one: a script, or a Deployment of Kubernetes."""

from imports import until
from programs import RELEASE_PATIENCE_S
from stage import BLOCKED, Story

NUMBERS = (1, 2, 3)


class Deployment(Story):
    """It starts a new silo, and removes an old one as soon as the new one is ready."""

    def start_old_silos(self, mode, wanted, **settings):
        self.begin(mode, **settings)
        self.start_orders("1.0.0", *NUMBERS, in_service=True)
        self.start_caller("billing", "Order", wanted)

    def is_ready(self, number):
        done = self.run_qvtctl("silo", "ready", f"orders-1.1.0-{number}")
        self.assertIn(done.returncode, (0, 1), done.stdout)
        return done.returncode == 0

    def replace(self, *numbers):
        for number in numbers:
            self.start_orders("1.1.0", number, in_service=True)
            until(lambda: self.is_ready(number), RELEASE_PATIENCE_S, f"the readiness of silo {number}")

            old = self.silos[f"orders-1.0.0-{number}"]
            self.qvtctl("silo", "drain", old.name)
            until(lambda: self.get(f"silos/{old.name}/drain").get("drain", {}).get("phase") == "DRAIN_PHASE_EMPTY")
            old.stop()

    def assert_held(self, *numbers):
        """The silos are not ready even after the rollout, when only the caller's need can hold them."""
        self.start_orders("1.1.0", *numbers, in_service=True)
        until(lambda: self.rollout_state("orders") == "COMPLETED", RELEASE_PATIENCE_S, "the end of the rollout")
        self.assert_no_call_lost()
        self.assertEqual([], [number for number in numbers if self.is_ready(number)])
        self.assertIn("billing", self.qvtctl("services", "orders"))

    def hold_new_silos(self, **settings):
        """Two of the three old silos stay, because one would carry more than twice its usual load."""
        self.start_old_silos("strict", "1.0.0", **settings)
        self.replace(1)
        self.assert_held(2)

        self.set_mode("backward")
        self.replace(2, 3)
        self.assert_no_call_lost()


class Main(Deployment):
    def test_readiness_holds_new_silos_while_the_old_build_is_needed(self):
        self.hold_new_silos()


class MainOnRedis(Main):
    on_redis = True


class Others(Deployment):
    def test_readiness_holds_new_silos_although_no_silo_counts_calls(self):
        self.hold_new_silos(uncounted=True)

    def test_readiness_holds_all_new_silos_with_keep_current(self):
        self.start_old_silos("strict", "1.0.0", policy=["--keep-current"], uncounted=True)
        self.assert_held(*NUMBERS)

    def test_readiness_holds_no_silo_if_the_new_build_serves_the_caller(self):
        self.start_old_silos("backward", "1.0.0")
        self.replace(*NUMBERS)
        self.assert_no_call_lost()

    def test_readiness_holds_no_silo_for_the_calls_of_the_old_silos_themselves(self):
        self.start_old_silos("strict", None, calls="Order")
        self.until_asked("Order", "1.0.0", "orders-1.0.0")
        self.replace(*NUMBERS)
        self.assert_no_call_lost()


class WithoutService(Story):
    def start_old_silos(self, mode, **orders):
        self.begin(mode, **orders)
        silos = self.start_orders("1.0.0", *NUMBERS)
        self.start_caller("billing", "Order", "1.0.0")
        return zip(NUMBERS, silos)

    def restart_each_silo(self, **orders):
        for number, silo in self.start_old_silos("strict", **orders):
            silo.stop()
            self.start_orders("1.0.0", number)
            self.assert_no_call_lost()

    def test_a_rolling_restart_loses_no_call(self):
        self.restart_each_silo()

    def test_a_rolling_restart_of_homes_loses_no_call(self):
        self.restart_each_silo(homes=True)

    def upgrade_with_the_stop_check(self, mode):
        """Returns the old silos that remain. The tracker cannot refuse a signal, so the script asks before each one."""
        for number, silo in self.start_old_silos(mode):
            self.start_orders("1.1.0", number)
            if self.run_qvtctl("silo", "can-stop", silo.name).returncode != BLOCKED:
                silo.stop()
            self.assert_no_call_lost()
        return [silo.name for silo in self.silos_of("orders-1.0.0") if silo.runs()]

    def test_the_stop_check_blocks_the_last_silo_that_a_caller_can_get(self):
        self.assertEqual(["orders-1.0.0-3"], self.upgrade_with_the_stop_check("strict"))

    def test_the_stop_check_blocks_no_silo_if_the_new_version_serves_the_caller(self):
        self.assertEqual([], self.upgrade_with_the_stop_check("backward"))
