#!/usr/bin/python3
"""Replaces three silos one by one while their actors get messages, and checks that each message counted exactly once.
It also checks that the timers of a silo that is killed fire nevertheless.

usage: demo.py FOLDER-OF-THE-PROGRAMS [ACTORS]; `./dev demo homes` builds the programs and runs this.
"""

import socket
import sys
import tempfile
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent.parent))

import journal  # noqa: E402
from demo_cluster import PATIENCE_S, DemoCluster, run_demo, say  # noqa: E402

LEASE_S = 6
SENDERS = 2
PAUSE_MS = 1
PROGRESS_S = 2
REMINDERS = 300
REMIND_MS = 3000


class Cluster(DemoCluster):
    def __init__(self, programs: Path, database: Path, actors: int) -> None:
        super().__init__(programs)
        self.database = database
        self.actors = actors
        self.addresses: dict[str, str] = {}

    def start_silo(self, name: str, version: str) -> None:
        line = self.start(name, "actors_host", name, version, str(self.database))
        if not line.startswith("ready"):
            raise SystemExit(f"the silo {name} did not start")
        self.addresses[name] = line.split()[1]
        print(f"started silo {name} with version {version}", flush=True)

    def stop_silo(self, name: str) -> None:
        process = self.processes[name]
        self.stop(name)
        print(f"stopped silo {name}; {process.communicate()[0].strip()}", flush=True)

    def set_reminders(self, name: str) -> list[journal.Actor]:
        """Sets the timers of actors that live on this silo, and that get no other message. Returns these actors."""
        host, port = self.addresses[name].split(":")
        with socket.create_connection((host, int(port)), PATIENCE_S) as connection, connection.makefile() as lines:
            connection.sendall("".join(f"Counter remind {REMIND_MS} sleeper-{i}\n" for i in range(REMINDERS)).encode())
            answers = [lines.readline().split() for _ in range(REMINDERS)]
        return [("Counter", answer[-1]) for answer in answers if answer[0] == "ok"]

    def count_lost_timers(self, sleepers: list[journal.Actor]) -> int:
        end = time.monotonic() + PATIENCE_S / 4
        while True:
            fired = journal.reminders(self.database)
            lost = sum(fired[actor] == 0 for actor in sleepers)
            if lost == 0 or time.monotonic() > end:
                print(f"  timers of the killed silo {len(sleepers)}, lost {lost}", flush=True)
                return lost
            time.sleep(0.2)

    def count_in_journal(self, what: str, after_row: int = 0) -> int:
        sql = f"SELECT {what} FROM journal WHERE outcome = 'counted' AND rowid > ?"
        return int(journal.query(self.database, sql, after_row)[0][0] or 0)

    def follow(self) -> None:
        """Shows the progress until each actor has counted a further message."""
        last_row = self.count_in_journal("max(rowid)")
        for _ in range(PATIENCE_S // PROGRESS_S):
            time.sleep(PROGRESS_S)
            messages, heard = self.count_in_journal("count(*)"), self.count_in_journal("count(DISTINCT id)", last_row)
            silos = self.ask("homes", "Counter").get("silos", [])
            slots = ", ".join(f"{silo.get('siloId')} {silo.get('slots', 0)}" for silo in silos) or "none yet"
            print(f"  messages {messages:6}   actors that answered in this step {heard:5}   slots: {slots}", flush=True)
            if heard == self.actors:
                return
        raise SystemExit("the actors did not go on")


def replace_silos(cluster: Cluster) -> int:
    """Returns how many timers were lost."""
    say("silo-4 joins, and silo-1 is drained. The actors move with their state, waiting messages and timers.")
    cluster.start_silo("silo-4", "2.0.0")
    cluster.show("silo", "drain", "silo-1", "--wait")
    cluster.stop_silo("silo-1")
    cluster.follow()

    say("silo-5 joins, and silo-2 gets SIGKILL. When its lease is over, its actors start elsewhere from storage.")
    cluster.start_silo("silo-5", "2.0.0")
    sleepers = cluster.set_reminders("silo-2")
    cluster.processes["silo-2"].kill()
    cluster.follow()
    lost_timers = cluster.count_lost_timers(sleepers)

    say("silo-6 joins, and silo-3 gets SIGTERM. It hands its actors over before it ends.")
    cluster.start_silo("silo-6", "2.0.0")
    cluster.stop_silo("silo-3")
    cluster.follow()
    return lost_timers


def main() -> int:
    count = sys.argv[2] if len(sys.argv) > 2 else "10000"
    if len(sys.argv) not in (2, 3) or not count.isdecimal() or int(count) == 0:
        raise SystemExit("usage: ./dev demo homes [ACTORS]")
    with tempfile.TemporaryDirectory() as folder, Cluster(Path(sys.argv[1]), Path(folder, "actors.db"), int(count)) as cluster:
        say(f"Three silos with version 1, and {int(count):,} actors.")
        cluster.start_tracker(f"--home-lease={LEASE_S}s")
        cluster.show("cluster", "create", "default")
        for number in (1, 2, 3):
            cluster.start_silo(f"silo-{number}", "1.0.0")
        senders = [cluster.spawn(f"sender-{number}", "actors_sender", str(number), count, str(PAUSE_MS))
                   for number in range(SENDERS)]
        cluster.follow()
        lost_timers = replace_silos(cluster)
        cluster.show("homes", "Counter")
        last_messages = [line for sender in senders for line in sender.communicate()[0].splitlines()]
        verdict = journal.check(cluster.database, last_messages)
    print(f"\n{verdict}")
    return 0 if verdict.is_clean() and lost_timers == 0 else 1


if __name__ == "__main__":
    run_demo(main)
