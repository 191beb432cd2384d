#!/usr/bin/python3
"""Programs, libraries and data of commit 59506a1 beside those of today. It has votes, claims and `qvtctl release`."""

import subprocess

import since_59506a1
from every_release import Data, Libraries, Trackers
from releases import TODAY, Case, RedisServer, build_release, harness, until

BEFORE = build_release("59506a1")


class Release(Case, Trackers, Data, Libraries, since_59506a1.Services):
    before = BEFORE


class GoingBack(Case):
    def test_todays_release_cancels_its_drain_on_the_old_tracker(self):
        server = self.run_tracker(BEFORE, "memory")
        for build in "ab":
            silo = {"siloId": build, "address": build, "port": 1, "leaseTtl": "600s", "service": "shop", "buildId": build,
                    "actorTypeVersions": {"shop": {}}}
            server.curl("POST", "/v1/silos", {"silo": silo})
        server.curl("POST", "/v1/services/shop/builds", {"action": "SKIP", "build": "b", "why": "test"})

        def phase():
            return server.curl("GET", "/v1/silos/a/drain").json.get("drain", {}).get("phase")

        release = subprocess.Popen([harness.QVTCTL, "release", "shop", "b", "--start=true", "--stop=true",
                                    "--endpoint", server.grpc])
        self.addCleanup(release.wait)
        self.addCleanup(release.kill)
        until(phase)
        server.curl("POST", "/v1/actor-types/shop/rollout", {"action": "ROLLOUT_ACTION_ROLL_BACK"})
        until(lambda: phase() == "DRAIN_PHASE_CANCELLED")


class SharedVotes(Case, since_59506a1.Votes):
    before = BEFORE

    def test_the_old_tracker_gets_votes_that_have_not_changed_for_long(self):
        """It deletes a page by the time in the page, which today's tracker does not renew."""
        age_page = """
            for _, name in ipairs(redis.call('HKEYS', KEYS[1])) do
                local page = redis.call('HGET', KEYS[1], name)
                if #page > 2048 * 7 then
                    redis.call('HSET', KEYS[1], name, (string.gsub(page, '^%d+', '1')))
                    return 'aged'
                end
            end"""
        redis = self.use(RedisServer())
        self.server = self.run_tracker(TODAY, redis.url)
        self.open_rollout()
        self.vote_with_all_slots(["GET /"])
        until(lambda: redis.cli("EVAL", age_page, 1, "{qvt:default}:soft:votes") == "aged")

        self.until_votes(self.run_tracker(BEFORE, redis.url), 2048)


if __name__ == "__main__":
    harness.main()
