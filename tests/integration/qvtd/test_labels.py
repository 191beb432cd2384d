#!/usr/bin/python3
"""Finds that ask for labels or prefer a zone, and how the tracker protects the labels that callers ask for.

redis/test_labels.py has two trackers, and qvtctl/test_proxy_labels.py has the proxy.
"""

import json
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlencode

import grpc
from google.protobuf import json_format

from imports import harness
import homes_case
from exit_codes import BLOCKED, DONE, REFUSED, USAGE
from harness import PATIENCE_S, until

pb = harness.messages()
GPU = {"gpu": "a100"}


def ids(answer):
    return [silo.silo_id for silo in answer.silos]


def routes_of(answer):
    """The ids of each slot's silos, best first."""
    names = ids(answer)
    return [[names[index] for index in slot.silos] for slot in answer.slots]


class Case(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.server = self.serve()

    def ok(self, method, path, body=None):
        answer = self.server.curl(method, path, body)
        self.assertEqual(200, answer.status, answer)
        return answer.json

    def register(self, silo_id, version="1.0.0", actor_type="Order", **fields):
        silo = pb.SiloInfo(silo_id=silo_id, address=silo_id, port=1, **fields)
        silo.actor_type_versions[actor_type].version = version
        self.server.stub().RegisterSilo(pb.RegisterSiloRequest(silo=silo), timeout=PATIENCE_S)

    def find(self, **fields):
        request = pb.FindCompatibleSilosRequest(actor_type="Order", **fields)
        return self.server.stub().FindCompatibleSilos(request, timeout=PATIENCE_S)

    def routes(self, **fields):
        return self.server.stub().GetRoutes(pb.GetRoutesRequest(actor_type="Order", **fields), timeout=PATIENCE_S)

    def over_http(self, resource, fields, actor_type="Order"):
        return self.server.curl("GET", f"/v1/actor-types/{actor_type}/{resource}?{urlencode(fields, doseq=True)}")

    def find_both_ways(self, **fields):
        """The answer over gRPC, which must equal the answer over HTTP."""
        answer = self.find(**fields)
        self.assertEqual(answer, json_format.Parse(self.over_http("compatible-silos", fields).body, type(answer)()))
        return answer

    def routes_both_ways(self, **fields):
        answer = self.routes(**fields)
        self.assertEqual(answer, json_format.Parse(self.over_http("routes", fields).body, type(answer)()))
        return answer

    def ask_for_gpu(self):
        return ids(self.find(version="1.0.0", labels=["gpu"], caller="trainer", actor_id="order-1"))

    def check_stop(self, *silo_ids, **fields):
        return self.server.stub().CheckStop(pb.CheckStopRequest(silo_ids=silo_ids, **fields), timeout=PATIENCE_S)

    def blocked(self, *silo_ids, **fields):
        """The labels and the callers of each row that blocks the stop."""
        rows = self.check_stop(*silo_ids, **fields).rows
        return [(list(row.labels), [caller.name for caller in row.callers])
                for row in rows if row.result == pb.STOP_RESULT_BLOCKED]

    def qvtctl(self, *words):
        return harness.qvtctl(*words, server=self.server, input="")


class Labels(Case):
    def setUp(self):
        super().setUp()
        self.register("plain")
        self.register("silver", labels={"gpu": "a100", "tier": "silver"})
        self.register("gold", labels={"gpu": "h100", "tier": "gold"})
        self.register("next", "2.0.0", labels={"disk": ""})

    def test_finds_and_routes_have_only_the_silos_with_all_labels(self):
        expected = {("gpu",): ["gold", "silver"], ("gpu=a100",): ["silver"], ("tier=gold", "gpu"): ["gold"],
                    ("gpu", "gpu"): ["gold", "silver"], ("disk=",): ["next"], ("gpu=",): [], ("gp",): [], ("gpu=a10",): [],
                    ("gpu=a100", "tier=gold"): []}
        for labels, silo_ids in expected.items():
            with self.subTest(labels=labels):
                found, routes = self.find_both_ways(labels=labels), self.routes_both_ways(labels=labels)
                self.assertEqual((silo_ids, True), (ids(found), found.labels_applied))
                self.assertEqual((silo_ids, True), (sorted(ids(routes)), routes.labels_applied))

        self.assertEqual((4, False), (len(self.find().silos), self.find().labels_applied))
        self.assertFalse(self.routes().labels_applied)

    def test_picks_spread_over_the_labeled_silos(self):
        routes = routes_of(self.routes(labels=["gpu"]))
        picks = [self.find_both_ways(labels=["gpu"], pick=True, actor_id=f"order-{number}") for number in range(20)]
        self.assertEqual({"gold", "silver"}, {ids(pick)[0] for pick in picks})
        self.assertEqual([routes[pick.picked_slot] for pick in picks], [ids(pick) for pick in picks])

    def test_an_explanation_names_the_missing_label(self):
        answer = self.find_both_ways(version="1.0.0", labels=["tier=gold", "gpu"], explain=True)
        expected = {"plain": (pb.DROP_REASON_LABELS, "gpu"), "silver": (pb.DROP_REASON_LABELS, "tier=gold"),
                    "next": (pb.DROP_REASON_VERSION, "")}
        self.assertEqual(expected, {silo.silo_id: (silo.reason, silo.missing_label) for silo in answer.dropped})

        table = self.ctl("find", "Order", "--version=1.0.0", "--label=tier=gold", "--label=gpu", "--explain")
        self.assertRegex(table, "silver .*LABELS: lacks tier=gold")

    def test_an_empty_answer_says_whether_the_label_or_the_version_is_missing(self):
        self.assertEqual(pb.EMPTY_REASON_NO_MATCHING_LABELS, self.find(version="1.0.0", labels=["disk"]).empty_reason)
        self.assertEqual(pb.EMPTY_REASON_NO_COMPATIBLE_VERSION, self.find(version="3.0.0", labels=["gpu"]).empty_reason)
        reasons = {slot.empty_reason for slot in self.routes(version="1.0.0", labels=["disk"]).slots}
        self.assertEqual({pb.EMPTY_REASON_NO_MATCHING_LABELS}, reasons)

        self.ok("POST", "/v1/silos/silver/drain", {})
        self.assertEqual(pb.EMPTY_REASON_ALL_DRAINING, self.find(labels=["gpu=a100"]).empty_reason)

    def test_the_status_and_the_metrics_name_a_caller_whose_label_no_silo_has(self):
        self.find(version="1.0.0", labels=["disk"], caller="archive")
        until(lambda: 'reason="NO_MATCHING_LABELS"} 1' in self.server.curl("GET", "/metrics").body)
        texts = [problem["text"] for problem in self.ok("GET", "/v1/status")["problems"]]
        self.assertRegex("\n".join(texts), r"archive.* 1\.0\.0 with the label disk, but no compatible silo has the labels")

    def test_labels_that_cannot_be_meant_are_refused(self):
        too_many, too_long = list("abcdefghi"), ["a" * 128, "b" * 129]
        for labels in (["=a100"], ["!gpu"], ["gpu!=a100"], ["gpu,disk"], ["gpu\n"], too_many, too_long):
            for resource in ("compatible-silos", "routes"):
                with self.subTest(labels=labels, resource=resource):
                    answer = self.over_http(resource, {"labels": labels})
                    self.assertEqual(400, answer.status, answer)
                    self.assertIn('"field":"labels"', answer.body)

            with self.subTest(labels=labels), self.assertRaisesRegex(grpc.RpcError, "INVALID_ARGUMENT"):
                self.find(labels=labels)

        for labels in (too_many[:8], ["a" * 128, "b" * 128]):
            self.assertTrue(self.find_both_ways(labels=labels).labels_applied)


class Zones(Case):
    def fill_zones(self, **counts):
        for zone, count in counts.items():
            for number in range(count):
                self.register(f"{zone}-{number}", zone_id=zone)

    def test_the_zone_orders_only_equally_good_silos(self):
        self.fill_zones(east=2, west=2)
        self.register("west-newer", "1.1.0", zone_id="west")
        question = {"version": "1.0.0", "mode": pb.COMPATIBILITY_MODE_BACKWARD}

        answer = self.find_both_ways(preferred_zone_id="west", **question)
        self.assertEqual(["west-0", "west-1", "east-0", "east-1", "west-newer"], ids(answer))
        self.assertEqual(["west", "west", "east", "east", "west"], [silo.zone_id for silo in answer.silos])
        for zone in ("", "north"):
            answer = self.find(preferred_zone_id=zone, **question)
            self.assertEqual(["east-0", "east-1", "west-0", "west-1", "west-newer"], ids(answer))

    def test_qvtctl_shows_the_zones_only_if_it_prefers_one(self):
        self.fill_zones(east=1, west=1)
        self.assertRegex(self.ctl("find", "Order", "--prefer-zone=west"), r"ZONE.*\nwest-0 .* west\b.*\neast-0 .* east\b")
        self.assertNotIn("ZONE", self.ctl("find", "Order"))

    def test_routes_and_picks_keep_two_spares_in_other_zones(self):
        self.fill_zones(east=10, west=3)
        for zone, expected in (("east", ("east",) * 6 + ("west",) * 2), ("west", ("west",) * 3 + ("east",) * 5)):
            routes = routes_of(self.routes_both_ways(preferred_zone_id=zone))
            self.assertEqual({expected}, {tuple(silo_id[:4] for silo_id in route) for route in routes})
            for number in range(5):
                pick = self.find_both_ways(preferred_zone_id=zone, pick=True, actor_id=f"order-{number}")
                self.assertEqual(routes[pick.picked_slot], ids(pick))

    def test_the_zone_changes_the_build_of_no_slot(self):
        def builds(**fields):
            return [route[0][:3] for route in routes_of(self.routes(**fields))]

        self.ctl("policy", "set", "orders", "--steps=50%:1h,100%")
        for build, zone in (("old", "east"), ("new", "west")):
            for number in range(2):
                self.register(f"{build}-{number}", service="orders", build_id=build, zone_id=zone)
        until(lambda: builds().count("new") == 512)

        self.assertEqual(builds(), builds(preferred_zone_id="east"))
        self.assertEqual(builds(), builds(preferred_zone_id="west"))

    def test_plain_routes_do_not_depend_on_zones(self):
        for silo_id in "abc":
            self.register(silo_id)
        plain, near = self.routes(), self.routes(preferred_zone_id="east")

        for silo_id, zone in zip("abc", ("west", "east", "west")):
            self.register(silo_id, zone_id=zone)
        self.assertEqual((plain.digest, plain.silos), (self.routes().digest, self.routes().silos))
        self.assertNotEqual(near.digest, self.routes(preferred_zone_id="east").digest)


class WaitingRoutes(Case):
    def wait_for_change(self, questions):
        """Starts a waiting call over gRPC and one over HTTP for each question. The question's name is the caller."""
        pool = self.enterContext(ThreadPoolExecutor(len(questions)))
        calls = {}
        for name, fields in questions.items():
            fields = {**fields, "caller": name, "known_digest": self.routes(look=True, **fields).digest}
            over_grpc = self.server.stub().GetRoutes.future(pb.GetRoutesRequest(actor_type="Order", **fields))
            calls[name] = over_grpc, pool.submit(self.over_http, "routes", fields)

        for name in questions:
            until(lambda: f'"name":"{name}","finds":"2"' in self.server.curl("GET", "/v1/versions").body)
        return calls

    def first_silos(self, over_grpc, over_http):
        answer = over_grpc.result()
        self.assertEqual(answer.digest, over_http.result().json["digest"])
        return {route[0] for route in routes_of(answer)}

    def test_calls_with_different_labels_each_get_their_own_answer_when_a_label_changes(self):
        self.register("a", labels=GPU)
        self.register("b", labels={"disk": ""})
        self.register("c")
        calls = self.wait_for_change({"trainer": {"labels": ["gpu"]}, "archive": {"labels": ["disk"]}})

        self.ctl("silo", "update", "c", "--label=gpu=h100")
        self.assertEqual({"a", "c"}, self.first_silos(*calls["trainer"]))
        self.ctl("silo", "update", "a", "--label=disk=ssd")
        self.assertEqual({"a", "b"}, self.first_silos(*calls["archive"]))

    def test_calls_with_the_same_digest_each_get_their_own_answer(self):
        self.register("a", labels={"gpu": "", "disk": ""}, zone_id="north")
        calls = self.wait_for_change({"trainer": {"labels": ["gpu"]}, "archive": {"labels": ["disk"]},
                                      "near": {"preferred_zone_id": "east"}, "far": {"preferred_zone_id": "north"}})

        self.register("b", labels=GPU, zone_id="east")
        self.assertEqual([{"a", "b"}, {"b"}, {"a"}], [self.first_silos(*calls[name]) for name in ("trainer", "near", "far")])
        self.register("c", labels={"disk": ""})
        self.assertEqual({"a", "c"}, self.first_silos(*calls["archive"]))


class Homes(homes_case.HomesCase):
    def test_labels_are_refused_and_a_zone_has_no_effect(self):
        server, _, _ = self.pair()
        for resource in ("compatible-silos?actorId=alice&", "compatible-silos?pick=true&", "compatible-silos?", "routes?"):
            answer = server.curl("GET", f"/v1/actor-types/Cart/{resource}labels=gpu")
            self.assertEqual(400, answer.status, answer)
            self.assertIn("has homes", answer.json["message"])

        self.assertEqual(ids(homes_case.find(server)), ids(homes_case.find(server, preferred_zone_id="east")))


class Protection(Case):
    """The caller `trainer` asks for a label that two of four silos have."""

    def setUp(self):
        super().setUp()
        self.fill()

    def fill(self):
        for number in (1, 2):
            self.register(f"cpu-{number}")
            self.register(f"gpu-{number}", labels={"gpu": "a100", "tier": "gold"})
        self.assertEqual(["gpu-1", "gpu-2"], self.ask_for_gpu())

    def test_the_stop_check_counts_only_the_labeled_silos(self):
        self.assertEqual(pb.STOP_RESULT_SAFE, self.check_stop("cpu-1", "cpu-2").result)
        self.assertEqual(pb.STOP_RESULT_DEGRADED, self.check_stop("gpu-1").result)
        self.assertEqual([(["gpu"], ["trainer"])], self.blocked("gpu-1", "gpu-2"))

        added = {"silo_id": "added", "actor_type_versions": homes_case.versions(homed=0, name="Order")}
        self.assertTrue(self.blocked("gpu-1", "gpu-2", added_silos=[added]))
        self.assertFalse(self.blocked("gpu-1", "gpu-2", added_silos=[{**added, "labels": GPU}]))

    def test_qvtctl_shows_the_labels_of_a_caller(self):
        self.find(version="1.0.0", labels=["tier=gold", "gpu"], caller="trainer")
        self.find(version="1.0.0", caller="web")

        code, table, _ = self.qvtctl("silo", "can-stop", "gpu-1", "gpu-2")
        self.assertEqual(BLOCKED, code)
        self.assertRegex(table, r"BLOCKED +Order +1\.0\.0 with gpu,tier=gold .*trainer")

        table = self.ctl("versions")
        for caller in ("trainer with gpu (", "trainer with gpu,tier=gold (", "web ("):
            self.assertIn(caller, table)
        (version,) = json.loads(self.ctl("versions", "-o", "json"))["versions"]
        self.assertCountEqual([("trainer", ["gpu"]), ("trainer", ["gpu", "tier=gold"]), ("web", [])],
                              [(caller["name"], caller.get("labels", [])) for caller in version["callers"]])

    def test_a_careful_drain_of_the_last_labeled_silo_is_refused(self):
        self.ok("DELETE", "/v1/silos/gpu-1")
        self.assertEqual("BLOCKED", self.server.curl("POST", "/v1/silos/gpu-2/drain", {"careful": True}).reason)
        self.ok("POST", "/v1/silos/cpu-1/drain", {"careful": True})

    def test_a_change_that_takes_the_last_labeled_silo_needs_yes(self):
        self.find(version="1.0.0", labels=["tier=gold"], caller="billing")
        self.ctl("silo", "update", "gpu-1", "--remove-label=gpu", "--label=tier=silver")
        self.ctl("silo", "update", "gpu-2", "--label=gpu=h100", "--label=rack=7")

        harmful = {("cordon", "gpu-2"): "trainer", ("update", "gpu-2", "--remove-label=gpu"): "trainer",
                   ("update", "gpu-2", "--label=tier=silver"): "billing"}
        for words, caller in harmful.items():
            with self.subTest(words=words):
                code, _, refusal = self.qvtctl("silo", *words)
                self.assertEqual(REFUSED, code, refusal)
                self.assertIn(caller, refusal)
                self.assertIn("--yes", refusal)
                self.assertEqual(["gpu-2"], ids(self.find(labels=["gpu", "tier=gold"], look=True)))

        code, _, warning = self.qvtctl("silo", "update", "gpu-2", "--remove-label=gpu", "--yes")
        self.assertEqual((DONE, []), (code, self.ask_for_gpu()))
        self.assertRegex(warning, "trainer.*gpu|gpu.*trainer")

    def test_a_label_is_removed_by_its_key_alone(self):
        code, _, refusal = self.qvtctl("silo", "update", "gpu-2", "--remove-label=tier=gold")
        self.assertEqual(USAGE, code, refusal)
        self.assertIn("give only the key", refusal)

    def test_beyond_the_quota_the_stop_check_warns_if_a_stopping_silo_has_labels(self):
        self.register("spare", labels={"rack": "7"})
        self.assertEqual(pb.STOP_RESULT_SAFE, self.check_stop("spare").result)

        # Each find has another key, so the tracker cannot keep their keys either.
        for number in range(700):
            self.assertTrue(self.find(version="1.0.0", labels=[f"{number:0200}=7"], caller="flood").labels_applied)

        check = self.check_stop("spare")
        self.assertEqual(pb.STOP_RESULT_DEGRADED, check.result)
        self.assertIn('does not know all labels that callers of "Order" ask for', "".join(check.warnings))
        self.assertNotIn("labels", "".join(self.check_stop("cpu-1").warnings))

        # The type keeps room for labels that its silos have.
        self.find(version="1.0.0", labels=["rack=7"], caller="flood")
        self.assertEqual([(["rack=7"], ["flood"])], self.blocked("spare"))

    def test_a_restarted_tracker_on_sqlite_still_knows_the_labels(self):
        self.server = self.serve(store=self.sqlite())
        self.fill()
        self.server.restart()
        self.assertEqual([(["gpu"], ["trainer"])], self.blocked("gpu-1", "gpu-2"))


class Builds(Case):
    """Only the old build of the service `orders` has a silo with the label that `trainer` asks for."""

    def setUp(self):
        super().setUp()
        self.deploy("old-cpu")
        self.deploy("old-gpu", labels=GPU)
        self.assertEqual(["old-gpu"], self.ask_for_gpu())

    def deploy(self, silo_id, **fields):
        self.register(silo_id, service="orders", build_id=silo_id.partition("-")[0], **fields)

    def control(self, action):
        return self.server.curl("POST", "/v1/actor-types/orders/rollout", {"action": f"ROLLOUT_ACTION_{action}"})

    def rollout(self, service="orders"):
        return self.ok("GET", f"/v1/actor-types/{service}/rollout")

    def needed_labels(self):
        needs = self.ok("GET", "/v1/services?linearizable=true").get("needs", [])
        return [caller.get("labels") for need in needs for caller in need.get("callers", [])]

    def test_the_last_good_silo_with_a_label_may_not_stop_while_only_a_rejected_build_has_another(self):
        self.deploy("new-gpu", labels=GPU)
        until(lambda: self.control("ROLL_BACK").status == 200)

        refusal = self.server.curl("POST", "/v1/silos/old-gpu/drain", {"careful": True})
        self.assertEqual("BLOCKED", refusal.reason)
        self.assertIn("with the label gpu would go to a version that was rolled back", refusal.body)
        self.ok("POST", "/v1/silos/new-gpu/drain", {"careful": True})

    def test_the_old_build_is_needed_until_a_labeled_silo_of_the_new_build_can_serve(self):
        self.deploy("new-cpu")
        until(lambda: "ROLLOUT_STATE_COMPLETED" in self.control("ADVANCE").body)
        self.assertEqual((["old-gpu"], [["gpu"]]), (self.ask_for_gpu(), self.needed_labels()))
        self.assertIn("with the label gpu", self.ctl("services"))
        self.assertEqual("BUILD_NEEDED", self.server.curl("POST", "/v1/silos/old-gpu/drain", {"byRelease": True}).reason)

        self.deploy("new-gpu", labels=GPU, status=pb.SILO_STATUS_JOINING)
        self.assertEqual((["old-gpu"], [["gpu"]]), (self.ask_for_gpu(), self.needed_labels()))

        self.ctl("silo", "update", "new-gpu", "--status=active")
        self.assertEqual((["new-gpu"], []), (self.ask_for_gpu(), self.needed_labels()))

        self.ctl("silo", "cordon", "new-gpu")
        self.assertEqual((["old-gpu"], [["gpu"]]), (self.ask_for_gpu(), self.needed_labels()))

    def test_a_rejected_build_serves_a_label_that_only_it_has(self):
        self.deploy("bad-disk", labels={"disk": "", **GPU})
        self.assertEqual(200, self.control("ROLL_BACK").status)
        self.assertEqual(["bad-disk"], ids(self.find(labels=["disk"], actor_id="order-1")))
        self.assertEqual(["old-gpu"], self.ask_for_gpu())

    def test_a_rollout_waits_and_names_the_label_that_its_build_lacks(self):
        self.ctl("policy", "set", "orders", "--steps=100%:200ms")
        self.ok("POST", "/v1/silos/old-gpu/heartbeat", {"calls": [{"actorType": "Order", "version": "1.0.0", "ok": 5}]})
        self.deploy("new-cpu1")
        self.deploy("new-cpu2")

        def has_settled():
            answer = self.rollout()
            return answer["rollout"]["state"] != "ROLLOUT_STATE_RUNNING" or answer["progress"]["wait"] == "ROLLOUT_WAIT_ANSWERS"

        until(has_settled)
        self.assertEqual("ROLLOUT_STATE_RUNNING", self.rollout()["rollout"]["state"])
        self.assertIn("with the label gpu, and build new has no such silo", self.ctl("rollout", "status", "orders"))

        self.ctl("silo", "update", "new-cpu1", "--label=gpu=h100")
        until(lambda: "the label gpu" not in self.ctl("rollout", "status", "orders"))

    def test_a_calling_build_that_asks_for_a_missing_label_finds_no_version(self):
        for build, label in (("first", "gpu"), ("second", "disk")):
            self.register(f"front-{build}", actor_type="Front", service="front", build_id=build)
            self.find(version="1.0.0", labels=[label], caller=f"front-{build}")

        until(lambda: self.rollout("front")["rollout"]["state"] == "ROLLOUT_STATE_ROLLED_BACK")
        rollout = self.rollout("front")["rollout"]
        self.assertEqual("VERDICT_FINDS_NO_VERSION", rollout["decision"]["verdict"])
        self.assertIn('"Order" 1.0.0 with the label disk', rollout["reason"])


if __name__ == "__main__":
    harness.main()
