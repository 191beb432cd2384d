#!/usr/bin/python3
"""A third of the silos has died with its machine: expiry pauses, says why, and goes on when an operator says so."""

import time

from imports import harness

SILOS = 9
GONE = 3


class Expiry(harness.TestCase):
    def beat(self, server, count):
        for i in range(count):
            self.assertEqual(200, server.curl("POST", f"/v1/silos/s{i}/heartbeat", "{}").status)

    def status(self, server):
        return server.curl("GET", "/v1/status").json

    def beat_until(self, server, count, what):
        deadline = time.monotonic() + harness.PATIENCE_S
        while not what():
            self.assertLess(time.monotonic(), deadline, server.log())
            self.beat(server, count)

    def dead(self, server):
        counts = {count["status"]: count.get("silos", 0) for count in self.status(server)["silos"]}
        return counts["SILO_STATUS_DEAD"]

    def test_operator_ends_the_pause(self):
        with harness.Server(store=self.sqlite(), args=["--lease-ttl=4s"]) as server:
            for i in range(SILOS):
                silo = {"siloId": f"s{i}", "address": f"s{i}", "port": i + 1}
                self.assertEqual(200, server.curl("POST", "/v1/silos", {"silo": silo}).status)
            begun = time.monotonic()
            # Only silos that were there when the window of two leases began are expected.
            self.beat_until(server, SILOS, lambda: time.monotonic() - begun > 8)
            self.beat_until(server, SILOS - GONE, lambda: self.status(server).get("expiryPaused"))
            status = self.status(server)
            self.assertEqual("EXPIRY_PAUSE_SILENT_SILOS", status["expiryPause"])
            self.assertGreater(float(status["expiryPauseLeft"].rstrip("s")), 500)
            self.assertIn("silos fell silent at once", server.log())
            metrics = server.curl("GET", "/metrics").body
            self.assertIn('qvt_expiry_pause{cluster="default",reason="silent_silos"} 1', metrics)
            self.assertEqual(0, self.dead(server))
            [problem] = status["problems"]
            self.assertEqual(("PROBLEM_KIND_EXPIRY_PAUSED", "qvtctl expiry resume --cluster default"),
                             (problem["kind"], problem["command"]))
            # The silent silos have new leases after a restart, which is no reason to end the pause.
            server.restart()
            self.beat(server, SILOS - GONE)
            self.assertTrue(self.status(server).get("expiryPaused"))
            self.assertNotIn("expiry resumed", server.log())
            answer = server.curl("POST", "/v1/expiry/resume", {"who": "ada", "why": "no power"})
            self.assertEqual(200, answer.status)
            self.beat_until(server, SILOS - GONE, lambda: self.dead(server) == GONE)
            self.assertNotIn("expiryPaused", self.status(server))
            line = [line for line in server.log().splitlines() if "expiry resumed" in line][-1]
            self.assertIn("who=ada", line)
            self.assertIn('why="no power"', line)

    def test_restart_begins_a_lease_of_ten_minutes_anew_and_says_so(self):
        with harness.Server(store=self.sqlite()) as server:
            silo = {"siloId": "s0", "address": "10.0.0.1", "port": 1, "leaseTtl": "600s"}
            self.assertEqual(200, server.curl("POST", "/v1/silos", {"silo": silo}).status)
            self.assertNotIn("expiryPause", self.status(server))
            server.restart()
            status = self.status(server)
            self.assertEqual("EXPIRY_PAUSE_NEW_LEASES", status["expiryPause"])
            self.assertGreater(float(status["expiryPauseLeft"].rstrip("s")), 500)
            self.assertIn("leases began anew", server.log())
            self.beat(server, 1)
            self.assertNotIn("expiryPause", self.status(server))


if __name__ == "__main__":
    harness.main()
