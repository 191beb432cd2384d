#!/usr/bin/python3
"""Each build of a service has a name of its own, and a command that could hit the wrong build needs that name."""

import re
import shlex

from imports import harness
from exit_codes import DONE, REFUSED
from qvtctl_case import QvtctlTestCase


class Case(QvtctlTestCase):
    def start(self, silo_id, build, version="1.0.0"):
        self.register(silo_id, f"Order={version}", flags=["--service=shop", f"--build={build}"])

    def builds(self):
        """The service's builds by their versions."""
        [service] = self.run_json("services")["services"]
        return {build["version"]: build for build in service["builds"]}

    def standings(self):
        return {version: build["standing"].removeprefix("STANDING_") for version, build in self.builds().items()}

    def rollout(self):
        return self.server.curl("GET", "/v1/actor-types/shop/rollout").json["rollout"]

    def control(self, action, **fields):
        return self.server.curl("POST", "/v1/actor-types/shop/rollout", {"action": f"ROLLOUT_ACTION_{action}", **fields})

    def complete(self, build):
        self.warns("rollout", "skip", "shop", build, "--why=test")
        self.warns("rollout", "wait", "shop", build)

    def refused(self, reason, *words):
        """Returns the error of a command that has changed nothing."""
        before = self.rollout()["etag"], self.standings()
        error = self.fails(REFUSED, *words)
        self.assertIn(reason, error)
        self.assertEqual(before, (self.rollout()["etag"], self.standings()))
        return error

    def follow(self, error):
        [command] = re.findall("`qvtctl (.*?)`", error)
        harness.qvtctl(*shlex.split(command), check=True)


class TwoBuildsWithOneId(Case):
    def setUp(self):
        super().setUp()
        self.start("old", "latest", "1.0.0")
        self.start("new", "latest", "1.1.0")
        self.old, self.new = (self.builds()[version]["name"] for version in ("1.0.0", "1.1.0"))

    def test_people_see_the_names_and_programs_keep_the_id(self):
        self.assertRegex(self.old, "^latest@[0-9a-f]{6}$")
        self.assertNotEqual(self.old, self.new)
        for words in (["services"], ["rollout", "status", "shop"], ["rollout", "list"], ["silo", "list", "-o", "wide"]):
            self.assertIn(self.new, self.ctl(*words), words)
        self.assertIn(f"have the build {self.new}", self.ctl("audit"))

        self.assertEqual({"latest"}, {build["buildId"] for build in self.builds().values()})
        self.assertNotIn("latest@", self.server.curl("GET", "/metrics").body)

    def test_a_rejection_needs_the_own_name(self):
        self.complete(self.new)
        error = self.refused("AMBIGUOUS_BUILD", "rollout", "reject", "shop", "latest", "--why=it's old")
        self.assertIn(f"{self.new} (current), {self.old} (proven)", error)

        self.follow(error)
        self.assertEqual({"1.0.0": "REJECTED", "1.1.0": "PROVEN"}, self.standings())

    def test_the_rollback_of_a_completed_rollout_needs_the_own_name(self):
        self.complete(self.new)
        self.refused("OTHER_TARGET", "rollout", "rollback", "shop", "--version", self.old)
        self.refused("AMBIGUOUS_BUILD", "rollout", "rollback", "shop", "--version=latest", "--dry-run")

        self.follow(self.refused("AMBIGUOUS_BUILD", "rollout", "rollback", "shop", "--version=latest"))
        self.assertEqual({"1.0.0": "PROVEN", "1.1.0": "REJECTED"}, self.standings())

    def test_the_rollback_of_an_open_rollout_takes_the_plain_name(self):
        self.warns("rollout", "rollback", "shop", "--version=latest")
        self.assertEqual({"1.0.0": "PROVEN", "1.1.0": "REJECTED"}, self.standings())

    def test_an_advance_needs_the_own_name_after_a_replacement(self):
        self.start("newest", "latest", "1.2.0")
        self.refused("OTHER_TARGET", "rollout", "advance", "shop", "--version", self.new)
        error = self.refused("AMBIGUOUS_BUILD", "rollout", "reject", "shop", "latest", "--why=test")
        self.assertIn(f"reject shop {self.new} ", error)

        self.follow(self.refused("AMBIGUOUS_BUILD", "rollout", "advance", "shop", "--version=latest"))
        self.assertEqual(1, self.rollout()["step"])

    def test_a_skip_is_withdrawn_by_either_name(self):
        self.run_ok("rollout", "pause", "shop")
        self.warns("silo", "unregister", "new")
        self.warns("rollout", "skip", "shop", self.new, "--why=test")
        self.assertTrue(self.rollout()["skipped"])

        self.warns("rollout", "skip", "shop", "latest", "--withdraw")
        self.assertNotIn("skipped", self.rollout())

    def test_a_release_passes_the_id_to_its_commands_and_deploys_no_namesake(self):
        self.complete(self.new)
        self.warns("silo", "unregister", "new")
        release = [f"--start=echo $QVT_BUILD >{self.folder}/started; false", "--stop=true"]

        self.assertIn("by their ids", harness.qvtctl("release", "shop", self.old, *release, server=self.server).stderr)
        self.assertRaises(FileNotFoundError, open, f"{self.folder}/started")

        harness.qvtctl("release", "shop", self.new, *release, server=self.server)
        with open(f"{self.folder}/started") as started:
            self.assertEqual("latest\n", started.read())


class BuildsWithoutAnId(Case):
    def test_a_build_that_changes_one_of_three_types_gets_its_own_name(self):
        for silo_id, version in ("old", "1.0.0"), ("new", "1.1.0"):
            self.register(silo_id, "Cart=1.0.0", "Stock=1.0.0", f"Order={version}", flags=["--service=shop"])

        names = {build["name"] for build in self.run_json("services")["services"][0]["builds"]}
        self.assertEqual(["1.0.0", "1.0.0"], [name.partition("@")[0] for name in names])


class ReplacedRollout(Case):
    def setUp(self):
        super().setUp()
        self.run_ok("policy", "update", "shop", "--steps=0%:approval,50%:1h,100%")
        self.start("a", "a1", "1.0.0")
        self.start("b", "b2", "1.1.0")

    def test_the_first_rollout_needs_no_name(self):
        self.warns("rollout", "approve", "shop")
        self.assertTrue(all("name" not in build for build in self.builds().values()))

    def test_an_approval_and_an_advance_need_the_name(self):
        self.start("c", "c3", "1.2.0")
        self.refused("BUILD_NOT_NAMED", "rollout", "advance", "shop")
        self.refused("BUILD_NOT_NAMED", "rollout", "advance", "shop", "--dry-run")

        error = self.refused("BUILD_NOT_NAMED", "rollout", "approve", "shop", "--why=looks good")
        self.assertIn("build c3 has replaced that of b2", error)
        self.follow(error)
        harness.until(lambda: self.rollout().get("step") == 1, what="the second step")

    def test_an_etag_names_the_rollout_but_a_wildcard_does_not(self):
        self.start("c", "c3", "1.2.0")
        self.assertEqual("BUILD_NOT_NAMED", self.control("ADVANCE", ifMatch="*").reason)
        self.assertEqual(200, self.control("ADVANCE", ifMatch=self.rollout()["etag"]).status)

    def test_the_other_commands_need_no_name(self):
        self.start("c", "c3", "1.2.0")
        for verb in "pause", "resume", "rollback":
            self.warns("rollout", verb, "shop")
        self.assertEqual("REJECTED", self.standings()["1.2.0"])


class CompletedRollout(Case):
    def setUp(self):
        super().setUp()
        self.start("a", "a1", "1.0.0")
        self.start("b", "b2", "1.1.0")
        self.complete("b2")

    def test_a_rollback_that_can_move_users_needs_no_name(self):
        self.warns("rollout", "rollback", "shop")
        self.assertEqual("REJECTED", self.standings()["1.1.0"])

    def in_job(self, *words):
        return harness.qvtctl("rollout", "rollback", *words, server=self.server, environment={"CI": "true"})

    def test_a_job_needs_the_name_although_an_old_silo_runs(self):
        for words in (["shop", "--dry-run"], ["shop", "--yes"], ["Order"], ["shop", "--gradually", "--why=it's slow"]):
            code, _, error = self.in_job(*words)
            self.assertEqual((REFUSED, "PROVEN"), (code, self.standings()["1.1.0"]), words)
        self.assertRegex(error, "BUILD_NOT_NAMED.*reject the proven build b2.*--gradually --why .* --version b2`")

        [command] = re.findall("`qvtctl (.*?)`", error)
        harness.qvtctl(*shlex.split(command), check=True, environment={"CI": "true"})
        self.assertEqual(("REJECTED", "it's slow"), (self.standings()["1.1.0"], self.rollout()["reason"]))
        self.assertEqual(DONE, self.in_job("shop").returncode)

    def test_a_job_needs_no_name_for_an_open_rollout(self):
        self.start("c", "c3", "1.2.0")
        self.assertEqual(DONE, self.in_job("shop").returncode)
        self.assertEqual({"1.0.0": "PROVEN", "1.1.0": "PROVEN", "1.2.0": "REJECTED"}, self.standings())

    def test_a_job_needs_the_version_of_a_type_too(self):
        self.register("cart-1", "Cart=1.0.0")
        self.register("cart-2", "Cart=2.0.0")
        self.warns("rollout", "start", "Cart", "2.0.0", "--from=1.0.0", "--steps=100%:1h")
        self.warns("rollout", "advance", "Cart")
        self.assertRegex(self.in_job("Cart").stderr, "reject the proven version 2.0.0.*--version 2.0.0`")

    def test_a_rollback_that_moves_nobody_needs_the_name(self):
        self.warns("silo", "unregister", "a")
        self.refused("BUILD_NOT_NAMED", "rollout", "rollback", "shop", "--dry-run")
        error = self.refused("BUILD_NOT_NAMED", "rollout", "rollback", "shop", "--gradually")
        self.assertRegex(error, "reject the proven build b2.*--version b2 --gradually")

        self.follow(error)
        self.assertEqual("REJECTED", self.standings()["1.1.0"])
        self.assertEqual(DONE, harness.qvtctl("rollout", "rollback", "shop", server=self.server).returncode)

    def test_advice_says_that_it_rejects_a_proven_build(self):
        self.assertIn("although it is proven", self.refused("OTHER_TARGET", "rollout", "rollback", "shop", "--version=a1"))

        self.warns("rollout", "start", "shop", "a1", "--on-bad-version=freeze")
        self.warns("rollout", "freeze", "shop", "--why=test")
        for words in ["status"], ["rollout", "status", "shop"]:
            self.assertIn("a rollback rejects this proven build", harness.qvtctl(*words, server=self.server).stdout, words)


if __name__ == "__main__":
    harness.main()
