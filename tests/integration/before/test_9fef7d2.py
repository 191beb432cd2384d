#!/usr/bin/python3
"""Programs, libraries and data of commit 9fef7d2, which is 0.6.0, beside those of today."""

import since_59506a1
from every_release import Data, Libraries, Trackers
from releases import TODAY, Case, RedisServer, build_release, found, harness, register_build, until

BEFORE = build_release("9fef7d2")


class Release(Case, Trackers, Data, Libraries, since_59506a1.Services):
    before = BEFORE
    has_picks = True


class SavedCallers(Case):
    before = BEFORE

    def find(self, server, caller):
        self.assertEqual(200, server.curl("GET", f"/v1/actor-types/Order/compatible-silos?caller={caller}").status)

    def test_both_releases_open_a_file_in_turn_and_its_callers_stay(self):
        store = self.sqlite()
        for number, build in enumerate((BEFORE, TODAY, BEFORE)):
            server = self.run_tracker(build, store)
            register_build(server, f"silo-{number}", "a")
            self.find(server, f"caller-{number}")
            self.assertEqual(0, server.stop())

        server = self.run_tracker(TODAY, store)
        self.assertEqual({"silo-0", "silo-1", "silo-2"}, found(server))
        until(lambda: "caller-1" in server.curl("GET", "/v1/versions").body)

    def test_the_finds_of_a_build_at_a_tracker_of_before_are_saved(self):
        redis = self.enterContext(RedisServer())
        old = self.run_tracker(BEFORE, redis.url)
        register_build(old, "silo-0", "a")
        self.find(old, "silo-0")

        self.run_tracker(TODAY, redis.url)
        until(lambda: redis.cli("EXISTS", "{qvt:default}:soft:saved") == "1")


class FailedExchange(Case):
    before = BEFORE

    def test_a_tracker_of_before_loads_records_with_the_note_of_a_failed_exchange(self):
        redis = self.enterContext(RedisServer())
        redis.cli("ACL", "SETUSER", "default", "-hkeys")
        register_build(self.run_tracker(TODAY, redis.url), "silo-0", "a")
        until(lambda: redis.cli("HEXISTS", "{qvt:default}:records", "exchange_failed") == "1")

        old = self.run_tracker(BEFORE, redis.url)
        register_build(old, "silo-1", "a")
        self.assertEqual({"silo-0", "silo-1"}, found(old))


class SharedVotes(Case, since_59506a1.Votes):
    before = BEFORE


if __name__ == "__main__":
    harness.main()
