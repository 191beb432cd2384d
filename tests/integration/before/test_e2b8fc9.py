#!/usr/bin/python3
"""Programs, libraries and data of commit e2b8fc9, which is 0.5.0, beside those of today."""

import subprocess
from pathlib import Path

import since_59506a1
from every_release import Data, Libraries, Trackers
from releases import TODAY, Case, RedisServer, build_release, harness, qvtctl, scheduling, until
from votes_case import step, votes

BEFORE = build_release("e2b8fc9")


class Release(Case, Trackers, Data, Libraries, since_59506a1.Services):
    before = BEFORE


class NeededBuilds(Case):
    """The service has gone from 1.0.0 to 1.1.0 under STRICT. The old build still runs, and a release is to stop it."""

    before = BEFORE
    wrap = since_59506a1.Services.wrap

    def setUp(self):
        super().setUp()
        self.server = self.run_tracker(TODAY, "memory", "--cache-ttl=100ms")
        self.stops = Path(self.folder, "stops")
        qvtctl(TODAY, self.server, "cluster", "create", "default")
        qvtctl(TODAY, self.server, "policy", "set", "orders", "--steps=100%:1s")
        for build, version in ("old", "1.0.0"), ("new", "1.1.0"):
            self.wrap(TODAY, self.server, build, f"--type=Order={version}")
            until(lambda: since_59506a1.builds(self.server)[:1] == [f"{build} proven"])

    def release_without_a_stop(self, tool):
        done = harness.qvtctl("release", "orders", "new", "--start=true", f"--stop=touch {self.stops}", server=self.server,
                              timeout_s=2 * harness.PATIENCE_S, program=tool / "bin/qvtctl", stderr=subprocess.STDOUT)
        self.assertFalse(self.stops.exists(), done.stdout)
        self.assertNotEqual("SCHEDULING_DRAINING", scheduling(self.server, "old"))
        return done

    def test_the_old_qvtctl_does_not_stop_a_needed_build(self):
        qvtctl(TODAY, self.server, "find", "Order", "--version=1.0.0", "--caller=billing")
        self.assertIn("billing", self.release_without_a_stop(BEFORE).stdout)

    def test_the_finds_of_the_old_library_keep_a_build(self):
        self.assertEqual("found old", self.run_finder(self.server, "1.0.0").read_line())
        done = self.release_without_a_stop(TODAY)
        self.assertEqual(0, done.returncode, done.stdout)
        self.assertRegex(done.stdout, r"build old keeps running.*Order.*1\.0\.0")


class SharedVotes(Case, since_59506a1.Votes):
    before = BEFORE

    def test_the_old_tracker_does_not_compare_first_times_with_later_ones(self):
        redis = self.use(RedisServer())
        self.server = self.run_tracker(TODAY, redis.url)
        self.open_rollout([step(50, "0s"), step(100)], requireComparison=True)
        warm = votes("Get", 60)
        for vote in warm["votes"]:
            vote["timeMs"] = 2
        self.beat("old", 1)
        self.beat("old", 60, latencyBuckets=[0, 60], methods=[warm])
        self.beat_first_answers("new", 20, 300)

        self.server = self.run_tracker(BEFORE, redis.url)
        self.until_votes(self.server, 80)
        [row] = self.progress()["endpoints"]
        self.assertEqual(({"votes": 20}, 2), (row["target"], row["current"]["medianMs"]))
        self.assertNotIn("readsFirstTimes", self.beat("new", 1))

    def test_a_stage_that_the_old_tracker_carries_along_is_not_valid(self):
        redis = self.use(RedisServer())
        self.server = self.run_tracker(TODAY, redis.url)
        self.open_rollout([step(50), step(100)])
        self.control("ADVANCE")
        self.assertEqual("LAST_STEP", self.stage())
        self.assertEqual(0, self.server.stop())

        # The old tracker starts the next rollout. Its JSON lacks the stage, so the test reads the record as gRPC sends it.
        self.server = self.run_tracker(BEFORE, redis.url)
        self.register(self.server, "next", service="Order", buildId="next")
        until(lambda: self.ask("GET", "/v1/services")["services"][0]["rollout"] == "2")
        [service] = qvtctl(TODAY, self.server, "services")["services"]
        self.assertEqual("ROLLOUT_STAGE_LAST_STEP", service["stage"])
        self.assertNotEqual(service["etag"], service["stageEtag"])

        self.server = self.run_tracker(TODAY, redis.url)
        self.control("PAUSE")
        self.assertEqual("CANARY", self.stage())


if __name__ == "__main__":
    harness.main()
