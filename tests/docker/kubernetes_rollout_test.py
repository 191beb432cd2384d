#!/usr/bin/python3
"""The manifests and commands of docs/tasks/kubernetes.md and the pages around it, against the real controllers.

This file has the short stories, and kubernetes_rollout_soak.py has the others. Each story also fails if the silos of a build had
more than twice their even share after any change in the tracker.
"""

import json
import re
from pathlib import Path

from imports import harness
import kubernetes_case
import manual
from kubernetes_case import NEW, RELEASE, Case, block, manifests
from kubernetes_case import setUpModule  # noqa: F401 (unittest calls it)
from kubernetes_light import BROKEN, Kubelet


class KeepCurrent(Case):
    keeps_current = True
    replicas = 4

    def test_a_good_image_stays_and_a_bad_setting_is_taken_back(self):
        self.begin()
        self.expect_green(NEW)
        good = set(self.kubelet.pods)
        printed = self.expect_red(NEW, payments=BROKEN)
        build = re.search(r"releasing build (\w+)", printed)[1]
        self.assertRegex(printed, rf"\| the kubelet was asked for /containerLogs/\S+/orders-{build}-\w+/orders\?tailLines=20")
        self.expect_all(NEW)
        self.shell(RELEASE)
        self.assertEqual((set(self.kubelet.pods), self.rollouts()), (good, ["COMPLETED", "ROLLED_BACK"]))


class Manifests(harness.TestCase):
    def test_kubernetes_takes_the_trial_of_a_web_service(self):
        """tests/integration/examples/test_manual.py runs the commands of these pods."""
        page = manual.read("start/install.md", "tasks/kubernetes-web-service.md")
        for name in ("web.yaml", "proxy.yaml"):
            Path(self.folder, name).write_text(manual.block(page, "yaml", f"# {name}"))
        install = manual.block(page, "sh", "helm install").replace("kubernetes/chart", str(harness.ROOT / "kubernetes/chart"))
        apply = manual.block(page, "sh", "kubectl apply").splitlines()[0]
        kubelet = Kubelet(kubernetes_case.plane, self.folder, self.serve(long_leases=False))
        kubelet.starts_pods = False
        kubelet.shell(f"{install}{apply} --validate=strict\nkubectl get service/qvtd-stable statefulset/qvtd")

        web, other = (manifests(text)["Deployment"]["spec"] for text in
                      (manual.block(page, "yaml", "# web.yaml"), block("yaml", "# orders.yaml")))
        pods = [spec["template"]["spec"] for spec in (web, other)]
        pods[0]["containers"][0]["readinessProbe"]["exec"]["command"].remove("--port=8080")
        self.assertEqual(web["strategy"], other["strategy"])
        self.assertEqual(*((pod["initContainers"], pod["containers"][0]["readinessProbe"]) for pod in pods))

    def test_the_manifests_have_the_settings_of_the_manual(self):
        def settings(found):
            spec = found["Deployment"]["spec"]
            container = spec["template"]["spec"]["containers"][0]
            names = [variable for variable in container["env"] if variable["name"] in ("QVT_SERVICE", "QVT_BUILD")]
            return (json.dumps(container["readinessProbe"]).replace("/qvt/", ""), names, spec["strategy"],
                    spec["progressDeadlineSeconds"], found["PodDisruptionBudget"],
                    found["Service"]["spec"]["publishNotReadyAddresses"])

        ours = (harness.ROOT / "kubernetes/silo/silo.yaml").read_text()
        self.assertEqual(settings(manifests(ours)), settings(manifests(block("yaml", "# orders.yaml"))))


if __name__ == "__main__":
    harness.main()
