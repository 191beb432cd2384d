#!/usr/bin/python3
"""Trackers on one Redis that stand still. Those that run meanwhile know who is alive; if none runs, that time counts for
nobody."""

import base64
import os
import signal
import subprocess
import time
from pathlib import Path

from imports import harness
import redis_harness
from redis_harness import RedisServer, until

LEASE_S = 2
TICK_LIMIT_S = 2  # leases begin anew if Redis ran no script for longer


class StandStill(redis_harness.TestCase):
    def setUp(self):
        super().setUp()
        self.redis = self.use(RedisServer())

    def pause(self, server):
        return server.curl("GET", "/v1/status").json.get("expiryPause")

    def await_pause(self, server, reason):
        try:
            until(lambda: self.pause(server) == reason, what=reason)
        except AssertionError as error:
            redis = Path(f"/proc/{self.redis.process.pid}/stat").read_text().split()[2]
            self.fail(f"{error}; Redis is in state {redis}; the status is {server.curl('GET', '/v1/status')}")

    def register(self, server, lease_s=LEASE_S):
        silo = {"siloId": "s1", "address": "10.0.0.1", "port": 1, "leaseTtl": f"{lease_s}s",
                "instanceId": base64.b64encode(os.urandom(16)).decode()}
        self.assertEqual(200, server.curl("POST", "/v1/silos", {"silo": silo}).status)

    def stop_for(self, server, seconds, meanwhile):
        server.process.send_signal(signal.SIGSTOP)
        try:
            end = time.monotonic() + seconds
            while time.monotonic() < end:
                meanwhile()
                time.sleep(0.2)
        finally:
            server.process.send_signal(signal.SIGCONT)

    def test_sole_tracker_hears_the_heartbeat_that_waits(self):
        for seconds in (LEASE_S + 1, LEASE_S - 0.3):
            self.redis.cli("FLUSHALL")  # or else the silo of the round before might expire in this one
            with self.subTest(seconds=seconds), harness.Server(store=self.redis.url) as server:
                self.register(server)
                command = ["curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "-d", "{}"]
                command += [server.url("/v1/silos/s1/heartbeat")]
                beats = []
                self.stop_for(server, seconds,
                              lambda: beats or beats.append(subprocess.Popen(command, stdout=subprocess.PIPE)))
                self.assertEqual(b"200", beats[0].communicate(timeout=harness.PATIENCE_S)[0], server.log())
                self.assertNotIn("silo expired", server.log())

    def test_tracker_that_wakes_believes_the_one_that_ran(self):
        with harness.Server(store=self.redis.url) as sleeper, harness.Server(store=self.redis.url) as runner:
            # The runner takes a while to find a new cluster. That must not use up the silo's short lease.
            self.assertEqual(200, sleeper.curl("PUT", "/v1/policy", {"policy": {"mode": "MAJOR"}}).status)
            until(lambda: runner.curl("GET", "/v1/policies").json.get("policies"))
            # gRPC from this process, because a busy machine may need a second to start curl.
            pb, to_sleeper, to_runner = harness.messages(), sleeper.stub(), runner.stub()
            silo = pb.SiloInfo(silo_id="s1", address="10.0.0.1", port=1, lease_ttl={"seconds": LEASE_S})
            to_sleeper.RegisterSilo(pb.RegisterSiloRequest(silo=silo))
            beat = lambda: to_runner.Heartbeat(pb.HeartbeatRequest(silo_id="s1"))  # noqa: E731
            beat()
            self.stop_for(sleeper, 2 * LEASE_S, beat)
            begun = time.monotonic()
            while time.monotonic() < begun + LEASE_S:
                beat()
                time.sleep(0.2)
                silo = to_sleeper.GetSilo(pb.GetSiloRequest(silo_id="s1")).silo
                self.assertEqual((pb.SILO_STATUS_ACTIVE, False), (silo.status, silo.suspect))

    def test_silence_of_redis_begins_leases_anew_and_says_so(self):
        with harness.Server(store=self.redis.url) as server:
            self.register(server, lease_s=600)
            self.redis.signal(signal.SIGSTOP)
            try:
                # The tracker counts from the last answer, but Redis may have run a script after that.
                time.sleep(TICK_LIMIT_S + 0.1)
                self.await_pause(server, "EXPIRY_PAUSE_STORE_SILENT")
            finally:
                self.redis.signal(signal.SIGCONT)
            self.await_pause(server, "EXPIRY_PAUSE_NEW_LEASES")
            until(lambda: "leases began anew" in server.log())
            # If a busy machine stops the tracker for a while, leases begin anew once more, and need another heartbeat.
            until(lambda: server.curl("POST", "/v1/silos/s1/heartbeat", "{}").status == 200 and self.pause(server) is None)

    def test_a_restarted_silo_has_crashed_only_if_some_tracker_could_hear_its_stop(self):
        def restart_is_a_crash(server):
            until(lambda: server.curl("GET", "/v1/silos/s1").json.get("silo", {}).get("leaseRemainingMs"),
                  what="the look at the lease")
            self.register(server, lease_s=600)
            return "crashedAt" in server.curl("GET", "/v1/silos/s1").json["silo"]

        with harness.Server(store=self.redis.url) as server:
            self.register(server, lease_s=600)
        time.sleep(TICK_LIMIT_S + 0.1)

        with harness.Server(store=self.redis.url) as first:
            self.assertFalse(restart_is_a_crash(first))

            time.sleep(1)  # a tracker cannot tell an earlier heartbeat from the restart of all leases
            self.assertEqual(200, first.curl("POST", "/v1/silos/s1/heartbeat", "{}").status)
            with harness.Server(store=self.redis.url) as second:
                self.assertTrue(restart_is_a_crash(second))


if __name__ == "__main__":
    redis_harness.main()
