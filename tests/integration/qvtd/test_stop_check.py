#!/usr/bin/python3
"""Who asks for which version, and whether silos may stop: over gRPC, JSON and watches."""

import urllib.parse

from imports import harness


class StopCheck(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.messages = harness.messages()
        self.server = self.serve()
        self.stub = self.server.stub()

    def register(self, silo_id, **versions):
        info = self.messages.SiloInfo(silo_id=silo_id, address=silo_id, port=9000)
        for name, version in versions.items():
            info.actor_type_versions[name].version = version
        self.stub.RegisterSilo(self.messages.RegisterSiloRequest(silo=info), timeout=30)

    def find(self, version, caller="", times=1, **more):
        request = self.messages.FindCompatibleSilosRequest(actor_type="Order", version=version, caller=caller, **more)
        for _ in range(times):
            self.stub.FindCompatibleSilos(request, timeout=30)

    def check(self, *silo_ids, **what_if):
        """The result and the rows, which JSON shows too."""
        request = self.messages.CheckStopRequest(silo_ids=silo_ids, **what_if)
        answer = self.stub.CheckStop(request, timeout=30)
        self.assertGreater(answer.counted_since.seconds, 0)
        if not what_if:
            shown = self.server.curl("POST", "/v1/stop-check", {"siloIds": silo_ids}).json
            self.assertEqual(shown["result"], self.messages.StopResult.Name(answer.result))
            self.assertEqual([row["version"] for row in shown["rows"]], [row.version for row in answer.rows])
        rows = []
        for row in answer.rows:
            callers = {caller.name: caller.finds for caller in row.callers}
            rows.append((row.version, callers, row.silos_before, row.silos_left, row.assumed))
        return self.messages.StopResult.Name(answer.result).removeprefix("STOP_RESULT_"), rows

    def versions(self, **filters):
        """Version, state, silos and callers of each entry, read in pages of one."""
        found, token = [], ""
        while True:
            query = urllib.parse.urlencode({**filters, "pageSize": 1, "pageToken": token})
            answer = self.server.curl("GET", f"/v1/versions?{query}").json
            for entry in answer["versions"]:
                callers = {caller.get("name", ""): int(caller["finds"]) for caller in entry.get("callers", [])}
                state = entry["state"].removeprefix("VERSION_STATE_")
                found.append((entry["actorType"], entry["version"], state, entry.get("silos", 0), callers))
            token = answer.get("nextPageToken")
            if not token:
                return found

    def test_the_last_silo_of_a_version_that_somebody_calls_is_blocked(self):
        self.register("old", Order="1.0.0")
        for silo_id in ("new-1", "new-2", "new-3"):
            self.register(silo_id, Order="2.0.0")
        self.find("1.0.0", "web", times=5)
        self.find("1.0.0", "batch", times=2, linearizable=True)
        self.assertEqual(self.check("old"), ("BLOCKED", [("1.0.0", {"web": 5, "batch": 2}, 1, 0, False)]))
        self.assertEqual(self.check("new-1"), ("SAFE", []))
        self.assertEqual(self.check("new-1", "new-2"), ("DEGRADED", [("2.0.0", {}, 3, 1, True)]))

    def test_it_answers_what_if(self):
        messages = self.messages
        self.register("old", Order="1.0.0")
        self.register("new", Order="2.0.0")
        self.find("1.0.0", "web")
        policy = messages.Policy(mode=messages.COMPATIBILITY_MODE_MAJOR, min_ready=1)
        self.assertEqual(self.check("old", policies=[policy])[0], "SAFE")
        added = messages.SiloInfo(silo_id="more")
        added.actor_type_versions["Order"].version = "1.0.0"
        self.assertEqual(self.check("old", added_silos=[added])[0], "SAFE")
        self.assertEqual(self.check("old")[0], "BLOCKED")

    def test_it_assumes_at_most_1000_silos(self):
        self.register("old", Order="1.0.0")
        self.find("1.0.0", "web")
        added = [{"actorTypeVersions": {name: {"version": "1.0.0"}}} for name in ["Zoo", "Order", "Cart"] * 334]
        answer = self.server.curl("POST", "/v1/stop-check", {"siloIds": ["old"], "addedSilos": added[:1000]})
        self.assertEqual(answer.json["result"], "STOP_RESULT_SAFE")
        refused = self.server.curl("POST", "/v1/stop-check", {"addedSilos": added})
        self.assertEqual((refused.status, "1002 entries, at most 1000" in refused.body), (400, True))

    def test_a_question_that_makes_no_sense_is_refused(self):
        import grpc

        messages = self.messages
        bad = messages.SiloInfo(silo_id="more")
        bad.actor_type_versions["Order"].version = "one"
        share = messages.AssumedShare(actor_type="Order", basis_points=100)
        self.register("old", Order="1.0.0")
        for status, fields in (
            (grpc.StatusCode.INVALID_ARGUMENT, {}),
            (grpc.StatusCode.NOT_FOUND, {"silo_ids": ["old", "nobody"]}),
            (grpc.StatusCode.INVALID_ARGUMENT, {"silo_ids": [""]}),
            (grpc.StatusCode.INVALID_ARGUMENT, {"added_silos": [bad]}),
            (grpc.StatusCode.INVALID_ARGUMENT, {"policies": [messages.Policy(range="x y z")]}),
            (grpc.StatusCode.INVALID_ARGUMENT, {"shares": [share]}),
        ):
            with self.subTest(fields=fields), self.assertRaises(grpc.RpcError) as raised:
                self.stub.CheckStop(messages.CheckStopRequest(**fields), timeout=30)
            self.assertEqual(raised.exception.code(), status)

    def test_versions_say_who_calls_them(self):
        self.register("old", Order="1.0.0", Cart="3.0.0")
        self.register("older", Order="0.9.0")
        self.register("new-1", Order="2.0.0")
        self.register("new-2", Order="2.0.0")
        self.find("1.0.0", "web", times=3)
        self.find("1.0.0", "web", mode=self.messages.COMPATIBILITY_MODE_MINOR)
        cart = ("Cart", "3.0.0", "CURRENT", 1, {})
        order = [
            ("Order", "2.0.0", "CURRENT", 2, {}),
            ("Order", "1.0.0", "IN_USE", 1, {"web": 4}),
            ("Order", "0.9.0", "UNKNOWN", 1, {}),
        ]
        self.assertEqual(self.versions(), [cart, *order])
        self.assertEqual(self.versions(actorType="Order"), order)

    def test_it_knows_rollouts(self):
        messages = self.messages
        for silo_id in ("old-1", "old-2", "old-3"):
            self.register(silo_id, Order="1.0.0")
        self.register("new-1", Order="1.1.0")
        policy = messages.Policy(mode=messages.COMPATIBILITY_MODE_MINOR)
        self.stub.SetPolicy(messages.SetPolicyRequest(policy=policy), timeout=30)
        self.find("1.0.0", "web")
        types = [messages.RolloutType(actor_type="Order")]
        rollout = messages.Rollout(target_version="1.1.0", actor_types=types)
        self.stub.StartRollout(messages.StartRolloutRequest(rollout=rollout), timeout=30)
        states = [(version, state) for _, version, state, _, _ in self.versions()]
        self.assertEqual(states, [("1.1.0", "RAMPING"), ("1.0.0", "CURRENT")])
        self.assertEqual(self.check("old-1"), ("SAFE", []))
        share = messages.AssumedShare(actor_type="Order", basis_points=10000)
        result, rows = self.check(shares=[share])
        self.assertEqual((result, rows[0]), ("DEGRADED", ("1.0.0", {"web": 1}, 4, 1, False)))
        added = messages.SiloInfo(silo_id="new-2")
        added.actor_type_versions["Order"].version = "1.1.0"
        self.assertEqual(self.check(shares=[share], added_silos=[added]), ("SAFE", []))

    def test_a_watcher_that_reports_nonsense_is_refused(self):
        import grpc

        for fields in ({"actor_type": ""}, {"version": "one"}, {"range": "x y z"}, {"mode": 99}):
            count = self.messages.DemandCount(**{"actor_type": "Order", "finds": 1, **fields})
            with self.subTest(fields=fields), self.assertRaises(grpc.RpcError) as raised:
                next(self.stub.Watch(iter([self.messages.WatchRequest(counts=[count])]), timeout=30))
            self.assertEqual(raised.exception.code(), grpc.StatusCode.INVALID_ARGUMENT)

    def test_finds_that_a_watcher_answered_itself_count(self):
        messages = self.messages
        self.register("old", Order="1.0.0")
        self.register("new", Order="2.0.0")
        counts = [
            messages.DemandCount(actor_type="Order", version="1.0.0", finds=7, caller="shop"),
            messages.DemandCount(actor_type="Order", version="1.0.0", finds=2),
        ]
        requests = [messages.WatchRequest(counts=counts[:1]), messages.WatchRequest(counts=counts[1:])]
        watch = self.stub.Watch(iter(requests), timeout=harness.PATIENCE_S)
        expected = ("BLOCKED", [("1.0.0", {"shop": 7, "": 2}, 1, 0, False)])
        harness.until(lambda: self.check("old") == expected)
        watch.cancel()

    def test_an_older_silo_does_not_serve_a_watcher_that_asked_for_no_older(self):
        messages = self.messages
        self.register("old", Order="1.0.0")
        self.register("new", Order="2.0.0")
        count = messages.DemandCount(
            actor_type="Order", version="2.0.0", mode="COMPATIBILITY_MODE_MAJOR", no_older=True, finds=1, caller="shop"
        )
        watch = self.stub.Watch(iter([messages.WatchRequest(counts=[count])]), timeout=harness.PATIENCE_S)
        harness.until(lambda: self.check("new") == ("BLOCKED", [("2.0.0", {"shop": 1}, 1, 0, False)]))
        watch.cancel()

    def report(self, counts):
        """Counts the finds as those of a watcher; each is a dictionary of fields."""
        counts = [self.messages.DemandCount(finds=1, **fields) for fields in counts]
        watch = self.stub.Watch(iter([self.messages.WatchRequest(counts=counts)]), timeout=harness.PATIENCE_S)
        next(watch)
        watch.cancel()

    def entries(self, **filters):
        """All entries of the list of versions, read in pages of two."""
        found, token = [], ""
        while True:
            page = self.stub.ListVersions(self.messages.ListVersionsRequest(page_size=2, page_token=token, **filters), timeout=30)
            found += page.versions
            token = page.next_page_token
            if not token:
                return found

    def test_callers_that_get_no_silo_or_name_no_version_are_shown(self):
        self.register("a", Order="2.0.0")
        self.find("2.0.0", "fine")
        self.find("", "any")
        self.find("", "ranged", range=">=2.0.0")
        self.report([dict(actor_type="Order", range="<2.0.0", caller="old"), dict(actor_type="Typo", caller="lost")])
        self.server.curl("GET", "/v1/actor-types/Order/compatible-silos?version=1.0.0&caller=web")
        messages = self.messages
        shown = [(one.actor_type, one.version or one.range, one.callers[0].name, one.unserved) for one in self.entries()]
        expected = [
            ("Order", "2.0.0", "fine", 0),
            ("Order", "1.0.0", "web", messages.EMPTY_REASON_NO_COMPATIBLE_VERSION),
            ("Order", "", "any", 0),
            ("Order", "<2.0.0", "old", messages.EMPTY_REASON_NO_COMPATIBLE_VERSION),
            ("Order", ">=2.0.0", "ranged", 0),
            ("Typo", "", "lost", messages.EMPTY_REASON_UNKNOWN_TYPE),
        ]
        self.assertEqual(shown, expected)
        self.assertEqual([one.callers[0].name for one in self.entries(unserved_only=True)], ["web", "old", "lost"])
        warning, = self.server.curl("GET", "/v1/status").json["warnings"]
        self.assertIn('3 callers get no silo; last, web asked for "Order" 1.0.0, but no silo has a compatible version', warning)
        metrics = self.server.curl("GET", "/metrics").body.splitlines()
        self.assertIn('qvt_unserved_callers{cluster="default",reason="NO_COMPATIBLE_VERSION"} 2', metrics)
        self.assertIn("qvt_finds_total 4", metrics)

    def test_a_flood_is_shown_and_the_answers_stay_small(self):
        name = "T" * 4000
        self.register("old", Order="1.2.0", **{name: "1.0.0"})
        self.register("new", Order="2.0.0")
        self.report(dict(actor_type="Order", version=f"1.0.{n}", mode="COMPATIBILITY_MODE_MINOR", caller=f"{n:0250}")
                    for n in range(6000))
        self.report(dict(actor_type=name, version=f"1.0.0+{n}") for n in range(500))
        answer = self.stub.CheckStop(self.messages.CheckStopRequest(silo_ids=["old"]), timeout=30)
        self.assertEqual(answer.result, self.messages.STOP_RESULT_BLOCKED)
        self.assertLess(answer.ByteSize(), 1100000)
        self.assertRegex(answer.warnings[0], r"^\d+ more rows are left out")
        self.assertTrue(self.entries(actor_type=name)[-1].rest)
        self.assertIn("more different questions", self.server.curl("GET", "/v1/status").json["warnings"][-1])
        self.assertIn('qvt_flooded_actor_types{cluster="default"} 2', self.server.curl("GET", "/metrics").body)

    def test_huge_filters_of_watches_leave_room_for_usual_ones(self):
        import grpc

        def watch(names):
            stream = self.stub.Watch(iter([self.messages.WatchRequest(actor_types=names)]), timeout=harness.PATIENCE_S)
            self.addCleanup(stream.cancel)
            next(stream)

        with self.assertRaises(grpc.RpcError) as raised:
            for number in range(12):
                watch([f"{number}-{each}".ljust(60000, "x") for each in range(60)])
        self.assertEqual(raised.exception.code(), grpc.StatusCode.RESOURCE_EXHAUSTED)
        watch([f"Acme.Shop.Actor{each}" for each in range(1000)])


if __name__ == "__main__":
    harness.main()
