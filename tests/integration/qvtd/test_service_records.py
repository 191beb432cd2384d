#!/usr/bin/python3
"""What keeps and protects the standing of builds: credentials, snapshots, watches, and metrics."""

import re
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from imports import harness
from credentials import new_token
from grpc_watch import Watch


class Case(harness.TestCase):
    tokens: dict[str, str] = {}

    def begin(self, *flags, store="memory"):
        self.server = self.serve(*flags, store=store)

    def ask(self, method, path, body=None, who="admin"):
        headers = [f"Authorization: Bearer {self.tokens[who]}"] if self.tokens else []
        return self.server.curl(method, path, body, headers)

    def ok(self, *args, **more):
        answer = self.ask(*args, **more)
        self.assertEqual(200, answer.status, answer)
        return answer.json

    def try_register(self, silo_id, service="orders", types=("Order",), who="admin", **more):
        """The part of the id before the hyphen is the build."""
        silo = {"siloId": silo_id, "address": silo_id, "port": 1, "service": service, "buildId": silo_id.split("-")[0],
                "actorTypeVersions": {name: {"version": "1.0.0"} for name in types}, **more}
        return self.ask("POST", "/v1/silos", {"silo": silo}, who)

    def register(self, *args, **more):
        answer = self.try_register(*args, **more)
        self.assertEqual(200, answer.status, answer)

    def control(self, action, name="orders", who="admin", **more):
        return self.ask("POST", f"/v1/actor-types/{name}/rollout", {"action": action, **more}, who)

    def standings(self):
        builds = self.ok("GET", "/v1/services?name=orders")["services"][0]["builds"]
        return [(build["buildId"], build["standing"].removeprefix("STANDING_")) for build in builds]


class Teams(Case):
    def setUp(self):
        super().setUp()
        made = {
            "admin": new_token("admin", "admin", "*"),
            "orders": new_token("orders", "silo", "*", "*", services="orders*"),
            "billing": new_token("billing", "silo", "*", "*"),
            "by-name": new_token("by-name", "deployer", "*", services="orders"),
            "by-types": new_token("by-types", "deployer", "*", types="Order,Library"),
        }
        self.tokens = {name: token for name, (token, _) in made.items()}
        path = Path(self.folder, "credentials")
        path.write_text("".join(f"{line}\n" for _, line in made.values()))
        self.begin("--auth-file", str(path))

    def expect_refusal(self, answer, words):
        self.assertEqual((403, "SERVICE_NOT_ALLOWED"), (answer.status, answer.reason), answer)
        self.assertIn(words, answer.json["message"])

    def await_recorded_silos(self, count):
        """The tracker counts the silos of a service in a later change. It refuses a snapshot from before that change."""
        def is_recorded():
            [service] = self.ok("GET", "/v1/services")["services"]
            return service.get("size", 0) >= service["builds"][0].get("silos", 0) == count

        harness.until(is_recorded)

    def test_a_silo_names_only_services_of_its_patterns_and_of_its_team(self):
        self.expect_refusal(self.try_register("a-1", "billing", who="orders"), 'may not serve the service "billing"')
        self.register("a-1", who="orders", scheduling="SCHEDULING_DRAINING")
        self.expect_refusal(self.try_register("b-1", who="billing"), 'belongs to the team "orders"')
        self.register("a-2", who="orders")
        for silo_id in ("a-1", "a-2"):
            self.ok("DELETE", f"/v1/silos/{silo_id}")
        self.expect_refusal(self.try_register("b-1", who="billing"), 'belongs to the team "orders"')
        self.register("a-3", who="admin")
        self.assertIn('qvt_auth_failures_total{reason="SERVICE_NOT_ALLOWED"} 3', self.ask("GET", "/metrics").body)
        self.await_recorded_silos(1)
        snapshot = self.ok("GET", "/v1/snapshot")["snapshot"]
        snapshot["records"][-1]["record"]["service"]["team"] = "billing"
        self.ok("PUT", "/v1/snapshot", {"snapshot": snapshot})
        self.register("b-1", who="billing")

    def test_a_shared_type_gives_a_deployer_no_right_to_another_service(self):
        for build in "ab":
            self.register(f"{build}-1", "orders", ["Order", "Library"])
            self.register(f"{build}-2", "billing", ["Bill", "Library"])
        start = {"rollout": {"actorTypes": [{"actorType": "billing"}], "targetVersion": "b", "oneWay": True}}
        for who in ("by-name", "by-types"):
            self.assertEqual(200, self.control("PAUSE", who=who).status)
            self.assertEqual(200, self.control("RESUME", "Order", who=who).status)
            self.expect_refusal(self.control("ROLL_BACK", "billing", who), 'the service "billing"')
            self.expect_refusal(self.control("ROLL_BACK", "Bill", who), 'the service "billing"')
            self.expect_refusal(self.ask("POST", "/v1/rollouts", start, who), 'the service "billing"')
        self.assertEqual("SEVERAL_SERVICES", self.control("ROLL_BACK", "Library", "by-types").reason)
        self.assertEqual("ACTOR_TYPE_NOT_ALLOWED", self.control("ROLL_BACK", "Cart", "by-name").reason)


class Watches(Case):
    def test_a_watch_of_one_type_gets_all_services(self):
        self.begin()
        watch = Watch(self.server, ["RECORD_KIND_SERVICE"], ["Cart"])
        self.addCleanup(watch.close)
        watch.next("walk_end")

        self.register("a-1")
        self.assertEqual(["orders"], [put.service.name for put in watch.next("change").change.puts])


class Snapshots(Case):
    ctl_timeout_s = None

    def save(self):
        """The build a was current, b is current, c is rejected, and the rollout of d is open."""
        self.begin()
        self.register("a-1")
        self.register("b-1")
        for _ in range(4):
            self.assertEqual(200, self.control("ADVANCE").status)
        self.register("c-1")
        self.assertEqual(200, self.control("ROLL_BACK").status)
        self.register("d-1")
        return self.ok("GET", "/v1/snapshot")["snapshot"]

    def restore(self, snapshot, **more):
        return self.ask("PUT", "/v1/snapshot", {"snapshot": snapshot, **more})

    def expect_restored(self):
        kept = [one for one in self.standings() if one[0] != "d"]
        self.assertEqual([("b", "PROVEN"), ("a", "PROVEN"), ("c", "REJECTED")], kept)
        self.assertEqual("NOT_READY", self.ask("GET", "/v1/silos/c-1/ready").reason)
        found = self.ok("GET", "/v1/actor-types/Order/compatible-silos?actorId=x")["silos"]
        self.assertEqual(["b-1"], [silo["siloId"] for silo in found])

    def test_another_tracker_gets_the_standings_before_the_silos(self):
        snapshot = self.save()
        self.begin()
        self.assertEqual(200, self.restore(snapshot).status)
        for silo_id in ("c-1", "a-1", "b-1"):
            self.register(silo_id)
        self.expect_restored()
        self.assertEqual([], self.ok("GET", "/v1/rollouts")["rollouts"])

    def test_a_tracker_that_took_the_rejected_build_for_the_current_one_is_corrected_by_force(self):
        snapshot = self.save()
        self.begin()
        for silo_id in ("c-1", "b-1"):
            self.register(silo_id)
        self.assertEqual("ROLLOUT_OPEN", self.restore(snapshot, force=True).reason)
        self.assertEqual(200, self.control("ROLL_BACK").status)
        self.assertEqual("SNAPSHOT_OLDER", self.restore(snapshot).reason)
        self.assertEqual(200, self.restore(snapshot, force=True).status)
        self.expect_restored()

    def test_the_same_tracker_keeps_its_open_rollout(self):
        answer = self.restore(self.save())
        self.assertEqual({"RESTORE_OUTCOME_UNCHANGED"}, {one["outcome"] for one in answer.json["report"]["records"]}, answer)
        self.assertEqual("ROLLOUT_STATE_RUNNING", self.ok("GET", "/v1/actor-types/orders/rollout")["rollout"]["state"])

    def test_the_target_of_a_frozen_rollout_comes_back_rejected(self):
        self.save()
        self.assertEqual(200, self.control("PAUSE").status)
        self.assertEqual(200, self.control("FREEZE", why="it loses orders").status)
        file = f"{self.folder}/snapshot"
        self.ctl("snapshot", "save", file)
        self.assertRegex(self.ctl("snapshot", "show", file), r"service orders +current b, 2 rejected")
        self.begin()
        self.ctl("snapshot", "restore", file)
        self.assertIn(("d", "REJECTED"), self.standings())

    def test_a_bad_record_changes_nothing(self):
        self.begin()
        good = {"buildId": "a", "key": "1", "standing": "STANDING_PROVEN"}
        for key, builds in (("", [good]), ("s", [good, good]), ("s", [{**good, "standing": 9}]),
                            ("s", [{**good, "buildId": "x" * 300}]), ("s", [{**good, "key": key} for key in range(1, 102)])):
            snapshot = {"time": "2020-01-01T00:00:00Z", "records": [{"record": {"key": key, "service": {"builds": builds}}}]}
            self.assertEqual(400, self.restore(snapshot).status, builds)
        self.assertEqual([], self.ok("GET", "/v1/services")["services"])


class OldBuilds(Case):
    """The builds a to f were released in this order, and only f still has a silo."""

    def setUp(self):
        super().setUp()
        self.begin("--build-gone-after=1s")
        self.ctl("policy", "set", "--steps", "100%:0s")
        self.register("a-1")
        for old, new in zip("abcde", "bcdef"):
            self.register(f"{new}-1")
            self.await_current(new)
            self.ok("DELETE", f"/v1/silos/{old}-1")
        self.ctl("policy", "set", "--steps", "25%:1h,100%:1h")

    def await_current(self, build):
        harness.until(lambda: self.standings()[0] == (build, "PROVEN"), what=f"the current build {build}")

    def release(self, build, *flags):
        self.register(f"{build}-1")
        return harness.qvtctl("release", "orders", build, "--start", "true", "--stop", "true", *flags, server=self.server)

    def test_a_woken_build_starts_no_rollout_and_only_stands_in(self):
        before = self.standings()
        self.register("a-1")
        self.assertEqual(before, self.standings())

        self.ok("DELETE", "/v1/silos/f-1")
        self.await_current("a")
        self.register("f-2")
        self.await_current("f")
        self.assertEqual(before, self.standings())
        self.assertIn("only stood in", self.ok("GET", "/v1/audit")["entries"][-1]["why"])

    def test_the_release_of_an_old_build_takes_its_steps_and_holds_its_silos(self):
        self.assertIn("takes the steps again", self.release("b", "--for", "3s").stdout)
        self.assertRegex(self.ctl("services"), r"b +PROVEN +target +1 +25%")
        self.assertEqual("NOT_READY", self.ask("GET", "/v1/silos/b-1/ready").reason)

    def test_one_woken_silo_does_not_end_the_return_to_an_old_build(self):
        self.register("a-1")
        self.register("a-2")
        self.ok("DELETE", "/v1/silos/f-1")
        self.await_current("a")

        self.register("f-1")
        time.sleep(1)  # the tracker would replace the stand-in at once
        self.assertRegex(self.ctl("services"), r"a +PROVEN +current +2 +100%")

        self.register("f-2")
        self.await_current("f")

    def test_the_cancelled_release_of_an_old_build_is_undone(self):
        before = self.standings()
        self.assertIn("takes the steps again", self.release("b", "--for", "1s").stdout)
        self.ok("DELETE", "/v1/silos/b-1")

        harness.until(lambda: self.ok("GET", "/v1/actor-types/orders/rollout")["rollout"].get("undone"), what="the undo")
        self.assertEqual(before, self.standings())

    def test_the_release_of_an_old_build_waits_while_another_rollout_is_paused(self):
        self.register("g-1")
        self.ctl("rollout", "pause", "orders", "--why", "look")
        done = self.release("b", "--for", "2s")
        self.assertEqual(1, done.stdout.count("build b waits, because another rollout is paused"), done)
        self.assertIn("has not begun in time: another rollout is paused", done.stderr)
        self.assertRegex(self.ctl("services"), r"g +UNTRIED +target")

        with ThreadPoolExecutor() as pool:
            waiting = pool.submit(self.release, "b", "--for", "4s")
            time.sleep(1.5)  # the release must outlast a part of the pause
            self.ctl("rollout", "resume", "orders")
        self.assertIn("takes the steps again", waiting.result().stdout)
        self.assertRegex(self.ctl("services"), r"b +PROVEN +target +1 +25%")

    def test_the_release_of_a_recent_build_takes_no_steps(self):
        self.assertIn("takes no steps", self.release("c", "--for", "3s").stdout)
        self.await_current("c")


class Metrics(Case):
    def metric(self, name):
        """The values, by the values of their labels but the cluster and the key."""
        samples = re.findall(rf'^qvt_{name}{{cluster="default",(.*)}} (\S+)$', self.ask("GET", "/metrics").body, re.MULTILINE)
        return {" ".join(re.findall(r'(?<!key)="([^"]*)"', labels)): float(value) for labels, value in samples}

    def test_two_services_with_one_type_have_series_of_their_own(self):
        self.begin()
        for number, service in enumerate(("orders", "billing")):
            self.register(f"a-{number}", service)
            self.register(f"b-{number}", service)
        self.assertEqual(200, self.control("ROLL_BACK", "billing").status)
        self.assertEqual({"orders b Order 1.0.0 RUNNING": 1, "billing b Order 1.0.0 ROLLED_BACK": 1},
                         self.metric("rollout_state"))
        self.assertEqual({"orders b Order 1.0.0": 0.05, "billing b Order 1.0.0": 0}, self.metric("rollout_share_ratio"))
        self.assertEqual({"orders a CURRENT", "orders b UNTRIED", "billing a CURRENT", "billing b REJECTED"},
                         set(self.metric("service_build_standing")))
        self.assertEqual(1, self.metric("service_build_silos")["billing b"])
        self.assertAlmostEqual(0.95, self.metric("service_build_share_ratio")["orders a"], 2)
        self.assertEqual({"orders": 0, "billing": 0}, self.metric("unproven_share_ratio"))
        subprocess.run(["promtool", "check", "metrics"], input=self.ask("GET", "/metrics").body, text=True, check=True)

    def test_actors_that_stay_on_a_rejected_build_or_version_are_shown(self):
        self.begin()
        steps = [{"basisPoints": 10000, "time": "3600s"}]
        self.ok("PUT", "/v1/actor-types/Cart/policy", {"policy": {"rollout": {"steps": steps}}})
        for name, build, count in (("old", "1.0.0", 2), ("new", "2.0.0", 9)):
            for number in range(count):
                self.register(f"{name}-{number}")
                self.register(f"cart{name}-{number}", "", actorTypeVersions={"Cart": {"version": build}})
        for silo_id in ("old-1", "cartold-1"):
            self.ok("DELETE", f"/v1/silos/{silo_id}")
        for name in ("orders", "Cart"):
            self.assertEqual(200, self.control("ROLL_BACK", name, gradually=True).status)
            harness.until(lambda: 0.7 < self.metric("unproven_share_ratio")[name] < 0.81, what=f"the share of {name}")


if __name__ == "__main__":
    harness.main()
