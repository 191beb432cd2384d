#!/usr/bin/python3
"""Redis as others run it: version 6.2, logins, nodes that do not know their names, commands that are forbidden."""

import itertools
import re
import subprocess
from pathlib import Path

from imports import harness
import redis_harness
from redis_harness import Proxy, RedisCluster, RedisServer, Sentinel, until
from workload import Workload

RECORDS = "{qvt:default}:records"


def wrap_errors(answers):
    """What 7.0 says when a script meets an error, in the words of 6.2."""
    return re.sub(rb"-([A-Z]+ [^\r\n]*) script: (\w+), on @user_script:(\d+)\.",
                  rb"-ERR Error running script (call to f_\2): @user_script:\3: @user_script: \3: -\1", answers)


class TestManaged(redis_harness.TestCase):
    ports = itertools.count(1)

    def write(self, server, cluster="default"):
        """Always a change."""
        silo = {"siloId": "s1", "address": "10.0.0.1", "port": next(self.ports)}
        return server.curl("POST", f"/v1/clusters/{cluster}/silos", {"silo": silo})

    def inspect(self, *args):
        return harness.qvtctl("store", "inspect", "silo/s1", *args)

    def test_behind_twemproxy_the_log_says_what_to_do(self):
        redis, port = self.use(RedisServer()), harness.free_port()
        configuration = Path(self.folder, "twemproxy.yml")
        configuration.write_text(f"pool:\n  listen: 127.0.0.1:{port}\n  redis: true\n  servers:\n   - {redis.address}:1\n")
        proxy = subprocess.Popen(["/usr/sbin/nutcracker", "--conf-file", configuration, "--output", "/dev/null",
                                  "--stats-addr", "127.0.0.1", "--stats-port", str(harness.free_port())])
        self.addCleanup(proxy.wait)
        self.addCleanup(proxy.kill)

        self.expect_in_log(f"redis://127.0.0.1:{port}", "redis connection lost.*twemproxy, connect to Redis itself")

    def test_errors_that_redis_6_2_wraps(self):
        redis = self.use(RedisServer())
        proxy = self.use(Proxy(redis.port))
        proxy.rewrite = wrap_errors
        server = self.replica(proxy.url, "--redis-timeout", "500ms")
        self.assertEqual(self.write(server).status, 200)
        redis.cli("CONFIG", "SET", "maxmemory", "1")
        full = self.write(server)
        self.assertEqual((full.json["code"], full.json["message"][:34]), (8, "Redis does not take the write: OOM"), full)
        redis.cli("CONFIG", "SET", "maxmemory", "0")
        redis.cli("REPLICAOF", "127.0.0.1", harness.free_port())
        # One that is on its way when another call meets the error is UNCERTAIN.
        until(lambda: self.write(server).reason == "STORE_UNAVAILABLE", what="a refusal")
        until(lambda: 'why="READONLY' in server.log(), what="the reason")
        redis.cli("REPLICAOF", "NO", "ONE")
        until(lambda: self.write(server).status == 200, what="the write")

    def test_a_long_password_is_read_from_its_file_at_each_login(self):
        first, second = "a" * 3000, "b" * 6000
        file = harness.Path(self.folder) / "password"
        file.write_text(first + "\n")
        redis = self.use(RedisServer("--requirepass", first))
        server = self.replica(redis.url, "--redis-password-file", str(file))
        self.assertEqual(self.write(server).status, 200)
        file.write_text(second + "\n")
        redis.cli("CONFIG", "SET", "requirepass", second, args=("-a", first, "--no-auth-warning"))
        new = ("-a", second, "--no-auth-warning")
        redis.cli("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes", args=new)
        until(lambda: self.write(server).status == 200, what="the write")
        shown = self.inspect("--redis", redis.address, "--redis-password-file", str(file))
        self.assertEqual((shown.returncode, shown.stderr), (0, ""))
        self.assertNotRegex(server.log(), "aaaa|bbbb|WRONGPASS")

    def test_a_long_password_of_the_sentinels(self):
        file = harness.Path(self.folder) / "password"
        file.write_text("s" * 3000)
        master = self.use(RedisServer())
        sentinel = self.use(Sentinel(master.port, quorum=1))
        sentinel.cli("CONFIG", "SET", "requirepass", "s" * 3000)
        sentinel.cli("ACL", "SETUSER", "default", "resetpass", ">" + "s" * 3000)
        self.assertIn("NOAUTH", sentinel.cli("PING"))
        url = f"redis+sentinel://{sentinel.address}/mymaster"
        self.assertEqual(self.write(self.replica(url, "--redis-sentinel-password-file", str(file))).status, 200)

    def test_a_user_without_a_password_logs_in(self):
        redis = self.use(RedisServer())
        redis.cli("ACL", "SETUSER", "guest", "on", "nopass", "~*", "&*", "+@all")
        redis.cli("ACL", "SETUSER", "default", "off")
        self.assertEqual(self.write(self.replica(f"redis://guest:@{redis.address}")).status, 200)
        shown = self.inspect("--redis", redis.address, "--redis-user", "guest")
        self.assertEqual((shown.returncode, shown.stderr), (0, ""))

    def test_nodes_that_do_not_know_their_names(self):
        """They send callers to ?:PORT."""
        nodes = self.use(RedisCluster("--cluster-preferred-endpoint-type", "hostname"))
        answers = [node.cli("GET", RECORDS) for node in nodes.nodes]
        self.assertTrue(any(re.match(r"MOVED \d+ \?:\d+", answer) for answer in answers), answers)
        server = self.replica(nodes.url)
        for cluster in ("default", "blue", "red"):
            self.assertEqual(self.write(server, cluster).status, 200)
        for node in nodes.nodes[:3]:
            self.assertEqual(self.inspect("--redis", node.address).stderr, "")

    def test_after_a_slot_has_moved_scripts_are_called_as_before(self):
        nodes = self.use(RedisCluster())
        load = Workload([self.replica(nodes.url)], silos=6).start()
        load.progress()
        source = nodes.owner(RECORDS)
        target = next(node for node in nodes.nodes if node is not source and node.cli("ROLE").startswith("master"))
        slot = source.cli("CLUSTER", "KEYSLOT", RECORDS)
        target.cli("CLUSTER", "SETSLOT", slot, "IMPORTING", source.cli("CLUSTER", "MYID"))
        source.cli("CLUSTER", "SETSLOT", slot, "MIGRATING", target.cli("CLUSTER", "MYID"))
        while keys := source.cli("CLUSTER", "GETKEYSINSLOT", slot, 100):
            source.cli("MIGRATE", "127.0.0.1", target.port, "", 0, 5000, "KEYS", *keys.split("\n"))
        # Both ends still say that the slot is on its way.
        load.progress()
        self.assertGreater(self.calls(target, "asking"), self.calls(target, "cluster.slots"))  # a greeting has both
        for node in (target, source):
            node.cli("CLUSTER", "SETSLOT", slot, "NODE", target.cli("CLUSTER", "MYID"))
        until(lambda: self.asks_no_more(load, target), what="the end of ASKING")
        self.assertEqual(self.calls(target, "eval"), 0)
        self.assertEqual(load.judge(), [])

    def asks_no_more(self, load, node):
        node.cli("CONFIG", "RESETSTAT")
        load.progress()
        return self.calls(node, "asking") == 0 and self.calls(node, "evalsha") > 0

    @staticmethod
    def calls(node, command):
        found = re.search(rf"cmdstat_{command}:calls=(\d+)", node.cli("INFO", "commandstats"))
        return int(found.group(1)) if found else 0

    def test_where_config_is_forbidden_the_eviction_policy_is_known_as_well(self):
        redis = self.use(RedisServer("--maxmemory-policy", "allkeys-lru", "--rename-command", "CONFIG", ""))
        self.assertIn("unknown command", redis.cli("CONFIG", "GET", "maxmemory-policy"))
        server = self.replica(redis.url)
        until(lambda: "maxmemory-policy=allkeys-lru" in server.log(), what="the warning")


if __name__ == "__main__":
    redis_harness.main()
