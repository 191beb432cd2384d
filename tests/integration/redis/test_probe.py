#!/usr/bin/python3
"""qvtctl silo ready --remember: a silo that was ready stays ready while its tracker or the store is away."""

import signal
from pathlib import Path

from imports import harness
import redis_harness
from exit_codes import DONE, NOT_FOUND, REFUSED, UNREACHABLE, USAGE
from redis_harness import RedisServer, until


class TestProbe(redis_harness.TestCase):
    """The silos old and new are ready. The silo held waits for the rollout."""

    def setUp(self):
        super().setUp()
        self.redis = self.use(RedisServer())
        self.server = self.replica(self.redis.url)
        for name in ("old", "old-2"):
            self.register(name, "1.0.0")
        self.control("rollout", "start", "Order", "2.0.0", "--steps=50%,100%", "--step-time=1h")
        self.register("new", "2.0.0")
        self.assertEqual((DONE, DONE), (self.probe("old"), self.probe("new")))
        self.register("held", "2.0.0")
        self.assertEqual(REFUSED, self.probe("held"))

    def control(self, *words):
        done = harness.qvtctl(*words, "--timeout=60s", server=self.server)
        self.assertEqual(DONE, done.returncode, done)

    def register(self, name, version):
        self.control("silo", "register", name, "--address", name, "--port=1", f"--type=Order={version}")

    def probe(self, name, timeout="30s"):
        flags = ["--remember", f"{self.folder}/{name}", "--timeout", timeout]
        return harness.qvtctl("silo", "ready", name, *flags, server=self.server).returncode

    def assert_nothing_changes(self, timeout="30s"):
        self.assertEqual([DONE, DONE, UNREACHABLE], [self.probe(name, timeout) for name in ("old", "new", "held")])

    def test_a_tracker_that_refuses_connections_changes_nothing_however_long(self):
        self.server.kill()
        for _ in range(14):
            self.assert_nothing_changes("50ms")

    def test_a_tracker_that_hangs_changes_nothing(self):
        self.server.process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.server.process.send_signal, signal.SIGCONT)
        self.assert_nothing_changes("200ms")

    def test_a_tracker_without_its_store_changes_nothing(self):
        self.redis.kill()
        until(lambda: self.probe("held", "1s") == UNREACHABLE)
        self.assert_nothing_changes("1s")

    def test_a_silo_has_twelve_checks_to_register_in_an_empty_store(self):
        self.server = self.serve()
        self.assertEqual(NOT_FOUND, self.probe("held"))
        self.assertEqual([DONE] * 12, [self.probe("old") for _ in range(12)])
        self.register("old", "1.0.0")
        self.assertEqual(DONE, self.probe("old"))
        self.control("silo", "unregister", "old")
        self.assertEqual([DONE] * 12 + [REFUSED], [self.probe("old") for _ in range(13)])
        self.server.kill()
        self.assertEqual(UNREACHABLE, self.probe("old", "50ms"))

    def test_a_silo_that_died_stays_ready_although_the_rollout_is_paused(self):
        self.control("rollout", "pause", "Order")
        self.control("silo", "unregister", "new")
        self.assertEqual(DONE, self.probe("new"))
        self.register("new", "2.0.0")
        self.assertEqual([DONE] * 13, [self.probe("new") for _ in range(13)])

    def test_a_rollback_ends_readiness_at_once_and_an_outage_does_not_bring_it_back(self):
        self.control("rollout", "rollback", "Order")
        self.assertEqual((DONE, REFUSED), (self.probe("old"), self.probe("new")))
        self.server.kill()
        self.assertEqual((DONE, UNREACHABLE), (self.probe("old", "50ms"), self.probe("new", "50ms")))

    def test_a_rollback_ends_the_readiness_of_a_dead_silo_at_once(self):
        self.control("silo", "unregister", "new")
        self.control("rollout", "rollback", "Order")
        self.assertEqual(REFUSED, self.probe("new"))

    def test_a_wrong_file_is_an_error(self):
        notes = Path(self.folder, "notes")
        notes.write_text("what somebody wants to keep")
        for path, code, says in ((notes, USAGE, "has not written it"), (self.folder, USAGE, "has not written it"),
                                 (f"{self.folder}/no/ready", REFUSED, "No such file")):
            done = harness.qvtctl("silo", "ready", "old", "--remember", path, server=self.server)
            self.assertEqual((code, ""), (done.returncode, done.stdout))
            self.assertIn(says, done.stderr)
        self.assertEqual("what somebody wants to keep", notes.read_text())


if __name__ == "__main__":
    redis_harness.main()
