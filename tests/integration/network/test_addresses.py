#!/usr/bin/python3
"""`qvtctl silo run` follows its machine to another address, if it has chosen the address itself."""

import json
import os
import subprocess
import sys
import time
from pathlib import Path

import private_network
from private_network import harness
from harness import QVTCTL, until

TRACKER, OLD, NEW = "10.9.0.1", "10.9.0.3", "10.9.0.33"
TRACKER_V6, OLD_V6, NEW_V6 = "fd00::1", "fd00::3", "fd00::33"
TRACKER_FLAGS = ("--insecure", "--cache-ttl=100ms", "--replace-wait=0s")
LONGER_THAN_PATIENCE_S = 8  # the wrapper waits 5 s for a lost address, and looks once a second
LISTENER = """import socket, sys
listener = socket.create_server(("::", int(sys.argv[1])), family=socket.AF_INET6, dualstack_ipv6=True, backlog=4096)
sys.stdin.read()"""


def add_address(prefix, device, address):
    words = [f"{address}/64", "nodad"] if ":" in address else [f"{address}/24"]
    subprocess.run([*prefix, "ip", "address", "add", *words, "dev", device], check=True)


class Scene(private_network.TestCase):
    """The tracker runs in the test's network. The silos run on a machine that a cable connects to it."""

    def setUp(self):
        super().setUp()
        machine = self.spawn("unshare", "--net", "sh", "-c", "echo $$; exec sleep infinity").read_line().strip()
        self.there = ["nsenter", "--net", "--target", machine]
        subprocess.run(["ip", "link", "add", "cable", "up", "type", "veth", "peer", "name", "eth0", "netns", machine], check=True)
        self.addCleanup(subprocess.run, ["ip", "link", "delete", "cable"], check=True)
        self.ip("link set lo up")
        self.ip("link set eth0 up")
        for address in (TRACKER, TRACKER_V6):
            add_address([], "cable", address)

        self.server = self.tracker("[::]", f"sqlite:{self.folder}/qvt.db", *TRACKER_FLAGS)

    def restart_tracker(self, *flags):
        self.server.stop()
        self.server.args = [*TRACKER_FLAGS, *flags]
        self.server.start()

    def ip(self, words):
        subprocess.run([*self.there, "ip", *words.split()], check=True)

    def gain(self, address):
        add_address(self.there, "eth0", address)

    def lose(self, address):
        self.ip(f"address delete {address}/{64 if ':' in address else 24} dev eth0")

    def run_silo(self, name, port, *flags, endpoints=f"{TRACKER}:7070", is_there=True):
        """Returns the record of the silo when it is ACTIVE."""
        command = [QVTCTL, "silo", "run", name, f"--port={port}", "--type=Order=1.0.0", f"--endpoint={endpoints}", *flags,
                   "--", sys.executable, "-c", LISTENER, str(port)]
        with Path(self.folder, f"{name}.log").open("w") as log:
            wrapper = subprocess.Popen([*(self.there if is_there else []), *command], stdin=subprocess.PIPE, stderr=log,
                                       cwd=self.folder)
        self.addCleanup(self.end_silo, name, wrapper)
        until(lambda: self.silo(name).get("status") == "SILO_STATUS_ACTIVE", what=f"{name} is ACTIVE")
        return self.silo(name)

    def end_silo(self, name, wrapper):
        wrapper.communicate(timeout=harness.PATIENCE_S)
        self.assertEqual(0, wrapper.returncode, self.log(name))

    def log(self, name):
        return Path(self.folder, f"{name}.log").read_text()

    def silo(self, name):
        done = self.attempt("127.0.0.1:7070", f"silo get {name}")
        return json.loads(done.stdout)["silo"] if done.returncode == 0 else {}

    def moves_to(self, name, address):
        until(lambda: self.silo(name)["address"] == address, what=f"{name} is at {address}")
        return self.silo(name)


class Moves(Scene):
    def test_only_a_chosen_address_moves_and_the_silo_keeps_its_incarnation_and_its_cordon(self):
        self.gain(OLD)
        chosen = self.run_silo("chosen", 8080, "--ttl=10m")
        self.run_silo("given", 8081, f"--address={OLD}")
        self.ask("127.0.0.1:7070", "silo cordon chosen")
        self.assertEqual(OLD, chosen["address"])

        self.lose(OLD)
        self.gain(NEW)
        moved = self.moves_to("chosen", NEW)
        self.assertEqual((chosen["incarnation"], "SCHEDULING_CORDONED"), (moved["incarnation"], moved["scheduling"]))
        self.assertIn(f"the silo moves from {OLD} to {NEW}", self.log("chosen"))

        time.sleep(2)
        self.assertEqual(OLD, self.silo("given")["address"])

    def test_the_new_address_is_registered_until_a_tracker_has_it(self):
        self.gain(OLD)
        first = self.run_silo("a", 8080, "--label=one=1", "--label=two=2")
        self.restart_tracker("--max-labels=1")

        self.lose(OLD)
        self.gain(NEW)
        until(lambda: "new address not registered" in self.log("a"), what="a refused registration")
        self.restart_tracker()
        self.assertEqual(first["incarnation"], self.moves_to("a", NEW)["incarnation"])


class BadChoices(Scene):
    BOTH = f"{TRACKER}:7070,[{TRACKER_V6}]:7070"

    def test_a_short_loss_moves_nothing_and_ipv6_is_used_only_until_ipv4_is_back(self):
        self.gain(OLD)
        self.gain(OLD_V6)
        self.run_silo("a", 8080, endpoints=self.BOTH)
        self.lose(OLD)
        time.sleep(2)
        self.gain(OLD)
        time.sleep(LONGER_THAN_PATIENCE_S)
        self.assertNotIn("moves", self.log("a"))

        self.lose(OLD)
        self.moves_to("a", OLD_V6)
        self.gain(NEW)
        self.moves_to("a", NEW)

    def test_the_silo_moves_to_no_loopback_or_link_local_address(self):
        self.gain(OLD_V6)
        self.ip(f"route add {TRACKER_V6} dev eth0")
        self.run_silo("a", 8080, endpoints=f"[{TRACKER_V6}]:7070,127.0.0.1:7070")
        self.lose(OLD_V6)
        time.sleep(LONGER_THAN_PATIENCE_S)
        self.assertNotIn("moves", self.log("a"))

        self.gain(NEW_V6)
        self.moves_to("a", NEW_V6)


class PeerPort(Scene):
    def setUp(self):
        super().setUp()
        self.ask("127.0.0.1:7070", "cluster create default")

    def run_homed(self, name, port, **named):
        os.mkdir(Path(self.folder, name))
        return self.run_silo(name, port, "--homed", f"--slots-file={name}.json", f"--take=cat >{name}/$QVT_SLOT",
                             f"--give=[ ! -e {name}/$QVT_SLOT ] || cat {name}/$QVT_SLOT", **named)

    def holds(self, name, count):
        path = Path(self.folder, f"{name}.json")
        until(lambda: len(json.loads(path.read_text())["slots"]["Order"]) == count, what=f"{count} slots on {name}")

    def sockets(self, state):
        lines = subprocess.run([*self.there, "ss", "-Htn", "state", state], check=True, stdout=subprocess.PIPE, text=True).stdout
        return {line.split()[2] for line in lines.splitlines()}

    def test_states_arrive_at_the_new_peer_port(self):
        endpoints = f"[{TRACKER_V6}]:7070"
        self.gain(OLD_V6)
        self.run_homed("stays", 8080, endpoints=endpoints, is_there=False)
        self.holds("stays", 1024)
        first = self.run_homed("moves", 8081, endpoints=endpoints)
        self.holds("stays", 512)
        slot = json.loads(Path(self.folder, "stays.json").read_text())["slots"]["Order"][0]
        Path(self.folder, f"stays/{slot}").write_text("state")

        self.lose(OLD_V6)
        self.gain(NEW_V6)
        moved = self.moves_to("moves", NEW_V6)
        self.assertEqual({"*:8081", f"[{NEW_V6}]:{moved['peerPort']}"}, self.sockets("listening"))
        self.assertEqual(first["incarnation"], moved["incarnation"])
        self.assertEqual(1, self.log("moves").count("silo registered"), "the silo has counted as lost")

        self.ask("127.0.0.1:7070", "silo drain stays")
        self.holds("moves", 1024)
        self.assertEqual("state", Path(self.folder, f"moves/{slot}").read_text())

    def test_a_proxy_calls_a_draining_silo_at_its_new_peer_port(self):
        self.gain(OLD)
        first = self.run_homed("a", 8080)
        self.holds("a", 1024)
        self.proxy("127.0.0.1:7070")
        self.ask("127.0.0.1:7070", "silo drain a")
        until(lambda: f"{OLD}:{first['peerPort']}" in self.sockets("established"), what="a call at the first peer port")

        self.lose(OLD)
        self.gain(NEW)
        moved = self.moves_to("a", NEW)
        self.assertEqual("SCHEDULING_DRAINING", moved["scheduling"])
        until(lambda: f"{NEW}:{moved['peerPort']}" in self.sockets("established"), what="a call at the new peer port")


if __name__ == "__main__":
    private_network.main()
