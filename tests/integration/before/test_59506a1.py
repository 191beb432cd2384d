#!/usr/bin/python3
"""Programs, libraries and data of commit 59506a1 beside those of today. It has votes, claims and `qvtctl release`."""

import contextlib
import re
import sqlite3
import subprocess
from pathlib import Path

from every_release import Data, Libraries, Trackers
from releases import TODAY, Case, RedisServer, build_release, harness, qvtctl, register_build, until

from votes_case import PAGES, PAY_FAILS, VotesCase, both, votes

BEFORE = build_release("59506a1")
BOTH_WAYS = ((BEFORE, TODAY), (TODAY, BEFORE))


def builds(server):
    """The id and the standing of each build. The current build is the first."""
    services = server.curl("GET", "/v1/services?linearizable=true").json.get("services", [])
    return [f"{build['buildId']} {build['standing'].removeprefix('STANDING_').lower()}"
            for service in services for build in service["builds"]]


class Release(Case, Trackers, Data, Libraries):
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

        release = subprocess.Popen([harness.BIN_DIR / "qvtctl", "release", "shop", "b", "--start=true", "--stop=true",
                                    "--endpoint", server.grpc])
        self.addCleanup(release.wait)
        self.addCleanup(release.kill)
        until(phase)
        server.curl("POST", "/v1/actor-types/shop/rollout", {"action": "ROLLOUT_ACTION_ROLL_BACK"})
        until(lambda: phase() == "DRAIN_PHASE_CANCELLED")


class Votes(Case, VotesCase):
    def test_either_tracker_decides_with_the_votes_of_the_other(self):
        for teller, judge in BOTH_WAYS:
            with self.subTest(teller=teller):
                redis = self.use(RedisServer())
                self.server = self.run_tracker(teller, redis.url)
                self.open_rollout()
                self.vote_with_all_slots(PAGES[:40])  # more than one message takes
                self.report(both("POST /pay", 500, users=4))

                late = self.run_tracker(judge, redis.url)
                self.until_votes(late, 40 * 2048 + 64)
                self.assertEqual(0, self.server.stop())

                self.server = late
                self.report([votes("POST /pay", 3, 500, target=True)])
                self.assertEqual(PAY_FAILS, self.until_state("ROLLED_BACK")["decision"]["votes"]["text"])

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

    def change_tracker_after_a_question(self, store, writer, reader):
        def shown():
            return self.ask("GET", "/v1/actor-types/Order/rollout")["rollout"], self.ask("GET", "/v1/audit")["entries"]

        self.server = self.run_tracker(writer, store)
        self.open_rollout(tolerate={"endpoints": ["/export"]})
        self.report(both("GET /") + both("GET /gone", 404))
        self.until_state("FROZEN")
        written = shown()
        self.assertEqual(0, self.server.stop())

        self.server = self.run_tracker(reader, store)
        self.assertEqual(written, shown())
        self.control("RESUME")
        self.assertEqual(["GET /gone"], [found["endpoint"] for found in self.control("ADVANCE")["acceptedFindings"]])
        self.assertEqual(0, self.server.stop())

    def test_either_tracker_goes_on_with_a_finding_in_the_sqlite_file_of_the_other(self):
        for number, (writer, reader) in enumerate(BOTH_WAYS):
            with self.subTest(writer=writer):
                file = f"{self.folder}/{number}.db"
                self.change_tracker_after_a_question(f"sqlite:{file}", writer, reader)
                with contextlib.closing(sqlite3.connect(file)) as database:
                    self.assertEqual((4,), database.execute("PRAGMA user_version").fetchone())

    def test_either_tracker_goes_on_with_a_finding_in_the_redis_of_the_other(self):
        for writer, reader in BOTH_WAYS:
            with self.subTest(writer=writer), RedisServer() as redis:
                self.change_tracker_after_a_question(redis.url, writer, reader)
                self.assertEqual("4", redis.cli("HGET", "{qvt:default}:records", "format"))


class Services(Case):
    def wrap(self, tool, server, build):
        flags = [f"--endpoint={server.grpc}", f"--address={build}:1", "--service=orders", f"--build={build}"]
        command = [tool / "bin/qvtctl", "silo", "run", build, *flags, "--ttl=6s", "--check=true", "--", "cat"]
        wrapper = self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL))
        self.addCleanup(wrapper.kill)

    def test_a_silo_brings_its_claim_to_an_empty_tracker_of_the_other_version(self):
        for writer, reader in BOTH_WAYS:
            with self.subTest(writer=writer):
                server = self.run_tracker(writer, "memory")
                register_build(server, "good")
                until(lambda: builds(server) == ["good proven"])
                self.wrap(writer, server, "bad")
                # The first heartbeat opens the stream that brings claims.
                until(lambda: re.search(r"(?m)^qvt_heartbeats_total [1-9]", server.curl("GET", "/metrics").body))
                qvtctl(writer, server, "rollout", "rollback", "orders")
                self.assertEqual(["good proven", "bad rejected"], builds(server))

                server.program = reader / "bin/qvtd"
                server.restart(crash=True, same_ports=True)
                until(lambda: "bad rejected" in builds(server))

    def test_either_qvtctl_releases_with_the_tracker_of_the_other(self):
        for number, (tool, tracker) in enumerate(BOTH_WAYS):
            with self.subTest(tool=tool):
                server = self.run_tracker(tracker, "memory", "--cache-ttl=100ms")
                qvtctl(tool, server, "policy", "set", "orders", "--steps=100%:approval")
                self.wrap(tool, server, "first")
                until(lambda: builds(server) == ["first proven"])

                calls = Path(self.folder, f"calls-{number}")
                flags = [f"--{act}=echo {act} $QVT_BUILD >>{calls}" for act in ("start", "stop")]
                command = [tool / "bin/qvtctl", "release", "orders", "next", *flags, f"--endpoint={server.grpc}"]
                release = self.enterContext(subprocess.Popen(command))
                self.addCleanup(release.kill)
                until(calls.exists)
                self.wrap(tool, server, "next")
                until(lambda: "next untried" in builds(server))
                qvtctl(tool, server, "rollout", "advance", "orders")

                self.assertEqual(0, release.wait(harness.PATIENCE_S))
                self.assertEqual("start next\nstop first\n", calls.read_text())
                self.assertEqual("next proven", builds(server)[0])


if __name__ == "__main__":
    harness.main()
