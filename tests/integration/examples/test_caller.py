#!/usr/bin/python3
"""The caller and the silo of examples/orders, as docs/actors/caller.md builds and starts them."""

from pathlib import Path

from imports import harness
from manual import Reader, block, read, section

PAGE = read("actors/caller.md")
SCREEN_LINES = 40


class Text(harness.TestCase):
    def test_the_page_shows_the_function_of_the_example_on_one_screen(self):
        shown = block(PAGE, "c", "call_order")
        self.assertIn(shown, (harness.ROOT / "examples/orders/caller.c").read_text())
        self.assertLessEqual(len(shown.splitlines()), SCREEN_LINES)

    def test_the_page_shows_the_first_find_of_the_example_silo(self):
        self.assertIn(block(PAGE, "c", "find_called_type"), (harness.ROOT / "examples/silo/silo.c").read_text())


class UnderLoad(Reader):
    def setUp(self):
        super().setUp()
        self.link_repository()
        self.succeed("export QVT_CACHE_TTL=1s")
        self.follow(section(PAGE, "1. Build both versions").partition("### 3.")[0])

    def calls(self):
        return Path(self.folder, "build/calls.log").read_text().split("\n")[:-1]

    def lost(self):
        return [call for call in self.calls() if "served by" not in call]

    def await_calls_of(self, version, numbers=(1, 2, 3)):
        first = len(self.calls())
        silos = {f"orders-{version}-{number}" for number in numbers}
        self.wait_until(lambda: silos <= {call.split()[-1] for call in self.calls()[first:]}, f"calls of {silos}")

    def test_no_call_is_lost_in_a_release_a_rollback_and_a_loss_of_data(self):
        self.await_calls_of("1.0.0")
        self.follow(section(PAGE, "3. Release 1.1"))
        self.await_calls_of("1.1.0")

        self.succeed("qvtctl rollout rollback orders --version 1.1.0 && release 1.0.0")
        self.await_calls_of("1.0.0")

        self.succeed("kill -9 %1; wait %1; qvtd --store memory 2>build/qvtd.log &")
        self.repeat_until("qvtctl silo list --status active -o name | wc -l", "3")
        self.await_calls_of("1.0.0")
        self.assertEqual([], self.lost())

    def test_the_default_mode_keeps_the_silos_of_the_old_caller(self):
        self.succeed("qvtctl policy set --steps 100%:5s")
        output = self.succeed("release 1.1.0")
        self.assertEqual(1, output.count("build 1.0.0 will stay after the rollout, because checkout"), output)
        self.assertRegex(output, "build 1.0.0 keeps running .* checkout")
        self.assertIn("untested", output)
        self.await_calls_of("1.0.0")

        self.succeed("kill %2; wait %2; build/caller-1.1.0 >>build/calls.log &")
        self.assertIn("stopping build 1.0.0", self.succeed("release 1.1.0 --force"))
        self.await_calls_of("1.1.0")
        self.assertEqual([], self.lost())

    def test_a_copy_of_the_silo_reports_a_call_that_hangs(self):
        edits = "s/has_failed = false/has_failed = sleep(3600)/; s/life.silo = &who;/& who.hang_ms = 1000;/"
        self.succeed("mkdir -p copy/examples/orders && cp examples/orders/*.[ch] copy/examples/orders")
        self.succeed(f"sed -i '{edits}' copy/examples/orders/silo.c")
        self.succeed('ln -s "$PWD"/{build,client,common} copy && (cd copy && compile silo 1.1.0)')

        self.succeed("qvtctl policy set --mode backward --steps 50%:1h,100%:5s")
        self.succeed("QVT_SERVICE=orders QVT_BUILD=1.1.0 sh build/start.sh")
        self.repeat_until("curl -s localhost:7080/metrics | grep -c '^qvt_actor_failed_calls_total.* [1-9]'", "1")
        self.succeed("kill -9 $(cat build/1.1.0.pids)")

    def test_a_killed_silo_costs_at_most_the_call_that_it_had(self):
        self.await_calls_of("1.0.0")
        self.succeed("kill -9 $(head -1 build/1.0.0.pids)")
        first = len(self.calls())
        self.wait_until(lambda: len(self.calls()) > first + 100, "100 more calls")
        self.assertLessEqual(len(self.lost()), 1)


if __name__ == "__main__":
    harness.main()
