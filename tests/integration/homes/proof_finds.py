"""A find waits while the slot of its actor moves."""

import time

from case import ACTOR, Case, for_each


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
