"""A tracker, the proxy, two builds of a shop, and users who call the shop during its release."""

import random
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from imports import harness
from table import Fault, Outcome, Row, rollout_state, told_failures

import haproxy

USERS = 50
STEPS = "50%:30s,100%:10s"
HEARTBEAT_S = 3

# The guard may wait two minutes for a suspicion to clear, in each step.
RELEASE_TIMEOUT_S = 360


class ProxiedShop(Row):
    shop_class = None

    def proxy_flags(self):
        raise NotImplementedError

    def connect(self, user):
        """Returns a client of web_clients.py."""
        raise NotImplementedError

    def act(self, case, client, chance):
        """Makes the calls that the case is about. Returns whether they went well."""
        raise NotImplementedError

    def start(self, *words):
        process = subprocess.Popen([harness.QVTCTL, "--endpoint", self.server.grpc, *words], stdin=subprocess.DEVNULL)
        self.addCleanup(process.wait, harness.STOP_TIMEOUT_S)
        self.addCleanup(process.terminate)

    def deploy(self, build, fault=None):
        """The shop runs in this process. The wrapper only registers it, and does not notice a closed port."""
        port = harness.free_port()
        shop = self.shop_class(port, fault)
        self.addCleanup(shop.close)

        self.start("silo", "run", build, f"--port={port}", "--service=shop", f"--build={build}", f"--ttl={3 * HEARTBEAT_S}s",
                   "--check=true", "--drain-timeout=1s", "--", "sleep", "1h")
        harness.until(lambda: self.server.curl("GET", f"/v1/silos/{build}").status == 200, what=f"the silo {build}")
        return shop

    def open_shop(self):
        self.server = self.serve(long_leases=False)
        harness.qvtctl("policy", "set", "shop", f"--steps={STEPS}", "--tolerate-latency=30s", server=self.server, check=True,
                       timeout_s=None)
        self.deploy("old")

        self.port = harness.free_port()
        self.start("route", "haproxy", "shop", "--run", f"--listen=127.0.0.1:{self.port}", "--stop-timeout=1s",
                   *self.proxy_flags())
        harness.until(lambda: haproxy.is_open(self.port), what="the start of the proxy")

        client = self.client("first")
        harness.until(lambda: client.call("browse"), what="the first answer")

    def client(self, user):
        client = self.connect(user)
        self.addCleanup(client.close)
        return client

    def visit(self, case, client, chance):
        while not self.is_over.wait(chance.uniform(1, 6)):
            self.results.append(client.call("browse"))
            self.results.append(self.act(case, client, chance))

    def release(self, case):
        harness.until(lambda: len(self.results) >= 2 * USERS, what="calls before the release")
        shop = self.deploy("new", case)

        # If its port is closed from the start, a silo gets no users, and the rollout waits for it.
        if case == Fault.CLOSED_PORT:
            self.assertTrue(shop.has_user.wait(harness.PATIENCE_S))
            shop.close()

        def has_ended():
            self.is_over.wait(1)
            return rollout_state(self.server, "shop") in ("COMPLETED", "FROZEN", "ROLLED_BACK")

        harness.until(has_ended, RELEASE_TIMEOUT_S, "the end of the rollout")

    def last_count(self):
        """Waits for a report of the proxy and the heartbeats after it."""
        time.sleep(2 * HEARTBEAT_S)
        return told_failures(self.server)

    def play(self, case):
        self.open_shop()
        self.results, self.is_over = [], threading.Event()
        seed = harness.seed()

        # Each user loads the page only once, as behind a service worker. So all tabs are from the old build.
        clients = [self.client(f"user-{number}") for number in range(USERS)]
        for client in clients:
            self.assertTrue(client.call("page"))

        with ThreadPoolExecutor(USERS) as pool:
            visits = [pool.submit(self.visit, case, client, random.Random(f"{seed}/{client.user}")) for client in clients]
            try:
                self.release(case)
            finally:
                self.is_over.set()
        for visit in visits:
            visit.result()

        print(harness.qvtctl("rollout", "status", "shop", server=self.server, timeout_s=None, stderr=subprocess.STDOUT).stdout)
        return Outcome(calls=len(self.results), seen=self.results.count(False), told=self.last_count(),
                       state=rollout_state(self.server, "shop"))
