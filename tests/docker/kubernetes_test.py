#!/usr/bin/python3
"""The manifests of kubernetes/: an API server checks them strictly, and their pods run in Docker.

The tests share one cluster, and run in the order of their names.
"""

import json
import os
import ssl
import tempfile
import unittest

from imports import harness
from kubernetes_node import IN_NETWORK, Node
from project import ROOT, TAG, docker, run

COST = "controller.kubernetes.io/pod-deletion-cost"
APPLY = ("apply", "--validate=strict", "--warnings-as-errors")


class Kubernetes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = node = Node(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.addClassCleanup(node.close)
        node.start()
        cls.secrets = node.folder / "secrets"
        cls.secrets.mkdir()
        cls.program = node.folder / "qvtctl"
        cls.program.write_text(f"""#!/bin/sh
            exec docker run --rm {" ".join(IN_NETWORK)} --user={os.getuid()} --volume={cls.secrets}:/secrets:ro \
                qvt-tools:{TAG} qvtctl "$@" """)
        cls.program.chmod(0o755)
        for folder in ("tracker", "silo"):
            node.kubectl(*APPLY, "-k", f"kubernetes/{folder}")
        cls.apply_secrets()

    @classmethod
    def apply_secrets(cls):
        environment = {**os.environ, "PATH": f"{cls.node.folder}:{os.environ['PATH']}"}
        secrets = run(ROOT / "kubernetes/secrets.sh", cls.secrets, env=environment).stdout
        cls.node.kubectl(*APPLY, "--server-side", "-f", "-", text=secrets)

    def run(self, result):
        super().run(result)
        if not result.wasSuccessful():
            for pod in self.node.pods.values():
                print(f"--- {pod.name}, {pod.state}\n{pod.log()[-1500:]}")

    def qvtctl(self, *words, check=True):
        flags = ["--endpoint=qvtd.qvt.svc:7070", "--tls-ca=/secrets/ca.crt", "--token-file=/secrets/ops.token", "--timeout=60s"]
        return harness.qvtctl(*words, *flags, "--output=json", check=check, timeout_s=None, program=self.program).stdout

    def living(self):
        silos = json.loads(self.qvtctl("silo", "list"))["silos"]
        return {silo["siloId"]: silo["address"] for silo in silos if silo["status"] == "SILO_STATUS_ACTIVE"}

    def wait_for(self, app, count):
        self.node.sync_until(lambda: len(self.node.ready(app)) == count, f"{count} ready pods of {app}")
        return self.node.ready(app)

    def replace_secrets(self, *names):
        for name in names:
            (self.secrets / name).unlink()
        self.apply_secrets()
        self.node.sync()
        for pod in self.node.pods.values():
            pod.write_volumes()

    def test_1_every_pod_becomes_ready(self):
        for app, count in {"redis": 1, "qvtd": 3, "orders": 4, "deletion-cost": 1}.items():
            self.assertTrue(all(pod.passes("livenessProbe") for pod in self.wait_for(app, count)))
        self.assertEqual(self.living(), {pod.name: pod.address for pod in self.node.ready("orders")})
        self.assertIn("NOAUTH", docker("exec", self.node.ready("redis")[0].id, "redis-cli", "dbsize").stdout)

    def test_2_a_misspelt_field_would_be_refused(self):
        text = self.node.kubectl("kustomize", "kubernetes/silo").replace("preStop", "prestop")
        with self.assertRaisesRegex(AssertionError, "unknown field.*prestop"):
            self.node.kubectl(*APPLY, "--dry-run=server", "-f", "-", text=text)

    def test_3_a_new_certificate_and_a_new_token_need_no_restart(self):
        self.replace_secrets("orders.token", "orders.lines")
        renewed = (self.secrets / "tls.crt").read_text()
        for pod in self.node.ready("qvtd"):
            self.node.sync_until(lambda: ssl.get_server_certificate((pod.address, 7080)) == renewed, "the new certificate")
            self.node.sync_until(lambda: "credentials read again" in pod.log(), "the new credentials")
        for pod in self.node.ready("orders"):  # not with the probe, which would remember its last success
            docker("exec", pod.id, "qvtctl", "silo", "ready", pod.name, "--timeout=60s")

    def test_3_silos_stay_ready_while_the_trackers_hang(self):
        trackers = [pod.id for pod in self.node.ready("qvtd")]
        docker("pause", *trackers)
        self.addCleanup(docker, "unpause", *trackers)
        self.assertTrue(self.node.ready("orders")[0].passes("readinessProbe"))

    def test_4_scaling_in_removes_the_drained_silo_and_then_the_cordoned_one(self):
        drained, cordoned, *others = self.node.ready("orders")
        self.qvtctl("silo", "cordon", cordoned.name)
        self.qvtctl("silo", "drain", drained.name)

        def cost(pod):
            return int(self.node.objects["Pod", "shop", pod.name]["metadata"].get("annotations", {}).get(COST, 0))

        self.node.sync_until(lambda: cost(drained) < cost(cordoned) < min(map(cost, others)), "the costs")
        for left in ([cordoned, *others], others):
            drained.kubectl("scale", "deployment/orders", f"--replicas={len(left)}")
            self.assertEqual(self.wait_for("orders", len(left)), left)
        self.assertIn("saved OrderActor order-1", cordoned.log_before_signal)
        self.assertEqual(set(self.living()), {pod.name for pod in others})

    def test_5_the_budgets_let_one_pod_go_at_a_time(self):
        for app, count in {"qvtd": 3, "orders": 2}.items():
            first, second, *_ = self.node.ready(app)
            budget = ("PodDisruptionBudget", first.namespace, app)
            self.node.sync_until(lambda: self.node.objects[budget]["status"]["disruptionsAllowed"] == 1, "the budget")
            first.evict()
            self.assertRaisesRegex(AssertionError, "disruption budget", second.evict)
            self.assertNotIn(first, self.wait_for(app, count))
        self.assertEqual(set(self.living()), {pod.name for pod in self.node.ready("orders")})

    def test_6_a_new_pod_of_redis_has_the_data_and_a_new_password(self):
        before = json.loads(self.qvtctl("status"))["position"]["storeId"]
        self.replace_secrets("redis.password")
        self.node.ready("redis")[0].evict()
        self.wait_for("redis", 1)
        written = self.node.sync_until(lambda: self.qvtctl("policy", "set", "--mode=minor", check=False), "a write")
        self.assertEqual(json.loads(written)["position"]["storeId"], before)

    def test_7_costs_follow_the_order_of_drains(self):
        draining = {"scheduling": "SCHEDULING_DRAINING"}
        silos = {"dead": {"status": "SILO_STATUS_DEAD"}, "empty": draining, "draining": draining, "next": {},
                 "later": {}, "suspect": {"suspect": True}, "idle": {}, "busy": {"activity": {"actors": 900}}}
        pods = [{"name": name} for name in ("no-silo", *silos)] + [{"name": "set", "annotations": {COST: "0"}}]
        state = [{"silos": [{"siloId": f"{name}_8080", **silo} for name, silo in {**silos, "set": {}}.items()]},
                 {"drains": [{"siloId": f"{name}_8080"} for name in ("next", "draining", "later")]},
                 {"items": [{"metadata": pod} for pod in pods]}]
        lines = docker("exec", "-i", self.node.ready("deletion-cost")[0].id, "jq", "-nrf", "/scripts/deletion-cost.jq",
                       input="\n".join(map(json.dumps, state))).stdout.splitlines()
        costs = {int(json.loads(patch)["metadata"]["annotations"][COST]): name for name, patch in map(str.split, lines)}
        self.assertEqual([costs[cost] for cost in sorted(costs)], list(silos))


if __name__ == "__main__":
    unittest.main(verbosity=2, failfast=True)
