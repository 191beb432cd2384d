#!/usr/bin/python3
"""qvtctl warns of a value after a switch, of a write that creates a cluster, and of deleting a missing policy."""

import shlex
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc

from imports import harness
from credentials import new_token
from exit_codes import DONE, USAGE
from harness import qvtctl
from qvtctl_case import QvtctlTestCase

REGISTER = "silo register a --address a:1 --type Order=1.0.0"


class Case(QvtctlTestCase):
    def run_line(self, line, expected=DONE, **variables):
        done = qvtctl(*shlex.split(line), environment={"QVT_ENDPOINTS": self.server.grpc, **variables}, cwd=self.folder)
        self.assertEqual(expected, done.returncode, f"{line}: {done.stderr}")
        return done

    def assert_quiet(self, line, **variables):
        self.assertEqual("", self.run_line(line, **variables).stderr, line)


class Switches(Case):
    def test_the_word_is_refused(self):
        for value, words in ("true", "true Yes on 1 =true"), ("false", "FALSE n disabled 0"):
            for word in words.split():
                done = self.run_line(f"policy update --require-comparison {word}", USAGE)
                self.assertIn(f"run `qvtctl policy update --require-comparison={value}`", done.stderr)
        self.assertEqual([], self.server.curl("GET", "/v1/policies").json["policies"])

    def test_the_advised_command_mends_each_switch_and_keeps_the_other_words(self):
        refusal = self.run_line("""policy update --why "it's off" --keep-current false --no-older yes""", USAGE).stderr
        self.assert_quiet(refusal.split("`")[1].removeprefix("qvtctl "))

        [entry] = self.run_json("audit")["entries"]
        policy = entry["after"]["policy"]
        self.assertEqual(("it's off", True, None), (entry["why"], policy["noOlder"], policy["rollout"].get("keepCurrent")))

    def test_the_advice_repeats_no_secret(self):
        for line in ("release shop b2 --keep no --start 'deploy --token s3cret' --try http://a:s3cret@shop/",
                     "silo run --tls no --check 'test s3cret' -- program s3cret",
                     "policy update --keep-current no --password=s3cret"):
            refusal = self.run_line(line, USAGE).stderr
            self.assertIn("=false", refusal)
            self.assertNotIn("s3cret", refusal)

    def test_a_usage_error_shows_the_form_too(self):
        for line, form in (
            ("policy update Order --keep-current false", "--keep-current=false"),
            ("silo list -w no", "--watch=false"),
            ("floor set Order 2 --yes 1", "--yes=true"),
            ("--tls true status", "--tls=true"),
        ):
            self.assertIn(form, self.run_line(line, USAGE).stderr)

    def test_the_advised_form_works_for_each_kind_of_switch(self):
        self.assert_quiet("silo list --watch=false --fail-empty=false --tls=false")
        self.assert_quiet("policy update --yes --yes=true --require-comparison=true")

    def test_values_and_intended_arguments_pass(self):
        for line in (
            "policy set --yes -- true", "policy set true --yes", "policy set --yes=true true", "policy set --yes --why true",
            "policy set --why --yes true", "floor set Order --yes 0",
        ):
            self.assert_quiet(line)


class NewClusters(Case):
    def setUp(self):
        super().setUp()
        Path(self.folder, "one.yaml").write_text("policies: [{mode: major}]")
        self.assert_quiet("policy set --cluster prod")

    def test_each_write_warns_once(self):
        writes = (REGISTER, "policy set", "policy update --mode major", "apply -f one.yaml -o json", "floor set Order 2",
                  "rollout start Order 2.0.0 --from 1.0.0")
        for number, line in enumerate(writes):
            warning = f"created the new cluster 'c{number}'"
            self.assertEqual(1, self.run_line(f"{line} --cluster c{number}").stderr.count(warning), line)
            self.assertNotIn(warning, self.run_line(f"{line} --cluster c{number}").stderr)

    def test_a_wrapper_warns_at_its_start(self):
        line = "silo run a --address 127.0.0.1:1 --type Order=1.0.0 --check true -- true"
        self.assertIn("will create the new cluster 'default'", self.run_line(line).stderr)
        self.assertNotIn("new cluster", self.run_line(line, QVT_CLUSTER="prod").stderr)

    def test_a_write_that_creates_nothing_is_quiet(self):
        self.assert_quiet("apply -f one.yaml --dry-run --cluster prdo")
        self.assert_quiet("apply -f one.yaml --cluster prod")

    def test_a_restore_warns_unless_the_tracker_was_empty(self):
        self.assert_quiet("cluster create test")
        self.assert_quiet("policy set --cluster test")
        self.run_line("snapshot save all.qvt")
        self.run_line("cluster delete test")

        self.assert_quiet("snapshot restore all.qvt --dry-run")
        self.assertIn("new cluster 'test'", self.run_line("snapshot restore all.qvt").stderr)

        self.server = self.serve()
        self.assert_quiet("snapshot restore all.qvt")

    def test_all_pages_count_but_only_clusters_that_the_token_may_read(self):
        admin, admin_line = new_token("ann", "admin", "*")
        limited, limited_line = new_token("bob", "admin", "mine")
        tokens = Path(self.folder, "tokens")
        tokens.write_text(f"{admin_line}\n{limited_line}\n")
        self.server = self.serve(f"--auth-file={tokens}", "--max-page-size=1")

        self.assert_quiet("policy set --cluster hidden", QVT_TOKEN=admin)
        self.assert_quiet("policy set --cluster mine", QVT_TOKEN=limited)
        self.assertIn("new cluster 'third'", self.run_line("policy set --cluster third", QVT_TOKEN=admin).stderr)

    def test_a_write_goes_on_if_the_list_is_unknown_refused_or_late(self):
        has_ended = threading.Event()
        self.addCleanup(has_ended.set)

        for list_clusters in (
            lambda _, call: call.abort(grpc.StatusCode.UNIMPLEMENTED, "no such method"),
            lambda _, call: call.abort(grpc.StatusCode.PERMISSION_DENIED, "not allowed"),
            lambda _, call: has_ended.wait(),
        ):
            methods = {"ListClusters": grpc.unary_unary_rpc_method_handler(list_clusters),
                       "RegisterSilo": grpc.unary_unary_rpc_method_handler(lambda _, call: b"")}
            service = grpc.method_handlers_generic_handler("quark.version.v1.VersionTracker", methods)
            tracker = grpc.server(ThreadPoolExecutor(8), [service])
            port = tracker.add_insecure_port("127.0.0.1:0")
            tracker.start()
            self.addCleanup(tracker.stop, 0)

            self.assert_quiet(f"{REGISTER} --timeout 1h --endpoint 127.0.0.1:{port}")


class MissingPolicies(Case):
    def test_only_the_second_deletion_warns(self):
        for name, warning in ("Order", "no policy for 'Order'"), ("", "no default policy"):
            self.run_line(f"policy set {name}")
            self.assert_quiet(f"policy delete {name}")

            done = self.run_line(f"policy delete {name}")
            self.assertEqual("deleted\n", done.stdout)
            self.assertIn(warning, done.stderr)


if __name__ == "__main__":
    harness.main()
