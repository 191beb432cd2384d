#!/usr/bin/python3
"""100 drains under load, while one watcher that answers finds is far behind.

Callers who keep answers only for the cache time never reach a silo that may refuse them.
"""

import threading
import time

from imports import harness
from drain_case import DrainCase

CACHE_S = 1
SILOS = [f"silo-{number}" for number in range(12)]
AT_ONCE = 10
ROUNDS = 10


class Silos(threading.Thread):
    """All silos: they send heartbeats, refuse calls from UNREACHABLE on, and then say that they are empty."""

    def __init__(self, server):
        super().__init__()
        self.stub = server.stub()
        self.refuses_since = {}
        self.empty = set()
        self.ends = threading.Event()
        self.start()

    def run(self):
        messages = harness.messages()
        while not self.ends.is_set():
            for silo_id in SILOS:
                request = messages.HeartbeatRequest(silo_id=silo_id, empty=silo_id in self.refuses_since)
                phase = self.stub.Heartbeat(request, timeout=harness.PATIENCE_S).drain_phase
                if phase in (messages.DRAIN_PHASE_UNREACHABLE, messages.DRAIN_PHASE_EMPTYING):
                    self.refuses_since.setdefault(silo_id, time.monotonic())
                (self.empty.add if phase == messages.DRAIN_PHASE_EMPTY else self.empty.discard)(silo_id)

    def take(self, silo_id, now):
        """Whether the silo takes a call that comes now."""
        return self.refuses_since.get(silo_id, now) >= now


class Caller(threading.Thread):
    """Asks for silos, keeps each answer for so long, and calls the silos in it."""

    def __init__(self, server, silos, keeps_s):
        super().__init__()
        self.stub = server.stub()
        self.silos = silos
        self.keeps_s = keeps_s
        self.calls = self.lost = 0
        self.start()

    def run(self):
        request = harness.messages().FindCompatibleSilosRequest(actor_type="Order", caller="web")
        while not self.silos.ends.is_set():
            asked = time.monotonic()
            found = [silo.silo_id for silo in self.stub.FindCompatibleSilos(request, timeout=harness.PATIENCE_S).silos]
            while found and not self.silos.ends.is_set():
                now = time.monotonic()
                if now >= asked + self.keeps_s:
                    break
                silo_id = found[self.calls % len(found)]
                self.calls += 1
                self.lost += 0 if self.silos.take(silo_id, now) else 1
                time.sleep(0.002)


class DrainsUnderLoad(DrainCase):
    def test_callers_who_respect_the_cache_time_lose_no_call(self):
        server = self.start(f"--cache-ttl={CACHE_S}s")
        self.register(server, *SILOS)
        self.watch(server, answers_finds=True)  # reads and acknowledges nothing any more
        silos = Silos(server)
        callers = [Caller(server, silos, CACHE_S) for _ in range(3)]
        careless = Caller(server, silos, 3 * CACHE_S)
        threads = [silos, *callers, careless]
        try:
            for number in range(ROUNDS):
                self.drain_some(server, silos, [SILOS[(number + i) % len(SILOS)] for i in range(AT_ONCE)])
        finally:
            silos.ends.set()
            for thread in threads:
                thread.join()
        self.assertEqual([0, 0, 0], [caller.lost for caller in callers])
        self.assertGreater(min(caller.calls for caller in callers), 100)
        self.assertGreater(careless.lost, 0, "the test must notice a lost call")

    def drain_some(self, server, silos, silo_ids):
        for silo_id in silo_ids:
            self.drain(server, silo_id)
        harness.until(lambda: silos.empty.issuperset(silo_ids), what=f"the drains of {silo_ids}")
        for silo_id in silo_ids:
            del silos.refuses_since[silo_id]  # it takes calls again before anybody is sent to it
            self.schedule(server, silo_id, "SCHEDULING_SCHEDULABLE")
        harness.until(lambda: silos.empty.isdisjoint(silo_ids), what=f"the silos {silo_ids} serve again")


if __name__ == "__main__":
    harness.main()
