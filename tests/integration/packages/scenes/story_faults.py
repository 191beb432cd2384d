"""Silos and the tracker fail. One front is in Python, and one in Node."""

import os
import signal

import servers
from imports import haproxy, harness
from stage import VERDICT_S, Stage


class TwoFronts(Stage):
    orders_server = servers.EXPRESS

    def start_with_silos(self, *silo_ids):
        """Without the wrapper, the workers of gunicorn share the `qvtctl route local` of their parent."""
        self.start_tracker()
        self.start_front("python", servers.PRELOADED_GUNICORN, is_wrapped=False)
        self.start_shop(*silo_ids, name="node", server=servers.EXPRESS)


class FailingSilos(TwoFronts):
    timeout_s = 10

    def test_only_the_calls_to_a_paused_silo_are_lost_and_none_runs_twice(self):
        self.start_with_silos("old-1", "old-2")
        program = int(next(run.pid for run in self.entries("ran") if run.silo == "old-2"))

        os.kill(program, signal.SIGSTOP)
        self.expect_answers_from("old-1")
        os.kill(program, signal.SIGCONT)
        self.expect_answers_from("old-1", "old-2")

        # The silo has run these calls after the fronts gave up, so a second attempt would have run them twice.
        losses = set(self.count_losses())
        self.assertIn(("unanswered", "old-2"), losses)
        self.assertLessEqual(losses, {("unanswered", "old-2"), ("unanswered", None)})


class Outages(TwoFronts):
    def test_a_killed_silo_and_a_lost_store_cost_no_later_call(self):
        self.start_with_silos("old-1", "old-2", "old-3")
        self.stop_calls()
        self.server.kill()
        self.kill_silo("old-3")

        self.start_calls()
        self.expect_answers_from("old-1", "old-2")

        self.server.restart(same_ports=True)
        self.start_orders("old-4")
        self.expect_answers_from("old-1", "old-2", "old-4")
        self.expect_no_loss()

    def kill_silo(self, silo_id):
        self.kill(silo_id)
        harness.until(lambda: not haproxy.is_open(self.ports[silo_id]), what="the end of the program")

    def test_the_status_names_a_silo_that_callers_cannot_reach(self):
        def failing_silos():
            problems = self.read("/v1/status").get("problems", [])
            return [problem["siloIds"] for problem in problems if problem["kind"].endswith("SILO_FAILS")]

        self.start_with_silos("old-1", "old-2")
        self.start_unreachable_orders("old-3")

        self.assertEqual([["old-3"]], harness.until(failing_silos, VERDICT_S, "a failing silo in the status"))
        self.expect_no_loss()
