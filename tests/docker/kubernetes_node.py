"""A real control plane of Kubernetes, whose pods run in Docker on a network without a way out.

Node.sync() does the work of the kubelet: volumes, variables, probes, preStop and the time of grace. Docker's names
stand in for services. Nothing enforces network policies.
"""

import base64
import http.client
import json
import os
import re
import ssl
import time
from pathlib import Path

import imports  # noqa: F401
from control_plane import PROGRAMS, make_certificate, pod_variables
from harness import until
from project import BASE, PATIENCE_S, ROOT, TAG, docker, inspect

NAME = f"qvt-test-{os.getpid()}"
NETWORK = "172.16.80"  # Docker gives 172.17 to 172.31 to the networks of other tests
IN_NETWORK = (f"--network={NAME}", "--dns=127.0.0.1")  # Docker asks nobody else for names that it does not know


class Pod:
    """The one container of a pod."""

    def __init__(self, node, manifest):
        self.node, self.manifest, self.spec = node, manifest, manifest["spec"]
        self.name, self.namespace = manifest["metadata"]["name"], manifest["metadata"]["namespace"]
        self.labels = manifest["metadata"]["labels"]
        (self.container,) = self.spec["containers"]
        self.address = f"{NETWORK}.{10 + len(node.pods)}"
        self.id = f"{NAME}-{len(node.pods)}-{self.name}"
        self.state = "starting"

    def files_of(self, volume):
        if "secret" in volume:
            data = self.node.objects["Secret", self.namespace, volume["secret"]["secretName"]]["data"]
            return {name: base64.b64decode(text).decode() for name, text in data.items()}
        if "configMap" in volume:
            return self.node.objects["ConfigMap", self.namespace, volume["configMap"]["name"]]["data"]
        if "projected" in volume:
            token = self.kubectl("create", "token", self.spec["serviceAccountName"])
            return {"token": token, "namespace": self.namespace, "ca.crt": (self.node.folder / "api.crt").read_text()}
        return {}

    def write_volumes(self):
        for volume in self.spec["volumes"]:
            folder = self.node.folder / self.id / volume["name"]
            folder.mkdir(parents=True, exist_ok=True)
            folder.chmod(0o755)
            for name, text in self.files_of(volume).items():
                (folder / "next").write_text(text)
                (folder / "next").chmod(0o644)
                (folder / "next").replace(folder / name)

    def variables(self):
        found = pod_variables(self.manifest, self.address, lambda name: self.files_of({"configMap": {"name": name}}))
        return {"KUBERNETES_SERVICE_PORT": "6443", **found}

    def mounts(self):
        claims = {volume["name"]: volume.get("persistentVolumeClaim") for volume in self.spec["volumes"]}
        for mount in self.container["volumeMounts"]:
            name, path = mount["name"], mount["mountPath"]
            if claims[name]:
                volume = f"--volume={NAME}-{claims[name]['claimName']}:{path}:nocopy"
                group = self.spec["securityContext"]["fsGroup"]
                docker("run", "--rm", "--network=none", volume, BASE, "install", "-d", "-m", "2770", "-g", group, path)
                yield volume
            else:
                yield f"--volume={self.node.folder / self.id / name}:{path}:ro"

    def aliases(self):
        for (kind, namespace, name), service in self.node.objects.items():
            if (kind, namespace) == ("Service", self.namespace):
                if service["spec"]["selector"].items() <= self.labels.items():
                    yield from (f"--network-alias={alias}" for alias in (name, f"{name}.{namespace}.svc"))

    def start(self):
        binding = {"apiVersion": "v1", "kind": "Binding", "metadata": {"name": self.name}, "target": {"name": "docker"}}
        self.post("binding", binding)
        self.write_volumes()
        variables, user, rights = self.variables(), self.spec["securityContext"], self.container["securityContext"]
        words = [re.sub(r"\$\((\w+)\)", lambda match: variables[match[1]], word)
                 for word in self.container.get("command", []) + self.container.get("args", [])]
        entry = [f"--entrypoint={words.pop(0)}"] if "command" in self.container else []
        docker("run", "--detach", "--no-healthcheck", f"--name={self.id}", *IN_NETWORK, f"--ip={self.address}",
               f"--hostname={self.name}",
               f"--user={user['runAsUser']}:{user['runAsGroup']}", f"--read-only={rights['readOnlyRootFilesystem']}",
               f"--cap-drop={rights['capabilities']['drop'][0]}", "--security-opt=no-new-privileges",
               f"--memory={self.container['resources']['limits']['memory']}B", *self.mounts(), *self.aliases(),
               *(f"--env={name}={value}" for name, value in variables.items()), *entry,
               f"{self.container['image'].split(':')[0]}:{TAG}", *words)

    def passes(self, kind):
        probe = self.container.get(kind)
        if probe is None:
            return True
        if "exec" in probe:
            return docker("exec", self.id, *probe["exec"]["command"], check=False).returncode == 0
        get = probe["httpGet"]
        assert get["scheme"] == "HTTPS"
        port = next(port["containerPort"] for port in self.container["ports"] if port["name"] == get["port"])
        context = ssl._create_unverified_context()  # the kubelet does not verify the certificate either
        connection = http.client.HTTPSConnection(self.address, port, timeout=30, context=context)
        try:
            connection.request("GET", get["path"])
            return connection.getresponse().status == 200
        except OSError:
            return False
        finally:
            connection.close()

    def report_ready(self):
        ready = {"type": "Ready", "status": "True", "lastTransitionTime": time.strftime("%FT%TZ", time.gmtime())}
        patch = json.dumps({"status": {"phase": "Running", "conditions": [ready]}})
        self.kubectl("patch", "pod", self.name, "--subresource=status", "--patch", patch)
        self.state = "ready"

    def stop(self):
        """Fails unless the hook and the container end by themselves, with 0."""
        grace_s, began = self.spec["terminationGracePeriodSeconds"], time.monotonic()
        if "lifecycle" in self.container:
            docker("exec", self.id, *self.container["lifecycle"]["preStop"]["exec"]["command"], timeout=grace_s)
        self.log_before_signal = self.log()
        docker("stop", "-t", int(grace_s - (time.monotonic() - began)), self.id)
        assert inspect(self.id)["State"]["ExitCode"] == 0, self.log()
        self.kubectl("delete", "pod", self.name, "--force", "--grace-period=0", "--wait=false")
        self.state = "ended"

    def evict(self):
        self.post("eviction", {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": self.name}})

    def post(self, what, body):
        path = f"/api/v1/namespaces/{self.namespace}/pods/{self.name}/{what}"
        self.kubectl("create", "--raw", path, "-f", "-", text=json.dumps(body))

    def kubectl(self, *words, **more):
        return self.node.kubectl("--namespace", self.namespace, *words, **more)

    def log(self):
        done = docker("logs", self.id, check=False)
        return done.stdout + done.stderr


class Node:
    def __init__(self, folder):
        self.folder = Path(folder)
        self.objects = {}  # by kind, namespace and name
        self.pods = {}  # by uid

    def start(self):
        make_certificate(self.folder)
        docker("network", "create", "--internal", f"--subnet={NETWORK}.0/24", NAME)
        docker("run", "--detach", f"--name={NAME}-control", *IN_NETWORK, "--env=KUBECONFIG=/tmp/config",
               "--network-alias=kubernetes.default.svc", f"--volume={PROGRAMS.resolve()}:/usr/local:ro",
               f"--volume={self.folder}:/control", f"--volume={ROOT}:/source:ro", "--workdir=/source",
               BASE, "bash", "tests/docker/control_plane.sh", "/control", "0.0.0.0", 6443, 2379, 2380)
        until(lambda: (self.folder / "ready").exists(), PATIENCE_S, "the API server")

    def close(self):
        docker("rm", "--force", "--volumes", f"{NAME}-control", *(pod.id for pod in self.pods.values()), check=False)
        docker("network", "rm", NAME, check=False)
        for volume in docker("volume", "ls", "--quiet", f"--filter=name={NAME}-").stdout.split():
            docker("volume", "rm", volume)

    def kubectl(self, *words, text=""):
        return docker("exec", "--interactive", f"{NAME}-control", "kubectl", *words, input=text).stdout

    def sync(self):
        items = json.loads(self.kubectl("get", "pods,secrets,configmaps,services,pdb", "-A", "-o", "json"))["items"]
        self.objects = {(item["kind"], item["metadata"]["namespace"], item["metadata"]["name"]): item for item in items}
        for manifest in (item for item in items if item["kind"] == "Pod"):
            uid = manifest["metadata"]["uid"]
            if uid not in self.pods:
                self.pods[uid] = Pod(self, manifest)
                self.pods[uid].start()
            elif "deletionTimestamp" in manifest["metadata"]:
                self.pods[uid].stop()
            elif self.pods[uid].state == "starting" and self.pods[uid].passes("readinessProbe"):
                self.pods[uid].report_ready()

    def sync_until(self, condition, what):
        return until(lambda: self.sync() or condition(), PATIENCE_S, what)

    def ready(self, app):
        return [pod for pod in self.pods.values() if pod.state == "ready" and pod.labels["app"] == app]
