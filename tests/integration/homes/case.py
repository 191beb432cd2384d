"""A tracker, hooked silos and senders for one proof. Each proof ends with `conclude`, which checks everything that happened."""

import contextlib
import json
import os
import signal
import sqlite3
import subprocess
import time
from collections import Counter
from pathlib import Path

import events
from imports import frozen, harness, journal, until
from silo import Silo, Step

LEASE_S = 6
SLOTS = 1024
ACTOR = "counter-0"  # the senders write to it too
OWN_SENDER = 7


class Case(harness.TestCase):
    maxDiff = None

    def setUp(self):
        super().setUp()
        self.database = Path(self.folder, "actors.db")
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("QVT_")}
        self.silos, self.senders = [], []
        self.written = Counter()

    # --- processes

    def start_tracker(self, *flags, store=None, lease_s=LEASE_S):
        self.tracker = self.serve(f"--home-lease={lease_s}s", "--cache-ttl=1s", *flags, store=store or self.sqlite(),
                                  long_leases=False)
        self.environment["QVT_ENDPOINTS"] = self.tracker.grpc
        return self.tracker

    def restart_tracker(self):
        self.tracker.restart(crash=True, same_ports=True)

    def start_silo(self, name, version="1.0.0", environment=None, **settings):
        settings.setdefault("call_timeout_ms", harness.PATIENCE_S * 1000)
        settings.setdefault("ping_timeout_ms", harness.PATIENCE_S * 1000)
        silo = Silo(name, version, self.database, self.environment | (environment or {}), settings)
        self.addCleanup(silo.close)
        self.silos.append(silo)
        silo.address()
        return silo

    def start_silos(self, count=2, **settings):
        """Returns the silos, and the holder of ACTOR first. ACTOR has counted one message."""
        for number in range(count):
            self.start_silo(f"silo-{number}", **settings)
        self.settle(settings.get("types", 1))
        self.deliver(self.write())
        holder = self.holder()
        return sorted(self.silos, key=lambda silo: silo is not holder)

    def start_cluster(self, count=2, **settings):
        self.start_tracker()
        return self.start_silos(count, **settings)

    def start_load(self, actors=20, pause_ms=40, counts_only=True):
        """Most proofs wait for even numbers of slots, so load must not move any."""
        if counts_only:
            self.qvtctl("policy", "set", "Counter", "--balance", "count")
        command = [harness.BIN_DIR / "actors_sender", str(len(self.senders)), str(actors), str(pause_ms)]
        sender = subprocess.Popen(command, env=self.environment, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.addCleanup(sender.wait)
        self.addCleanup(sender.kill)
        self.senders.append(sender)
        self.expect_progress(actors)

    @contextlib.contextmanager
    def paused(self, silo):
        """The silo must not hold the lock of the database when it stops, because all other silos would wait for it."""
        with contextlib.closing(sqlite3.connect(self.database, timeout=harness.PATIENCE_S)) as database:
            database.execute("BEGIN IMMEDIATE")
            with frozen(silo):
                os.waitid(os.P_PID, silo.process.pid, os.WSTOPPED)
                database.rollback()
                yield

    def living(self):
        return [silo for silo in self.silos if not silo.is_ending]

    # --- homes

    def qvtctl(self, *words, check=True):
        done = harness.qvtctl("--output=json", *words, check=check, timeout_s=2 * harness.PATIENCE_S, env=self.environment)
        return done.stdout

    def locate(self, actor_id=ACTOR, actor_type="Counter"):
        return json.loads(self.qvtctl("actor", "locate", actor_type, actor_id, check=False) or "{}")

    def holder(self, actor_id=ACTOR, actor_type="Counter", among=None):
        """Waits until a living silo holds the slot, and the slot is not moving."""
        def find():
            found = self.locate(actor_id, actor_type)
            for silo in among or self.living():
                if [one["siloId"] for one in found.get("silos", [])] == [silo.name] and not found["home"].get("moving"):
                    return silo
            time.sleep(0.3)

        return until(find, what=f"a home of {actor_id}")

    def settle(self, types=1, among=None):
        """Waits until the silos have even shares of all slots, apart from the few that a proof moves."""
        def is_settled():
            reports = [silo.report() for silo in among or self.living()]
            slots = [report["slots"] for report in reports]
            if sum(slots) == SLOTS * types and max(slots) - min(slots) <= 4 and not any(one["moving"] for one in reports):
                return True
            time.sleep(0.2)

        until(is_settled, what="an even spread of the slots")

    def begin_move(self, source, target, actor_id=ACTOR):
        """Returns the slot and the term, which name the move in events."""
        slot, before = self.locate(actor_id)["home"].get("slot", 0), time.monotonic()
        self.qvtctl("actor", "move", "Counter", actor_id, "--to", target.name)
        return {"slot": slot, "term": source.expect("move", step=Step.BEGUN, slot=slot, after=before)["term"]}

    def begin_busy_move(self, source, target):
        """Begins to move ACTOR while it is in a call and five messages wait. `waiting` gets their answers."""
        source.block(ACTOR)
        self.waiting = source.enqueue(self.write(5))
        return self.begin_move(source, target)

    def move_until(self, step, source, target, once_begun=lambda: None):
        """Holds a busy move at the step. Returns the move, and the silo that waits for the order "go"."""
        trapped = target if step in (Step.RECEIVED, Step.ARRIVED) else source
        trapped.order("trap", int(step))
        move = self.begin_busy_move(source, target)
        once_begun()
        if step == Step.STAYED:
            self.cancel_move()
            trapped.expect("move", trapped=1, **move)
        source.order("unblock")
        trapped.expect("move", trapped=1, **move)
        return move, trapped

    def cancel_move(self):
        self.qvtctl("actor", "move", "Counter", ACTOR, "--cancel")

    # --- messages

    def write(self, count=1, actor_id=ACTOR, actor_type="Counter"):
        """The next messages of the proof's own sender."""
        self.written[actor_type, actor_id] += count
        return self.all_written(actor_id, actor_type)[-count:]

    def all_written(self, actor_id=ACTOR, actor_type="Counter"):
        return [f"{actor_type} {OWN_SENDER} {number + 1} {actor_id}" for number in range(self.written[actor_type, actor_id])]

    def deliver(self, lines, among=None):
        """Repeats messages to one actor until they are acknowledged."""
        actor_type, _, _, actor_id = lines[0].split(" ", 3)
        until(lambda: all(answer.startswith("ok ") for answer in self.holder(actor_id, actor_type, among).ask(lines)),
              what=f"the delivery of {lines}")

    def expect_journal(self, *runs, actor_id=ACTOR):
        """The own sender's messages were handled once each and in order. Each run is a silo and how many it handled."""
        names = [silo.name for silo, count in runs for _ in range(count)]
        sql = "SELECT number, silo, outcome FROM journal WHERE type = 'Counter' AND id = ? AND sender = ? ORDER BY rowid"
        with contextlib.suppress(AssertionError):
            until(lambda: len(journal.query(self.database, sql, actor_id, OWN_SENDER)) >= len(names))
        self.assertEqual([(number, name, "counted") for number, name in enumerate(names, 1)],
                         journal.query(self.database, sql, actor_id, OWN_SENDER))

    def expect_progress(self, actors):
        """Waits until so many actors have counted a further message."""
        last = journal.query(self.database, "SELECT count(*) FROM journal")[0][0]
        sql = "SELECT count(DISTINCT id) FROM journal WHERE outcome = 'counted' AND rowid > ?"
        until(lambda: journal.query(self.database, sql, last)[0][0] >= actors or time.sleep(0.1), what="progress")

    def starts(self, silo, actor_id=ACTOR):
        """Where the state came from, each time that the silo started the actor."""
        if not silo.is_ending:
            silo.report()  # all earlier events are read then
        return [event["source"] for event in silo.seen("restore", id=actor_id, type="Counter")]

    # --- the end

    def conclude(self, second_owners=0):
        sent = [f"{actor_type} {OWN_SENDER} {last} {actor_id}" for (actor_type, actor_id), last in self.written.items()]
        for sender in self.senders:
            sent += sender.communicate(timeout=3 * harness.PATIENCE_S)[0].splitlines()
            self.assertEqual(0, sender.returncode)
        for silo in self.living():
            silo.terminate()
        killed = [silo for silo in self.silos if silo.process.returncode == -signal.SIGKILL]
        ended = [silo for silo in self.silos if silo not in killed]
        for silo in ended:
            silo.wait()
        verdict = journal.check(self.database, sent)
        self.assertGreater(verdict.messages, 0)
        self.assertEqual(journal.Verdict(verdict.messages, two_owners=second_owners), verdict)
        faults = events.faults([silo.events for silo in ended], [silo.events for silo in killed], second_owners > 0)
        self.assertEqual([], faults[:5])


def for_each(cases):
    """Makes a test of a method for each case. `cases` gives the end of each test's name, and the method's argument."""
    class Tests:
        def __init__(self, method):
            self.method = method

        def __set_name__(self, owner, name):
            for ending, value in cases.items():
                setattr(owner, f"{name}_{ending.lower()}", lambda test, value=value: self.method(test, value))

    return Tests
