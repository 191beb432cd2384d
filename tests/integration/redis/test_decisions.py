#!/usr/bin/python3
"""The store loses some or all of its last writes, and the trackers put the decisions back."""

import json
from typing import Any

from imports import harness
import redis_harness
from redis_harness import Proxy, RedisServer, until

INSTANCE = "AAAAAAAAAAAAAAAAAAAAAQ=="
OTHER_INSTANCE = "AAAAAAAAAAAAAAAAAAAAAg=="


class DecisionCase(redis_harness.TestCase):
    def ask(self, server, method, path, body=None) -> Any:
        """Asks again while the tracker cannot reach its store."""

        def answered():
            answer = server.curl(method, path, body)
            return None if answer.status == 503 else answer

        answer = until(answered, what=f"an answer to {path}")
        self.assertEqual(200, answer.status, answer)
        return answer.json

    def register(self, server, silo_id, version="1.0.0", lease="600s", **fields):
        types = {"Order": {"version": version}, "Cart": {"version": version}}
        silo = {"siloId": silo_id, "address": silo_id, "port": 1, "actorTypeVersions": types, "leaseTtl": lease}
        return self.ask(server, "POST", "/v1/silos", {"silo": silo, **fields})

    def start(self, server, actor_type="Order", target="2.0.0"):
        steps = [{"basisPoints": 9999, "time": "3600s"}, {"basisPoints": 10000, "time": "3600s"}]
        types = [{"actorType": actor_type, "fromVersion": "1.0.0"}]
        self.ask(server, "POST", "/v1/rollouts", {"rollout": {"targetVersion": target, "actorTypes": types, "steps": steps}})

    def control(self, server, action, why=""):
        self.ask(server, "POST", "/v1/actor-types/Order/rollout", {"action": f"ROLLOUT_ACTION_{action}", "why": why})

    def schedule(self, server, silo_id, scheduling):
        self.ask(server, "PATCH", f"/v1/silos/{silo_id}", {"silo": {"scheduling": f"SCHEDULING_{scheduling}"}})

    def set_up_cluster(self, server):
        """Nearly all actors of Order go to the silo `new`."""
        for silo_id in ("old", "cordoned", "drained"):
            self.register(server, silo_id, instanceId=INSTANCE)
        self.register(server, "new", "2.0.0")
        self.start(server)

    def decide(self, server):
        self.schedule(server, "cordoned", "CORDONED")
        self.ask(server, "POST", "/v1/silos/drained/drain", {"timeout": "3600s"})
        self.control(server, "ROLL_BACK", "wrong prices")

    def read(self, server, path):
        """From the tracker's mirror of the newest state; {} if it has none yet."""
        answer = server.curl("GET", path + "?linearizable=true")
        return answer.json if answer.status == 200 else {}

    def state(self, server, actor_type="Order"):
        rollout = self.read(server, f"/v1/actor-types/{actor_type}/rollout").get("rollout", {})
        return rollout.get("state", "").removeprefix("ROLLOUT_STATE_")

    def phase(self, server, silo_id):
        return self.read(server, f"/v1/silos/{silo_id}/drain").get("drain", {}).get("phase", "").removeprefix("DRAIN_PHASE_")

    def scheduling(self, server, silo_id):
        return self.read(server, f"/v1/silos/{silo_id}").get("silo", {}).get("scheduling", "").removeprefix("SCHEDULING_")

    def audit(self, server):
        entries = self.ask(server, "GET", "/v1/audit?linearizable=true")["entries"]
        return [entry["event"].removeprefix("CHANGE_EVENT_") for entry in entries]

    def found(self, server):
        answer = self.ask(server, "GET", "/v1/actor-types/Order/compatible-silos?actorId=a")
        return [silo["siloId"] for silo in answer.get("silos", [])]

    def until_history_lost(self, server, times=1):
        until(lambda: server.log().count("history lost") >= times, what="the new history")

    def expect_decisions(self, server):
        until(lambda: self.state(server) == "ROLLED_BACK" and self.phase(server, "drained"), what="the decisions")
        for silo_id in ("old", "cordoned", "drained"):
            self.register(server, silo_id, instanceId=INSTANCE)
        self.assertEqual(["CORDONED", "DRAINING"], [self.scheduling(server, silo_id) for silo_id in ("cordoned", "drained")])
        self.assertEqual(["old"], self.found(server))
        for event in ("ROLLOUT_STARTED", "SILO_UPDATED", "DRAIN_CHANGED", "ROLLOUT_ROLLED_BACK"):
            self.assertEqual(1, self.audit(server).count(event), event)


class TestSqlite(DecisionCase):
    def test_a_restart_keeps_every_decision(self):
        server = self.serve(store=self.sqlite())
        self.set_up_cluster(server)
        self.start(server, "Cart")
        self.ask(server, "POST", "/v1/actor-types/Cart/rollout", {"action": "ROLLOUT_ACTION_PAUSE"})
        self.schedule(server, "cordoned", "CORDONED")
        self.ask(server, "POST", "/v1/silos/drained/drain", {"timeout": "3600s"})
        self.control(server, "ROLL_BACK")
        before = self.audit(server)
        server.restart(crash=True)
        self.assertEqual(before, self.audit(server))
        self.assertEqual(["ROLLED_BACK", "PAUSED"], [self.state(server), self.state(server, "Cart")])
        self.assertEqual(["old"], self.found(server))

    def test_an_empty_store_warns_once_of_silos_from_another_history(self):
        first = self.serve()
        answer = self.register(first, "old")
        held = {"incarnation": answer["silo"]["incarnation"], "storeId": answer["position"]["storeId"]}
        self.register(first, "old", held=held)
        second = self.serve(store=self.sqlite())
        self.register(second, "fresh")
        for server in (first, second):
            self.assertIn("\nqvt_decisions_maybe_lost_total 0\n", server.curl("GET", "/metrics").body)
        for _ in range(2):
            self.register(second, "old", held=held)
        self.assertIn("\nqvt_decisions_maybe_lost_total 1\n", second.curl("GET", "/metrics").body)
        until(lambda: "decisions may be lost" in second.log(), what="the line in the log")


class TestOneTracker(DecisionCase):
    def setUp(self):
        super().setUp()
        self.redis = self.use(RedisServer())
        self.server = self.replica(self.redis.url)
        self.set_up_cluster(self.server)

    def test_a_restored_snapshot_comes_back(self):
        types = {"Pay": {"version": "1.0.0"}}
        silo = {"siloId": "pay", "address": "pay", "port": 1, "service": "pay", "buildId": "one", "actorTypeVersions": types}
        other = self.serve()
        self.ask(other, "POST", "/v1/silos", {"silo": silo})
        for words in (("policy", "set", "Pay", "--mode", "strict"), ("floor", "set", "Stock", "3"),
                      ("snapshot", "save", f"{self.folder}/other.json")):
            harness.qvtctl(*words, server=other, check=True)

        self.redis.cli("SAVE")
        self.ctl("snapshot", "restore", f"{self.folder}/other.json", "--force", "--yes")
        self.redis.restart()
        until(lambda: "decisions put back" in self.server.log(), what="the restore")

        self.server = self.replica(self.redis.url)
        self.assertIn("STRICT", self.ctl("policy", "get", "Pay", "-o", "json"))
        self.assertIn('"stateFloor": 3', json.dumps(json.loads(self.ctl("floor", "get", "Stock", "-o", "json"))))
        self.assertIn("one", self.ctl("services", "pay"))

    def test_a_repeated_write_gets_one_entry_and_is_still_unchanged(self):
        self.ctl("policy", "set", "Pay", "--mode", "strict")
        self.server = self.replica(self.redis.url)
        answers = {self.ctl("policy", "set", "Pay", "--mode", "strict") for _ in range(3)}
        self.assertEqual(1, len(answers), answers)
        self.assertEqual(2, self.audit(self.server).count("POLICY_SET"))
        self.assertNotIn("policy set", self.server.log())

    def test_decisions_outlast_two_restarts_from_an_older_dump(self):
        self.redis.cli("SAVE")
        self.decide(self.server)
        with self.server.changes() as watch:
            for times in (1, 2):
                self.redis.restart()
                self.until_history_lost(self.server, times)
                self.expect_decisions(self.server)
                while "walkEnd" not in (line := watch.read_line()):
                    self.assertNotIn("ROLLOUT_STATE_RUNNING", line)

    def test_decisions_outlast_an_emptied_redis(self):
        self.decide(self.server)
        self.redis.cli("FLUSHALL")
        self.until_history_lost(self.server)
        self.expect_decisions(self.server)
        self.assertNotIn("decisions may be lost", self.server.log())

    def test_a_rollback_changes_finds_at_once_after_redis_was_emptied(self):
        self.redis.cli("FLUSHALL")
        self.until_history_lost(self.server)
        self.assertEqual(["new"], self.found(self.server))
        with self.server.changes() as watch:
            self.control(self.server, "ROLL_BACK")
            self.assertEqual(["cordoned", "drained", "old"], sorted(self.found(self.server)))
            request = harness.messages().FindCompatibleSilosRequest(actor_type="Order", actor_id="a")
            self.assertEqual({"1.0.0"}, {silo.version for silo in self.server.stub().FindCompatibleSilos(request).silos})
            self.assertEqual("ROLLOUT_STATE_ROLLED_BACK", self.ask(self.server, "GET", "/v1/rollouts")["rollouts"][0]["state"])
            while json.loads(watch.read_line()).get("change", {}).get("event") != "CHANGE_EVENT_ROLLOUT_ROLLED_BACK":
                pass

    def test_a_policy_and_a_start_change_finds_at_once_after_redis_was_emptied(self):
        def versions(query):
            answer = self.ask(self.server, "GET", f"/v1/actor-types/Cart/compatible-silos?{query}")
            self.assertIn("age", answer)
            return {silo["version"] for silo in answer.get("silos", [])}

        self.redis.cli("FLUSHALL")
        self.until_history_lost(self.server)
        self.assertEqual({"1.0.0"}, versions("version=1.0.0"))
        self.ask(self.server, "PUT", "/v1/actor-types/Cart/policy", {"policy": {"mode": "COMPATIBILITY_MODE_MAJOR"}})
        self.assertIn("2.0.0", versions("version=1.0.0"))
        self.register(self.server, "newest", "3.0.0")
        self.start(self.server, "Cart", "3.0.0")
        self.assertEqual({"3.0.0"}, versions("actorId=a"))

    def test_a_drain_is_lost_without_its_instance(self):
        self.register(self.server, "silent", lease="3s")
        for silo_id in ("silent", "drained"):
            self.ask(self.server, "POST", f"/v1/silos/{silo_id}/drain", {})
        self.redis.cli("FLUSHALL")
        self.until_history_lost(self.server)
        self.register(self.server, "drained", instanceId=OTHER_INSTANCE)
        self.assertEqual(["SCHEDULABLE", "LOST"], [self.scheduling(self.server, "drained"), self.phase(self.server, "drained")])
        until(lambda: self.phase(self.server, "silent") == "LOST", what="the end of the drain")

    def test_a_silo_stays_ready(self):
        self.ask(self.server, "GET", "/v1/silos/new/ready")
        self.control(self.server, "PAUSE")
        self.redis.cli("FLUSHALL")
        self.until_history_lost(self.server)
        self.register(self.server, "new", "2.0.0")
        until(lambda: self.read(self.server, "/v1/silos/new")["silo"].get("wasReady"), what="the silo's readiness")

    def test_a_ready_silo_that_a_fail_over_has_lost_keeps_its_place(self):
        self.server.stop()
        self.server = self.replica(self.redis.url, "--lease-ttl", "8s")  # the tracker waits for so long after the loss
        self.redis.cli("SAVE")
        self.register(self.server, "lost", "2.0.0")
        self.ask(self.server, "GET", "/v1/silos/lost/ready")
        self.redis.restart()
        self.until_history_lost(self.server)
        self.register(self.server, "next", "2.0.0")
        self.assertIn("waits for silos to register again", self.server.curl("GET", "/v1/silos/next/ready").body)
        self.register(self.server, "lost", "2.0.0")
        until(lambda: self.server.curl("GET", "/v1/silos/next/ready").status == 200, what="the next place")


class TestThreeTrackers(DecisionCase):
    def setUp(self):
        super().setUp()
        self.redis = self.use(RedisServer())
        self.proxies = {}
        self.one, self.two, self.three = self.all = [self.tracker() for _ in range(3)]
        self.set_up_cluster(self.one)
        for server in self.all:
            until(lambda: self.state(server) == "RUNNING", what="the rollout")
        self.redis.cli("SAVE")

    def tracker(self):
        proxy = self.use(Proxy(self.redis.port))
        server = self.replica(proxy.url)
        self.proxies[server] = proxy
        return server

    def cut(self, *servers):
        for server in servers:
            self.proxies[server].open = False
            self.proxies[server].cut()

    def join(self, *servers):
        for server in servers:
            self.proxies[server].open = True

    def lose_what_only_one_knows(self, lose):
        self.cut(self.two, self.three)
        self.decide(self.one)
        self.cut(self.one)
        lose()
        self.join(self.two, self.three)

    def check_others_complete_the_rollout(self, lose):
        self.lose_what_only_one_knows(lose)
        for server in (self.two, self.three):
            self.control(server, "ADVANCE")
        self.assertEqual("COMPLETED", self.state(self.two))
        self.join(self.one)
        for server in self.all:
            self.expect_decisions(server)
            self.assertEqual(1, self.audit(server).count("ROLLOUT_COMPLETED"))

    def test_one_tracker_puts_back_what_the_others_never_saw(self):
        self.check_others_complete_the_rollout(self.redis.restart)

    def test_the_same_holds_if_the_others_have_refilled_an_emptied_redis(self):
        self.check_others_complete_the_rollout(lambda: self.redis.cli("FLUSHALL"))

    def test_a_tracker_that_never_read_a_lost_admission_admits_no_other_silo(self):
        self.cut(self.two)
        self.register(self.one, "lost", "2.0.0")
        self.ask(self.one, "GET", "/v1/silos/lost/ready")
        self.redis.restart()
        self.until_history_lost(self.one)

        self.join(self.two)
        self.until_history_lost(self.two)
        self.register(self.two, "next", "2.0.0")
        self.assertIn("waits for silos to register again", self.two.curl("GET", "/v1/silos/next/ready").body)

    def test_a_tracker_that_missed_a_flush_and_a_fail_over_puts_its_decisions_back(self):
        self.decide(self.one)
        self.cut(*self.all)
        self.redis.cli("FLUSHALL")
        fresh = self.tracker()
        self.register(fresh, "old", instanceId=INSTANCE)
        self.redis.cli("SAVE")
        self.register(fresh, "lost")
        self.redis.restart()
        self.until_history_lost(fresh)
        self.register(fresh, "new", "2.0.0")
        self.join(self.one)
        self.expect_decisions(fresh)

    def test_what_only_one_tracker_saw_lifted_does_not_stay(self):
        self.control(self.one, "PAUSE")
        self.schedule(self.one, "cordoned", "CORDONED")
        self.ask(self.one, "POST", "/v1/silos/drained/drain", {"timeout": "3600s"})
        for server in self.all:
            until(lambda: self.phase(server, "drained"), what="the decisions")
        self.cut(self.two, self.three)
        self.control(self.one, "RESUME")
        self.schedule(self.one, "cordoned", "SCHEDULABLE")
        self.ask(self.one, "DELETE", "/v1/silos/drained/drain")
        self.cut(self.one)
        self.redis.restart()
        self.join(self.two)
        until(lambda: self.state(self.two) == "PAUSED", what="the pause")
        for server in (self.one, self.three):
            self.join(server)
            self.until_history_lost(server)
            self.register(server, "old", instanceId=INSTANCE)  # waits behind what the tracker puts back
            self.assertEqual(["RUNNING", "CANCELLED"], [self.state(server), self.phase(server, "drained")])
            self.assertEqual(["SCHEDULABLE"] * 2, [self.scheduling(server, silo_id) for silo_id in ("cordoned", "drained")])

    def check_nothing_comes_back(self, empty):
        self.lose_what_only_one_knows(self.redis.restart)
        empty()
        self.register(self.two, "fresh")
        self.join(self.one)
        until(lambda: self.scheduling(self.one, "fresh"), what="the new history")
        self.register(self.one, "cordoned")
        self.assertEqual(["", "", "SCHEDULABLE"],
                         [self.state(self.one), self.phase(self.one, "drained"), self.scheduling(self.one, "cordoned")])

    def test_nothing_comes_back_after_a_reset(self):
        words = ["store", "reset", "--yes", "--redis", self.redis.address]
        self.check_nothing_comes_back(lambda: harness.qvtctl(*words, check=True, timeout_s=None))

    def test_nothing_comes_back_into_a_deleted_cluster(self):
        self.check_nothing_comes_back(lambda: self.ask(self.two, "DELETE", "/v1/clusters/default?force=true"))


if __name__ == "__main__":
    redis_harness.main()
