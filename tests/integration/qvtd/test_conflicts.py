#!/usr/bin/python3
"""The addresses of silos, and silos that are in each other's way: two at one address, and two processes with one silo id."""

import base64
import json
import os

from imports import harness


class Conflicts(harness.TestCase):
    def start(self, *args, **more):
        return self.serve("--log-format=json", *args, **more)

    def register(self, server, silo_id, version, address="10.0.0.5", port=11111, **fields):
        types = {"Order": {"version": version}}
        silo = {"siloId": silo_id, "address": address, "port": port, "actorTypeVersions": types, **fields}
        answer = server.curl("POST", "/v1/silos", {"silo": silo})
        self.assertEqual(200, answer.status, answer)
        return answer.json

    def found(self, server, version):
        answer = server.curl("GET", f"/v1/actor-types/Order/compatible-silos?version={version}").json
        return [silo["siloId"] for silo in answer.get("silos", [])]

    def heartbeat(self, server, silo_id):
        self.assertEqual(200, server.curl("POST", f"/v1/silos/{silo_id}/heartbeat", {}).status)

    def warnings(self, server, name):
        events = map(json.loads, server.log().splitlines())
        return [event for event in events if event["event"] == name and event["level"] == "warn"]

    def test_a_new_silo_takes_the_place_of_the_one_at_its_address(self):
        server = self.start()
        addresses = [("10.0.0.5", "10.0.0.5"), ("Orders.Local.", "orders.local"), ("[::1]", "0:0::1")]
        for number, (before, now) in enumerate(addresses):
            with self.subTest(before=before, now=now):
                self.register(server, f"old-{number}", f"1.{number}.0", before)
                self.register(server, f"new-{number}", f"2.{number}.0", now)
                self.assertEqual([], self.found(server, f"1.{number}.0"))
                self.assertEqual([f"new-{number}"], self.found(server, f"2.{number}.0"))
                self.assertEqual(f"new-{number}", server.curl("GET", f"/v1/silos/old-{number}").json["silo"]["displacedBy"])

    def test_silos_at_other_ports_stay(self):
        server = self.start()
        self.register(server, "a", "1.0.0", port=1)
        self.register(server, "b", "1.0.0", port=2)
        self.assertEqual(["a", "b"], self.found(server, "1.0.0"))

    def test_a_heartbeat_brings_the_old_silo_back_with_a_warning(self):
        server = self.start()
        self.register(server, "old", "1.0.0")
        self.register(server, "new", "2.0.0")
        self.assertEqual([], self.warnings(server, "two silos use one address"))
        self.heartbeat(server, "new")
        self.assertEqual([], self.found(server, "1.0.0"))
        for _ in range(3):
            self.heartbeat(server, "old")
            self.assertEqual((["old"], ["new"]), (self.found(server, "1.0.0"), self.found(server, "2.0.0")))
        (warning,) = self.warnings(server, "two silos use one address")
        self.assertEqual(("old", "new", "10.0.0.5"), (warning["silo"], warning["other_silo"], warning["address"]))
        self.assertEqual("old", server.curl("GET", "/v1/silos/new").json["silo"]["sharesAddressWith"])
        listed = server.curl("GET", "/v1/silos").json["silos"]
        self.assertEqual({"old": "new", "new": "old"}, {silo["siloId"]: silo["sharesAddressWith"] for silo in listed})

    def test_the_advice_names_a_loopback_address_as_a_cause(self):
        def advice(server, kind):
            problems = server.curl("GET", "/v1/status").json["problems"]
            (text,) = [problem["text"] for problem in problems if problem["kind"] == f"PROBLEM_KIND_{kind}"]
            return text

        for address, with_port, is_loopback in (("localhost", "localhost:11111", True), ("[::1]", "[::1]:11111", True),
                                                ("fd00::5", "[fd00::5]:11111", False)):
            with self.subTest(address=address):
                server = self.start()
                self.register(server, "old", "1.0.0", address, service="orders", buildId="a")
                self.register(server, "new", "1.0.0", address, service="orders", buildId="b")
                texts = [advice(server, "SILO_DISPLACED")]

                self.heartbeat(server, "old")
                texts.append(advice(server, "BUILDS_SHARE_ADDRESS"))
                self.assertIn(f" {with_port}, ", texts[-1])
                texts.append(harness.until(lambda: self.warnings(server, "two silos use one address"))[0]["advice"])
                texts.append(harness.qvtctl("rollout", "status", "orders", "-o", "json", server=server, check=True).stdout)
                self.assertEqual([is_loopback] * 4, ["is a loopback address" in text for text in texts], texts)

    def test_a_restarted_tracker_knows_who_is_displaced(self):
        server = self.start(store=f"sqlite:{self.folder}/qvt.db")
        self.register(server, "old", "1.0.0")
        server.restart()
        self.register(server, "new", "2.0.0")
        self.assertEqual([], self.found(server, "1.0.0"))
        server.restart(crash=True)
        self.assertEqual([], self.found(server, "1.0.0"))
        self.heartbeat(server, "old")
        self.assertEqual(["old"], self.found(server, "1.0.0"))

    def test_watchers_learn_of_both_in_one_change(self):
        server = self.start()
        messages = harness.messages()
        position = self.register(server, "old", "1.0.0")["position"]
        numbers = {name: int(position[name]) for name in ("revision", "token")}
        after = messages.Position(store_id=position["storeId"], **numbers)
        stream = server.stub().Watch(iter([messages.WatchRequest(resume_after=after)]), timeout=harness.PATIENCE_S)
        self.register(server, "new", "2.0.0")
        change = next(message.change for message in stream if message.HasField("change"))
        stream.cancel()
        new, old = (put.silo for put in change.puts)
        self.assertEqual(("new", "old", "new"), (new.silo_id, old.silo_id, old.displaced_by))
        # What readers of earlier versions go by.
        self.assertEqual((4, True), (old.scheduling, old.suspect))

    def test_two_processes_with_one_id_are_told_of_once_and_counted(self):
        server = self.start()
        for turn in range(6):
            instance = base64.b64encode(os.urandom(16)).decode()
            self.register(server, "orders-1", "1.0.0", f"10.0.0.{1 + turn % 2}", instanceId=instance)
        (warning,) = self.warnings(server, "two processes use one silo id and end each other")
        self.assertEqual({"10.0.0.1", "10.0.0.2"}, {warning["address"], warning["other_address"]})
        self.assertEqual("orders-1", warning["silo"])
        self.assertIn("\nqvt_silo_ids_contested_total 4\n", server.curl("GET", "/metrics").body)


class Addresses(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.server = self.serve()

    def register(self, address):
        silo = {"siloId": "a", "address": address, "port": 1, "actorTypeVersions": {"Order": {"version": "1.0.0"}}}
        return self.server.curl("POST", "/v1/silos", {"silo": silo})

    def update(self, address):
        return self.server.curl("PATCH", "/v1/silos/a", {"silo": {"address": address}})

    def stored(self):
        return self.server.curl("GET", "/v1/silos/a").json["silo"]

    def test_ipv6_is_stored_in_one_form_by_a_registration_and_by_an_update(self):
        self.register("[FD00:0::5]")
        first = self.stored()
        self.assertEqual("fd00::5", first["address"])
        self.assertEqual((200, 200), (self.register("fd00::0005").status, self.update("[fd00::5]").status))
        self.assertEqual(first["etag"], self.stored()["etag"])

        self.update("[fe80::6%Eth0]")
        self.assertEqual("fe80::6%Eth0", self.stored()["address"])

    def test_a_text_that_is_no_address_changes_nothing(self):
        self.register("Web_1.Example.")
        for address in ("<no value>", "10.0.0.5:", "fd00::5/64"):
            with self.subTest(address=address):
                self.assertEqual((400, 400), (self.register(address).status, self.update(address).status))
        self.assertEqual("Web_1.Example.", self.stored()["address"])


if __name__ == "__main__":
    harness.main()
