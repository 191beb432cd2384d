"""A find waits while the slot of its actor moves, and does not return a displaced holder."""

import time

from case import ACTOR, Case, for_each
from imports import until


class Finds(Case):
    def begin_finds(self, silo, count):
        """Begins a patient find, and a second one that meets its deadline as the silo's answer number `count`."""
        began = time.monotonic()
        silo.order("find", f"600000 {ACTOR}")
        silo.order("find", f"2000 {ACTOR}")
        self.assertGreater(self.expect_answer(silo, count, "OK", silo.name, True), began + 1.5)

    def expect_answer(self, silo, count, *expected):
        found = silo.expect("found", count)
        self.assertEqual(expected, (found["status"], found["holder"], found["moving"]))
        return found["time"]

    def find_holder(self, silo):
        count = len(silo.seen("found"))
        silo.order("find", f"2000 {ACTOR}")
        return silo.expect("found", count + 1)["holder"]

    def test_nobody_is_sent_to_a_displaced_holder_until_its_next_heartbeat(self):
        self.start_tracker(lease_s=30)
        self.qvtctl("cluster", "create", "default")
        holder, other = self.start_silos(lease_ttl_ms=30000)
        self.assertEqual(holder.name, self.find_holder(other))

        with self.paused(holder):
            self.qvtctl("silo", "register", "newcomer", "--address", holder.address(), "--type", "Order=1.0.0")
            until(lambda: self.find_holder(other) == "", 5)  # sooner than the lease can end
            until(lambda: other.ask(self.all_written()) == ["again NO_HOME"], 5)

        until(lambda: self.find_holder(other) == self.holder().name)
        self.settle()
        other.order("free-finder")
        self.conclude()

    @for_each({"with_cache": {}, "without_cache": {"without_cache": 1}})
    def test_find_waits_for_the_new_holder(self, settings):
        source, target = self.start_cluster(**settings)
        self.begin_busy_move(source, target)
        self.begin_finds(source, 1)
        source.order("free-finder")
        self.expect_answer(source, 2, "CANCELLED", "", False)
        self.begin_finds(source, 3)
        source.order("unblock")
        self.expect_answer(source, 4, "OK", target.name, False)
        source.order("free-finder")
        self.expect_journal((source, 1), (target, 5))
        self.conclude()
