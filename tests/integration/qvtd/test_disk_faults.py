#!/usr/bin/python3
"""The disk of a tracker's SQLite file hangs, or somebody deletes, replaces, moves or restores the file."""

import contextlib
import os
import re
import shutil
import sqlite3
import subprocess
import time
from pathlib import Path

from imports import harness
from harness import until

SHIM = Path(__file__).resolve().parent / "disk_shim.c"

# An idle tracker moves its -wal file into the database after this time.
CHECKPOINT_S = 3
PAGE_BYTES = 4096
STAMP_MARK = b"qvt-stamp:"
MENDED = 'level=warn event="store mended"'


class DiskCase(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.data = Path(self.folder, "data")
        self.data.mkdir()
        self.database, self.wal = self.data / "qvt.db", self.data / "qvt.db-wal"
        self.store = f"sqlite:{self.database}"

    def register(self, silo_id, actor_type="Cart", **more):
        silo = {"siloId": silo_id, "address": silo_id, "port": 1, "actorTypeVersions": {actor_type: {"version": "1.0.0"}}}
        self.assertEqual(200, self.server.curl("POST", "/v1/silos", {"silo": silo | more}).status)

    def set_policy(self, actor_type):
        self.ctl("policy", "set", actor_type, "--mode", "backward")

    def policies(self):
        return [policy["actorType"] for policy in self.page("/v1/policies").json["policies"]]

    def silos(self):
        return [silo["siloId"] for silo in self.page("/v1/silos").json["silos"]]

    def contents(self):
        return {path.name: path.read_bytes() for path in self.data.iterdir()}

    def remove_stamp(self, database):
        """The file then looks as if an earlier release had written it."""
        with contextlib.closing(sqlite3.connect(database)) as connection:
            connection.executescript("DROP TABLE stamp; VACUUM")

    def page(self, path):
        return self.server.curl("GET", path)

    def problems(self):
        return [(one["kind"].removeprefix("PROBLEM_KIND_"), one["severity"]) for one in self.page("/v1/status").json["problems"]]

    def gauge(self, name):
        return int(re.search(rf"^{name} (\d+)$", self.page("/metrics").body, re.MULTILINE)[1])

    def expect_lock(self, database):
        with contextlib.closing(sqlite3.connect(database, timeout=0)) as other:
            self.assertRaisesRegex(sqlite3.OperationalError, "locked", other.execute, "SELECT * FROM logs")

    def expect_no_alarm(self):
        self.assertEqual(([], 0), (self.problems(), self.gauge("qvt_store_deleted")))
        self.assertNotRegex(self.server.log(), "level=(warn|error)")

    def expect_refusal(self, cause, *words):
        refused = harness.qvtctl(*words, server=self.server)
        self.assertNotEqual(0, refused.returncode)
        self.assertRegex(refused.stderr, f"nothing was written, because .*{cause}. Save a snapshot")
        self.assertNotIn(self.folder, refused.stderr)

    def expect_given_up(self, cause):
        """The first registration usually meets the fault before the idle check does. It must succeed all the same."""
        self.register("unsaved")
        self.assertIn("unsaved", self.ctl("find", "Cart"))
        self.expect_refusal(cause, "policy", "set", "Refused", "--mode", "backward")

        self.assertEqual([("STORE_DELETED", "SEVERITY_CRITICAL")], self.problems())
        self.assertEqual((1, 200), (self.gauge("qvt_store_deleted"), self.page("/readyz/writes").status))
        until(lambda: re.search(f'level=error event="store deleted" why=".*{cause}"', self.server.log()), what="the error line")


class Hangs(DiskCase):
    def setUp(self):
        super().setUp()
        library = f"{self.folder}/disk_shim.so"
        subprocess.run(["cc", "-std=c17", "-shared", "-fPIC", "-o", library, str(SHIM)], check=True, timeout=60)

        self.slow, self.hangs = Path(self.folder, "slow"), Path(self.folder, "hangs")
        self.server = self.serve(store=self.store, environment={
            "LD_PRELOAD": library, "DISK_SLOW": str(self.slow), "DISK_HANGS": str(self.hangs),
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"})
        self.addCleanup(self.hangs.unlink, missing_ok=True)
        self.addCleanup(self.slow.unlink, missing_ok=True)
        self.register("cart-1")

    def health_of_writes(self):
        check = self.server.channel().unary_unary("/grpc.health.v1.Health/Check")
        return {b"\x08\x01": "SERVING", b"\x08\x02": "NOT_SERVING"}[check(b"\x0a\x06writes", timeout=harness.PATIENCE_S)]

    def test_a_hung_disk_is_reported_until_it_is_repaired(self):
        self.ctl("policy", "set", "Before", "--mode", "backward")
        self.hangs.touch()
        refused = harness.qvtctl("policy", "set", "During", "--mode", "backward", "--timeout", "1s", server=self.server)
        self.assertNotEqual(0, refused.returncode)

        # No request asks the tracker meanwhile, so it has to notice the hang by itself.
        until(lambda: 'level=error event="store hangs"' in self.server.log(), what="the error line")
        self.assertEqual("NOT_SERVING", self.health_of_writes())
        self.assertEqual([("STORE_HANGS", "SEVERITY_CRITICAL")], self.problems())
        self.assertGreaterEqual(self.gauge("qvt_store_hung_seconds"), 10)
        self.assertEqual([200, 200, 503], [self.page(path).status for path in ("/healthz", "/readyz", "/readyz/writes")])
        self.assertIn("hangs", self.page("/readyz/writes").json["message"])
        self.assertIn("cart-1", self.ctl("find", "Cart"))

        self.hangs.unlink()
        until(lambda: self.page("/readyz/writes").status == 200, what="the end of the hang")
        self.assertEqual(([], 0, "SERVING"), (self.problems(), self.gauge("qvt_store_hung_seconds"), self.health_of_writes()))
        self.assertEqual(1, self.server.log().count('event="store hangs"'))
        self.assertIn('event="store no longer hangs"', self.server.log())

        self.ctl("policy", "set", "After", "--mode", "backward")
        self.server.restart(crash=True)
        self.assertRegex(self.ctl("policy", "list"), r"(?s)After.*Before")
        self.assertIn("cart-1", self.ctl("find", "Cart"))

    def test_the_first_stop_check_after_a_restart_waits_for_the_saved_callers(self):
        self.ctl("silo", "register", "gpu-1", "--address", "gpu:1", "--type", "Cart=1.0.0", "--label", "gpu=a100")
        self.ctl("find", "Cart", "--label", "gpu", "--caller", "trainer")
        self.server.stop()

        self.slow.touch()
        self.server.start()
        check = self.server.curl("POST", "/v1/stop-check", {"siloIds": ["gpu-1"]}).json
        self.assertEqual("STOP_RESULT_BLOCKED", check["result"])

    def test_slow_syncs_without_a_pause_are_no_hang(self):
        self.slow.touch()
        for number in range(5):
            self.register(f"slow-{number}")
        self.assertNotIn("store hangs", self.server.log())


class Deletions(DiskCase):
    def setUp(self):
        super().setUp()
        self.server = self.serve(store=self.store)
        self.set_policy("Before")
        self.register("before")

    def expect_everything_after_a_crash(self, *silos):
        self.assertEqual(([], 0), (self.problems(), self.gauge("qvt_store_deleted")))
        self.server.restart(crash=True)
        self.assertEqual((["Before"], [*silos, "before"]), (self.policies(), self.silos()))
        self.assertEqual({"qvt.db", "qvt.db-wal", "qvt.db-reserve"}, set(self.contents()))

    def test_each_deleted_file_is_written_anew_before_the_next_write(self):
        silos = []
        for count, files in enumerate(([self.database], [self.wal], [self.database, self.wal]), 1):
            for file in files:
                file.unlink()
            silos.append(f"after-{count}")
            self.register(silos[-1])
            until(lambda count=count: self.server.log().count(MENDED) == count, what="the warning")
            self.expect_lock(self.database)
            self.expect_everything_after_a_crash(*silos)

    def test_an_idle_tracker_notices_the_deletion(self):
        self.database.unlink()
        until(lambda: MENDED in self.server.log(), what="the warning")
        self.assertEqual(0o600, self.database.stat().st_mode & 0o777)
        self.expect_everything_after_a_crash()

    def test_a_tracker_that_stops_notices_the_deletion(self):
        self.database.unlink()
        self.assertEqual(0, self.server.stop())
        self.assertIn(MENDED, self.server.log())
        self.server.start()
        self.expect_everything_after_a_crash()

    def test_the_target_of_a_symbolic_link_is_written_anew(self):
        link = Path(self.folder, "link.db")
        link.symlink_to(self.database)
        self.server.store = f"sqlite:{link}"
        self.server.restart()

        self.database.unlink()
        self.register("after")
        self.assertTrue(link.is_symlink())
        self.expect_everything_after_a_crash("after")

    def test_a_deleted_folder_stays_deleted(self):
        shutil.rmtree(self.data)
        self.expect_given_up("cannot write it anew")
        self.assertEqual(0, self.server.stop())
        self.assertFalse(self.data.exists())


class Replacements(DiskCase):
    def setUp(self):
        super().setUp()
        self.server = self.serve(store=self.store)
        self.set_policy("Saved")
        self.backup = shutil.copy(self.database, f"{self.folder}/backup.db")
        self.set_policy("Later")
        self.register("before")

    def expect_untouched_files(self):
        """Also starts the tracker again."""
        before = self.contents()
        self.expect_given_up("replaced or overwritten")
        self.assertEqual(0, self.server.stop())
        self.assertTrue(before == self.contents(), "the files have changed")
        self.server.start()

    def test_a_backup_of_the_same_size_is_copied_over_the_database(self):
        self.assertEqual(os.path.getsize(self.backup), self.database.stat().st_size)
        with self.database.open("r+b") as file:
            file.write(Path(self.backup).read_bytes())
        self.expect_untouched_files()
        self.assertEqual((["Saved"], []), (self.policies(), self.silos()))

    def test_a_backup_is_moved_over_the_database(self):
        os.rename(self.backup, self.database)
        self.expect_untouched_files()
        self.assertEqual((["Saved"], []), (self.policies(), self.silos()))

    def test_the_database_changes_its_size(self):
        with self.database.open("ab") as file:
            file.write(bytes(4096))
        self.expect_untouched_files()

    def test_the_wal_file_is_emptied(self):
        os.truncate(self.wal, 0)
        self.expect_untouched_files()

    def test_the_wal_file_is_replaced(self):
        os.rename(shutil.copy(self.wal, f"{self.folder}/copy"), self.wal)
        self.expect_untouched_files()

    def test_the_write_that_meets_the_other_file_is_refused_if_it_is_a_decision(self):
        os.rename(self.backup, self.database)
        self.expect_refusal("replaced or overwritten", "policy", "set", "First", "--mode", "backward")
        self.assertEqual(["Later", "Saved"], self.policies())

    def test_silos_expire_and_new_clusters_begin(self):
        os.rename(self.backup, self.database)
        self.register("short-lived", leaseTtl="2s")
        self.ctl("silo", "register", "first", "--cluster", "other", "--address", "first:1", "--type", "Cart=1.0.0")
        self.assertIn("first", self.ctl("find", "Cart", "--cluster", "other"))
        until(lambda: "short-lived" not in self.ctl("find", "Cart"), what="the expiry")

    def test_the_guard_rolls_a_bad_build_back_although_an_operator_cannot(self):
        self.ctl("policy", "set", "--steps", "10%:1h,100%")
        self.register("old", "Order", service="orders", buildId="good")
        until(lambda: self.standings() == {"good": "STANDING_PROVEN"}, what="the first build")
        os.rename(self.backup, self.database)
        self.expect_given_up("replaced or overwritten")

        self.register("new", "Order", service="orders", buildId="bad")
        until(lambda: self.page("/v1/rollouts/1").status == 200, what="the rollout")
        self.expect_refusal("replaced or overwritten", "rollout", "rollback", "orders")

        def is_rejected():
            for silo_id, failed in (("old", 0), ("new", 500)):
                calls = [{"actorType": "Order", "version": "1.0.0", "ok": 1000 - failed, "failed": failed}]
                self.assertEqual(200, self.server.curl("POST", f"/v1/silos/{silo_id}/heartbeat", {"calls": calls}).status)
            return self.standings()["bad"] == "STANDING_REJECTED"

        until(is_rejected, what="the rollback")
        found = self.page("/v1/actor-types/Order/compatible-silos").json["silos"]
        self.assertEqual(["old"], [silo["siloId"] for silo in found])

    def standings(self):
        services = self.page("/v1/services").json["services"]
        return {build["buildId"]: build["standing"] for service in services for build in service["builds"]}


class HarmlessEvents(DiskCase):
    def test_links_times_modes_and_moves_are_no_fault_and_the_lock_stays(self):
        self.database.touch()
        Path(self.folder, "link.db").symlink_to(self.database)
        self.server = self.serve(store=f"sqlite:{self.folder}/link.db")
        hard_link, moved = Path(self.folder, "hard.db"), Path(self.folder, "moved")

        # The tracker checks its files before each write.
        events = [lambda: os.utime(self.database, (0, 0)), lambda: self.database.chmod(0o640),
                  lambda: os.link(self.database, hard_link), hard_link.unlink,
                  lambda: shutil.copytree(self.data, f"{self.folder}/copy"), lambda: self.data.rename(moved)]
        for number, event in enumerate(events):
            event()
            self.register(f"cart-{number}")
            self.set_policy(f"Cart{number}")
        self.expect_lock(moved / "qvt.db")

        self.register("last")
        self.server.store = f"sqlite:{moved}/qvt.db"
        self.server.restart(crash=True)
        self.assertEqual((len(events), len(events) + 1), (len(self.policies()), len(self.silos())))
        self.expect_no_alarm()

    def test_a_crash_after_any_page_of_a_checkpoint_loses_nothing(self):
        self.server = self.serve(store=self.store)
        for number in range(10):
            self.register(f"cart-{number}", labels={"filler": "x" * 200})
        self.server.kill()
        before, log = self.database.read_bytes(), self.wal.read_bytes()
        self.server.start().stop()
        after = self.database.read_bytes()

        for written in range(0, len(after) + 1, PAGE_BYTES):
            self.database.write_bytes(after[:written] + before[written:])
            self.wal.write_bytes(log)
            self.server.start()
            self.register("later")
            self.server.restart(crash=True)
            self.assertEqual(11, len(self.silos()))
            self.server.kill()
        self.server.start()
        self.expect_no_alarm()


class Checkpoints(DiskCase):
    def test_the_file_has_a_decision_when_it_is_acknowledged(self):
        self.server = self.serve(store=self.store)
        self.set_policy("Decided")
        self.server.kill()
        self.assertEqual(0, self.wal.stat().st_size)
        self.server.start()
        self.assertEqual(["Decided"], self.policies())

    def test_an_idle_tracker_empties_its_wal_file_and_then_writes_nothing(self):
        def times():
            return [file.stat().st_mtime_ns for file in (self.database, self.wal)]

        self.server = self.serve(store=self.store)
        self.register("cart-1")
        until(lambda: self.wal.stat().st_size == 0, what="the checkpoint")
        before = times()
        time.sleep(CHECKPOINT_S + 1)
        self.assertEqual(before, times())

    def test_a_file_of_an_earlier_release_gets_a_stamp_without_a_write(self):
        self.server = self.serve(store=self.store)
        self.server.stop()
        self.remove_stamp(self.database)
        backup = self.database.read_bytes()

        self.server.start()
        until(lambda: STAMP_MARK in self.database.read_bytes() and self.wal.stat().st_size == 0, what="the stamp")
        self.expect_no_alarm()
        self.database.write_bytes(backup)
        self.expect_given_up("replaced or overwritten")


class Restores(DiskCase):
    def fail_to_start(self):
        """Returns the message. The tracker must leave all files that have content as they are."""
        def contents():
            return {name: content for name, content in self.contents().items() if content}

        before = contents()
        done = subprocess.run([harness.BIN_DIR / "qvtd", "--store", self.store, "--grpc-listen", "127.0.0.1:0",
                               "--http-listen", "127.0.0.1:0"], capture_output=True, text=True, timeout=harness.PATIENCE_S)
        self.assertGreater(done.returncode, 0, done.stderr)
        self.assertTrue(before == contents(), "the files have changed")
        return done.stderr.splitlines()[-1]

    def crash_after_a_backup(self):
        """Returns the backup. The database has changed since, and its -wal file has more changes."""
        self.server = self.serve(store=self.store)
        self.set_policy("Saved")
        self.server.stop()
        backup = shutil.copy(self.database, f"{self.folder}/backup.db")

        self.server.start()
        self.set_policy("Later")
        self.register("logged")
        self.server.kill()
        return backup

    def test_a_backup_beside_a_later_wal_file_is_served_alone(self):
        shutil.copy(self.crash_after_a_backup(), self.database)
        log = self.wal.read_bytes()

        self.server.start()
        self.assertEqual((["Saved"], [], []), (self.policies(), self.silos(), self.problems()))
        until(lambda: re.search(f"{MENDED}.*renamed it to -wal.old", self.server.log()), what="the warning")
        self.assertTrue(log == self.contents()["qvt.db-wal.old"], "the old log has changed")

    def test_a_backup_without_a_stamp_is_refused_until_the_later_wal_file_is_deleted(self):
        backup = self.crash_after_a_backup()
        self.remove_stamp(backup)
        shutil.copy(backup, self.database)
        self.assertIn("delete the older qvt.db-wal", self.fail_to_start())

        self.wal.unlink()
        self.server.start()
        self.assertEqual((["Saved"], []), (self.policies(), self.silos()))

    def test_a_backup_keeps_its_own_wal_file(self):
        self.crash_after_a_backup()
        both = shutil.copytree(self.data, f"{self.folder}/both")
        self.server.start()
        self.set_policy("Last")
        self.register("last")
        self.server.kill()

        shutil.copytree(both, self.data, dirs_exist_ok=True)
        self.server.start()
        self.assertEqual((["Later", "Saved"], ["logged"]), (self.policies(), self.silos()))
        self.expect_no_alarm()

    def damage_history(self, keeps_wal):
        """The file stays a sound SQLite file, so it opens, and only the load fails."""
        self.server = self.serve(store=self.store)
        self.register("before")
        self.server.stop()

        ending = "os._exit(0)" if keeps_wal else "db.close()"
        script = f"import os, sqlite3; db = sqlite3.connect('qvt.db'); db.execute('DELETE FROM appends'); db.commit(); {ending}"
        subprocess.run(["/usr/bin/python3", "-c", script], cwd=self.data, check=True, timeout=harness.PATIENCE_S)

    def test_a_load_that_fails_leaves_the_wal_file_and_names_it(self):
        self.damage_history(keeps_wal=True)
        self.assertRegex(self.fail_to_start(), "does not lead to its head.*qvt.db-wal")

    def test_no_wal_file_is_named_if_there_was_none(self):
        self.damage_history(keeps_wal=False)
        for _ in range(2):
            self.assertRegex(self.fail_to_start(), "does not lead to its head$")


if __name__ == "__main__":
    harness.main()
