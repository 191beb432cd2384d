#!/usr/bin/python3
"""What libqvt tells a newcomer on stderr, and what it takes from the environment, so that TLS and tokens need no code."""

import json
import os
import signal
import subprocess
from pathlib import Path

from imports import harness
from certificates import Authority
from credentials import beyond_loopback, new_token


class LogsAndEnvironment(harness.TestCase):
    def silo(self, silo_id="first", **variables):
        """The example silo. What it prints itself stands between the lines of libqvt."""
        environment = {key: value for key, value in os.environ.items() if not key.startswith("QVT_")}
        process = subprocess.Popen([harness.BIN_DIR / "example_silo", silo_id, "11111"], stdout=subprocess.PIPE,
                                   stderr=subprocess.STDOUT, env={**environment, **variables})
        stream = harness.LineStream(process)
        self.addCleanup(stream.close)
        return stream

    def reads(self, silo, *parts):
        """The next line that has all the parts; those before it may be of attempts that failed."""
        for _ in range(10):
            line = silo.read_line()
            if line.startswith("libqvt: ") and all(part in line for part in parts):
                return line
        self.fail(f"{parts} did not come")

    def refusal(self, **variables):
        """The error of qvt_silo_start, which the example prints before it exits."""
        silo = self.silo(**variables)
        while (line := silo.read_line()).startswith("libqvt: "):
            pass
        self.assertEqual(1, silo.process.wait(harness.PATIENCE_S))
        return line

    def test_it_says_that_the_silo_is_registered_and_who_took_its_id(self):
        server = self.serve(long_leases=False)
        silo = self.silo(QVT_ENDPOINTS=f"http://{server.grpc}/")
        self.reads(silo, "silo registered", "silo_id=first", f"tracker={server.grpc}")
        other = self.silo(QVT_ENDPOINTS=f"dns:///{server.grpc}")
        self.reads(other, "silo registered")
        self.assertNotIn("lease lost", self.reads(silo, "silo id taken"))

    def test_it_says_why_no_tracker_can_be_reached(self):
        server = self.serve(long_leases=False)
        for variables, why in (({"QVT_ENDPOINTS": f"127.0.0.1:{harness.free_port()}"}, "refused"),
                               ({"QVT_ENDPOINTS": server.http}, "speaks HTTP/1.1 on this port, not gRPC"),
                               ({"QVT_ENDPOINTS": server.grpc, "QVT_CLIENT_TLS": "true"}, "speaks plain text, not TLS")):
            self.reads(self.silo(**variables), "connection attempt failed", why)

    def test_it_says_the_same_only_once_and_when_the_lease_is_lost(self):
        server = self.serve("--lease-ttl", "2s")
        silo = self.silo(QVT_ENDPOINTS=server.grpc)
        self.reads(silo, "silo registered")
        server.process.send_signal(signal.SIGKILL)
        lines = [silo.read_line()]
        while "lease lost" not in lines[-1]:
            lines.append(silo.read_line())
        self.assertEqual(len(lines), len(set(lines)), lines)

    def test_it_says_why_the_end_takes_long(self):
        server = self.serve(long_leases=False)
        silo = self.silo(QVT_ENDPOINTS=server.grpc)
        while not silo.read_line().startswith("found "):
            pass
        server.process.send_signal(signal.SIGKILL)
        silo.process.send_signal(signal.SIGTERM)
        self.reads(silo, "silo ends without a tracker", "a second signal")

    def test_without_a_tracker_it_says_that_nobody_sees_the_silo(self):
        silo = self.silo()
        self.reads(silo, "local_tracker", "QVT_ENDPOINTS names no tracker")

    def test_it_names_a_misspelt_variable_also_if_the_start_fails(self):
        self.reads(self.silo(QVT_ENDPOINTS="localhost", QVT_TOKENFILE="token"), "is ignored", "name=QVT_TOKENFILE")

    def test_it_joins_the_cluster_of_the_variable(self):
        server = self.serve(long_leases=False)
        self.reads(self.silo("staged", QVT_ENDPOINTS=server.grpc, QVT_CLUSTER=' "blue"\r'), "silo registered")
        listed = {cluster: harness.qvtctl("silo", "list", "-o", "name", "--cluster", cluster, "--endpoint", server.grpc).stdout
                  for cluster in ("blue", "default")}
        self.assertEqual({"blue": "staged\n", "default": ""}, listed)

    def test_it_refuses_a_cluster_name_that_no_tracker_accepts(self):
        self.assertIn('QVT_CLUSTER: "two words"', self.refusal(QVT_CLUSTER="two words"))

    def test_it_refuses_the_local_tracker_if_the_name_of_the_variable_is_mistyped(self):
        for name in "QVT_ENDPOINT", "QVT_END_POINTS", "qvt_endpoints", "QVT_ENDPIONTS":
            with self.subTest(name):
                refusal = self.refusal(**{name: "127.0.0.1:1"}, QVT_ENDPOINTS="")
                self.assertRegex(refusal, f"{name} is set, .* rename the variable to QVT_ENDPOINTS")

    def test_a_mistyped_variable_beside_the_right_one_is_only_logged(self):
        self.reads(self.silo(QVT_ENDPOINT="127.0.0.1:1", QVT_ENDPOINTS="local"), "local_tracker")

    def test_a_token_leaves_the_machine_without_tls_only_if_the_variable_allows_it(self):
        token, line = new_token("silos", "silo", "*", silos="*")
        Path(self.folder, "auth").write_text(line + "\n")
        server = self.serve("--auth-file", f"{self.folder}/auth")
        plain = {"QVT_ENDPOINTS": beyond_loopback(server.grpc), "QVT_TOKEN": token}

        self.assertRegex(self.refusal(**plain), "without TLS: .* QVT_CLIENT_TLS_CA, .* QVT_CLIENT_TLS=false")
        self.reads(self.silo(**plain, QVT_CLIENT_TLS="false"), "silo registered")

    def test_tls_and_a_token_come_from_the_environment(self):
        authority = Authority(self.folder, "Test authority")
        files = authority.sign("server", dns=["localhost"], addresses=["127.0.0.1"])
        flags = ["--name", "silos", "--role", "silo", "--cluster", "*", "--silos", "*", "-o", "json"]
        made = json.loads(harness.qvtctl("token", "new", *flags, check=True).stdout)
        token, line = made["token"], made["line"]
        for name, text in (("auth", line), ("token", token)):
            Path(self.folder, name).write_text(text + "\n", encoding="ascii")
            Path(self.folder, name).chmod(0o600)
        server = self.serve("--tls-cert", files.certificate, "--tls-key", files.key, "--auth-file", f"{self.folder}/auth",
                            long_leases=False)
        secure = {"QVT_ENDPOINTS": f"localhost:{server.grpc.rsplit(':', 1)[1]}",
                  "QVT_CLIENT_TLS_CA": authority.files.certificate}
        self.reads(self.silo("by-file", QVT_TOKEN_FILE=f"{self.folder}/token", **secure), "silo registered")
        self.reads(self.silo("by-value", QVT_TOKEN=f" '{token}'", **secure), "silo registered")


if __name__ == "__main__":
    harness.main()
