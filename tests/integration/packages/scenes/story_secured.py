"""The tracker has TLS, and asks for tokens."""

import contextlib
import http.client
import json
import ssl
import sys
from pathlib import Path

import servers
from imports import certificates, credentials, harness
from stage import BACKWARD, VERDICT_S, Stage

CLUSTER = "shop"


class Secured(Stage):
    """The silos of `orders` and the test have the token of an admin."""

    orders_server = servers.EXPRESS

    def setUp(self):
        super().setUp()
        self.admin_token, self.admin_line = credentials.new_token("ops", "admin", CLUSTER)
        self.auth_file = self.write("credentials", self.admin_line)
        admin_file = self.write("ops.token", self.admin_token)

        authority = certificates.Authority(self.folder, "authority")
        files = authority.sign("server", addresses=["127.0.0.1"])
        self.start_tracker("--tls-cert", files.certificate, "--tls-key", files.key, "--auth-file", self.auth_file)

        self.tls = ssl.create_default_context(cafile=authority.files.certificate)
        self.variables |= {"QVT_CLIENT_TLS_CA": authority.files.certificate, "QVT_CLUSTER": CLUSTER, "QVT_TOKEN_FILE": admin_file}
        self.ctl_flags += ("--tls-ca", authority.files.certificate, "--token-file", admin_file, "--cluster", CLUSTER)

    def write(self, name, *lines):
        Path(self.folder, name).write_text("".join(f"{line}\n" for line in lines))
        return str(Path(self.folder, name))

    def read_text(self, path):
        connection = http.client.HTTPSConnection(self.server.http, timeout=harness.PATIENCE_S, context=self.tls)
        with contextlib.closing(connection):
            connection.request("GET", f"{path}?cluster={CLUSTER}", headers={"authorization": f"Bearer {self.admin_token}"})
            return connection.getresponse().read().decode()

    def admit(self, name, role, **limits):
        """Makes this the only credential of the front, with the role proxy for `orders` too. Returns its token."""
        token, line = credentials.new_token(name, role, CLUSTER, **limits)
        self.write("credentials", self.admin_line, line, f"{name} proxy clusters={CLUSTER} types=orders")
        harness.until(lambda: self.run_as(token, "silo", "list").returncode == 0, what="the new credential")
        return token

    def run_as(self, token, *words):
        return harness.qvtctl(*words, env=self.variables | {"QVT_TOKEN_FILE": self.write("asking.token", token)})


class Reports(Secured):
    def expect_reports_to_stop_a_release(self, token, **front):
        self.set_steps("50%:10m,100%")
        self.start_shop("old-1", QVT_TOKEN_FILE=self.write("front.token", token), **front)
        self.start_unreachable_orders("new-1")

        self.expect_rollout("ROLLED_BACK", "UNREACHABLE")
        self.expect_no_loss()
        self.assertNotIn(token, self.log("front"))

    def test_the_token_of_the_wrapper_lets_its_program_stop_a_release(self):
        token = self.admit("front", "silo", silos="front", types="front", services="front")
        self.expect_reports_to_stop_a_release(token, server=servers.PRELOADED_GUNICORN)

    def test_the_token_of_a_program_without_the_wrapper_stops_a_release(self):
        self.expect_reports_to_stop_a_release(self.admit("front", "reader"), server=servers.EXPRESS, is_wrapped=False)


class Tokens(Secured):
    def test_a_program_without_the_wrapper_outlasts_a_change_of_its_token(self):
        token_file = self.write("front.token", self.admit("front", "reader"))
        self.start_shop("old-1", server=servers.PRELOADED_GUNICORN, is_wrapped=False, QVT_TOKEN_FILE=token_file)

        new_token = self.admit("front-2", "reader")
        self.expect_answers_from("old-1")

        self.write("front.token", new_token)
        self.start_orders("old-2")
        self.expect_answers_from("old-1", "old-2")
        self.expect_no_loss()

    def test_a_wrong_setup_gets_a_precise_error_that_shows_no_token(self):
        token = self.admit("front", "reader")
        wrong_token = credentials.new_token("stranger", "reader", CLUSTER)[0]
        other_authority = certificates.Authority(self.folder, "other").files.certificate
        self.variables |= {"QVT_TOKEN_FILE": self.write("front.token", token), "NEED": json.dumps(BACKWARD)}

        for variables, error in [
            ({"NEED": json.dumps({"version": "x.y"})}, "SetupError: .*x.y"),
            ({"NEED": json.dumps(BACKWARD | {"mode": "sideways"})}, "SetupError: .*sideways"),
            ({"QVT_TOKEN_FILE": token}, "SetupError: .*cannot read"),
            ({"QVT_TOKEN_FILE": self.write("wrong.token", wrong_token)}, "NotRun: .*the token is not in force"),
            ({"QVT_CLUSTER": "billing"}, "NotRun: .*no role in cluster billing"),
            ({"QVT_CLIENT_TLS_CA": other_authority}, "NotRun: .*certificate"),
        ]:
            for printed in self.call_once_with_each_package(variables):
                self.assertRegex(printed, error)
                self.assertNotIn(token, printed)
                self.assertNotIn(wrong_token, printed)

    def call_once_with_each_package(self, variables):
        """Returns what each program has printed."""
        commands = {"python": [sys.executable, "call_once.py"], "node": ["node", "call_once.js"]}
        for name, command in commands.items():
            self.start(name, command, **variables)
        for name in commands:
            self.processes[name].wait(VERDICT_S)
        return [self.log(name) for name in commands]
