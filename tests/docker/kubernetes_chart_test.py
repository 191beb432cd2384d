#!/usr/bin/python3
"""The Helm chart: what it renders and refuses, and its releases on a real control plane.

The test plays the kubelet. It runs a pod as a local qvtd with the pod's arguments, variables and volumes.
"""

import base64
import json
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

import yaml

from imports import harness
from control_plane import PROGRAMS
from kubernetes_case import PAGE, block, manifests
from kubernetes_light import PATIENCE_S, ControlPlane
from redis_harness import RedisServer, documented_user

CHART = harness.ROOT / "kubernetes/chart"
CORE = "/api/v1/namespaces/qvt"
MONITORING = "/apis/monitoring.coreos.com/v1/namespaces/qvt"
REDIS = {"store": "redis", "redis": {"url": "redis://qvt:@redis:6379", "secret": "redis"}}


def run(*command, **more):
    done = subprocess.run(command, capture_output=True, text=True, cwd=harness.ROOT, **more)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def helm(*words, values):
    return run(PROGRAMS / "bin/helm", *words, "--namespace=qvt", "--values=-", input=json.dumps(values),
               env=plane.environment)


def by_kind_and_name(text):
    return {(found["kind"], found["metadata"]["name"]): found for found in yaml.safe_load_all(text)}


def render(values, *flags, release="qvtd"):
    return manifests(helm("template", release, CHART, *flags, values=values))


def shell(script):
    return run("bash", "-euo", "pipefail", "-c", script, env=plane.environment)


def container_of(workload):
    return workload["spec"]["template"]["spec"]["containers"][0]


def setUpModule():
    global plane
    plane = ControlPlane(unittest.enterModuleContext(tempfile.TemporaryDirectory()), "garbagecollector")
    unittest.addModuleCleanup(plane.close)


class Files(unittest.TestCase):
    """These run while the API server starts."""

    maxDiff = None

    def test_lint_finds_nothing(self):
        for values in ({}, {**REDIS, "serviceMonitor": {"enabled": True}, "prometheusRule": {"enabled": True}}):
            helm("lint", "--strict", CHART, values=values)

    def test_with_redis_it_makes_the_trackers_of_the_manifests(self):
        def comparable(objects):
            template = objects["Deployment", "qvtd"]["spec"]["template"]
            template["metadata"]["labels"] = {"app": template["metadata"]["labels"]["app"]}
            pod = template["spec"]
            for unordered in (pod["volumes"], pod["containers"][0]["volumeMounts"], pod["containers"][0]["args"]):
                unordered.sort(key=lambda item: json.dumps(item, sort_keys=True))
            return {key: (found["apiVersion"], found["spec"]) for key, found in objects.items() if key[1].startswith("qvtd")}

        trackers = by_kind_and_name(shell("kubectl kustomize kubernetes/tracker"))
        user = {"podSecurityContext": {"runAsUser": 10070, "runAsGroup": 10070}}
        chart = by_kind_and_name(helm("template", "qvtd", CHART, values={**REDIS, **user}))
        self.assertEqual(comparable(chart), comparable(trackers))

    def test_the_longest_name_fits_both_services(self):
        objects = by_kind_and_name(helm("template", "qvtd", CHART, values={"name": "q" * 52}))
        self.assertEqual([len(name) <= 63 for kind, name in objects if kind == "Service"], [True, True])

    def test_the_chart_and_the_images_have_the_version_of_the_project(self):
        version = re.search(r"project\(qvt VERSION (\S+)", (harness.ROOT / "CMakeLists.txt").read_text())[1]
        chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
        tags = {image["newTag"] for path in CHART.parent.glob("*/kustomization.yaml")
                for image in yaml.safe_load(path.read_text()).get("images", [])}
        self.assertEqual((chart["version"], chart["appVersion"], tags), (version, version, {version}))

    def test_the_manual_names_every_value(self):
        for name, value in yaml.safe_load((CHART / "values.yaml").read_text()).items():
            is_group = isinstance(value, dict) and value and name != "resources"
            for path in [f"{name}.{key}" for key in value] if is_group else [name]:
                self.assertRegex(PAGE, rf"(?m)^\| [^|]*`{path}`")

    def test_a_url_may_begin_with_valkey(self):
        for url in ("valkey://store", "valkeys+sentinel://qvt:@a,b/master"):
            workload = render({"store": "redis", "redis": {"url": url}})["Deployment"]
            self.assertIn(f"--store={url}", container_of(workload)["args"])

    def test_pods_listen_on_both_families_unless_a_setting_chooses_ipv4(self):
        for settings, http in (({}, "[::]"), ({"http-listen": "[::]:7080"}, "[::]"),
                               ({"http-listen": "0.0.0.0:7080"}, "0.0.0.0")):
            args = container_of(render({"settings": settings})["StatefulSet"])["args"]
            self.assertEqual([word for word in args if "-listen=" in word],
                             ["--grpc-listen=[::]:7070", f"--http-listen={http}:7080"])

    def test_the_notes_name_the_variable_for_tokens_without_tls(self):
        notes = helm("install", "notes", CHART, "--dry-run=client", values={"insecure": True, "tls": {"secret": ""}})
        self.assertIn("QVT_CLIENT_TLS=false", notes.partition("NOTES:")[2])

    def test_the_certificates_of_the_script_pass_a_strict_check(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        shell(f"kubernetes/secrets.sh {folder} >/dev/null")
        run("openssl", "verify", "-x509_strict", "-CAfile", f"{folder}/ca.crt", f"{folder}/tls.crt")

    def test_bad_values_are_refused(self):
        def redis(**values):
            return {"store": "redis", "redis": values}

        for values, message in (
            ({"replicas": 2}, "replicas is 2, but only one tracker can use a SQLite file"),
            ({"replica": 2}, "'replica' not allowed"),
            ({"tls": {"secretName": "mine"}}, "/tls.*'secretName' not allowed"),
            ({"store": "memory"}, "/store.*'sqlite', 'redis'"),
            ({"name": "1st"}, '"1st" cannot name the service'),
            ({"redis": REDIS["redis"]}, "redis has values, but store is sqlite"),
            (redis(), "Redis has no address"),
            (redis(url="redis:6379"), "redis.url must look like"),
            (redis(url="redis://qvt:hush@redis"), "redis.url must have no password"),
            (redis(url="redis://redis?password=hush"), "redis.url takes no options"),
            (redis(url="redis://redis", urlKey="url"), "both set"),
            (redis(urlKey="url"), "redis.urlKey needs redis.secret"),
            ({"tls": {"secret": ""}}, "tls.secret is empty"),
            ({"auth": {"secret": None}}, "auth.secret is empty"),
            ({"podLabels": {"app": "mine"}}, "podLabels.app: the chart selects its pods by this label"),
            ({"image": {"pullPolicy": "always"}}, "/image/pullPolicy.*'Always'"),
            ({"insecure": True}, "TLS and tokens are still on"),
            ({"settings": {"log-leve": "debug"}}, "settings.log-leve: qvtd has no such flag"),
            ({"settings": {"store": "memory"}}, "settings.store: .* Set store and redis.url instead"),
            ({"settings": {"version": "1"}}, "settings.version: with this flag, qvtd would not serve"),
            ({"settings": {"tls-key": "/key"}}, "settings.tls-key: .* Set tls.secret instead"),
            ({"settings": {"http-listen": "[::]:80"}}, "settings.http-listen: .* the pod's address at port 7080"),
            ({"settings": {"grpc-listen": "127.0.0.1:7070"}}, "settings.grpc-listen: .* the pod's address at port 7070"),
            ({"settings": {"tls-client-auth": "require"}}, "the probes would fail"),
        ):
            with self.subTest(values):
                with self.assertRaisesRegex(AssertionError, message) as refusal:
                    render(values)
                self.assertNotIn("hush", str(refusal.exception))

    def test_the_chart_fixes_no_user_and_on_openshift_no_group(self):
        def context(values, *flags):
            return render(values, *flags)["StatefulSet"]["spec"]["template"]["spec"]["securityContext"]

        restricted = {"runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}}
        self.assertEqual(context({}), {**restricted, "fsGroup": 10070})
        self.assertEqual(context({}, "--api-versions=security.openshift.io/v1"), restricted)
        self.assertEqual(context({"podSecurityContext": {"fsGroup": None, "runAsUser": 1000650000}}),
                         {**restricted, "runAsUser": 1000650000})

    def test_pods_have_the_recommended_labels_and_the_selector_has_only_app(self):
        workload = render({"image": {"tag": "1.10@sha256:" + "0" * 64}, "commonLabels": {"team": "a", "tier": "b"},
                           "podLabels": {"team": "shop"}})["StatefulSet"]
        self.assertEqual(workload["spec"]["selector"], {"matchLabels": {"app": "qvtd"}})
        self.assertEqual(workload["spec"]["template"]["metadata"]["labels"], {
            "app": "qvtd", "team": "shop", "tier": "b", "app.kubernetes.io/name": "qvt", "app.kubernetes.io/instance": "qvtd",
            "app.kubernetes.io/version": "1.10", "app.kubernetes.io/component": "tracker",
            "app.kubernetes.io/managed-by": "Helm"})
        self.assertEqual(workload["metadata"]["labels"]["team"], "a")

    def test_text_stays_text(self):
        text = 'a: "b" #c\n- {{ d }} \\'
        objects = render({"settings": {"http-host": text + "$(HOME)", "max-silos": 1000000}, "podAnnotations": {"no": text},
                          "image": {"tag": "1.10", "pullSecrets": ["007"]}, "sqlite": {"storageClass": "null"},
                          "tls": {"secret": "123"}}, release="true")
        pod, container = objects["StatefulSet"]["spec"]["template"], container_of(objects["StatefulSet"])
        self.assertLessEqual({f"--http-host={text}$$(HOME)", "--max-silos=1000000"}, set(container["args"]))
        self.assertEqual((pod["metadata"]["labels"]["app"], pod["metadata"]["annotations"]), ("true", {"no": text}))
        self.assertEqual((container["image"], pod["spec"]["imagePullSecrets"]), ("qvt:1.10", [{"name": "007"}]))
        self.assertIn({"name": "tls", "secret": {"secretName": "123", "defaultMode": 0o440}}, pod["spec"]["volumes"])
        claim = objects["PersistentVolumeClaim"]
        self.assertEqual((claim["metadata"]["name"], claim["spec"]["storageClassName"]), ("true", "null"))


class Releases(harness.TestCase):
    @classmethod
    def setUpClass(cls):
        plane.wait()
        prepare, _, cls.install = block("sh", "kubectl create namespace").rstrip().rpartition("\n")
        shell(f"""{prepare}
            kubectl label namespace qvt pod-security.kubernetes.io/enforce=restricted
            kubectl create -f tests/docker/monitoring_crds.yaml
            kubectl wait -f tests/docker/monitoring_crds.yaml --for=condition=Established --timeout={PATIENCE_S}s""")
        cls.secrets = plane.folder / "qvt-secrets"

    def setUp(self):
        super().setUp()
        self.addCleanup(self.uninstall)

    def uninstall(self):
        shell("helm uninstall qvtd -n qvt")
        harness.until(lambda: not self.pods(), PATIENCE_S, "the end of all pods")
        self.assertEqual(shell("kubectl -n qvt get deploy,sts,svc,pdb,servicemonitors,prometheusrules -o name"), "")

    def upgrade(self, values):
        helm("upgrade", "qvtd", CHART, "--reuse-values", values=values)

    def pods(self):
        return plane.ask("GET", f"{CORE}/pods")["items"]

    def wait_for(self, count, having=""):
        """The pods whose specification has this text."""
        def find():
            found = [pod for pod in self.pods() if having in json.dumps(pod["spec"])]
            return len(found) == count and found

        return harness.until(find, PATIENCE_S, f"{count} pods with {having!r}")

    def secret(self, name):
        return {key: base64.b64decode(text).decode() for key, text in plane.ask("GET", f"{CORE}/secrets/{name}")["data"].items()}

    def folder_of(self, volume):
        if "persistentVolumeClaim" in volume:
            claim = plane.ask("GET", f"{CORE}/persistentvolumeclaims/{volume['persistentVolumeClaim']['claimName']}")
            folder = Path(self.folder, claim["metadata"]["uid"])
            folder.mkdir(exist_ok=True)
            return folder
        folder = tempfile.mkdtemp(dir=self.folder)
        for key, text in self.secret(volume["secret"]["secretName"]).items():
            Path(folder, key).write_text(text)
        return folder

    def start(self, pod):
        """Runs the pod until the test ends, and expects its probes to pass."""
        (container,) = pod["spec"]["containers"]
        volumes = {volume["name"]: volume for volume in pod["spec"].get("volumes", [])}
        args = [word for word in container["args"] if "-listen=" not in word]  # the test takes free ports of loopback
        for mount in container.get("volumeMounts", []):
            folder = self.folder_of(volumes[mount["name"]])
            args = [word.replace(mount["mountPath"], str(folder)) for word in args]
        self.assertNotRegex(" ".join(args), "/(etc|var/lib)/qvt", "a path outside the volumes")
        sources = {variable["name"]: variable["valueFrom"]["secretKeyRef"] for variable in container.get("env", [])}
        variables = {name: self.secret(key["name"])[key["key"]] for name, key in sources.items()}
        tracker = self.serve(*args, store=None, environment=variables, long_leases=False)
        for kind in ("readinessProbe", "livenessProbe"):
            probe = container[kind]["httpGet"]
            self.assertIn({"name": probe["port"], "containerPort": 7080, "protocol": "TCP"}, container["ports"])
            run("curl", "-fsSk", f"{probe['scheme']}://{tracker.http}{probe['path']}")
        return tracker

    def qvtctl(self, tracker, *words, token=True):
        more = [f"--token-file={self.secrets}/ops.token"] if token else []
        flags = [f"--tls-ca={self.secrets}/ca.crt", "--tls-server-name=qvtd-stable.qvt.svc.cluster.local",
                 f"--timeout={PATIENCE_S}s", *more]
        return harness.qvtctl(*words, *flags, server=tracker, check=True, timeout_s=None).stdout

    def write(self, tracker):
        self.assertRaisesRegex(AssertionError, "UNAUTHENTICATED", self.qvtctl, tracker, "status", token=False)
        self.qvtctl(tracker, "policy", "set", "OrderActor", "--mode=minor")

    def has_the_write(self, tracker):
        return "OrderActor" in self.qvtctl(tracker, "policy", "list")

    def test_sqlite_has_one_pod_at_a_time_and_its_data_outlives_the_release(self):
        shell(self.install)
        (old,) = self.wait_for(1)
        tracker = self.start(old)
        self.write(tracker)

        # A pod on a node stays until the kubelet says that it has ended.
        path = f"{CORE}/pods/{old['metadata']['name']}"
        plane.ask("POST", f"{path}/binding", {"metadata": {"name": old["metadata"]["name"]}, "target": {"name": "node"}})
        self.upgrade({"settings": {"log-level": "debug"}})
        harness.until(lambda: "deletionTimestamp" in plane.ask("GET", path)["metadata"], PATIENCE_S, "the end of the old pod")
        self.assertEqual([pod["metadata"]["uid"] for pod in self.pods()], [old["metadata"]["uid"]])
        self.assertEqual(tracker.stop(), 0)
        plane.ask("DELETE", f"{path}?gracePeriodSeconds=0")
        tracker = self.start(*self.wait_for(1, "--log-level=debug"))
        self.assertTrue(self.has_the_write(tracker))
        self.assertEqual(tracker.stop(), 0)

        self.uninstall()
        self.assertNotIn("deletionTimestamp", plane.ask("GET", f"{CORE}/persistentvolumeclaims/qvtd")["metadata"])
        shell(self.install)
        self.assertTrue(self.has_the_write(self.start(*self.wait_for(1))))

    def test_redis_keeps_the_data_and_prometheus_may_read_the_trackers(self):
        redis = self.enterContext(RedisServer())
        redis.cli(*documented_user("qvt", self.secret("redis")["password"].strip()))
        shell(block("sh", "store=redis").replace("redis.example:6379", redis.address))
        first = self.start(self.wait_for(3)[0])
        self.write(first)
        first.kill()  # SIGTERM would take the time of --lame-duck

        plane.ask("PATCH", f"{CORE}/secrets/redis", {"stringData": {"url": f"redis://qvt:@{redis.address}"}})
        self.upgrade({"redis": {"url": "", "urlKey": "url"}, "serviceMonitor": {"enabled": True},
                      "prometheusRule": {"enabled": True, "labels": {"release": "prometheus"}}})
        second = self.start(*self.wait_for(1, "QVT_STORE"))
        self.assertTrue(self.has_the_write(second))

        rule = plane.ask("GET", f"{MONITORING}/prometheusrules/qvtd")
        self.assertEqual(rule["spec"], yaml.safe_load((harness.ROOT / "docker/prometheus/alerts.yaml").read_text()))
        self.assertEqual(rule["metadata"]["labels"]["release"], "prometheus")
        self.assertIn("qvt_ready 1", self.scrape(second))
        second.kill()

    def scrape(self, tracker):
        """Reads the metrics as the ServiceMonitor tells Prometheus to."""
        monitor = plane.ask("GET", f"{MONITORING}/servicemonitors/qvtd")["spec"]
        (endpoint,) = monitor["endpoints"]
        (service,) = [found for found in plane.ask("GET", f"{CORE}/services")["items"]
                      if endpoint["port"] in [port["name"] for port in found["spec"]["ports"]]]
        self.assertLessEqual(monitor["selector"]["matchLabels"].items(), service["metadata"]["labels"].items())
        self.assertIn((endpoint["port"], 7080), [(port["name"], port["targetPort"]) for port in service["spec"]["ports"]])
        self.assertEqual(endpoint["relabelings"], [{"action": "replace", "targetLabel": "job", "replacement": "qvt"}])
        authority, token = (self.secret(key["name"])[key["key"]]
                            for key in (endpoint["tlsConfig"]["ca"]["secret"], endpoint["authorization"]["credentials"]))
        Path(self.folder, "ca.crt").write_text(authority)
        return run("curl", "-fsS", "--noproxy", "*", "--cacert", f"{self.folder}/ca.crt", "--connect-to", f"::{tracker.http}",
                   "-H", "@-", f"{endpoint['scheme']}://{endpoint['tlsConfig']['serverName']}/metrics",
                   input=f"Authorization: Bearer {token}")

    def test_an_installed_chart_of_the_release_before_takes_the_usual_values(self):
        commit = (harness.ROOT / "tests/integration/before/last_release").read_text().strip()
        shell(f"git archive {commit} kubernetes/chart docker/prometheus docs/reference | tar -x -C {self.folder}")
        helm("install", "qvtd", f"{self.folder}/kubernetes/chart", values={})
        self.wait_for(1)
        plane.ask("POST", "/apis/scheduling.k8s.io/v1/priorityclasses", {"metadata": {"name": "high"}, "value": 1000})
        given = {"priorityClassName": "high",
                 "affinity": {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": "zone"}]}},
                 "topologySpreadConstraints": [{"topologyKey": "zone", "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}]}
        variable, volume = {"name": "TZ", "value": "UTC"}, {"name": "scratch", "emptyDir": {}}
        self.upgrade({**given, "image": {"pullPolicy": "Always"}, "serviceAccount": {"create": True},
                      "securityContext": {"readOnlyRootFilesystem": False}, "extraEnv": [variable],
                      "extraEnvFrom": [{"configMapRef": {"name": "more"}}], "extraVolumes": [volume],
                      "extraVolumeMounts": [{"name": "scratch", "mountPath": "/scratch"}]})
        headless, stable = (plane.ask("GET", f"{CORE}/services/{name}")["spec"] for name in ("qvtd", "qvtd-stable"))
        self.assertEqual((headless["clusterIP"], stable["selector"]), ("None", headless["selector"]))
        self.assertRegex(stable["clusterIP"], r"^10\.96\.")
        pod = self.wait_for(1, "scratch")[0]["spec"]
        (container,) = pod["containers"]
        self.assertEqual({field: pod[field] for field in given}, given)
        self.assertEqual((pod["serviceAccountName"], pod["securityContext"]["fsGroup"], pod["volumes"][-1]),
                         ("qvtd", 10070, volume))
        self.assertEqual((container["imagePullPolicy"], container["env"], container["envFrom"][0]["configMapRef"]["name"],
                          container["volumeMounts"][-1]["mountPath"]), ("Always", [variable], "more", "/scratch"))
        self.assertEqual(container["securityContext"],
                         {"allowPrivilegeEscalation": False, "readOnlyRootFilesystem": False, "capabilities": {"drop": ["ALL"]}})

    def test_without_secrets_everybody_gets_in(self):
        plane.ask("POST", f"{CORE}/persistentvolumeclaims", {
            "metadata": {"name": "mine"},
            "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}})
        helm("install", "qvtd", CHART, values={
            "insecure": True, "tls": {"secret": ""}, "auth": {"secret": ""}, "serviceMonitor": {"enabled": True},
            "sqlite": {"existingClaim": "mine"}, "nodeSelector": {"disk": "ssd"},
            "tolerations": [{"key": "tracker", "operator": "Exists"}]})
        (pod,) = self.wait_for(1, '"claimName": "mine"')
        self.assertIn("--insecure=true", pod["spec"]["containers"][0]["args"])
        self.assertEqual((pod["spec"]["nodeSelector"], pod["spec"]["tolerations"][0]["key"]), ({"disk": "ssd"}, "tracker"))
        self.assertEqual(self.start(pod).curl("GET", "/metrics").status, 200)


if __name__ == "__main__":
    harness.main()
