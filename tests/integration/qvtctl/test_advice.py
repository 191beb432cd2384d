#!/usr/bin/python3
"""Each test provokes a problem, a warning or a refusal beside a running caller, and pastes the printed commands.

The test of a kind of problem has that kind's name. tools/lint/advice.py fails if one is missing."""

import contextlib
import re
import time
from pathlib import Path

from imports import harness
import homes_case
from advice_case import AdviceCase, new_process, schema
from exit_codes import DONE
from harness import qvtctl
from homes_case import pb

OVERLOAD = {"cpuPercent": 100, "memoryPercent": 100, "latencyMs": 5000}
RELEASE = "release orders v2 --start true --stop true --for 60s"


class Silos(AdviceCase):
    def setUp(self):
        super().setUp()
        self.build("v1", "a", "b", info={"contractFingerprint": "7"})
        self.call("bad")

    def reject_a_build(self):
        self.do("policy set --steps 0%:approval,100%")
        self.build("bad")
        self.do("rollout rollback orders")

    def test_silo_unhealthy(self):
        self.heartbeat("a", health=OVERLOAD)
        self.follow_to_end("SILO_UNHEALTHY")
        self.assertEqual({"b"}, set(self.caller.next_picks()))

    def test_overloaded_silos_are_not_all_cordoned(self):
        for silo_id in "ab":
            self.heartbeat(silo_id, health=OVERLOAD)
        self.follow_status("SILO_UNHEALTHY")
        self.assertEqual(["SILO_UNHEALTHY"] * 2, self.kinds())

    def test_service_unguarded(self):
        self.silo("versioned", service="billing", types=["Invoice"])
        self.assertFalse(self.problems("SERVICE_UNGUARDED"))

        silo = {"siloId": "nameless", "address": "10.0.0.9", "port": 1, "service": "mail", "actorTypeVersions": {"Letter": {}}}
        self.ok("POST", "silos", {"silo": silo})
        self.follow_status("SERVICE_UNGUARDED")
        self.assertIn("no release of it can be guarded", self.problems("SERVICE_UNGUARDED")[0]["text"])

    def test_silo_cordoned(self):
        self.do("silo cordon a")
        self.follow_to_end("SILO_CORDONED")

    def test_type_closed(self):
        self.reject_a_build()
        self.do("silo cordon bad a b --yes")
        self.follow_to_end("TYPE_CLOSED", cost="no silo takes new actors")
        self.assertNotIn(None, self.caller.next_picks())
        self.assertNotIn("bad", self.caller.picks)

    def test_type_lost(self):
        self.silo("cart", types=["Cart"])
        self.do("silo unregister cart")
        self.follow_status("TYPE_LOST")

    def test_callers_unserved(self):
        self.output_of("find Order --version 9.0.0 --caller early")
        self.follow_status("CALLERS_UNSERVED")

    def test_silo_displaced(self):
        self.build("v1", "c", address=b"a".hex(), info={"contractFingerprint": "7"})
        self.follow_to_end("SILO_DISPLACED")

    def test_builds_share_address(self):
        self.build("v2", address=b"a".hex())
        self.heartbeat("a")
        self.follow_status("BUILDS_SHARE_ADDRESS")

    def test_silo_crashed(self):
        for _ in range(2):
            self.silo("c", instanceId=new_process())
        self.follow_status("SILO_CRASHED")

    def test_silo_contested(self):
        for turn in range(6):
            self.silo("c", address=f"host-{turn % 2}", instanceId=new_process())
        self.follow_status("SILO_CONTESTED")

    def test_too_many_questions(self):
        counts = [pb.DemandCount(actor_type="Order", version=f"1.0.0+{n}", caller=f"{n:0250}", finds=1) for n in range(6000)]
        watch = self.server.stub().Watch(iter([pb.WatchRequest(cluster=self.cluster, counts=counts)]))
        self.addCleanup(watch.cancel)
        self.follow_status("TOO_MANY_QUESTIONS")

    def test_drain_awaits_users(self):
        self.silo("c", labels={"qvt/hold-pins": "1"})
        self.do("silo drain c")
        incarnation = self.ok("GET", "silos/c")["silo"]["incarnation"]
        self.ok("POST", "silos/c/drain", {"pins": "DRAIN_PINS_AWAITED", "incarnation": incarnation})
        self.follow_status("DRAIN_AWAITS_USERS")

    def test_drain_stuck(self):
        self.ok("POST", "silos/a/drain", {"timeout": "0.001s"})
        self.follow_to_end("DRAIN_STUCK")

    def test_a_stuck_drain_that_ends_pins_is_not_taken_back(self):
        self.ok("POST", "silos/a/drain", {"timeout": "0.001s", "pins": "DRAIN_PINS_ENDED"})
        self.assertNotIn("command", self.problem("DRAIN_STUCK", "warning"))

    def test_a_wait_for_a_drain_that_times_out(self):
        self.follow(self.output_of("silo drain a --wait --drain-time 1ms"), "drain cancel")
        self.assertEqual([], self.kinds())

    def test_a_cordon_that_cancels_a_drain(self):
        self.do("silo drain a")
        warning = self.output_of("silo cordon a")
        self.keep_alive("a", empty=True)
        self.assertIn("EMPTY", self.follow(warning, "silo drain"))

    def test_silo_drained(self):
        self.do("silo drain a")
        self.keep_alive("a", empty=True)
        self.follow_status("SILO_DRAINED")

    def test_rejected_build_runs(self):
        self.reject_a_build()
        self.do("silo cordon bad")
        self.follow_to_end("REJECTED_BUILD_RUNS")

    def test_rollout_rolled_back(self):
        self.reject_a_build()
        self.follow_status("ROLLOUT_ROLLED_BACK")

    def test_current_build_fails(self):
        self.heartbeat("a", calls=[{"actorType": "Order", "version": "1.0.0", "failed": 100}])
        self.follow_status("CURRENT_BUILD_FAILS")
        self.assertEqual([], self.problems("CURRENT_BUILD_LOSES_CALLS"))

    def test_current_build_loses_calls(self):
        self.heartbeat("a", calls=[{"actorType": "Order", "version": "1.0.0", "ok": 50, "failed": 50}])
        self.heartbeat("b", calls=[{"actorType": "Order", "version": "1.0.0", "ok": 100}])
        problem = self.problem("CURRENT_BUILD_LOSES_CALLS", "warning")
        self.assertRegex(problem["text"], 'v1 of "orders" has lost 50 of 200 calls .*failed: 50.* on silo "a"')
        self.assertNotIn("command", problem)
        self.follow_status("CURRENT_BUILD_LOSES_CALLS")

        self.do("policy update orders --tolerate-failures 21%")
        self.assertEqual([], self.kinds())

    def test_only_the_type_that_loses_calls_is_named_if_its_silos_have_no_service(self):
        self.silo("plain", types=["Cart", "Stock"])
        self.heartbeat("plain", calls=[{"actorType": "Cart", "version": "1.0.0", "ok": 70, "failed": 30},
                                       {"actorType": "Stock", "version": "1.0.0", "ok": 100}])
        problem, = self.problems("CURRENT_BUILD_LOSES_CALLS")
        self.assertIn('version 1.0.0 of "Cart" has lost 30 of 100 calls', problem["text"])

    def test_contract_conflict(self):
        self.silo("odd", info={"contractFingerprint": "3"})
        for scheduling in ("CORDONED", "DRAINING", "DRAINING"):
            self.follow_status("CONTRACT_CONFLICT")
            self.assertIn(scheduling, self.do("silo get odd"))

    def test_a_silo_with_a_wrong_contract_stays_while_a_caller_needs_it(self):
        self.silo("odd", types=["Order", "Cart"], info={"contractFingerprint": "3"})
        self.call(actor_type="Cart")
        self.follow_status("CONTRACT_CONFLICT")

    def test_a_rejected_version_stays_while_a_caller_needs_its_silo(self):
        self.silo("old", types=["Cart"])
        self.start("2.0.0", types=["Cart"])
        self.silo("new", "2.0.0", types=["Cart", "Stock"])
        self.control("ROLL_BACK", "Cart")
        self.call(actor_type="Stock", version="2.0.0")
        self.follow_status("REJECTED_BUILD_RUNS")


class LastSilo(AdviceCase):
    def setUp(self):
        super().setUp()
        self.server = self.serve("--cache-ttl=100ms")
        self.build("v1", "a")
        self.keep_alive("a", empty=True)

    def drain(self, flags=""):
        self.do(f"silo drain a {flags}")
        harness.until(lambda: self.ok("GET", "silos/a/drain")["drain"]["phase"] == "DRAIN_PHASE_EMPTY")

    def expect_way_back(self, *silo_ids):
        self.assertEqual({None}, set(self.caller.next_picks()))
        self.assertNotIn("stop its process", self.do("status"))
        self.follow_to_end("TYPE_CLOSED", cost="checkout gets no silo")
        harness.until(lambda: set(silo_ids) == set(self.caller.next_picks()))
        self.assertEqual([], self.kinds())

    def test_the_way_back_ends_the_drain_and_an_earlier_cordon(self):
        self.call()
        self.do("silo cordon a --yes")
        self.drain()
        self.expect_way_back("a")

    def test_only_silos_that_serve_the_caller_come_back(self):
        self.silo("other-1", "2.0.0")
        self.silo("other-2", "2.0.0")
        self.call()
        self.drain("--wait --force")
        self.do("silo drain other-1")
        self.assertEqual(["a"], self.problem("TYPE_CLOSED", "warning")["siloIds"])
        self.expect_way_back("a")

    def test_a_stuck_drain(self):
        self.silo("cart", types=["Cart"])
        self.call(actor_type="Cart")
        self.ok("POST", "silos/cart/drain", {"timeout": "0.001s"})
        self.problem("DRAIN_STUCK", "warning")
        self.expect_way_back("cart")

    def test_the_operator_decides_whether_a_faulty_silo_comes_back(self):
        self.call()
        self.drain("--end-pins")
        self.assertNotIn("SILO_DRAINED", self.kinds())

        problem = self.problem("TYPE_CLOSED", "critical")
        self.assertNotIn("command", problem)
        self.paste_all(re.findall("`(.*?)`", problem["text"]), may_lose_calls=True)
        self.assertEqual({"a"}, set(self.caller.next_picks()))

    def test_a_silo_that_nobody_else_calls_may_stop(self):
        self.do("find Order --version 1.0.0 --caller a")
        self.do("find Order --version 1.0.0")
        self.output_of("find Order --version 9.0.0 --caller early")
        self.drain()
        self.assertIn("you may stop its process", self.do("status"))
        self.assertNotIn("to end it", self.do("status"))


class Silence(AdviceCase):
    def test_silo_suspect(self):
        self.server = self.serve("--suspect-after=1", long_leases=False)
        self.build("v1", "a", "b")
        self.call()
        harness.until(lambda: len(self.problems("SILO_SUSPECT")) == 2)
        self.follow_status("SILO_SUSPECT")
        self.assertEqual(["SILO_SUSPECT"], self.kinds())

    def silence_the_target(self, *flags):
        self.server = self.serve(*flags)
        self.rollout("50%:1s:approval,100%:1h")
        self.keep_alive("v1", calls=[{"actor_type": "Order", "version": "1.0.0", "ok": 1000}])
        self.keep_alive("v2")
        self.call()

    def test_rollout_suspected(self):
        self.silence_the_target()
        self.follow_status("ROLLOUT_SUSPECTED")

    def test_rollout_stalled(self):
        self.silence_the_target("--stalled-after=100ms")
        self.follow_status("ROLLOUT_STALLED")
        self.assertIn("2/2", self.follow(self.do("status"), "rollout advance"))


class Rollouts(AdviceCase):
    def setUp(self):
        super().setUp()
        self.rollout()
        self.call()

    def test_rollout_paused(self):
        self.do("rollout pause orders")
        self.follow_to_end("ROLLOUT_PAUSED")

    def test_rollout_frozen(self):
        self.do("rollout freeze orders --why odd")
        self.follow_to_end("ROLLOUT_FROZEN")

    def test_rollout_had_crash(self):
        for _ in range(2):
            self.build("v2", "c", instanceId=new_process())
        self.follow_status("ROLLOUT_HAD_CRASH")

    def test_rollout_lacks_silos(self):
        self.build("v3", status="SILO_STATUS_JOINING")
        self.follow_status("ROLLOUT_LACKS_SILOS")

    def test_unproven_build_serves(self):
        self.do("silo unregister v1")
        self.do("rollout rollback orders")
        self.follow_status("UNPROVEN_BUILD_SERVES")

    def test_build_held(self):
        self.do("rollout pause orders")
        self.build("v3")
        self.follow_to_end("BUILD_HELD")

    def test_too_many_builds(self):
        for number in range(3, 7):
            self.build(f"v{number}")
        self.follow_status("TOO_MANY_BUILDS")
        self.assertEqual("v6", self.ok("GET", "actor-types/orders/rollout")["rollout"]["targetBuild"]["buildId"])

    def test_skip_ordered(self):
        self.do("rollout skip orders v3 --why hotfix")
        self.follow_to_end("SKIP_ORDERED")

    def test_build_needed(self):
        self.build("v3", version="2.0.0")
        self.follow_status("BUILD_NEEDED")

    def test_refusals_name_the_list_that_has_the_right_name(self):
        for typed, advised, shown in (
            ("rollout reject order v2 --why odd", "services", "orders"),
            ("rollout reject orders v9 --why odd", "services", "v2"),
            ("rollout reject orders --why odd", "services", "v2"),
            ("rollout start orders v9", "services", "v2"),
            ("rollout start Unheard 2.0.0", "versions", "Order"),
            ("rollout pause Unheard", "rollout list", "orders"),
            ("silo cordon --zone nowhere", "silo list", "v1"),
            ("actor locate Order alice", "find", "v1"),
        ):
            with self.subTest(typed):
                self.assertIn(shown, self.follow(self.output_of(typed), advised))

    def test_messages_name_the_way_on(self):
        self.build("v2", "spare")
        self.do("silo ready v2")
        for before, typed, advised, state in (
            ("pause", "silo ready spare", "rollout resume", "RUNNING"),
            ("pause", "rollout skip orders v9 --withdraw", "rollout resume", "RUNNING"),
            ("freeze", "silo ready spare", "rollout status", "FROZEN"),
            ("freeze", "rollout status orders", "rollout resume", "RUNNING"),
            ("freeze", RELEASE, "rollout resume", "RUNNING"),
            ("freeze", "rollout status orders", "rollout rollback", "ROLLED_BACK"),
            ("rollback", "rollout rollback orders", "services", "ROLLED_BACK"),
            ("rollback", "silo ready spare", "rollout start", "RUNNING"),
            ("freeze", RELEASE, "rollout rollback", "ROLLED_BACK"),
            ("rollback", "silo ready spare", "rollout start", "RUNNING"),
            ("resume", RELEASE.replace("v2", "v1"), "rollout rollback", "ROLLED_BACK"),
        ):
            with self.subTest(before=before, typed=typed):
                self.do(f"rollout {before} orders --why test")
                self.follow(self.output_of(typed), advised)
                self.assertEqual(state, self.state())

    def test_a_release_of_a_rejected_build(self):
        self.do("rollout rollback orders")
        self.do("silo unregister v2")
        self.follow(self.output_of(RELEASE), "rollout start")
        self.assertEqual("RUNNING", self.state())

    def test_a_rollback_of_a_build_that_is_not_the_target(self):
        self.build("v3")
        self.assertNotIn("`", self.output_of("rollout rollback orders --version v1"))
        shown = self.follow(self.output_of("rollout rollback orders --version v2"), "rollout reject")
        self.assertRegex(shown, "v2 +REJECTED")

    def test_a_trial_without_a_step_for_it(self):
        self.do("policy update orders --keep-current")
        refusal = self.output_of(f"{RELEASE} --test true")
        self.follow(refusal, "rollout rollback")
        self.follow(refusal, "policy update")
        policy = self.ok("GET", "actor-types/orders/policy")["policy"]["rollout"]
        self.assertEqual((True, True), (policy["keepCurrent"], policy["steps"][0]["approval"]))


class Approvals(AdviceCase):
    def setUp(self):
        super().setUp()
        self.rollout("0%:approval,100%:1h")

    def test_rollout_needs_approval(self):
        self.call()
        self.follow_to_end("ROLLOUT_NEEDS_APPROVAL")

    def test_the_advice_to_deploy_a_fix_does_not_promote_the_build_that_waits(self):
        self.call("v2")
        self.follow(self.output_of("rollout reject orders v1 --why odd"), "rollout skip")
        self.assertNotIn("skipped", self.ok("GET", "rollouts/1")["rollout"])
        self.build("FIX")
        self.assertTrue(self.ok("GET", "rollouts/2")["rollout"]["skipped"])


class Versions(AdviceCase):
    def test_a_mode_that_keeps_callers_from_the_target(self):
        self.silo("old")
        self.silo("new", "1.1.0")
        self.call()
        self.follow(self.output_of("rollout start Order 1.1.0 --from 1.0.0 --steps 50%:1h,100%"), "policy update")
        harness.until(lambda: "new" in self.caller.next_picks())

    def test_a_release_that_leaves_a_needed_build(self):
        self.do("policy set --steps 100%:1ms")
        self.build("v1")
        self.call()
        self.build("v2", version="1.1.0")
        self.follow(self.output_of(RELEASE), "policy update")
        harness.until(lambda: "v2" in self.caller.next_picks())

    def test_builds_with_homes_that_could_not_call_each_other(self):
        self.paste("qvtctl cluster create blue")
        homed = {"info": {"homed": "HOMED_STOP"}, "peerPort": 2, "peerCertificate": "pem"}
        self.build("v1", instanceId=new_process(), **homed)
        self.keep_alive("v1")
        self.do("find Order --version 1.0.0 --caller v1")
        self.call()
        harness.until(lambda: None not in self.caller.next_picks())

        self.build("v2", version="1.1.0", instanceId=new_process(), **homed)
        self.follow(self.do("status"), "policy update")
        self.follow_to_end("ROLLOUT_FROZEN")

    def test_a_build_that_saves_other_states(self):
        self.build("v1", info=schema(1))
        self.build("v2", info=schema(2))
        self.call()
        self.follow(self.do("rollout status orders"), "rollout start")
        self.assertEqual("RUNNING", self.state())

    def test_a_build_that_asks_for_a_missing_version(self):
        self.silo("stock-1", types=["Stock"])
        self.rollout()
        self.call()
        self.do("find Stock --version 1.0.0 --caller v1")
        self.output_of("find Stock --version 2.0.0 --caller v2")
        harness.until(lambda: "Stock" in self.do("rollout status orders"))
        self.do("rollout rollback orders")
        self.silo("stock-2", "2.0.0", types=["Stock"])
        self.follow(self.do("rollout status orders"), "rollout start")
        self.assertEqual("RUNNING", self.state())

    def test_nobody_is_advised_to_roll_back_to_a_stranded_build(self):
        self.silo("stock", "2.0.0", types=["Stock"])
        self.rollout()
        for number in (1, 2):
            self.output_of(f"find Stock --version {number}.0.0 --caller v{number}")
        self.do("rollout freeze orders --why odd")
        self.call()
        self.follow_status("ROLLOUT_FROZEN")
        self.assertEqual("FROZEN", self.state())

    def test_build_lacks_silos(self):
        self.silo("old")
        self.start("2.0.0")
        self.silo("new", "2.0.0")
        self.do("silo unregister old")
        self.call(version="")
        self.follow_status("BUILD_LACKS_SILOS")


class SecondService(AdviceCase):
    def setUp(self):
        super().setUp()
        self.server = self.serve("--cache-ttl=100ms")
        self.build("v1")

    def remove(self, *silo_ids, service="Orders"):
        stop_silos = self.keep_alive(*silo_ids, empty=True)
        self.follow_status("SERVICES_OVERLAP")
        self.assertEqual({"v1"}, set(self.caller.next_picks()))

        stop_silos()
        self.paste_all([f"qvtctl silo unregister {silo_id} --cluster blue" for silo_id in silo_ids])
        self.paste_all([f"qvtctl service delete {service} --cluster blue"])
        self.assertEqual(([], 0), (self.kinds(), self.caller.lost))

    def test_services_overlap(self):
        self.build("v2", "a", "b", service="Orders")
        self.call()
        self.assertEqual("Orders", self.problem("SERVICES_OVERLAP", "notice")["subject"])
        for typed in ("rollout rollback Orders", "rollout reject Orders v2 --why typo"):
            self.assertIn("silo drain", self.follow(self.output_of(typed), "status"))
        self.assertNotIn("mistake", self.output_of("rollout rollback orders"))
        self.assertIn("a", self.caller.picks)
        self.remove("a", "b")

    def test_the_second_service_has_an_open_rollout(self):
        self.build("v2", service="Orders")
        self.build("v3", service="Orders")
        self.call()
        self.remove("v2", "v3")

    def test_a_service_with_a_type_of_its_own_stays(self):
        self.build("v2", service="shop", types=["Order", "Cart"])
        self.call(actor_type="Cart")
        self.follow_status("SERVICES_OVERLAP")
        self.assertIn("BLOCKED", self.output_of("silo can-stop v2"))

    def test_the_second_service_stays_while_the_first_takes_no_calls(self):
        self.build("v2", service="Orders")
        self.do("silo drain v1")
        self.assertIn("BLOCKED", self.output_of("silo can-stop v2"))
        self.call()
        self.follow_status("SERVICES_OVERLAP")

    def test_a_newer_version_that_the_policy_gives_the_callers(self):
        self.build("v2", service="ordres", version="1.1.0")
        for mode, has_notice in dict(strict=False, patch=False, minor=True, major=True, backward=True).items():
            self.do(f"policy set --mode {mode}")
            self.assertEqual(has_notice, "SERVICES_OVERLAP" in self.kinds(), mode)

        self.call()
        self.do("find Order --version 1.1.0 --caller v2")
        self.assertIn("mistake", self.output_of("rollout rollback ordres"))
        self.remove("v2", service="ordres")

    def test_a_name_that_a_release_warns_of_has_the_notice_at_any_version(self):
        self.call()
        for name in ("Orders", "order"):
            self.build("v2", service=name, version="2.0.0")
            self.remove("v2", service=name)

    def test_a_newer_version_that_a_caller_accepts_by_its_own_mode(self):
        self.build("v2", service="ordres", version="1.1.0")
        self.call(mode=pb.COMPATIBILITY_MODE_BACKWARD)
        self.follow_status("SERVICES_OVERLAP")

    def test_a_newer_version_stays_while_a_caller_needs_it(self):
        self.build("v2", service="Orders", version="1.1.0")
        self.call(version="1.1.0")
        self.assertNotIn("command", self.problem("SERVICES_OVERLAP", "notice"))

        self.do("silo drain v2")
        self.follow_to_end("TYPE_CLOSED", cost="gets no silo")

    def test_a_newer_version_stays_while_its_callers_may_be_unknown(self):
        self.server = self.serve(store=f"sqlite:{self.folder}/qvt.sqlite")
        self.build("v1")
        self.build("v2", service="Orders", version="1.1.0")
        self.assertIn("command", self.problem("SERVICES_OVERLAP", "notice"))

        self.server.restart()
        self.assertIn("BLOCKED", self.output_of("silo can-stop v2"))
        self.assertNotIn("command", self.problem("SERVICES_OVERLAP", "notice"))

    def test_a_service_for_a_breaking_version_is_no_problem(self):
        self.do("policy set --mode backward")
        self.build("v2", service="orders-2", version="2.0.0")
        for flags in ("--version 1.0.0 --caller old", "--version 2.0.0 --caller new", ""):
            self.do(f"find Order {flags}")
        self.assertEqual([], self.kinds())
        self.assertIn("BLOCKED", self.output_of("silo can-stop v2"))

    def test_different_programs_with_a_common_type_are_no_problem(self):
        self.do("policy set --mode backward")
        self.build("m1", service="mail", types=["Mail", "Health"])
        self.build("c1", service="carts", types=["Cart", "Health"], version="1.1.0")
        self.assertEqual([], self.kinds())


class Homes(homes_case.HomesCase, AdviceCase):
    cluster = "default"

    def begin_move(self, *flags):
        self.server = self.tracker(*flags, lease_s=60)
        homes_case.create(self.server)
        silos = {name: self.silo(self.server, name) for name in "ab"}
        self.settle(list(silos.values()), a=512, b=512)

        self.holder = silos.pop(homes_case.find(self.server).silos[0].silo_id)
        [self.other] = silos.values()
        self.move = f"actor move Cart alice --to {self.other.id}"
        self.do(self.move)
        self.call(actor_type="Cart")

    def give_up(self, failure):
        self.holder.end_moves(homes_case.homes(self.server).moves, given_up=True, failure=failure)

    def fail_saves(self):
        """The holder drains, because the tracker soon forgets the failure of a slot that need not move."""
        self.begin_move()
        self.holder.schedule(pb.SCHEDULING_DRAINING)
        self.give_up(pb.MOVE_FAILURE_SAVE_FAILED)

    def test_moves_stuck(self):
        self.begin_move("--move-overdue=100ms")
        self.follow_status("MOVES_STUCK")
        self.assertTrue(any(move.cancelled for move in homes_case.homes(self.server).moves))

    def test_saves_fail(self):
        self.fail_saves()
        self.follow_status("SAVES_FAIL")
        self.assertTrue(any(group.from_storage for block in homes_case.claim(self.server).blocks for group in block.groups))

        self.settle([self.holder, self.other], **{self.other.id: 1024})
        self.assertFalse(self.problems("SAVES_FAIL"))

    def test_states_refused(self):
        self.begin_move()
        self.other.info.refuses_slot_states = True
        self.other.register()
        self.holder.schedule(pb.SCHEDULING_DRAINING)
        self.give_up(pb.MOVE_FAILURE_STATE_REFUSED)
        self.follow_status("STATES_REFUSED")

        self.settle([self.holder, self.other], **{self.other.id: 1024})
        self.assertFalse(self.problems("STATES_REFUSED"))

    def test_the_list_of_homes_names_failed_saves(self):
        self.fail_saves()
        self.assertIn("may move although a save fails", self.follow(self.do("homes Cart"), "actor move"))

    def test_link_blocked(self):
        self.begin_move()
        self.give_up(pb.MOVE_FAILURE_UNREACHABLE)
        self.follow_status("LINK_BLOCKED")
        self.assertIn("blocked", self.follow(self.output_of(self.move), "homes"))


class DeletedDatabase(AdviceCase):
    def test_store_deleted(self):
        self.server = self.serve(store=self.sqlite())
        self.enterContext(contextlib.chdir(self.folder))
        self.do("policy set --mode backward")
        self.build("v1", "a", "b", version="1.1.0")
        self.build("bad", version="1.1.0")
        self.do("rollout rollback orders")
        self.do("silo cordon b")
        Path(self.folder, "qvt.db").write_bytes(b"")

        problem = self.problem("STORE_DELETED", "critical")
        self.paste(problem["command"])
        self.server.restart()
        [restore] = re.findall("`(.*?)`", problem["text"])
        self.paste(restore)

        self.build("bad", version="1.1.0")
        self.build("v1", "a", "b", version="1.1.0")
        self.call()
        self.assertEqual({"a"}, set(self.caller.next_picks()))
        self.assertEqual([], self.problems("STORE_DELETED"))


class Backups(AdviceCase):
    """The tracker has lost its store. In the backup, v1 is current, and the build "bad" is rejected."""

    def setUp(self):
        super().setUp()
        self.file = f"{self.folder}/backup"
        self.do("policy set --mode backward")
        self.build("v1", version="1.1.0")
        self.build("bad", version="1.1.0")
        self.do("rollout rollback orders")
        self.do(f"snapshot save {self.file}")
        self.before = self.ok("GET", "silos/v1")
        self.server = self.serve()

    def restart_silos(self, *builds):
        for build in builds:
            self.build(build, version="1.1.0")
        self.call(version="1.1.0")

    def expect_restore(self, current):
        self.do(f"snapshot restore {self.file}")
        self.assertRegex(self.do("services"), rf"(?s){current} +PROVEN +current.*bad +REJECTED")

    def test_store_lost(self):
        silo = self.before["silo"]
        held = {"incarnation": silo["incarnation"], "storeId": self.before["position"]["storeId"]}
        self.ok("POST", "silos", {"silo": silo, "held": held})
        self.call()
        self.assertEqual({None}, set(self.caller.next_picks()))

        [problem] = self.problems("STORE_LOST")
        [command] = re.findall("`(.*?)`", problem["text"])
        self.paste_all([command.replace("FILE", self.file)], may_lose_calls=True)
        self.assertEqual({"v1"}, set(self.caller.next_picks()))
        self.assertEqual([], self.problems("STORE_LOST"))

    def test_a_restore_while_a_rejected_build_is_rolled_out(self):
        self.restart_silos("v1", "bad")
        self.follow(self.output_of(f"snapshot restore {self.file}"), "rollout rollback")
        self.expect_restore("v1")

    def test_a_restore_while_a_rejected_build_is_current(self):
        self.restart_silos("bad", "v2")
        self.follow(self.output_of(f"snapshot restore {self.file}"), "rollout skip")
        harness.until(lambda: self.state() == "COMPLETED")
        self.expect_restore("v2")


class FailingCalls(AdviceCase):
    """The rules need 30 s, so each test plays several services side by side. Each has an actor type of its own name."""

    def service(self, name, count, **fields):
        silo_ids = [f"{name}-{number}" for number in range(1, count + 1)]
        for silo_id in silo_ids:
            self.build("v1", silo_id, service=name, types=[name], instanceId=new_process(), **fields)
        return silo_ids

    def keep_calling(self, actor_type, *silo_ids, **counts):
        self.keep_alive(*silo_ids, calls=[{"actor_type": actor_type, "version": "1.0.0", **counts}])

    def by_subject(self, kind):
        return {problem["subject"]: problem for problem in self.problems(kind)}

    def test_silo_fails(self):
        # A bad version without a service has one type in common with a good one.
        self.silo("old", types=["Shared"])
        self.silo("canary-1", types=["Shared", "Added"])
        self.silo("canary-2", types=["Shared", "Added"])
        self.keep_calling("Shared", "old", ok=5)
        self.keep_calling("Shared", "canary-1", "canary-2", failed=1)

        self.service("homed", 3, info={"homed": "HOMED_STOP"}, peerPort=2, peerCertificate="pem")
        self.keep_alive("homed-1")
        self.keep_reporting_silence("homed-1")
        self.keep_calling("homed", "homed-2", "homed-3", ok=5)

        self.service("orders", 3)
        self.keep_calling("orders", "orders-1", "orders-2", failed=1)
        self.keep_calling("orders", "orders-3", ok=5)

        time.sleep(30)
        harness.until(lambda: {"homed-1", "orders-1", "orders-2"} <= set(self.by_subject("SILO_FAILS")))
        self.call(actor_type="orders")
        self.follow_status("SILO_FAILS")
        self.assertNotIn("orders-1", self.caller.next_picks())

        left = self.by_subject("SILO_FAILS")
        self.assertEqual({"homed-1", "orders-2"}, set(left))
        self.assertNotIn("command", left["orders-2"])  # one silo would have the load of three
        self.assertIn("stop its process", left["homed-1"]["text"])
        self.assertRegex(self.do("silo get homed-1"), r"no answer +\d+ reports")

    def test_current_build_unreached(self):
        def severities():
            return {name: problem["severity"] for name, problem in self.by_subject("CURRENT_BUILD_UNREACHED").items()}

        silos = {name: self.service(name, 2) for name in ("first", "worked", "half", "serving")}
        self.heartbeat("worked-1", calls=[{"actorType": "worked", "version": "1.0.0", "ok": 1}])
        self.keep_alive(*silos["first"], *silos["worked"], *silos["half"], "serving-1")
        self.keep_calling("serving", "serving-2", ok=1)

        silent = (*silos["first"], *silos["worked"], "half-1", *silos["serving"])
        self.keep_reporting_silence(*silent)
        stop_second_caller = self.keep_reporting_silence(*silent)

        time.sleep(30)
        harness.until(lambda: {"first", "worked"} <= set(severities()))
        self.assertEqual({"first": "SEVERITY_CRITICAL", "worked": "SEVERITY_CRITICAL"}, severities())

        stop_second_caller()
        harness.until(lambda: severities() == {"first": "SEVERITY_WARNING"})
        self.assertRegex(self.problem("CURRENT_BUILD_UNREACHED", "warning")["text"], "wrong address.*caller's network")

        self.heartbeat("first-2", calls=[{"actorType": "first", "version": "1.0.0", "ok": 1}])
        self.assertEqual({}, severities())


class Slow(AdviceCase):
    def test_expiry_paused(self):
        self.server = self.serve("--lease-ttl=4s", "--preserve-silos=2")
        self.build("v1", "a", "b", "c")
        stop_silos = self.keep_alive("a", "b", "c")
        time.sleep(9)  # the tracker counts only silos that have lived for two leases
        self.call()
        stop_silos()
        self.follow_to_end("EXPIRY_PAUSED", cost="callers may be left without a silo")

    def test_silo_stays_joining(self):
        self.silo("a")
        self.silo("b", status="SILO_STATUS_JOINING")
        self.keep_alive("a", "b")
        time.sleep(60)
        self.call()
        self.follow_status("SILO_STAYS_JOINING")

    def test_build_left_over(self):
        self.rollout("100%:1ms")
        self.keep_alive("v1", "v2")
        time.sleep(600)
        self.call()
        self.follow_status("BUILD_LEFT_OVER")


class Sources(harness.TestCase):
    """This also covers the messages that no test provokes."""

    WRITTEN = re.compile(r"`qvtctl ([a-z][a-z-]*(?: [a-z][a-z-]*)?)([^`]*)`")
    BUILT = re.compile(r'(?:_ADVICE\(|ADVICE_TEXT\(|struct advice\)\{|struct advice \w+ = \{|\.(?:details|command) = \{)'
                       r'[^";]*"([a-z][a-z -]*?)((?: --[a-z-]+)?"[^;]*?)(?=;|[A-Z]+_ADVICE\()')

    def test_each_command_in_a_message_exists_and_has_its_flags(self):
        root = Path(__file__).resolve().parents[3]
        flags = {}
        for path in (path for folder in ("server", "client", "qvtctl", "common") for path in (root / folder).rglob("*.c")):
            code = re.sub(r'/\* .*?\*/|"\n\s*"', "", path.read_text(), flags=re.DOTALL)
            for words, rest in self.WRITTEN.findall(code) + self.BUILT.findall(code):
                flags.setdefault(words, set()).update(re.findall("--[a-z-]+", rest))

        self.assertIn("--withdraw", flags["rollout skip"])
        for words, used in flags.items():
            with self.subTest(words):
                code, shown, error = qvtctl(*words.split(), "--help")
                self.assertEqual(DONE, code, error)
                self.assertEqual(set(), used - {"--help", *re.findall(r"^ +(?:-\w, )?(--[a-z-]+)", shown, re.MULTILINE)})


if __name__ == "__main__":
    harness.main()
