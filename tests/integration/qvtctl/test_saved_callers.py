#!/usr/bin/python3
"""Callers, and the last finds of builds, outlast the tracker that has counted them."""

import re
import resource
import sqlite3
import time
from contextlib import closing
from pathlib import Path

from imports import harness
import redis_harness
from harness import until
from needs_case import Case

SAVED_KEY = "{qvt:default}:soft:saved"


class SavingCase(Case):
    def begin(self, store):
        self.server = self.serve(store=store)
        self.deploy("orders-1.0-a front-1.0-a")
        self.deploy("orders-1.1-a")

    def expect_callers(self, *names):
        until(lambda: self.needs() == {"1.0": list(names)}, what=f"the callers {names}")

    def expect_log(self, pattern):
        until(lambda: re.search(pattern, self.server.log()), what=pattern)


class Sqlite(SavingCase):
    def setUp(self):
        super().setUp()
        store = self.sqlite()
        self.file = store.removeprefix("sqlite:")
        self.begin(store)

    def sql(self, statement):
        with closing(sqlite3.connect(self.file)) as database, database:
            return database.execute(statement).fetchall()

    def crash_when_saved(self, caller):
        """No request wakes the tracker before the save. The write after the save shows that it is committed."""
        files = (Path(self.file + "-wal"), Path(self.file))  # a checkpoint moves the save from the first to the second
        until(lambda: any(caller.encode() in file.read_bytes() for file in files), 8, f"the save of {caller}")
        self.deploy(f"front-1.0-{time.monotonic_ns()}")
        self.server.restart(crash=True)

    def test_planned_restarts_forget_no_caller(self):
        self.find("1.0", "billing")
        self.find("1.0", "checkout")
        self.server.restart()
        self.server.restart()
        self.expect_callers("billing", "checkout")

    def test_crashes_forget_no_caller_and_pile_up_no_parts(self):
        callers = ("billing", "checkout", "nightly")
        for caller in callers:
            self.find("1.0", caller)
            self.crash_when_saved(caller)
        self.expect_callers(*callers)

        self.server.stop()
        self.assertEqual([(1,)], self.sql("SELECT count(*) FROM saved"))

    def test_a_tracker_without_callers_saves_nothing(self):
        self.server.restart()
        self.server.stop()
        self.assertEqual([], self.sql("SELECT name FROM sqlite_schema WHERE name = 'saved'"))

    def test_a_failed_save_is_repeated(self):
        pid, unlimited = self.server.process.pid, resource.RLIM_INFINITY
        resource.prlimit(pid, resource.RLIMIT_FSIZE, (1, unlimited))
        self.find("1.0", "billing")
        self.assertEqual(429, self.ask("DELETE", "/v1/silos/front-1.0-a").status)

        resource.prlimit(pid, resource.RLIMIT_FSIZE, (unlimited, unlimited))
        self.crash_when_saved("billing")
        self.expect_callers("billing")

    def test_failed_saves_are_logged_once(self):
        self.server.stop()
        self.sql("CREATE TABLE saved (id INTEGER PRIMARY KEY, store_id TEXT, part BLOB CHECK (part IS NULL))")
        self.server.start()
        self.find("1.0", "billing")
        self.expect_log('level=warn event="callers not saved" cluster=default .*constraint failed')

        self.server.stop()  # the tracker tries to save once more
        self.assertEqual(1, self.server.log().count("callers not saved"))

    def test_damaged_parts_are_replaced(self):
        self.find("1.0", "billing")
        self.server.stop()
        self.sql("UPDATE saved SET part = substr(part, 1, 30)")

        self.server.start()
        self.find("1.0", "checkout")
        self.crash_when_saved("checkout")
        self.expect_callers("checkout")

    def test_a_deleted_cluster_leaves_no_part(self):
        self.find("1.0", "billing")
        self.crash_when_saved("billing")
        self.run_ok("cluster", "delete", "default", "--force")
        until(lambda: "revision" not in self.ok("GET", "/v1/status").get("position", {}))

        self.server.stop()
        self.assertEqual([], self.sql("SELECT id FROM saved"))


class Redis(SavingCase, redis_harness.TestCase):
    def test_a_refused_save_is_logged_and_repeated(self):
        redis = self.use(redis_harness.RedisServer())
        self.begin(redis.url)
        redis.cli("SET", SAVED_KEY, "not a hash")
        self.find("1.0", "front-1.0-a")
        self.expect_log('level=warn event="callers not saved" cluster=default')

        redis.cli("DEL", SAVED_KEY)
        self.expect_log("callers saved again")
        self.assertEqual("hash", redis.cli("TYPE", SAVED_KEY))

    def test_the_finds_of_a_build_outlast_all_trackers_but_not_the_cluster(self):
        redis = self.use(redis_harness.RedisServer())
        self.begin(redis.url)
        self.find("1.0", "billing")
        self.find("1.0", "front-1.0-a")
        until(lambda: redis.cli("EXISTS", SAVED_KEY) == "1")

        # The second tracker has only heard of the find, and saves it when Redis lacks it.
        self.server.kill()
        redis.cli("DEL", SAVED_KEY)
        self.server.start()
        until(lambda: redis.cli("EXISTS", SAVED_KEY) == "1")

        # The published callers expire, as after 10 minutes without a tracker.
        for _ in range(2):
            self.server.kill()
            redis.cli("DEL", "{qvt:default}:soft:demand")
            self.server.start()
            self.expect_callers("front 1.0")

        self.run_ok("cluster", "delete", "default", "--force")
        until(lambda: redis.cli("EXISTS", SAVED_KEY) == "0")


if __name__ == "__main__":
    harness.main()
