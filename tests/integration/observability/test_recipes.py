#!/usr/bin/python3
"""The manual's tasks for approvals, CI, checks and alerts, with a real Prometheus and a real Alertmanager.

The test plays the deployment: its silos are registrations that report calls. It is also the chat.
"""

import http.server
import json
import os
import queue
import re
import subprocess
import threading
import time
import urllib.parse
import urllib.request
from pathlib import Path

from imports import harness
import manual

PAGE = manual.read("tasks/approve.md", "tasks/ci.md", "tasks/own-check.md", "tasks/monitor.md")
OLD_TYPES = ["OrderActor", *(f"Type{number}" for number in range(18))]
TYPES = [*OLD_TYPES, "VoucherActor"]
OLD, GOOD, FAILING, WRONG = "9f3c2ab", "41d07e5", "0a1b2c3", "c0ffee1"
FAILED_CHECKOUTS = {GOOD: 0.001, WRONG: 0.2}


def block(part, changes=None):
    """The block of the page that has `part` in it. Each of the changes must apply."""
    text = manual.block(PAGE, r"\w+", part)
    for old, new in (changes or {}).items():
        assert old in text, old
        text = text.replace(old, str(new))
    return text


class Outside(http.server.BaseHTTPRequestHandler):
    """GET has the metrics of the silos, and POST is the webhook of the chat."""

    def do_GET(self):
        now = time.monotonic()
        self.answer("".join(f'checkouts_total{{build="{build}",result="{result}"}} {now * share}\n'
                            for build, failed in FAILED_CHECKOUTS.items() for result, share in (("ok", 1), ("failed", failed))))

    def do_POST(self):
        self.server.messages.put(json.loads(self.rfile.read(int(self.headers["Content-Length"])))["attachments"][0])
        self.answer("ok")

    def answer(self, text):
        self.send_response(200)
        self.send_header("Content-Type", "text/plain; version=0.0.4")
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass


class Recipes(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.server = self.serve()
        self.environment = {"PATH": f"{harness.BIN_DIR}:{os.environ['PATH']}", "QVT_ENDPOINTS": self.server.grpc}
        self.outside = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Outside)
        self.outside.messages = queue.Queue()
        threading.Thread(target=self.outside.serve_forever, daemon=True).start()
        self.addCleanup(self.outside.server_close)
        self.addCleanup(self.outside.shutdown)
        self.prometheus = f"127.0.0.1:{harness.free_port()}"
        self.start_monitoring(f"127.0.0.1:{self.outside.server_port}", f"127.0.0.1:{harness.free_port()}")

        self.write("release.sh", block("# release.sh BUILD", {"./deploy.sh": "echo"}))
        self.write("check.sh", block("# check.sh", {"prometheus:9090": self.prometheus}))

    def start_monitoring(self, outside, alertmanager):
        self.write("chat-url", f"http://{outside}/")
        self.write("alertmanager.yml", block("# alertmanager.yml", {
            "/etc/prometheus": self.folder, "wait: 10s": "wait: 500ms", "interval: 1m": "interval: 500ms"}))
        silos = f'  - {{job_name: silos, static_configs: [{{targets: ["{outside}"]}}]}}'
        self.write("prometheus.yml", block("# prometheus.yml", {
            "scrape_configs:": f"global: {{evaluation_interval: 250ms, scrape_interval: 250ms}}\nscrape_configs:\n{silos}",
            "15s": "250ms", "qvtd:7080": self.server.http, "alertmanager:9093": alertmanager,
            "/usr/share/qvt": harness.ROOT / "docker"}))
        self.spawn("exec prometheus-alertmanager --config.file=alertmanager.yml --storage.path=alerts --log.level=warn "
                   f"--cluster.listen-address= --web.listen-address={alertmanager}")
        self.spawn("exec prometheus --config.file=prometheus.yml --storage.tsdb.path=series --log.level=warn "
                   f"--rules.alert.resend-delay=1s --web.listen-address={self.prometheus}")

    def write(self, name, text):
        path = Path(self.folder) / name
        path.write_text(text)
        path.chmod(0o700)

    def spawn(self, command):
        process = subprocess.Popen(["sh", "-ec", command], cwd=self.folder, env=self.environment, start_new_session=True)
        self.addCleanup(process.wait)
        self.addCleanup(lambda: process.poll() is None and os.killpg(process.pid, 9))
        return process

    def succeeds(self, command):
        self.assertEqual(0, self.spawn(command).wait(harness.PATIENCE_S), command)

    def post(self, path, body):
        answer = self.server.curl("POST", f"/v1/{path}", body)
        self.assertEqual(200, answer.status, answer)

    def deploy(self, build, types=TYPES):
        for silo in (f"a-{build}", f"b-{build}"):
            versions = {name: {"version": "1.0.0"} for name in types}
            self.post("silos", {"silo": {"siloId": silo, "address": silo, "port": 1, "service": "orders", "buildId": build,
                                         "actorTypeVersions": versions}})

    def await_end(self, job, failed_calls):
        """Silos report calls until the job ends. So many of 1,000 calls to each build fail."""
        def has_ended():
            for build, failed in failed_calls.items():
                calls = [{"actorType": "OrderActor", "version": "1.0.0", "ok": 1000 - failed, "failed": failed}]
                self.post(f"silos/a-{build}/heartbeat", {"calls": calls})
            return job.poll() is not None
        harness.until(has_ended, what="the end of the CI job")
        return job.returncode

    def await_message(self, title):
        while not re.fullmatch(title, (message := self.outside.messages.get(timeout=harness.PATIENCE_S))["title"]):
            print("another message:", message["title"])
        return message["text"]

    def knows_checkouts(self):
        query = urllib.parse.urlencode({"query": "rate(checkouts_total[5m])"})
        with urllib.request.urlopen(f"http://{self.prometheus}/api/v1/query?{query}", timeout=harness.PATIENCE_S) as answer:
            return json.load(answer)["data"]["result"]

    def test_a_good_build_turns_green_and_bad_builds_turn_red(self):
        self.succeeds(block("qvtctl policy update orders --steps", {"1%:10m": "1%:1s", "100%": "100%:1s"}))
        self.deploy(OLD, OLD_TYPES)

        job = self.spawn(f"./release.sh {GOOD}")
        self.deploy(GOOD)
        advice = self.await_message(rf"the rollout of orders {GOOD} in default waits for approval \(types: 20\)")
        self.assertIn("rollout approve", advice)
        harness.until(self.knows_checkouts)
        self.succeeds(f"./check.sh {GOOD}")
        self.assertIsNone(job.poll())
        self.succeeds(block("qvtctl rollout approve"))
        self.assertEqual(0, self.await_end(job, {OLD: 1, GOOD: 1}))
        for silo in ("a", "b"):
            self.server.curl("DELETE", f"/v1/silos/{silo}-{OLD}")

        job = self.spawn(f"./release.sh {FAILING}")
        self.deploy(FAILING)
        self.assertEqual(21, self.await_end(job, {GOOD: 1, FAILING: 300}))
        self.await_message(rf"orders {FAILING} in default was rolled back \(types: 20\)")
        for build in ("old", "new"):
            self.succeeds(f"qvtctl silo register shop-{build} --address shop-{build}:1 --service shop --build {build}")
        self.succeeds("qvtctl rollout rollback shop")
        self.await_message(r"shop new in default was rolled back \(types: 1\)")

        job = self.spawn(f"./release.sh {WRONG}")
        self.deploy(WRONG)
        self.succeeds(f"./check.sh {WRONG}")
        self.assertEqual(21, job.wait(harness.PATIENCE_S))
        self.assertIn("checkouts fail", self.server.curl("GET", "/v1/actor-types/orders/rollout").json["rollout"]["reason"])


if __name__ == "__main__":
    harness.main()
