#!/usr/bin/python3
"""qvtctl refuses or explains a command that may do something else than its user meant."""

import re

from imports import harness
from exit_codes import DONE, USAGE
from harness import qvtctl
from qvtctl_case import QvtctlTestCase


class Case(QvtctlTestCase):
    def setUp(self):
        super().setUp()
        self.register("a", "Order=1.0.0")
        self.register("b", "Order=1.0.0")

    def type(self, line, **environment):
        return qvtctl(*line.split(), environment={"QVT_ENDPOINTS": self.server.grpc, **environment})


class Cordon(Case):
    def test_it_says_when_it_cancels_a_drain(self):
        for line in "silo cordon a", "silo stage a b -o json", "silo update a --scheduling cordoned":
            with self.subTest(line):
                self.type("silo drain a")
                code, _, err = self.type(line)
                self.assertEqual((DONE, ["a"]), (code, re.findall(r"cancelled the drain of silo (\w+)", err)), err)
                self.assertIn("CANCELLED", self.type("drain status a")[1])
                self.run_ok(*line.split())

    def test_a_repeated_request_and_an_uncordon_get_no_warning(self):
        self.run_ok("silo", "cordon", "a", "--request-id", "once")
        self.type("silo drain a")

        self.run_ok("silo", "cordon", "a", "--request-id", "once")
        self.assertIn("DRAINING", self.run_ok("silo", "get", "a"))
        self.run_ok("silo", "uncordon", "a")


class EmptyCluster(Case):
    def test_writes_refuse_it_if_the_variable_names_another_cluster(self):
        for line in (
            *(f"silo {verb} a" for verb in "register update cordon stage uncordon drain unregister".split()),
            *(f"rollout {verb} Order" for verb in "start pause resume advance approve freeze rollback".split()),
            "release shop b", "release compose shop", "release kubernetes shop", "floor set Order 2", "heartbeat a",
            "drain cancel a", "actor move Order x", "expiry resume", "silo run -- true",
        ):
            with self.subTest(line):
                code, out, err = self.type(f"--cluster= {line}", QVT_CLUSTER="staging")
                self.assertEqual((USAGE, ""), (code, out))
                self.assertIn("--cluster is empty", err)

    def test_otherwise_it_means_the_default(self):
        for line in "silo get a", "silo can-stop a", "silo ready a", "find Order", "versions", "status", "audit":
            with self.subTest(line):
                self.assertEqual(self.type(line)[0], self.type(f"{line} --cluster=", QVT_CLUSTER="staging")[0])

        for environment in {}, {"QVT_CLUSTER": ""}, {"QVT_CLUSTER": "default"}:
            with self.subTest(environment):
                self.assertIn("CORDONED", self.type("silo cordon a --cluster=", **environment)[1])


class EmptyFind(Case):
    def test_it_names_the_living_versions(self):
        self.register("dead", "Order=0.9.0")
        self.register("cordoned", "Order=2.0.0")
        self.run_ok("silo", "unregister", "dead")
        self.run_ok("silo", "cordon", "cordoned")

        for flag in "", "--explain":
            code, out, err = self.type(f"find Order --version 0.9.0 {flag}")
            self.assertEqual((DONE, "none: ALL_DEAD"), (code, out.splitlines()[0]))
            self.assertEqual("qvtctl: silos offer 'Order' at 2.0.0 (no eligible silo), 1.0.0\n", err)


if __name__ == "__main__":
    harness.main()
