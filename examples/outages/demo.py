#!/usr/bin/python3
"""Sends the same visitors through two of qvt's proxies and through a plain HAProxy, while one part after another fails.

usage: demo.py FOLDER-OF-THE-PROGRAMS; `./dev demo outages` builds the programs and runs this.
"""

import contextlib
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Iterator

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent))

from demo_cluster import DemoCluster, run_demo, say, wait_until  # noqa: E402
from visitors import FAILED, RATE, TIMEOUT_S, visit, visit_during  # noqa: E402

GOOD = ["good-1", "good-2", "good-3"]
REJECTED = "rejected-1"
CANARIES = ["canary-1", "next-1"]
LEASE_S = 9
FAULT_S = 5
HANG_S = 14  # twice as long as the checks need to notice a hang
MARGIN = 1
HANG_MARGIN = round(1.3 * RATE / len(GOOD))

RULES = f"""\
Each side gets {RATE} requests a second. A request fails unless it gets a 200 within {TIMEOUT_S} s.
Visitors use any of qvt's two proxies whose port is open. These proxies restart in turn. The plain HAProxy never restarts.
Both sides check each silo by HTTP each second, wait 2 s for the answer, and take the silo out after three failures.
Both send a refused request to another silo.
A rejected build runs all the time, and never loses its link to the tracker. The plain HAProxy does not know that build.

The margin is how many more failed requests count as equal.
It is {MARGIN}, because a request may be under way when a process ends.
For the hang it is {HANG_MARGIN}, a silo's requests of 1.3 s. One side may check up to a second later than the other,
and qvtctl needs up to 0.3 s to read the result and to change the routes."""

PLAIN = ["mode http", "balance roundrobin", "option httpchk GET /health", "retries 3", "option redispatch 1",
         "timeout check 2s", "default-server check inter 1s fastinter 300ms fall 3 rise 2"]


def is_open(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Site(DemoCluster):
    def __init__(self, programs: Path, folder: Path) -> None:
        super().__init__(programs)
        self.folder, self.disk = folder, folder / "disk"
        self.silos = {name: self.reserve_port() for name in (*GOOD, REJECTED, *CANARIES)}
        self.proxies = [self.reserve_port(), self.reserve_port()]
        self.plain, self.link, self.tracker = (self.reserve_port() for _ in range(3))
        self.environment["QVT_ENDPOINTS"] = f"127.0.0.1:{self.tracker}"

    def start_all(self) -> None:
        self.start_tracker_on_disk()
        self.start_link()
        for name in GOOD:
            self.start_silo(name, self.link)
        for port in self.proxies:
            self.start_proxy(port)
        servers = [f"server {name} 127.0.0.1:{self.silos[name]}" for name in GOOD + CANARIES]
        self.start_haproxy("plain", self.plain, *PLAIN, *servers)
        self.release(REJECTED)
        self.ask("rollout", "rollback", "shop")
        time.sleep(LEASE_S / 2)  # the silos learn of the rejection with their next heartbeat

    def listen(self, name: str, port: int, *command: str) -> None:
        self.spawn(name, *command, stderr=subprocess.DEVNULL)
        wait_until(lambda: is_open(port), f"{name} listens")

    def start_tracker_on_disk(self) -> None:
        self.disk.mkdir(exist_ok=True)
        self.start_tracker(f"--lease-ttl={LEASE_S}s", store=f"sqlite:{self.disk}/qvt.db")

    def start_haproxy(self, name: str, port: int, *lines: str) -> None:
        config = self.folder / f"{name}.cfg"
        config.write_text("\n".join(["global", "maxconn 400", f"listen {name}", f"bind 127.0.0.1:{port}", "timeout connect 5s",
                                     "timeout client 1m", "timeout server 1m", *lines, ""]))
        self.listen(name, port, shutil.which("haproxy") or "/usr/sbin/haproxy", "-db", "-f", str(config))

    def start_link(self) -> None:
        """The good silos reach the tracker only through this relay."""
        self.start_haproxy("link", self.link, "retries 0", f"server tracker 127.0.0.1:{self.tracker}")

    def start_proxy(self, port: int) -> None:
        self.listen(f"proxy-{port}", port, "qvtctl", "route", "haproxy", "shop", "--run", f"--listen=127.0.0.1:{port}",
                    "--header=user", "--check-path=/health", f"--state={self.folder}/routes-{port}")

    def start_silo(self, name: str, tracker: int) -> None:
        port, build = self.silos[name], name.split("-")[0]
        self.listen(name, port, "qvtctl", "silo", "run", name, f"--address=127.0.0.1:{port}", "--service=shop",
                    f"--build={build}", f"--endpoint=127.0.0.1:{tracker}", "--drain-timeout=1s",
                    "--", sys.executable, str(HERE / "shop.py"), name, str(port))
        wait_until(lambda: name in self.active_silos(), f"{name} is ACTIVE")

    def release(self, name: str) -> None:
        """As the fourth silo, a canary gets a quarter of the visitors from the plain HAProxy too."""
        self.ask("policy", "update", "shop", "--steps=25%:approval,100%", "--min-ready=1")
        self.start_silo(name, self.tracker)
        for port in self.proxies if name == REJECTED else [*self.proxies, self.plain]:
            self.wait_until_serves(name, port)

    def wait_until_serves(self, name: str, port: int) -> None:
        wait_until(lambda: visit([port]).startswith(name), f"{name} gets visitors")

    def wait_until_well(self) -> None:
        wait_until(lambda: {*GOOD, REJECTED} <= self.active_silos(), "the silos are back", pause_s=0.5)
        for name in GOOD:
            for port in (*self.proxies, self.plain):
                self.wait_until_serves(name, port)

    def choose_users(self) -> list[str]:
        """Users who reach the good silos in turn. So a silo gets as many requests from qvt as from the plain HAProxy."""
        answers = {user: visit(self.proxies, user) for user in (f"user-{number}" for number in range(300))}
        groups = [[user for user in answers if answers[user].startswith(name)] for name in GOOD]
        return [user for turn in zip(*groups) for user in turn]

    def program_of(self, name: str) -> int:
        return int(visit([self.silos[name]]).split()[1])

    @contextlib.contextmanager
    def tracker_away(self) -> Iterator[None]:
        self.processes["tracker"].kill()
        self.stop("tracker")
        yield
        self.start_tracker_on_disk()


def stop_tracker(site: Site) -> None:
    with site.tracker_away():
        time.sleep(LEASE_S + 3)


def empty_disk(site: Site) -> None:
    with site.tracker_away():
        shutil.rmtree(site.disk)
    time.sleep(LEASE_S + FAULT_S)  # the service settles for one lease time


def restart_proxies(site: Site) -> None:
    for port in site.proxies:
        site.stop(f"proxy-{port}")
        site.start_proxy(port)
        time.sleep(2)


def restart_proxies_without_tracker(site: Site) -> None:
    with site.tracker_away():
        restart_proxies(site)


def cut_silos(site: Site) -> None:
    site.stop("link")
    time.sleep(LEASE_S + 3)
    site.ask("expiry", "resume")  # or the tracker would keep so many silent silos as suspects for 10 minutes
    wait_until(lambda: site.active_silos() == {REJECTED}, "the leases are over", pause_s=1)
    time.sleep(FAULT_S)
    site.start_link()


def hang_program(site: Site) -> None:
    program = site.program_of(GOOD[0])
    try:
        os.kill(program, signal.SIGSTOP)
        time.sleep(HANG_S)
    finally:
        os.kill(program, signal.SIGCONT)


def kill_canary(site: Site) -> None:
    site.release(CANARIES[0])
    os.kill(site.program_of(CANARIES[0]), signal.SIGKILL)
    time.sleep(FAULT_S)


def kill_canary_without_tracker(site: Site) -> None:
    site.release(CANARIES[1])
    with site.tracker_away():
        os.kill(site.program_of(CANARIES[1]), signal.SIGKILL)
        time.sleep(FAULT_S)


FAULTS = [("the tracker is away for longer than a lease", stop_tracker, MARGIN),
          ("the tracker restarts with an empty disk", empty_disk, MARGIN),
          ("the proxies restart", restart_proxies, MARGIN),
          ("the proxies restart while the tracker is away", restart_proxies_without_tracker, MARGIN),
          ("all good silos lose the tracker and their leases", cut_silos, MARGIN),
          ("a program hangs", hang_program, HANG_MARGIN),
          ("a canary is killed", kill_canary, MARGIN),
          ("a canary is killed while the tracker is away", kill_canary_without_tracker, MARGIN)]
ROW = "{:<48} {:>9} {:>12} {:>14} {:>7} {:>15}{}"


def main() -> int:
    if len(sys.argv) != 2:
        raise SystemExit("usage: ./dev demo outages")
    worse = all_rejected = 0
    with tempfile.TemporaryDirectory() as folder, Site(Path(sys.argv[1]).resolve(), Path(folder)) as site:
        say("Three silos of a web service, behind two of qvt's proxies and behind a plain HAProxy.")
        print(RULES, flush=True)
        site.start_all()
        users = site.choose_users()
        say(ROW.format("fault, and the recovery from it", "requests", "failed: qvt", "failed: plain", "margin",
                       "rejected build", ""))
        for story, fault, margin in FAULTS:
            def fail_and_recover() -> None:
                fault(site)
                site.wait_until_well()
                time.sleep(2)

            ours, plain = visit_during(fail_and_recover, users, site.proxies, [site.plain])
            is_worse = ours.count(FAILED) > plain.count(FAILED) + margin
            rejected = sum(answer.startswith(REJECTED) for answer in ours)
            print(ROW.format(story, len(ours), ours.count(FAILED), plain.count(FAILED), margin, rejected,
                             "  WORSE" if is_worse else ""), flush=True)
            worse += is_worse
            all_rejected += rejected
    print(f"\nfaults {len(FAULTS)}, worse than plain {worse}, served by a rejected build {all_rejected}")
    return 0 if worse == all_rejected == 0 else 1


if __name__ == "__main__":
    run_demo(main)
