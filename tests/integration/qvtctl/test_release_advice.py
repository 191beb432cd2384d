#!/usr/bin/python3
"""`qvtctl release` says only what applies. The silos are plain registrations. tests/docker/silos_soak.py has real ones."""

from imports import harness
from manual import Reader


class Case(Reader):
    tracker_flags = ""

    def setUp(self):
        super().setUp()
        self.succeed(f"qvtd --store sqlite:qvt.db --cache-ttl 100ms {self.tracker_flags} 2>qvtd.log &")
        self.repeat_until("qvtctl policy set shop --steps 50%:100ms,100%:100ms")

    def registration(self, build, numbers, actor_type):
        return "; ".join(f"QVT_BUILD={build} qvtctl silo register {build}-{number} --address {build}:{number} --ttl 5m "
                         f"--service shop --type {actor_type} >/dev/null" for number in numbers)

    def release(self, build, numbers=(1,), actor_type="Order=1.0", flags="--keep"):
        start = self.registration(build, numbers, actor_type) or "true"
        return self.succeed(f"qvtctl release shop {build} --start '{start}' --stop true {flags}")


class Advice(Case):
    def test_a_web_service_hears_of_the_trial(self):
        self.assertIn("--try URL", self.release("a", actor_type="shop"))

    def test_actors_do_not_hear_of_the_trial(self):
        self.assertNotIn("--try", self.release("a"))
        self.succeed("qvtctl policy set shop --steps 0%:approval,100%")
        self.release("b", flags="&>b.log &")
        self.repeat_until("cat b.log", "; the build stays at 0 %")

    def test_a_repeated_release_names_a_drained_silo(self):
        self.release("a")
        self.assertRegex(self.release("b"), "(?s)COMPLETED.*requireComparison")
        self.succeed(self.registration("b", [2], "Order=1.0"))
        self.succeed("qvtctl silo drain b-2")

        self.assertRegex(self.release("b"), "silo b-2 is drained.*`qvtctl drain cancel b-2`")

    def test_a_retry_still_has_the_word_that_scripts_search_for(self):
        self.release("a")
        self.release("b")
        self.assertIn("COMPLETED", self.release("b"))

    def test_the_mode_is_advised_only_if_it_would_free_the_build(self):
        self.release("a")
        self.succeed("qvtctl find Order --version 1.0 --caller billing")
        self.assertIn("--mode backward", self.release("b", actor_type="Order=1.1", flags=""))

        self.succeed("qvtctl find Order --version 1.0 --mode strict --caller billing")
        self.succeed("qvtctl policy set --mode backward")
        output = self.release("b", flags="")
        self.assertIn("build a keeps running", output)
        self.assertNotIn("--mode", output)

    def test_a_wait_after_a_scale_in_says_that_it_ends_and_a_skipped_rollout_names_no_step(self):
        self.release("a", range(1, 5))
        self.succeed("qvtctl silo unregister a-3; qvtctl silo unregister a-4")
        self.succeed(self.registration("b", [1], "Order=1.0"))
        self.assertNotIn("by itself", self.succeed("qvtctl rollout status shop"))

        self.succeed(self.registration("b", [2], "Order=1.0"))
        self.succeed("qvtctl rollout skip shop b --why hurry")
        self.repeat_until("qvtctl rollout status shop", "ends by itself after about 120 s")
        self.succeed("qvtctl rollout wait shop b &>wait.log &")
        self.repeat_until("cat wait.log", "ends by itself")
        self.assertRegex(self.succeed("cat wait.log"),
                         r"rollout \d+: waits for silos: .*the rollout needs 4; start 2 more, or do nothing")


class SlowStarts(Case):
    tracker_flags = "--build-gone-after 20s"

    def test_a_slow_build_gets_one_warning_with_its_log_and_is_released(self):
        self.release("a")
        self.succeed("qvtctl release shop b --start true --stop true --logs 'echo warming up' --keep &>b.log & job=$!")
        self.succeed("sleep 10")
        self.repeat_until("cat b.log", "| warming up")

        self.succeed(self.registration("b", [1], "Order=1.0"))
        self.assertEqual(1, self.succeed("wait $job && cat b.log").count("QVT_ENDPOINTS"))

    def test_the_wait_after_a_scale_in_ends_by_itself(self):
        self.release("a", range(1, 5))
        self.succeed("qvtctl silo unregister a-3; qvtctl silo unregister a-4")
        self.assertRegex(self.release("b", (1, 2)), "(?s)ends by itself after about 20 s.*COMPLETED")


if __name__ == "__main__":
    harness.main()
