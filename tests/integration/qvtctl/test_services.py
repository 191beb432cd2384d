#!/usr/bin/python3
"""qvtctl with services and builds: registering, listing, policies, and what a pipeline waits for."""

from pathlib import Path

from imports import harness
from exit_codes import DONE, ROLLED_BACK, TIME_OVER, USAGE
from harness import qvtctl
from pipeline_case import PipelineCase


class Registering(PipelineCase):
    def register(self, *words, **variables):
        code, out, err = qvtctl("silo", "register", "a", "--address", "a:1", "--endpoint", self.server.grpc, *words,
                                environment=variables)
        self.assertEqual(0, code, out + err)
        silo = self.server.curl("GET", "/v1/silos/a").json["silo"]
        return silo.get("service"), silo.get("buildId"), {key: it["version"] for key, it in silo["actorTypeVersions"].items()}

    def test_a_service_needs_no_type_and_no_version(self):
        self.assertEqual(("orders", "f00d", {"orders": "0"}), self.register("--service", "orders", "--build", "f00d"))
        self.assertEqual({"Order": "0", "Cart": "1.2"}, self.register("--service", "orders", "--type", "Order,Cart=1.2")[2])
        self.assertIn("TYPE=VERSION", self.fails(USAGE, "silo", "register", "a", "--address", "a:1", "--type", "Order"))

    def test_the_build_variable_counts_only_with_a_service(self):
        self.assertEqual((None, "f00d"), self.register("--type", "Order=1", "--build", "f00d", QVT_BUILD="7c9")[:2])
        self.assertEqual(("orders", "f00d+7c9"), self.register("--build", "f00d", QVT_SERVICE="orders", QVT_BUILD="7c9")[:2])


class Builds(PipelineCase):
    def setUp(self):
        super().setUp()
        self.server = self.serve("--build-gone-after=1s")

    def deploy(self, build, *silo_ids, version="0"):
        for silo_id in silo_ids:
            self.silo(silo_id, version, service="orders", buildId=build)

    def remove(self, *silo_ids):
        for silo_id in silo_ids:
            self.server.curl("DELETE", f"/v1/silos/{silo_id}")

    def complete(self):
        while "COMPLETED" not in self.run_ok("rollout", "advance", "orders"):
            pass

    def look(self, expected, build):
        return self.ends(expected, "rollout", "wait", "orders", build, "--for", "0")

    def wait(self, build, first_news):
        wait = self.spawn("rollout", "wait", "orders", build)
        self.read_until(wait, first_news)
        return wait

    def test_wait_follows_the_first_build_a_new_setting_and_its_revert(self):
        wait = self.wait("h1", "no silo of this cluster has the type or the service")
        self.deploy("f00d+h1", "old")
        self.assertEqual(DONE, wait.process.wait(harness.PATIENCE_S))
        self.assertIn("no silo has the build", self.look(TIME_OVER, "h2"))
        self.assertIn("the value of QVT_BUILD", self.look(TIME_OVER, "f00d"))
        self.deploy("f00d+h2", "new")
        self.assertRegex(self.look(TIME_OVER, "h2"), r"orders +f00d\+h1 +f00d\+h2 +RUNNING +1/4 +5%")
        self.complete()
        self.look(DONE, "f00d+h2")
        wait = self.wait("h1", "becomes current when the current one is gone")
        self.remove("new")
        self.assertEqual(DONE, wait.process.wait(harness.PATIENCE_S))
        self.look(TIME_OVER, "h2")

    def shares(self):
        builds = self.server.curl("GET", "/v1/services").json["services"][0]["builds"]
        return {build["buildId"]: build["slots"] for build in builds if "slots" in build}

    def test_a_rollback_that_changes_nothing_names_reject(self):
        self.deploy("one", "a")
        self.deploy("two", "b")
        self.complete()
        self.deploy("three", "c")
        self.assertNotIn("nothing changed", self.ends(DONE, "rollout", "rollback", "orders"))
        self.assertRegex(self.ends(DONE, "rollout", "rollback", "orders"), "nothing changed.*rollout reject")
        for words in (["two"], ["", "--why=prices"], ["--why=prices"]):
            self.ends(USAGE, "rollout", "reject", "orders", *words)
        for _ in range(2):
            self.ends(DONE, "rollout", "reject", "orders", "two", "--why=prices", "--who=ann", "--request-id=r1")
        self.assertEqual({"one": 1024}, self.shares())
        self.assertRegex(self.run_ok("audit"), r"ann +BUILD_REJECTED .* prices +orders two\n$")
        self.look(ROLLED_BACK, "two")

    def test_a_skip_waives_times_and_approvals_but_not_silos(self):
        self.run_ok("policy", "set", "orders", "--steps", "10%:1h:approval,100%:1h")
        self.deploy("one", "a1", "a2", "a3")
        self.ends(DONE, "rollout", "skip", "orders", "--why=outage", "--who=ann")
        self.assertRegex(self.ends(DONE, "status"), "the next new build .* 30 min .ann: outage")
        self.deploy("fix", "b1", "b2")
        harness.until(lambda: self.shares()["fix"] > 512)
        self.look(TIME_OVER, "fix")
        self.deploy("fix", "b3")
        self.ends(DONE, "rollout", "wait", "orders", "fix")
        self.ends(DONE, "rollout", "skip", "orders", "one", "--why=worse")
        self.ends(DONE, "rollout", "wait", "orders", "one")
        self.deploy("next", "c1", "c2", "c3")
        self.assertNotIn("skipped", self.server.curl("GET", "/v1/actor-types/orders/rollout").json["rollout"])

    def test_the_size_follows_a_scale_in_after_a_while(self):
        self.run_ok("policy", "set", "orders", "--keep-current")
        self.deploy("blue", "a1", "a2", "a3")
        self.deploy("green", "b1", "b2", "b3")
        self.complete()
        self.remove("b2", "b3")
        harness.until(lambda: self.shares() == {"green": 1024})

    def test_a_build_that_cannot_read_what_a_target_saved_gets_no_actors(self):
        for build, reads, writes in (("one", 1, 1), ("two", 2, 1), ("three", 2, 2)):
            schema = {"readsMin": 1, "readsMax": reads, "writes": writes}
            self.silo(build, "0", service="orders", buildId=build, actorTypeVersions={"Order": {"stateSchema": schema}})
            if build == "two":
                self.complete()
        self.ends(DONE, "rollout", "rollback", "orders")
        for action, build in (("REJECT", "two"), ("SKIP", "one")):
            refusal = self.server.curl("POST", "/v1/services/orders/builds", {"action": action, "build": build, "why": "x"})
            self.assertIn("read the saved states", refusal.json["message"])
        self.remove("two", "three")
        self.assertNotEqual(200, self.server.curl("GET", "/v1/silos/one/ready").status)
        self.assertEqual([], self.server.curl("GET", "/v1/actor-types/Order/compatible-silos").json["silos"])
        self.ends(DONE, "floor", "set", "Order", "1")
        harness.until(lambda: self.server.curl("GET", "/v1/actor-types/Order/compatible-silos").json["silos"])

    def test_a_deleted_service_begins_anew(self):
        self.deploy("one", "a")
        self.deploy("bad", "b")
        self.ends(DONE, "rollout", "rollback", "orders")
        self.deploy("open", "c")
        self.assertIn("still has 3 silos", self.server.curl("DELETE", "/v1/services/orders").json["message"])
        self.remove("a", "b", "c")
        self.ends(DONE, "service", "delete", "orders", "--who=ann")
        self.assertRegex(self.run_ok("audit"), r"ann +SERVICE_DELETED +SERVICE orders")
        self.assertNotIn("RUNNING", self.run_ok("rollout", "list"))
        self.deploy("bad", "d")
        self.look(DONE, "bad")
        self.assertEqual(404, self.server.curl("GET", "/v1/actor-types/orders/rollout").status)
        self.deploy("next", "e")
        self.assertEqual("5", self.server.curl("GET", "/v1/actor-types/orders/rollout").json["rollout"]["number"])

    def test_a_name_of_two_builds_is_not_green_while_the_newer_one_is_on_trial(self):
        self.deploy("main", "old", version="1")
        self.deploy("main", "new", version="2")
        self.look(TIME_OVER, "main")
        self.ends(DONE, "rollout", "rollback", "orders")
        self.look(ROLLED_BACK, "main")

    def test_wait_for_a_version_of_a_type_follows_the_current_build_of_its_service(self):
        self.deploy("one", "old", version="1.0.0")
        self.deploy("two", "new-1", "new-2", version="2.0.0")
        self.ends(TIME_OVER, "rollout", "wait", "Order", "2.0.0", "--for", "0")
        self.complete()
        self.ends(DONE, "rollout", "wait", "Order", "2.0.0", "--for", "0")
        self.deploy("three", "bad-1", "bad-2", "bad-3", version="3.0.0")
        self.run_ok("rollout", "freeze", "orders", "--why", "errors", "-o", "json")
        self.ends(ROLLED_BACK, "rollout", "wait", "Order", "3.0.0", "--for", "0")

    def test_an_undone_rollout_fails_the_wait_that_saw_it_but_not_the_next_one(self):
        self.deploy("one", "old")
        self.deploy("two", "new")
        wait = self.wait("two", "step 1/4")
        self.remove("new")
        self.read_until(wait, "was undone")
        self.assertEqual(ROLLED_BACK, wait.process.wait(harness.PATIENCE_S))
        self.assertRegex(self.run_ok("rollout", "list"), r"ROLLED_BACK .* undone")
        wait = self.wait("two", "has not begun")
        self.deploy("two", "again")
        self.complete()
        self.assertEqual(DONE, wait.process.wait(harness.PATIENCE_S))

    def test_a_rollback_has_a_preview_and_fails_each_wait_until_a_new_start(self):
        self.deploy("one", "old", "old-2")
        self.deploy("two", "new-1", "new-2", "new-3", "new-4")
        self.remove("old-2")
        self.assertRegex(self.ends(DONE, "rollout", "rollback", "orders", "--dry-run"), r"one +PROVEN +1 +100% +4.0x")
        self.assertRegex(self.ends(DONE, "rollout", "rollback", "orders", "--dry-run", "--gradually"),
                         r"one +PROVEN +1 +50% +2.0x")
        self.assertIn("RUNNING", self.run_ok("rollout", "status"))
        self.ends(DONE, "rollout", "rollback", "orders", "--version", "two", "--gradually")
        self.assertRegex(self.run_ok("services"),
                         r"orders +one +PROVEN +current +1 +50% .*\norders +two +REJECTED +- +4 +50% .*\nwarning")
        [service] = self.run_json("services", "orders")["services"]
        self.assertEqual(["one", "two"], [build["buildId"] for build in service["builds"]])
        self.look(ROLLED_BACK, "two")
        self.run_ok("rollout", "start", "orders", "two")
        self.look(TIME_OVER, "two")

    def assert_rejection_matches_preview(self, build, gradually=False):
        rejection = {"service": "orders", "action": "BUILD_ACTION_REJECT", "build": build, "gradually": gradually, "why": "bad"}
        before = self.run_json("services")["services"]
        preview = self.server.curl("POST", "/v1/change-check", {"controlBuild": rejection}).json
        self.assertEqual(before, self.run_json("services")["services"])

        self.assertEqual(200, self.server.curl("POST", "/v1/services/orders/builds", rejection).status)
        result = self.run_json("rollout", "status", "orders")
        self.assertEqual(result["effect"], preview["effect"].replace("would belong", "belong").replace("would get", "gets"))
        shares = [{load["name"]: (load["standing"], load["basisPoints"]) for load in answer["loads"] if "basisPoints" in load}
                  for answer in (result, preview)]
        self.assertEqual(*shares)

    def test_the_preview_of_a_rejection_has_the_shares_that_the_rejection_gives(self):
        for build, count in ("one", 1), ("two", 4), ("three", 4):
            self.deploy(build, *(f"{build}-{n}" for n in range(count)))
            if build == "two":
                self.complete()

        self.assert_rejection_matches_preview("two", gradually=True)  # it is current, and the open rollout pauses
        self.assert_rejection_matches_preview("two")
        self.assert_rejection_matches_preview("three", gradually=True)  # it is the target
        self.assert_rejection_matches_preview("three")

    def test_a_policy_of_a_service_needs_no_steps_and_survives_a_round_trip(self):
        file = Path(self.folder, "qvt.yaml")
        file.write_text("policies: [{service: orders, rollout: {keepCurrent: true, maxLoad: 2.5}}]")
        self.assertIn("orders: created", self.run_ok("apply", "-f", file))
        self.assertIn("ROLL_BACK,keep-current,max-load=2.5", self.run_ok("policy", "list"))
        file.write_text(self.run_ok("policy", "list", "-o", "yaml"))
        self.assertIn("orders: unchanged", self.run_ok("apply", "-f", file))
        file.write_text("policies:\n  - service:\n    minReady: 3\n")
        self.assertIn("service has no value", self.fails(USAGE, "apply", "-f", file))


if __name__ == "__main__":
    harness.main()
