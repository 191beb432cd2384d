#!/usr/bin/python3
"""The manifests and commands of "Rolling out a new version" in docs/operate/kubernetes.md, against the real controllers."""

import base64
import json
import os
import re
import signal
import subprocess
import tempfile
import unittest
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import yaml

from kubernetes_light import TYPE, ControlPlane, Kubelet, harness

OLD, NEW = "1.0.0", "2.0.0"
OLD_READY, NEW_READY, NEW_NOT_READY = (OLD, True), (NEW, True), (NEW, False)
PAGE = (harness.ROOT / "docs/operate/kubernetes.md").read_text()


def block(language, words):
    """The one block of the manual that has these words."""
    (text,) = (text for text in re.findall(rf"```{language}\n(.*?)```", PAGE, re.DOTALL) if words in text)
    return text


def command(words):
    """The one command in the manual's text that begins with these words."""
    (text,) = set(re.findall(rf"`({words}[^`]*)`", PAGE))
    return text


def manifests(text):
    return {manifest["kind"]: manifest for manifest in yaml.safe_load_all(text)}


def shares(state, silos):
    """The share of the actors that each version gets. A version without eligible silos leaves its share to the other."""
    if len(silos) == 1:
        return {version: 1 for version in silos}
    target = state.get("basisPoints", 0) / 10000
    return {state["currentVersion"]: 1 - target, state.get("targetVersion"): target}


def highest_load(changes):
    """The greatest share of the actors that one silo had after any change."""
    records, highest = {}, 0
    for change in changes:
        records.update({(record["kind"], record.get("key")): record for record in change["puts"]})
        state = records.get(("RECORD_KIND_ACTOR_TYPE", TYPE))
        silos = Counter(silo["actorTypeVersions"][TYPE]["version"] for record in records.values()
                        if (silo := record.get("silo")) and not silo.get("suspect")
                        and (silo["status"], silo["scheduling"]) == ("SILO_STATUS_ACTIVE", "SCHEDULING_SCHEDULABLE"))
        if state is not None:
            loads = [share / silos[version] for version, share in shares(state["actorType"], silos).items() if share]
            highest = max(highest, *loads)
    assert highest > 0, "the tracker told of no rollout"
    return highest


def setUpModule():
    global plane
    plane = ControlPlane(unittest.enterModuleContext(tempfile.TemporaryDirectory()))
    unittest.addModuleCleanup(plane.close)
    plane.wait()


class Case(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.server = self.serve("--lease-ttl=30m", "--cache-ttl=100ms")
        self.changes = self.server.changes("/v1/watch?recordKinds=RECORD_KIND_ACTOR_TYPE")
        self.addCleanup(self.changes.close)
        self.kubelet = Kubelet(plane, self.folder, self.server.grpc)
        self.shell = self.kubelet.shell
        self.manifests = manifests(block("yaml", "kind: Deployment"))

    def apply(self, kind, replicas):
        self.manifests[kind]["spec"]["replicas"] = replicas
        subprocess.run(["kubectl", "apply", "--validate=strict", "-f", "-"], env=self.kubelet.environment, check=True,
                       input=yaml.safe_dump_all(self.manifests.values()), text=True, stdout=subprocess.DEVNULL)
        self.expect({OLD_READY: replicas})

    def expect(self, pods):
        self.kubelet.until(lambda: self.kubelet.count() == pods, f"the pods {pods}")

    def get(self, group, kind):
        return plane.ask("GET", f"/apis/{group}/v1/namespaces/{self.kubelet.namespace}/{kind}")

    def expect_budget(self, healthy, allowed):
        def fits():
            status = self.get("policy", "poddisruptionbudgets/orders")["status"]
            return (status["currentHealthy"], status["disruptionsAllowed"]) == (healthy, allowed)

        self.kubelet.until(fits, f"a budget with {healthy} healthy pods that allows {allowed}")

    def rollout(self):
        return self.kubelet.qvtctl("rollout", "status", TYPE)["rollout"]

    def share(self):
        return self.kubelet.qvtctl("floor", "get", TYPE)["state"].get("basisPoints", 0)

    def prepare(self, steps=None):
        """Applies the manual's policy with steps of one second, or with these steps."""
        commands = re.sub(r"%:\d+m", "%:1s", block("sh", "qvtctl apply"))
        self.shell(commands if steps is None else re.sub(r"\[.*\]", json.dumps(steps.split(",")), commands))

    def set_image(self, version):
        self.kubelet.run(block("sh", "kubectl set image").replace("deployment/", f"{self.kind.lower()}/").replace(NEW, version))

    def release(self, steps=None):
        self.prepare(steps)
        self.set_image(NEW)

    def release_half(self):
        self.release("10%:1s,50%:1h,60%:1s,100%:1s")
        self.kubelet.until(lambda: self.share() == 5000, "a share of 50 %")

    def expect_end(self, version, state, pods):
        self.expect(pods)
        self.kubelet.until(lambda: self.rollout()["state"] == f"ROLLOUT_STATE_{state}", f"the state {state}")
        self.assertEqual(self.rollout()["targetVersion"], version)

    def expect_completion(self, replicas):
        self.expect_end(NEW, "COMPLETED", {NEW_READY: replicas})

    def load(self, replicas):
        """The highest load of a silo so far, in even shares. The watch has told of every change."""
        last, changes = self.kubelet.qvtctl("status")["position"]["revision"], []
        while not changes or changes[-1]["position"]["revision"] != last:
            message = json.loads(self.changes.read_line())
            self.assertNotIn("reset", message)
            changes += [message["change"]] if "change" in message else []
        load = highest_load(changes) * replicas
        print(f"at most {load:.2f} even shares ... ", end="", flush=True)
        return load


class Deployment(Case):
    kind = "Deployment"

    def test_no_silo_of_twenty_carries_more_than_twice_its_even_share(self):
        self.apply(self.kind, 20)
        self.release()
        self.expect_completion(20)
        self.assertLessEqual(self.load(20), 2)

    def crash(self, pod):
        """Another process takes the id of the pod's silo."""
        silo = {"siloId": pod.name, "address": pod.name, "port": 1, "actorTypeVersions": {TYPE: {"version": pod.version}},
                "instanceId": base64.b64encode(os.urandom(16)).decode()}
        self.assertEqual(self.server.curl("POST", "/v1/silos", {"silo": silo}).status, 200)

    def test_a_bad_release_is_rolled_back_its_fix_completes_and_an_undo_ends_the_next_one(self):
        bad, fix, undone = "2.0.0", "2.0.1", "3.0.0"
        self.apply(self.kind, 4)
        self.prepare()

        self.set_image(bad)
        (pod,) = self.kubelet.until(lambda: self.kubelet.find(bad, None), "the first bad pod")
        for _ in range(3):
            self.crash(pod)
        # The kubelet rests until then, because a real container that crashes passes no probe.
        harness.until(lambda: self.rollout()["state"] == "ROLLOUT_STATE_ROLLED_BACK", what="the rollback")
        self.expect_end(bad, "ROLLED_BACK", {OLD_READY: 4, (bad, False): 1})

        self.set_image(fix)
        self.expect_end(fix, "COMPLETED", {(fix, True): 4})

        self.set_image(undone)
        self.kubelet.until(lambda: len(self.kubelet.find(undone, True)) == 2, "the middle of the release")
        self.assertEqual(self.rollout()["state"], "ROLLOUT_STATE_RUNNING")
        self.kubelet.run(block("sh", "undo deployment"))
        self.expect_end(undone, "ROLLED_BACK", {(fix, True): 4})
        self.assertEqual(len(self.kubelet.qvtctl("rollout", "list")["rollouts"]), 3)

    def test_the_first_pod_gets_the_whole_first_step(self):
        self.apply(self.kind, 10)
        self.release("30%:1h,100%")
        self.expect({OLD_READY: 8, NEW_READY: 2, NEW_NOT_READY: 1})
        self.assertAlmostEqual(self.load(10), 3)


class Manifests(unittest.TestCase):
    def test_the_manifests_have_the_settings_of_the_manual(self):
        def settings(found):
            spec = found["Deployment"]["spec"]
            probe = json.dumps(spec["template"]["spec"]["containers"][0]["readinessProbe"]).replace("SILO_ID", "HOSTNAME")
            return (probe, spec["strategy"], spec["progressDeadlineSeconds"], found["PodDisruptionBudget"],
                    found["Service"]["spec"]["publishNotReadyAddresses"])

        ours = (harness.ROOT / "kubernetes/silo/silo.yaml").read_text()
        self.assertEqual(settings(manifests(ours)), settings(manifests(block("yaml", "kind: Deployment"))))


class PausedDeployment(Case):
    """Ten pods at 50 %. The fifth new pod is held."""

    kind = "Deployment"
    PODS = {OLD_READY: 6, NEW_READY: 4, NEW_NOT_READY: 1}

    def setUp(self):
        super().setUp()
        self.apply(self.kind, 10)
        self.release_half()
        self.expect(self.PODS)
        self.shell(f"qvtctl rollout pause {TYPE}")
        self.expect_budget(healthy=10, allowed=1)

    def finish(self, replicas):
        self.assertEqual(self.share(), 5000)
        self.shell(f"qvtctl rollout resume {TYPE}; qvtctl rollout advance {TYPE}")
        self.expect_completion(replicas)

    def expect_replaced(self, pod, pods):
        self.kubelet.until(lambda: pod not in self.kubelet.pods.values(), f"the end of {pod.name}")
        self.expect(pods)

    def drain(self, pod, flags=""):
        self.shell(f"kubectl drain {pod.node} {flags}")

    def test_evictions_go_on_until_a_ready_new_pod_is_evicted(self):
        for kind in (OLD_READY, NEW_NOT_READY):
            pod = self.kubelet.find(*kind)[0]
            self.assertTrue(pod.evict())
            self.expect_replaced(pod, self.PODS)
            self.expect_budget(healthy=10, allowed=1)
        pod, after = self.kubelet.find(*NEW_READY)[0], {OLD_READY: 6, NEW_READY: 3, NEW_NOT_READY: 2}
        self.assertTrue(pod.evict())
        self.expect_replaced(pod, after)
        self.expect_budget(healthy=9, allowed=0)
        self.assertEqual([self.kubelet.find(*kind)[0].evict() for kind in (OLD_READY, NEW_READY)], [False, False])
        pod = self.kubelet.find(*NEW_NOT_READY)[0]
        self.assertTrue(pod.evict())
        self.expect_replaced(pod, after)
        self.finish(10)
        self.assertLessEqual(self.load(10), 2)

    def test_a_node_drain_waits_after_a_ready_new_pod_unless_it_ignores_the_budget(self):
        (old, blocked, *_), new = self.kubelet.find(*OLD_READY), self.kubelet.find(*NEW_READY)[0]
        self.drain(old)
        self.expect_replaced(old, self.PODS)
        self.expect_budget(healthy=10, allowed=1)
        self.drain(new)
        after = {OLD_READY: 6, NEW_READY: 3, NEW_NOT_READY: 2}
        self.expect_replaced(new, after)
        self.expect_budget(healthy=9, allowed=0)
        self.assertIn("disruption budget", self.shell(f"""
            exec 3< <(exec kubectl drain {blocked.node} 2>&1)
            grep -m 1 'will retry' <&3
            kill $!"""))
        self.drain(blocked, "--disable-eviction")
        self.expect_replaced(blocked, after)
        self.assertEqual(self.share(), 5000)
        self.assertLessEqual(self.load(10), 2)

    def test_a_scale_out_adds_both_versions_and_stops_all_evictions(self):
        self.shell("kubectl scale deployment/orders --replicas=16")
        self.expect({OLD_READY: 9, NEW_READY: 4, NEW_NOT_READY: 4})
        self.expect_budget(healthy=13, allowed=0)
        self.assertEqual([self.kubelet.find(*kind)[0].evict() for kind in (OLD_READY, NEW_NOT_READY)], [False, False])
        found = self.kubelet.qvtctl("silo", "list", "--status=active")["silos"]
        self.assertEqual(Counter(silo["scheduling"] for silo in found), {"SCHEDULING_SCHEDULABLE": 17})

        def published():
            slices = self.get("discovery.k8s.io", "endpointslices")["items"]
            return sum(endpoint["conditions"]["ready"] for each in slices for endpoint in each["endpoints"])

        self.kubelet.until(lambda: published() == 17, "a Service with the held pods")
        self.shell("""kubectl patch deployment/orders -p '{"spec": {"progressDeadlineSeconds": 1}}'""")
        self.assertIn("progress deadline", self.shell("kubectl rollout status deployment/orders", succeeds=False))
        self.finish(16)
        self.assertLessEqual(self.load(16), 2)

    def test_an_outage_changes_no_pod_and_a_rollback_ends_the_new_ones(self):
        self.server.process.send_signal(signal.SIGSTOP)
        try:
            with ThreadPoolExecutor(len(self.kubelet.pods)) as threads:
                list(threads.map(lambda pod: pod.probe(), self.kubelet.pods.values()))
        finally:
            self.server.process.send_signal(signal.SIGCONT)
        self.assertEqual(self.kubelet.count(), self.PODS)
        self.shell(command("qvtctl rollout rollback"))
        self.kubelet.probe_all()
        self.assertEqual(self.kubelet.count(), {OLD_READY: 6, NEW_NOT_READY: 5})
        self.shell(block("sh", "undo deployment"))
        self.expect({OLD_READY: 10})


class StatefulSet(Case):
    kind = "StatefulSet"

    def setUp(self):
        super().setUp()
        template = self.manifests.pop("Deployment")["spec"]["template"]
        self.manifests.update(manifests(block("yaml", "kind: StatefulSet")))
        self.spec = self.manifests[self.kind]["spec"]
        self.spec["template"] = template

    def prepare(self, steps=None):
        """These cases have no policy, so that the start by hand is tried too."""
        start = command("qvtctl rollout start")
        self.shell(re.sub(r"--steps (\S+)", lambda match: f"--steps {steps or match[1]} --step-time 1s", start))

    def roll_back(self):
        self.shell(command("qvtctl rollout rollback"))
        self.kubelet.probe_all()
        self.assertFalse(self.kubelet.find(*NEW_READY))
        self.shell(command("kubectl rollout undo statefulset"))

    def test_twenty_pods_go_forwards_and_after_the_end_back(self):
        self.apply(self.kind, 20)
        self.release()
        self.expect_completion(20)
        self.assertLessEqual(self.load(20), 2)
        self.roll_back()
        self.expect({OLD_READY: 20})

    def test_a_pause_stops_evictions_and_every_pod_that_starts_is_a_new_one(self):
        self.apply(self.kind, 6)
        self.release_half()
        self.expect({OLD_READY: 3, NEW_READY: 2, NEW_NOT_READY: 1})
        self.shell(f"qvtctl rollout pause {TYPE}")
        self.expect_budget(healthy=5, allowed=0)
        self.assertFalse(self.kubelet.find(*OLD_READY)[0].evict())
        self.shell("kubectl delete pod orders-0; kubectl scale statefulset/orders --replicas=7")
        self.expect({OLD_READY: 2, NEW_READY: 2, NEW_NOT_READY: 3})
        self.roll_back()
        self.expect({OLD_READY: 7})

    def test_ordered_pods_get_out_of_a_rollback_when_they_are_deleted(self):
        self.spec["podManagementPolicy"] = "OrderedReady"
        self.apply(self.kind, 6)
        self.release_half()
        self.expect({OLD_READY: 3, NEW_READY: 2, NEW_NOT_READY: 1})
        self.roll_back()

        def has_seen_the_undo():
            found = self.get("apps", "statefulsets/orders")
            return found["status"]["observedGeneration"] == found["metadata"]["generation"]

        self.kubelet.until(has_seen_the_undo, "the controller")
        self.kubelet.sync()
        self.assertEqual(self.kubelet.count(), {OLD_READY: 3, NEW_NOT_READY: 3})
        self.shell(block("sh", "kubectl delete"))
        self.expect({OLD_READY: 6})


if __name__ == "__main__":
    harness.main()
