#!/usr/bin/python3
"""What clients see of a fail-over: two trackers, a master with two replicas, three Sentinels that notice a loss after 0.8 s.

usage: measure_fail_over.py planned|killed|stopped [FLAG...]    with the qvtd in $QVT_BIN_DIR; the flags are for every Redis
"""

import signal
import sys
import threading
import time

import grpc

from imports import harness
from history import Watcher
from redis_harness import RedisServer, Sentinel, until

SILOS, LEASE_S = 100, 6
BEFORE_S, AFTER_S = 3, 15


class Writer(threading.Thread):
    """Writes to one tracker, 10 ms after each answer."""

    def __init__(self, server, number):
        super().__init__(daemon=True)
        self.server, self.silo = server, f"writer-{number}"
        self.stopping = threading.Event()
        self.refused, self.histories, self.longest_s = 0, set(), 0.0

    def run(self):
        messages, number, last = harness.messages(), 0, time.monotonic()
        while not self.stopping.wait(0.01):
            number += 1
            silo = messages.SiloInfo(silo_id=self.silo, address=self.silo, port=1, labels={"n": str(number)})
            try:
                answer = self.server.stub().RegisterSilo(messages.RegisterSiloRequest(silo=silo), timeout=30)
            except grpc.RpcError:
                self.refused += 1
                continue
            self.histories.add(answer.position.store_id)
            self.longest_s = max(self.longest_s, time.monotonic() - last)
            last = time.monotonic()


class Heart(threading.Thread):
    """Silos that beat three times a lease, and never register again."""

    def __init__(self, server, name):
        super().__init__(daemon=True)
        self.stub, self.messages = server.stub(), harness.messages()
        self.stopping = threading.Event()
        self.refused, self.lost, self.silos = 0, set(), {}
        for number in range(SILOS // 2):
            silo = self.messages.SiloInfo(silo_id=f"{name}-{number}", address=f"{name}-{number}", port=1)
            silo.actor_type_versions["Order"].version = "1.0.0"
            request = self.messages.RegisterSiloRequest(silo=silo)
            request.silo.lease_ttl.FromSeconds(LEASE_S)
            self.silos[silo.silo_id] = self.stub.RegisterSilo(request, timeout=30).silo.incarnation

    def run(self):
        while not self.stopping.wait(LEASE_S / 3):
            for silo, incarnation in self.silos.items():
                request = self.messages.HeartbeatRequest(silo_id=silo, incarnation=incarnation)
                try:
                    self.stub.Heartbeat(request, timeout=30)
                except grpc.RpcError as error:
                    if error.code() == grpc.StatusCode.UNAVAILABLE:
                        self.refused += 1
                    else:
                        self.lost.add(silo)


class Caller(threading.Thread):
    """Asks one tracker who serves, 10 ms after each answer. An answer without silos counts as failed."""

    def __init__(self, server):
        super().__init__(daemon=True)
        self.stub, self.messages = server.stub(), harness.messages()
        self.stopping = threading.Event()
        self.finds, self.failed = 0, 0

    def run(self):
        while not self.stopping.wait(0.01):
            self.finds += 1
            try:
                request = self.messages.FindCompatibleSilosRequest(actor_type="Order", version="1.0.0")
                self.failed += not self.stub.FindCompatibleSilos(request, timeout=5).silos
            except grpc.RpcError:
                self.failed += 1


def deploy(started, flags):
    """The master and the Sentinels; all that runs is in `started`."""
    def start(server):
        started.append(server)
        return server.start()

    master = start(RedisServer(*flags))
    for _ in range(2):
        replica = start(RedisServer("--replicaof", "127.0.0.1", str(master.port), *flags))
        until(lambda: "master_link_status:up" in replica.cli("INFO", "replication"), what="the replica")
    sentinels = [start(Sentinel(master.port)) for _ in range(3)]
    for sentinel in sentinels:
        until(lambda: {"num-other-sentinels\n2", "num-slaves\n2"} <= set(pairs(sentinel)), what="the Sentinels")
    return master, sentinels


def pairs(sentinel):
    words = sentinel.cli("SENTINEL", "master", "mymaster").split("\n")
    return ["\n".join(pair) for pair in zip(words[::2], words[1::2])]


def measure(how, started, flags):
    master, sentinels = deploy(started, flags)
    url = "redis+sentinel://" + ",".join(sentinel.address for sentinel in sentinels) + "/mymaster"
    servers = [harness.Server(url).start() for _ in range(2)]
    started += [Ended(server) for server in servers]
    hearts = [Heart(server, f"silo-{number}") for number, server in enumerate(servers)]
    writers = [Writer(server, number) for number, server in enumerate(servers)]
    callers = [Caller(server) for server in servers]
    watchers = [Watcher([server], harness.messages()) for server in servers]
    for thread in hearts + writers + callers + watchers:
        thread.start()
    time.sleep(BEFORE_S)
    resets = sum(watcher.resets for watcher in watchers)
    if how == "planned":
        sentinels[0].cli("SENTINEL", "FAILOVER", "mymaster")
    else:
        master.signal(signal.SIGKILL if how == "killed" else signal.SIGSTOP)
    time.sleep(AFTER_S)
    for thread in hearts + writers + callers:
        thread.stopping.set()
        thread.join()
    print(f"{how}: {max(writer.longest_s for writer in writers):.2f} s without a write, "
          f"{sum(writer.refused for writer in writers)} writes and {sum(heart.refused for heart in hearts)} heartbeats refused, "
          f"{sum(caller.failed for caller in callers)} of {sum(caller.finds for caller in callers)} finds failed, "
          f"{len(set.union(*(writer.histories for writer in writers))) - 1} histories lost, "
          f"{sum(len(heart.lost) for heart in hearts)} leases lost, "
          f"{sum(watcher.resets for watcher in watchers) - resets} resets of {len(watchers)} watchers")
    for watcher in watchers:
        watcher.stop()


class Ended:
    """A tracker whose end is like that of a Redis."""

    def __init__(self, server):
        self.close = server.kill


def main():
    if len(sys.argv) < 2 or sys.argv[1] not in ("planned", "killed", "stopped"):
        sys.exit(__doc__)
    started = []
    try:
        measure(sys.argv[1], started, sys.argv[2:])
    finally:
        for server in reversed(started):
            server.close()


if __name__ == "__main__":
    main()
