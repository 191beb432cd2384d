#!/usr/bin/python3
"""Versions, names and addresses as people type them, over gRPC, over HTTP and on the command line."""

import subprocess
from pathlib import Path

from imports import harness

# What people type, its plain form, and what the tracker sends beside it.
TYPED = {"v1.2.3": "1.2.3", "2024.01.05": "2024.1.5", "24.04": "24.4", "v24.04-rc.01+007": "24.4-rc.1+007"}
PLAIN = ["1.2.3", "2.1", "1.2.3.4", "1.0.0-0a.1"]
GENERIC = "Shop.CacheActor`2[[" + "System.String, Version=8.0.0.0, Culture=neutral, PublicKeyToken=7cec85d7bea7798e],[" * 8 + "]]"


class TypedInput(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.messages = harness.messages()
        self.server = self.serve()
        self.stub = self.server.stub()

    def run_ok(self, *words):
        done = harness.qvtctl(*words, server=self.server)
        self.assertEqual((0, ""), (done.returncode, done.stderr))
        return done.stdout

    def register(self, silo_id, version, actor_type="Order", **fields):
        silo = {"silo_id": silo_id, "address": silo_id, "port": 1, "actor_type_versions": {actor_type: {"version": version}},
                **fields}
        return self.server.curl("POST", "/v1/silos", {"silo": silo})

    def refusal(self, **fields):
        answer = self.register("a", "1.0.0", **fields)
        self.assertEqual(400, answer.status)
        return answer.json["message"]

    def found(self, **fields):
        """{typed or plain version of each silo} of a find over gRPC."""
        answer = self.stub.FindCompatibleSilos(self.messages.FindCompatibleSilosRequest(actor_type="Order", **fields))
        return {silo.typed_version or silo.version for silo in answer.silos}

    def test_a_version_is_shown_as_typed_and_sent_in_its_plain_form(self):
        for i, version in enumerate([*TYPED, *PLAIN]):
            plain, typed = TYPED.get(version, version), version if version in TYPED else ""
            with self.subTest(version):
                silo_id, actor_type = f"silo-{i}", f"Type{i}"
                silo = self.register(silo_id, version, actor_type).json["silo"]
                info = silo["actorTypeVersions"][actor_type]
                self.assertEqual((plain, typed), (info["version"], info.get("typedVersion", "")))
                request = self.messages.FindCompatibleSilosRequest(actor_type=actor_type, version=version)
                found, = self.stub.FindCompatibleSilos(request).silos
                self.assertEqual((silo_id, plain, typed), (found.silo_id, found.version, found.typed_version))
                for command in (["find", actor_type, "--version", version], ["silo", "get", silo_id], ["silo", "list"],
                                ["capabilities"], ["versions"]):
                    self.assertRegex(self.run_ok(*command), rf"[\s=]{version.replace('+', '.')}[\s,]")

    def test_the_version_of_a_record_that_is_sent_back_stays_as_typed(self):
        silo = self.register("a", "v1.2.3").json["silo"]
        copy = {"siloId": "b", "address": "b", "port": 1, "actorTypeVersions": silo["actorTypeVersions"]}
        self.server.curl("POST", "/v1/silos", {"silo": copy})
        order = self.server.curl("GET", "/v1/silos/b").json["silo"]["actorTypeVersions"]["Order"]
        self.assertEqual(("1.2.3", "v1.2.3"), (order["version"], order["typedVersion"]))

    def test_ranges_ramps_and_rollouts_take_versions_as_typed(self):
        for i, version in enumerate(("v1.2.3", "2024.01.05", "2024.02.01-rc.01")):
            self.register(f"silo-{i}", version)
        self.assertEqual({"2024.01.05"}, self.found(range=">=v2024.01"))
        self.assertEqual({"v1.2.3"}, self.found(range="V1.02"))
        ramp = ["--ramp-version", "v2024.02.01-rc.01", "--ramp-basis-points", "1"]
        self.run_ok("policy", "set", "Order", "--mode", "major", *ramp)
        self.assertEqual({"2024.01.05", "2024.02.01-rc.01"}, self.found(range=">=2024.01"))
        ramp = self.stub.GetPolicy(self.messages.GetPolicyRequest(actor_type="Order")).policy.ramp
        self.assertEqual(("2024.2.1-rc.1", "v2024.02.01-rc.01"), (ramp.target_version, ramp.typed_target_version))
        self.assertIn("v2024.02.01-rc.01=0.01%", self.run_ok("policy", "get", "Order"))
        self.run_ok("rollout", "start", "Order", "2024.1.05", "--from", "1.02.3")
        self.assertRegex(self.run_ok("rollout", "status", "Order"), r"\s2024\.1\.05\s")

    def test_names_are_as_long_as_people_bring_them(self):
        self.assertGreater(len(GENERIC), 600)
        types = {f"{GENERIC}{i}": {"version": "1.0.0"} for i in range(3000)}
        labels = {"kubectl.kubernetes.io/last-applied-configuration": "{" * 10000}
        answer = self.register("a", "1.0.0", actor_type_versions=types, labels=labels)
        self.assertEqual(200, answer.status, answer)
        self.assertEqual("a", self.stub.FindCompatibleSilos(
            self.messages.FindCompatibleSilosRequest(actor_type=f"{GENERIC}7")).silos[0].silo_id)
        for command in (["find", f"{GENERIC}7"], ["silo", "get", "a"], ["silo", "list"], ["capabilities"]):
            self.run_ok(*command)
        self.assertIn(f"{GENERIC}2999 1.0.0", self.run_ok("silo", "get", "a"))
        self.assertIn("{" * 10000, self.run_ok("silo", "get", "a"))

    def test_a_refusal_names_the_flag_that_raises_the_limit(self):
        for flag, fields in {
            "--max-actor-type-bytes": {"actor_type": "A" * 5000},
            "--max-label-bytes": {"labels": {"a": "b" * 20000}},
            "--max-labels": {"labels": {str(i): "" for i in range(1000)}},
            "--max-actor-types": {"actor_type_versions": {str(i): {"version": "1"} for i in range(17000)}},
        }.items():
            with self.subTest(flag):
                self.assertIn(flag, self.refusal(**fields))
        self.server = self.serve("--max-registration-bytes=1KiB")
        self.assertIn("--max-registration-bytes", self.refusal(labels={"a": "b" * 2000}))

    def test_an_address_that_no_caller_can_reach_is_refused_with_the_cause(self):
        for address, cause in {"0.0.0.0": "every address", "::": "every address", "$(POD_IP)": "variable", " ": "missing",
                               "[10.0.0.5:11111]": "port", "http://10.0.0.5": "URL"}.items():
            with self.subTest(address):
                self.assertIn(cause, self.refusal(address=address))

    def test_quotes_around_a_name_are_refused(self):
        for answer in (self.register('"a"', "1.0.0"), self.register("a", "1.0.0", actor_type="'Order'"),
                       self.register("a", "1.0.0", address='"10.0.0.5"'), self.register("a", "1.0.0", zone_id='"z1"')):
            self.assertEqual(400, answer.status)
            self.assertIn("is in quotes", answer.json["message"])
        self.assertEqual(200, self.register("a", "1.0.0", labels={"note": '"quoted"'}).status)

    def test_a_field_that_an_update_cannot_change_is_refused(self):
        silo = self.register("a", "v1.2.3", build_id="b7").json["silo"]
        for field, value in {"buildId": "b8", "zoneId": "z", "regionId": "r", "leaseTtl": "31s", "deployEpoch": "7",
                             "shardGroupId": "s", "peerPort": 7, "peerCertificate": "pem",
                             "actorTypeVersions": {"Order": {"version": "2.0.0"}}}.items():
            answer = self.server.curl("PATCH", "/v1/silos/a", {"silo": {"labels": {"a": "b"}, field: value}})
            self.assertEqual(400, answer.status, field)
            self.assertIn("an update cannot change it", answer.json["message"])
        answer = self.server.curl("PATCH", "/v1/silos/a", {"silo": {**silo, "labels": {"a": "b"}}})
        self.assertEqual((200, {"a": "b"}), (answer.status, answer.json["silo"]["labels"]))

    def test_a_body_that_names_another_cluster_than_the_path_is_refused(self):
        silo = {"siloId": "a", "address": "a", "port": 1}
        answer = self.server.curl("POST", "/v1/clusters/shop/silos", {"cluster": "billing", "silo": silo})
        self.assertEqual((400, 'cluster: "billing" differs from "shop" in the path'), (answer.status, answer.json["message"]))
        answer = self.server.curl("POST", "/v1/clusters/shop/silos", {"cluster": "shop", "silo": silo})
        self.assertEqual(200, answer.status)

    def test_a_body_and_a_query_must_agree(self):
        body = {"cluster": "a", "policy": {"mode": "strict"}}
        for query in ("cluster=b", "policy.mode=major"):
            answer = self.server.curl("PUT", f"/v1/policy?{query}", body)
            self.assertEqual(400, answer.status)
            self.assertIn("in the URL and in the body", answer.json["message"])
        self.assertEqual(200, self.server.curl("PUT", "/v1/policy?cluster=a&policy.mode=strict", body).status)

    def test_a_plus_in_a_range_need_not_be_encoded(self):
        self.register("a", "2.0.0+build.5")
        for text in ("2.0.0+build.5", "%3E1+%3C3", "1.x+%7C%7C+2.x"):
            answer = self.server.curl("GET", f"/v1/actor-types/Order/compatible-silos?range={text}")
            self.assertEqual(["a"], [silo["siloId"] for silo in answer.json["silos"]], text)

    def test_a_document_in_a_label_may_end_with_a_line_end(self):
        for value in ('{"kind":"Pod"}\n', "one\ntwo\n"):
            self.assertEqual(200, self.register("a", "1.0.0", labels={"note": value}).status)
        self.assertIn('"stage": the value', self.refusal(labels={"stage": "prod\n"}))

    def test_blanks_around_a_traceparent_do_not_count(self):
        parent = "00-0123456789abcdef0123456789abcdef-00000000000000a1-01"
        self.register("a", "1.0.0")
        position = self.server.curl("GET", "/v1/status").json["position"]["text"]
        harness.qvtctl("silo", "cordon", "a", server=self.server, check=True, env={"TRACEPARENT": f" {parent}\r"})
        self.assertIn(parent, self.run_ok("watch", "--from", position, "--count", "1", "-o", "json"))

    def test_qvtctl_names_what_is_odd_about_a_name_or_an_address(self):
        for words, cause in ((["find", "Order\r"], "ends with a blank"), (["policy", "delete", '"Order"'], "is in quotes"),
                             (["silo", "register", "a", "--address", "[10.0.0.5:1]"], "has a port"),
                             (["silo", "register", "a", "--address", " 10.0.0.5:1 "], "ends with a blank")):
            self.assertIn(cause, harness.qvtctl(*words, server=self.server).stderr)

    def test_qvtctl_can_override_no_older_of_the_policy(self):
        self.register("a", "1.0.0")
        self.run_ok("policy", "set", "--mode", "major", "--no-older")
        self.assertEqual("", self.run_ok("find", "Order", "--version", "2", "-o", "name"))
        self.assertEqual("a\n", self.run_ok("find", "Order", "--version", "2", "--no-older=false", "-o", "name"))

    def test_each_entry_of_a_list_may_have_its_own_quotes(self):
        file = Path(self.folder, "qvtd.conf")
        file.write_text('http-allow-origin = "https://a.example", "https://b.example"\n')
        self.assertEqual(200, self.serve(f"--config={file}").curl("GET", "/v1/status").status)

    def test_a_flag_given_twice_is_refused(self):
        for words in (["find", "Order", "--version", "1", "--version", "2"], ["silo", "list", "--cluster=a", "--cluster=b"]):
            done = harness.qvtctl(*words)
            self.assertEqual(2, done.returncode)
            self.assertIn("is given twice", done.stderr)
        done = subprocess.run([harness.BIN_DIR / "qvtd", "--max-silos=1", "--max-silos", "2"], capture_output=True, text=True,
                              timeout=60)
        self.assertEqual(78, done.returncode)
        self.assertIn("--max-silos is given twice", done.stderr)

    def test_a_configuration_file_may_have_any_line_ends_and_blanks(self):
        for end in ("\n", "\r\n", "\r"):
            file = Path(self.folder, "qvtd.conf")
            file.write_bytes(f"# times{end}cache-ttl = 3s\u00a0\u00a0# short{end}max-silos = 5{end}".encode())
            answer = self.serve(f"--config={file}").curl("GET", "/v1/status")
            self.assertEqual("3s", answer.json["cacheTtl"], repr(end))

    def test_whole_numbers_may_be_texts_with_an_exponent_or_a_zero_fraction(self):
        for port, number in {"1e2": 100, "100.0": 100, "1E+2": 100, "7": 7}.items():
            answer = self.server.curl("POST", "/v1/silos", {"silo": {"siloId": "a", "address": "a", "port": port}})
            self.assertEqual(number, answer.json["silo"]["port"])
        for port in ("1.5", "1e99", "NaN", "Infinity", "1e-2", "-1e0"):
            answer = self.server.curl("POST", "/v1/silos", {"silo": {"siloId": "a", "address": "a", "port": port}})
            self.assertEqual(400, answer.status, port)


if __name__ == "__main__":
    harness.main()
