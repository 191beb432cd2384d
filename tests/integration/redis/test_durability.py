#!/usr/bin/python3
"""What a tracker checks in Redis when it starts, and how it goes on if Redis refuses writes or answers slowly."""

import json
import re
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from imports import harness
import redis_harness
from redis_harness import Proxy, RedisServer, Sentinel, until

CHECKED = {"QVT_REDIS_VOLATILE": "false"}
EVICTS = ("--maxmemory", "100mb", "--maxmemory-policy", "allkeys-lru")


class StartCase(redis_harness.TestCase):
    def register(self, server, silo_id="a", **fields):
        return server.curl("POST", "/v1/silos", {"silo": {"siloId": silo_id, "address": silo_id, "port": 1, **fields}})

    def fail_to_start(self, redis, url=None):
        command = [harness.BIN_DIR / "qvtd", "--grpc-listen=127.0.0.1:0", "--http-listen=127.0.0.1:0"]
        done = subprocess.run([*command, "--store", url or redis.url], capture_output=True, text=True, check=False,
                              timeout=harness.PATIENCE_S)
        self.assertNotIn("ready", done.stdout)
        return done.returncode, done.stderr


class Volatile(StartCase):
    def problems(self, server):
        status = json.loads(harness.qvtctl("status", "-o", "json", server=server).stdout)
        return [problem["text"] for problem in status.get("problems", []) if problem["kind"].endswith("STORE_VOLATILE")]

    def master_with_replica(self):
        master = self.use(RedisServer("--repl-diskless-sync-delay", "0"))
        self.use(RedisServer("--replicaof", "127.0.0.1", str(master.port), aof=True))
        until(lambda: "connected_slaves:1" in master.cli("INFO", "replication"), what="the replica")
        return master

    def test_no_store_begins_in_a_redis_that_can_lose_it(self):
        servers = {
            "appendonly yes": self.use(RedisServer()),
            "noeviction": self.use(RedisServer(*EVICTS, aof=True)),
            "only with Sentinel or Redis Cluster.*ElastiCache": self.master_with_replica(),
        }
        with ThreadPoolExecutor() as pool:
            ends = list(pool.map(self.fail_to_start, servers.values()))

        for (remedy, redis), (code, log) in zip(servers.items(), ends):
            self.assertEqual(78, code, log)
            self.assertRegex(log, f"{remedy}.*--redis-volatile")
            self.assertEqual("0", redis.cli("EXISTS", "qvt:clusters"))

    def test_a_redis_that_is_durable_or_does_not_say_is_accepted(self):
        sentinel = self.use(Sentinel(self.master_with_replica().port))
        urls = {
            "a replica under Sentinel": f"redis+sentinel://{sentinel.address}/mymaster",
            "an append-only file": self.use(RedisServer(aof=True)).url,
            "no maxmemory": self.use(RedisServer("--maxmemory-policy", "allkeys-lru", aof=True)).url,
            "no INFO": self.use(RedisServer("--rename-command", "INFO", "")).url,
        }
        for name, url in urls.items():
            with self.subTest(name):
                server = self.replica(url, environment=CHECKED)
                self.assertEqual(200, self.register(server).status)
                self.assertEqual([], self.problems(server))

    def test_a_volatile_redis_with_data_is_a_problem_until_it_is_mended(self):
        redis = self.use(RedisServer())
        accepting = self.replica(redis.url)
        self.register(accepting)

        server = self.replica(redis.url, environment=CHECKED)
        self.assertIn("appendonly yes", until(lambda: self.problems(server))[0])
        self.assertEqual([], self.problems(accepting))

        redis.cli("CONFIG", "SET", "appendonly", "yes")
        until(lambda: not self.problems(server), what="the end of the problem")

    def test_a_demand_for_a_replica_counts_only_with_a_fail_over_and_from_redis_7(self):
        redis = self.use(RedisServer())
        self.register(self.replica(redis.url))
        redis.cli("CONFIG", "SET", "min-replicas-to-write", "1")

        for version, has_cluster, is_volatile in ((7, 0, True), (7, 1, False), (6, 1, True)):
            def pretend(data, version=version, has_cluster=has_cluster):
                data = data.replace(b"cluster_enabled:0", b"cluster_enabled:%d" % has_cluster)
                return re.sub(rb"redis_version:\d", b"redis_version:%d" % version, data)

            with self.subTest(version=version, has_cluster=has_cluster):
                link = self.use(Proxy(redis.port))
                link.rewrite = pretend
                server = self.replica(link.url, environment=CHECKED)

                # The tracker asks for INFO just before it tries an append, which this Redis refuses.
                until(lambda server=server: "NOREPLICAS" in server.curl("GET", "/v1/status").body, what="the survey")
                self.assertEqual(is_volatile, bool(self.problems(server)))


class Refusals(StartCase):
    def test_without_time_the_tracker_names_the_command_and_exits(self):
        renamed = self.use(RedisServer("--rename-command", "TIME", "", aof=True))
        limited = self.use(RedisServer(aof=True))
        limited.cli(*redis_harness.documented_user("qvt", "secret"), "-time")

        for redis, url in ((renamed, renamed.url), (limited, f"redis://qvt:secret@{limited.address}")):
            code, log = self.fail_to_start(redis, url)
            self.assertEqual(2, code, log)
            self.assertIn("it refuses the command TIME", log)

    def test_a_tracker_starts_and_reads_while_redis_refuses_writes(self):
        redis = self.use(RedisServer(aof=True))
        first = self.replica(redis.url)
        self.register(first)
        first.stop()

        redis.cli("CONFIG", "SET", "maxmemory", "1")
        server = self.replica(redis.url)
        self.assertEqual(200, server.curl("GET", "/v1/silos/a").status)
        self.assertIn("OOM", self.register(server, "b").body)

        redis.cli("CONFIG", "SET", "maxmemory", "0")
        until(lambda: self.register(server, "b").status == 200, what="a write")

    def test_on_a_redis_replica_the_body_of_the_readiness_names_the_cause(self):
        redis = self.use(RedisServer("--replicaof", "127.0.0.1", str(harness.free_port()), aof=True))
        server = self.replica(redis.url)
        until(lambda: "READONLY" in server.curl("GET", "/readyz/writes").json.get("message", ""), what="the cause")

        answer = server.curl("GET", "/readyz/writes")
        self.assertEqual((503, "degraded"), (answer.status, answer.json["status"]))

    def test_a_write_to_a_demoted_redis_is_refused_and_never_takes_effect(self):
        old = self.use(RedisServer("--repl-diskless-sync-delay", "0"))
        new = self.use(RedisServer("--replicaof", "127.0.0.1", str(old.port)))
        server = self.replica(old.url, "--redis-timeout=500ms")
        self.register(server)
        until(lambda: "state=online" in old.cli("INFO", "replication"), what="the replica")
        old.cli("FAILOVER")
        until(lambda: "role:master" in new.cli("INFO", "replication"), what="the new master")

        for number in range(4):
            self.assertEqual(503, self.register(server, f"late-{number}").status)

        old.cli("REPLICAOF", "NO", "ONE")
        until(lambda: self.register(server, "b").status == 200, what="a write")
        self.assertEqual(["a", "b"], [silo["siloId"] for silo in server.curl("GET", "/v1/silos").json["silos"]])


class Connections(StartCase):
    def test_a_reply_may_take_longer_than_the_timeout_while_it_flows(self):
        redis = self.use(RedisServer())
        first = self.replica(redis.url)
        types = {f"Type{number}": {"version": "1.0.0"} for number in range(1000)}
        for number in range(20):
            self.assertEqual(200, self.register(first, f"silo-{number}", actorTypeVersions=types).status)

        def slow_down(data):
            time.sleep(len(data) / 400_000)
            return data

        link = self.use(Proxy(redis.port))
        link.rewrite = slow_down
        server = self.replica(link.url, "--redis-timeout=700ms")
        self.assertEqual(200, server.curl("GET", "/v1/silos/silo-19").status)

    def test_the_connection_for_changes_leaves_a_former_master(self):
        old = self.use(RedisServer("--repl-diskless-sync-delay", "0"))
        new = self.use(RedisServer("--replicaof", "127.0.0.1", str(old.port)))
        name = self.use(Proxy(old.port))
        server = self.replica(name.url)
        self.register(server)
        until(lambda: "state=online" in old.cli("INFO", "replication"), what="the replica")

        def is_read(redis):
            return "cmd=xread" in redis.cli("CLIENT", "LIST")

        # The name moves late, so the connection for changes first returns to the former master.
        old.cli("FAILOVER")
        until(lambda: "role:slave" in old.cli("INFO", "replication") and is_read(old), what="a read of the former master")
        name.target = new.port
        until(lambda: is_read(new) and not is_read(old), what="a read of the new master")


if __name__ == "__main__":
    redis_harness.main()
