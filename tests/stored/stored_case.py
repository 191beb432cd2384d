"""Opens the files of a release with today's tracker."""

import os
import time
from pathlib import Path

from imports import harness
from scene_case import SceneCase
from stored import FLAGS, HERE, HOME_FLAGS, pb, read_packed

from clock import SteppedClock
from redis_harness import RedisServer


class StoredCase(SceneCase):
    def setUp(self):
        super().setUp()
        self.clock = SteppedClock(self.folder)

    def go_back_to(self, file):
        """Sets the clock of the servers to a minute after the release has stopped, because records expire with time."""
        self.clock.set_ahead_s(file.snapshots[0].time.seconds + 60 - int(time.time()))

    def read_records(self, release, store_name):
        """Also sets the clock back to their time."""
        stored = pb.SnapshotFile.FromString(read_packed(HERE / release.name / f"{store_name}.records.gz"))
        self.go_back_to(stored)
        return stored

    def read_snapshot(self, release):
        """Also sets the clock back to its time."""
        file = HERE / release.name / "snapshot.qvt"
        stored = pb.SnapshotFile.FromString(file.read_bytes().partition(b"\n")[2])
        self.go_back_to(stored)
        return file, stored

    def unpack_sqlite(self, release, store_name):
        """Returns the path of the database. Its -wal file lies beside it, if the release has left one."""
        for packed in (HERE / release.name).glob(f"{store_name}.db*.gz"):
            Path(self.folder, f"{release.name}-{packed.stem}").write_bytes(read_packed(packed))
        return Path(self.folder, f"{release.name}-{store_name}.db")

    def unpack_redis(self, release):
        """The server has not started yet."""
        redis = RedisServer(environment=self.clock.environment)
        Path(redis.folder, "dump.rdb").write_bytes(read_packed(HERE / release.name / "redis.rdb.gz"))
        return redis

    def open_tracker(self, store):
        sanitizer = {"ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
        return harness.Server(store, [*FLAGS, *HOME_FLAGS], self.clock.environment | sanitizer)
