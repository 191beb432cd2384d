#!/usr/bin/python3
"""A tracker that is cut from its Redis tells its callers."""

import json

import redis_harness
from redis_harness import Proxy, RedisServer, harness


class TestCutOff(redis_harness.TestCase):
    def setUp(self) -> None:
        super().setUp()
        self.redis = self.use(RedisServer())
        self.proxy = self.use(Proxy(self.redis.port))

    def cut(self) -> None:
        self.proxy.open = False
        self.proxy.cut()

    def register(self, server, version):
        versions = {"Order": {"version": version}}
        silo = {"siloId": f"silo-{version}", "address": version, "port": 1, "actorTypeVersions": versions}
        answer = server.curl("POST", "/v1/silos", {"silo": silo})
        self.assertEqual(200, answer.status, answer)

    def test_watches_hear_at_once_that_the_store_is_out_of_reach_and_that_it_is_back(self):
        server = self.replica(self.proxy.url, harness.LONG_LEASES, "--watch-progress=1h")
        self.register(server, "1.0.0")
        with server.changes() as early:
            self.cut()
            self.assertIn("age", json.loads(early.read_line())["progress"])
            with server.changes() as late:
                self.assertIn("age", json.loads(late.read_line())["progress"])
            self.proxy.open = True
            self.assertEqual({}, json.loads(early.read_line())["progress"])


if __name__ == "__main__":
    redis_harness.main()
