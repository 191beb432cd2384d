#!/usr/bin/python3
"""Programs, libraries and data of commit 1068592, which is 0.7.0, beside those of today."""

import since_59506a1
from every_release import Data, Libraries, Trackers
from releases import Case, RedisServer, build_release, harness, qvtctl, until

BEFORE = build_release("1068592")


class Release(Case, Trackers, Data, Libraries, since_59506a1.Services):
    before = BEFORE
    has_picks = True


class SavedCallers(Case):
    before = BEFORE

    def run_tracker_with_caller(self, build, store, caller):
        """The caller needs the build 1.0 of orders, while 1.1 is rolled out."""
        server = self.run_tracker(build, store)
        for service, version in (("front", "1.0"), ("orders", "1.0"), ("orders", "1.1")):
            name = f"{service}-{version}"
            qvtctl(build, server, "silo", "register", name, f"--address={name}:1", f"--service={service}",
                   f"--build={version}", f"--type={service.title()}={version}")
        qvtctl(build, server, "find", "Orders", "--version=1.0", f"--caller={caller}")
        return server

    def expect_caller(self, server, caller):
        until(lambda: f'"{caller}"' in server.curl("GET", "/v1/services").body, what=f"the saved caller {caller}")

    def test_either_release_reads_the_callers_that_the_other_saved_in_sqlite(self):
        for number, (writer, reader) in enumerate(self.both_ways):
            with self.subTest(writer=writer):
                store = f"sqlite:{self.folder}/{number}.db"
                self.assertEqual(0, self.run_tracker_with_caller(writer, store, "billing").stop())

                self.expect_caller(self.run_tracker(reader, store), "billing")

    def test_either_release_reads_the_callers_that_the_other_saved_in_redis(self):
        for writer, reader in self.both_ways:
            with self.subTest(writer=writer):
                redis = self.enterContext(RedisServer())
                server = self.run_tracker_with_caller(writer, redis.url, "front-1.0")
                until(lambda: redis.cli("EXISTS", "{qvt:default}:soft:saved") == "1", what="the save of the callers")
                server.kill()

                # The reader must not learn of the caller from the counts that trackers exchange.
                redis.cli("DEL", "{qvt:default}:soft:demand")
                self.expect_caller(self.run_tracker(reader, redis.url), "front 1.0")


class SharedVotes(Case, since_59506a1.Votes):
    before = BEFORE


if __name__ == "__main__":
    harness.main()
