"""What must work between today's programs and those of each release that has votes, claims and `qvtctl release`.

These classes are mixed into a releases.Case.
"""

import contextlib
import re
import sqlite3
import subprocess
from pathlib import Path

from releases import RedisServer, harness, policies, qvtctl, register_build, until

from votes_case import PAGES, PAY_FAILS, VotesCase, both, votes


def builds(server):
    """The id and the standing of each build. The current build is the first."""
    services = server.curl("GET", "/v1/services?linearizable=true").json.get("services", [])
    return [f"{build['buildId']} {build['standing'].removeprefix('STANDING_').lower()}"
            for service in services for build in service["builds"]]


class Votes(VotesCase):
    def test_either_tracker_decides_with_the_votes_of_the_other(self):
        for teller, judge in self.both_ways:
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
        for number, (writer, reader) in enumerate(self.both_ways):
            with self.subTest(writer=writer):
                file = f"{self.folder}/{number}.db"
                self.change_tracker_after_a_question(f"sqlite:{file}", writer, reader)
                with contextlib.closing(sqlite3.connect(file)) as database:
                    self.assertEqual((4,), database.execute("PRAGMA user_version").fetchone())

    def test_either_tracker_goes_on_with_a_finding_in_the_redis_of_the_other(self):
        for writer, reader in self.both_ways:
            with self.subTest(writer=writer), RedisServer() as redis:
                self.change_tracker_after_a_question(redis.url, writer, reader)
                self.assertEqual("4", redis.cli("HGET", "{qvt:default}:records", "format"))


class Services:
    def wrap(self, tool, server, build, *more_flags):
        flags = [f"--endpoint={server.grpc}", f"--address={build}:1", "--service=orders", f"--build={build}", *more_flags]
        command = [tool / "bin/qvtctl", "silo", "run", build, *flags, "--ttl=6s", "--check=true", "--", "cat"]
        wrapper = self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL))
        self.addCleanup(wrapper.kill)

    def test_a_silo_brings_its_claim_to_an_empty_tracker_of_the_other_version(self):
        for writer, reader in self.both_ways:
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
        for number, (tool, tracker) in enumerate(self.both_ways):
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

    def test_a_snapshot_of_either_version_is_restored_by_the_other(self):
        for number, (writer, reader) in enumerate(self.both_ways):
            with self.subTest(writer=writer):
                file = f"{self.folder}/{number}.qvt"
                source, target = self.run_tracker(writer, "memory"), self.run_tracker(reader, "memory")
                register_build(source, "good")
                until(lambda: builds(source) == ["good proven"])
                register_build(source, "bad")
                qvtctl(writer, source, "rollout", "rollback", "orders")
                qvtctl(writer, source, "policy", "set", "Order", "--mode", "backward")

                qvtctl(writer, source, "snapshot", "save", file)
                qvtctl(reader, target, "snapshot", "restore", file)
                register_build(target, "bad")
                register_build(target, "good")

                self.assertEqual(["good proven", "bad rejected"], builds(target))
                self.assertEqual(policies(source), policies(target))
