"""Three trackers share a Redis, and the actors have homes. One front is in Python, and one in Node."""

from pathlib import Path

import xxhash

import servers
from imports import harness, redis_harness
from stage import Stage


class Homes(Stage):
    orders_server = servers.PRELOADED_GUNICORN

    def setUp(self):
        """The fronts ask the first tracker first. The silos of `orders` and the test ask the last one."""
        super().setUp()
        redis = self.enterContext(redis_harness.RedisServer())
        self.trackers = [self.serve(store=redis.url, long_leases=False) for _ in range(3)]
        self.server = self.trackers[-1]
        self.variables["QVT_ENDPOINTS"] = ",".join(tracker.grpc for tracker in self.trackers)
        self.ctl("cluster", "create", "default")  # the tracker then gives homes at once

        self.start_homed_orders("old-1")
        self.start_homed_orders("old-2")
        harness.until(lambda: set(self.homes()) == {"old-1", "old-2"}, what="a home for each actor")

    def start_homed_orders(self, silo_id, **variables):
        slots_file = str(Path(self.folder, f"{silo_id}.json"))
        self.start_orders(silo_id, "--homed", f"--slots-file={slots_file}", f"--endpoint={self.server.grpc}",
                          SLOTS_FILE=slots_file, **variables)

    def start_fronts(self):
        self.start_front("python", servers.PRELOADED_GUNICORN)
        self.start_front("node", servers.EXPRESS, is_wrapped=False)
        self.start_calls()

    def homes(self):
        """The silo of each slot. The list is empty while a slot moves, or has no silo."""
        routes = self.read("/v1/actor-types/orders/routes?look=true")
        if any(slot.get("moving") or not slot["silos"] for slot in routes["slots"]):
            return []
        return [routes["silos"][slot["silos"][0]]["siloId"] for slot in routes["slots"]]

    def expect_calls_to_go_straight_to(self, *silo_ids):
        """Waits until the moves are over, and each actor's call reaches its home with the first attempt."""
        def go_straight_home():
            calls, homes = self.expect_answers_from(*silo_ids), self.homes()
            refused = {entry.call for entry in self.entries("refused")}
            return homes and all(call.silo == homes[slot_of(call.actor)] and call.name not in refused for call in calls)

        harness.until(go_straight_home, what=f"calls that go straight to {silo_ids}")

    def test_a_hung_tracker_costs_no_call_while_slots_move(self):
        self.start_fronts()
        self.expect_calls_to_go_straight_to("old-1", "old-2")

        self.pause(self.trackers[0].process)
        self.start_homed_orders("old-3")
        self.expect_calls_to_go_straight_to("old-1", "old-2", "old-3")

        self.pause(self.trackers[1].process)
        self.drain("old-1")
        self.expect_calls_to_go_straight_to("old-2", "old-3")
        self.expect_no_loss()

    def test_a_caller_starts_while_two_trackers_hang(self):
        self.pause(self.trackers[0].process)
        self.pause(self.trackers[1].process)
        self.start_fronts()

        self.expect_calls_to_go_straight_to("old-1", "old-2")
        self.expect_no_loss()

    def test_a_build_that_drops_connections_is_rolled_back(self):
        self.set_steps("25%:10m,100%")
        self.start_fronts()
        self.expect_answers_from("old-1", "old-2")

        self.start_homed_orders("new-1", FAULT="drop")
        self.start_homed_orders("new-2", FAULT="drop")
        self.expect_rollout("ROLLED_BACK", "FAILS_MORE|UNREACHABLE")

        self.expect_calls_to_go_straight_to("old-1", "old-2")
        self.assertEqual({("unanswered", "new-1"), ("unanswered", "new-2")}, set(self.count_losses()))


def slot_of(actor):
    return xxhash.xxh64_intdigest(f"orders\0{actor}".encode()) % 1024
