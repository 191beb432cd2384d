#!/usr/bin/python3
"""Clients leave a tracker that is cut off, silent or no tracker, however users have named their trackers."""

import re
import time
import urllib.request

import private_network
from private_network import await_line, harness, metric, redis_harness
from harness import QVTCTL, until

# The resolver keeps this order, because all have the same prefix in common with 127.0.0.1 (RFC 3484 §6).
ADDRESSES = ["127.0.0.4", "127.0.0.5", "127.0.0.6"]
TIMEOUTS = "defaults\n    timeout connect 5s\n    timeout client 1m\n    timeout server 1m\n"
CONNECTIONS = 'qvt_connections_total{protocol="grpc"}'
CHECK_RESULTS = """
frontend check_results
    mode http
    bind 127.0.0.1:7071
    timeout client 1m
    http-request set-var(txn.first) srv_is_up(qvt_trackers/tracker-1)
    http-request set-var(txn.second) srv_is_up(qvt_trackers/tracker-2)
    http-request return content-type text/plain lf-string "%[var(txn.first)] %[var(txn.second)]"
"""


class Scene(private_network.TestCase):
    """Trackers on one Redis, in a rollout that gives the actor order-1 to 2.0.0."""

    tracker_count = 2

    def setUp(self):
        super().setUp()
        redis = self.use(redis_harness.RedisServer())
        self.links = [self.use(redis_harness.Proxy(redis.port)) for _ in range(self.tracker_count)]
        self.trackers = [self.tracker(address, link.url) for address, link in zip(ADDRESSES, self.links)]
        self.good = self.trackers[-1]
        for version in ("1.0.0", "2.0.0"):
            self.register(self.good, version)
        self.ask(self.good.grpc, "rollout start Order 2.0.0 --from 1.0.0 --steps 99%,100% --step-time 1h")
        self.endpoints = self.name_trackers()

    def start_clients(self):
        self.served = self.proxy(self.endpoints)
        self.callers = [self.follower(mode, self.endpoints) for mode in ("cached", "asking")]
        self.watch = self.spawn(QVTCTL, "watch", "--kind", "rollout", "-o", "json", "--endpoint", self.endpoints)
        self.assertEqual("registered", self.follower("silo", self.endpoints).read_line())

        await_line(self.watch, "walkEnd")
        for caller in self.callers:
            await_line(caller, "2.0.0 fresh")
        until(lambda: self.served() == "2.0.0", what="the first routes")

    def cut(self, links):
        for link in links:
            link.open = False
            link.cut()

    def await_way_to_good_tracker(self):
        """A client that chooses its tracker by itself has nothing to wait for."""

    def check_that_a_rollback_reaches_all_clients(self):
        self.ask(self.good.grpc, "rollout rollback Order")
        began = time.monotonic()
        until(lambda: self.served() == "1.0.0", timeout_s=10, what="the rollback in the proxy")
        print(f"the rollback reached the proxy after {time.monotonic() - began:.1f} s")

        await_line(self.watch, "ROLLED_BACK")
        for caller in self.callers:
            await_line(caller, "1.0.0 fresh")

        self.await_way_to_good_tracker()
        self.assertNotIn("age", self.ask(self.endpoints, "rollout status Order"))
        self.ask(self.endpoints, "silo cordon silo-2.0.0")

        until(lambda: metric(self.good, "qvt_heartbeats_total") > 0, what="a heartbeat at the good tracker")
        self.assertEqual("SILO_STATUS_ACTIVE", self.good.curl("GET", "/v1/silos/follower").json["silo"]["status"])

    def check_that_clients_outlast_redis(self):
        self.start_clients()
        self.cut(self.links)
        for caller in self.callers:
            await_line(caller, "2.0.0 aged")
        for tracker in self.trackers:
            until(lambda: tracker.curl("GET", "/readyz/writes").status == 503, what="a failed check")

        # Three clients watch, and each reconnects three times at once, and then every 3 s.
        until(lambda: sum(metric(each, "qvt_watches_total") for each in self.trackers) >= 3 * 5, what="new watches")
        self.assertEqual("2.0.0", self.served())
        self.assertIn("age", self.ask(self.endpoints, "rollout status Order"))

        self.links[-1].open = True
        until(lambda: self.good.curl("GET", "/readyz/writes").status == 200, what="the return of Redis")
        self.check_that_a_rollback_reaches_all_clients()


class Failover:
    def test_cut_trackers_are_left(self):
        self.start_clients()
        self.cut(self.links[:-1])
        self.check_that_a_rollback_reaches_all_clients()

    def test_silent_tracker_is_left(self):
        self.start_clients()
        self.freeze(self.trackers[0])
        self.good = self.trackers[1]
        self.check_that_a_rollback_reaches_all_clients()


class HostNames(Failover, Scene):
    def name_trackers(self):
        self.dns.set("one.test", ADDRESSES[0])
        self.dns.set("two.test", ADDRESSES[1])
        return "one.test:7070,two.test:7070"


class OneName(Failover, Scene):
    tracker_count = 3

    def name_trackers(self):
        self.dns.set("trackers.test", *ADDRESSES)
        return "trackers.test:7070"

    def test_other_programs_at_the_name_are_left(self):
        config = TIMEOUTS
        for tracker, status in zip(self.trackers, (404, 403)):
            tracker.stop()
            tracker.release()
            config += f"frontend says_{status}\n    mode http\n    bind {tracker.grpc} proto h2\n"
            config += f"    http-request return status {status}\n"
        self.run_haproxy(config)
        until(lambda: "HTTP status 403" in self.attempt(self.trackers[1].grpc, "status").stderr, what="the other programs")

        self.start_clients()
        self.check_that_a_rollback_reaches_all_clients()

    def test_name_is_looked_up_again(self):
        self.dns.set("trackers.test", ADDRESSES[0])
        self.start_clients()
        self.dns.set("trackers.test", ADDRESSES[-1])
        self.cut(self.links[:1])
        self.check_that_a_rollback_reaches_all_clients()


class TcpBalancer(Failover, Scene):
    """It passes whole connections on, and leaves them open when their tracker fails the check."""

    def name_trackers(self):
        self.run_haproxy(TIMEOUTS + "listen trackers\n    bind 127.0.0.1:7070\n    option httpchk GET /readyz/writes\n"
                         f"    server one {ADDRESSES[0]}:7070 check port 7080 inter 1s fall 1\n"
                         f"    server two {ADDRESSES[1]}:7070 backup\n")
        return "127.0.0.1:7070"


class BalancerOfTheManual(Failover, Scene):
    def name_trackers(self):
        page = (harness.ROOT / "docs/reference/run-trackers.md").read_text()
        recipe = re.search(r"^frontend qvt\n[^`]*", page, re.MULTILINE).group(0).replace("bind :", "bind 127.0.0.1:")
        self.run_haproxy(recipe.replace("10.0.0.1", ADDRESSES[0]).replace("10.0.0.2", ADDRESSES[1]) + CHECK_RESULTS)
        return "localhost:7070"

    def await_way_to_good_tracker(self):
        """HAProxy chooses a tracker for each call. Until the check fails, all retries of a command may reach the bad tracker."""
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        until(lambda: direct.open("http://127.0.0.1:7071/").read() == b"0 1", what="the load balancer's checks")

    def test_watches_survive_while_all_trackers_lack_redis(self):
        self.check_that_clients_outlast_redis()


class OnlyTracker(Scene):
    tracker_count = 1

    def name_trackers(self):
        return self.good.grpc

    def test_clients_keep_their_caches_and_do_not_flood_it(self):
        began = time.monotonic()
        self.check_that_clients_outlast_redis()

        # Six channels last: two of the proxy, and one of each other client. The commands make fewer than 12 connections.
        allowed = 6 * (1 + 3 + (time.monotonic() - began) / 3) + 12
        self.assertLessEqual(metric(self.good, CONNECTIONS), allowed)


if __name__ == "__main__":
    private_network.main()
