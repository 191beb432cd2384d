#!/usr/bin/python3
"""Client certificates as credentials, on both ports: every method × every role × own and foreign silo and cluster. libqvt over TLS."""

import contextlib
import http.client
import os
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile
from pathlib import Path

import grpc

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import certificates
import harness
import who_gets_in
from credentials import new_token
from secure_server import SecureServer, port
from who_gets_in import Caller

PROBE = Path(os.environ.get("QVT_TEST_BIN_DIR", harness.BIN_DIR.parent / "tests/bin")) / "libqvt_probe"


class World(harness.TestCase):
    """An authority, a server's files, and clients whose certificates are named in the file of credentials."""

    @classmethod
    def setUpClass(cls):
        cls.certificates = tempfile.mkdtemp(prefix="qvt-mtls-")
        cls.addClassCleanup(shutil.rmtree, cls.certificates)
        cls.authority = certificates.Authority(cls.certificates, "Test authority")
        cls.server = cls.authority.sign("server", dns=["localhost"], addresses=["127.0.0.1"])
        cls.files = {
            # One of each kind of name, and one whose common name says nothing while its second host name does.
            "reader-a": cls.authority.sign("reader-a"),
            "silo-a": cls.authority.sign("Somebody", dns=["unknown.test", "silo-a.test"]),
            "admin-a": cls.authority.sign("Somebody else", uris=["spiffe://test/admin-a"]),
            "admin-all": cls.authority.sign("admin-all"),
            "stranger": cls.authority.sign("stranger"),
        }
        cls.lines = {
            "reader-a": "reader-a reader clusters=a certificate=reader-a",
            "silo-a": "silo-a silo clusters=a silos=orders-* types=Order* certificate=SILO-A.test",
            "admin-a": "admin-a admin clusters=a certificate=spiffe://test/admin-a",
            "admin-all": "admin-all admin clusters=* certificate=admin-all",
        }

    def setUp(self):
        super().setUp()
        self.path = f"{self.folder}/credentials"
        self.write(self.lines.values())

    def write(self, lines):
        Path(self.path).write_text("\n".join(lines) + "\n", encoding="utf-8")

    def secure(self, auth="request", own=None):
        args = ["--tls-client-auth", auth, "--tls-client-ca", self.authority.files.certificate, "--auth-file", self.path,
                "--max-auth-failures", "0"]
        return SecureServer(self, args=args, own=self.files.get(own))


def connect(server, own):
    """An HTTPS connection that shows the certificate."""
    context = ssl.create_default_context(cafile=server.authority)
    if own is not None:
        context.load_cert_chain(own.certificate, own.key)
    return http.client.HTTPSConnection("localhost", port(server.http)[1], timeout=20, context=context)


class Matrix(World):
    CALLERS = [
        Caller("reader-a", "reader"),
        Caller("silo-a", "silo"),
        Caller("admin-a", "admin"),
        Caller("admin-all", "admin", everywhere=True),
        Caller("stranger", "old", unknown="CERTIFICATE_UNKNOWN"),
        Caller("nobody", "nobody"),
    ]

    def walk(self, ask):
        self.assertGreater(sum(1 for _ in who_gets_in.check(self.CALLERS, ask)), 200)

    def test_every_method_over_grpc(self):
        with self.secure() as server, contextlib.ExitStack() as stack:
            channels = {caller.name: stack.enter_context(server.secure_channel(self.files.get(caller.name))) for caller in self.CALLERS}
            self.walk(lambda case: [who_gets_in.over_grpc(channels[case.caller.name], case)])

    def test_every_path_over_http(self):
        with self.secure() as server, contextlib.ExitStack() as stack:
            connections = {caller.name: connect(server, self.files.get(caller.name)) for caller in self.CALLERS}
            for connection in connections.values():
                stack.callback(connection.close)
            self.walk(lambda case: who_gets_in.over_http(connections[case.caller.name], case))


class Certificates(World):
    def outcome(self, channel, caller=Caller("any", "admin")):
        method = who_gets_in.service().methods_by_name["GetClusterStatus"]
        return who_gets_in.over_grpc(channel, who_gets_in.Case(method, caller, who_gets_in.QUESTIONS[0], None))

    def test_a_token_counts_before_the_certificate(self):
        token, line = new_token("board", "reader", "b")
        self.write([*self.lines.values(), line])
        with self.secure(own="admin-all") as server:
            self.assertIsNone(self.outcome(server.channel()))
            self.assertEqual(("PERMISSION_DENIED", "CLUSTER_NOT_ALLOWED"), self.outcome(server.channel(), Caller("board", "reader", token=token)))
            wrong = Caller("wrong", "old", token=token[:-1] + ("0" if token[-1] != "0" else "1"))
            self.assertEqual(("UNAUTHENTICATED", "TOKEN_UNKNOWN"), self.outcome(server.channel(), wrong))
            self.assertEqual(403, server.curl("GET", "/v1/clusters/a/status", headers=[f"Authorization: Bearer {token}"]).status)

    def test_readiness_tells_a_certificate_what_it_may_read(self):
        with self.secure(own="admin-all") as server:
            self.assertIn("clustersTotal", server.curl("GET", "/readyz").json)
            server.own = self.files["admin-a"]
            self.assertEqual({"status": "ready"}, server.curl("GET", "/readyz").json)

    def test_a_uri_counts_as_it_is_written(self):
        self.write(line.replace("spiffe://test/admin-a", "spiffe://test/Admin-A") for line in self.lines.values())
        with self.secure() as server, server.secure_channel(self.files["admin-a"]) as channel:
            self.assertEqual(("UNAUTHENTICATED", "CERTIFICATE_UNKNOWN"), self.outcome(channel))

    def test_a_name_that_goes_ends_what_its_connection_may_do(self):
        with self.secure(own="admin-all") as server, server.secure_channel(self.files["admin-a"]) as channel:
            self.assertIsNone(self.outcome(channel))
            self.write(line for name, line in self.lines.items() if name != "admin-a")
            reloads = lambda: server.metric("qvt_auth_reloads_total", outcome="loaded")
            before = reloads()
            server.process.send_signal(signal.SIGHUP)
            with server.stream("/v1/clusters/a/watch", args=["--cert", self.files["admin-all"].certificate,
                                                            "--key", self.files["admin-all"].key]) as ticks:
                ticks.until(lambda: reloads() == before + 1)
            self.assertEqual(("UNAUTHENTICATED", "CERTIFICATE_UNKNOWN"), self.outcome(channel))

    def test_changes_are_signed_with_the_name_of_the_credential(self):
        with self.secure(own="admin-a") as server:
            own = self.files["admin-a"]
            with server.changes("/v1/clusters/a/watch", args=["--cert", own.certificate, "--key", own.key]) as watch:
                answer = server.curl("PUT", "/v1/clusters/a/policy", {"policy": {"mode": "COMPATIBILITY_MODE_MINOR"}, "who": "me"})
                self.assertEqual(200, answer.status, answer)
                line = watch.read_line()
                while "policy" not in line:
                    line = watch.read_line()
                self.assertIn('"who":"admin-a"', line)


class LibqvtOverTls(World):
    REGISTER = "register\torders-1\t10.0.0.1\t9000\t15000\tOrder=1.0.0\n"
    FIND = "find\tOrder\t\n"

    def probe(self, server, ca, own=None, name=None, host="localhost", script=REGISTER + FIND, patience_ms=20000):
        """What libqvt says to a registration and a find: lines of words."""
        files = {"PROBE_TLS_CA": ca, "PROBE_TLS_NAME": name, "PROBE_TIMEOUT_MS": str(patience_ms)}
        if own is not None:
            files |= {"PROBE_TLS_CERT": self.files[own].certificate, "PROBE_TLS_KEY": self.files[own].key}
        environment = {**os.environ, **{key: value for key, value in files.items() if value is not None}}
        done = subprocess.run([PROBE, f"{host}:{port(server.grpc)[1]}"], input=script,
                              capture_output=True, text=True, timeout=120, env=environment)
        self.assertEqual([], [line for line in done.stderr.splitlines() if not line.startswith("libqvt: ")])
        return [line.split("\t") for line in done.stdout.splitlines()]

    def test_a_silo_lives_by_its_certificate(self):
        self.write(line.replace("clusters=a", "clusters=default") for line in self.lines.values())
        with self.secure("require", own="admin-all") as server:
            register, find = self.probe(server, server.authority, "silo-a")
            self.assertEqual((["ok"], "ok"), (register[:1], find[0]))
            self.assertIn("orders-1", find)
            register, find = self.probe(server, server.authority, "reader-a", host="127.0.0.1")
            self.assertIn("ROLE_TOO_LOW", register)
            self.assertEqual("ok", find[0])
            register, *_ = self.probe(server, server.authority, "stranger")
            self.assertIn("CERTIFICATE_UNKNOWN", register)

    def why_not(self, *args, **options):
        """Why there is no connection."""
        (word, _, _, message), = self.probe(*args, **options, script=self.FIND, patience_ms=2000)
        self.assertEqual("error", word)
        return message

    def test_what_is_wrong_is_told(self):
        other = certificates.Authority(self.certificates, "Other authority")
        expired = self.authority.sign("expired", dns=["localhost"], since=-48, until=-24)
        own = self.authority.files.certificate
        with self.secure("request") as server:
            for ca, name, text in (
                (other.files.certificate, None,
                 "was not signed by an authority that is trusted here (its issuer is CN=Test authority)"),
                (own, "elsewhere.test", 'the server\'s certificate is not for "elsewhere.test" (it is for localhost)'),
            ):
                self.assertIn(text, self.why_not(server, ca, "silo-a", name))
        with self.secure("require") as server:
            self.assertIn("certificate", self.why_not(server, own))
        with SecureServer(self, files=expired) as server:
            self.assertIn("the server's certificate expired at", self.why_not(server, own))


if __name__ == "__main__":
    harness.main()
