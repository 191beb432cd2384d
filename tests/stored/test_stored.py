#!/usr/bin/python3
"""Today's tracker opens the SQLite file, the Redis dump and the snapshot of each release."""

import contextlib
import sqlite3

from imports import harness
from stored import CLUSTERS, HERE, LABELS, OLD_FORMS, RELEASES, ROLLOUTS, STEPS, ask, pb, show_records
from stored_case import StoredCase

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

        # A build has a name only while another one has the same id.
        if len(service.builds) == 1:
            service.builds[0].ClearField("name")


class Stored(StoredCase):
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
        """Up to 0.9.0, a release has stored the policy of Invoice without `inherits`, which meant false."""
        if release.stores >= STEPS:
            name = "Audit" if release.stores >= LABELS else "Invoice"
            [policy] = [each for each in ask(server, "GET", "policies")["policies"] if each.get("actorType") == name]
            entries = ask(server, "GET", f"audit?actorType={name}")["entries"]
            audited = {entry["after"]["policy"]["inherits"] for entry in entries if entry["kind"] == "RECORD_KIND_POLICY"}
            self.assertEqual((False, {False}), (policy["inherits"], audited))

    def test_each_folder_belongs_to_a_release(self):
        names = {release.name for release in (*RELEASES, OLD_FORMS)}
        self.assertEqual(names, {file.parent.name for file in HERE.glob("*/*.gz")})

    def test_each_sqlite_file_opens_whole(self):
        for release in RELEASES:
            with self.subTest(release=release.name):
                stored = self.read_records(release, "sqlite")
                file = self.unpack_sqlite(release, "sqlite")

                self.expect_whole(release, f"sqlite:{file}", stored)
                with contextlib.closing(sqlite3.connect(file)) as database:
                    self.assertEqual((FORMAT,), database.execute("PRAGMA user_version").fetchone())

    def test_the_wal_file_of_a_killed_tracker_is_applied(self):
        """The -wal file of 0.9.0 has no stamp, and those of later releases have one."""
        for release in (OLD_FORMS, *(release for release in RELEASES if release.stores >= LABELS)):
            with self.subTest(release=release.name):
                stored = self.read_records(release, "killed")
                file = self.unpack_sqlite(release, "killed")

                for _ in range(2):
                    with self.open_tracker(f"sqlite:{file}") as server:
                        self.expect_fields(stored, show_records(server, release))
                    self.assertNotIn('event="store', server.log())

    def test_each_redis_dump_opens_whole(self):
        for release in RELEASES:
            stored = self.read_records(release, "redis")
            with self.subTest(release=release.name), self.unpack_redis(release) as redis:
                for part in stored.snapshots:
                    keys = redis.cli("HKEYS", f"{{qvt:{part.cluster}}}:records").split()
                    self.assertEqual(len(part.records), sum("/" in key for key in keys), "the list of records is incomplete")

                self.expect_whole(release, redis.url, stored)
                for cluster in CLUSTERS:
                    fields = redis.cli("HMGET", f"{{qvt:{cluster}}}:records", "format", "hold", "unshared", "unshared4")
                    self.assertEqual(str(FORMAT), fields)

    def test_each_snapshot_is_restored_whole(self):
        for release in (release for release in RELEASES if release.stores >= ROLLOUTS):
            file, stored = self.read_snapshot(release)
            with self.subTest(release=release.name), self.open_tracker("memory") as server:
                register_silos(server, stored.snapshots[0])
                harness.qvtctl("snapshot", "restore", file, server=server, check=True)
                self.expect_policy_without_inheritance(release, server)

                drop_untried_builds(stored.snapshots[0])
                shown = [server.stub().GetSnapshot(pb.GetSnapshotRequest(cluster=name)).snapshot for name in CLUSTERS]
                self.expect_fields(stored, pb.SnapshotFile(snapshots=shown))


if __name__ == "__main__":
    harness.main()
