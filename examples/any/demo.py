#!/usr/bin/python3
"""Upgrades an ordinary HTTP service behind HAProxy under load, and then tries a version that fails.

usage: demo.py FOLDER-OF-THE-PROGRAMS [SECONDS-OF-A-STEP]; `./dev demo any` builds the programs and runs this.
"""

import contextlib
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any, Callable

HERE = Path(__file__).resolve().parent
sys.path += [str(HERE.parent), str(HERE.parent / "upgrade")]

from calls import Calls  # noqa: E402
from demo_cluster import PATIENCE_S, DemoCluster, run_demo, say  # noqa: E402


def wait_until(condition: Callable[[], Any], what: str, pause_s: float = 0.1) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while not condition():
        if time.monotonic() > deadline:
            raise SystemExit(f"waited in vain until {what}")
        time.sleep(pause_s)


class Cluster(DemoCluster):
    def __init__(self, programs: Path, cleanup: contextlib.ExitStack) -> None:
        super().__init__(programs)
        self.environment["PATH"] = f"{programs}:{os.environ['PATH']}:/usr/sbin"
        self.environment["no_proxy"] = "127.0.0.1"
        self.cleanup = cleanup
        self.proxy = f"127.0.0.1:{self.reserve_port()}"

    def reserve_port(self) -> int:
        """The socket does not listen. It keeps others from getting the port, but lets in a server with SO_REUSEADDR."""
        holder = self.cleanup.enter_context(socket.socket())
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        return int(holder.getsockname()[1])

    def start_proxy(self) -> None:
        haproxy = shutil.which("haproxy", path=self.environment["PATH"])
        if haproxy is None:
            raise SystemExit("haproxy is not installed")
        folder = Path(self.cleanup.enter_context(tempfile.TemporaryDirectory(prefix="qvt-demo-")))
        route = ["route", "haproxy", "Order", "--socket", str(folder / "admin.sock")]
        with open(folder / "haproxy.cfg", "w") as config:
            subprocess.run([self.programs / "qvtctl", *route, "--print-config", "--listen", self.proxy, "--path-segment", "2"],
                           stdout=config, env=self.environment, check=True)
        self.spawn("haproxy", haproxy, "-q", "-f", config.name)
        print("$ qvtctl", *route, flush=True)
        self.spawn("router", "qvtctl", *route, "--timeout", "1m")
        curl = ["curl", "-sf", "-X", "POST", f"{self.proxy}/orders/first"]
        wait_until(lambda: subprocess.run(curl, env=self.environment).returncode == 0, "HAProxy reaches the silos")

    def start_silos(self, version: str, *names: str) -> None:
        for name in names:
            port = self.reserve_port()
            print(f"$ qvtctl silo run {name} --address 127.0.0.1:{port} --type Order={version} ... -- orders.py", flush=True)
            self.spawn(name, str(HERE / "silo.sh"), name, "127.0.0.1", str(port), version)
        wait_until(lambda: set(names) <= self.active_silos(), "the silos are ACTIVE")

    def active_silos(self) -> set[str]:
        return {silo["siloId"] for silo in self.ask("silo", "list", "--status", "active").get("silos", [])}

    def stop_silos(self, *names: str) -> None:
        print("SIGTERM to", *names, flush=True)
        for name in names:
            self.processes[name].terminate()
        for name in names:
            self.processes[name].wait(PATIENCE_S)

    def start_load(self) -> Calls:
        return Calls(self.spawn("load", sys.executable, "-B", str(HERE / "load.py"), f"http://{self.proxy}"))


def follow(cluster: Cluster, calls: Calls, state: str, step: int = 0) -> None:
    """Shows the rollout each second until it has this state, in this step or a later one."""
    def is_reached() -> bool:
        answer = cluster.ask("rollout", "status", "Order")
        rollout = answer["rollout"]
        now, index = rollout["state"].removeprefix("ROLLOUT_STATE_"), rollout.get("step", 0)
        share = rollout["steps"][index]["basisPoints"] / 100
        print(f"  {now:<11} {share:3.0f} %  {calls.summary():<52}  {answer.get('progress', {}).get('waitsFor', '')}", flush=True)
        return bool(now == state and index >= step)

    wait_until(is_reached, f"the rollout is {state}", pause_s=1)


def release_good_version(cluster: Cluster, step_s: str) -> Calls:
    say("Version 2 gets 10 %, 50 % and then all of the orders. An order that got it keeps it.")
    calls = cluster.start_load()
    cluster.show("rollout", "start", "Order", "2.0.0", "--steps", "10%,50%,100%", "--step-time", f"{step_s}s")
    cluster.start_silos("2.0.0", "orders-4", "orders-5")
    follow(cluster, calls, "RUNNING", step=1)
    cluster.stop_silos("orders-1")
    cluster.start_silos("2.0.0", "orders-6")
    follow(cluster, calls, "COMPLETED")
    cluster.stop_silos("orders-2", "orders-3")
    calls.end()
    return calls


def release_bad_version(cluster: Cluster) -> None:
    say("Version 3 fails half of its requests. Its /metrics show that, and the tracker rolls it back.")
    calls = cluster.start_load()
    cluster.show("rollout", "start", "Order", "3.0.0", "--steps", "20%:10m,100%", "--on-bad-version", "roll_back")
    cluster.start_silos("3.0.0", "orders-7", "orders-8")
    follow(cluster, calls, "ROLLED_BACK")
    cluster.show("rollout", "status", "Order")
    cluster.stop_silos("orders-7", "orders-8")
    calls.end()
    made, failed, _ = calls.result()
    print(f"The bad version failed {failed} of {made} requests. The last line is about the good release.", flush=True)


def main() -> int:
    with contextlib.ExitStack() as cleanup, Cluster(Path(sys.argv[1]).resolve(), cleanup) as cluster:
        say("A tracker, three copies of an HTTP service with version 1, and HAProxy in front of them.")
        cluster.start_tracker()
        cluster.ask("policy", "set", "Order", "--mode", "major")  # each version may serve each caller
        cluster.start_silos("1.0.0", "orders-1", "orders-2", "orders-3")
        cluster.start_proxy()
        calls = release_good_version(cluster, sys.argv[2] if len(sys.argv) > 2 else "5")
        release_bad_version(cluster)
        cluster.stop_silos("orders-4", "orders-5", "orders-6")
    made, failed, wrong = calls.result()
    print(f"\nrequests {made}, failed {failed}, wrong version {wrong}")
    return 0 if made > 0 and failed == wrong == 0 else 1


if __name__ == "__main__":
    run_demo(main)
