"""What a Service asks for chooses its silos, and keeps their build running."""

from pathlib import Path

import servers
from imports import harness
from stage import BACKWARD, Stage

STRICT = {"version": "1.0.0", "mode": "strict"}


class Needs(Stage):
    orders_server = servers.EXPRESS

    def setUp(self):
        super().setUp()
        self.start_tracker()

    def start_fronts(self, need):
        return [self.start_front("python", servers.PRELOADED_GUNICORN, need), self.start_front("node", servers.EXPRESS, need)]

    def test_the_mode_of_a_service_overrides_the_policy(self):
        self.start_orders("new-1")
        self.start_fronts(BACKWARD)
        without_mode = self.start_front(server=servers.EXPRESS, need={"version": "1.0.0"})
        self.wait_for_silos("new-1")
        self.wait_for_ports()
        harness.until(lambda: "NO_COMPATIBLE_VERSION" in without_mode.call().error, what="an error that names the reason")

        self.ctl("policy", "update", "--mode=minor")
        harness.until(lambda: without_mode.call().silo == "new-1", what="an answer in the mode of the policy")

        self.ctl("policy", "update", "--mode=strict", "--yes")
        harness.until(lambda: without_mode.call().error, what="the end of these answers")
        self.assertEqual(["new-1", "new-1"], [visitors.call().silo for visitors in self.all_visitors[:2]])

    def test_a_service_asks_for_labels_and_prefers_a_zone(self):
        self.start_orders("old-near", "--zone=west", "--label=gpu=yes", "--label=tier=gold")
        self.start_orders("old-far", "--zone=east", "--label=gpu=yes", "--label=tier=gold")
        self.start_orders("old-plain", "--zone=west", "--label=tier=gold")
        self.start_orders("old-silver", "--zone=west", "--label=gpu=yes", "--label=tier=silver")
        self.start_fronts(BACKWARD | {"labels": {"gpu": None, "tier": "gold"}, "zone": "west"})
        self.wait_for_silos("old-near", "old-far", "old-plain", "old-silver")
        self.start_calls()
        self.expect_answers_from("old-near")

        self.drain("old-near")
        self.expect_answers_from("old-far")
        self.expect_no_loss()
        self.assertEqual({"old-near", "old-far"}, {call.silo for call in self.calls()})

    def test_a_release_does_not_stop_the_build_that_an_idle_service_needs(self):
        """A new tracker keeps every build for 30 s. The release waits until that time is over."""
        self.set_steps("100%:1s")
        self.start_orders("old-1")
        self.start_front("python", servers.PRELOADED_GUNICORN, STRICT)
        self.start_front("node", servers.EXPRESS, STRICT)
        self.wait_for_silos("old-1", "python", "node")
        self.start_orders("new-1")

        self.assertEqual("", self.release_and_read_stopped_build())
        callers = self.read("/v1/services")["needs"][0]["callers"]
        self.assertEqual(["node", "python"], sorted(caller["name"] for caller in callers))
        self.assertEqual([], self.entries("sent"))
        self.assertEqual(["old-1", "old-1"], [visitors.call().silo for visitors in self.all_visitors])

        self.drain("python")
        self.drain("node")
        self.assertEqual("old", self.release_and_read_stopped_build())

    def release_and_read_stopped_build(self):
        stopped = Path(self.folder, "stopped")
        stopped.touch()
        print(self.ctl("release", "orders", "new", "--start=true", f"--stop=printf $QVT_BUILD >>{stopped}", "--for=3m"))
        return stopped.read_text()
