#!/usr/bin/python3
"""The disk of a tracker's SQLite file hangs, the file is deleted, or a backup meets the -wal file of a later state."""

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

# The tracker looks for deleted files every 5 s.
LINK_CHECK_S = 5


class DiskCase(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.data = Path(self.folder, "data")
        self.data.mkdir()
        self.database, self.wal = self.data / "qvt.db", self.data / "qvt.db-wal"
        self.store = f"sqlite:{self.database}"

    def register(self, silo_id, actor_type="Cart"):
        silo = {"siloId": silo_id, "address": silo_id, "port": 1, "actorTypeVersions": {actor_type: {"version": "1.0.0"}}}
        self.assertEqual(200, self.server.curl("POST", "/v1/silos", {"silo": silo}).status)

    def page(self, path):
        return self.server.curl("GET", path)

    def problems(self):
        return [(one["kind"].removeprefix("PROBLEM_KIND_"), one["severity"]) for one in self.page("/v1/status").json["problems"]]

    def gauge(self, name):
        return int(re.search(rf"^{name} (\d+)$", self.page("/metrics").body, re.MULTILINE)[1])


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

    def test_slow_syncs_without_a_pause_are_no_hang(self):
        self.slow.touch()
        for number in range(5):
            self.register(f"slow-{number}")
        self.assertNotIn("store hangs", self.server.log())


class Deletions(DiskCase):
    def expect_report(self, file):
        until(lambda: f'level=error event="store deleted" file="{file}"' in self.server.log(), what="the error line")
        self.assertEqual([("STORE_DELETED", "SEVERITY_CRITICAL")], self.problems())
        self.assertEqual(1, self.gauge("qvt_store_deleted"))

    def test_a_deleted_database_is_reported_and_takes_writes_and_stays_deleted(self):
        self.server = self.serve(store=self.store)
        self.register("before")
        self.database.unlink()
        self.expect_report("the database file")

        self.register("after")
        self.assertEqual(200, self.page("/readyz/writes").status)
        self.server.restart()
        self.assertEqual([], self.page("/v1/silos").json["silos"])

    def test_a_deleted_wal_file_is_reported(self):
        self.server = self.serve(store=self.store)
        self.register("before")
        self.wal.unlink()
        self.expect_report("the database's -wal file")

    def test_links_and_a_moved_folder_are_no_fault_and_the_lock_stays(self):
        self.database.touch()
        Path(self.folder, "link.db").symlink_to(self.database)
        self.server = self.serve(store=f"sqlite:{self.folder}/link.db")
        self.register("before")
        moved = self.data.rename(Path(self.folder, "moved"))

        time.sleep(LINK_CHECK_S + 2)
        self.assertEqual(([], 0), (self.problems(), self.gauge("qvt_store_deleted")))
        other = sqlite3.connect(moved / "qvt.db", timeout=0)
        self.addCleanup(other.close)
        with self.assertRaisesRegex(sqlite3.OperationalError, "locked"):
            other.execute("SELECT * FROM logs")


class Restores(DiskCase):
    def fail_to_start(self):
        """Returns the message. The tracker must leave all files that have content as they are."""
        def contents():
            return {path.name: path.read_bytes() for path in self.data.iterdir() if path.stat().st_size > 0}

        before = contents()
        done = subprocess.run([harness.BIN_DIR / "qvtd", "--store", self.store, "--grpc-listen", "127.0.0.1:0",
                               "--http-listen", "127.0.0.1:0"], capture_output=True, text=True, timeout=harness.PATIENCE_S)
        self.assertGreater(done.returncode, 0, done.stderr)
        self.assertTrue(before == contents(), "the files have changed")
        return done.stderr.splitlines()[-1]

    def test_a_backup_beside_a_later_wal_file_is_refused_until_that_is_deleted(self):
        backup = f"{self.folder}/backup.db"
        self.server = self.serve(store=self.store)
        self.ctl("policy", "set", "Saved", "--mode", "backward")
        self.server.stop()
        shutil.copy(self.database, backup)

        self.server.start()
        for number in range(100):
            self.register(f"checkpointed-{number}", f"Cart{number}")
        self.server.restart()
        for number in range(10):
            self.register(f"logged-{number}", f"Order{number}")
        self.server.kill()

        shutil.copy(backup, self.database)
        self.assertIn("delete the older qvt.db-wal", self.fail_to_start())

        self.wal.unlink()
        self.server.start()
        self.assertIn("Saved", self.ctl("policy", "list"))
        self.assertEqual([], self.page("/v1/silos").json["silos"])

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
