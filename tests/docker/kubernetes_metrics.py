"""The two metrics APIs that a HorizontalPodAutoscaler reads, for the pods of kubernetes_light.py.

The pods share a simulated load as the tracker's routes say. One server stands for cAdvisor, which a real Prometheus reads, for
prometheus-adapter, and for metrics-server.
"""

import json
import subprocess
import time
import urllib.parse
import urllib.request
from collections import Counter

from imports import harness
from kubernetes_light import PATIENCE_S, HttpsServer

GROUPS = ("metrics.k8s.io", "external.metrics.k8s.io")
IDLE_CORES = 0.005
WINDOW_S = 10  # in place of the manual's 2 minutes


class Metrics(HttpsServer):
    def __init__(self, kubelet, rule, load_cores):
        """rule: a rule of prometheus-adapter for an external metric."""
        super().__init__(kubelet.plane.folder, self.route)
        self.kubelet, self.rule, self.load_cores = kubelet, rule, load_cores
        self.cpu_seconds, self.counted_at = Counter(), time.time()
        self.answers = 0  # to the autoscaler
        certificate = kubelet.plane.folder / "api.crt"
        job = {"job_name": "cadvisor", "scrape_interval": "1s", "scheme": "https", "tls_config": {"ca_file": str(certificate)},
               "static_configs": [{"targets": [f"127.0.0.1:{self.server_port}"]}]}
        (kubelet.folder / "prometheus.yml").write_text(json.dumps({"scrape_configs": [job]}))
        self.address = f"127.0.0.1:{harness.free_port()}"
        self.prometheus = subprocess.Popen(["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=series",
                                            "--log.level=error", f"--web.listen-address={self.address}"], cwd=kubelet.folder)

    def register(self):
        ask = self.kubelet.plane.ask
        ask("POST", f"{self.kubelet.path}/services",
            {"metadata": {"name": "metrics"}, "spec": {"type": "ExternalName", "externalName": "127.0.0.1"}})
        service = {"namespace": self.kubelet.namespace, "name": "metrics", "port": self.server_port}
        for group in GROUPS:
            ask("POST", "/apis/apiregistration.k8s.io/v1/apiservices",
                {"metadata": {"name": f"v1beta1.{group}"},
                 "spec": {"group": group, "version": "v1beta1", "service": service, "insecureSkipTLSVerify": True,
                          "groupPriorityMinimum": 100, "versionPriority": 100}})

    def close(self):
        for group in GROUPS:
            self.kubelet.plane.ask("DELETE", f"/apis/apiregistration.k8s.io/v1/apiservices/v1beta1.{group}", allowed=(200, 404))
        self.prometheus.kill()
        self.prometheus.wait()
        super().close()

    def route(self, path):
        url = urllib.parse.urlsplit(path)
        match url.path.split("/")[1:]:
            case ["metrics"]:
                return self.count_cpu_seconds()
            case ["apis", group, version]:
                return {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": f"{group}/{version}",
                        "resources": [{"name": "pods", "kind": "PodMetrics", "namespaced": True, "verbs": ["get"]}]}
            case ["apis", "metrics.k8s.io", _, "namespaces", _, "pods"]:
                return self.pod_metrics()
            case ["apis", _, _, "namespaces", namespace, name] if name == self.rule["name"]["as"]:
                return self.external_metric(namespace, dict(urllib.parse.parse_qsl(url.query))["labelSelector"])

    def cores(self):
        slots = self.kubelet.slots()
        return {pod: IDLE_CORES + self.load_cores * slots[pod.name] / slots.total() for pod in list(self.kubelet.pods.values())}

    def count_cpu_seconds(self):
        """As in cAdvisor, the samples have times, and each pod also has a series without a container."""
        before, self.counted_at, page = self.counted_at, time.time(), ""
        for pod, cores in self.cores().items():
            self.cpu_seconds[pod] += cores * (self.counted_at - before)
            for name, image in ((pod.container["name"], pod.container["image"]), ("", "")):
                page += (f'container_cpu_usage_seconds_total{{namespace="{self.kubelet.namespace}",pod="{pod.name}",'
                         f'container="{name}",image="{image}"}} {self.cpu_seconds[pod]} {int(self.counted_at * 1000)}\n')
        return page

    def query(self, text):
        parameters = urllib.parse.urlencode({"query": text.replace("[2m]", f"[{WINDOW_S}s]")})
        with urllib.request.urlopen(f"http://{self.address}/api/v1/query?{parameters}", timeout=PATIENCE_S) as answer:
            return [float(series["value"][1]) for series in json.load(answer)["data"]["result"]]

    def external_metric(self, namespace, selector):
        label, value = selector.split("=")
        text = self.rule["metricsQuery"].replace("<<.Series>>", self.rule["seriesQuery"])
        found = self.query(text.replace("<<.LabelMatchers>>", f'namespace="{namespace}",{label}="{value}"'))
        return self.metric_list(GROUPS[1], "ExternalMetricValueList", [{"value": f"{cores:.3f}"} for cores in found])

    def pod_metrics(self):
        return self.metric_list(GROUPS[0], "PodMetricsList", [
            {"metadata": pod.manifest["metadata"], "window": "1s",
             "containers": [{"name": pod.container["name"], "usage": {"cpu": f"{cores:.3f}"}}]}
            for pod, cores in self.cores().items()])

    def metric_list(self, group, kind, items):
        self.answers += 1
        now = time.strftime("%FT%TZ", time.gmtime())
        return {"apiVersion": f"{group}/v1beta1", "kind": kind, "items": [{**item, "timestamp": now} for item in items]}
