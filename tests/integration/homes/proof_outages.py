"""The tracker goes away while a stopping silo waits for its slots to move."""

import time

from case import ACTOR, Case
from imports import Proxy, frozen
from silo import Step

# The silo waits 3.5 s at most. If it waited for the last third of its lease, it would need at least 10 s.
SAVES_WITHIN_S = 7


class Outages(Case):
    def begin_stop(self):
        """The source has announced its drain. No slot can leave, because the link to the target is cut."""
        self.start_tracker(lease_s=30)
        self.qvtctl("cluster", "create", "default")
        self.source, self.target = self.start_silos(lease_ttl_ms=30000)
        self.source.post(ACTOR, "!timer 0 100 tick")
        self.source.expect("timer")

        self.target.cut_link()
        signalled = time.monotonic()
        self.source.terminate()
        self.source.expect("move", step=Step.BEGUN, after=signalled)

    def expect_actor_to_end_soon(self):
        began = time.monotonic()
        self.assertLess(self.source.expect("end", id=ACTOR, after=began)["time"] - began, SAVES_WITHIN_S)

    def test_silo_saves_soon_after_its_tracker_has_crashed(self):
        self.begin_stop()
        self.tracker.kill()
        self.expect_actor_to_end_soon()
        self.restart_tracker()
        self.conclude()

    def test_silo_saves_soon_if_its_tracker_hangs(self):
        self.begin_stop()
        with frozen(self.tracker):
            self.expect_actor_to_end_soon()
        self.conclude()

    def test_timers_move_to_a_silo_that_the_source_does_not_know_at_its_stop(self):
        self.start_tracker(lease_s=30)
        self.qvtctl("cluster", "create", "default")
        link = Proxy(self.tracker.grpc)
        self.addCleanup(link.close)
        source, = self.start_silos(1, environment={"QVT_ENDPOINTS": link.address}, lease_ttl_ms=30000)
        source.post(ACTOR, "!timer 0 100 tick")
        source.expect("timer")

        with link.delaying():
            target = self.start_silo("target")
            source.terminate()
            time.sleep(0.5)  # time enough to end its actors, if the source did not wait for its watch

        self.assertEqual("actors: arrived 0, left 1, saved 0, not saved 0", source.wait())
        target.expect("timer", name="tick")
        self.conclude()

    def test_timers_still_move_if_the_tracker_restarts_quickly(self):
        self.begin_stop()
        self.tracker.kill()
        time.sleep(0.6)  # an announcement begins in this time
        self.restart_tracker()

        self.target.mend_link()
        self.target.expect("timer", name="tick")
        self.conclude()
