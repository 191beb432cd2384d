#!/usr/bin/python3
"""Today's tracker opens the SQLite file, the Redis dump and the snapshot of each release."""

import contextlib
import os
import sqlite3
import time
from pathlib import Path

from imports import harness
from scene_case import SceneCase
from stored import CLUSTERS, FLAGS, HERE, HOME_FLAGS, RELEASES, ROLLOUTS, STEPS, ask, pb, read_packed, show_records

from clock import SteppedClock
from redis_harness import RedisServer

FORMAT = 4


def register_silos(server, snapshot):
    """A restore drains only a silo that is registered with the incarnation in the snapshot."""
    for silo in (entry.record.silo for entry in snapshot.records if entry.record.kind == pb.RECORD_KIND_SILO):
        held = {"incarnation": str(silo.incarnation), "storeId": snapshot.position.store_id}
        ask(server, "POST", "silos", {"silo": {"siloId": silo.silo_id, "address": silo.silo_id, "port": 9000}, "held": held})


def drop_untried_builds(snapshot):
    """A restore leaves these builds out, because their rollouts start again when their silos register."""
    for service in (entry.record.service for entry in snapshot.records):
        for build in [build for build in service.builds if build.standing == pb.STANDING_UNTRIED]:
            service.builds.remove(build)


class Stored(SceneCase):
    def setUp(self):
        super().setUp()
        self.clock = SteppedClock(self.folder)

    def go_back_to(self, file):
        """Sets the clock of the servers to a minute after the release has stopped, because records expire with time."""
        self.clock.set_ahead_s(file.snapshots[0].time.seconds + 60 - int(time.time()))

    def open_tracker(self, store):
        sanitizer = {"ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
        return harness.Server(store, [*FLAGS, *HOME_FLAGS], self.clock.environment | sanitizer)

    def expect_whole(self, release, store, stored):
        """The second start reads what the first one has migrated."""
        with self.open_tracker(store) as server:
            self.expect_fields(stored, show_records(server, release))
            for cluster in CLUSTERS:
                ask(server, "PUT", f"clusters/{cluster}/actor-types/Later/policy", {"policy": {"minReady": 1}})

        with self.open_tracker(store) as server:
            self.expect_fields(stored, show_records(server, release))
            self.expect_policy_without_inheritance(release, server)
            self.expect_scene(release, server)

    def expect_policy_without_inheritance(self, release, server):
        """The release has stored this policy without `inherits`, which meant false."""
        if release.stores >= STEPS:
            [policy] = [each for each in ask(server, "GET", "policies")["policies"] if each.get("actorType") == "Invoice"]
            entries = ask(server, "GET", "audit?actorType=Invoice")["entries"]
            [audited] = [entry["after"]["policy"] for entry in entries if entry["kind"] == "RECORD_KIND_POLICY"]
            self.assertEqual((False, False), (policy["inherits"], audited["inherits"]))

    def read_records(self, release, store_name):
        stored = pb.SnapshotFile.FromString(read_packed(HERE / release.name / f"{store_name}.records.gz"))
        self.go_back_to(stored)
        return stored

    def test_each_folder_belongs_to_a_release(self):
        self.assertEqual({release.name for release in RELEASES}, {file.parent.name for file in HERE.glob("*/*.gz")})

    def test_each_sqlite_file_opens_whole(self):
        for release in RELEASES:
            with self.subTest(release=release.name):
                stored = self.read_records(release, "sqlite")
                file = Path(self.folder, f"{release.name}.db")
                file.write_bytes(read_packed(HERE / release.name / "sqlite.db.gz"))

                self.expect_whole(release, f"sqlite:{file}", stored)
                with contextlib.closing(sqlite3.connect(file)) as database:
                    self.assertEqual((FORMAT,), database.execute("PRAGMA user_version").fetchone())

    def test_each_redis_dump_opens_whole(self):
        for release in RELEASES:
            stored = self.read_records(release, "redis")
            redis = RedisServer(environment=self.clock.environment)
            Path(redis.folder, "dump.rdb").write_bytes(read_packed(HERE / release.name / "redis.rdb.gz"))

            with self.subTest(release=release.name), redis:
                for part in stored.snapshots:
                    keys = redis.cli("HKEYS", f"{{qvt:{part.cluster}}}:records").split()
                    self.assertEqual(len(part.records), sum("/" in key for key in keys), "the list of records is incomplete")

                self.expect_whole(release, redis.url, stored)
                for cluster in CLUSTERS:
                    fields = redis.cli("HMGET", f"{{qvt:{cluster}}}:records", "format", "hold", "unshared", "unshared4")
                    self.assertEqual(str(FORMAT), fields)

    def test_each_snapshot_is_restored_whole(self):
        for release in (release for release in RELEASES if release.stores >= ROLLOUTS):
            file = HERE / release.name / "snapshot.qvt"
            stored = pb.SnapshotFile.FromString(file.read_bytes().partition(b"\n")[2])
            self.go_back_to(stored)

            with self.subTest(release=release.name), self.open_tracker("memory") as server:
                register_silos(server, stored.snapshots[0])
                harness.qvtctl("snapshot", "restore", file, server=server, check=True)
                self.expect_policy_without_inheritance(release, server)

                drop_untried_builds(stored.snapshots[0])
                shown = [server.stub().GetSnapshot(pb.GetSnapshotRequest(cluster=name)).snapshot for name in CLUSTERS]
                self.expect_fields(stored, pb.SnapshotFile(snapshots=shown))


if __name__ == "__main__":
    harness.main()
