#!/usr/bin/python3
"""Redis over TLS: alone, behind Sentinels, and as a Redis Cluster; who is trusted, and what is said when nobody is."""

import json
import shutil
import tempfile

from imports import harness
import certificates
import redis_harness
from redis_harness import RedisCluster, RedisServer, Sentinel, Tls, until

SILO = {"silo": {"siloId": "s1", "address": "10.0.0.1", "port": 1}}


class TestTls(redis_harness.TestCase):
    def setUp(self):
        super().setUp()
        self.authority = certificates.Authority(self.folder, "Redis authority")
        self.tls = Tls(self.authority, self.authority.sign("redis", dns=["localhost"], addresses=["127.0.0.1"]))
        self.client = self.authority.sign("tracker")
        self.trust = ("--redis-tls-ca", self.authority.files.certificate)
        self.flags = (*self.trust, "--redis-tls-cert", self.client.certificate, "--redis-tls-key", self.client.key)

    def assert_serves(self, server, clusters=("default",)):
        for cluster in clusters:
            answer = server.curl("POST", f"/v1/clusters/{cluster}/silos", SILO)
            self.assertEqual(answer.status, 200, (answer, server.log()))

    def test_a_redis_that_asks_for_a_certificate(self):
        redis = self.use(RedisServer(tls=self.tls))
        one, two = (self.replica(redis.url, *self.flags) for _ in range(2))
        self.assert_serves(one)
        until(lambda: two.curl("GET", "/v1/silos/s1").status == 200, what="the silo on the other replica")
        # More than one record of TLS, in both directions.
        labels = {f"key-{i}": "v" * 200 for i in range(60)}
        for number in range(20):
            silo = {"siloId": f"large-{number}", "address": f"large-{number}", "port": 1, "labels": labels}
            self.assertEqual(one.curl("POST", "/v1/silos", {"silo": silo}).status, 200)
        one.restart()
        self.assertEqual(one.curl("GET", "/v1/silos/large-19").json["silo"]["labels"], labels)

    def test_the_next_connection_uses_files_that_were_replaced(self):
        redis = self.use(RedisServer(tls=self.tls))
        server = self.replica(redis.url, *self.flags)
        self.assert_serves(server)
        with tempfile.TemporaryDirectory() as folder:
            renewed = certificates.Authority(folder, "Redis authority")
            renewed.sign("redis", dns=["localhost"], addresses=["127.0.0.1"])
            renewed.sign("tracker")
            shutil.copytree(folder, self.folder, dirs_exist_ok=True)
        redis.restart()
        until(lambda: server.curl("POST", "/v1/clusters/new/silos", SILO).status == 200, what="a write")

    def test_sentinels_and_the_master_that_they_name(self):
        master = self.use(RedisServer(tls=self.tls))
        sentinel = self.use(Sentinel(master.port, quorum=1, tls=self.tls))
        server = self.replica(f"rediss+sentinel://{sentinel.address}/mymaster", *self.flags)
        self.assert_serves(server)
        self.assertIn("connection=fail-overs", server.log())

    def test_a_master_whose_certificate_names_only_a_sentinel_gets_one_warning(self):
        only_sentinel = Tls(self.authority, self.authority.sign("sentinel", dns=["localhost"]))
        for tls, warnings in ((only_sentinel, 1), (self.tls, 0)):
            master = self.use(RedisServer(tls=tls))
            sentinel = self.use(Sentinel(master.port, quorum=1, tls=tls))
            server = self.replica(f"rediss+sentinel://localhost:{sentinel.port}/mymaster", *self.flags)
            self.assert_serves(server)

            master.cli("CLIENT", "KILL", "TYPE", "normal")
            until(lambda: server.curl("POST", "/v1/clusters/new/silos", SILO).status == 200, what="a write")
            self.assertEqual(warnings, server.log().count("names only a sentinel"), server.log())

    def test_a_cluster_in_which_other_nodes_have_the_slots(self):
        nodes = self.use(RedisCluster(tls=self.tls))
        self.assert_serves(self.replica(nodes.url, *self.flags), ("default", "blue", "red"))

    def test_a_certificate_for_another_name(self):
        other = Tls(self.authority, self.authority.sign("elsewhere", dns=["redis.example"]))
        redis = self.use(RedisServer("--tls-auth-clients", "no", tls=other))
        self.expect_in_log(redis.url, r'why="the server\'s certificate is not for', *self.trust)
        self.assert_serves(self.replica(redis.url, *self.trust, "--redis-tls-server-name", "redis.example"))

    def test_an_authority_that_is_not_trusted(self):
        redis = self.use(RedisServer(tls=self.tls))
        stranger = certificates.Authority(self.folder, "Another authority")
        self.expect_in_log(redis.url, "not signed by an authority that is trusted", "--redis-tls-ca", stranger.files.certificate)

    def test_a_redis_that_speaks_no_tls(self):
        redis = self.use(RedisServer())
        self.expect_in_log(f"rediss://{redis.address}", "does not speak TLS", *self.trust)

    def test_flags_that_do_not_fit_are_refused(self):
        for url, flags, words in (
            ("redis://127.0.0.1:1", self.trust, "begins with rediss"),
            ("rediss://127.0.0.1:1", ("--redis-tls-cert", self.client.certificate), "need each other"),
            ("valkeys://127.0.0.1:1", ("--redis-tls-ca", "/nowhere/ca.pem"), "/nowhere/ca.pem"),
            ("rediss://127.0.0.1:1", ("--redis-tls-ca", "/nowhere/ca.pem"), "/nowhere/ca.pem"),
        ):
            with self.assertRaisesRegex(RuntimeError, words):
                self.replica(url, *flags)

    def test_qvtctl_speaks_tls_too(self):
        nodes = self.use(RedisCluster(tls=self.tls))
        self.assert_serves(self.replica(nodes.url, *self.flags))
        for node in nodes.nodes[:3]:
            shown = self.inspect("silo/s1", "--redis", node.address, *self.flags)
            self.assertEqual((shown.returncode, shown.stderr), (0, ""))
            self.assertEqual(json.loads(shown.stdout)["key"], "s1")
        refused = self.inspect("--redis", nodes.nodes[0].address, *self.trust)
        # The kernel may drop the server's reason when it closes the connection.
        self.assertRegex(refused.stderr, "^qvtctl: Redis: .*(certificate|pipe|closed|reset)")
        self.assertNotEqual(refused.returncode, 0)

    def test_qvtctl_gives_the_whole_reason(self):
        name = f"{'r' * 60}.{'s' * 60}.example"
        other = Tls(self.authority, self.authority.sign("elsewhere", dns=[name]))
        redis = self.use(RedisServer("--tls-auth-clients", "no", tls=other))
        refused = self.inspect("--redis", redis.address, *self.trust)
        self.assertIn(f"(it is for {name})", refused.stderr)

    @staticmethod
    def inspect(*args):
        return harness.qvtctl("store", "inspect", *args)


if __name__ == "__main__":
    redis_harness.main()
