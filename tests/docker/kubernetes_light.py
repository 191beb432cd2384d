"""A real control plane of Kubernetes on loopback, and a kubelet that is light enough for many pods.

A pod's container is a registration at the tracker, with the service and the build of the pod's variables. Its version never
changes. It reports calls for the slots that the routes give it. The probe is that of the pod's manifest, and runs as a local
process.
"""

import contextlib
import http.client
import http.server
import itertools
import json
import os
import signal
import ssl
import subprocess
import threading
import time
import urllib.request
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from imports import harness
from control_plane import PROGRAMS, make_certificate, pod_variables

PATIENCE_S = 300
TYPE, VERSION = "OrderActor", "1.0.0"
BROKEN = "broken"  # all calls of a pod fail if this is the tag of its image, or the value of one of its variables
REPORT_S = HELD_PROBE_S = 0.5


def run_at_once(function, items):
    with ThreadPoolExecutor(max(len(items), 1)) as threads:
        list(threads.map(function, items))


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = self.server.answer(self.path)
        if body is None:
            return self.send_error(404)
        kind, text = ("text/plain", body) if isinstance(body, str) else ("application/json", json.dumps(body))
        self.send_response(200)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", len(text))
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass


class HttpsServer(http.server.ThreadingHTTPServer):
    """Has the certificate of the control plane's folder. answer(path) returns a text, a dictionary for JSON, or None."""

    def __init__(self, folder, answer):
        super().__init__(("127.0.0.1", 0), Handler)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(folder / "api.crt", folder / "api.key")
        self.socket, self.answer = tls.wrap_socket(self.socket, server_side=True), answer
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()


class ControlPlane:
    def __init__(self, folder, *more_controllers):
        self.folder, self.port = Path(folder), harness.free_port()
        self.environment = {"PATH": f"{PROGRAMS}/bin:{harness.BIN_DIR}:{os.environ['PATH']}", "HOME": folder,
                            "TMPDIR": folder, "KUBECONFIG": f"{folder}/config"}
        make_certificate(folder)
        self.tls = ssl.create_default_context(cafile=self.folder / "api.crt")
        self.tls.load_cert_chain(self.folder / "api.crt", self.folder / "api.key")
        self.logs = HttpsServer(self.folder, lambda path: f"the kubelet was asked for {path}\n")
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
        self.logs.close()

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
        self.kubelet, self.node, self.manifest, self.name = kubelet, node, manifest, manifest["metadata"]["name"]
        self.path = f"{kubelet.path}/pods/{self.name}"
        (self.container,) = manifest["spec"]["containers"]
        self.tag = self.container["image"].split(":")[1]
        self.is_ready = None
        self.probed_at = None
        self.uid = manifest["metadata"]["uid"]
        self.shm = kubelet.folder / self.uid  # stands for the pod's /dev/shm

    def bind(self):
        """False: a controller has deleted the pod meanwhile."""
        ask = self.kubelet.plane.ask
        status = {"addresses": [{"type": "InternalIP", "address": "127.0.0.1"}],
                  "daemonEndpoints": {"kubeletEndpoint": {"Port": self.kubelet.plane.logs.server_port}}}
        ask("POST", "/api/v1/nodes", {"metadata": {"name": self.node}, "status": status})
        binding = {"metadata": {"name": self.name, "uid": self.uid}, "target": {"name": self.node}}
        return ask("POST", f"{self.path}/binding", binding, allowed=(201, 404, 409))["code"] == 201

    def start(self, address):
        """Nobody connects to the address."""
        self.shm.mkdir()
        status = {"phase": "Running", "podIP": address, "startTime": time.strftime("%FT%TZ", time.gmtime())}
        self.kubelet.plane.ask("PATCH", f"{self.path}/status", {"status": status})
        self.variables = pod_variables(self.manifest, address, self.kubelet.read_config_map)
        self.is_broken = BROKEN in (self.tag, *self.variables.values())
        names = [f"{flag}={self.variables[name]}" for flag, name in (("--service", "QVT_SERVICE"), ("--build", "QVT_BUILD"))
                 if name in self.variables]
        self.kubelet.qvtctl("silo", "register", self.name, "--address", address, "--port=1", f"--type={TYPE}={VERSION}", *names)

    def report(self, calls):
        count = {"actorType": TYPE, "version": VERSION, "failed" if self.is_broken else "ok": calls, "latencyBuckets": [calls]}
        self.kubelet.ask_tracker(f"silos/{self.name}/heartbeat", {"calls": [count]})

    def execute(self, action, timeout_s):
        """All pods have one host name here, so the command gets the pod's name."""
        words = [word.replace("/dev/shm", str(self.shm)).removeprefix("/qvt/") for word in action["exec"]["command"]]
        try:
            return subprocess.run([*words, self.name], env=self.kubelet.environment, capture_output=True,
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
        """Pods that are not ready are asked more often, so that Kubernetes goes about as fast as the tracker lets it."""
        period_s = self.container["readinessProbe"]["periodSeconds"] if self.is_ready else HELD_PROBE_S
        return self.probed_at is None or time.monotonic() > self.probed_at + period_s

    def stop(self):
        self.kubelet.qvtctl("silo", "drain", self.name)
        self.kubelet.qvtctl("silo", "unregister", self.name)
        self.kubelet.plane.ask("DELETE", f"{self.path}?gracePeriodSeconds=0")

    def evict(self):
        """Whether the disruption budget allowed it."""
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": self.name}}
        return self.kubelet.plane.ask("POST", f"{self.path}/eviction", eviction, allowed=(201, 429))["code"] == 201


class Job(subprocess.Popen):
    """Shell commands that run in the folder of their log."""

    def __init__(self, commands, environment, log):
        self.log = log
        with open(log, "w") as out:
            super().__init__(["bash", "-ec", commands], env=environment, cwd=log.parent, stdout=out, stderr=out,
                             start_new_session=True)


class Kubelet:
    """Runs the pods of one new namespace. Each pod gets a node of its own."""

    numbers = itertools.count(1)

    def __init__(self, plane, folder, tracker):
        self.plane, self.folder, self.tracker = plane, Path(folder), tracker
        self.namespace = f"shop-{next(self.numbers)}"
        self.path = f"/api/v1/namespaces/{self.namespace}"
        self.environment = {**plane.environment, "QVT_ENDPOINTS": tracker.grpc}
        self.pods = {}  # by uid
        self.starts_pods = True  # False: new pods stay pending
        self.reported_at = 0
        plane.ask("POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace}})
        self.shell(f"kubectl config set-context test --namespace={self.namespace}")

    def qvtctl(self, *words):
        done = harness.qvtctl(*words, "--timeout=60s", "--output=json", check=True, timeout_s=None, env=self.environment)
        return json.loads(done.stdout)

    def ask_tracker(self, path, body=None):
        request = urllib.request.Request(self.tracker.url(f"/v1/{path}"), body and json.dumps(body).encode(),
                                         {"Content-Type": "application/json"})
        with urllib.request.urlopen(request, timeout=PATIENCE_S) as answer:
            return json.load(answer)

    def read_config_map(self, name):
        return self.plane.ask("GET", f"{self.path}/configmaps/{name}")["data"]

    @contextlib.contextmanager
    def job(self, commands, code=0):
        """Runs the commands beside the block. After the block, it runs the pods until the commands have ended with this code."""
        job = Job(commands, self.environment, self.folder / f"job-{next(self.numbers)}.log")
        try:
            yield job
            self.sync_until(lambda: job.poll() is not None, commands)
            assert job.returncode == code, f"the job ended with {job.returncode}"
        except AssertionError as error:
            raise AssertionError(f"{error}\n--- {commands}\n{job.log.read_text()}") from error
        finally:
            if job.poll() is None:
                os.killpg(job.pid, signal.SIGKILL)
            job.wait()

    def shell(self, commands, code=0):
        """Runs the pods until the commands have ended, and returns what these printed."""
        with self.job(commands, code) as job:
            pass
        return job.log.read_text()

    def start_pod(self, manifest):
        number = next(self.numbers)
        pod = Pod(self, manifest, f"node-{number}")
        if pod.bind():
            self.pods[pod.uid] = pod
            pod.start(f"10.1.{number // 250}.{number % 250 + 1}")

    def slots(self):
        """How many slots the routes give to each pod, by its name."""
        routes = self.ask_tracker(f"actor-types/{TYPE}/routes")
        return Counter(routes["silos"][slot["silos"][0]]["siloId"] for slot in routes["slots"] if slot.get("silos"))

    def report_calls(self):
        slots = self.slots()
        for pod in self.pods.values():
            pod.report(10 * slots[pod.name])
        self.reported_at = time.monotonic()

    def sync_pod(self, manifest):
        uid = manifest["metadata"]["uid"]
        if "deletionTimestamp" in manifest["metadata"]:
            if uid in self.pods:
                self.pods.pop(uid).stop()
        elif uid not in self.pods:
            if self.starts_pods:
                self.start_pod(manifest)
        elif self.pods[uid].is_due():
            self.pods[uid].probe()

    def sync(self):
        run_at_once(self.sync_pod, self.plane.ask("GET", f"{self.path}/pods")["items"])
        if self.pods and time.monotonic() > self.reported_at + REPORT_S:
            self.report_calls()

    def sync_until(self, condition, what):
        try:
            return harness.until(lambda: self.sync() or condition(), PATIENCE_S, what)
        except AssertionError as error:
            raise AssertionError(f"{error}; the pods are {self.count()}") from error

    def probe_all(self):
        run_at_once(Pod.probe, self.pods.values())

    def count(self):
        """How many pods there are, by the tag of the image and readiness."""
        return Counter((pod.tag, pod.is_ready) for pod in self.pods.values())

    def find(self, tag, is_ready):
        return [pod for pod in self.pods.values() if (pod.tag, pod.is_ready) == (tag, is_ready)]
