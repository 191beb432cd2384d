#!/usr/bin/python3
"""Two processes with one silo id: who may deliver, what becomes of the actors, what the log says."""

import os
import subprocess

from imports import harness
from fleet import PATIENCE_S, Silo

TTL_MS = 3000


class Successor(harness.TestCase):
    def start(self, server):
        silo = Silo("silo-1", [server.grpc], TTL_MS, "stop")
        self.addCleanup(silo.close)
        return silo

    def expect_one_to_deliver(self, old, new):
        """The old one ends, and has delivered nothing since the new one began, if it ever did."""
        old.await_line("ended", "superseded")
        began = new.await_line("delivers", "yes")
        if old.found("delivers", "yes"):
            self.assertLess(old.await_line("delivers", "no").at, began.at)
        self.assertIsNone(new.found("delivers", "no"))
        self.assertEqual(0, new.end())

    def test_two_that_must_be_alone_never_both_deliver(self):
        server = self.serve(long_leases=False)
        old = self.start(server)
        old.await_line("delivers", "yes")
        self.expect_one_to_deliver(old, self.start(server))

    def test_of_two_that_start_at_once_only_one_delivers(self):
        server = self.serve(long_leases=False)
        silos = [self.start(server) for _ in range(2)]
        harness.until(lambda: any(silo.found("ended") for silo in silos))
        self.expect_one_to_deliver(*sorted(silos, key=lambda silo: silo.found("ended") is None))

    def start_example(self, server, port):
        command = [harness.BIN_DIR / "example_silo", "orders-1", str(port)]
        environment = {**os.environ, "QVT_ENDPOINTS": server.grpc}
        silo = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=environment)
        self.addCleanup(silo.communicate)
        self.addCleanup(silo.kill)
        self.assertIn("found orders-1", silo.stdout.readline())
        return silo

    def test_superseded_silo_saves_its_actors_and_says_who_took_its_id(self):
        server = self.serve(long_leases=False)
        old = self.start_example(server, 11111)
        self.start_example(server, 11112)
        output, log = old.communicate(timeout=PATIENCE_S)
        self.assertIn("saved with care OrderActor order-1\nleft: 1 of 1 actors saved, superseded\n", output)
        self.assertIn("address=127.0.0.1:11111 taken_by=127.0.0.1:11112", log)
        self.assertEqual(0, old.returncode)


if __name__ == "__main__":
    harness.main()
