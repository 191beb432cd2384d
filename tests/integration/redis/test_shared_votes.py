#!/usr/bin/python3
"""Trackers on one Redis get each other's votes, and do not send unchanged votes again."""

from imports import harness
from redis_harness import RedisServer, until
from shared_votes_case import SharedCase
from votes_case import PAGES, PAY_FAILS, votes

VOTES_KEY = "{qvt:default}:soft:votes"
QUIET_BYTES_PER_S = 50_000  # a page of votes has ten times as much


class TestQuiet(SharedCase):
    def test_repeated_votes_do_not_travel_and_outlast_all_trackers(self):
        trackers = [self.server, self.add_tracker(), self.add_tracker()]
        self.vote_with_all_slots(PAGES)
        for tracker in trackers:
            self.until_votes(tracker, 64 * 2048)
        rates = (max(self.measure_traffic(3, self.repeat_votes)) for _ in range(10))
        self.assertTrue(any(rate < QUIET_BYTES_PER_S for rate in rates), "the trackers did not become quiet")

        for tracker in trackers:
            tracker.kill()
        for tracker in trackers:
            tracker.restart(crash=True)
            self.until_votes(tracker, 64 * 2048)


class TestLosses(SharedCase):
    """Four failures are no finding. A tracker that hears of three more rolls back only if it knows these four."""

    def report_four_failures(self):
        self.vote_with_all_slots(["GET /"])
        self.report([votes("POST /pay", 60), votes("POST /pay", 4, 500, target=True)])

    def until_redis_has_failures(self):
        pages = "for _, page in ipairs(redis.call('HVALS', KEYS[1])) do if #page > 1024 then return page end end"
        until(lambda: "POST /pay" in self.redis.cli("EVAL", pages, 1, VOTES_KEY))

    def expect_rollback_by_another_tracker(self):
        self.until_redis_has_failures()
        self.assertEqual(0, self.server.stop())
        self.server = self.add_tracker()
        self.until_row("POST /pay")
        self.expect_rollback()

    def expect_rollback(self):
        rest = [votes("POST /pay", 3, 500, first=4, target=True)]
        rollout = self.until_state("ROLLED_BACK", lambda: self.report(rest))
        self.assertEqual(PAY_FAILS, rollout["decision"]["votes"]["text"])

    def test_an_emptied_redis_gets_the_votes_again(self):
        self.report_four_failures()
        self.until_redis_has_failures()
        self.redis.cli("FLUSHALL")
        until(lambda: self.redis.cli("EXISTS", "{qvt:default}:records") == "1")
        for build in ("old", "new"):
            self.register(self.server, build, service="Order", buildId=build)
        self.expect_rollback_by_another_tracker()

    def test_a_new_master_with_older_votes_gets_the_newer_ones(self):
        standby = self.use(RedisServer("--replicaof", "127.0.0.1", str(self.redis.port)))
        self.vote_with_all_slots(["GET /"])
        until(lambda: standby.cli("EXISTS", f"{VOTES_KEY}:digests") == "1")
        standby.cli("REPLICAOF", "NO", "ONE")
        self.report_four_failures()
        self.until_redis_has_failures()

        self.redis = standby
        self.link.target = standby.port
        self.link.cut()
        self.expect_rollback_by_another_tracker()

    def test_a_tracker_that_was_cut_off_gets_the_votes_of_a_step_that_it_missed(self):
        self.link.open = False
        self.link.cut()
        cut_off, self.server = self.server, self.add_tracker()
        self.control("ADVANCE")
        self.report_four_failures()
        self.until_redis_has_failures()
        self.assertEqual(0, self.server.stop())

        self.link.open = True
        self.server = cut_off
        self.until_row("POST /pay")
        self.expect_rollback()


if __name__ == "__main__":
    harness.main()
