#!/usr/bin/python3
"""Real faults on a real Redis, each run judged by what its clients saw."""

import re
import sys
import time
from pathlib import Path

import grpc

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import redis_harness
from redis_harness import Proxy, RedisServer, harness, signal, until
from workload import Beats, Workload, beat, register

FAST = ("--redis-timeout", "500ms", "--min-lease-ttl", "500ms")


def age_s(server):
    text = server.curl("GET", "/v1/status").json.get("age", "0s")
    return float(text.rstrip("s"))


def cluster_age_s(server):
    metrics = server.curl("GET", "/metrics").body
    return float(re.search(r'^qvt_cluster_age_seconds\{cluster="default"\} (\S+)$', metrics, re.MULTILINE).group(1))


def position(server):
    request = harness.messages().GetClusterStatusRequest(linearizable=True)
    return server.stub().GetClusterStatus(request, timeout=10).position


def found(server, actor_type, **wanted):
    request = harness.messages().FindCompatibleSilosRequest(actor_type=actor_type, **wanted)
    answer = server.stub().FindCompatibleSilos(request, timeout=10)
    return [silo.silo_id for silo in answer.silos], answer


class TestFaults(redis_harness.FaultCase):
    def replicas(self, redis, count=2, *args):
        return [self.replica(redis.url, *FAST, *args) for _ in range(count)]

    def test_killed_and_restarted_with_its_file_nothing_is_lost(self):
        redis = self.use(RedisServer(aof=True))
        load = Workload(self.replicas(redis)).start()
        for _ in range(3):
            load.progress()
            redis.restart()
        load.progress()
        self.assertEqual(load.judge(), [])

    def test_stopped_for_a_while_nobody_expires_and_reads_go_on(self):
        redis = self.use(RedisServer())
        servers = self.replicas(redis)
        load = Workload(servers).start()
        load.progress()
        stub = servers[0].stub()
        messages = load.messages
        request = messages.RegisterSiloRequest(silo=messages.SiloInfo(silo_id="short", address="a", port=1))
        request.silo.lease_ttl.FromSeconds(4)
        stub.RegisterSilo(request, timeout=10)
        redis.signal(signal.SIGSTOP)
        try:
            until(lambda: all(age_s(server) > 6 for server in servers), what="the age")
            self.assertTrue(stub.ListSilos(messages.ListSilosRequest(), timeout=5).silos)
            for server in servers:
                self.assert_degraded(server)
                refused = server.curl("POST", "/v1/silos", {"silo": {"siloId": "x", "address": "a", "port": 1}})
                self.assertEqual(refused.status, 503, refused)
                self.assertIn("RetryInfo", refused.body)
        finally:
            redis.signal(signal.SIGCONT)
        until(lambda: all(age_s(server) == 0 for server in servers), what="recovery")
        for _ in range(5):
            beat(stub, "short")
        for server in servers:
            ready = server.curl("GET", "/readyz").json
            self.assertEqual((ready["status"], ready["ageMs"], ready["clusters"]), ("ready", 0, []))
            self.assertEqual(cluster_age_s(server), 0)
        load.progress()
        self.assertEqual(load.judge(), [])
        self.assertRegex(servers[0].log(), r'event="store out of reach" cluster=default age_ms=\d+')
        self.assertIn("store answers again", servers[0].log())

    def assert_degraded(self, server):
        ready = server.curl("GET", "/readyz")
        self.assertEqual((ready.status, ready.json["status"]), (200, "degraded"))
        self.assertIn("out of reach", ready.json["message"])
        self.assertGreater(ready.json["ageMs"], 6000)
        self.assertEqual([cluster["cluster"] for cluster in ready.json["clusters"]], ["default"])
        self.assertGreater(cluster_age_s(server), 6)

    def test_stopped_for_30_s_silos_come_back(self):
        redis = self.use(RedisServer())
        servers = self.replicas(redis)
        load = Workload(servers, readers=0).start()
        load.progress()
        redis.signal(signal.SIGSTOP)
        until(lambda: all(age_s(server) > 30 for server in servers), 60, "half a minute")
        redis.signal(signal.SIGCONT)
        load.progress()
        self.assertEqual(load.judge(), [])
        silos = servers[0].stub().ListSilos(load.messages.ListSilosRequest(page_size=1000), timeout=10).silos
        self.assertEqual({load.messages.SiloStatus.Name(silo.status) for silo in silos}, {"SILO_STATUS_ACTIVE"})

    def test_cut_in_the_middle_of_a_script_call_nothing_is_applied_twice(self):
        redis = self.use(RedisServer())
        proxy = Proxy(redis.port)
        self.addCleanup(proxy.close)
        servers = [self.replica(redis.url, *FAST), self.replica(proxy.url, *FAST)]
        load = Workload(servers).start()
        for cut_after in (100, 700, 3000, 9000, 20000):
            load.progress(5)
            proxy.cut_after = cut_after
            until(lambda: proxy.cut_after is None, what="the cut")
        load.progress()
        self.assertEqual(load.judge(), [])

    def test_answers_that_are_lost_on_the_way_nothing_is_applied_twice(self):
        redis = self.use(RedisServer())
        proxy = Proxy(redis.port)
        self.addCleanup(proxy.close)
        servers = [self.replica(redis.url, *FAST), self.replica(proxy.url, *FAST)]
        load = Workload(servers).start()
        for _ in range(10):
            load.progress(3)
            proxy.lose_answers = 3
            until(lambda: proxy.lose_answers == 0, what="the loss")
        load.progress()
        self.assertEqual(load.judge(), [])

    def test_replies_delayed_by_half_a_second_are_only_slow(self):
        redis = self.use(RedisServer())
        proxy = Proxy(redis.port)
        self.addCleanup(proxy.close)
        servers = [self.replica(proxy.url), self.replica(proxy.url)]
        load = Workload(servers).start()
        load.progress()
        proxy.delay_s = 0.25  # each way
        # The next turn of one that lost is over before its append gets there: who commits is left to chance (docs/reference/redis.md).
        load.progress_of_some(20)
        proxy.delay_s = 0
        load.progress()
        self.assertEqual(load.judge(), [])

    def test_emptied_it_is_made_anew_and_the_loss_is_told(self):
        redis = self.use(RedisServer())
        servers = self.replicas(redis, 2, "--lease-ttl", "4s")
        load = Workload(servers).start()
        policy = servers[0].curl("PUT", "/v1/actor-types/T/policy", {"policy": {"mode": "COMPATIBILITY_MODE_MINOR"}})
        self.assertEqual(policy.status, 200, policy)
        load.progress()
        before = servers[0].curl("GET", "/v1/status").json["position"]["storeId"]
        redis.cli("FLUSHALL")
        until(lambda: servers[1].stub().GetClusterStatus(
            load.messages.GetClusterStatusRequest(linearizable=True), timeout=10).position.store_id
            not in ("", before), what="another store_id")
        until(lambda: all("history lost" in server.log() for server in servers), what="the log")
        for server in servers:
            self.assertRegex(server.curl("GET", "/metrics").body, r"\nqvt_histories_lost_total [1-9]\d*\n")
        load.progress()
        until(lambda: all(age_s(server) == 0 for server in servers), what="the end of the old view")
        kept = servers[1].curl("GET", "/v1/actor-types/T/policy")
        self.assertIn("MINOR", kept.body)
        lost = load.judge(may_lose=True)
        self.assertTrue(lost)
        self.assertEqual({write[4][0] for write in lost}, {before})
        self.assertTrue(all(watcher.resets > 0 for watcher in load.history.watchers))

    def test_emptied_the_old_view_is_shown_for_one_lease_and_marked_stale(self):
        redis = self.use(RedisServer())
        servers = self.replicas(redis, 2, "--lease-ttl", "10s")
        register(servers[0], "before", "T", lease_ms=60000)
        before = position(servers[0])
        self.assertEqual(found(servers[1], "T", linearizable=True)[0], ["before"])
        redis.cli("FLUSHALL")
        until(lambda: all(position(server).store_id not in ("", before.store_id) for server in servers),
              what="another store_id")
        register(servers[0], "after", "T", lease_ms=60000)
        for server in servers:
            silos, answer = found(server, "T")
            self.assertEqual((silos, answer.position), (["before"], before))
            self.assertGreater(answer.age.ToMilliseconds(), 0)
            listed = server.curl("GET", "/v1/silos").json
            self.assertEqual([silo["siloId"] for silo in listed["silos"]], ["before"])
            self.assertIn("age", listed)
            self.assertEqual(found(server, "T", linearizable=True)[0], ["after"])
        for server in servers:
            until(lambda: found(server, "T")[0] == ["after"], what="the end of the old view")
            self.assertEqual(found(server, "T")[1].age.ToMilliseconds(), 0)
        with self.assertRaises(grpc.RpcError) as raised:
            servers[1].stub().Heartbeat(harness.messages().HeartbeatRequest(silo_id="before"), timeout=5)
        self.assertEqual(raised.exception.code(), grpc.StatusCode.NOT_FOUND)

    def test_emptied_while_no_replica_knew_it_is_a_new_cluster(self):
        redis = self.use(RedisServer())
        first = self.replica(redis.url, *FAST)
        register(first, "before", "T")
        before = position(first)
        first.stop()
        redis.cli("FLUSHALL")
        server = self.replica(redis.url, *FAST)
        self.assertEqual((position(server).revision, found(server, "T")[0], age_s(server)), (0, [], 0))
        register(server, "after", "T")
        now = position(server)
        self.assertNotEqual(now.store_id, before.store_id)
        self.assertEqual(now.revision, 1)
        with self.assertRaises(grpc.RpcError) as raised:
            found(server, "T", min_position=before)
        self.assertEqual(harness.error_info(raised.exception)[1], "HISTORY_LOST")

    def test_a_replica_cut_from_redis_only_serves_old_answers_and_heals(self):
        redis = self.use(RedisServer())
        proxy = Proxy(redis.port)
        self.addCleanup(proxy.close)
        servers = [self.replica(redis.url, *FAST), self.replica(proxy.url, *FAST)]
        load = Workload(servers).start()
        load.progress()
        proxy.open = False
        proxy.cut()
        until(lambda: age_s(servers[1]) > 2, what="the age")
        self.assertEqual(age_s(servers[0]), 0)
        with self.assertRaises(grpc.RpcError) as raised:
            servers[1].stub().ListSilos(load.messages.ListSilosRequest(linearizable=True), timeout=10)
        self.assertEqual(harness.error_info(raised.exception)[0], "UNAVAILABLE")
        proxy.open = True
        load.progress()
        self.assertEqual(load.judge(), [])

    def test_a_replica_killed_leaves_the_others_and_its_watchers_go_on(self):
        redis = self.use(RedisServer())
        servers = self.replicas(redis, 3)
        load = Workload(servers, watchers=3).start()
        load.progress()
        servers[2].restart(crash=True, same_ports=True)
        load.progress()
        self.assertEqual(load.judge(), [])

    def test_a_replica_stopped_past_its_silos_leases_expires_nobody_wrongly(self):
        redis = self.use(RedisServer())
        servers = self.replicas(redis, 2)
        messages = harness.messages()
        beats = Beats(servers[:1], [f"s{i}" for i in range(3)])
        # Those that the stopped replica heard last: it must not believe its own clock.
        for silo in beats.silos:
            beat(servers[1].stub(), silo)
        servers[1].process.send_signal(signal.SIGSTOP)
        beats.start().more(10)
        servers[1].process.send_signal(signal.SIGCONT)
        beats.more(5)
        silos = servers[1].stub().ListSilos(messages.ListSilosRequest(linearizable=True), timeout=10).silos
        beats.stop()
        self.assertEqual([messages.SiloStatus.Name(silo.status) for silo in silos], ["SILO_STATUS_ACTIVE"] * 3)

    def test_a_pause_of_expiry_outlives_replicas_that_come_and_stop(self):
        redis = self.use(RedisServer())
        short = ("--redis-timeout", "500ms", "--lease-ttl", "2s")  # a window of 4 s
        servers = [self.replica(redis.url, *short) for _ in range(2)]
        gone = Beats(servers[:1], [f"gone{i}" for i in range(5)]).start()
        living = Beats(servers[:1], [f"lives{i}" for i in range(5)]).start()
        living.more(14)
        gone.stop()
        self.addCleanup(living.stop)

        def paused(server):
            return server.curl("GET", "/v1/status?linearizable=true").json.get("expiryPaused", False)

        until(lambda: paused(servers[0]), what="the pause")
        servers.append(self.replica(redis.url, *short))
        living.more(8)
        self.assertEqual([paused(server) for server in servers], [True] * 3)
        servers[1].process.send_signal(signal.SIGSTOP)
        living.more(8)
        servers[1].process.send_signal(signal.SIGCONT)
        living.more(8)
        self.assertEqual([paused(server) for server in servers], [True] * 3)
        silos = servers[1].curl("GET", "/v1/silos?linearizable=true").json["silos"]
        self.assertEqual({silo["status"] for silo in silos}, {"SILO_STATUS_ACTIVE"})

    def test_three_replicas_under_load_and_the_farthest_does_not_starve(self):
        redis = self.use(RedisServer())
        proxy = Proxy(redis.port)
        self.addCleanup(proxy.close)
        proxy.delay_s = 0.001  # each way
        servers = [self.replica(redis.url), self.replica(redis.url), self.replica(proxy.url)]
        load = Workload(servers, silos=100, writers=10).start()
        time.sleep(60)
        load.stop()
        print(f"commits {load.committed}, longest waits {load.longest_wait} commits of others")
        self.assertGreater(load.committed[2], load.committed[0] / 50)
        # Not in seconds: a machine that is busy with something else makes pauses for all. This is the work of some of them.
        self.assertLess(load.longest_wait[2], 3000)
        self.assertEqual(load.judge(), [])


if __name__ == "__main__":
    redis_harness.main()
