#!/usr/bin/python3
"""The problems of a cluster: the status and the metrics have them, and each advised command works when it is pasted.
A preview says what the action then does."""

import base64
import json
import os
import re
import resource
from pathlib import Path

from imports import harness
from harness import qvtctl
from homes_case import HomesCase, create, find, homes, pb
from problems_case import ProblemsCase
from redis_harness import RedisServer

ODD = "-it's $(odd) " + "x" * 200  # needs "--" and quotes, and is longer than a sentence shows names


class Incidents(ProblemsCase):
    def report(self, silo_id, ok, failed):
        calls = {"actorType": "Order", "version": "1.0.0", "ok": ok, "failed": failed}
        self.ok("POST", f"silos/{silo_id}/heartbeat", {"calls": [calls]})

    def test_a_current_build_that_fails_most_calls(self):
        for subject, fields in (("Order", {}), ("orders", {"service": "orders", "buildId": "a1"})):
            self.cluster = subject.lower()
            self.silo("a", **fields)
            self.report("a", 100, 900)
            found = self.problem("CURRENT_BUILD_FAILS", "critical")
            self.assertEqual(subject, found["subject"])
            self.assertIn("fails 90%", found["text"])
            self.report("a", 10000, 0)
            self.assertEqual([], self.kinds())

    def test_first_report_of_one_silo_does_not_condemn_the_build(self):
        for silo_id in "a", "b":
            self.silo(silo_id, service="orders", buildId="a1")
        self.report("a", 5, 15)
        self.assertEqual([], [kind for kind in self.kinds() if kind.startswith("CURRENT_BUILD")])

    def test_crashes_stop_a_fix_only_after_the_current_build_has_recovered(self):
        self.silo("old", service="orders", buildId="a1")
        self.report("old", 0, 1000)
        for process in range(5):
            self.silo("new", service="orders", buildId="b2", instanceId=base64.b64encode(bytes([process + 1] * 16)).decode())
            self.report("new", 100, 0)
        self.assertEqual("ROLLOUT_WAIT_TIME", self.ok("GET", "rollouts/1")["progress"]["wait"])
        self.report("old", 1000, 0)
        self.assertIn("crash", self.problem("ROLLOUT_ROLLED_BACK", "warning")["text"])

    def test_two_living_builds_at_one_address_hold_the_step_and_come_first(self):
        self.silo("old", service="orders", buildId="a1", address="web")
        self.silo("new", service="orders", buildId="b2", address="web")
        self.assertEqual("ROLLOUT_WAIT_TIME", self.ok("GET", "rollouts/1")["progress"]["wait"])
        self.ok("POST", "silos/old/heartbeat", {})
        self.assertEqual(["new", "old"], self.problem("BUILDS_SHARE_ADDRESS", "critical")["siloIds"])
        self.assertRegex(self.ok("GET", "rollouts/1")["progress"]["waitsFor"], '^an address: .*"new".*"old"')
        self.silo("cart-1", types=["Cart"])
        self.start("2.0.0", types=["Cart"])
        self.control("FREEZE", "Cart", why="a test")
        self.assertEqual(["BUILDS_SHARE_ADDRESS", "ROLLOUT_FROZEN"], self.kinds()[:2])
        self.ok("DELETE", "silos/old")
        self.assertNotIn("BUILDS_SHARE_ADDRESS", self.kinds())
        self.assertEqual("ROLLOUT_WAIT_TIME", self.ok("GET", "rollouts/1")["progress"]["wait"])

    def test_a_rollout_does_not_ask_for_silos_that_are_joining(self):
        self.silo("old", service="orders", buildId="a1")
        self.silo("new", service="orders", buildId="b2", status="SILO_STATUS_JOINING")
        self.assertRegex(self.problem("ROLLOUT_LACKS_SILOS", "warning")["text"], "needs 1; 1 is still JOINING$")

    def test_a_full_disk(self):
        self.server = self.serve(store=f"sqlite:{self.folder}/full.db")
        self.silo("a")
        limits = resource.prlimit(self.server.process.pid, resource.RLIMIT_FSIZE)
        resource.prlimit(self.server.process.pid, resource.RLIMIT_FSIZE, (1, limits[1]))
        self.assertNotEqual(200, self.server.curl("DELETE", "/v1/clusters/blue/silos/a").status)
        self.problem("STORE_REFUSES_WRITES", "critical")
        resource.prlimit(self.server.process.pid, resource.RLIMIT_FSIZE, limits)
        self.silo("b")
        self.assertEqual([], self.kinds())


class Rollouts(ProblemsCase):
    def test_each_command_ends_its_problem_whatever_the_name(self):
        self.silo("old", types=[ODD])
        self.assertEqual([], self.kinds())
        self.start("2.0.0", {"basisPoints": 2500, "time": "0.001s", "approval": True}, {"basisPoints": 10000, "time": "3600s"},
                   types=[ODD])
        self.assertIn("start 1 more", self.problem("ROLLOUT_LACKS_SILOS", "warning")["text"])
        self.silo("-new 'one'", "2.0.0", types=[ODD])
        self.assertEqual(ODD, self.problem("ROLLOUT_NEEDS_APPROVAL", "warning")["subject"])
        self.assertEqual("ROLLOUT_WAIT_APPROVAL", self.ok("GET", "rollouts/1")["progress"]["wait"])
        self.end("ROLLOUT_NEEDS_APPROVAL", "warning")
        self.control("PAUSE", ODD)
        self.end("ROLLOUT_PAUSED", "notice")
        self.control("FREEZE", ODD, why="wrong prices")
        rollback, resume = re.findall("`(.*?)`", self.ok("GET", "rollouts/1")["progress"]["waitsFor"])
        self.paste(resume)
        self.control("FREEZE", ODD, why="wrong prices")
        self.end("ROLLOUT_FROZEN", "critical")
        self.paste(rollback)
        self.assertRegex(self.problem("ROLLOUT_ROLLED_BACK", "warning")["text"], r"\(wrong prices\); 100% .* to version 1.0.0$")
        self.end("REJECTED_BUILD_RUNS", "notice")

    def test_the_status_says_how_many_actors_stay_on_the_bad_build_and_what_to_do(self):
        self.silo("old", service="orders", buildId="good")
        self.silo("old-2", service="orders", buildId="good")
        for silo_id in "abcd":
            self.silo(silo_id, service="orders", buildId="bad")
            self.ok("POST", f"silos/{silo_id}/heartbeat", {"activity": {"actors": 25}})
        for _ in range(3):
            self.control("ADVANCE", "orders")
        self.ok("DELETE", "silos/old")
        self.ok("DELETE", "silos/old-2")
        for action in ("rollback", "freeze", "advance"):
            self.assertRegex(self.paste(f"qvtctl rollout {action} orders --dry-run --cluster blue"),
                             "bad +(REJECTED|PROVEN) +4 +100% (?s:.*)100% .* would belong to .*build bad")
        self.assertRegex(self.paste("qvtctl rollout rollback orders --cluster blue"), "ROLLED_BACK +4/4 +100%")
        self.assertRegex(self.status(), r'critical +100% of the actors of "orders" stay on the rejected build bad '
                                        r"\(4 silos with at least 100 actors\).*: start 2 more of build good, ")
        self.assertRegex(self.paste("qvtctl rollout list --cluster blue"), "ROLLED_BACK +4/4 +100%")
        self.assertRegex(self.paste("qvtctl rollout status orders --cluster blue"),
                         "ROLLED_BACK +4/4 +100%\nactors .* rejected build bad, because build good has no eligible silo")
        self.assertNotIn("REJECTED_BUILD_RUNS", self.kinds())
        self.silo("e", service="orders", buildId="good")
        self.assertRegex(self.problem("UNPROVEN_BUILD_SERVES", "critical")["text"], "^50% .* start 1 more")
        self.silo("f", service="orders", buildId="good")
        self.assertEqual(list("abcd"), sorted(self.problem("REJECTED_BUILD_RUNS", "warning")["siloIds"]))
        self.paste(re.search("to end it +(.*)", self.status())[1], endpoint=f"127.0.0.1:{harness.free_port()}")
        self.assertEqual(["ROLLOUT_ROLLED_BACK"], self.kinds())

    def test_nobody_is_advised_to_roll_a_one_way_rollout_back(self):
        self.silo("old")
        self.start("2.0.0", oneWay=True)
        self.control("FREEZE", why="wrong prices")
        self.assertNotIn("command", self.problem("ROLLOUT_FROZEN", "critical"))

    def test_a_build_that_cannot_read_the_saved_states_does_not_become_current(self):
        self.silo("old", info={"stateSchema": {"readsMin": 1, "readsMax": 2, "writes": 2}}, service="orders", buildId="a")
        self.paste("qvtctl floor set Order 2 --cluster blue")
        self.silo("new", info={"stateSchema": {"readsMin": 1, "readsMax": 1, "writes": 1}}, service="orders", buildId="b")
        self.problem("ROLLOUT_FROZEN", "critical")
        self.assertRegex(self.ok("GET", "actor-types/orders/rollout")["progress"]["waitsFor"],
                         'cannot read the saved states of "Order".* to undo it$')
        answer = self.server.curl("POST", "/v1/clusters/blue/actor-types/orders/rollout", {"action": "ROLLOUT_ACTION_ADVANCE"})
        self.assertIn("STATE_UNREADABLE", answer.body)
        self.paste("qvtctl floor set Order 1 --cluster blue")
        self.assertEqual("ROLLOUT_STATE_RUNNING", self.control("RESUME", "orders")["rollout"]["state"])

    def test_the_status_names_a_fix_that_waits_behind_a_one_way_rollout(self):
        for build, schema in ("a", 1), ("b", 2):
            self.silo(build, info={"stateSchema": {"readsMin": 1, "readsMax": schema, "writes": schema}},
                      service="orders", buildId=build)
        self.paste("qvtctl rollout start orders b --one-way --cluster blue")
        self.silo("c", service="orders", buildId="c")
        held = self.problem("BUILD_HELD", "warning")
        self.assertRegex(held["text"], "build c .* one-way")
        self.assertNotIn("command", held)

    def test_advice_reaches_the_rollout_of_a_type_beside_a_service_with_its_name(self):
        self.silo("old")
        self.start("2.0.0")
        self.control("FREEZE", why="wrong prices")
        self.silo("new", "3.0.0", service="Order", buildId="b")
        self.end("ROLLOUT_FROZEN", "critical")

    def test_a_rejected_silo_with_many_types_is_one_problem(self):
        self.silo("old", types="ABC")
        self.start("2.0.0", types="ABC")
        self.silo("new", "2.0.0", types="ABC")
        self.control("ROLL_BACK", "A")
        self.assertEqual(["ROLLOUT_ROLLED_BACK", "REJECTED_BUILD_RUNS"], self.kinds())
        self.ok("DELETE", "silos/old")
        self.assertEqual(3, len(self.problems("UNPROVEN_BUILD_SERVES")))

    def test_a_crash_in_a_rollout_and_a_held_build(self):
        self.silo("old", service="orders", buildId="one")
        for _ in range(2):
            self.silo("new", service="orders", buildId="two", instanceId=base64.b64encode(os.urandom(16)).decode())
        self.assertEqual(["new"], self.problem("ROLLOUT_HAD_CRASH", "warning")["siloIds"])
        self.assertEqual("new", self.problem("SILO_CRASHED", "warning")["subject"])
        self.control("PAUSE", "orders")
        self.silo("next", service="orders", buildId="three or so")
        self.end("BUILD_HELD", "warning")


class DeletedService(ProblemsCase):
    def setUp(self):
        super().setUp()
        self.silo("a", service="orders", buildId="v1")

    def find(self, who):
        self.ok("GET", f"actor-types/Order/compatible-silos?version=1.0.0&{who}")

    def test_it_is_a_problem_only_while_somebody_calls_it(self):
        self.find("caller=ended")
        self.ok("DELETE", "silos/a")
        self.problem("TYPE_LOST", "critical")

        self.ok("DELETE", "services/orders")
        self.find("look=true")
        self.assertEqual([], self.kinds())

        self.find("caller=checkout")
        self.assertIn("checkout has asked", self.problem("TYPE_LOST", "critical")["text"])
        self.assertIn("1 caller gets", self.problem("CALLERS_UNSERVED", "critical")["text"])

    def test_a_caller_with_a_cache_counts_between_its_reports(self):
        count = pb.DemandCount(actor_type="Order", caller="checkout", finds=1)
        watch = self.server.stub().Watch(iter([pb.WatchRequest(cluster=self.cluster, counts=[count])]))
        self.addCleanup(watch.cancel)
        harness.until(lambda: "checkout" in self.paste("qvtctl versions --cluster blue"))

        self.ok("DELETE", "silos/a")
        self.ok("DELETE", "services/orders")
        self.problem("TYPE_LOST", "critical")

    def test_it_does_not_hide_the_outage_of_another_service(self):
        self.silo("b", service="Orders", buildId="v1")
        for path in ("silos/a", "silos/b", "services/Orders"):
            self.ok("DELETE", path)
        self.problem("TYPE_LOST", "critical")

    def test_it_does_not_hide_the_outage_of_later_silos_without_a_service(self):
        self.ok("DELETE", "silos/a")
        self.ok("DELETE", "services/orders")
        self.silo("b")
        self.ok("DELETE", "silos/b")
        self.problem("TYPE_LOST", "critical")


class Silos(ProblemsCase):
    def test_silos_types_and_zones(self):
        self.silo("a", zoneId="east")
        self.ok("POST", "silos/a/heartbeat", {"health": {"cpuPercent": 100, "memoryPercent": 100, "latencyMs": 900}})
        self.assertNotIn("command", self.problem("SILO_UNHEALTHY", "warning"))
        self.paste("qvtctl silo cordon a --cluster blue")
        self.assertEqual(["TYPE_CLOSED", "SILO_CORDONED"], self.kinds())
        self.assertEqual(self.problem("SILO_CORDONED", "notice")["command"], self.problem("TYPE_CLOSED", "critical")["command"])
        self.end("TYPE_CLOSED", "critical")
        self.silo("b", address=b"a".hex(), zoneId="west")
        self.end("SILO_DISPLACED", "warning")
        self.assertEqual("east", self.problem("ZONE_LOST", "warning")["subject"])
        self.silo("c", zoneId="east", types=["Cart"])
        self.ok("DELETE", "silos/b")
        self.assertEqual([("TYPE_LOST", "Order"), ("ZONE_LOST", "west")],
                         list(zip(self.kinds(), [one["subject"] for one in self.problems()])))

    def test_drains(self):
        for silo_id in "abc":
            self.silo(silo_id)
        self.ok("POST", "silos/a/drain", {"timeout": "0.001s"})
        self.end("DRAIN_STUCK", "warning")
        self.ok("POST", "silos/b/drain", {})
        harness.until(lambda: self.ok("POST", "silos/b/heartbeat", {"empty": True}) and self.problems("SILO_DRAINED"))

    def test_a_silent_silo_is_suspect_and_has_not_crashed_if_it_is_unregistered(self):
        self.server = self.serve("--suspect-after=1", long_leases=False)
        self.silo("a")
        self.end("SILO_SUSPECT", "critical")
        self.assertEqual(["TYPE_LOST"], self.kinds())

    def test_the_odd_contract_is_cordoned_and_then_drained(self):
        self.silo("a", info={"contractFingerprint": "7"})
        self.silo("later", "2.0.0", info={"contractFingerprint": "5"})
        self.assertEqual([], self.kinds())
        self.silo("odd", info={"contractFingerprint": "3"})
        self.assertNotIn("command", self.problem("CONTRACT_CONFLICT", "critical"))
        self.silo("b", info={"contractFingerprint": "7"})
        self.paste(self.problem("CONTRACT_CONFLICT", "critical")["command"])
        self.paste(self.problem("CONTRACT_CONFLICT", "warning")["command"])
        self.assertEqual(["odd"], self.problem("CONTRACT_CONFLICT", "notice")["siloIds"])

    def test_the_next_build_of_a_service_may_change_the_contract(self):
        self.silo("a", service="orders", buildId="one", info={"contractFingerprint": "1"})
        self.silo("b", service="orders", buildId="two", info={"contractFingerprint": "2"})
        self.assertEqual([], self.problems("CONTRACT_CONFLICT"))

    def test_the_list_has_a_limit_and_the_counts_have_none(self):
        for number in range(103):
            silo = pb.SiloInfo(silo_id=f"s{number}", address=f"s{number}", port=1, scheduling=pb.SCHEDULING_CORDONED)
            self.server.stub().RegisterSilo(pb.RegisterSiloRequest(cluster=self.cluster, silo=silo))
        status = json.loads(self.status("-o", "json"))
        self.assertEqual((100, [103]), (len(status["problems"]), [one["problems"] for one in status["problemCounts"]]))
        self.assertIn("and 100 more of this kind", self.status())
        self.assertIn("and 3 more of this kind", self.status("-o", "wide"))

    def test_a_store_that_is_out_of_reach(self):
        with RedisServer() as redis:
            self.server = self.serve(store=redis.url)
            self.silo("a")
            redis.kill()
            self.assertEqual("blue", self.problem("STORE_SILENT", "critical")["subject"])

    def test_a_store_that_has_lost_data_is_not_called_out_of_reach(self):
        with RedisServer() as redis:
            self.server = self.serve(store=redis.url)
            self.silo("a")
            redis.cli("FLUSHALL")
            harness.until(lambda: any("has lost data" in one["text"] for one in self.problems("STORE_SILENT")))

    def test_a_credential_sees_only_the_problems_of_its_clusters(self):
        def new_token(role, cluster):
            return json.loads(qvtctl("token", "new", "--name", role, "--role", role, "--cluster", cluster, "-o", "json")[1])

        def ask(token, method, path, body=None):
            return self.server.curl(method, path, body, headers=[f"Authorization: Bearer {token['token']}"])

        admin, reader = new_token("admin", "blue"), new_token("reader", "green")
        file = Path(self.folder, "credentials")
        file.write_text(f"{admin['line']}\n{reader['line']}\n")
        self.server = self.serve(f"--auth-file={file}")
        silo = {"siloId": "hidden", "address": "a", "port": 1, "scheduling": "SCHEDULING_CORDONED"}
        self.assertEqual(200, ask(admin, "POST", "/v1/clusters/blue/silos", {"silo": silo}).status)
        self.assertIn("SILO_CORDONED", ask(admin, "GET", "/v1/clusters/blue/status").body)
        for path, code in (("/v1/clusters/green/status", 200), ("/v1/clusters/blue/status", 403), ("/metrics", 403)):
            answer = ask(reader, "GET", path)
            self.assertEqual((code, False), (answer.status, "CORDONED" in answer.body), path)


class Homes(HomesCase, ProblemsCase):
    cluster = "default"

    def test_a_stuck_move_a_failed_save_and_a_blocked_link(self):
        def move():
            self.server.stub().MoveActor(pb.MoveActorRequest(actor_type="Cart", actor_id="alice", to_silo_id=target.id))

        self.server = self.tracker("--move-overdue=100ms", lease_s=60)
        create(self.server)
        a, b = self.silo(self.server, "a"), self.silo(self.server, "b")
        self.settle([a, b], a=512, b=512)
        source, target = (a, b) if find(self.server).silos[0].silo_id == "a" else (b, a)
        move()
        while command := self.problem("MOVES_STUCK", "critical").get("command"):
            self.paste(command)
        self.assertTrue(any(one.cancelled and one.from_silo_id == source.id for one in homes(self.server).moves))
        source.end_moves(homes(self.server).moves, given_up=True)
        move()
        source.end_moves(homes(self.server).moves, given_up=True, failure=pb.MOVE_FAILURE_SAVE_FAILED)
        self.paste(self.problem("SAVES_FAIL", "warning")["command"])
        move()
        source.end_moves(homes(self.server).moves, given_up=True, failure=pb.MOVE_FAILURE_UNREACHABLE)
        self.assertEqual([source.id, target.id], self.problem("LINK_BLOCKED", "warning")["siloIds"])


class Previews(ProblemsCase):
    def scene(self, has_service, old, new, **fields):
        """Begins a rollout in a new cluster. Its step is that of 25 %."""
        self.cluster = f"c{os.urandom(4).hex()}"
        self.ok("PUT", "policy", {"policy": {"rollout": fields}})
        for version, count in (("1.0.0", 4), ("2.0.0", new)):
            for number in range(count):
                build = {"service": "Order", "buildId": version} if has_service else {}
                self.silo(f"{version}-{number}", version, types=("Order", "Cart"), **build)
        for number in range(old, 4):
            self.ok("DELETE", f"silos/1.0.0-{number}")

    def expect_routes(self, preview, field):
        """Waits until the routes give 2.0.0 that share of the slots. The records follow the silos a little later."""
        def found_share():
            routes = self.ok("GET", "actor-types/Order/routes")
            return sum(routes["silos"][route["silos"][0]]["siloId"].startswith("2") for route in routes["slots"]) / 1024

        share = next(load.get(field, 0) for load in preview["loads"] if load.get("target")) / 10000
        harness.until(lambda: abs(found_share() - share) < 0.002, what=f"routes with the share {share}")

    def compare(self, action, **fields):
        last = self.ok("GET", "audit")["entries"][-1]
        preview = self.control("PREVIEW_" + action.replace("_", ""), **fields)
        self.assertEqual(last, self.ok("GET", "audit")["entries"][-1])
        self.expect_routes(preview, "basisPointsBefore")
        real = self.control(action, why="a test", **fields)
        self.assertEqual(real["rollout"]["state"], preview["stateAfter"])
        promised = [{key: load[key] for key in load if key != "basisPointsBefore"} for load in preview["loads"]]
        self.assertEqual(real["loads"], promised)
        self.assertEqual(real["effect"], preview["effect"].replace("would belong", "belong").replace("would get", "gets"))
        self.expect_routes(preview, "basisPoints")
        return preview

    def test_a_preview_says_what_the_action_then_does_and_where_finds_then_lead(self):
        steps = [{"basisPoints": 2500, "time": "3600s"}, {"basisPoints": 10000, "time": "3600s"}]
        stories = [
            ("FREEZE", 4, 1, ["FREEZE", "FREEZE", "ADVANCE", "ADVANCE", "ROLL_BACK"]),
            ("ROLL_BACK", 1, 4, ["FREEZE", "ROLL_BACK", "gradually"]),
            ("FREEZE", 0, 4, ["ADVANCE", "ROLL_BACK"]),
        ]
        for has_service in (True, False):
            for on_bad, old, new, actions in stories:
                with self.subTest(has_service=has_service, old=old):
                    self.scene(has_service, old, new, steps=steps, onBadVersion=f"BAD_VERSION_ACTION_{on_bad}")
                    for action in actions:
                        last = self.compare("ROLL_BACK", gradually=True) if action == "gradually" else self.compare(action)
                    if old == 0:
                        self.assertRegex(last["effect"], r"^100% .* would belong to the rejected .* 1.0.0 has no eligible silo$")

    def test_a_preview_is_refused_as_its_action_is(self):
        self.silo("old")
        self.start("2.0.0")
        self.control("ROLL_BACK")
        request = {"action": "ROLLOUT_ACTION_PREVIEW_ADVANCE"}
        answer = self.server.curl("POST", "/v1/clusters/blue/actor-types/Order/rollout", request)
        self.assertEqual("ROLLOUT_CLOSED", answer.reason)


if __name__ == "__main__":
    harness.main()
