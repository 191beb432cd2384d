#!/usr/bin/python3
"""The manual's script that tells a chat of each release, with a real tracker and a web server as the webhook."""

import http.server
import json
import os
import queue
import signal
import subprocess
import threading
from pathlib import Path

from imports import harness
import manual
import redis_harness

SCRIPT = manual.block(manual.read("tasks/monitor.md"), "sh", "# announce.sh")
SECRET = "T0/B0/secret-of-the-webhook"


class Webhook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        message = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.messages.put((self.path, message))
        if "hangs" in message["text"]:
            self.rfile.read()
            return

        self.send_response(500 if "is refused" in message["text"] else 200)
        self.end_headers()

    def log_message(self, *_):
        pass


class Announce(redis_harness.TestCase):
    def setUp(self):
        super().setUp()
        self.chat = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Webhook)
        self.chat.messages = queue.Queue()
        threading.Thread(target=self.chat.serve_forever, daemon=True).start()
        self.addCleanup(self.chat.server_close)
        self.addCleanup(self.chat.shutdown)

    def start_script(self, endpoint=None, text=SCRIPT):
        Path(self.folder, "announce.sh").write_text(text)
        environment = {"PATH": f"{harness.BIN_DIR}:{os.environ['PATH']}", "QVT_ENDPOINTS": endpoint or self.server.grpc,
                       "CHAT_URL": f"http://127.0.0.1:{self.chat.server_port}/{SECRET}"}
        self.stderr = Path(self.folder, "stderr")
        with self.stderr.open("w") as stderr:
            self.script = subprocess.Popen(["bash", "announce.sh"], cwd=self.folder, env=environment, stderr=stderr,
                                           start_new_session=True)
        self.addCleanup(self.script.wait)
        self.addCleanup(os.killpg, self.script.pid, signal.SIGKILL)
        harness.until(lambda: "\nqvt_watches_total 1" in self.server.curl("GET", "/metrics").body, what="the script's watch")

    def deploy(self, service, build):
        silo = f"{service}-{build}"
        self.ctl("silo", "register", silo, "--address", f"{silo}:1", "--service", service, "--build", build)

    def start_rollout(self, service, steps="50%:1h,100%"):
        self.ctl("policy", "update", service, "--steps", steps, "--on-bad-version", "freeze")
        self.deploy(service, "old")
        self.deploy(service, "new")

    def steer(self, action, service, why="a reason"):
        self.ctl("rollout", action, service, "--why", why)

    def expect(self, *patterns):
        """The next messages must match the patterns. Returns the last message."""
        for pattern in patterns:
            path, message = self.chat.messages.get(timeout=harness.PATIENCE_S)
            self.assertEqual(f"/{SECRET}", path)
            self.assertRegex(message["text"], pattern)
        return message

    def test_each_event_is_posted_once_and_old_ones_are_not(self):
        self.server = self.serve()
        self.start_rollout("earlier", "50%:approval,100%")
        self.start_script()
        for action in ("pause", "resume", "rollback"):
            self.steer(action, "earlier")
        self.expect("^Rollout 1 of earlier to new was rolled back: a reason$")

        self.start_rollout("orders", "25%:approval,50%:approval,100%:1h")
        self.expect("of orders to new has started$", "waits for approval of step 1$")
        for why in ("first", "first", "VERDICT_second"):
            self.steer("freeze", "orders", why)
            self.steer("resume", "orders")
            self.expect(f"is frozen: {why}$")

        for _ in range(3):
            self.steer("advance", "orders")
        self.expect("waits for approval of step 2$", "is complete$")

    def test_finding_of_the_guard_is_the_cause(self):
        def report_calls():
            for version, failed in (("1.0.0", 0), ("2.0.0", 500)):
                calls = [{"actorType": "Order", "version": version, "ok": 1000 - failed, "failed": failed}]
                self.server.curl("POST", f"/v1/silos/s{version}/heartbeat", {"calls": calls})
            return not self.chat.messages.empty()

        self.server = self.serve()
        self.start_script()
        for version in ("1.0.0", "2.0.0"):
            self.ctl("silo", "register", f"s{version}", "--address", f"s{version[0]}:1", "--type", f"Order={version}")
        self.ctl("rollout", "start", "Order", "2.0.0", "--from", "1.0.0")
        self.expect("^Rollout 1 of Order to 2.0.0 has started$")

        harness.until(report_calls, what="a message about the finding")
        self.expect("was rolled back: FAILS_MORE$")

    def test_events_within_lost_history_and_in_a_new_store_are_posted_once(self):
        self.server = self.serve("--history-changes=1")
        proxy = self.use(redis_harness.Proxy(int(self.server.grpc.split(":")[1])))
        self.start_script(f"127.0.0.1:{proxy.port}")
        self.start_rollout("orders")
        self.expect("Rollout 1 .* has started")

        proxy.open = False
        proxy.cut()
        for action in ("freeze", "resume", "rollback"):
            self.steer(action, "orders")
        proxy.open = True
        self.expect("Rollout 1 .* was rolled back: a reason")

        proxy.open = False
        proxy.cut()
        self.start_rollout("billing")
        self.steer("freeze", "billing")
        proxy.open = True
        self.expect("of billing to new has started", "of billing to new is frozen")

        self.server.restart(same_ports=True)
        self.start_rollout("orders")
        self.steer("rollback", "orders", "again")
        self.expect("Rollout 1 .* has started", "Rollout 1 .* was rolled back: again")

    def test_reason_stays_text(self):
        self.server = self.serve()
        self.start_rollout("orders")
        self.start_script()
        self.steer("rollback", "orders", 'ü <!channel> & *ü* <http://a.test|b> $(touch ran) `touch ran` \\n\n"walkEnd":{ %s')

        text = ('Rollout 1 of orders to new was rolled back: '
                'ü &lt;!channel&gt; &amp; *ü* &lt;http://a.test|b&gt; $(touch ran) `touch ran` \\n\n"walkEnd":{ %s')
        block = {"type": "section", "text": {"type": "plain_text", "text": text}}
        self.assertEqual({"text": text, "mrkdwn": False, "blocks": [block]}, self.expect("rolled back"))
        self.assertFalse(Path(self.folder, "ran").exists())

    def test_webhook_that_fails_or_hangs_loses_one_message_and_stays_secret(self):
        self.server = self.serve()
        self.start_rollout("orders")
        self.start_script(text=SCRIPT.replace("-m 10", "-m 2"))
        self.steer("freeze", "orders", "this hangs")
        self.expect("this hangs")
        processes = subprocess.run(["ps", "-ww", "-o", "args", "-s", str(self.script.pid)], capture_output=True, text=True).stdout
        self.assertIn("announce.sh", processes)

        self.steer("resume", "orders")
        self.steer("freeze", "orders", "this is refused")
        self.steer("rollback", "orders")
        self.expect("this is refused", "was rolled back")
        self.assertRegex(self.stderr.read_text(), "(?s)not posted: .*this hangs.*not posted: .*this is refused")
        self.assertNotIn(SECRET, processes + self.stderr.read_text())


if __name__ == "__main__":
    harness.main()
