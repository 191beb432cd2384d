#!/usr/bin/python3
"""Two trackers on one Redis stop in turn by SIGTERM: the silos go to the other one, and no find fails."""

import sys
import time

from imports import harness
from fleet import Silo
from redis_harness import RedisServer

SILOS = 4
ROUNDS = 3
TTL_MS = 6000


class TrackerStops(harness.TestCase):
    def setUp(self):
        super().setUp()
        redis = RedisServer().start()
        self.addCleanup(redis.close)
        self.servers = [self.serve(store=redis.url, long_leases=False) for _ in range(2)]
        first, second = (server.grpc for server in self.servers)
        self.silos = []
        for i in range(SILOS):
            self.silos.append(Silo(f"silo-{i}", [first, second], TTL_MS, "stop"))
            self.addCleanup(self.silos[-1].close)
        for silo in self.silos:
            silo.await_line("active")
            self.assertEqual(first, silo.endpoint())

    def move_from(self, server):
        """Stops it, and starts it again when every silo is at the other one."""
        before = {silo.id: len(silo.lines) for silo in self.silos}
        stopped_at = time.monotonic()
        self.assertEqual(0, server.stop())
        other = self.servers[1 - self.servers.index(server)]
        slowest = max(silo.await_line("endpoint", other.grpc, since=before[silo.id]).at for silo in self.silos)
        server.restart(same_ports=True)
        return slowest - stopped_at

    def test_silos_go_to_the_other_one_and_no_find_fails(self):
        took = [self.move_from(server) for server in self.servers * ROUNDS]
        self.outlive_a_lease()
        for silo in self.silos:
            silo.say("rest")
            cached, asked, registrations, renewals = map(int, silo.await_line("totals").words[1:])
            self.assertEqual([], [line for line in silo.lines if line.words[0] == "failed"], silo.id)
            self.assertIsNone(silo.found("lease", "lost"), silo.id)
            self.assertIsNone(silo.found("delivers", "no"), silo.id)
            self.assertEqual(1, registrations)
            self.assertGreaterEqual(min(cached, asked, renewals), ROUNDS)
            print(f"{silo.id}: {cached} cached finds, {asked} asked, {renewals} renewals", file=sys.stderr)
        print(f"connected to the other tracker after {', '.join(f'{s * 1000:.0f}' for s in took)} ms", file=sys.stderr)

    def outlive_a_lease(self):
        """A silo that began then and sends no heartbeat has expired."""
        messages = harness.messages()
        info = messages.SiloInfo(silo_id="clock", address="10.0.0.1", port=9000)
        info.lease_ttl.FromMilliseconds(TTL_MS)
        with self.servers[1].changes() as lines:
            self.servers[1].stub().RegisterSilo(messages.RegisterSiloRequest(silo=info), timeout=20)
            while "SILO_EXPIRED" not in lines.read_line():
                pass


if __name__ == "__main__":
    harness.main()
