#!/usr/bin/python3
"""What operators set moves between stores in a file, while the trackers go on working."""

import os
import re
import stat
import threading
from pathlib import Path

import tracker
from exit_codes import NOT_FOUND, REFUSED, USAGE
from redis_harness import RedisServer, harness
from tracker import modes, register, scheduling, set_policy


class SnapshotTestCase(tracker.TestCase):
    def setUp(self):
        super().setUp()
        self.file = f"{self.folder}/snapshot"

    def over_sqlite(self, name="qvt"):
        return self.serve(store=f"sqlite:{self.folder}/{name}.db")

    def over_redis(self):
        return self.serve(harness.LONG_LEASES, store=self.use(RedisServer()).url)

    def fill(self, server):
        for silo_id in ("cordoned", "staged", "drained", "free"):
            register(server, silo_id)
        self.ctl_ok(server, "silo", "cordon", "cordoned", "--who", "ann", "--why", "disk fails")
        self.ctl_ok(server, "silo", "stage", "staged")
        self.ctl_ok(server, "silo", "drain", "drained", "--who", "bob", "--why", "new kernel")
        self.ctl_ok(server, "policy", "set", "--mode", "range", "--range", "^1.2")
        self.ctl_ok(server, "policy", "set", "Order", "--mode", "backward", "--why", "additive only")
        set_policy(server, "Order", "MINOR", cluster="blue")


class Moves(SnapshotTestCase):
    def expect_all(self, server):
        self.assertEqual({"": "RANGE", "Order": "BACKWARD"}, modes(server))
        self.assertEqual({"Order": "MINOR"}, modes(server, "blue"))
        for silo_id, expected in (("cordoned", "CORDONED"), ("staged", "STAGED"), ("free", "SCHEDULABLE")):
            register(server, silo_id)
            self.assertEqual(expected, scheduling(server, silo_id))

    def test_over_http_a_restore_takes_the_saved_answer_as_it_is(self):
        first, second = self.over_sqlite(), self.over_redis()
        self.fill(first)

        for cluster in ("default", "blue"):
            path = f"/v1/clusters/{cluster}/snapshot"
            saved = first.curl("GET", path + "?linearizable=true")
            for mistake in ("dryrun", "forced", "report"):
                refused = second.curl("PUT", path, {**saved.json, mistake: True})
                self.assertEqual((400, True), (refused.status, f"{mistake}: unknown field" in refused.body), refused)
            self.assertEqual(200, second.curl("PUT", path + "?dryRun=true", {**saved.json, "age": "3s"}).status)
            self.assertEqual({}, modes(second, cluster))

            self.assertEqual(200, second.curl("PUT", path, saved.body).status)
            set_policy(second, "Order", "STRICT", cluster)
            self.assertEqual("SNAPSHOT_OLDER", second.curl("PUT", path, saved.body).reason)
            self.assertEqual(200, second.curl("PUT", path + "?force=true", saved.body).status)

        self.expect_all(second)

    def test_from_sqlite_to_redis_and_back(self):
        first, second, third = self.over_sqlite(), self.over_redis(), self.over_sqlite("other")
        self.fill(first)
        self.assertEqual(b"saved 6 records of 2 clusters\n", self.ctl_ok(first, "snapshot", "save", self.file))
        self.ctl_ok(second, "snapshot", "restore", self.file)
        os.remove(self.file)
        self.ctl_ok(second, "snapshot", "save", self.file)
        self.ctl_ok(third, "snapshot", "restore", self.file)
        for server in (second, third):
            self.expect_all(server)

    def test_restored_settings_survive_a_restart(self):
        first, second = self.over_redis(), self.over_sqlite()
        self.fill(first)
        self.ctl_ok(first, "snapshot", "save", self.file)
        self.ctl_ok(second, "snapshot", "restore", self.file)
        second.restart(crash=True)
        self.expect_all(second)

    def test_what_was_acknowledged_before_is_saved(self):
        """Two trackers over one Redis: one takes writes all the time, the other one saves."""
        redis = self.use(RedisServer())
        writer, saver = (self.serve(store=redis.url) for _ in range(2))
        acknowledged, ends = [], threading.Event()

        def write():
            while not ends.is_set():
                set_policy(writer, f"Type{len(acknowledged)}", "MINOR")
                acknowledged.append(len(acknowledged))

        thread = threading.Thread(target=write)
        thread.start()
        try:
            for least in (5, 10, 15):
                harness.until(lambda: len(acknowledged) >= least)
                known = len(acknowledged)
                self.ctl_ok(saver, "snapshot", "save", self.file)
                saved = {entry["record"]["key"] for entry in self.shown()["default"]}
                self.assertEqual(set(), {f"Type{number}" for number in range(known)} - saved)
        finally:
            ends.set()
            thread.join()
        target = self.over_sqlite()
        register(target, "busy")
        self.ctl_ok(target, "snapshot", "restore", self.file)
        self.assertEqual(saved, set(modes(target)))

    def shown(self):
        """The records of the file by cluster."""
        code, out, err = harness.qvtctl("snapshot", "show", self.file, "-o", "json", text=False)
        self.assertEqual((0, b""), (code, err))
        return {snapshot["cluster"]: snapshot["records"] for snapshot in tracker.json.loads(out)["snapshots"]}

    def test_a_silo_keeps_its_incarnation_and_its_drain(self):
        """A silo that moves with its tracker registers with what it holds, and finds the cordon that waits for it."""
        first, second = self.over_sqlite(), self.over_redis()
        instance = "MDEyMzQ1Njc4OWFiY2RlZg=="
        held = register(first, "moved", instanceId=instance)["incarnation"]
        store_id = first.curl("GET", "/v1/status").json["position"]["storeId"]
        self.ctl_ok(first, "silo", "cordon", "moved")
        self.ctl_ok(first, "silo", "drain", "moved")
        self.ctl_ok(first, "snapshot", "save", self.file)
        self.assertIn(b"drain it again", self.ctl_ok(second, "snapshot", "restore", self.file))
        self.assertEqual("CORDONED", scheduling(second, "moved"))
        self.assertRegex(self.ctl_ok(second, "silo", "list").decode(), r"moved +DEAD +CORDONED +- ")
        silo = register(second, "moved", instanceId=instance, held={"incarnation": held, "storeId": store_id})
        self.assertEqual((held, "SCHEDULING_CORDONED"), (silo["incarnation"], silo["scheduling"]))
        self.ctl_ok(second, "snapshot", "restore", self.file)
        self.assertEqual("DRAINING", scheduling(second, "moved"))

    def type_state(self, server):
        state = server.curl("GET", "/v1/actor-types/Order/state").json["state"]
        state["versions"] = {one["buildId"]: one["standing"] for one in state["versions"] if "UNTRIED" not in one["standing"]}
        return {name: value for name, value in state.items() if name not in ("modRevision", "etag", "currentSince")}

    def test_current_versions_and_state_floors_move(self):
        """A rollout in progress does not: its type comes back with the version before it."""
        first, second = self.over_sqlite(), self.over_redis()
        self.ctl_ok(first, "policy", "set", "--mode", "major")
        self.ctl_ok(first, "rollout", "start", "Order", "2.0.0", "--from", "1.0.0", "--steps", "100%", "--step-time", "0s")
        self.ctl_ok(first, "rollout", "advance", "Order")
        self.ctl_ok(first, "rollout", "start", "Order", "3.0.0")
        self.ctl_ok(first, "rollout", "rollback", "Order")
        self.ctl_ok(first, "floor", "set", "Order", "7")
        moved = {"actorType": "Order", "currentVersion": "2.0.0", "stateFloor": 7, "rolledBackVersions": ["3.0.0"],
                 "versions": {"1.0.0": "STANDING_PROVEN", "3.0.0": "STANDING_REJECTED"}}
        self.assertEqual(moved, self.type_state(first))
        self.ctl_ok(first, "rollout", "start", "Order", "4.0.0")
        self.ctl_ok(first, "snapshot", "save", self.file)
        self.assertRegex(harness.qvtctl("snapshot", "show", self.file).stdout, r"type Order +current 2\.0\.0, floor 7 ")
        self.ctl_ok(second, "snapshot", "restore", self.file)
        self.assertEqual(moved, self.type_state(second))
        revision = second.curl("GET", "/v1/status").json["position"]["revision"]
        self.ctl_ok(second, "snapshot", "restore", self.file)
        self.assertEqual(revision, second.curl("GET", "/v1/status").json["position"]["revision"])

    def test_a_restore_leaves_an_open_rollout_alone(self):
        server = self.over_sqlite()
        self.ctl_ok(server, "policy", "set", "--mode", "major")
        self.ctl_ok(server, "floor", "set", "Order", "7")
        self.ctl_ok(server, "snapshot", "save", self.file)
        self.ctl_ok(server, "rollout", "start", "Order", "2.0.0", "--from", "1.0.0")
        self.ctl_ok(server, "floor", "set", "Order", "9")
        before = self.type_state(server)
        self.assertIn("1 records were set after", self.ctl_fails(REFUSED, server, "snapshot", "restore", self.file))
        self.ctl_ok(server, "snapshot", "restore", self.file, "--force")
        self.assertEqual({**before, "stateFloor": 7}, self.type_state(server))

    def test_one_cluster_of_several(self):
        first, second = self.over_sqlite(), self.over_redis()
        self.fill(first)
        self.ctl_ok(first, "snapshot", "save", self.file, "--cluster", "blue")
        self.assertEqual(["blue"], list(self.shown()))
        self.ctl_ok(first, "snapshot", "save", self.file)
        self.ctl_ok(second, "snapshot", "restore", self.file, "--cluster", "blue")
        self.assertEqual(({}, {"Order": "MINOR"}), (modes(second), modes(second, "blue")))
        self.ctl_fails(NOT_FOUND, second, "snapshot", "restore", self.file, "--cluster", "green")
        self.ctl_fails(NOT_FOUND, second, "snapshot", "save", self.file, "--cluster", "green")

    def add_policies(self, server, keys, policy):
        records = [{"record": {"key": key, "policy": policy}} for key in keys]
        snapshot = {"time": "2026-01-01T00:00:00Z", "records": records}
        answer = server.curl("PUT", "/v1/snapshot", {"snapshot": snapshot, "force": True})
        self.assertEqual(200, answer.status, answer)

    def test_a_tracker_with_the_defaults_restores_what_it_saves(self):
        """So many small records need more than --bulk-bytes, and more than --max-request-memory."""
        first, second = self.serve(), self.serve()
        for part in "abc":
            self.add_policies(first, (f"{part}{number}" for number in range(18000)), {"mode": "COMPATIBILITY_MODE_MINOR"})

        self.ctl_ok(first, "snapshot", "save", self.file, "--timeout", "1m")
        self.ctl_ok(second, "snapshot", "restore", self.file, "--timeout", "1m")
        self.assertEqual(54000, tracker.clusters(second)["default"]["policies"])

    def test_a_tracker_with_a_lower_limit_warns_of_a_snapshot_that_it_cannot_restore(self):
        server = self.serve("--max-message-bytes=64KiB")
        for part in "ab":
            self.assertNotIn("warning", server.curl("GET", "/v1/snapshot").json)
            self.add_policies(server, (f"{part}{number:0>100}" for number in range(200)), {"mode": "COMPATIBILITY_MODE_MINOR"})
        self.assertIn("--max-message-bytes=1MiB", server.curl("GET", "/v1/snapshot").json["warning"])

    def test_the_save_of_a_larger_snapshot_names_the_flag_that_restores_it(self):
        policy = {"mode": "COMPATIBILITY_MODE_RANGE", "range": " || ".join(f"^{major}.1.0" for major in range(1000000, 1000015))}
        first = self.serve()
        for part in "ab":
            self.add_policies(first, (f"{part}{number:0>100}" for number in range(5500)), policy)

        code, _, warning = harness.qvtctl("snapshot", "save", self.file, "--timeout", "1m", server=first)
        self.assertEqual(0, code, warning)
        self.assertIn("max-message-bytes", self.ctl_fails(REFUSED, first, "snapshot", "restore", self.file))

        second = self.serve(re.search(r"--max-message-bytes=\w+", warning)[0])
        self.ctl_ok(second, "snapshot", "restore", self.file, "--timeout", "1m")
        self.assertEqual(11000, tracker.clusters(second)["default"]["policies"])

    def test_through_a_pipe(self):
        first, second = self.over_sqlite(), self.over_redis()
        self.fill(first)
        self.ctl_ok(second, "snapshot", "restore", "-", input=self.ctl_ok(first, "snapshot", "save", "-"))
        self.expect_all(second)


class Conflicts(SnapshotTestCase):
    def setUp(self):
        super().setUp()
        self.server = self.over_sqlite()
        self.fill(self.server)
        self.ctl_ok(self.server, "snapshot", "save", self.file)

    def revision(self):
        return self.server.curl("GET", "/v1/status").json["position"]["revision"]

    def test_what_is_equal_makes_no_change(self):
        before = self.revision()
        self.ctl_ok(self.server, "snapshot", "restore", self.file)
        self.assertEqual(before, self.revision())

    def test_newer_records_stay_unless_forced(self):
        set_policy(self.server, "Order", "PATCH")
        set_policy(self.server, "Late", "PATCH")
        self.ctl_ok(self.server, "silo", "uncordon", "cordoned")
        self.ctl_ok(self.server, "policy", "delete", "Order", "--cluster", "blue")
        before = self.revision()
        self.assertIn("2 records were set after", self.ctl_fails(REFUSED, self.server, "snapshot", "restore", self.file))
        self.assertEqual((before, {}), (self.revision(), modes(self.server, "blue")))
        self.ctl_ok(self.server, "snapshot", "restore", self.file, "--force", "--who", "ann")
        self.assertEqual({"": "RANGE", "Order": "BACKWARD", "Late": "PATCH"}, modes(self.server))
        self.assertEqual({"Order": "MINOR"}, modes(self.server, "blue"))
        self.assertEqual("CORDONED", scheduling(self.server, "cordoned"))
        restored = r'level=info event="snapshot restored" cluster=default .* who=ann .*why="snapshot of 20'
        self.assertRegex(self.server.log(), restored)

    def test_the_tracker_itself_refuses_newer_records(self):
        """Somebody may set a policy between the look of qvtctl and its change."""
        snapshot = self.server.curl("GET", "/v1/snapshot").json["snapshot"]
        set_policy(self.server, "Order", "PATCH")
        answer = self.server.curl("PUT", "/v1/snapshot", {"snapshot": snapshot})
        self.assertEqual((400, "SNAPSHOT_OLDER"), (answer.status, answer.reason))
        self.assertEqual("PATCH", modes(self.server)["Order"])

    def test_a_dry_run_changes_nothing(self):
        other = self.over_redis()
        self.assertRegex(self.ctl_ok(other, "snapshot", "restore", self.file, "--dry-run").decode(), r"policy Order +new\n")
        self.assertEqual({}, tracker.clusters(other))

    def test_a_snapshot_with_bad_records_changes_nothing(self):
        """What people write by hand, too."""
        time = "2026-01-01T00:00:00Z"
        policy = {"kind": "RECORD_KIND_POLICY", "key": "X", "policy": {"mode": "COMPATIBILITY_MODE_MINOR"}}
        good = {"record": policy}
        bad = {
            "time": [None, [good]],
            "twice": [time, [good, good]],
            "no range": [time, [good, {"record": {"key": "Y", "policy": {"mode": "COMPATIBILITY_MODE_RANGE"}}}]],
            "range": [time, [good, {"record": {"key": "Y", "policy": {"range": "nonsense"}}}]],
            "silo id": [time, [good, {"record": {"key": "", "silo": {"scheduling": "SCHEDULING_CORDONED"}}}]],
            "unknown kind": [time, [good, {"record": {"kind": "RECORD_KIND_ROLLOUT", "key": "r"}}]],
            "unknown setting": [time, [good, {"record": {"key": "s", "setting": {"name": "s"}}}]],
            "no version": [time, [good, {"record": {"key": "Y", "actorType": {"currentVersion": "x"}}}]],
            "no record": [time, [good, {}]],
        }
        other = self.over_redis()
        for name, (taken, records) in bad.items():
            with self.subTest(name):
                snapshot = {"records": records, **({"time": taken} if taken else {})}
                answer = other.curl("PUT", "/v1/snapshot", {"snapshot": snapshot})
                self.assertEqual((400, 3), (answer.status, answer.json["code"]), answer)
        self.assertEqual({}, tracker.clusters(other))


class Files(SnapshotTestCase):
    def setUp(self):
        super().setUp()
        self.server = self.over_sqlite()
        self.fill(self.server)
        self.ctl_ok(self.server, "snapshot", "save", self.file)
        self.content = Path(self.file).read_bytes()

    def test_only_its_owner_can_read_it(self):
        os.chmod(self.file, 0o644)
        self.ctl_ok(self.server, "snapshot", "save", self.file)
        self.assertEqual(0o600, stat.S_IMODE(os.stat(self.file).st_mode))

    def test_show_prints_who_set_what_and_why(self):
        code, out, _ = harness.qvtctl("snapshot", "show", self.file, text=False)
        self.assertEqual(0, code)
        self.assertRegex(out.decode(), r"silo cordoned +CORDONED +20\S+Z +ann +disk fails\n")
        self.assertRegex(out.decode(), r"silo drained +DRAINING +20\S+Z +bob +new kernel\n")
        self.assertRegex(out.decode(), r"default policy +RANGE \^1\.2 ")

    def expect_refusal(self, content, why):
        """Nothing changes, whatever --force says."""
        Path(self.file).write_bytes(content)
        other = self.serve()
        self.assertIn(why, self.ctl_fails(REFUSED, other, "snapshot", "restore", self.file, "--force"))
        self.assertEqual({}, tracker.clusters(other))
        self.assertEqual(REFUSED, harness.qvtctl("snapshot", "show", self.file, text=False).returncode)

    def test_a_cut_file_is_refused_wherever_it_was_cut(self):
        for size in range(0, len(self.content), 7):
            code, out, _ = harness.qvtctl("snapshot", "show", "-", input=self.content[:size], text=False)
            self.assertEqual((REFUSED, b""), (code, out), size)
        self.expect_refusal(self.content[:-1], "is cut: it has")

    def test_a_damaged_file_is_refused(self):
        self.expect_refusal(self.content[:-9] + b"x" + self.content[-8:], "its checksum is another one")
        self.expect_refusal(self.content + b"x", "goes on behind its end")

    def test_another_file_is_refused(self):
        self.expect_refusal(harness.QVTCTL.read_bytes()[:5000], "is not a valid snapshot")

    def test_a_file_of_a_newer_version_is_refused(self):
        self.expect_refusal(self.content.replace(b"qvt-snapshot 1 ", b"qvt-snapshot 2 ", 1), "has format 2")

    def test_a_file_that_cannot_be_written_leaves_the_old_one(self):
        for path, code in ((f"{self.folder}/none/file", REFUSED), ("/dev/null", USAGE)):
            self.ctl_fails(code, self.server, "snapshot", "save", path)
        empty = self.serve()
        self.ctl_fails(NOT_FOUND, empty, "snapshot", "save", self.file)
        self.assertEqual(self.content, Path(self.file).read_bytes())
        self.assertEqual({"snapshot"}, {name for name in os.listdir(self.folder) if "snapshot" in name})


if __name__ == "__main__":
    harness.main()
