"""A real control plane of Kubernetes on loopback, and a kubelet that is light enough for many pods.

A pod's container is a registration at the tracker. Its version is the tag of the image. The probe and the hook are
those of the pod's manifest, and run as local processes.
"""

import http.client
import itertools
import json
import os
import signal
import ssl
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path

from control_plane import PROGRAMS, make_certificate

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))

import harness  # noqa: E402

PATIENCE_S = 300
TYPE = "OrderActor"


class ControlPlane:
    def __init__(self, folder, *more_controllers):
        self.folder, self.port = Path(folder), harness.free_port()
        self.environment = {"PATH": f"{PROGRAMS}/bin:{harness.BIN_DIR}:{os.environ['PATH']}", "HOME": folder,
                            "TMPDIR": folder, "KUBECONFIG": f"{folder}/config"}
        make_certificate(folder)
        self.tls = ssl.create_default_context(cafile=self.folder / "api.crt")
        self.tls.load_cert_chain(self.folder / "api.crt", self.folder / "api.key")
        ports = map(str, (self.port, harness.free_port(), harness.free_port()))
        with open(self.folder / "log", "w") as log:
            script = Path(__file__).with_name("control_plane.sh")
            self.process = subprocess.Popen(["bash", script, folder, "127.0.0.1", *ports, ",".join(more_controllers)],
                                            env=self.environment, stdout=log, stderr=log, start_new_session=True)

    def wait(self):
        try:
            harness.until((self.folder / "ready").exists, PATIENCE_S, "the start of the API server")
        except AssertionError:
            print((self.folder / "log").read_text()[-5000:])
            raise

    def close(self):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def ask(self, method, path, body=None, allowed=(200, 201)):
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=PATIENCE_S, context=self.tls)
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        try:
            connection.request(method, path, body and json.dumps(body), {"Content-Type": kind})
            response = connection.getresponse()
            answer = json.load(response)
        finally:
            connection.close()
        assert response.status in allowed, answer
        return answer


class Pod:
    def __init__(self, kubelet, manifest, node):
        self.kubelet, self.node, self.name = kubelet, node, manifest["metadata"]["name"]
        self.path = f"{kubelet.path}/pods/{self.name}"
        (self.container,) = manifest["spec"]["containers"]
        self.version = self.container["image"].split(":")[1]
        self.is_ready = None
        self.probed_at = None
        self.uid = manifest["metadata"]["uid"]
        self.shm = kubelet.folder / self.uid  # stands for the pod's /dev/shm

    def bind(self):
        """False: a controller has deleted the pod meanwhile."""
        ask = self.kubelet.plane.ask
        ask("POST", "/api/v1/nodes", {"metadata": {"name": self.node}})
        binding = {"metadata": {"name": self.name, "uid": self.uid}, "target": {"name": self.node}}
        return ask("POST", f"{self.path}/binding", binding, allowed=(201, 404, 409))["code"] == 201

    def start(self, address):
        """Nobody connects to the address."""
        self.shm.mkdir()
        self.kubelet.plane.ask("PATCH", f"{self.path}/status", {"status": {"phase": "Running", "podIP": address}})
        self.kubelet.qvtctl("silo", "register", self.name, "--address", address, "--port=1", f"--type={TYPE}={self.version}")

    def execute(self, action, timeout_s):
        """Nobody calls these silos, so the hook need not wait for callers."""
        words = [word.replace("/dev/shm", str(self.shm)).replace("sleep 10", "true") for word in action["exec"]["command"]]
        try:
            return subprocess.run(words, env={**self.kubelet.environment, "HOSTNAME": self.name}, capture_output=True,
                                  timeout=timeout_s).returncode == 0
        except subprocess.TimeoutExpired:
            return False

    def probe(self):
        """One failure is enough here. A real kubelet waits for three."""
        probe = self.container["readinessProbe"]
        is_ready = self.execute(probe, probe["timeoutSeconds"])
        self.probed_at = time.monotonic()
        if is_ready != self.is_ready:
            condition = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": time.strftime("%FT%TZ", time.gmtime())}
            self.kubelet.plane.ask("PATCH", f"{self.path}/status", {"status": {"conditions": [condition]}})
            self.is_ready = is_ready

    def is_due(self):
        """Pods that are not ready are asked all the time, so that Kubernetes goes as fast as the tracker lets it."""
        return not self.is_ready or time.monotonic() > self.probed_at + self.container["readinessProbe"]["periodSeconds"]

    def stop(self):
        assert self.execute(self.container["lifecycle"]["preStop"], PATIENCE_S)
        self.kubelet.qvtctl("silo", "unregister", self.name)
        self.kubelet.plane.ask("DELETE", f"{self.path}?gracePeriodSeconds=0")

    def evict(self):
        """Whether the disruption budget allowed it."""
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": self.name}}
        return self.kubelet.plane.ask("POST", f"{self.path}/eviction", eviction, allowed=(201, 429))["code"] == 201


class Kubelet:
    """Runs the pods of one new namespace. Each pod gets a node of its own."""

    numbers = itertools.count(1)

    def __init__(self, plane, folder, tracker):
        self.plane, self.folder = plane, Path(folder)
        self.namespace = f"shop-{next(self.numbers)}"
        self.path = f"/api/v1/namespaces/{self.namespace}"
        self.environment = {**plane.environment, "QVT_ENDPOINTS": tracker}
        self.pods = {}  # by uid
        plane.ask("POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace}})
        self.shell(f"kubectl config set-context test --namespace={self.namespace}")

    def qvtctl(self, *words):
        done = subprocess.run(["qvtctl", *words, "--timeout=60s", "--output=json"], env=self.environment, capture_output=True)
        assert done.returncode == 0, done
        return json.loads(done.stdout)

    def run(self, commands):
        """No pod starts, ends or is probed while these commands run."""
        subprocess.run(["bash", "-ec", commands], env=self.environment, check=True, stdout=subprocess.DEVNULL)

    def shell(self, commands, succeeds=True):
        """Runs the pods until the commands have ended, and returns what these printed."""
        log = self.folder / "shell.log"
        with open(log, "w") as out:
            with subprocess.Popen(["bash", "-ec", commands], env=self.environment, stdout=out, stderr=out,
                                  start_new_session=True) as process:
                try:
                    self.until(lambda: process.poll() is not None, commands)
                finally:
                    if process.poll() is None:
                        os.killpg(process.pid, signal.SIGKILL)
        assert (process.returncode == 0) == succeeds, f"{commands}\n{log.read_text()}"
        return log.read_text()

    def start_pod(self, manifest):
        number = next(self.numbers)
        pod = Pod(self, manifest, f"node-{number}")
        if pod.bind():
            self.pods[pod.uid] = pod
            pod.start(f"10.1.{number // 250}.{number % 250 + 1}")

    def sync(self):
        for manifest in self.plane.ask("GET", f"{self.path}/pods")["items"]:
            uid = manifest["metadata"]["uid"]
            if "deletionTimestamp" in manifest["metadata"]:
                if uid in self.pods:
                    self.pods.pop(uid).stop()
            elif uid not in self.pods:
                self.start_pod(manifest)
            elif self.pods[uid].is_due():
                self.pods[uid].probe()

    def until(self, condition, what):
        try:
            return harness.until(lambda: self.sync() or condition(), PATIENCE_S, what)
        except AssertionError as error:
            raise AssertionError(f"{error}; the pods are {self.count()}") from error

    def probe_all(self):
        for pod in self.pods.values():
            pod.probe()

    def count(self):
        """How many pods there are, by version and readiness."""
        return Counter((pod.version, pod.is_ready) for pod in self.pods.values())

    def find(self, version, is_ready):
        return [pod for pod in self.pods.values() if (pod.version, pod.is_ready) == (version, is_ready)]
