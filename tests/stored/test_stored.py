#!/usr/bin/python3
"""Today's tracker opens the SQLite file, the Redis dump and the snapshot of each release."""

import os
import time
from pathlib import Path

from google.protobuf import json_format

from imports import harness
import scene
from stored import (CALLERS, CLUSTERS, FINDINGS, FLAGS, HERE, HOME_FLAGS, RELEASES, ROLLOUTS, SERVICES, STEPS, ask, pb,
                    read_packed, show_records)

from clock import SteppedClock
from harness import until
from redis_harness import RedisServer

# A tracker may write a record again, for example to add a field or to note how long a step has run.
MAY_CHANGE = ("modRevision", "etag", "stageEtag", "stepSpent", "stepState")


def leaves(value, path):
    """Yields the path and the value of each field. The length of a list is a field too."""
    if isinstance(value, dict):
        for name in value.keys() - MAY_CHANGE:
            yield from leaves(value[name], f"{path}.{name}")
    elif isinstance(value, list):
        yield f"{path}.length", len(value)
        for index, item in enumerate(value):
            yield from leaves(item, f"{path}[{index}]")
    else:
        yield path, value


def fields_of(file):
    """The fields of all records in a SnapshotFile, by paths such as default/RECORD_KIND_SILO/plain.silo.port."""
    fields = {}
    for part in file.snapshots:
        for record in (entry.record for entry in part.records):
            name = f"{part.cluster}/{pb.RecordKind.Name(record.kind)}/{record.key}"
            fields.update(leaves(json_format.MessageToDict(record), name))
    return fields


def found(server, actor_type, query=""):
    answer = ask(server, "GET", f"actor-types/{actor_type}/compatible-silos?{query}")
    return {silo["siloId"] for silo in answer.get("silos", [])}


def builds(server, name):
    [service] = [service for service in ask(server, "GET", "services")["services"] if service["name"] == name]
    return [f"{build['buildId']} {build['standing'].removeprefix('STANDING_').lower()}" for build in service["builds"]]


def callers_of(server, silo_id):
    rows = ask(server, "POST", "stop-check", {"siloIds": [silo_id]}).get("rows", [])
    return {caller.get("name") for row in rows for caller in row["callers"]}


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


class Stored(harness.TestCase):
    maxDiff = None

    def setUp(self):
        super().setUp()
        self.clock = SteppedClock(self.folder)

    def go_back_to(self, file):
        """Sets the clock of the servers to a minute after the release has stopped, because records expire with time."""
        self.clock.set_ahead_s(file.snapshots[0].time.seconds + 60 - int(time.time()))

    def open_tracker(self, store):
        sanitizer = {"ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
        return harness.Server(store, [*FLAGS, *HOME_FLAGS], self.clock.environment | sanitizer)

    def expect_fields(self, stored, shown):
        """Today's tracker may show more fields than the release did."""
        expected, actual = fields_of(stored), fields_of(shown)
        self.assertGreater(len(expected), 0)
        self.assertEqual({}, {path: (value, actual.get(path)) for path, value in expected.items() if actual.get(path) != value})

    def expect_whole(self, release, store, stored):
        """The second start reads what the first one has migrated."""
        with self.open_tracker(store) as server:
            self.expect_fields(stored, show_records(server, release))
            for cluster in CLUSTERS:
                ask(server, "PUT", f"clusters/{cluster}/actor-types/Later/policy", {"policy": {"minReady": 1}})

        with self.open_tracker(store) as server:
            self.expect_fields(stored, show_records(server, release))
            self.expect_scene(release, server)

    def expect_scene(self, release, server):
        """The tracker acts on the records, and goes on with the open work."""
        self.assertEqual({"plain", "staged"}, found(server, "Order", "version=1.0.0"))

        if release.stores >= ROLLOUTS:
            self.assertEqual({"user-2"}, found(server, "User", "actorId=alice"))
            self.assertEqual({"mail-1"}, found(server, "Mail", "actorId=alice"))
            self.assertEqual({"home-a"}, found(server, "Cart", "actorId=alice"))
            self.finish_drain(server)
            self.finish_rollout(server, "Search")
            self.assertEqual({"search-2"}, found(server, "Search", "actorId=alice"))

        if release.stores >= STEPS:
            self.finish_rollout(server, "Invoice")

        if release.stores >= SERVICES:
            self.finish_rollout(server, "shop")
            self.assertEqual(["next proven", "first proven", "bad rejected"], builds(server, "shop"))

        if release.stores >= FINDINGS:
            scene.control(server, "blog", "RESUME")
            accepted = ask(server, "GET", "actor-types/blog/rollout")["rollout"]["acceptedFindings"]
            self.assertEqual(["GET /gone"], [finding["endpoint"] for finding in accepted])

        if release.stores >= CALLERS:
            until(lambda: callers_of(server, "plain") & {"shop-first", "shop first"}, what="the saved silo or its build")

    def finish_drain(self, server):
        def is_empty():
            ask(server, "POST", "silos/leaving/heartbeat", {"empty": True})
            return ask(server, "GET", "silos/leaving/drain")["drain"]["phase"] == "DRAIN_PHASE_EMPTY"

        until(is_empty, what="the end of the drain")

    def finish_rollout(self, server, name):
        for _ in scene.HALF_THEN_ALL:
            scene.control(server, name, "ADVANCE")
        scene.until_rollout(server, name, "COMPLETED")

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

    def test_each_snapshot_is_restored_whole(self):
        for release in (release for release in RELEASES if release.stores >= ROLLOUTS):
            file = HERE / release.name / "snapshot.qvt"
            stored = pb.SnapshotFile.FromString(file.read_bytes().partition(b"\n")[2])
            self.go_back_to(stored)

            with self.subTest(release=release.name), self.open_tracker("memory") as server:
                register_silos(server, stored.snapshots[0])
                harness.qvtctl("snapshot", "restore", file, server=server, check=True)

                drop_untried_builds(stored.snapshots[0])
                shown = [server.stub().GetSnapshot(pb.GetSnapshotRequest(cluster=name)).snapshot for name in CLUSTERS]
                self.expect_fields(stored, pb.SnapshotFile(snapshots=shown))


if __name__ == "__main__":
    harness.main()
