"""A shop behind the proxy, and the users who call it."""

import resource
import subprocess
import time
from dataclasses import dataclass

import tracker
from imports import harness
from scene import Moment, Scene, SceneRow
from table import Fault
from web_users import User, Visit

import haproxy

HEARTBEAT_S = 3


@dataclass(frozen=True, kw_only=True)
class WebScene(Scene):
    """Without a release, the old build gets the fault after the warm-up."""

    visit: Visit
    users: int = 50
    users_begin: Moment | None = None  # until then, the proxy sees no request; None: before the warm-up

    steps: str | None = "50%:30s,100%:10s"
    warm_up_s: int = 6
    limit_s: int = 360  # the guard may wait two minutes for a suspicion to clear, in each step

    def evidence(self):
        return self.visit.evidence(self.fault)


def allow_many_sockets():
    """This process has two sockets for each user, because it also runs the shops."""
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))


class ProxiedShop(SceneRow):
    policy_flags = ("--tolerate-latency=30s",)
    shop_class = None

    def proxy_flags(self):
        raise NotImplementedError

    def connect(self, user):
        """Returns a client of web_clients.py."""
        raise NotImplementedError

    def start(self, *words):
        process = subprocess.Popen([harness.QVTCTL, "--endpoint", self.server.grpc, *words], stdin=subprocess.DEVNULL)
        self.addCleanup(process.wait, harness.STOP_TIMEOUT_S)
        self.addCleanup(process.terminate)

    def deploy(self, build, fault=None):
        """The shop runs in this process. The wrapper only registers it, and does not notice a closed port."""
        port = harness.free_port()
        shop = self.shop_class(port, build, fault)
        self.addCleanup(shop.close)

        self.start("silo", "run", build, f"--port={port}", "--service=shop", f"--build={build}", f"--ttl={3 * HEARTBEAT_S}s",
                   "--check=true", "--drain-timeout=1s", "--", "sleep", "1h")
        tracker.wait_for_silo(self.server, build)
        return shop

    def open_shop(self):
        self.old_shop = self.deploy("old")

        self.port = harness.free_port()
        self.start("route", "haproxy", "shop", "--run", f"--listen=127.0.0.1:{self.port}", "--stop-timeout=1s",
                   *self.proxy_flags())
        harness.until(lambda: haproxy.is_open(self.port), what="the start of the proxy")

        if not self.scene.users_begin:
            client = self.client("first")
            harness.until(lambda: client.call("browse"), what="the first answer")

    def client(self, user):
        client = self.connect(user)
        self.addCleanup(client.close)
        return client

    def start_callers(self):
        allow_many_sockets()
        for number in range(self.scene.users):
            self.in_background(self.visit, User(self, self.client(f"user-{number}")))

    def visit(self, user):
        if self.wait_for(self.scene.users_begin):
            self.scene.visit.run(user)

    def start_new_build(self):
        self.in_background(self.expect_user, self.deploy("new", self.scene.fault))

    def expect_user(self, shop):
        harness.until(lambda: shop.has_user.is_set() or self.is_over.is_set(), self.scene.limit_s)
        self.assertTrue(shop.has_user.is_set(), "no user has reached the new build")

        # If its port is closed from the start, a silo gets no users, and the rollout waits for it.
        if self.scene.fault == Fault.CLOSED_PORT:
            shop.close()

    def follow_status(self):
        self.old_shop.fault = self.scene.fault
        return super().follow_status()

    def wait_for_last_reports(self):
        """Waits for a report of the proxy and the heartbeats after it."""
        time.sleep(2 * HEARTBEAT_S)
