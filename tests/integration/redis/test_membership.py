#!/usr/bin/python3
"""A tracker stays with its Redis Cluster if another Redis gets the address of a node."""

import itertools
import re

from imports import harness
import redis_harness
from redis_harness import RedisServer, documented_user, join_cluster, until

NO_FAIL_OVER = ("--cluster-node-timeout", "600000")


class MembershipCase(redis_harness.TestCase):
    numbers = itertools.count(1)

    def await_write(self, cluster="default"):
        silo = {"siloId": "s1", "address": "127.0.0.1", "port": next(self.numbers)}
        path = f"/v1/clusters/{cluster}/silos"
        until(lambda: self.server.curl("POST", path, {"silo": silo}).status == 200, what="a write")


class Strangers(MembershipCase):
    def begin(self, *rights, names_owner=False):
        """The URL names `entry`, which redirects to `owner`. Each Redis of the test accepts the same login."""
        self.args = (*NO_FAIL_OVER, "--user", *documented_user("qvt", "secret")[2:], *rights)
        self.owner, self.entry = (self.use(RedisServer(*self.args, clustered=True)) for _ in range(2))
        join_cluster(self.owner, self.entry)

        hosts = f"{self.entry.address},{self.owner.address}" if names_owner else self.entry.address
        self.server = self.replica(f"redis+cluster://qvt:secret@{hosts}")
        self.await_write()

    def replace(self, node, clustered):
        """The new Redis takes the port only when it is ready for writes."""
        stranger = self.use(RedisServer(*self.args, clustered=clustered))
        if clustered:
            stranger.cli("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
            until(lambda: "cluster_state:ok" in stranger.cli("CLUSTER", "INFO"), what="the other cluster")

        node.kill()
        self.assertEqual("OK", stranger.cli("CONFIG", "SET", "port", node.port))
        stranger.port = node.port
        return stranger

    def expect_refusal(self, stranger, why):
        warning = f'level=warn .* port={stranger.port} why="{why}'
        until(lambda: re.search(warning, self.server.log()) or stranger.cli("KEYS", "*"), what="a visit")
        self.assertEqual("", stranger.cli("KEYS", "*"))

    def test_a_plain_redis_is_refused_even_if_the_acl_hides_the_nodes(self):
        self.begin("-cluster")
        stranger = self.replace(self.owner, clustered=False)
        self.expect_refusal(stranger, "it is not a node of a Redis Cluster")

    def test_a_redirection_does_not_lead_into_another_cluster(self):
        self.begin()
        stranger = self.replace(self.owner, clustered=True)
        self.expect_refusal(stranger, "it belongs to another Redis Cluster")

    def test_a_tracker_waits_for_its_cluster_while_others_have_all_addresses(self):
        self.begin()
        plain = self.replace(self.entry, clustered=False)
        clustered = self.replace(self.owner, clustered=True)
        self.expect_refusal(plain, "it is not a node of a Redis Cluster")
        self.expect_refusal(clustered, "it belongs to another Redis Cluster")

        clustered.kill()
        self.owner.start()
        self.await_write()
        self.assertEqual("", plain.cli("KEYS", "*"))

    def test_a_cluster_that_was_rebuilt_at_the_url_is_used_when_the_old_one_is_gone(self):
        self.begin(names_owner=True)
        rebuilt = self.replace(self.entry, clustered=True)
        self.await_write("new")  # its connections begin at the first address
        self.expect_refusal(rebuilt, "it belongs to another Redis Cluster")

        self.owner.kill()
        self.await_write()
        self.assertEqual("1", rebuilt.cli("EXISTS", "{qvt:default}:records"))
        self.assertEqual(1, self.server.log().count("redis cluster was replaced"))


class UnknownHosts(MembershipCase):
    def test_a_node_without_a_name_is_found_on_another_host(self):
        args = (*NO_FAIL_OVER, "--cluster-preferred-endpoint-type", "hostname")
        owner = self.use(RedisServer(*args, clustered=True))
        entry = self.use(RedisServer(*args, "--bind", "127.0.0.1", "127.0.0.2", clustered=True))
        join_cluster(owner, entry)
        self.assertIn(f" ?:{owner.port}", entry.cli("GET", "qvt:clusters"))

        self.server = self.replica(f"redis+cluster://127.0.0.2:{entry.port}")
        self.await_write()
        self.assertNotIn(f"host=127.0.0.2 port={owner.port}", self.server.log())

        shown = harness.qvtctl("store", "inspect", "silo/s1", "--redis", f"127.0.0.2:{entry.port}")
        self.assertEqual((0, ""), (shown.returncode, shown.stderr))


if __name__ == "__main__":
    harness.main()
