#!/usr/bin/python3
"""A Redis Cluster as providers offer it: the URL has one name, and redirections name IP addresses."""

import time

from imports import harness
import certificates
import redis_harness
from redis_harness import RedisServer, Tls, documented_user, join_cluster, until

SILO = {"silo": {"siloId": "s1", "address": "a", "port": 1}}


class TestRedirections(redis_harness.TestCase):
    def setUp(self):
        super().setUp()
        self.authority = certificates.Authority(self.folder, "Redis authority")
        self.trust = ("--redis-tls-ca", self.authority.files.certificate)
        tls = Tls(self.authority, self.authority.sign("redis", dns=["localhost", "redis.example"]))
        args = ("--tls-auth-clients", "no", "--cluster-node-timeout", "600000")
        self.owner, self.entry = (self.use(RedisServer(*args, clustered=True, tls=tls)) for _ in range(2))
        join_cluster(self.owner, self.entry)
        self.url = f"rediss+cluster://localhost:{self.entry.port}"

    def give_owner(self, files):
        answer = self.owner.cli("CONFIG", "SET", "tls-cert-file", files.certificate, "tls-key-file", files.key,
                                args=["--insecure"])
        self.assertEqual(answer, "OK")

    def await_write(self, server, cluster):
        until(lambda: server.curl("POST", f"/v1/clusters/{cluster}/silos", SILO).status == 200, what="a write")

    def expect_refusal(self, words, *flags):
        warning = f"level=warn .* port={self.owner.port} .*certificate {words}"
        self.expect_in_log(self.url, warning, *self.trust, *flags)

    def test_a_certificate_for_the_name_of_the_url_is_accepted_even_after_its_node_has_died(self):
        for node in (self.owner, self.entry):
            node.cli("ACL", "SETUSER", "default", "-cluster")  # only the redirection names the owner
        server = self.replica(self.url, *self.trust)
        self.await_write(server, "default")
        harness.qvtctl("store", "inspect", "--redis", f"localhost:{self.entry.port}", *self.trust, check=True)

        self.entry.kill()
        self.owner.cli("CLIENT", "KILL", "TYPE", "normal")
        self.await_write(server, "blue")

    def test_a_tracker_finds_a_node_that_no_redirection_has_named(self):
        for node in (self.owner, self.entry):
            self.assertEqual(node.cli(*documented_user("qvt", "secret")), "OK")
        server = self.replica(f"rediss+cluster://qvt:secret@localhost:{self.owner.port}", *self.trust)
        self.await_write(server, "default")

        owner_id = self.owner.cli("CLUSTER", "MYID")
        self.owner.kill()
        self.entry.cli("CLUSTER", "FORGET", owner_id)
        self.assertEqual(self.entry.cli("CLUSTER", "ADDSLOTSRANGE", 1, 16383), "OK")
        self.await_write(server, "blue")

    def test_other_certificates_are_refused_with_a_warning_and_growing_pauses(self):
        self.give_owner(self.authority.sign("named", dns=["localhost"]))
        self.expect_refusal("is not for .*redis.example", "--redis-tls-server-name", "redis.example")
        self.give_owner(self.authority.sign("expired", dns=["localhost"], since=-3, until=-2))
        self.expect_refusal("expired")
        self.give_owner(certificates.Authority(self.folder, "Stranger").sign("strange", dns=["localhost"]))
        self.expect_refusal("was not signed by an authority that is trusted")
        self.give_owner(self.authority.sign("elsewhere", dns=["other.example"]))
        self.expect_refusal("is not for .*127.0.0.1")

        # Seven attempts have pauses of 50, 100, 200, 400, 800 and 1600 ms between them.
        began = time.monotonic()
        self.expect_in_log(self.url, "certificate is not for", *self.trust, times=7)
        self.assertGreater(time.monotonic() - began, 3)


if __name__ == "__main__":
    redis_harness.main()
