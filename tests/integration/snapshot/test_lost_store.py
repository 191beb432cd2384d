#!/usr/bin/python3
"""When the status reports a lost store, and which later changes a restore keeps."""

import signal

import tracker
from exit_codes import REFUSED
from redis_harness import RedisServer, harness
from tracker import modes, register, scheduling, set_policy


def reports_loss(server):
    status = server.curl("GET", "/v1/status?linearizable=true")
    assert status.status == 200, status
    return any(problem["kind"] == "PROBLEM_KIND_STORE_LOST" for problem in status.json.get("problems", []))


class Case(tracker.TestCase):
    def back_up(self, server):
        self.file = f"{self.folder}/backup"
        self.held = {"incarnation": register(server, "one")["incarnation"],
                     "storeId": server.curl("GET", "/v1/status").json["position"]["storeId"]}
        set_policy(server, "Order", "BACKWARD")
        self.ctl_ok(server, "floor", "set", "Cart", "3")
        self.ctl_ok(server, "silo", "cordon", "one")
        self.ctl_ok(server, "snapshot", "save", self.file)

    def restore(self, server, *flags):
        self.ctl_ok(server, "snapshot", "restore", self.file, *flags)

    def floor(self, server):
        return server.curl("GET", "/v1/actor-types/Cart/state").json.get("state", {}).get("stateFloor", 0)


class LostDisk(Case):
    def setUp(self):
        super().setUp()
        self.back_up(self.serve())
        self.server = self.serve(store=self.sqlite())

    def expect_need_of_force(self):
        self.assertIn("1 records were set after", self.ctl_fails(REFUSED, self.server, "snapshot", "restore", self.file))
        self.restore(self.server, "--force")

    def test_the_report_outlasts_restarts_and_a_dry_run(self):
        register(self.server, "new")
        self.assertFalse(reports_loss(self.server))

        self.server.restart(crash=True)
        register(self.server, "one", held=self.held)
        self.restore(self.server, "--dry-run")
        self.server.restart(crash=True)
        self.assertTrue(reports_loss(self.server))

        self.restore(self.server)
        self.server.restart(crash=True)
        self.assertFalse(reports_loss(self.server))

    def test_a_restore_before_the_silos_leaves_nothing_to_report(self):
        self.restore(self.server)
        register(self.server, "one", held=self.held)
        self.assertFalse(reports_loss(self.server))

    def test_a_restore_of_a_fresh_snapshot_ends_the_report(self):
        register(self.server, "one", held=self.held)
        self.assertTrue(reports_loss(self.server))

        self.file = f"{self.folder}/fresh"
        self.ctl_ok(self.server, "snapshot", "save", self.file)
        self.restore(self.server)
        self.assertFalse(reports_loss(self.server))

    def test_a_higher_floor_stays(self):
        self.ctl_ok(self.server, "floor", "set", "Cart", "5")
        for flags in ([], ["--force"]):
            self.restore(self.server, *flags)
            self.assertEqual(5, self.floor(self.server))

    def test_a_floor_that_an_operator_has_lowered_or_removed_needs_force(self):
        for floor in ("2", "0"):
            self.ctl_ok(self.server, "floor", "set", "Cart", floor)
            self.expect_need_of_force()
            self.assertEqual(3, self.floor(self.server))

    def test_a_later_policy_needs_force(self):
        register(self.server, "one", held=self.held)
        set_policy(self.server, "Order", "MAJOR")
        self.expect_need_of_force()
        self.assertEqual({"Order": "BACKWARD"}, modes(self.server))

    def test_a_later_uncordon_needs_force(self):
        register(self.server, "one", held=self.held)
        self.restore(self.server)
        self.ctl_ok(self.server, "silo", "uncordon", "one")
        self.expect_need_of_force()
        self.assertEqual("CORDONED", scheduling(self.server, "one"))


class FlushedRedis(Case):
    def setUp(self):
        super().setUp()
        self.redis = self.use(RedisServer())
        self.one, self.two = (self.replica(self.redis.url) for _ in range(2))
        self.back_up(self.one)
        self.assertEqual("CORDONED", scheduling(self.two, "one"))

    def test_both_trackers_report_the_loss_until_either_restores(self):
        for server in (self.one, self.two):
            server.kill()
        self.redis.cli("FLUSHALL")
        for server in (self.one, self.two):
            server.restart(crash=True)

        register(self.one, "one", held=self.held)
        self.assertEqual([True, True], [reports_loss(self.one), reports_loss(self.two)])
        self.restore(self.two)
        self.assertEqual([False, False], [reports_loss(self.one), reports_loss(self.two)])

    def test_a_store_that_the_trackers_have_refilled_is_not_lost(self):
        self.redis.cli("FLUSHALL")
        harness.until(lambda: "decisions put back" in self.one.log() + self.two.log(), what="the refill")
        register(self.one, "one", held=self.held)
        self.assertFalse(reports_loss(self.one))

        self.ctl_ok(self.one, "floor", "set", "Cart", "5")
        self.restore(self.one, "--force")
        self.assertEqual(3, self.floor(self.one))

    def test_the_report_ends_when_a_late_tracker_puts_the_records_back(self):
        self.two.process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.two.process.send_signal, signal.SIGCONT)
        self.one.kill()
        self.redis.cli("FLUSHALL")
        self.one.restart(crash=True)
        register(self.one, "one", held=self.held)
        self.assertTrue(reports_loss(self.one))

        self.two.process.send_signal(signal.SIGCONT)
        harness.until(lambda: modes(self.one))
        self.assertFalse(reports_loss(self.one))


class DeletedCluster(Case):
    def test_a_silo_shows_no_loss_at_a_tracker_that_did_not_get_the_deletion(self):
        redis = self.use(RedisServer())
        one, two = (self.replica(redis.url) for _ in range(2))
        self.back_up(one)
        self.assertEqual("CORDONED", scheduling(two, "one"))

        self.ctl_ok(one, "cluster", "delete", "default", "--force")
        late = self.replica(redis.url)  # it learns of the deletion by a load, and not by a change
        for server in (one, two, late):
            harness.until(lambda: 'cluster="default"' not in server.curl("GET", "/metrics").body,
                          timeout_s=40, what="the tracker to close the cluster")

        register(two, "one", held=self.held)
        register(late, "two", held=self.held)
        register(one, "three", held=self.held)
        for server in (one, two, late):
            self.assertFalse(reports_loss(server))
            self.assertNotIn("decisions may be lost", server.log())


if __name__ == "__main__":
    harness.main()
