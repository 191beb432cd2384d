#!/usr/bin/python3
"""A snapshot of another store merges into no cluster by mistake, and a save destroys no backup."""

import json
import os
import re
import shlex
from pathlib import Path

import tracker
from credentials import new_token
from exit_codes import DONE, REFUSED
from redis_harness import harness
from tracker import modes, register, set_policy


def store_id(server, cluster="default"):
    return server.curl("GET", f"/v1/clusters/{cluster}/status").json["position"]["storeId"]


class Case(tracker.TestCase):
    def setUp(self):
        super().setUp()
        self.file = f"{self.folder}/backup"

    def save_staging(self):
        staging = self.serve()
        set_policy(staging, "Order", "MAJOR")
        self.ctl_ok(staging, "snapshot", "save", self.file)
        return staging

    def restore(self, server, *flags):
        """Returns the outcome of the restore, which its dry run has predicted."""
        dry_run = harness.qvtctl("snapshot", "restore", self.file, "--dry-run", *flags, server=server)
        outcome = harness.qvtctl("snapshot", "restore", self.file, *flags, server=server)
        self.assertEqual(outcome.returncode, dry_run.returncode, dry_run.stderr)
        return outcome


class Restore(Case):
    def expect_need_of_force(self, production):
        code, _, error = self.restore(production)
        self.assertEqual(REFUSED, code)
        self.assertIn("OTHER_STORE", error)
        self.assertNotIn("Order", modes(production))

        [command] = re.findall("`qvtctl (.*?)`", error)
        harness.qvtctl(*shlex.split(command), check=True)
        self.assertEqual("MAJOR", modes(production)["Order"])

    def test_an_older_cluster_with_silos_needs_force(self):
        production = self.serve()
        set_policy(production, "Cart", "MINOR")
        self.ctl_ok(production, "policy", "delete", "Cart")
        register(production, "one")
        self.save_staging()
        self.expect_need_of_force(production)

    def test_a_younger_cluster_with_applied_policies_needs_force(self):
        self.save_staging()
        production = self.serve()
        self.ctl_ok(production, "apply", "-f", "-", input=b"policies: [{mode: backward}]")
        self.expect_need_of_force(production)

    def test_a_younger_cluster_with_only_silos_takes_it_also_twice(self):
        self.save_staging()
        rebuilt = self.serve()
        register(rebuilt, "one")
        for _ in range(2):
            self.assertEqual(DONE, self.restore(rebuilt).returncode)

    def test_a_new_store_takes_a_later_snapshot_until_it_has_silos(self):
        old, new = self.save_staging(), self.serve()
        self.assertEqual(DONE, self.restore(new).returncode)

        set_policy(old, "Cart", "MINOR")
        self.ctl_ok(old, "snapshot", "save", self.file)
        self.assertEqual(DONE, self.restore(new).returncode)
        self.assertEqual(modes(old), modes(new))

    def test_a_shared_record_shows_the_own_snapshot_although_a_fail_over_has_changed_the_id(self):
        server = self.save_staging()
        register(server, "one")
        saved = server.curl("GET", "/v1/snapshot").json
        saved["snapshot"]["position"]["storeId"] = "0" * 32
        self.assertEqual(200, server.curl("PUT", "/v1/snapshot", saved).status)

        set_policy(server, "Order", "MINOR")
        self.assertEqual("OTHER_STORE", server.curl("PUT", "/v1/snapshot", saved).reason)

    def test_a_dry_run_fails_for_a_newer_record(self):
        server = self.save_staging()
        set_policy(server, "Order", "MINOR")
        self.assertEqual(REFUSED, self.restore(server).returncode)
        self.assertEqual(DONE, self.restore(server, "--force").returncode)


class Teams(Case):
    """A service belongs to the team whose credential has made its record. Without tokens, it has no team."""

    TOKENS = {"ops": new_token("ops", "admin", "*"),
              **{team: new_token(team, "silo", "default", "*", "Order", "orders") for team in ("orders", "stranger")}}

    def as_user(self, name):
        return {"environment": {"QVT_TOKEN": self.TOKENS[name][0]}}

    def serve_build(self, team, build):
        """team None: the tracker has no tokens."""
        Path(self.folder, "credentials").write_text("".join(f"{line}\n" for _, line in self.TOKENS.values()))
        server = self.serve(*([f"--auth-file={self.folder}/credentials"] if team else []))
        self.ctl_ok(server, "silo", "register", "one", "--address=one:1", "--service=orders", f"--build={build}",
                    "--type=Order=1.0.0", **self.as_user(team or "ops"))
        return server

    def restore_after_loss(self, saved_team, later_team):
        """Returns the exit code, and the service afterwards."""
        self.ctl_ok(self.serve_build(saved_team, "a1"), "snapshot", "save", self.file, **self.as_user("ops"))
        rebuilt = self.serve_build(later_team, "b2")
        code = harness.qvtctl("snapshot", "restore", self.file, server=rebuilt, **self.as_user("ops")).returncode
        [service] = json.loads(self.ctl_ok(rebuilt, "services", "-o", "json", **self.as_user("ops")))["services"]
        return code, service["team"], [build["buildId"] for build in service["builds"]]

    def test_a_service_that_has_got_its_team_later_is_merged(self):
        self.assertEqual((DONE, "orders", ["b2", "a1"]), self.restore_after_loss(None, "orders"))

    def test_a_lost_team_comes_back(self):
        self.assertEqual((DONE, "orders", ["b2", "a1"]), self.restore_after_loss("orders", None))

    def test_the_service_of_another_team_is_not_merged(self):
        self.assertEqual((REFUSED, "stranger", ["b2"]), self.restore_after_loss("orders", "stranger"))


class Harm(Case):
    """The snapshot cordons the only silo of a caller."""

    def setUp(self):
        super().setUp()
        self.server = self.serve()
        register(self.server, "one")
        self.ctl_ok(self.server, "silo", "cordon", "one")
        self.ctl_ok(self.server, "snapshot", "save", self.file)

    def find(self, server):
        self.assertIn(b"one", self.ctl_ok(server, "find", "Order", "--version=1.0.0", "--caller=checkout"))

    def test_a_script_needs_yes(self):
        self.ctl_ok(self.server, "silo", "uncordon", "one")
        self.find(self.server)
        code, _, error = self.restore(self.server, "--force")
        self.assertEqual(REFUSED, code)
        self.assertRegex(error, "(?s)checkout.*--force .*--yes`")
        self.assertEqual(DONE, self.restore(self.server, "--force", "--yes").returncode)

    def test_after_a_loss_it_only_warns(self):
        rebuilt = self.serve()
        register(rebuilt, "one")
        self.find(rebuilt)
        code, _, error = self.restore(rebuilt)
        self.assertEqual(DONE, code)
        self.assertRegex(error, "warning: .*checkout")


class Save(Case):
    def save(self, server, *flags):
        """Returns the name and the content of the file that the save has kept."""
        before = Path(self.file).read_bytes()
        code, out, error = harness.qvtctl("snapshot", "save", self.file, "-o", "json", *flags, server=server)
        self.assertEqual(DONE, code, error)

        kept = re.search(r"kept as (\S+),", error)[1]
        self.assertIn(f'"kept":"{kept}"', out)
        self.assertEqual(before, Path(kept).read_bytes())
        return kept.removeprefix(os.path.realpath(self.file))

    def test_the_file_of_another_store_is_kept_and_no_kept_file_is_replaced(self):
        first, second = self.save_staging(), self.serve()
        set_policy(second, "Cart", "MINOR")

        kept = [self.save(server) for server in (second, first, second)]
        self.assertEqual([f".{store_id(first)}", f".{store_id(second)}", f".{store_id(first)}.2"], kept)

    def test_a_file_with_a_cluster_that_is_missing_now_is_kept(self):
        server = self.save_staging()
        set_policy(server, "Order", "MINOR", cluster="blue")
        self.ctl_ok(server, "snapshot", "save", self.file)
        self.assertEqual(f".{store_id(server, 'blue')}", self.save(server, "--cluster=default"))

    def test_a_snapshot_that_cannot_be_read_is_kept(self):
        server = self.save_staging()
        Path(self.file).write_bytes(Path(self.file).read_bytes().replace(b"qvt-snapshot 1 ", b"qvt-snapshot 2 "))
        self.assertEqual(".kept", self.save(server))

    def test_an_own_file_and_an_empty_one_are_replaced(self):
        server = self.save_staging()
        self.ctl_ok(server, "policy", "delete", "Order")
        self.ctl_ok(server, "snapshot", "save", self.file)
        Path(self.file).write_bytes(b"")
        self.ctl_ok(server, "snapshot", "save", self.file)
        self.assertEqual(["backup"], os.listdir(self.folder))

    def test_a_pipe_is_not_read(self):
        server = self.save_staging()
        os.mkfifo(f"{self.folder}/pipe")
        self.assertIn("not a regular file", harness.qvtctl("snapshot", "save", f"{self.folder}/pipe", server=server).stderr)


if __name__ == "__main__":
    harness.main()
