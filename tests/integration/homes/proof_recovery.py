"""Slots that need not wait for a lease, and timers that outlive a crash."""

import shutil
import time
from pathlib import Path

from case import ACTOR, Case, for_each
from imports import Proxy, journal, until
from silo import Step

LONG_LEASE_S = 600  # no proof waits so long


class Recovery(Case):
    def start_locked(self, name, **more):
        return self.start_silo(name, lock_file=Path(self.folder, f"{name}.lock"), **more)

    def start_pair(self):
        """Returns two silos with lock files, and the holder of ACTOR first."""
        self.start_tracker("--max-lease-ttl=10m", lease_s=LONG_LEASE_S)
        self.qvtctl("cluster", "create", "default")
        for name in ("one", "two"):
            self.start_locked(name, lease_ttl_ms=LONG_LEASE_S * 1000)
        return self.start_silos(0)

    def remind(self, silo, actor_id=ACTOR):
        self.assertRegex(silo.ask([f"Counter remind 2000 {actor_id}"])[0], "^ok ")

    def expect_reminded(self, actor_id=ACTOR):
        until(lambda: journal.reminders(self.database)["Counter", actor_id] or time.sleep(0.1), what="the reminder")

    def test_silo_that_starts_again_waits_for_no_lease_and_loses_no_timer(self):
        crashed, _ = self.start_pair()
        self.remind(crashed)
        crashed.kill()
        self.start_locked(crashed.name)
        self.expect_reminded()
        self.start_load()
        self.conclude()

    @for_each({name: step for name, step in Step.__members__.items() if step != Step.STAYED})
    def test_silo_starts_again_at(self, step):
        silos = self.start_pair()
        self.remind(silos[0])
        _, crashed = self.move_until(step, *silos)
        crashed.kill()
        self.start_locked(crashed.name)
        self.expect_reminded()
        self.settle()
        self.deliver(self.all_written())
        self.conclude()

    def test_operator_says_that_a_silo_has_ended(self):
        crashed, other = self.start_pair()
        self.start_load()
        crashed.kill()
        self.qvtctl("silo", "unregister", crashed.name, "--ended")
        self.deliver(self.write(), among=[other])
        self.conclude()

    @for_each({"locked": False, "copied": True})
    def test_successor_waits_for_a_living_silo_whose_file_is(self, is_copied):
        """The old holder is cut off, so its timer runs the actor until its lease is over."""
        way = Proxy(self.start_tracker().grpc)
        self.addCleanup(way.close)
        self.qvtctl("cluster", "create", "default")
        lonely = self.start_locked("one", environment={"QVT_ENDPOINTS": way.address})
        self.start_silos(0)
        lonely.post(ACTOR, "!timer 0 20 tick")
        lonely.expect("timer")
        path = Path(self.folder, "one.lock")
        if is_copied:
            path = shutil.copy(path, Path(self.folder, "copy.lock"))
        way.is_open = False
        way.cut()
        self.deliver(self.write(), among=[self.start_silo("one", lock_file=path)])
        self.assertEqual(["again NO_HOME"] * 2, lonely.ask(self.all_written()))
        way.is_open = True
        lonely.wait()
        self.conclude()
