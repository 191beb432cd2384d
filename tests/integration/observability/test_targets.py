#!/usr/bin/python3
"""/prometheus/targets, and a real Prometheus with the configuration of docs/tasks/monitor.md."""

import json
import subprocess
import urllib.request
from pathlib import Path

from imports import harness
import manual

PATH = "/prometheus/targets"
USUAL = {"__meta_qvt_health": "healthy", "__meta_qvt_scheduling": "SCHEDULABLE"}


class Targets(harness.TestCase):
    def register(self, server, silo_id, address, versions, cluster="default", port=8000, **more):
        types = {name: {"version": version} for name, version in versions.items()}
        silo = {"siloId": silo_id, "address": address, "port": port, "actorTypeVersions": types, **more}
        answer = server.curl("POST", f"/v1/clusters/{cluster}/silos", {"silo": silo})
        self.assertEqual(200, answer.status, answer)

    def test_each_living_silo_is_a_target_whatever_the_pages_of_the_list_are(self):
        def targets(query=""):
            return {group["targets"][0]: group["labels"] for group in server.curl("GET", PATH + query).json}

        server = self.serve("--max-page-size=2")
        self.assertEqual({}, targets())
        self.register(server, 'a "1"', "10.0.0.1", {"Order": "v1.0", "Cart": "v1.0"}, zoneId="z", labels={"my.team": "ü"})
        self.register(server, "b", "fd00::2", {"Order": "1.0.0", "Cart 2": "2.0.0"}, status="SILO_STATUS_JOINING")
        for silo_id, address in (("crashed", "c.test"), ("c", "c.test"), ("dead", "d.test")):
            self.register(server, silo_id, address, {})
        self.register(server, "other", "e.test", {}, cluster="other")
        server.curl("DELETE", "/v1/silos/dead")
        team = {"__meta_qvt_label_my_team": "ü", "__meta_qvt_labelpresent_my_team": "true"}
        self.assertEqual({"10.0.0.1:8000": {"silo": 'a "1"', "zone": "z", "version": "v1.0", **USUAL, **team},
                          "[fd00::2]:8000": {"silo": "b", **USUAL},
                          "c.test:8000": {"silo": "c", **USUAL}}, targets())
        self.assertEqual({"[fd00::2]:9100": {"silo": "b", "version": "2.0.0", **USUAL}}, targets("?actorType=Cart%202&port=9100"))
        self.assertEqual(["e.test:8000"], list(targets("?cluster=other")))
        for query in ("port=0", "port=65536", "port=x", "cluster=a%20b", "zone=z", "cluster=%00"):
            self.assertEqual(400, server.curl("GET", f"{PATH}?{query}").status, query)

    def test_meta_labels_name_the_service_and_the_build(self):
        server = self.serve()
        self.register(server, "named", "a.test", {"Order": "1.0.0"}, service="orders", buildId='7f3 "ü"')
        self.register(server, "by-version", "b.test", {"Cart": "2.1.0"}, service="carts")
        self.register(server, "no-service", "c.test", {"Pay": "3.0.0"})

        self.assertCountEqual([
            {"silo": "named", "version": "1.0.0", "__meta_qvt_service": "orders", "__meta_qvt_build": '7f3 "ü"', **USUAL},
            {"silo": "by-version", "version": "2.1.0", "__meta_qvt_service": "carts", "__meta_qvt_build": "2.1.0", **USUAL},
            {"silo": "no-service", "version": "3.0.0", **USUAL},
        ], [group["labels"] for group in server.curl("GET", PATH).json])

    def test_socket_paths_are_left_out(self):
        server = self.serve()
        paths = ("/run/a.sock", "./a", "../a", "run/a.sock", "@a", "unix:a", "unix-abstract:a")
        for number, address in enumerate((*paths, "a.sock")):
            self.register(server, f"s{number}", address, {})

        self.assertEqual([["a.sock:8000"]], [group["targets"] for group in server.curl("GET", PATH).json])
        self.assertEqual([["a.sock:9100"]], [group["targets"] for group in server.curl("GET", f"{PATH}?port=9100").json])

    def test_each_label_is_present_once_whatever_the_order_of_the_labels(self):
        server = self.serve()
        labels = [("a-b", "dash"), ("aZ", "between"), ("a.b", "dot"), ("a_b", ""), ("gpu", ""), ("x.y", ""), ("x/y", "")]
        self.register(server, "forward", "a.test", {}, labels=dict(labels))
        self.register(server, "backward", "b.test", {}, labels=dict(reversed(labels)))

        expected = [("__meta_qvt_label_a_b", "dot"), ("__meta_qvt_label_aZ", "between"),
                    *((f"__meta_qvt_labelpresent_{name}", "true") for name in ("a_b", "aZ", "gpu", "x_y"))]
        forward, backward = json.loads(server.curl("GET", PATH).body, object_pairs_hook=list)
        for group in (forward, backward):
            self.assertCountEqual(expected, [pair for pair in dict(group)["labels"] if pair[0].startswith("__meta_qvt_label")])

    def test_meta_labels_give_the_health_and_the_scheduling(self):
        def states():
            labels = [group["labels"] for group in server.curl("GET", PATH).json]
            return {each["silo"]: (each["__meta_qvt_health"], each["__meta_qvt_scheduling"]) for each in labels}

        server = self.serve()
        self.register(server, "staged", "a.test", {}, scheduling="SCHEDULING_STAGED")
        self.register(server, "ill", "b.test", {}, scheduling="SCHEDULING_CORDONED")
        server.curl("POST", "/v1/silos/ill/heartbeat", {"health": {"cpuPercent": 100, "memoryPercent": 100}})
        self.register(server, "silent", "c.test", {}, leaseTtl="2s", labels={"qvt/agent": "a"})  # stays suspect for an hour

        expected = {"staged": ("healthy", "STAGED"), "ill": ("unhealthy", "CORDONED"), "silent": ("suspect", "SCHEDULABLE")}
        harness.until(lambda: states() == expected, what=f"the states {expected}")

    def test_prometheus_scrapes_the_silos_that_the_rules_of_the_manual_keep(self):
        def scraped():
            self.assertIsNone(prometheus.poll())
            try:
                with urllib.request.urlopen(f"http://{address}/api/v1/query?query=up==1") as answer:
                    return json.load(answer)["data"]["result"]
            except OSError:
                return None

        server = self.serve()
        # The tracker's own /metrics plays those of the silo.
        self.register(server, "orders-1", "127.0.0.1", {"Order": "2.1.0"}, zoneId="z", service="orders", buildId="7f3a9c1",
                      labels={"metrics-port": server.http.split(":")[1], "a.b": "1", "a-b": "2"})
        self.register(server, "draining", "127.0.0.1", {"Order": "2.1.0"}, port=harness.free_port())
        harness.qvtctl("silo", "drain", "draining", server=server, check=True)

        page = manual.read("tasks/monitor.md")
        config = manual.block(page, "yaml", "http_sd_configs") + manual.block(page, "yaml", "metrics_port")
        Path(self.folder, "prometheus.yml").write_text(
            "global: {scrape_interval: 250ms}\n" + config.replace("qvtd:7080", server.http))
        address = f"127.0.0.1:{harness.free_port()}"
        prometheus = subprocess.Popen(["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=series",
                                       "--log.level=warn", f"--web.listen-address={address}"], cwd=self.folder)
        self.addCleanup(prometheus.wait)
        self.addCleanup(prometheus.kill)
        self.assertEqual([{"__name__": "up", "job": "silos", "instance": server.http, "silo": "orders-1", "zone": "z",
                           "version": "2.1.0", "service": "orders", "build": "7f3a9c1"}],
                         [series["metric"] for series in harness.until(scraped)])
        with urllib.request.urlopen(f"http://{address}/api/v1/targets") as answer:
            dropped = json.load(answer)["data"]["droppedTargets"]
        self.assertEqual(["draining"], [target["discoveredLabels"]["silo"] for target in dropped])


if __name__ == "__main__":
    harness.main()
