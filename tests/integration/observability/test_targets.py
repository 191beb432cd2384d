#!/usr/bin/python3
"""/prometheus/targets, and a real Prometheus with the configuration of docs/reference/monitoring.md."""

import json
import re
import subprocess
import urllib.request
from pathlib import Path

from imports import harness

PATH = "/prometheus/targets"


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
        self.assertEqual({"10.0.0.1:8000": {"silo": 'a "1"', "zone": "z", "version": "v1.0", "__meta_qvt_label_my_team": "ü"},
                          "[fd00::2]:8000": {"silo": "b"},
                          "c.test:8000": {"silo": "c"}}, targets())
        self.assertEqual({"[fd00::2]:9100": {"silo": "b", "version": "2.0.0"}}, targets("?actorType=Cart%202&port=9100"))
        self.assertEqual(["e.test:8000"], list(targets("?cluster=other")))
        for query in ("port=0", "port=65536", "port=x", "cluster=a%20b", "zone=z", "cluster=%00"):
            self.assertEqual(400, server.curl("GET", f"{PATH}?{query}").status, query)

    def test_meta_labels_name_the_service_and_the_build(self):
        server = self.serve()
        self.register(server, "named", "a.test", {"Order": "1.0.0"}, service="orders", buildId='7f3 "ü"')
        self.register(server, "by-version", "b.test", {"Cart": "2.1.0"}, service="carts")
        self.register(server, "no-service", "c.test", {"Pay": "3.0.0"})

        self.assertCountEqual([
            {"silo": "named", "version": "1.0.0", "__meta_qvt_service": "orders", "__meta_qvt_build": '7f3 "ü"'},
            {"silo": "by-version", "version": "2.1.0", "__meta_qvt_service": "carts", "__meta_qvt_build": "2.1.0"},
            {"silo": "no-service", "version": "3.0.0"},
        ], [group["labels"] for group in server.curl("GET", PATH).json])

    def test_prometheus_scrapes_a_silo_with_its_labels(self):
        def scraped():
            self.assertIsNone(prometheus.poll())
            try:
                with urllib.request.urlopen(f"http://{address}/api/v1/query?query=up==1") as answer:
                    return json.load(answer)["data"]["result"]
            except OSError:
                return None

        server = self.serve()
        # The tracker's own /metrics plays those of the silo.
        self.register(server, "orders-1", "127.0.0.1", {"Order": "2.1.0"}, port=int(server.http.split(":")[1]), zoneId="z",
                      service="orders", buildId="7f3a9c1")
        page = (harness.ROOT / "docs/reference/monitoring.md").read_text()
        config = next(block for block in re.findall(r"```yaml\n(.*?)```", page, re.DOTALL) if "http_sd_configs" in block)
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


if __name__ == "__main__":
    harness.main()
