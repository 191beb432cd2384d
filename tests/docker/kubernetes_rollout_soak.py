#!/usr/bin/python3
"""The long stories of docs/tasks/kubernetes.md and docs/reference/kubernetes.md. kubernetes_rollout_test.py has the short ones.

A story that needs a rollout to stay in one step gives that step an approval.
"""

import json
import re
import signal
import subprocess
from collections import Counter

import yaml

from imports import harness
from kubernetes_case import LONG, NEW, NEXT, OLD, QUICK, RELEASE, Case, block, command, manifests, replace
from kubernetes_case import setUpModule  # noqa: F401 (unittest calls it)
from kubernetes_light import BROKEN
from kubernetes_metrics import Metrics

AT_HALF = "5%:1s,50%:approval,100%:1s"
AT_THE_END = "5%:1s,50%:1s,100%:approval"
DRAIN = "kubectl drain " + command("--delete-emptydir")
OLD_READY, NEW_READY, NEW_HELD = (OLD, True), (NEW, True), (NEW, False)


class LongCase(Case):
    def pods_at(self, share):
        """The pods while a rollout of NEW waits at this share."""
        needed = round(share * self.replicas)
        if self.keeps_current:
            return {OLD_READY: self.replicas, NEW_HELD: self.replicas}
        return {OLD_READY: self.replicas - needed + (self.kind == "Deployment"), NEW_READY: needed - 1, NEW_HELD: 1}

    def expect_share(self, share):
        self.expect(self.pods_at(share))
        self.kubelet.sync_until(lambda: self.share(lambda pod: pod.tag == NEW) == share, f"the share {share}")

    def begin_until(self, steps, share):
        self.begin(steps)
        self.deploy(NEW)
        self.expect_share(share)

    def approve(self):
        self.shell("qvtctl rollout approve orders")

    def expect_budget(self, healthy, allowed):
        def fits():
            status = self.get("policy", "poddisruptionbudgets/orders")["status"]
            return (status["currentHealthy"], status["disruptionsAllowed"]) == (healthy, allowed)

        self.kubelet.sync_until(fits, f"a budget with {healthy} healthy pods that allows {allowed}")


class Stories:
    """For both recipes."""

    def test_a_bad_image_and_its_fix(self):
        self.begin()
        self.expect_red(BROKEN)
        self.expect_all(OLD)
        self.expect_green(NEW)

    def test_a_rejected_build_stays_rejected_until_somebody_starts_it(self):
        self.begin_until(AT_HALF, 0.5)
        build = self.kubelet.find(*NEW_HELD)[0].variables["QVT_BUILD"]
        self.shell("qvtctl rollout freeze orders --why 'wrong prices'")
        self.go_back(OLD)
        self.expect_all(OLD)
        self.set_steps(QUICK)
        with self.release(NEW, 21):
            pass
        self.expect_all(OLD)
        self.deploy(NEW)
        self.expect({OLD_READY: self.replicas, NEW_HELD: self.replicas if self.keeps_current else 1})
        self.shell(replace(command("qvtctl rollout start"), "BUILD", build))
        self.expect_all(NEW)

    def test_a_revert_after_the_end_needs_no_steps(self):
        self.begin()
        self.expect_green(NEW)
        self.set_steps(AT_THE_END)
        self.expect_green(OLD)
        self.assertEqual(self.rollouts(), ["COMPLETED", "COMPLETED"])

    def test_the_next_release_comes_in_the_last_step(self):
        self.begin(AT_THE_END)
        with self.release(NEW, 23):
            self.expect_share(1)
            self.set_steps(QUICK)
            self.expect_green(NEXT)
        self.assertEqual(self.rollouts(), ["REPLACED", "COMPLETED"])

    def test_a_build_fails_in_the_last_step(self):
        self.begin_until(AT_THE_END, 1)
        for pod in self.kubelet.pods.values():
            pod.is_broken = pod.tag == NEW
        self.expect_rollouts("ROLLED_BACK")
        self.assertAlmostEqual(self.share(lambda pod: pod.is_broken), 0 if self.keeps_current else 0.8, places=2)
        self.shell(RELEASE, 21)
        self.expect_all(OLD)

    def test_the_job_runs_again_after_an_undo(self):
        self.begin_until(AT_HALF, 0.5)
        self.go_back(OLD)
        self.expect_all(OLD)
        self.expect_rollouts("UNDONE")
        self.set_steps(QUICK)
        self.expect_green(NEW)

    def test_the_release_that_names_the_service_is_guarded(self):
        container = self.template["spec"]["containers"][0]
        variables, container["env"] = container["env"], []
        self.begin()
        container["env"] = variables
        self.assertIn("has no revision with the current build", self.expect_red(BROKEN))
        self.expect_green(NEW)


class Helm:
    def write_chart(self, tag):
        self.commit(tag)
        settings = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "orders"}, "data": {"PAYMENTS": "payments"}}
        self.write("chart/Chart.yaml", "{apiVersion: v2, name: orders, version: 1.0.0}")
        self.write("chart/templates/orders.yaml", yaml.safe_dump_all([*self.manifests.values(), settings]))

    def prepare_upgrade(self):
        self.set_steps(AT_HALF)
        self.write_chart(OLD)
        self.shell("helm install orders ./chart --wait")
        self.write_chart(NEW)

    def time_out(self):
        """Nobody approves in time."""
        self.prepare_upgrade()
        with self.kubelet.job(replace(block("sh", "helm upgrade"), "45m", "45s"), 1):
            self.expect_share(0.5)
        self.expect_all(OLD)

    def run_again(self):
        with self.kubelet.job(block("sh", "helm upgrade")) as job:
            self.expect_share(0.5)
            self.assertIsNone(job.poll())
            self.approve()
        self.assertEqual(self.rollouts()[-1], "COMPLETED")
        self.expect_all(NEW)


class HelmLater(Helm):
    def test_helm_times_out_and_runs_again_after_the_rollout_was_undone(self):
        self.time_out()
        self.expect_rollouts("UNDONE")
        self.run_again()

    def test_helm_is_killed_and_runs_again_after_its_rollback(self):
        upgrade = block("sh", "helm upgrade")
        self.prepare_upgrade()
        with self.kubelet.job(f"exec {upgrade}", -signal.SIGKILL) as job:
            self.expect_share(0.5)
            job.kill()
        self.assertIn(command("another operation"), self.shell(upgrade, 1))
        self.expect_share(0.5)

        self.shell(command("helm rollback"))
        self.expect_all(OLD)
        self.expect_rollouts("UNDONE")
        self.run_again()


class ShortAbsences(Helm):
    """The target is never away for so long that it is gone."""

    gone_after = "10m"

    def test_helm_times_out_and_runs_again_at_once(self):
        self.time_out()
        self.run_again()
        self.assertEqual(self.rollouts(), ["COMPLETED"])

    def drain(self, pods):
        """Each pod has a node of its own."""
        self.shell(f"{DRAIN} {' '.join(pod.node for pod in pods)}")
        self.assertFalse(set(pods) & set(self.kubelet.pods.values()))
        self.expect_share(0.5)
        self.expect_budget(healthy=self.replicas, allowed=1)

    def test_node_drains_during_an_approval_change_nothing(self):
        self.begin_until(AT_HALF, 0.5)
        self.drain(self.kubelet.find(*OLD_READY)[:1])
        self.drain([pod for pod in self.kubelet.pods.values() if pod.tag == NEW])
        self.approve()
        self.expect_all(NEW)
        self.assertEqual(self.rollouts(), ["COMPLETED"])


class KeepCurrent(Stories, HelmLater, LongCase):
    keeps_current = True


class OneExtraPod(Stories, HelmLater, LongCase):
    pass


class KeepCurrentWithShortAbsences(ShortAbsences, LongCase):
    keeps_current = True


class OneExtraPodWithShortAbsences(ShortAbsences, LongCase):
    pass


class HelmWithRelease(Helm, LongCase):
    keeps_current = True
    replicas = 2

    def upgrade(self, tag, code=0, flag=""):
        self.write_chart(tag)
        return self.shell(f"helm upgrade --install orders ./chart {flag}", code)

    def test_helm_deploys_the_fix_with_the_flag_that_the_release_has_printed(self):
        self.set_steps(LONG)
        self.upgrade(OLD)
        self.assertNotIn("Helm", self.shell(RELEASE))

        self.upgrade(BROKEN)
        flag = re.search(r"add (\S+) to each later `helm upgrade`", self.shell(RELEASE, 21))[1]
        self.assertEqual(flag, command("--force-conflicts"))
        self.expect_all(OLD)

        # A revert changes no field, so kubectl still owns the image afterwards.
        self.assertIn("conflict", self.upgrade(NEW, 1))
        self.upgrade(OLD, flag=flag)
        self.assertIn("conflict", self.upgrade(NEW, 1))

        self.set_steps(QUICK)
        self.upgrade(NEW, flag=flag)
        self.shell(RELEASE)
        self.expect_all(NEW)


class PausedWithOneExtraPod(LongCase):
    def setUp(self):
        super().setUp()
        self.begin_until(AT_HALF, 0.5)
        self.shell("qvtctl rollout pause orders")
        self.expect_budget(healthy=10, allowed=1)

    def test_the_successor_of_a_ready_new_pod_is_ready(self):
        self.shell(f"{DRAIN} {self.kubelet.find(*NEW_READY)[0].node}")
        self.expect_share(0.5)
        self.expect_budget(healthy=10, allowed=1)

    def test_a_scale_out_adds_both_builds_and_stops_evictions(self):
        self.replicas = 16
        self.shell("kubectl scale deployment/orders --replicas=16")
        pods = {OLD_READY: 9, NEW_READY: 4, NEW_HELD: 4}
        self.expect(pods)
        self.expect_budget(healthy=13, allowed=0)
        self.assertEqual([self.kubelet.find(*kind)[0].evict() for kind in (OLD_READY, NEW_HELD)], [False, False])
        self.assertEqual(len(self.kubelet.slots()), 17)

        def published():
            slices = self.get("discovery.k8s.io", "endpointslices")["items"]
            return sum(endpoint["conditions"]["ready"] for each in slices for endpoint in each["endpoints"])

        self.kubelet.sync_until(lambda: published() == 17, "a Service with the held pods")
        self.shell(f"{DRAIN} {self.kubelet.find(*OLD_READY)[0].node} --disable-eviction")
        self.expect(pods)
        self.shell("""kubectl patch deployment/orders -p '{"spec": {"progressDeadlineSeconds": 1}}'""")
        self.assertIn("progress deadline", self.shell("kubectl rollout status deployment/orders", 1))
        self.shell("qvtctl rollout resume orders")
        self.approve()
        self.expect_all(NEW)

    def test_an_outage_changes_no_pod_and_a_rollback_holds_the_new_ones(self):
        self.server.process.send_signal(signal.SIGSTOP)
        try:
            self.kubelet.probe_all()
        finally:
            self.server.process.send_signal(signal.SIGCONT)
        self.assertEqual(self.kubelet.count(), self.pods_at(0.5))
        self.shell(command("qvtctl rollout rollback orders(?! --version)"))
        self.kubelet.probe_all()
        self.assertEqual(self.kubelet.count(), {OLD_READY: 6, NEW_HELD: 5})
        self.assertEqual(self.share(lambda pod: pod.tag == NEW), 0)
        self.go_back(OLD)
        self.expect_all(OLD)


class StatefulSet(LongCase):
    kind = "StatefulSet"
    missing = 1

    def setUp(self):
        super().setUp()
        del self.manifests["Deployment"]
        self.manifests.update(manifests(block("yaml", "kind: StatefulSet")))
        self.template = yaml.safe_load(replace(yaml.dump(self.template), "pod-template-hash", command("controller-revision")))
        self.spec = self.manifests[self.kind]["spec"]
        self.spec["template"] = self.template

    def undo(self):
        self.shell(command("kubectl rollout undo statefulset"))

    def test_the_pods_go_forwards_and_after_the_end_back(self):
        self.begin()
        self.deploy(NEW)
        self.expect_all(NEW)
        self.undo()
        self.expect_all(OLD)

    def test_a_rollout_stops_evictions_and_every_pod_that_starts_is_a_new_one(self):
        self.begin_until(AT_HALF, 0.5)
        self.expect_budget(healthy=9, allowed=0)
        self.assertFalse(self.kubelet.find(*OLD_READY)[0].evict())
        self.shell("kubectl delete pod orders-0")
        self.expect({OLD_READY: 4, NEW_READY: 4, NEW_HELD: 2})
        self.undo()
        self.expect_all(OLD)

    def test_ordered_pods_get_out_of_a_rollback_when_they_are_deleted(self):
        self.spec["podManagementPolicy"] = "OrderedReady"
        self.begin_until(AT_HALF, 0.5)
        self.shell("qvtctl rollout freeze orders --why 'wrong prices'")
        self.kubelet.probe_all()
        self.undo()

        def has_seen_the_undo():
            found = self.get("apps", "statefulsets/orders")
            return found["status"]["observedGeneration"] == found["metadata"]["generation"]

        self.kubelet.sync_until(has_seen_the_undo, "the controller")
        self.kubelet.sync()
        self.assertEqual(self.kubelet.count(), {OLD_READY: 5, NEW_HELD: 5})
        self.shell(block("sh", "kubectl delete"))
        self.expect_all(OLD)


class Release(LongCase):
    """What can happen to `qvtctl release kubernetes`."""

    keeps_current = True
    replicas = 2

    def deployed(self):
        return self.get("apps", "deployments/orders")["spec"]["template"]["spec"]["containers"][0]

    def expect_deployed(self, tag):
        self.assertEqual(self.deployed()["image"], f"shop/orders:{tag}")

    def expect_text(self, job, text):
        self.kubelet.sync_until(lambda: text in job.log.read_text() or job.poll() is not None, text)
        self.assertIsNone(job.poll())

    def test_the_second_bad_build_in_a_row_goes_back_to_the_good_one(self):
        self.begin(LONG)
        self.deploy(BROKEN)
        self.expect_rollouts("ROLLED_BACK")
        self.expect_red(NEW, payments=BROKEN)
        self.expect_deployed(OLD)
        self.expect_all(OLD)

    def test_a_rollback_after_the_end_brings_the_earlier_pods_back(self):
        with self.release(OLD):
            self.set_steps(QUICK)
        self.replicas = 3
        self.expect_green(NEW)
        bad = re.search('"targetBuild":{"buildId":"(.*?)"', self.shell("qvtctl rollout status orders -o json"))[1]
        self.shell(f"qvtctl rollout rollback orders --version {bad}\n{RELEASE}", 21)
        self.assertEqual(len(self.kubelet.find(*OLD_READY)), self.replicas)
        self.expect_all(OLD)

    def test_pods_that_do_not_come_up_are_taken_back_and_the_next_apply_works(self):
        self.begin()
        self.kubelet.starts_pods = False
        with self.release(NEW, 1, "--start-timeout=15s") as job:
            pass
        self.assertIn("has not come up", job.log.read_text())
        self.assertEqual(self.kubelet.count(), {OLD_READY: 2})
        self.expect_deployed(OLD)
        self.kubelet.starts_pods = True
        self.deploy(NEW)
        self.shell(RELEASE)
        self.expect_all(NEW)

    def test_a_later_apply_replaces_a_build_without_pods(self):
        self.begin()
        self.kubelet.starts_pods = False
        with self.release(NEW, 23) as job:
            self.expect_text(job, "releasing")
            self.deploy(NEXT)
        self.expect_deployed(NEXT)

    def test_a_rollback_does_not_undo_a_later_apply(self):
        """The later apply comes while the release reads the log of the rejected build."""
        self.begin(LONG)
        self.write("bin/kubectl", """#!/bin/sh
            PATH=${PATH#*:}
            case " $* " in *" logs "*) kubectl set image deployment/orders orders=shop/orders:fix ;; esac
            exec kubectl "$@" """).chmod(0o700)
        self.deploy(BROKEN)
        self.assertIn("stays as it is", self.shell(f"PATH=$PWD/bin:$PATH {RELEASE}", 21))
        self.expect_deployed("fix")

    def test_the_undo_goes_to_the_context_with_which_the_release_began(self):
        self.begin_until(AT_HALF, 0.5)
        self.shell("kubectl config view --flatten >own-config")
        self.kubelet.environment["KUBECONFIG"] = f"{self.folder}/own-config"
        with self.kubelet.job(RELEASE, 21) as job:
            self.expect_text(job, "approv")
            self.shell("""kubectl config set-context --current --namespace=default
                kubectl config set-context other --cluster=test --user=nobody
                kubectl config use-context other
                qvtctl rollout rollback orders""")
        self.expect_deployed(OLD)

    def test_a_freeze_and_the_end_of_its_time_undo_nothing(self):
        self.begin()
        self.shell(f"qvtctl policy set orders --keep-current --steps={AT_HALF} --on-bad-version=freeze")
        self.deploy(NEW)
        self.expect_share(0.5)
        self.shell(f"{RELEASE} --for=1s", 22)
        self.shell(f"qvtctl rollout freeze orders --why 'wrong prices'\n{RELEASE}", 20)
        self.expect_deployed(NEW)

    def test_two_runs_outlast_a_scale_out_and_the_progress_deadline(self):
        self.manifests["Deployment"]["spec"]["progressDeadlineSeconds"] = 1
        self.begin_until(AT_HALF, 0.5)
        with self.kubelet.job(RELEASE) as first, self.kubelet.job(f"{RELEASE} --output=json >result.json"):
            self.expect_text(first, "approv")
            self.replicas = 3
            self.shell("kubectl scale deployment/orders --replicas=3")
            self.expect_share(0.5)
            self.assertIn("progress deadline", self.shell("kubectl rollout status deployment/orders", 1))
            self.approve()
            harness.until(lambda: "COMPLETED" in first.log.read_text())  # no probe runs meanwhile
            self.assertRaises(subprocess.TimeoutExpired, first.wait, 3)
        self.assertEqual(json.loads(self.shell("cat result.json"))["rollout"]["state"], "ROLLOUT_STATE_COMPLETED")
        self.expect_all(NEW)

    def test_a_field_that_the_undo_has_restored_outlives_the_next_apply(self):
        """The manual warns of this."""
        self.template["spec"]["containers"][0]["workingDir"] = "/old"
        self.begin()
        del self.template["spec"]["containers"][0]["workingDir"]
        self.expect_red(BROKEN)
        self.deploy(NEW)
        self.assertIn("workingDir", self.deployed())
        self.template["spec"]["containers"][0]["workingDir"] = "/old"
        self.deploy(OLD)
        del self.template["spec"]["containers"][0]["workingDir"]
        self.deploy(NEW)
        self.assertNotIn("workingDir", self.deployed())

    def test_after_the_undo_an_apply_on_the_server_needs_force(self):
        self.set_steps(LONG)
        apply = "kubectl apply --server-side -k ."
        for tag, code in ((OLD, 0), (BROKEN, 21)):
            self.commit(tag)
            self.assertNotIn("Helm", self.shell(f"{apply}\n{RELEASE}", code))
        self.commit(NEW)
        self.assertIn("conflict", self.shell(apply, 1))
        self.shell(f"{apply} {command('--force-conflicts')}")

    def test_mistakes_end_it_at_once(self):
        self.begin()
        self.assertIn('"order" not found', self.shell(RELEASE[:-1], 1))
        self.assertIn('"orders" not found', self.shell(f"{RELEASE} -n default", 1))
        self.assertIn("nowhere", self.shell(f"{RELEASE} --context nowhere", 1))
        self.assertIn("not a valid Deployment name", self.shell("qvtctl release kubernetes statefulset/orders", 2))
        self.assertIn("kubectl cannot run", self.shell(f"PATH={harness.BIN_DIR} {RELEASE}", 1))
        self.assertIn("is paused", self.shell(f"kubectl rollout pause deployment/orders\n{RELEASE}", 1))
        self.shell("kubectl rollout resume deployment/orders\nkubectl set env deployment/orders QVT_BUILD=fixed")
        self.assertIn("pod-template-hash", self.shell(RELEASE, 1))

    def test_an_account_needs_only_the_rights_that_the_manual_names(self):
        def allow(verb, resources):
            name = f"{verb}-{resources}".replace("/", "-")
            self.shell(f"""kubectl create role {name} --verb={verb} --resource={resources}
                kubectl create rolebinding {name} --role={name} --serviceaccount={self.kubelet.namespace}:default""")

        self.begin(LONG)
        self.shell("""kubectl config set-credentials ci --token="$(kubectl create token default)"
            kubectl config set-context ci --cluster=test --user=ci""")
        self.deploy(BROKEN)
        release = f"qvtctl release kubernetes deployment.apps/orders --context ci --namespace {self.kubelet.namespace}"
        self.assertIn("cannot get", self.shell(release, 1))
        allow("get", "deployments,pods,pods/log")
        allow("list", "replicasets,pods")
        allow("get", "replicasets")
        self.assertRegex(self.shell(release, 21), "(?s)the kubelet was asked.*cannot patch.*is not done")
        self.expect_deployed(BROKEN)
        allow("patch", "deployments")
        self.assertNotIn("forbidden", self.shell(release, 21))
        self.expect_all(OLD)


class Advice(LongCase):
    """Each test pastes the printed command after kubectl has turned to another namespace."""

    keeps_current = True
    replicas = 2

    def follow(self, output):
        """The pods of the old build must go on serving all actors."""
        advice = re.findall("`(kubectl .*?)`", output)[-1]
        turn = "kubectl config set-context test --namespace"
        shown = self.shell(f"{turn}=default\n{advice}\n{turn}={self.kubelet.namespace}")

        self.assertEqual(1, self.share(lambda pod: pod.tag == OLD))
        return shown

    def test_a_paused_deployment(self):
        self.begin()
        self.follow(self.shell(f"kubectl rollout pause deployment/orders\n{RELEASE}", 1))
        self.shell(RELEASE)

    def test_pods_that_do_not_become_ready(self):
        self.begin()
        self.kubelet.starts_pods = False
        output = self.shell(f"kubectl scale deployment/orders --replicas=3\n{RELEASE} --start-timeout 10s", 1)
        self.assertIn("1 unavailable", self.follow(output))

    def test_an_undo_that_was_not_allowed(self):
        self.begin(LONG)
        self.shell(f"""kubectl config set-credentials reader --token="$(kubectl create token default)"
            kubectl config set-context 'the reader' --cluster=test --user=reader --namespace={self.kubelet.namespace}
            kubectl create role reader --verb=get,list --resource=deployments,replicasets,pods,pods/log
            kubectl create rolebinding reader --role=reader --serviceaccount={self.kubelet.namespace}:default""")
        self.deploy(BROKEN)
        output = self.shell(f"{RELEASE} --context 'the reader'", 21)

        self.shell(f"""kubectl create role writer --verb=patch --resource=deployments
            kubectl create rolebinding writer --role=writer --serviceaccount={self.kubelet.namespace}:default""")
        self.follow(output)
        self.expect_all(OLD)


class Autoscaled(LongCase):
    """The load is that of 3.6 pods at the manual's target."""

    keeps_current = True
    replicas = 4
    load_cores = 2.5
    rounds = 35  # of the autoscaler, a second each. That is longer than the query's window and the delay of a scale-in together
    other_metric = None

    def setUp(self):
        super().setUp()
        self.template["spec"]["containers"][0]["resources"] = {"requests": {"cpu": 1}}
        self.begin()
        (rule,) = yaml.safe_load(block("yaml", "# adapter-values.yaml"))["rules"]["external"]
        self.metrics = Metrics(self.kubelet, rule, self.load_cores)
        self.addCleanup(self.metrics.close)
        self.metrics.register()
        (trigger,) = yaml.safe_load(block("yaml", "type: prometheus"))
        query = replace(trigger["metadata"]["query"], "shop", self.kubelet.namespace)
        self.kubelet.sync_until(lambda: self.metrics.cpu_seconds and abs(sum(self.metrics.query(query)) - self.load_cores) < 0.1,
                                "the load in the query for KEDA")

        autoscaler = yaml.safe_load(block("yaml", "# autoscaler.yaml"))
        if self.other_metric:
            autoscaler["spec"]["metrics"] = [self.other_metric]
        self.write("autoscaler.yaml", yaml.safe_dump(autoscaler))
        del self.manifests["Deployment"]["spec"]["replicas"]
        self.commit(OLD)
        self.shell("kubectl kustomize . >web.yaml\n" + block("sh", "set-last-applied"))
        self.addCleanup(self.shell, "kubectl delete -f autoscaler.yaml")
        self.assertEqual(self.sizes(rounds=3), {4})

    def sizes(self, rounds=rounds):
        """The values that `replicas` has in the next rounds of the autoscaler."""
        seen, end = set(), self.metrics.answers + rounds
        self.kubelet.sync_until(lambda: seen.add(self.size()) or self.metrics.answers >= end, "the autoscaler's rounds")
        return seen

    def size(self):
        return self.get("apps", "deployments/orders")["spec"]["replicas"]

    def serving(self):
        """How many pods have slots, by the tag of the image."""
        slots = self.kubelet.slots()
        return Counter(pod.tag for pod in self.kubelet.pods.values() if slots[pod.name])

    def deploy_until(self, steps, share):
        self.set_steps(steps)
        self.deploy(NEW)
        self.kubelet.sync_until(lambda: self.share(lambda pod: pod.tag == NEW) == share, f"the share {share}")

    def roll_back(self):
        """The rejected pods stay, as with Argo CD or Flux."""
        self.set_steps(LONG)
        self.deploy(BROKEN)
        self.expect_rollouts("ROLLED_BACK")

    def double_load(self, sizes, *tags):
        """Afterwards the builds with these tags serve, each with one of these numbers of pods."""
        self.metrics.load_cores *= 2
        self.assertLessEqual(max(self.sizes()), max(sizes))
        self.kubelet.sync_until(lambda: self.serving() == dict.fromkeys(tags, self.size()), "the pods that serve")
        print(f"{dict(self.serving())} serve ... ", end="", flush=True)
        self.assertIn(self.size(), sizes)


class AutoscaledBySum(Autoscaled):
    def test_a_release_loses_no_pod_and_more_load_adds_pods(self):
        old = self.kubelet.find(*OLD_READY)
        self.deploy_until(AT_THE_END, 1)
        self.assertEqual(self.sizes(), {4})
        self.assertEqual(self.kubelet.find(*OLD_READY), old)
        self.approve()
        self.assertEqual(self.sizes(), {4})
        self.expect_all(NEW)
        self.double_load({7, 8}, NEW)

    def test_more_load_in_a_step_adds_pods_of_both_builds(self):
        self.deploy_until(AT_HALF, 0.5)
        self.double_load({7, 8}, OLD, NEW)
        self.approve()
        self.expect_rollouts("COMPLETED")

    def test_more_load_after_a_rollback_adds_good_pods(self):
        self.roll_back()
        self.double_load({7, 8}, OLD)


class AutoscaledByUtilization(Autoscaled):
    """The usual target fails in the same stories, as the manual says."""

    other_metric = {"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 70}}}

    def test_a_release_loses_pods(self):
        self.deploy_until(AT_THE_END, 1)
        self.replicas = 2
        self.expect_share(1)

    def test_more_load_in_a_step_adds_no_pod(self):
        self.deploy_until(AT_HALF, 0.5)
        self.double_load({4}, OLD, NEW)

    def test_more_load_after_a_rollback_adds_no_pod(self):
        self.roll_back()
        self.double_load({4}, OLD)


if __name__ == "__main__":
    harness.main()
