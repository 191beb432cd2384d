#!/usr/bin/python3
"""Releases a good build of an ordinary HTTP service under load, and then three bad ones. The service has its state in memory.

usage: demo.py FOLDER-OF-THE-PROGRAMS [SECONDS-OF-A-STEP]; `./dev demo any` builds the programs and runs this.
"""

import os
import subprocess
import sys
import threading
from collections import Counter
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent))

from demo_cluster import PATIENCE_S, DemoCluster, run_demo, say, wait_until  # noqa: E402

FIRST, GOOD = "7f3a9c1", "2b8e04d"
BAD = {"c91d5e7": ("errors", "answers half of its requests with 500"),
       "05aa6f2": ("slow", "takes half a second for each request"),
       "e4d7b38": ("workers", "loses the worker of each second request")}


class Cluster(DemoCluster):
    def __init__(self, programs: Path) -> None:
        super().__init__(programs)
        self.environment["PATH"] = f"{programs}:{os.environ['PATH']}"
        self.environment["no_proxy"] = "127.0.0.1"
        self.proxy = f"127.0.0.1:{self.reserve_port()}"

    def start_proxy(self) -> None:
        route = ["route", "haproxy", "orders", "--run", "--listen", self.proxy, "--path-segment", "2"]
        print("$ qvtctl", *route, flush=True)
        self.spawn("router", "qvtctl", *route, "--timeout", "1m")
        curl = ["curl", "-sf", "-X", "POST", f"{self.proxy}/orders/first"]
        wait_until(lambda: subprocess.run(curl, env=self.environment).returncode == 0, "HAProxy reaches the silos")

    def start_silos(self, build: str, *bug: str) -> None:
        for name in silos_of(build):
            port = str(self.reserve_port())
            run = ["qvtctl", "silo", "run", name, "--port", port, "--service", "orders", "--build", build]
            slot = f"http://localhost:{port}/slots/{{slot}}"
            print("$", *run, "...", flush=True)
            self.spawn(name, *run, "--ttl", "6s", "--drain-timeout", "5m", "--homed", "--give", slot, "--take", slot,
                       "--", sys.executable, "-B", str(HERE / "orders.py"), "127.0.0.1", port, build, *bug)
        wait_until(lambda: set(silos_of(build)) <= self.active_silos(), "the silos are ACTIVE")

    def set_steps(self, steps: str) -> None:
        """The built-in steps take longer than a demo should. Slots move during most of a short step, which slows calls."""
        policy = f"policies: [{{service: orders, rollout: {{steps: {steps.split(',')}, tolerate: {{latency: 250ms}}}}}}]"
        subprocess.run(["qvtctl", "apply", "-f", "-"], input=policy, text=True, env=self.environment, check=True,
                       stdout=subprocess.DEVNULL)

    def stop_silos(self, build: str) -> None:
        print("SIGTERM to", *silos_of(build), flush=True)
        for name in silos_of(build):
            self.processes[name].terminate()
        for name in silos_of(build):
            self.processes[name].wait(PATIENCE_S)


def silos_of(build: str) -> list[str]:
    return [f"orders-{build}-{number}" for number in (1, 2)]


class Answer(NamedTuple):
    order: str
    items: int
    build: str  # or "failed"
    bad_build: str  # the one that was running; "": none


class Load:
    """Runs load.py, and judges its answers."""

    def __init__(self, cluster: Cluster) -> None:
        self.process = cluster.spawn("load", sys.executable, "-B", str(HERE / "load.py"), f"http://{cluster.proxy}")
        self.answers: list[Answer] = []
        self.shown = 0
        self.bad_build = ""
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self) -> None:
        assert self.process.stdout
        for order, items, build in map(str.split, self.process.stdout):
            self.answers.append(Answer(order, int(items), build, self.bad_build))

    def end(self) -> None:
        assert self.process.stdin
        self.process.stdin.close()
        self.reader.join()

    def summary(self) -> str:
        """Which builds have answered since the last summary."""
        recent = self.answers[self.shown:]
        self.shown += len(recent)
        served = sorted(Counter(answer.build for answer in recent).items())
        return f"{len(recent):4} requests, " + ", ".join(f"{build}: {count / len(recent):.0%}" for build, count in served)

    def count_failed(self, bad_build: str = "") -> int:
        return sum(answer.build == "failed" and answer.bad_build == bad_build for answer in self.answers)

    def count_wrong_and_lost(self) -> tuple[int, int]:
        """An order must not go back to the first build, and its items must grow with each answer."""
        wrong = lost = 0
        last: dict[str, Answer] = {}
        for answer in (each for each in self.answers if each.build != "failed"):
            before = last.get(answer.order, Answer("", 0, FIRST, ""))
            wrong += answer.build not in (GOOD, answer.bad_build) and (answer.build, before.build) != (FIRST, FIRST)
            lost += answer.items <= before.items
            last[answer.order] = answer
        return wrong, lost


def follow(cluster: Cluster, load: Load, state: str) -> None:
    """Shows the rollout each second until it has ended, which must be in this state."""
    def has_ended() -> bool:
        answer = cluster.ask("rollout", "status", "orders")
        rollout = answer["rollout"]
        now = rollout["state"].removeprefix("ROLLOUT_STATE_")
        share = rollout["steps"][rollout.get("step", 0)]["basisPoints"] / 100
        print(f"  {now:<11} {share:3.0f} %  {load.summary():<56}  {answer.get('progress', {}).get('waitsFor', '')}", flush=True)
        if now not in ("RUNNING", state):
            raise SystemExit(f"the rollout is {now}, and not {state}")
        return bool(now == state)

    wait_until(has_ended, f"the rollout is {state}", pause_s=1)


def release_good_build(cluster: Cluster, load: Load, step_s: str) -> None:
    say(f"The build {GOOD} gets 10 %, 50 % and then all of the orders. Each order takes its items along.")
    cluster.set_steps(f"10%:{step_s}s,50%:{step_s}s,100%:{step_s}s")
    cluster.start_silos(GOOD)
    follow(cluster, load, "COMPLETED")
    cluster.stop_silos(FIRST)


def release_bad_build(cluster: Cluster, load: Load, build: str) -> None:
    bug, story = BAD[build]
    say(f"The build {build} {story}. The proxy reports that, and the tracker rolls the build back.")
    load.bad_build = build
    cluster.start_silos(build, bug)
    follow(cluster, load, "ROLLED_BACK")
    cluster.show("rollout", "status", "orders")
    cluster.stop_silos(build)
    load.bad_build = ""
    print(f"{load.count_failed(build)} requests failed while this build ran.", flush=True)


def main() -> int:
    with Cluster(Path(sys.argv[1]).resolve()) as cluster:
        say("A tracker, two copies of an HTTP service, and HAProxy in front of them.")
        cluster.start_tracker()
        cluster.start_silos(FIRST)
        cluster.ask("cluster", "create", "default")  # or the slots would get their homes only after 30 s
        cluster.start_proxy()
        load = Load(cluster)
        release_good_build(cluster, load, sys.argv[2] if len(sys.argv) > 2 else "5")
        cluster.set_steps("10%:40s,100%:40s")
        for build in BAD:
            release_bad_build(cluster, load, build)
        load.end()
        cluster.stop_silos(GOOD)
    made, failed, (wrong, lost) = len(load.answers), load.count_failed(), load.count_wrong_and_lost()
    print("\nThe last line is about all four releases. It leaves out the failed requests that are counted above.")
    print(f"requests {made}, failed {failed}, wrong version {wrong}, state lost {lost}")
    return 0 if made > 0 and failed == wrong == lost == 0 else 1


if __name__ == "__main__":
    run_demo(main)
