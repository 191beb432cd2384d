#!/usr/bin/python3
"""A first step of 0 %, and the testers of a rollout: at the tracker, and through the proxy."""

import json
import os
import subprocess
import time
from pathlib import Path

from imports import harness
import manual
from exit_codes import REFUSED
from haproxy import Browser
from harness import qvtctl, until
from proxy_case import ProxyCase

pb = harness.messages()
STEPS = "--steps=0%:approval,50%:1h,100%:1h"


class TestersCase(ProxyCase):
    def join(self, name, port=None, **offer):
        """The name begins with that of the build."""
        silo = pb.SiloInfo(silo_id=name, address="127.0.0.1", port=port or harness.free_port(), service="Order",
                           build_id=name.partition("-")[0], instance_id=os.urandom(16), peer_port=2, peer_certificate="pem",
                           actor_type_versions={"Order": pb.AssemblyVersionInfo(version="1.0.0", **offer)})
        self.server.stub().RegisterSilo(pb.RegisterSiloRequest(silo=silo))

    def status(self):
        return json.loads(self.ctl("rollout", "status", "Order", "-o", "json"))

    def token(self):
        return self.status()["rollout"].get("testerToken")

    def awaits_approval(self):
        return self.status()["progress"]["wait"] == "ROLLOUT_WAIT_APPROVAL"


class Tracker(TestersCase):
    def setUp(self):
        super().setUp()
        self.server = self.serve("--log-level=debug", store=self.sqlite())

    def release(self, *silos):
        self.ctl("policy", "set", "Order", STEPS, "--require-comparison")
        for name in silos:
            self.join(name)

    def shares(self):
        return {load["name"]: load["basisPoints"] for load in self.status()["loads"] if "basisPoints" in load}

    def is_ready(self, name):
        return self.server.curl("GET", f"/v1/silos/{name}/ready").status == 200

    def refusal(self, *words):
        code, _, err = qvtctl(*words, server=self.server)
        self.assertEqual(REFUSED, code, err)
        return err

    def test_only_the_first_step_of_a_service_may_have_no_share(self):
        for steps in ("0%,100%", "0%:1h,100%", "5%,0%:approval,100%", "0%:approval,0%:approval,100%"):
            self.assertIn("only the first step of a service", self.refusal("policy", "set", "Order", "--steps", steps))
        self.assertIn("the last step must", self.refusal("policy", "set", "Order", "--steps=0%:approval"))
        file = Path(self.folder, "qvt.yaml")
        file.write_text('policies:\n  - service: shop\n    rollout:\n      steps: ["0%:1h:approval", "100%"]\n')
        self.ctl("apply", "-f", str(file))
        self.assertIn("0%:1h:approval,100%", self.ctl("policy", "get", "shop"))
        self.offer("old", 1)
        self.assertIn("only a service", self.refusal("policy", "set", "Order", STEPS))
        self.assertIn("only a service", self.refusal("rollout", "start", "Order", "2.0.0", STEPS))

    def test_a_type_that_inherits_the_step_waits_for_an_operator(self):
        self.ctl("policy", "set", STEPS)
        self.offer("old", 1)
        self.ctl("policy", "set", "Order", "--max-load=3")
        self.ctl("policy", "set", "Order", "--min-ready=1")
        self.assertIn("only a service", self.refusal("rollout", "start", "Order", "2.0.0", "--step-time=1s"))
        self.offer("new", 2, version="1.1.0")
        self.assertIn("only a service", self.status()["rollout"]["reason"])
        self.assertEqual(({"1.0.0": 10000}, None), (self.shares(), self.token()))
        self.ctl("rollout", "resume", "Order")
        self.assertEqual(5000, self.shares()["1.1.0"])

    def test_one_silo_is_enough_and_calls_hold_nothing(self):
        self.release("old-1", "old-2", "old-3", "old-4", "new-1")
        for _ in range(3):
            self.heartbeat(self.server, "old-1", calls=[{"actorType": "Order", "version": "1.0.0", "ok": 1000}])
            self.heartbeat(self.server, "new-1", calls=[{"actorType": "Order", "version": "1.0.0", "failed": 50}])
        until(lambda: self.status()["progress"]["comparisons"][0]["target"].get("failed") == "150")
        until(self.awaits_approval)
        self.assertIn("`qvtctl rollout status Order", self.status()["progress"]["waitsFor"])

    def test_the_approval_lets_a_deployment_go_on(self):
        self.release("old-1", "old-2", "old-3", "old-4", "new-1")
        self.heartbeat(self.server, "old-1", calls=[{"actorType": "Order", "version": "1.0.0", "ok": 10000}])
        self.assertFalse(self.is_ready("new-1"))
        self.ctl("rollout", "approve", "Order")
        until(lambda: self.is_ready("new-1"))
        self.join("new-2")
        until(lambda: self.status()["rollout"].get("step") == 1)

    def test_the_target_serves_only_while_no_other_build_has_a_silo(self):
        self.release("old-1", "old-2", "old-3", "old-4", "bad")
        self.ctl("rollout", "rollback", "Order")
        for number in range(4):
            self.join(f"new-{number}")
        for gone, serves in (("old-1", "old"), ("old-2", "old"), ("old-3", "old"), ("old-4", "bad"), ("bad", "new")):
            self.ctl("silo", "unregister", gone)
            self.assertEqual(({serves: 10000}, serves == "new"), (self.shares(), self.is_ready("new-0")))
        self.join("old-5")
        self.assertEqual(({"old": 10000}, False), (self.shares(), self.is_ready("new-0")))

    def test_crashes_stop_the_step(self):
        self.release("old", "new", "new", "new", "new", "new")
        until(lambda: self.status()["rollout"].get("decision", {}).get("verdict") == "VERDICT_CRASHES")

    def test_a_skip_passes_the_step(self):
        self.release("old", "new")
        self.ctl("rollout", "skip", "Order", "new", "--why=an outage")
        until(lambda: self.status()["rollout"].get("step"))

    def test_each_rollout_has_a_token_of_its_own_that_is_not_written_elsewhere(self):
        self.release("old", "new")
        tokens = [self.token()]
        self.assertRegex(tokens[0], "^[0-9a-f]{32}$")
        until(self.awaits_approval)
        written = self.server.curl("GET", "/metrics").body + qvtctl("status", server=self.server)[1]
        written += self.server.log()
        self.assertIn("test the build", written)
        self.server.restart(crash=True)
        self.assertRegex(self.ctl("rollout", "status", "Order"), rf"/\?qvt-tester={tokens[0]} .*\n.* qvt-tester: {tokens[0]}\n")
        self.ctl("rollout", "rollback", "Order")
        self.ctl("rollout", "start", "Order", "new")
        tokens.append(self.token())
        self.join("next")
        tokens.append(self.token())
        for _ in range(3):
            self.ctl("rollout", "advance", "Order", "--version=next")
        written += self.ctl("audit", "-o", "json") + self.server.curl("GET", "/v1/rollouts").body + self.server.log()
        self.assertEqual(3, len({token for token in tokens if token not in written}))

    def test_a_service_with_homes_has_no_testers(self):
        self.release()
        for name in ("old", "new"):
            self.join(name, homed=pb.HOMED_STOP)
        self.assertRegex(self.ctl("rollout", "status", "Order"), "no testers +all actor types of the service have homes")
        self.assertNotIn("testerLink", self.status()["progress"])


class Proxy(TestersCase):
    flags = ()

    def release(self, new_schema=1):
        self.begin(flags=self.flags)
        self.ctl("policy", "set", "Order", STEPS)
        self.old, self.new = self.service("old"), self.service("new")
        for service, schema in ((self.old, 1), (self.new, new_schema)):
            self.join(service.name, service.port, state_schema=pb.StateSchema(reads_min=1, reads_max=schema, writes=schema))
        self.route().until_says("silos ")

    def visitors(self, path="/", **headers):
        return {Browser(self.port).get(path, **headers) for _ in range(30)}

    def visitors_for_a_second(self):
        end, places = time.monotonic() + 1, set()
        while time.monotonic() < end:
            places |= self.visitors()
        return places

    def open_link(self):
        tester = Browser(self.port)
        until(lambda: tester.get(self.status()["progress"]["testerLink"]) == "new")
        return tester

    def smoke_test(self):
        recipe = manual.block(manual.read("tasks/approve.md"), "sh", "curl")
        recipe = recipe.replace("orders", "Order").replace("https://shop.example.com", f"http://127.0.0.1:{self.port}")
        environment = {**os.environ, "QVT_ENDPOINTS": self.server.grpc, "PATH": f"{harness.BIN_DIR}:{os.environ['PATH']}"}
        return subprocess.run(["sh", "-c", recipe], cwd=self.folder, env=environment, capture_output=True).returncode == 0

    def test_only_the_token_leads_to_the_target_until_a_rollback(self):
        self.release()
        tester, token = self.open_link(), self.token()
        self.assertEqual(("new", "target"), (tester.get(), tester.headers["qvt-tester"]))
        self.assertEqual({"new"}, self.visitors(qvt_tester=token))
        self.assertTrue(self.smoke_test())
        for wrong in ("", "target", "0" * 32, token[:-1], token + "0"):
            self.assertEqual({"old"}, self.visitors(qvt_tester=wrong) | self.visitors(f"/?qvt-tester={wrong}"))
        visitor = Browser(self.port)
        visitor.cookies = {name: value for name, value in tester.cookies.items() if name.startswith("qvt-pin")}
        self.assertEqual((len(self.flags), "old"), (len(visitor.cookies), visitor.get()))
        leaver = self.open_link()
        self.assertEqual(["old", "old"], [leaver.get("/?qvt-tester=off"), leaver.get()])

        self.ctl("rollout", "rollback", "Order")
        until(lambda: tester.get() == "old")
        self.assertFalse(self.smoke_test())
        self.ctl("rollout", "start", "Order", "new")
        self.open_link()
        self.assertEqual({"old"}, self.visitors(qvt_tester=token) | {tester.get()})

    def test_a_tester_has_no_vote_and_is_a_visitor_after_the_completion(self):
        self.release()
        tester = self.open_link()
        self.ctl("rollout", "approve", "Order")
        until(lambda: self.visitors() == {"old", "new"})
        until(lambda: "testerLink" in self.status()["progress"])
        self.assertEqual({500}, {tester.get("/fail") for _ in range(50)})
        later = [Browser(self.port).get() for _ in range(300)].count("new")
        until(lambda: self.target_calls("new")[0] >= later)
        self.assertEqual(0, self.target_calls("new")[1])
        for _ in range(2):
            self.ctl("rollout", "advance", "Order")
        until(lambda: (tester.get(), tester.headers["qvt-tester"]) == ("new", None))

    def test_a_tester_of_a_dead_target_gets_503(self):
        self.release()
        self.new.close()
        self.assertEqual(503, Browser(self.port).get(qvt_tester=self.token()))
        self.ctl("silo", "unregister", "new")
        until(lambda: len(self.haproxy.servers()) == 1)
        self.assertEqual(({503}, {"old"}), (self.visitors(qvt_tester=self.token()), self.visitors()))
        self.assertFalse(self.smoke_test())

    def test_visitors_reach_the_target_only_while_nothing_else_answers(self):
        self.release()
        self.old.close()
        visitor = Browser(self.port)
        self.assertEqual("new", visitor.get())
        self.join("old-2", self.service("old-2").port)
        until(lambda: visitor.get() == "old-2")

    def test_visitors_stay_on_an_old_build_that_only_fails_its_check(self):
        self.flags = (*self.flags, "--check-path=/slow")
        self.release()
        self.new.may_answer.set()
        self.open_link()
        until(lambda: any(",old_" in row and ",DOWN," in row for row in self.haproxy.ask("show stat").splitlines()))

        self.assertEqual({"old"}, self.visitors_for_a_second())
        self.ctl("rollout", "rollback", "Order")
        self.assertEqual({"old"}, self.visitors_for_a_second())

    def test_a_target_with_unreadable_states_has_testers_only_if_it_is_one_way(self):
        self.release(new_schema=2)
        self.assertIn("freeze", self.status()["progress"]["noTestersReason"])
        self.assertEqual({"old"}, self.visitors(qvt_tester=self.token()))
        self.ctl("rollout", "start", "Order", "new", "--one-way")
        self.open_link()
        self.assertEqual({"old"}, self.visitors())


class ProxyWithPins(Proxy):
    flags = ("--pin",)


if __name__ == "__main__":
    harness.main()
