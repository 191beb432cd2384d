#!/usr/bin/python3
"""What it costs to restart each of three trackers on one Redis, while stock gRPC clients and silos with libqvt know all three.

usage: test_restart.py [--measure ROUNDS]
With --measure, prints what planned restarts and kill -9 cost. Without it, no call may fail.
"""

import json
import os
import queue
import subprocess
import sys
import threading
import time

import grpc

from imports import harness
from fleet import Silo
from redis_harness import RedisServer

ROUNDS = int(sys.argv[2]) if sys.argv[1:2] == ["--measure"] else 0

TRACKERS = 3
PAUSE_S = 0.005
LEASE_MS = 15000


class Caller(threading.Thread):
    """Calls again and again over stock grpcio, with no second try. The channel knows every tracker."""

    def __init__(self, name, servers, policy="pick_first"):
        super().__init__(daemon=True)
        self.kind = f"{name}, `{policy}`"
        self.messages = harness.messages()
        options = [("grpc.use_local_subchannel_pool", 1),
                   ("grpc.service_config", json.dumps({"loadBalancingConfig": [{policy: {}}]}))]
        self.channel = grpc.insecure_channel("ipv4:" + ",".join(server.grpc for server in servers), options)
        self.stub = self.messages.grpc_stub(self.channel)
        self.answered = 0
        self.failures = []
        self.slowest_s = 0.0
        self.is_over = threading.Event()

    def run(self):
        while not self.is_over.wait(PAUSE_S):
            began = time.monotonic()
            try:
                self.call()
                self.answered += 1
            except grpc.RpcError as error:
                self.failures.append(harness.error_info(error))
            self.slowest_s = max(self.slowest_s, time.monotonic() - began)

    def end(self):
        self.is_over.set()
        self.join()
        self.channel.close()


class Finds(Caller):
    def call(self):
        request = self.messages.FindCompatibleSilosRequest(actor_type="Fleet")
        if not self.stub.FindCompatibleSilos(request, timeout=10).silos:
            self.failures.append("no silo")


class SpreadFinds(Finds):
    """Over all trackers in turn. Nobody else lists policies, so a tracker that was asked for them has this client back."""

    def __init__(self, name, servers):
        super().__init__(name, servers, "round_robin")

    def call(self):
        super().call()
        self.stub.ListPolicies(self.messages.ListPoliciesRequest(), timeout=10)


class Registrations(Caller):
    def call(self):
        info = self.messages.SiloInfo(silo_id="written", address="10.0.0.1", port=1, labels={"n": str(self.answered)})
        self.stub.RegisterSilo(self.messages.RegisterSiloRequest(silo=info), timeout=10)


class Heartbeats(Caller):
    """Each tracker that stops ends the stream. The same heartbeat goes out on another one then, once."""

    def __init__(self, *args):
        super().__init__(*args)
        self.requests = self.stream = None
        self.streams_ended = []

    def ask(self):
        if self.stream is None:
            self.requests = queue.SimpleQueue()
            self.stream = self.stub.HeartbeatStream(iter(self.requests.get, None))
        self.requests.put(self.messages.HeartbeatRequest(silo_id="beating"))
        next(self.stream)

    def leave(self):
        self.requests.put(None)
        self.stream = None

    def call(self):
        try:
            self.ask()
        except grpc.RpcError as error:
            self.streams_ended.append(harness.error_info(error)[:2])
            self.leave()
            self.ask()

    def end(self):
        self.is_over.set()
        self.join()
        self.leave()
        self.channel.close()


class Restart(harness.TestCase):
    def setUp(self):
        super().setUp()
        redis = RedisServer().start()
        self.addCleanup(redis.close)
        self.servers = [self.serve(store=redis.url, long_leases=False) for _ in range(TRACKERS)]
        endpoints = [server.grpc for server in self.servers]
        self.silos = []
        for i in range(TRACKERS):
            self.silos.append(Silo(f"silo-{i}", endpoints[i:] + endpoints[:i], LEASE_MS))
            self.addCleanup(self.silos[-1].close)
        for silo in self.silos:
            silo.await_line("active")
        self.register("beating")
        environment = {**os.environ, "QVT_ENDPOINTS": ",".join(endpoints)}
        command = [harness.BIN_DIR / "example_silo", "example", "11111"]
        self.example = subprocess.Popen(command, env=environment, stdout=subprocess.PIPE)
        self.addCleanup(self.end_example)
        harness.until(lambda: self.incarnation("example"), what="example_silo")

    def end_example(self):
        self.example.terminate()
        self.example.wait(harness.PATIENCE_S)
        self.example.stdout.close()

    def incarnation(self, silo_id):
        """None: nobody has registered it."""
        return self.servers[0].curl("GET", f"/v1/silos/{silo_id}").json.get("silo", {}).get("incarnation")

    def register(self, silo_id):
        answer = self.servers[0].curl("POST", "/v1/silos", {"silo": {"siloId": silo_id, "address": "h", "port": 1}})
        self.assertEqual(200, answer.status)

    def start_callers(self):
        turned = self.servers[1:] + self.servers[:1]
        callers = [Finds("finds", self.servers), SpreadFinds("finds", turned),
                   Registrations("registrations", turned), Heartbeats("heartbeats on a stream", self.servers)]
        for caller in callers:
            caller.start()
        self.progress(callers)
        return callers

    def progress(self, callers, more=20):
        before = [caller.answered for caller in callers]
        harness.until(lambda: all(caller.answered >= then + more for caller, then in zip(callers, before)))

    def is_known_again(self, server):
        return 'method="ListPolicies",protocol="grpc",code="OK"' in server.curl("GET", "/metrics").body

    def restart_each(self, callers, crash):
        """The next one stops when clients have found the last one again. gRPC lets them try after a second or more."""
        for server in self.servers:
            server.restart(crash=crash, same_ports=True)
            harness.until(lambda: self.is_known_again(server))
            self.progress(callers)

    def silo_failures(self):
        lines = [line for silo in self.silos for line in silo.lines]
        return [line for line in lines if line.words[0] == "failed" or line.words[:2] == ["lease", "lost"]]


class Planned(Restart):
    def test_it_costs_no_call(self):
        incarnation = self.incarnation("example")
        callers = self.start_callers()
        self.restart_each(callers, crash=False)
        for caller in callers:
            caller.end()
            self.assertEqual([], caller.failures, caller.kind)
        self.assertEqual({("UNAVAILABLE", "SHUTTING_DOWN")}, set(callers[-1].streams_ended))
        self.assertEqual([], self.silo_failures())
        self.assertEqual(incarnation, self.incarnation("example"))


class Measured(Restart):
    """Prints how many calls failed, of how many, and how long the slowest took."""

    def measure(self, crash):
        callers = self.start_callers()
        for _ in range(ROUNDS):
            self.restart_each(callers, crash)
        print(f"\n{'kill -9' if crash else 'SIGTERM'}, {ROUNDS * TRACKERS} times")
        for caller in callers:
            caller.end()
            calls = caller.answered + len(caller.failures)
            print(f"{caller.kind}: {len(caller.failures)} of {calls}, {caller.slowest_s * 1000:.0f} ms, {set(caller.failures)}")
        for silo in self.silos:
            silo.say("rest")
        totals = [silo.await_line("totals").words for silo in self.silos]
        cached, asked = (sum(int(words[i]) for words in totals) for i in (1, 2))
        print(f"libqvt: {self.silo_failures()} of {asked} finds that ask a tracker and {cached} from the snapshot")

    def test_planned_restart(self):
        self.measure(crash=False)

    def test_kill_9(self):
        self.measure(crash=True)


if __name__ == "__main__":
    sys.argv[1:] = ["Measured"] if ROUNDS else ["--except", "Measured"]
    harness.main()
