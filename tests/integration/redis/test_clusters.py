#!/usr/bin/python3
"""The clusters that a tracker serves are those of its Redis, whoever made them, and answers say how old they are."""

import subprocess

from imports import harness
import redis_harness
from redis_harness import RedisServer, signal, until

SILO = {"silo": {"siloId": "s1", "address": "10.0.0.1", "port": 1, "actorTypeVersions": {"T": {"version": "1.2.3"}}}}


def register(server, cluster):
    return server.curl("POST", f"/v1/clusters/{cluster}/silos", SILO)


class TestClusters(redis_harness.TestCase):
    def setUp(self):
        super().setUp()
        self.redis = self.use(RedisServer())

    def test_a_cluster_above_the_limit_is_served_by_all_and_one_more_is_refused(self):
        small = self.replica(self.redis.url, "--max-clusters=2")
        large = self.replica(self.redis.url, "--max-clusters=3")
        for server, cluster in ((small, "c1"), (small, "c2"), (large, "c3")):
            self.assertEqual(register(server, cluster).status, 200)
        self.assertEqual(register(small, "c3").status, 200)
        refused = register(small, "c4")
        self.assertEqual((refused.status, refused.reason), (429, "TOO_MANY_CLUSTERS"), refused)
        small.restart()
        for cluster in ("c1", "c2", "c3"):
            silos = small.curl("GET", f"/v1/clusters/{cluster}/silos").json["silos"]
            self.assertEqual([silo["siloId"] for silo in silos], ["s1"])

    def test_names_that_are_no_clusters_are_skipped_with_one_warning(self):
        server = self.replica(self.redis.url)
        connections = self.connections()
        self.redis.cli("SADD", "qvt:clusters", "x" * 100, "two words", "")
        until(lambda: "foreign cluster skipped" in server.log(), what="the warning")
        for cluster in ("blue", "green"):  # each is listed a second later, with the foreign names
            self.redis.cli("SADD", "qvt:clusters", cluster)
            until(lambda: f'"cluster":"{cluster}"' in server.curl("GET", "/readyz").body or
                  f'cluster="{cluster}"' in server.curl("GET", "/metrics").body, what="the cluster")
        self.assertEqual(server.log().count("foreign cluster skipped"), 1)
        self.assertEqual(self.connections(), connections + 2 * 2)

    def connections(self):
        return int(self.redis.cli("INFO", "clients").split("connected_clients:")[1].split()[0])

    def put_silo(self, silo_id):
        """As a tracker with other limits would write it."""
        messages = harness.messages()
        silo = messages.SiloInfo(silo_id=silo_id, address=silo_id, port=1, incarnation=7, status="SILO_STATUS_ACTIVE",
                                 scheduling="SCHEDULING_SCHEDULABLE")
        silo.lease_ttl.seconds = 2
        record = messages.Record(kind="RECORD_KIND_SILO", key=silo_id, silo=silo)
        command = ["redis-cli", "-p", str(self.redis.port), "-x", "HSET", "{qvt:default}:records", f"silo/{silo_id}"]
        subprocess.run(command, input=record.SerializeToString(), stdout=subprocess.DEVNULL, check=True)

    def test_a_silo_with_a_longer_id_than_ours_is_listed_and_expires(self):
        server = self.replica(self.redis.url)
        self.assertEqual(register(server, "default").status, 200)
        long_id = "a" * 300
        self.put_silo(long_id)
        server.restart()
        page = server.curl("GET", "/v1/silos?pageSize=1").json
        self.assertEqual(page["silos"][0]["siloId"], long_id)
        page = server.curl("GET", f"/v1/silos?pageSize=1&pageToken={page['nextPageToken']}").json
        self.assertEqual(page["silos"][0]["siloId"], "s1")
        until(lambda: "SILO_STATUS_DEAD" in server.curl("GET", "/v1/silos?pageSize=1").body, what="the expiry")

    def test_a_find_that_was_asked_before_carries_its_age_too(self):
        server = self.replica(self.redis.url)
        self.assertEqual(register(server, "default").status, 200)
        request = harness.messages().FindCompatibleSilosRequest(actor_type="T")

        def age_ms():
            return server.stub().FindCompatibleSilos(request, timeout=10).age.ToMilliseconds()

        self.assertEqual([age_ms(), age_ms()], [0, 0])
        self.redis.signal(signal.SIGSTOP)
        until(lambda: age_ms() > 0, 15, "the age")
        self.redis.signal(signal.SIGCONT)
        until(lambda: age_ms() == 0, what="the end of the age")


if __name__ == "__main__":
    redis_harness.main()
