#!/usr/bin/python3
"""Programs from npm keep their logins and rooms through a scale-out, a drain, a release, and restarts of the proxies.

The users have the programs' own clients. A plain HAProxy is their load balancer, and sends requests to two proxies in turn.
`./dev` installs the programs, as `npm ci --ignore-scripts` in this folder does.
"""

import json
import signal
import subprocess
import sys
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "support"))

import harness  # noqa: E402
from haproxy import Haproxy  # noqa: E402
from harness import PATIENCE_S, until  # noqa: E402

USERS = 20
PIN_IDLE_S = 3

BALANCER = """
    stats socket {socket} level admin
listen site
    bind 127.0.0.1:{port}
    mode http
    balance roundrobin
    option http-server-close
    timeout connect 1m
    timeout client 10m
    timeout server 10m
    server restarted 127.0.0.1:{restarted}
    server reloaded 127.0.0.1:{reloaded}
    {rule}
"""


class Site(harness.TestCase):
    """A tracker, two silos of `program`, two proxies with `proxy_flags`, the load balancer and the users."""

    ctl_flags = ("--timeout=1m",)
    ctl_timeout_s = None
    balancer_rule = ""

    def setUp(self):
        super().setUp()
        self.assertTrue((HERE / "node_modules").is_dir(), f"run `npm ci --ignore-scripts` in {HERE}")
        self.server = self.serve("--cache-ttl=1s", long_leases=False)
        self.qvtctl = [harness.QVTCTL, *self.ctl_flags, f"--endpoint={self.server.grpc}"]
        self.processes = {}
        self.ports = {name: harness.free_port() for name in ("restarted", "reloaded")}
        self.start_silos("old", "old-1", "old-2")
        for name in self.ports:
            self.start_proxy(name)
        port = harness.free_port()
        self.balancer = Haproxy(self.folder)
        with open(self.balancer.config, "a") as config:
            config.write(BALANCER.format(socket=self.balancer.socket, port=port, rule=self.balancer_rule, **self.ports))
        self.addCleanup(self.balancer.kill)
        self.balancer.start()
        self.users = self.start("users", "node", HERE / "users.js", self.program, f"127.0.0.1:{port}",
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self.reports = harness.LineStream(self.users)

    def tearDown(self):
        """ctest shows the logs only if the test fails."""
        for name in self.processes:
            print(f"--- {name}\n{self.log(name)[-3000:]}")

    def start(self, name, *command, **pipes):
        with open(Path(self.folder, name), "w") as log:
            process = self.enterContext(subprocess.Popen(command, stderr=log, **{"stdout": log, **pipes}))
        self.addCleanup(process.kill)
        self.processes[name] = process
        return process

    def log(self, name):
        return Path(self.folder, name).read_text()

    def start_silos(self, build, *names):
        for name in names:
            port = harness.free_port()
            self.start(name, *self.qvtctl, "silo", "run", name, f"--address=127.0.0.1:{port}", "--service=site",
                       f"--build={build}", f"--pin-idle={PIN_IDLE_S}s",
                       "--", "node", HERE / "serve.js", self.program, name, str(port))
        for name in names:
            until(lambda: name in self.ctl("silo", "list", "--status=active"), what=f"the start of {name}")

    def start_proxy(self, name):
        proxy = self.start(name, *self.qvtctl, "route", "haproxy", "site", "--run", f"--listen=127.0.0.1:{self.ports[name]}",
                           "--stop-timeout=10s", *self.proxy_flags)
        self.addCleanup(self.stop_proxy, proxy)
        until(lambda: "HAProxy has the routes" in self.log(name), what="the start of a proxy")

    def stop_proxy(self, proxy):
        proxy.terminate()
        self.assertEqual(0, proxy.wait(PATIENCE_S))

    def restart_proxy(self):
        self.balancer.ask("set server site/restarted state drain")
        self.tell_users("look")
        self.stop_proxy(self.processes["restarted"])
        self.start_proxy("restarted")
        self.balancer.ask("set server site/restarted state ready")

    def reload_proxy(self):
        before = self.log("reloaded").count("HAProxy has the routes")
        self.processes["reloaded"].send_signal(signal.SIGHUP)
        until(lambda: self.log("reloaded").count("HAProxy has the routes") > before, what="the reload")

    def tell_users(self, *words):
        """Runs a command of users.js, and returns the silos that have users. It fails if any user has had a fault."""
        self.users.stdin.write(f"{' '.join(words)}\n".encode())
        report = json.loads(self.reports.read_line())
        self.assertFalse(report["faults"])
        return set(report["silos"])

    def add_users_until_used(self, *silos):
        until(lambda: self.tell_users("join 4") >= set(silos), what=f"a user at each of {silos}")

    def wait_for_end(self, *silos):
        for silo in silos:
            until(lambda: self.tell_users("look") and self.processes[silo].poll() is not None, what=f"the end of {silo}")
            self.assertEqual(128 + signal.SIGTERM, self.processes[silo].returncode)


class Story:
    def test_a_scale_out_a_drain_and_a_release(self):
        self.tell_users(f"join {USERS}")
        self.start_silos("old", "old-3")
        self.add_users_until_used("old-1", "old-2", "old-3")

        # The new processes of the proxies must learn of a silo that has users and no slots.
        drain = self.start("drain", *self.qvtctl, "silo", "drain", "old-1", "--wait")
        until(lambda: "DRAINING" in self.ctl("silo", "get", "old-1", "-o", "json"), what="the start of the drain")
        self.reload_proxy()
        self.restart_proxy()
        self.see_users_off("old-1")
        self.assertEqual(0, drain.wait(PATIENCE_S))
        self.processes["old-1"].terminate()
        self.wait_for_end("old-1")

        self.ctl("policy", "set", "site", "--steps=50%:approval,100%:1s", "--tolerate-latency=10s")
        self.start_silos("new", "new-1", "new-2", "new-3")
        self.add_users_until_used("new-1", "new-2", "new-3")
        self.ctl("rollout", "approve", "site")
        until(lambda: any(words in self.ctl("rollout", "status", "site") for words in ("COMPLETED", "earlier users")))
        for silo in ("old-2", "old-3"):
            self.processes[silo].terminate()
        self.see_users_off("old-2", "old-3")
        self.wait_for_end("old-2", "old-3")
        self.ctl("rollout", "wait", "site", "new", "--for=1m")
        self.assertEqual({"new-1", "new-2", "new-3"}, self.tell_users("look"))


class Logins(Story):
    def see_users_off(self, *silos):
        """The users of draining silos stay for longer than --pin-idle, and then leave."""
        end = time.monotonic() + PIN_IDLE_S + 2
        while time.monotonic() < end:
            self.assertLessEqual(set(silos), self.tell_users("look"))
        self.tell_users("leave", *silos)


class ExpressSession(Logins, Site):
    program, proxy_flags = "express_session", ["--cookie=visitor", "--pin-cookie=connect.sid"]


class SocketIo(Logins, Site):
    program, proxy_flags = "socket_io", ["--cookie=visitor", "--pin"]
    # A WebSocket ends with the process that carries it. So WebSockets go through the reload, and only polls through the restart.
    balancer_rule = "use-server reloaded if { req.hdr(upgrade) -m found }"

    def test_a_quiet_poll_takes_no_silo_out(self):
        """The server answers nothing outside Socket.IO. The poll starts a probe, and gets its first answer after 25 s."""
        client = """require('socket.io-client').io(process.argv[1], { withCredentials: true, upgrade: false })
            .on('disconnect', () => process.exit(1)).io.on('ping', () => setTimeout(process.exit, 2000))"""
        subprocess.run(["node", "-e", client, f"http://127.0.0.1:{self.ports['reloaded']}"], cwd=HERE, check=True,
                       timeout=PATIENCE_S)


class Mcp(Logins, Site):
    program, proxy_flags = "mcp", ["--pin", "--header=mcp-session-id"]


class YWebsocket(Story, Site):
    program, proxy_flags = "y_websocket", ["--path-segment=1"]

    def see_users_off(self, *silos):
        """Nobody leaves. The rooms go on at other silos."""
        until(lambda: self.tell_users("look").isdisjoint(silos), what=f"the move of all rooms from {silos}")


if __name__ == "__main__":
    harness.main()
