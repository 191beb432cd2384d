#!/usr/bin/python3
"""Who made which administrative change; state floors; and watches of clients that do not know the records of upgrades."""

from imports import harness
from grpc_watch import Watch

SILO = {"siloId": "s1", "address": "10.0.0.1", "port": 9000, "actorTypeVersions": {"Order": {"version": "1.0.0"}}}


class Audit(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.server = self.start()

    def start(self, *args, **options):
        return self.serve(*args, **options)

    def ask(self, method, path, body=None):
        answer = self.server.curl(method, path, body)
        self.assertEqual(200, answer.status, answer)
        return answer.json

    def entries(self, query=""):
        return self.ask("GET", f"/v1/audit{query}").get("entries", [])

    def register(self, silo_id="s1"):
        return self.ask("POST", "/v1/silos", {"silo": {**SILO, "siloId": silo_id, "address": silo_id}})["silo"]

    def test_an_entry_says_who_when_what_why_before_and_after(self):
        said = {"who": "ada", "why": "release 2"}
        self.ask("PUT", "/v1/actor-types/Order/policy", {"policy": {"mode": "COMPATIBILITY_MODE_MINOR"}, **said})
        written = self.ask("PUT", "/v1/actor-types/Order/policy", {"policy": {"mode": "COMPATIBILITY_MODE_MAJOR"}, **said})
        self.ask("DELETE", "/v1/actor-types/Order/policy?who=bob")
        set_first, set_again, deleted = self.entries()
        self.assertEqual(["1", "2", "3"], [entry["number"] for entry in (set_first, set_again, deleted)])
        self.assertNotIn("before", set_first)
        self.assertEqual("COMPATIBILITY_MODE_MINOR", set_first["after"]["policy"]["mode"])
        expected = {**said, "event": "CHANGE_EVENT_POLICY_SET", "kind": "RECORD_KIND_POLICY", "key": "Order"}
        self.assertEqual(expected, {key: set_again[key] for key in expected})
        self.assertEqual("COMPATIBILITY_MODE_MINOR", set_again["before"]["policy"]["mode"])
        self.assertEqual("COMPATIBILITY_MODE_MAJOR", set_again["after"]["policy"]["mode"])
        self.assertEqual(written["position"]["revision"], set_again["revision"])
        self.assertRegex(set_again["time"], r"^20\d\d-")
        self.assertEqual(("bob", "CHANGE_EVENT_POLICY_DELETED"), (deleted["who"], deleted["event"]))
        self.assertNotIn("after", deleted)

    def test_decisions_of_operators_are_kept_and_those_of_silos_are_not(self):
        silo = self.register()
        self.ask("POST", "/v1/silos/s1/heartbeat", {})
        self.ask("PATCH", "/v1/silos/s1", {"silo": {"labels": {"a": "b"}}})
        self.ask("PATCH", "/v1/silos/s1", {"silo": {"scheduling": "SCHEDULING_DRAINING"}, "incarnation": silo["incarnation"]})
        self.assertEqual([], self.entries())
        self.ask("PATCH", "/v1/silos/s1", {"silo": {"scheduling": "SCHEDULING_CORDONED"}, "who": "ada"})
        self.ask("DELETE", "/v1/silos/s1?why=broken")
        self.ask("DELETE", f"/v1/silos/s2?incarnation={self.register('s2')['incarnation']}")
        cordoned, removed = self.entries()
        self.assertEqual("SCHEDULING_DRAINING", cordoned["before"]["silo"]["scheduling"])
        self.assertEqual("SCHEDULING_CORDONED", cordoned["after"]["silo"]["scheduling"])
        self.assertNotIn("address", cordoned["after"]["silo"])
        self.assertEqual(("broken", "SILO_STATUS_DEAD"), (removed["why"], removed["after"]["silo"]["status"]))

    def test_a_restored_snapshot_has_an_entry_for_each_record(self):
        self.ask("PUT", "/v1/actor-types/Order/policy", {"policy": {"mode": "COMPATIBILITY_MODE_MINOR"}})
        self.ask("PUT", "/v1/actor-types/Cart/policy", {"policy": {"mode": "COMPATIBILITY_MODE_MINOR"}})
        snapshot = self.ask("GET", "/v1/snapshot")["snapshot"]
        self.assertEqual({"RECORD_KIND_POLICY"}, {item["record"]["kind"] for item in snapshot["records"]})
        for actor_type in ("Order", "Cart"):
            self.ask("PUT", f"/v1/actor-types/{actor_type}/policy", {"policy": {"mode": "COMPATIBILITY_MODE_MAJOR"}})
        self.ask("PUT", "/v1/snapshot", {"snapshot": snapshot, "force": True, "who": "ada"})
        entries = self.entries("?after=4")
        said = [(entry["number"], entry["who"], entry["forced"]) for entry in entries]
        self.assertEqual([("5", "ada", True), ("6", "ada", True)], said)
        self.assertEqual({"Order", "Cart"}, {entry["key"] for entry in entries})

    def test_entries_come_in_pages_and_the_oldest_go_first(self):
        store = self.sqlite()
        self.server = self.start("--max-audit-entries=5", store=store)
        for number in range(12):
            self.ask("PUT", "/v1/actor-types/Order/policy", {"policy": {"minReady": number + 1}})
        self.assertEqual([str(number) for number in range(8, 13)], [entry["number"] for entry in self.entries()])
        page = self.ask("GET", "/v1/audit?pageSize=2&after=9")
        self.assertEqual(["10", "11"], [entry["number"] for entry in page["entries"]])
        rest = self.ask("GET", f"/v1/audit?pageSize=2&after=9&pageToken={page['nextPageToken']}")
        self.assertEqual((["12"], None), ([entry["number"] for entry in rest["entries"]], rest.get("nextPageToken")))
        self.assertEqual(400, self.server.curl("GET", f"/v1/audit?pageToken={page['nextPageToken']}").status)
        self.server.stop()
        self.server = self.start("--keep-audit=0s", store=store)
        self.ask("DELETE", "/v1/actor-types/Order/policy")
        self.assertEqual(["12", "13"], [entry["number"] for entry in self.entries()])

    def test_operators_set_a_state_floor(self):
        path = "/v1/actor-types/Order/state"
        self.assertNotIn("state", self.ask("GET", path))
        state = self.ask("PUT", f"{path}-floor", {"stateFloor": 3, "who": "ada"})["state"]
        self.assertEqual((3, "Order"), (state["stateFloor"], state["actorType"]))
        self.assertEqual(state, self.ask("GET", path)["state"])
        refused = self.server.curl("PUT", f"{path}-floor", {"stateFloor": 2, "ifMatch": "1.0"})
        self.assertEqual((409, "ETAG_MISMATCH"), (refused.status, refused.reason))
        self.ask("PUT", f"{path}-floor", {"stateFloor": 2, "ifMatch": state["etag"], "why": "the old version is back"})
        self.ask("PUT", f"{path}-floor", {"stateFloor": 0})
        self.assertNotIn("state", self.ask("GET", path))
        changes = [(entry.get("before"), entry.get("after")) for entry in self.entries()]
        floors = [[side and side["actorType"]["stateFloor"] for side in change] for change in changes]
        self.assertEqual([[None, 3], [3, 2], [2, None]], floors)


class Authors(harness.TestCase):
    """The direct effects of an operator's command name that operator. What the tracker decides names qvtd."""

    def setUp(self):
        super().setUp()
        self.server = self.serve()
        self.ctl("policy", "set", "shop", "--steps", "100%:1h")
        for build in "one", "two":
            self.deploy(build)
        self.ctl("rollout", "advance", "shop")
        self.deploy("three")

    def deploy(self, build):
        self.ctl("silo", "register", build, "--address", f"{build}:80", "--service", "shop", "--build", build, "--who", "ci")

    def last_entries(self, count):
        entries = self.server.curl("GET", "/v1/audit").json["entries"][-count:]
        return [f"{entry.get('who')} {entry['event'].removeprefix('CHANGE_EVENT_')}" for entry in entries]

    def reject(self, build):
        self.ctl("rollout", "reject", "shop", build, "--why", "bug", "--who", "ann", "--yes")

    def test_a_rejection_rolls_back_in_the_name_of_the_operator(self):
        self.reject("three")
        self.assertEqual(["qvtd ROLLOUT_STARTED", "ann BUILD_REJECTED", "ann ROLLOUT_ROLLED_BACK"], self.last_entries(3))
        self.assertRegex(self.ctl("rollout", "status", "2"), "ann +ROLLOUT_ROLLED_BACK")
        self.assertRegex(self.server.log(), "rolled back.* who=ann")

    def test_a_rejection_pauses_in_the_name_of_the_operator(self):
        self.reject("one")
        self.assertEqual(["ann BUILD_REJECTED", "ann ROLLOUT_PAUSED"], self.last_entries(2))

    def test_a_rejection_completes_in_the_name_of_the_operator(self):
        self.ctl("rollout", "start", "shop", "one", "--replace")
        self.reject("two")
        self.assertEqual(["ann BUILD_REJECTED", "ann ROLLOUT_COMPLETED"], self.last_entries(2))

    def test_whoever_starts_a_rollout_replaces_the_open_one(self):
        self.deploy("four")
        self.assertEqual(["qvtd ROLLOUT_REPLACED", "qvtd ROLLOUT_STARTED"], self.last_entries(2))
        self.ctl("rollout", "start", "shop", "three", "--replace", "--who", "ann")
        self.assertEqual(["ann ROLLOUT_REPLACED", "ann ROLLOUT_STARTED"], self.last_entries(2))

    def test_a_skip_starts_a_rollout_in_the_name_of_the_operator(self):
        self.deploy("four")
        self.ctl("rollout", "skip", "shop", "three", "--why", "fix", "--who", "ann")
        self.assertRegex(self.ctl("audit"), "ann +SKIP_ORDERED .*\n.* ann +ROLLOUT_REPLACED .*\n.* ann +ROLLOUT_STARTED")

    def test_the_tracker_says_whose_skip_has_waited_for_the_build(self):
        self.ctl("rollout", "skip", "shop", "four", "--why", "fix", "--who", "ann")
        self.deploy("four")
        self.assertRegex(self.ctl("rollout", "status", "3"), r"qvtd +ROLLOUT_STARTED .*\(ordered by ann\)")


class WatchedKinds(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.server = self.serve("--watch-progress=200ms")
        self.messages = harness.messages()

    def watch(self, *arguments, **options):
        watch = Watch(self.server, *arguments, **options)
        self.addCleanup(watch.close)
        return watch

    def set_floor(self, floor, actor_type="Order"):
        answer = self.server.curl("PUT", f"/v1/actor-types/{actor_type}/state-floor", {"stateFloor": floor})
        self.assertEqual(200, answer.status, answer)

    def test_a_watch_gets_only_the_kinds_that_it_names(self):
        kind = self.messages.RecordKind
        old, new = self.watch(), self.watch([kind.Value("RECORD_KIND_ACTOR_TYPE")])
        for watch in (old, new):
            watch.next("walk_end")
        self.set_floor(1)
        self.assertEqual([], [put.kind for put in old.next("change").change.puts])
        self.assertEqual([kind.Value("RECORD_KIND_ACTOR_TYPE")], [put.kind for put in new.next("change").change.puts])
        filtered = self.watch(types=["Order"])
        self.assertEqual("reset", next(filtered.call).WhichOneof("event"))
        self.assertEqual("walk_end", next(filtered.call).WhichOneof("event"))
        self.set_floor(2)
        revisions = (message.position.revision for message in filtered.call if message.WhichOneof("event") == "progress")
        self.assertEqual(2, next(revision for revision in revisions if revision != 1))  # one may have come before the write


if __name__ == "__main__":
    harness.main()
