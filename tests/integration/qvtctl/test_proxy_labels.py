#!/usr/bin/python3
"""`qvtctl route haproxy --label` with a real HAProxy."""

import time
from pathlib import Path

from imports import harness
from exit_codes import USAGE
from harness import until
from route_case import IDS, RouteCase

REPORT_S = 11  # within this time, the proxy's library reports its finds


class Labels(RouteCase):
    def setUp(self):
        super().setUp()
        self.begin()
        for silo_id in ("cpu", "a100", "h100"):
            self.add(silo_id)
        for silo_id in ("a100", "h100"):
            self.ctl("silo", "update", silo_id, f"--label=gpu={silo_id}")

    def until_served_by(self, *silo_ids):
        until(lambda: set(self.places().values()) == set(silo_ids), what=f"answers of {silo_ids}")

    def test_requests_reach_only_labeled_silos_and_follow_a_change_of_labels(self):
        self.route("Order", "--label=gpu").until_says("silos 2,")
        self.assertEqual({"a100", "h100"}, set(self.places().values()))

        self.ctl("silo", "update", "cpu", "--label=gpu=new")
        self.ctl("silo", "update", "a100", "--remove-label=gpu")
        self.until_served_by("cpu", "h100")

        def is_protected():
            check = harness.qvtctl("silo", "can-stop", "cpu", "h100", server=self.server).stdout
            return any(all(word in line for word in ("BLOCKED", "with gpu", "haproxy")) for line in check.splitlines())

        until(is_protected)

    def count_finds(self):
        rows = self.server.curl("POST", "/v1/stop-check", {"siloIds": ["a100", "h100"]}).json.get("rows", [])
        return sum(int(caller.get("finds", 0)) for row in rows for caller in row.get("callers", []))

    def test_it_keeps_asking_for_its_labels_although_no_silo_changes(self):
        """Otherwise the last step of a rollout would not wait for silos with these labels."""
        self.route("Order", "--label=gpu").until_says("silos 2,")
        time.sleep(REPORT_S)
        at_start = self.count_finds()
        until(lambda: self.count_finds() > at_start, what="another find")

    def test_a_state_file_serves_only_a_proxy_with_the_same_labels(self):
        state = Path(self.folder, "routes")
        first = self.route("Order", f"--state={state}", "--label=gpu=a100", "--label=gpu")
        self.until_served_by("a100")
        until(state.exists)
        first.stop()
        self.server.stop()

        for flags in (["--label=gpu=h100"], []):
            other = self.route("Order", f"--state={state}", *flags)
            other.until_says("it is for another")
            other.stop()

        self.haproxy.kill()
        self.haproxy.start()
        self.route("Order", f"--state={state}", "--label=gpu", "--label=gpu=a100")
        self.until_served_by("a100")

    def test_a_negation_is_refused_at_the_start(self):
        words = ["route", "haproxy", "Order", "--socket", self.haproxy.socket, "--label=gpu!=a100"]
        code, _, refusal = harness.qvtctl(*words, server=self.server)
        self.assertEqual(USAGE, code)
        self.assertIn("gpu!=a100", refusal)


class Release(RouteCase):
    def deploy(self, silo_id, labels):
        silo = {"siloId": silo_id, "address": "127.0.0.1", "port": self.service(silo_id).port, "labels": labels,
                "service": "orders", "buildId": silo_id[:3], "actorTypeVersions": {"Order": {"version": "1.0.0"}}}
        self.assertEqual(200, self.server.curl("POST", "/v1/silos", {"silo": silo}).status)

    def test_the_only_new_silo_with_the_label_gets_twice_its_usual_load_at_most(self):
        self.begin()
        self.ctl("policy", "set", "orders", "--steps=100%:1h")
        for number in range(7):
            self.deploy(f"old-{number}", {"gpu": "a100"})
        for number in range(7):
            self.deploy(f"new-{number}", {"gpu": "a100"} if number == 0 else {})

        self.route("Order", "--label=gpu").until_says("silos 8,")
        until(lambda: "new-0" in self.places().values())
        self.assertAlmostEqual(2 / 8, list(self.places(IDS).values()).count("new-0") / len(IDS), delta=0.04)


if __name__ == "__main__":
    harness.main()
