#!/usr/bin/python3
"""Programs, libraries and data of commit ca7bfb4 beside those of today. That release has steps in policies, but no services."""

from every_release import Data, Libraries, Trackers
from releases import TODAY, Case, RedisServer, build_release, found, harness, qvtctl, register, register_build, until

BEFORE = build_release("ca7bfb4")
STEPS = [{"basisPoints": 5000, "time": "3600s"}, {"basisPoints": 10000}]


def services(server):
    return server.curl("GET", "/v1/services?linearizable=true").json


def rollout(server):
    record = server.curl("GET", "/v1/actor-types/Order/rollout").json.get("rollout", {})
    return record.get("targetVersion"), record.get("state", "").removeprefix("ROLLOUT_STATE_")


def set_policy(server, **policy):
    return server.curl("PUT", "/v1/actor-types/Order/policy", {"policy": policy})


class Release(Case, Trackers, Data, Libraries):
    before = BEFORE


class Work(Case):
    def release(self, server):
        """Version 2.0.0 is rolled back, and the rollout of 3.0.0 is open."""
        self.assertEqual(200, set_policy(server, rollout={"steps": STEPS}).status)
        register(BEFORE, server, "one", "1.0.0")
        register(BEFORE, server, "two", "2.0.0")
        until(lambda: rollout(server) == ("2.0.0", "RUNNING"))
        qvtctl(BEFORE, server, "rollout", "rollback", "Order")
        register(BEFORE, server, "three", "3.0.0")
        until(lambda: rollout(server) == ("3.0.0", "RUNNING"))

    def expect_held(self, server):
        self.assertEqual("NOT_READY", server.curl("GET", "/v1/silos/two/ready").reason)

    def test_today_goes_on_with_a_release_and_keeps_a_rollback(self):
        for store in (self.sqlite(), self.enterContext(RedisServer()).url):
            with self.subTest(store=store):
                server = self.run_tracker(BEFORE, store)
                self.release(server)
                server.program = TODAY / "bin/qvtd"
                server.restart()
                for _ in STEPS:
                    qvtctl(BEFORE, server, "rollout", "advance", "Order")
                self.assertEqual(("3.0.0", "COMPLETED"), rollout(server))
                self.expect_held(server)

    def test_the_old_tracker_goes_on_with_a_release_of_today_until_there_is_a_service(self):
        server = self.run_tracker(TODAY, self.sqlite())
        self.release(server)
        server.program = BEFORE / "bin/qvtd"
        server.restart()
        self.assertEqual(("3.0.0", "RUNNING"), rollout(server))
        self.expect_held(server)
        server.program = TODAY / "bin/qvtd"
        server.restart()
        register_build(server, "a")
        until(lambda: services(server)["services"])
        server.program = BEFORE / "bin/qvtd"
        with self.assertRaisesRegex(RuntimeError, "has format 4, written by a newer version"):
            server.restart()
        server.program = TODAY / "bin/qvtd"
        server.start()

    def test_an_old_snapshot_file_is_restored(self):
        file = f"{self.folder}/snapshot"
        old, today = self.run_tracker(BEFORE, "memory"), self.run_tracker(TODAY, "memory")
        self.release(old)
        qvtctl(BEFORE, old, "snapshot", "save", file)
        qvtctl(TODAY, today, "snapshot", "restore", file)
        register(BEFORE, today, "two", "2.0.0")
        register(BEFORE, today, "one", "1.0.0")
        self.assertEqual("1.0.0", today.curl("GET", "/v1/actor-types/Order/state").json["state"]["currentVersion"])
        self.expect_held(today)

    def test_an_old_qvtctl_saves_and_restores_services(self):
        file = f"{self.folder}/snapshot"
        source, target = self.run_tracker(TODAY, "memory"), self.run_tracker(TODAY, "memory")
        register_build(source, "a")
        qvtctl(BEFORE, source, "snapshot", "save", file)
        qvtctl(BEFORE, target, "snapshot", "restore", file)
        self.assertEqual("a", services(target)["services"][0]["builds"][0]["buildId"])

    def test_services_wait_for_the_upgrade_of_a_redis_that_an_old_tracker_has_used(self):
        redis = self.enterContext(RedisServer())
        old, today = (self.run_tracker(build, redis.url) for build in (BEFORE, TODAY))
        self.assertEqual(200, today.curl("PUT", "/v1/policy", {"policy": {"minReady": 1}}).status)
        self.assertEqual(200, old.curl("PUT", "/v1/policy", {"policy": {"minReady": 2}}).status)
        services(today)
        register_build(today, "a")
        register_build(today, "b")
        until(lambda: found(old) == found(today) == {"a", "b"})
        for page in (services(today), today.curl("GET", "/v1/status").json):
            self.assertRegex(" ".join(page["warnings"]), '"orders" have no effect.*qvtctl store upgrade')
        news = [{"keepCurrent": True}, {"maxLoad": 3}, {"tolerate": {"failures": "1%"}}]
        policies = [{"service": "Order"}, *({"rollout": {"steps": STEPS, **one}} for one in news)]
        for policy in policies:
            answer = set_policy(today, **policy)
            self.assertEqual("STORE_FORMAT", answer.reason, policy)
            self.assertRegex(answer.json["message"], "format 4.*qvtctl store upgrade")
        self.assertEqual(200, set_policy(today, rollout={"steps": STEPS}).status)
        register(BEFORE, old, "c", "2.0.0")
        for tracker in (old, today):
            until(lambda: rollout(tracker) == ("2.0.0", "RUNNING"))

        harness.qvtctl("store", "upgrade", "--yes", "--redis", redis.address, check=True, timeout_s=None)
        until(lambda: services(today)["services"])
        self.assertNotIn("store upgrade", " ".join(services(today)["warnings"]))
        for policy in policies:
            self.assertEqual(200, set_policy(today, **policy).status, policy)
        self.assertEqual("FORMAT", set_policy(old, minReady=1).reason)


if __name__ == "__main__":
    harness.main()
