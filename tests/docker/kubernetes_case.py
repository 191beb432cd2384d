"""The manifests and commands of the manual, with the real controllers of Kubernetes.

A test file imports setUpModule, which starts the control plane.
"""

import json
import math
import re
import tempfile
import unittest
from collections import Counter
from pathlib import Path

import yaml

from imports import harness
import manual
from kubernetes_light import ControlPlane, Kubelet

OLD, NEW, NEXT = "9f3c2ab", "41d07e5", "c0ffee1"  # tags of images
SLOTS = 1024
QUICK = "5%:1s,25%:1s,50%:1s,100%:1s"
RELEASE = "qvtctl release kubernetes orders"
LONG = "5%:1h,100%"
PAGE = manual.read("tasks/kubernetes.md", "tasks/kubernetes-trackers.md", "tasks/ci.md", "reference/kubernetes.md",
                   "reference/chart.md", "tasks/kubernetes-autoscale.md")


def block(language, words):
    """The one block of the manual that has these words."""
    return manual.block(PAGE, language, words)


def command(words):
    """The one command in the manual's text that begins with these words."""
    (text,) = set(re.findall(rf"`({words}[^`]*)`", PAGE))
    return text


def replace(text, pattern, new):
    changed, count = re.subn(pattern, new, text)
    assert count > 0, f"{pattern} is not in {text}"
    return changed


def manifests(text):
    return {manifest["kind"]: manifest for manifest in yaml.safe_load_all(text)}


def slots_of_builds(changes):
    """After each change: (slots, eligible silos) of each build that has such silos."""
    records = {}
    for change in changes:
        records.update({(record["kind"], record.get("key")): record for record in change.get("puts", [])})
        silos = Counter(silo.get("buildId") for record in records.values()
                        if (silo := record.get("silo")) and not silo.get("suspect")
                        and (silo["status"], silo["scheduling"]) == ("SILO_STATUS_ACTIVE", "SCHEDULING_SCHEDULABLE"))
        builds = records.get(("RECORD_KIND_SERVICE", "orders"), {}).get("service", {}).get("builds", [])
        found = [[build.get("slots", 0), silos[build.get("buildId")]] for build in builds if silos[build.get("buildId")]]
        if found:
            found[0][0] += SLOTS - sum(slots for slots, _ in found)  # the most trusted build serves for those without silos
            yield change, found


def setUpModule():
    global plane
    plane = ControlPlane(unittest.enterModuleContext(tempfile.TemporaryDirectory()), "horizontalpodautoscaling")
    unittest.addModuleCleanup(plane.close)
    plane.wait()


class Case(harness.TestCase):
    """The manual's files are in the test's folder, and the test edits them as a commit would."""

    keeps_current = False
    kind = "Deployment"
    replicas = 10
    missing = 0  # so many pods end before their successors start, which lowers the size of the service
    gone_after = "5s"

    def setUp(self):
        super().setUp()
        self.server = self.serve("--lease-ttl=30m", "--cache-ttl=100ms", f"--build-gone-after={self.gone_after}")
        self.changes = self.server.changes("/v1/watch?recordKinds=RECORD_KIND_SERVICE")
        self.addCleanup(self.changes.close)
        self.kubelet = Kubelet(plane, self.folder, self.server)
        self.shell = self.kubelet.shell
        self.manifests = manifests(block("yaml", "# orders.yaml"))
        self.template = self.manifests["Deployment"]["spec"]["template"]
        if not self.keeps_current:
            self.manifests["Deployment"]["spec"]["strategy"]["rollingUpdate"].update(yaml.safe_load(command("maxSurge: 1")))

    def tearDown(self):
        """A share is rounded up to whole slots. While pods are missing, the even share is that of the pods that run."""
        last, changes, highest = self.kubelet.qvtctl("status")["position"]["revision"], [], 0
        while not changes or int(changes[-1]["position"]["revision"]) < int(last):
            message = json.loads(self.changes.read_line())
            self.assertNotIn("reset", message)
            changes += [message["change"]] if "change" in message else []
        for change, builds in slots_of_builds(changes):
            pods = min(self.replicas, sum(silos for _, silos in builds))
            size = min(pods, self.replicas - self.missing)
            for slots, silos in builds:
                self.assertLessEqual(slots, math.ceil(2 * SLOTS * silos / size) + 1, (builds, change))
                highest = max(highest, slots / silos * pods / SLOTS)
        self.assertGreater(highest, 0, "the tracker told of no service")
        print(f"at most {highest:.2f} even shares ... ", end="", flush=True)

    def write(self, name, text):
        path = Path(self.folder, name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def commit(self, tag, payments="payments.shop.svc"):
        if "replicas" in self.manifests[self.kind]["spec"]:
            self.manifests[self.kind]["spec"]["replicas"] = self.replicas
        self.template["spec"]["containers"][0]["image"] = f"shop/orders:{tag}"
        self.write("orders.yaml", yaml.safe_dump_all(self.manifests.values()))
        self.write("kustomization.yaml", replace(block("yaml", "# kustomization.yaml"), "payments.shop.svc", payments))

    def deploy(self, tag):
        self.commit(tag)
        self.shell("kubectl apply --validate=strict -k .")

    def release(self, tag, code=0, flags="", **settings):
        """Runs the manual's commands beside a block."""
        self.commit(tag, **settings)
        return self.kubelet.job(f'{manual.block(manual.read("tasks/kubernetes.md"), "sh", RELEASE).rstrip()} {flags}', code)

    def go_back(self, tag):
        """Deploys the first build that had this image."""
        sets = sorted(self.get("apps", "replicasets")["items"], key=lambda each: each["metadata"]["creationTimestamp"])
        first = next(each for each in sets if each["spec"]["template"]["spec"]["containers"][0]["image"].endswith(tag))
        revision = first["metadata"]["annotations"]["deployment.kubernetes.io/revision"]
        self.shell(f"kubectl rollout undo deployment/orders --to-revision={revision}")

    def begin(self, steps=QUICK):
        self.set_steps(steps)
        self.deploy(OLD)
        self.expect({(OLD, True): self.replicas})

    def set_steps(self, steps):
        """Applies the manual's policy with other steps."""
        commands = replace(block("sh", "--keep-current"), r"--steps \S+", f"--steps {steps}")
        self.shell(commands if self.keeps_current else replace(commands, "--keep-current ", ""))

    def expect(self, pods):
        self.kubelet.sync_until(lambda: self.kubelet.count() == pods, f"the pods {pods}")

    def get(self, group, kind):
        return plane.ask("GET", f"/apis/{group}/v1/namespaces/{self.kubelet.namespace}/{kind}")

    def rollouts(self):
        """The states of all rollouts, the oldest first."""
        found = sorted(self.kubelet.ask_tracker("rollouts").get("rollouts", []), key=lambda rollout: int(rollout["number"]))
        return ["UNDONE" if rollout.get("undone") else rollout["state"].removeprefix("ROLLOUT_STATE_") for rollout in found]

    def expect_rollouts(self, *states):
        self.kubelet.sync_until(lambda: self.rollouts() == list(states), f"the rollouts {states}")

    def expect_all(self, tag):
        """All pods have this image and one build, which is current."""
        self.expect({(tag, True): self.replicas})
        (build,) = {pod.variables["QVT_BUILD"] for pod in self.kubelet.pods.values()}
        self.kubelet.sync_until(lambda: self.kubelet.ask_tracker("services")["services"][0]["builds"][0].get("buildId") == build,
                                f"the current build {build}")

    def share(self, is_counted):
        """The share of the actors that the routes give to these pods."""
        slots = self.kubelet.slots()
        return sum(slots[pod.name] for pod in self.kubelet.pods.values() if is_counted(pod)) / SLOTS

    def expect_green(self, tag, **settings):
        with self.release(tag, **settings):
            pass
        self.assertEqual(self.rollouts()[-1], "COMPLETED")
        self.expect_all(tag)

    def expect_red(self, tag, **settings):
        """The first step is long, so only the calls decide. Returns what the release printed."""
        self.set_steps(LONG)
        with self.release(tag, 21, **settings) as job:
            pass
        self.assertEqual(self.rollouts()[-1], "ROLLED_BACK")
        self.assertEqual(self.share(lambda pod: pod.is_broken), 0)
        self.set_steps(QUICK)
        return job.log.read_text()
