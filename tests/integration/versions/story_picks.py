"""Which silo a pick gives to a call."""

from imports import until
from stage import ROLLED_BACK, Story

# The caller pauses for 100 ms after each call, and a lease has 15 s.
CALLS_IN_A_LEASE = 150


class Main(Story):
    def test_equal_silos_share_the_actors(self):
        self.begin("strict")
        silos = self.start_orders("1.0.0", 1, 2, 3)
        billing = self.start_caller("billing", "Order", "1.0.0", every_ms=None)

        billing.next_answers(600)
        for silo in silos:
            self.assertGreater(billing.served_by(silo.name), 100, silo.name)
        self.assert_no_call_lost()

    def test_a_build_with_a_wrong_address_is_rolled_back_and_loses_no_call(self):
        self.begin("backward")
        self.release_first("orders")
        self.start_caller("billing", "Order", "1.0.0")

        self.options["address"] = "127.0.0.2"
        self.assertIn("at 127.0.0.2 port", self.release("orders", "1.1.0", code=ROLLED_BACK))
        self.assert_no_call_lost()


class MainOnRedis(Main):
    on_redis = True


class Others(Story):
    def release_without_actor_ids(self, every_ms, calls):
        self.begin("backward", steps="50%:1s:approval,100%:5s")
        self.release_first("orders")
        billing = self.start_caller("billing", "Order", "1.0.0", every_ms, without_id=True)

        release = self.begin_release("orders", "1.1.0")
        until(lambda: billing.served_by("orders-1.1.0") >= calls, what="the share of the new build")
        self.qvtctl("rollout", "approve", "orders")
        release.end(0)
        self.assert_no_call_lost()

    def test_picks_without_an_actor_id_follow_the_shares(self):
        self.release_without_actor_ids(every_ms=100, calls=10)

    def test_many_picks_without_an_actor_id_leave_no_build_silent(self):
        """The guard calls a build silent only if it expected 200 calls in one step."""
        self.release_without_actor_ids(every_ms=20, calls=300)

    def begin_unreachable_release(self, **options):
        self.begin("backward", **options)
        self.release_first("orders")
        billing = self.start_caller("billing", "Order", "1.0.0")
        self.options["address"] = "127.0.0.2"
        return billing, self.begin_release("orders", "1.1.0")

    def test_a_build_with_homes_and_a_wrong_address_is_rolled_back(self):
        billing, release = self.begin_unreachable_release(steps="25%:20s,100%:5s", homes=True)
        self.assertIn("callers get no answer", release.end(ROLLED_BACK))
        self.assert_served_by(billing, "orders-1.0.0")

    def test_a_restart_of_the_tracker_lets_no_unreachable_build_pass(self):
        _, release = self.begin_unreachable_release()
        until(lambda: "callers get no answer" in release.output, what="a complaint")

        self.tracker.restart(crash=True, same_ports=True)
        release.end(ROLLED_BACK)
        self.assert_no_call_lost()

    def calls_lost_to_a_killed_silo(self, **options):
        self.begin("strict")
        victim = self.start_orders("1.0.0", 1, 2, 3)[0]
        billing = self.start_caller("billing", "Order", "1.0.0", **options)
        until(lambda: billing.served_by(victim.name), what="a call of the silo")

        victim.kill()
        until(lambda: self.get(f"silos/{victim.name}")["silo"]["status"] == "SILO_STATUS_DEAD", what="the end of the lease")
        self.assert_served_by(billing, "orders-1.0.0")
        return len(billing.lost())

    def test_a_caller_that_notes_silence_and_retries_loses_at_most_the_open_call(self):
        self.assertLessEqual(self.calls_lost_to_a_killed_silo(), 1)

    def test_a_caller_that_notes_silence_loses_only_single_calls(self):
        self.assertLessEqual(self.calls_lost_to_a_killed_silo(without_retry=True), 3)

    def test_any_caller_loses_calls_for_at_most_a_lease(self):
        self.assertLessEqual(self.calls_lost_to_a_killed_silo(without_retry=True, without_silence=True), CALLS_IN_A_LEASE)
