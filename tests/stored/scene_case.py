"""Checks that a tracker has all records of scene.py, and that it acts on them."""

from google.protobuf import json_format

from imports import harness
import scene
from stored import CALLERS, FINDINGS, LABELS, ROLLOUTS, SERVICES, STEPS, ask, pb

from harness import until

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


def list_builds(server, name):
    [service] = [service for service in ask(server, "GET", "services")["services"] if service["name"] == name]
    return service["builds"]


def builds(server, name):
    return [f"{build['buildId']} {build['standing'].removeprefix('STANDING_').lower()}" for build in list_builds(server, name)]


def names_of_builds(server, name):
    """Only builds that share an id have a name."""
    return {build["name"] for build in list_builds(server, name) if "name" in build}


def callers_of(server, silo_id, labels=()):
    rows = ask(server, "POST", "stop-check", {"siloIds": [silo_id]}).get("rows", [])
    return {caller.get("name") for row in rows if row.get("labels", []) == list(labels) for caller in row["callers"]}


class SceneCase(harness.TestCase):
    maxDiff = None

    def expect_fields(self, stored, shown, but=()):
        """A later release may show more fields than the one that has stored the records. `but` has paths that may differ."""
        expected, actual = fields_of(stored), fields_of(shown)
        for path in but:
            del expected[path]
        self.assertGreater(len(expected), 0)
        self.assertEqual({}, {path: (value, actual.get(path)) for path, value in expected.items() if actual.get(path) != value})

    def expect_scene(self, release, server):
        """The tracker acts on the records, and goes on with the open work."""
        self.assertEqual({"plain", "staged"}, found(server, "Order", "version=1.0.0"))

        if release.stores < ROLLOUTS:
            ask(server, "DELETE", "silos/leaving/drain")
            self.assertIn("leaving", found(server, "Order", "version=1.0.0"))
        else:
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

        if release.stores >= LABELS:
            until(lambda: callers_of(server, "plain", ["rack=r7"]) & {"blog-old", "blog old"}, what="the saved label")
            self.assertEqual({"game-b"}, found(server, "Game", "actorId=alice"))
            self.assertEqual(2, len(names_of_builds(server, "news")))
            self.finish_rollout(server, "news")

    def finish_drain(self, server):
        def is_empty():
            ask(server, "POST", "silos/leaving/heartbeat", {"empty": True})
            return ask(server, "GET", "silos/leaving/drain")["drain"]["phase"] == "DRAIN_PHASE_EMPTY"

        until(is_empty, what="the end of the drain")

    def finish_rollout(self, server, name):
        for _ in scene.HALF_THEN_ALL:
            scene.control(server, name, "ADVANCE")
        scene.until_rollout(server, name, "COMPLETED")
