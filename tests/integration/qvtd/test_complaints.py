#!/usr/bin/python3
"""What a tracker does about a new build that does not answer its callers. Each service has one actor type of its own name."""

import itertools
import json
import queue
import time
from pathlib import Path

import grpc

from imports import harness
import redis_harness
from redis_harness import until
from votes_case import step

pb = harness.messages()

CREDENTIALS = {
    "admin": ["--role=admin"],
    "team": ["--role=silo", "--silos=*"],
    "proxy": ["--role=proxy", "--types=proxy"],
    "reader": ["--role=reader"],
    "other-team": ["--role=silo", "--silos=*"],
    "other-proxy": ["--role=proxy", "--types=marker"],
}
ANSWERS, REPORTS, TIME = "ROLLOUT_WAIT_ANSWERS", "ROLLOUT_WAIT_REPORTS", "ROLLOUT_WAIT_TIME"


class ComplaintCase(redis_harness.TestCase):
    def begin(self, store="memory", has_callers_tracker=False):
        made = {}
        for name, flags in CREDENTIALS.items():
            done = harness.qvtctl("token", "new", f"--name={name}", *flags, "-o", "json", check=True, timeout_s=None)
            made[name] = json.loads(done.stdout)

        self.bearers = {name: f"Bearer {each['token']}" for name, each in made.items()}
        Path(self.folder, "credentials").write_text("".join(each["line"] + "\n" for each in made.values()))

        flags = (f"--auth-file={self.folder}/credentials",)
        self.server = self.serve(*flags, store=store)
        self.callers_server = self.serve(*flags, store=store) if has_callers_tracker else self.server
        self.incarnations, self.markers = {}, itertools.count()

    def ask(self, method, path, body=None, who="admin"):
        answer = self.server.curl(method, f"/v1/{path}", body, headers=[f"Authorization: {self.bearers[who]}"])
        self.assertEqual(200, answer.status, answer)
        return answer.json

    def register(self, service, build, count, version="1.0.0"):
        for number in range(1, count + 1):
            silo_id = f"{service}-{build}-{number}"
            silo = {"siloId": silo_id, "address": f"{silo_id}.test", "port": 7, "service": service, "buildId": build,
                    "actorTypeVersions": {service: {"version": version}}}
            self.incarnations[silo_id] = int(self.ask("POST", "silos", {"silo": silo}, "team")["silo"]["incarnation"])

    def open_rollout(self, service, old_silos=3, steps=(step(25), step(100)), version="1.0.0"):
        self.ask("PUT", f"actor-types/{service}/policy", {"policy": {"rollout": {"steps": steps}}})
        self.register(service, "old", old_silos)
        until(lambda: service in [each["name"] for each in self.ask("GET", "services")["services"]])
        self.register(service, "new", 3, version)

    def serve_calls(self, service, build, version="1.0.0"):
        calls = [{"actorType": service, "version": version, "ok": 2}]
        self.ask("POST", f"silos/{service}-{build}-1/heartbeat", {"calls": calls})

    def rollout(self, service):
        return self.ask("GET", f"actor-types/{service}/rollout")

    def state(self, service):
        return self.rollout(service)["rollout"]["state"].removeprefix("ROLLOUT_STATE_")

    def wait(self, service):
        return self.rollout(service).get("progress", {}).get("wait")

    def watch(self, who):
        requests = queue.Queue()
        requests.put(pb.WatchRequest(actor_types=["proxy" if who == "proxy" else "marker"]))
        call = self.callers_server.stub().Watch(iter(requests.get, None), metadata=[("authorization", self.bearers[who])])
        self.addCleanup(requests.put, None)
        self.addCleanup(call.cancel)
        return requests, call

    def report(self, silent=(), still_silent=()):
        """Reports on a new watch. The find in the same request shows when the tracker has read it."""
        marker = f"marker-{next(self.markers)}."
        self.watch("admin")[0].put(pb.WatchRequest(
            silent=[self.incarnations.get(silo_id, 1) for silo_id in silent],
            still_silent=[self.incarnations[silo_id] for silo_id in still_silent],
            counts=[pb.DemandCount(actor_type="marker", version="1.0.0", caller=marker, finds=1)]))
        until(lambda: marker in str(self.ask("GET", "versions?actorType=marker")))


class Complaints(ComplaintCase):
    def test_only_callers_who_could_report_failed_calls_stop_a_rollout(self):
        self.begin(self.use(redis_harness.RedisServer()).url, has_callers_tracker=True)
        untrusted = ("reader", "other-team", "other-proxy")
        callers = (*untrusted, "admin", "team", "proxy")
        for who in callers:
            self.open_rollout(who)
        one_way = {"actorTypes": [{"actorType": "admin"}], "targetVersion": "new", "oneWay": True}
        self.ask("POST", "rollouts", {"rollout": one_way})
        watches = {who: self.watch(who)[0] for who in callers}

        def complain(*services):
            for who in services:
                watches[who].put(pb.WatchRequest(silent=[self.incarnations[f"{who}-new-2"]]))
                self.serve_calls(who, "old")
            time.sleep(0.5)

        # The untrusted callers begin first, so their rollouts would also stop first.
        until(lambda: complain(*untrusted) or all(self.wait(who) == ANSWERS for who in untrusted))
        until(lambda: complain(*callers) or "RUNNING" not in map(self.state, ("admin", "team", "proxy")), 3 * harness.PATIENCE_S)
        self.assertEqual(["RUNNING"] * 3 + ["FROZEN", "ROLLED_BACK", "ROLLED_BACK"], [self.state(who) for who in callers])

        rollout = self.rollout("team")["rollout"]
        self.assertEqual("VERDICT_UNREACHABLE", rollout["decision"]["verdict"])
        self.assertIn('"team-new-2" at team-new-2.test port 7', rollout["reason"])
        self.assertRegex(str(self.ask("GET", "status")["problems"]), "reader-new-2.test port 7; .*rollout rollback reader")

        self.ask("POST", "actor-types/admin/rollout", {"action": "ROLLOUT_ACTION_RESUME"})
        until(lambda: complain("admin") or self.wait("admin") == TIME)
        until(lambda: self.serve_calls("reader", "new") or self.wait("reader") == TIME)

    def test_silences_that_say_nothing_about_the_new_build_are_ignored(self):
        self.begin()
        self.open_rollout("a")
        self.open_rollout("b", old_silos=1)
        self.ask("PATCH", "silos/a-new-3", {"silo": {"scheduling": "SCHEDULING_DRAINING"}})

        self.report(["unknown", "a-old-1", "a-new-3"])
        self.report(["a-new-1", "a-old-1"], ["a-old-2"])
        self.report(["b-new-1"], ["b-old-1"])
        self.assertEqual([TIME, TIME], [self.wait("a"), self.wait("b")])

        self.report(["a-new-1"], ["a-old-1", "b-old-1"])
        self.assertEqual([ANSWERS, TIME], [self.wait("a"), self.wait("b")])

    def test_earlier_silences_count_on_a_new_watch(self):
        self.begin()
        self.open_rollout("a")
        self.report(still_silent=["a-new-1"])
        self.assertEqual(ANSWERS, self.wait("a"))

    def test_a_report_of_too_many_silos_is_refused(self):
        self.begin()
        self.open_rollout("a")
        requests, call = self.watch("admin")
        requests.put(pb.WatchRequest(silent=[self.incarnations["a-new-1"]] * 64, still_silent=[1]))

        with self.assertRaisesRegex(grpc.RpcError, "65 silos .* at most 64"):
            list(call)
        self.assertEqual(TIME, self.wait("a"))

    def enter_last_step(self, service, question, has_calls=True):
        self.open_rollout(service, steps=(step(25), step(100, "0s")), version="1.1.0")
        if has_calls:
            self.serve_calls(service, "old")
        self.ask("GET", f"actor-types/{service}/compatible-silos?{question}")
        self.ask("POST", f"actor-types/{service}/rollout", {"action": "ROLLOUT_ACTION_ADVANCE"})

    def test_the_last_step_waits_for_a_first_answer_only_if_one_is_due(self):
        self.begin()
        for service in ("answered", "advanced"):
            self.enter_last_step(service, "caller=web")
        self.enter_last_step("looked-at", "look=true")
        self.enter_last_step("incompatible", "version=1.0.0")
        self.enter_last_step("uncounted", "caller=web", has_calls=False)

        until(lambda: {self.state(service) for service in ("looked-at", "incompatible", "uncounted")} == {"COMPLETED"})
        self.assertEqual([ANSWERS, ANSWERS], [self.wait("answered"), self.wait("advanced")])

        self.ask("POST", "actor-types/advanced/rollout", {"action": "ROLLOUT_ACTION_ADVANCE"})
        self.assertEqual("COMPLETED", self.state("advanced"))
        self.serve_calls("answered", "new", "1.1.0")
        until(lambda: self.state("answered") == "COMPLETED")


class LossOfData(ComplaintCase):
    def schedule(self, silo_id, scheduling):
        self.ask("PATCH", f"silos/{silo_id}", {"silo": {"scheduling": f"SCHEDULING_{scheduling}"}})

    def test_a_complaint_stays_open_if_a_loss_briefly_leaves_the_target_without_silos(self):
        redis = self.use(redis_harness.RedisServer())
        self.begin(redis.url)
        self.open_rollout("a")
        new_silos = ("a-new-1", "a-new-2", "a-new-3")
        for silo_id in new_silos:
            self.schedule(silo_id, "CORDONED")
        redis.cli("SAVE")

        for silo_id in new_silos:
            self.schedule(silo_id, "SCHEDULABLE")
        until(lambda: self.wait("a") == TIME)
        self.report(["a-new-1"])
        until(lambda: self.wait("a") == ANSWERS)

        redis.restart()
        until(lambda: "history lost" in self.server.log())
        self.assertEqual(REPORTS, self.wait("a"))
        for silo_id in new_silos:
            self.schedule(silo_id, "SCHEDULABLE")

        def send_heartbeats():
            for silo_id in new_silos:
                self.ask("POST", f"silos/{silo_id}/heartbeat", {})

        until(lambda: send_heartbeats() or self.wait("a") != REPORTS)
        self.assertEqual(ANSWERS, self.wait("a"))


if __name__ == "__main__":
    harness.main()
