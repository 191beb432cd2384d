"""Builds behind a real HAProxy, whose answers a test sets for each path."""

import json
import socket
import time
from pathlib import Path

import imports  # noqa: F401
from guard_case import GuardCase
from haproxy import Handler
from harness import PATIENCE_S, until
from proxy_case import slot_of

USERS = list({slot_of(f"user-{number}"): f"user-{number}" for number in range(60)}.values())


def bodiless(status):
    return [b"HTTP/1.1 %d X\r\ncontent-length: 0\r\n\r\n" % status]


class Scripted(Handler):
    """The server's `answers` have the parts of the answer for some paths. A number is a pause, and None closes."""

    def do_GET(self):
        self.rfile.read(int(self.headers.get("content-length", 0)))
        if self.path not in self.server.answers:
            return super().do_GET()
        for part in self.server.answers[self.path]:
            if part is None:
                self.close_connection = True
            elif isinstance(part, bytes):
                self.wfile.write(part)
            else:
                time.sleep(part)

    do_POST = do_HEAD = do_GET


class EndpointsCase(GuardCase):
    def start(self, *flags, step="50%:1h", **tolerate):
        self.begin(flags=flags)
        file = Path(self.folder, "policy.json")
        rollout = {"steps": [step, "100%"], "requireComparison": True, "tolerate": {"latency": "30s", **tolerate}}
        file.write_text(json.dumps({"policies": [{"service": "Order", "rollout": rollout}]}))
        self.ctl("apply", "-f", str(file))
        self.router = self.route()
        self.old = self.add_build("old", "silos 1,")

    def add_service(self, build):
        service = self.service(build)
        service.RequestHandlerClass, service.answers = Scripted, {}
        self.deploy(build, address="127.0.0.1", port=service.port)
        return service.answers

    def add_build(self, build, words):
        answers = self.add_service(build)
        self.router.until_says(words)
        return answers

    def release(self):
        self.new = self.add_build("new", "silos 2,")
        self.find_users()

    def find_users(self):
        """Each rollout gives its target other users."""
        self.users = {build: [user for user in USERS if self.found(user) == [build]] for build in ("old", "new")}

    def send(self, user, request, headers="connection: close", body=b""):
        """The body comes late."""
        with socket.create_connection(("127.0.0.1", self.port), PATIENCE_S) as connection:
            connection.sendall(f"{request} HTTP/1.1\r\nhost: a\r\nqvt-actor: {user}\r\n{headers}\r\n\r\n".encode())
            if body:
                until(lambda: " srv=old_" in self.haproxy.ask("show sess"))
                connection.sendall(body)
            while connection.recv(65536):
                pass

    def beat(self):
        for silo_id in ("old", "new"):
            self.heartbeat(self.server, silo_id)

    def table(self, side="current"):
        self.beat()
        return {row["endpoint"]: row.get(side, {}) for row in self.progress("endpoints") or []}

    def votes(self, endpoint, side="current"):
        return self.table(side).get(endpoint, {}).get("votes", 0)

    def until_stopped(self, state, visit):
        until(lambda: visit() and self.beat() or self.status()["rollout"]["state"].endswith(state))
        return json.dumps(self.status()["rollout"])
