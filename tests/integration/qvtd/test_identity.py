#!/usr/bin/python3
"""Who may do what: every method and every caller over gRPC and over HTTP (who_gets_in.py has the table); reload; secrets."""

import http.client
import json
import signal
import subprocess
import sys
from pathlib import Path

import grpc

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import harness
import who_gets_in
from credentials import new_token
from who_gets_in import Caller


class Matrix(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.callers = [Caller("nobody", "nobody")]
        lines = []
        for role in ("proxy", "reader", "silo", "deployer", "admin"):
            for clusters in ("a", "*"):
                name = f"{role}-{'all' if clusters == '*' else clusters}"
                own = ("orders-*", "Order*") if role in ("silo", "deployer") else (None, "Order*") if role == "proxy" else ()
                token, line = new_token(name, role, clusters, *own)
                lines.append(line)
                self.callers.append(Caller(name, role, clusters == "*", token))
        self.admin = self.callers[-1]
        token, _ = new_token("old", "admin", "*")
        wrong = self.admin.token[:-1] + ("0" if self.admin.token[-1] != "0" else "1")
        self.callers += [
            Caller("old", "old", token=token),
            Caller("wrong secret", "old", token=wrong),
            Caller("no token", "old", token="letmein", unknown="TOKEN_MALFORMED"),
        ]
        path = f"{self.folder}/credentials"
        with open(path, "w", encoding="utf-8") as file:
            file.write("\n".join(lines) + "\n")
        self.server = self.serve("--auth-file", path, "--max-auth-failures", "0", "--log-level", "debug")

    def walk(self, ask):
        """The refused calls, which come first, must have changed nothing."""
        counts = {True: 0, False: 0}
        for case in who_gets_in.check(self.callers, ask):
            if case.expected is None and counts[True] == 0:
                for cluster in ("a", "b"):
                    headers = [f"Authorization: Bearer {self.admin.token}"]
                    status = self.server.curl("GET", f"/v1/clusters/{cluster}/status", headers=headers).json
                    self.assertNotIn("revision", status["position"])
            counts[case.expected is None] += 1
        self.assertGreater(min(counts.values()), 100)
        for caller in self.callers:
            if caller.token:
                self.assertNotIn(caller.token.split("_")[-1], self.server.log())

    def test_every_method_over_grpc(self):
        with grpc.insecure_channel(self.server.grpc) as channel:
            self.walk(lambda case: [who_gets_in.over_grpc(channel, case)])

    def test_every_path_over_http(self):
        connection = http.client.HTTPConnection(self.server.http, timeout=20)
        self.addCleanup(connection.close)
        self.walk(lambda case: who_gets_in.over_http(connection, case))

    def test_health_is_open_and_reflection_is_for_anyone_with_a_credential(self):
        health = "/grpc.health.v1.Health/Check"
        reflection = "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo"
        with grpc.insecure_channel(self.server.grpc) as channel:
            for caller in self.callers:
                metadata = list(caller.headers().items())
                self.assertEqual(b"\x08\x01", channel.unary_unary(health)(b"", metadata=metadata, timeout=20))
                refused = None
                try:
                    next(channel.stream_stream(reflection)(iter([b"\x3a\x01*"]), metadata=metadata, timeout=20))
                except grpc.RpcError as error:
                    refused = harness.error_info(error)[1]
                expected = {"nobody": "TOKEN_MISSING", "old": caller.unknown}.get(caller.column)
                self.assertEqual(expected, refused, caller.name)


class Identity(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.path = f"{self.folder}/credentials"
        self.tokens, self.lines = {}, {}
        self.add("ops", "admin", "*")
        self.add("orders", "silo", "default", "orders-*")
        self.add("board", "reader", "default")
        self.write(self.lines.values())

    def add(self, *credential):
        self.tokens[credential[0]], self.lines[credential[0]] = new_token(*credential)

    def write(self, lines):
        with open(self.path, "w", encoding="utf-8") as file:
            file.write("# who may do what\n\n" + "".join(line + "\n" for line in lines))

    def start(self, *args):
        args = ("--reload-interval=0s", *args)  # hangup() counts the readings
        self.server = self.serve("--auth-file", self.path, "--watch-progress", "100ms", *args)
        return self.server

    def curl(self, who, method, path, body=None):
        headers = [f"Authorization: Bearer {self.tokens[who]}"] if who else []
        return self.server.curl(method, path, body, headers)

    def metadata(self, who):
        return [("authorization", f"Bearer {self.tokens[who]}")]

    def hangup(self, outcome):
        """SIGHUP, and the wait until the file was read."""
        sample = f'qvt_auth_reloads_total{{outcome="{outcome}"}} '
        count = lambda: int(self.curl("ops", "GET", "/metrics").body.split(sample)[1].split("\n")[0])
        before = count()
        self.server.process.send_signal(signal.SIGHUP)
        with self.server.stream(
            "/v1/watch", [f"Authorization: Bearer {self.tokens['ops']}", "Accept: application/x-ndjson"]
        ) as ticks:
            ticks.until(lambda: count() == before + 1)

    def lines_of(self, who, path="/v1/watch"):
        headers = [f"Authorization: Bearer {self.tokens[who]}", "Accept: application/x-ndjson"]
        return self.server.stream(path, headers)

    def test_finds_count_for_the_credential_unless_they_say_who_asks(self):
        self.start()
        silo = {"siloId": "orders-1", "address": "a", "port": 1, "actorTypeVersions": {"Order": {"version": "1.0.0"}}}
        self.curl("ops", "POST", "/v1/silos", {"silo": silo})
        stub, messages = self.server.stub(), harness.messages()
        for who, caller in (("board", ""), ("board", ""), ("orders", ""), ("orders", "orders-7")):
            request = messages.FindCompatibleSilosRequest(actor_type="Order", version="1.0.0", caller=caller)
            stub.FindCompatibleSilos(request, timeout=30, metadata=self.metadata(who))
        entry = self.curl("board", "GET", "/v1/versions").json["versions"][0]
        callers = {caller["name"]: caller["finds"] for caller in entry["callers"]}
        self.assertEqual(callers, {"board": "2", "orders": "1", "orders-7": "1"})

    def test_changes_are_signed_with_the_name_of_the_credential(self):
        self.start()
        found = []
        with self.server.changes(headers=[f"Authorization: Bearer {self.tokens['board']}"]) as watch:
            silo = {"silo": {"siloId": "orders-1", "address": "h", "port": 1}, "who": "somebody else", "why": "because"}
            self.assertEqual(200, self.curl("orders", "POST", "/v1/silos", silo).status)
            policy = {"policy": {"mode": "COMPATIBILITY_MODE_MINOR"}, "who": "the boss"}
            self.assertEqual(200, self.curl("ops", "PUT", "/v1/policy", policy).status)
            request = harness.messages().UpdateSiloRequest(silo_id="orders-1", who="me")
            request.silo.labels["k"] = "v"
            self.server.stub().UpdateSilo(request, metadata=self.metadata("orders"), timeout=20)
            while len(found) < 3:
                message = json.loads(watch.read_line())
                if message.get("change", {}).get("event", "CHANGE_EVENT_CLUSTER_CREATED") != "CHANGE_EVENT_CLUSTER_CREATED":
                    found.append((message["change"].get("who"), message["change"].get("why")))
        self.assertEqual([("orders", "because"), ("ops", None), ("orders", None)], found)

    def test_a_find_is_judged_by_the_cluster_it_is_answered_for(self):
        """Of a field that comes twice the last counts, whatever the first was."""
        self.start()
        body = {"silo": {"siloId": "s1", "address": "h", "port": 1, "actorTypeVersions": {"Order": {"version": "1.0.0"}}}}
        self.assertEqual(200, self.curl("ops", "POST", "/v1/clusters/other/silos", body).status)
        find = self.server.channel().unary_unary("/quark.version.v1.VersionTracker/FindCompatibleSilos")
        wire = harness.messages().FindCompatibleSilosRequest(cluster="other", actor_type="Order").SerializeToString()
        long_name, number, fixed = b"\x0a\x41" + b"x" * 65, b"\x08\x01", b"\x0d1234"

        def outcome(first, who):
            try:
                return b"s1" in find(first + wire, metadata=self.metadata(who), timeout=20)
            except grpc.RpcError as error:
                return harness.error_info(error)[:2]

        # Twice: what was answered once may be remembered.
        for _ in range(2):
            for first in (b"", long_name):
                self.assertEqual(True, outcome(first, "ops"))
                self.assertEqual(("PERMISSION_DENIED", "CLUSTER_NOT_ALLOWED"), outcome(first, "board"))
            for first in (number, fixed):
                self.assertEqual(("INTERNAL", None), outcome(first, "ops"))
                self.assertEqual(("INTERNAL", None), outcome(first, "board"))

    def test_a_silo_leaves_to_operators_what_is_theirs(self):
        self.start()
        silo = {"silo": {"siloId": "orders-1", "address": "h", "port": 1}}
        self.curl("orders", "POST", "/v1/silos", silo)
        path = "/v1/silos/orders-1"
        for scheduling in ("CORDONED", "STAGED", "SCHEDULABLE"):
            for mask in ({}, {"updateMask": "scheduling"}, {"updateMask": "labels,scheduling"}):
                body = {"silo": {"scheduling": f"SCHEDULING_{scheduling}", "labels": {"a": "b"}}, **mask}
                answer = self.curl("orders", "PATCH", path, body)
                self.assertEqual((403, "FIELD_NOT_ALLOWED"), (answer.status, answer.reason), body)
        masked = {"silo": {"labels": {"a": "b"}}, "updateMask": "scheduling"}
        self.assertEqual("FIELD_NOT_ALLOWED", self.curl("orders", "PATCH", path, masked).reason)
        unmasked = {"silo": {"scheduling": "SCHEDULING_CORDONED", "labels": {"a": "b"}}, "updateMask": "labels"}
        self.assertEqual(200, self.curl("orders", "PATCH", path, unmasked).status)
        for body in ({"silo": {"scheduling": "SCHEDULING_DRAINING"}}, {"silo": {"status": "SILO_STATUS_SHUTTING_DOWN"}}):
            self.assertEqual(200, self.curl("orders", "PATCH", path, body).status, body)
        cordoned = {"silo": {"scheduling": "SCHEDULING_CORDONED"}}
        self.assertEqual(200, self.curl("ops", "PATCH", path, cordoned).status)

    def test_pages_tell_strangers_no_more_than_that_the_server_is_there(self):
        self.start()
        self.assertEqual({"status": "ready"}, self.curl(None, "GET", "/readyz").json)
        self.assertEqual({"status": "ready"}, self.curl("board", "GET", "/readyz").json)
        self.assertIn("clustersTotal", self.curl("ops", "GET", "/readyz?verbose").json)
        for path in ("/healthz", "/openapi.json"):
            self.assertEqual(200, self.curl(None, "GET", path).status)
        self.assertEqual((401, "TOKEN_MISSING"), (lambda a: (a.status, a.reason))(self.curl(None, "GET", "/metrics")))
        self.assertEqual((403, "CLUSTER_NOT_ALLOWED"), (lambda a: (a.status, a.reason))(self.curl("board", "GET", "/metrics")))
        self.assertEqual(200, self.curl("ops", "GET", "/metrics").status)
        self.assertEqual(401, self.curl(None, "GET", "/no/such/path").status)

    def test_the_targets_of_prometheus_need_a_reader_of_their_cluster(self):
        self.start()
        self.assertEqual("TOKEN_MISSING", self.curl(None, "GET", "/prometheus/targets").reason)
        self.assertEqual("CLUSTER_NOT_ALLOWED", self.curl("board", "GET", "/prometheus/targets?cluster=secret").reason)
        self.assertEqual([], self.curl("ops", "GET", "/prometheus/targets?cluster=secret").json)

    def test_open_pages_are_open_to_those_with_an_old_token_too(self):
        self.start("--max-auth-failures", "1")
        self.tokens["old"] = self.tokens["ops"][:-4] + "0000"
        for _ in range(3):
            for path in ("/healthz", "/readyz", "/openapi.json"):
                for method in ("GET", "HEAD"):
                    self.assertEqual(200, self.curl("old", method, path).status, path)
            self.assertEqual({"status": "ready"}, self.curl("old", "GET", "/readyz").json)
        self.assertEqual("TOKEN_UNKNOWN", self.curl("old", "GET", "/v1/status").reason)
        self.assertEqual("TOO_MANY_FAILURES", self.curl("old", "GET", "/metrics").reason)

    def test_who_may_not_send_a_body_gets_an_answer_whatever_he_sends(self):
        self.start()
        self.assertEqual(401, self.curl(None, "POST", "/v1/silos", b"{" * (3 << 20)).status)
        answer = self.server.curl("POST", "/v1/silos", {}, ["Authorization: Basic b3BzOm9wcw=="])
        self.assertEqual((401, "TOKEN_MALFORMED"), (answer.status, answer.reason))
        self.assertEqual('Bearer realm="qvt", error="invalid_token"', answer.headers["www-authenticate"])

    def test_strangers_cannot_fill_the_memory_through_open_pages(self):
        self.start("--max-message-bytes=64MiB")
        size = 48 << 20
        connection = http.client.HTTPConnection(self.server.http, timeout=harness.PATIENCE_S)
        self.addCleanup(connection.close)
        before = self.server.rss_kib()
        connection.putrequest("POST", "/healthz")
        connection.putheader("Content-Length", str(size + 1))
        connection.endheaders()
        connection.send(bytes(size))
        self.assertLess(self.server.rss_kib() - before, size // 1024 // 2)
        connection.send(b"x")
        self.assertEqual(405, connection.getresponse().status)

    def test_a_silo_may_serve_the_actor_types_of_its_line(self):
        """Every way in which types come; the matrix has one type a request."""
        self.add("payments", "silo", "default", "pay-*", "Pay*,Ledger")
        self.write(self.lines.values())
        self.start()
        versions = lambda *types: {"actorTypeVersions": {name: {"version": "1.0.0"} for name in types}}
        register = lambda *types: self.curl("payments", "POST", "/v1/silos",
                                            {"silo": {"siloId": "pay-1", "address": "h", "port": 1, **versions(*types)}})
        answer = register("Payment", "Order", "Ledger")
        self.assertEqual((403, "ACTOR_TYPE_NOT_ALLOWED"), (answer.status, answer.reason))
        self.assertIn('"payments" may not serve actor type "Order" with silo "pay-1"', answer.json["message"])
        self.assertEqual(404, self.curl("ops", "GET", "/v1/silos/pay-1").status)
        self.assertEqual(200, register("Payment", "Ledger").status)
        path = "/v1/silos/pay-1/capabilities"
        self.assertEqual("ACTOR_TYPE_NOT_ALLOWED", self.curl("payments", "PUT", path, versions("Payment", "Ledgers")).reason)
        self.assertEqual(200, self.curl("payments", "PUT", path, versions("Payout")).status)
        self.assertEqual(["Payout"], list(self.curl("ops", "GET", path).json["capabilities"]["actorTypeVersions"]))

    def test_a_registered_silo_keeps_its_types_when_its_line_gets_narrower(self):
        self.add("payments", "silo", "default", "pay-*", "Pay*")
        self.write(self.lines.values())
        self.start()
        silo = {"siloId": "pay-1", "address": "h", "port": 1, "actorTypeVersions": {"Payout": {"version": "1.0.0"}}}
        self.assertEqual(200, self.curl("payments", "POST", "/v1/silos", {"silo": silo}).status)
        self.write([self.lines["ops"], self.lines["payments"].replace("types=Pay*", "types=Payment")])
        self.hangup("loaded")
        self.assertEqual("ACTOR_TYPE_NOT_ALLOWED", self.curl("payments", "POST", "/v1/silos", {"silo": silo}).reason)
        beat = harness.messages().HeartbeatRequest(silo_id="pay-1")
        beat.calls.add(actor_type="Payout", version="1.0.0")
        caller = {"metadata": self.metadata("payments"), "timeout": 20}
        self.assertGreater(self.server.stub().Heartbeat(beat, **caller).incarnation, 0)
        self.assertEqual(2, len(list(self.server.stub().HeartbeatStream(iter([beat, beat]), **caller))))

    def test_only_operators_keep_a_new_silo_back(self):
        self.start()
        for who, silo_id, status in (("orders", "orders-1", 403), ("ops", "orders-1", 200), ("orders", "orders-2", 403)):
            for scheduling in ("STAGED", "CORDONED"):
                silo = {"siloId": silo_id, "address": silo_id, "port": 1, "scheduling": f"SCHEDULING_{scheduling}"}
                answer = self.curl(who, "POST", "/v1/silos", {"silo": silo})
                self.assertEqual((status, "FIELD_NOT_ALLOWED" if status == 403 else None), (answer.status, answer.reason))
        self.assertEqual(200, self.curl("orders", "POST", "/v1/silos", {"silo": {"siloId": "orders-2", "address": "h", "port": 1}}).status)

    def test_hangup_brings_new_credentials_and_ends_old_ones(self):
        self.start()
        self.add("extra", "reader", "default")
        self.assertEqual(401, self.curl("extra", "GET", "/v1/status").status)
        stub = self.server.stub()
        request = harness.messages().WatchRequest()
        watches = {who: stub.Watch(iter([request]), metadata=self.metadata(who), timeout=60) for who in ("board", "ops")}
        for watch in watches.values():
            next(watch)
        beat = harness.messages().HeartbeatRequest(silo_id="orders-1")
        self.curl("orders", "POST", "/v1/silos", {"silo": {"siloId": "orders-1", "address": "h", "port": 1}})
        self.write([self.lines["ops"], self.lines["extra"]])
        with self.lines_of("board") as lines:
            lines.read_line()
            self.hangup("loaded")
            with self.assertRaises(TimeoutError):
                for _ in range(1000):
                    lines.read_line()
        self.assertEqual(200, self.curl("extra", "GET", "/v1/status").status)
        self.assertEqual("TOKEN_UNKNOWN", self.curl("board", "GET", "/v1/status").reason)
        with self.assertRaises(grpc.RpcError) as raised:
            for _ in watches["board"]:
                pass
        self.assertEqual(("UNAUTHENTICATED", "CREDENTIAL_REVOKED"), harness.error_info(raised.exception)[:2])
        with self.assertRaises(grpc.RpcError) as raised:
            stub.Heartbeat(beat, metadata=self.metadata("orders"), timeout=20)
        self.assertEqual("TOKEN_UNKNOWN", harness.error_info(raised.exception)[1])
        for _ in range(3):
            next(watches["ops"])
        watches["ops"].cancel()

    def test_a_stream_of_heartbeats_ends_with_its_credential(self):
        self.start()
        self.curl("orders", "POST", "/v1/silos", {"silo": {"siloId": "orders-1", "address": "h", "port": 1}})
        reloaded = []

        def beats():
            yield harness.messages().HeartbeatRequest(silo_id="orders-1")
            while not reloaded:
                yield harness.messages().HeartbeatRequest(silo_id="orders-1")

        stream = self.server.stub().HeartbeatStream(beats(), metadata=self.metadata("orders"), timeout=60)
        next(stream)
        self.write([self.lines["ops"]])
        self.server.process.send_signal(signal.SIGHUP)
        with self.assertRaises(grpc.RpcError) as raised:
            for _ in stream:
                pass
        reloaded.append(True)
        self.assertEqual(("UNAUTHENTICATED", "CREDENTIAL_REVOKED"), harness.error_info(raised.exception)[:2])

    def test_a_narrower_role_ends_what_it_does_not_allow(self):
        self.start()
        with self.lines_of("board") as lines:
            lines.read_line()
            self.write([self.lines["ops"], self.lines["board"].replace("clusters=default", "clusters=other")])
            self.hangup("loaded")
            with self.assertRaises(TimeoutError):
                for _ in range(1000):
                    lines.read_line()
        self.assertEqual("CLUSTER_NOT_ALLOWED", self.curl("board", "GET", "/v1/status").reason)

    def test_a_broken_file_changes_nothing_but_the_log(self):
        self.start()
        self.write(list(self.lines.values()) + ["board reader clusters=a,,b"])
        self.hangup("failed")
        for who in ("ops", "board", "orders"):
            self.assertEqual(200, self.curl(who, "GET", "/v1/status").status)
        self.assertRegex(self.server.log(), r'level=error [^\n]*credentials:6: clusters: [^\n]*\n')

    def test_without_a_whole_file_the_server_does_not_start(self):
        flags = ["--store", "memory", "--grpc-listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0"]
        self.write([self.lines["ops"].replace("admin", "root")])
        for path, rule in (
            (self.path, f"{self.path}:3: \"root\": a role is proxy, reader, silo, deployer or admin"),
            (self.path + "-missing", f"cannot read {self.path}-missing: No such file or directory"),
        ):
            done = subprocess.run(
                [str(harness.BIN_DIR / "qvtd"), *flags, "--auth-file", path], capture_output=True, text=True, timeout=30
            )
            self.assertEqual((78, f"qvtd: {rule}\n", ""), (done.returncode, done.stderr, done.stdout))

    def test_failures_are_slowed_down_and_what_is_right_is_not(self):
        self.start("--max-auth-failures", "5")
        answers = [self.curl(None, "GET", "/v1/status") for _ in range(7)]
        self.assertEqual([401] * 5 + [429] * 2, [answer.status for answer in answers])
        self.assertEqual("TOO_MANY_FAILURES", answers[-1].reason)
        self.assertGreaterEqual(int(answers[-1].headers["retry-after"]), 1)
        with self.assertRaises(grpc.RpcError) as raised:
            self.server.stub().GetClusterStatus(harness.messages().GetClusterStatusRequest(), timeout=20)
        code, reason, message = harness.error_info(raised.exception)
        self.assertEqual(("RESOURCE_EXHAUSTED", "TOO_MANY_FAILURES"), (code, reason))
        self.assertIn("a credential is needed", message)
        self.tokens["old"] = self.tokens["ops"][:-4] + "0000"
        self.assertEqual({"cause": "TOKEN_UNKNOWN"}, self.curl("old", "GET", "/v1/status").json["details"][0]["metadata"])
        self.assertEqual(200, self.curl("board", "GET", "/v1/status").status)
        page = self.curl("ops", "GET", "/metrics").body
        self.assertIn('qvt_auth_failures_total{reason="TOKEN_MISSING"} 5\n', page)
        self.assertIn('qvt_auth_failures_total{reason="TOO_MANY_FAILURES"} 4\n', page)

    def qvtctl(self, *words, environment=None):
        command = [str(harness.BIN_DIR / "qvtctl"), *words, "--endpoint", self.server.grpc]
        env = {**harness.os.environ, **(environment or {})}
        done = subprocess.run(command, capture_output=True, text=True, timeout=60, env=env)
        for token in self.tokens.values():
            self.assertNotIn(token.split("_")[-1], done.stderr)
        return done.returncode, done.stderr

    def test_qvtctl_takes_its_token_from_a_file_or_a_variable(self):
        self.start()
        path = f"{self.folder}/token"
        with open(path, "w", encoding="utf-8") as file:
            file.write(self.tokens["board"] + "\n")
        self.assertEqual((0, ""), self.qvtctl("status", "--token-file", path))
        with open(path, "w", encoding="utf-16") as file:
            file.write(f'"{self.tokens["board"]}" \r\n')
        self.assertEqual((0, ""), self.qvtctl("status", "--token-file", path))
        variable = {"QVT_TOKEN": f" '{self.tokens['ops']}'\r"}
        self.assertEqual((0, ""), self.qvtctl("policy", "set", "--mode", "minor", environment=variable))
        code, line = self.qvtctl("policy", "set", "--mode", "patch", "--token-file", path, environment=variable)
        self.assertEqual(1, code)
        self.assertIn("ROLE_TOO_LOW", line)
        code, line = self.qvtctl("status")
        self.assertEqual(1, code)
        self.assertIn("TOKEN_MISSING", line)
        self.assertEqual(2, self.qvtctl("status", "--token-file", path + "-missing")[0])
        for mistake in (["--token-file", self.tokens["ops"]], [f"--token={self.tokens['ops']}"], [self.tokens["ops"]]):
            self.assertEqual(2, self.qvtctl("status", *mistake)[0])
        self.assertEqual(2, self.qvtctl("status", environment={"QVT_TOKEN": self.tokens["ops"] + "\n x"})[0])

    def test_libqvt_sends_its_token_with_every_call(self):
        self.start()
        program = harness.Path(harness.os.environ.get("QVT_TEST_BIN_DIR", harness.BIN_DIR.parent / "tests/bin"))
        register = "register\torders-1\t10.0.0.1\t9000\t15000\tOrder=1.0.0\n"
        answers = []
        for token in (self.tokens["orders"], self.tokens["board"]):
            env = {**harness.os.environ, "PROBE_TOKEN": token}
            done = subprocess.run(
                [str(program / "libqvt_probe"), self.server.grpc], input=register, capture_output=True, text=True, timeout=60, env=env
            )
            answers.append(done.stdout)
            self.assertNotIn(token.split("_")[-1], done.stdout + done.stderr)
        self.assertEqual("ok", answers[0].strip())
        self.assertIn("\tROLE_TOO_LOW\t", answers[1])

    def test_no_secret_is_written_anywhere(self):
        self.start("--log-level", "debug")
        secret = "qvt_0123456789abcdef_" + "5ec2e7" * 10 + "abcd"
        shown = []
        for value in (f"Bearer {secret}", f"Bearer {secret}x", f"bearer  {secret}", secret, f"Basic {secret}"):
            shown.append(self.server.curl("GET", "/v1/status", headers=[f"Authorization: {value}"]).body)
            with self.assertRaises(grpc.RpcError) as raised:
                request = harness.messages().GetClusterStatusRequest()
                self.server.stub().GetClusterStatus(request, metadata=[("authorization", value)], timeout=20)
            shown.append(str(raised.exception))
        for who in self.tokens:
            shown.append(self.curl(who, "GET", "/v1/status").body)
        self.write([f"{secret} reader clusters=*"])
        self.server.process.send_signal(signal.SIGHUP)
        shown.append(self.curl("ops", "GET", "/metrics").body)
        self.server.stop()
        shown.append(self.server.log())
        for text in shown:
            self.assertNotIn("5ec2e7", text)
            for token in self.tokens.values():
                self.assertNotIn(token.split("_")[-1][:8], text)


if __name__ == "__main__":
    harness.main()
