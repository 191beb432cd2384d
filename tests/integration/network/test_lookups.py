#!/usr/bin/python3
"""A slow look-up is used when it comes, delays no other endpoint, and does the program around libqvt no harm."""

import os
import subprocess
import sys

import private_network
from private_network import NEVER_S, TEST_BIN_DIR, await_line, harness, redis_harness
from harness import QVTCTL, until

SLOW_S = 5.5  # longer than the default timeout of any call or connection


class Clients(private_network.TestCase):
    def setUp(self):
        super().setUp()
        self.server = self.tracker("127.0.0.4")
        self.register(self.server, "1.0.0")

    def wrap(self, endpoints, *flags):
        program = [sys.executable, "-m", "http.server", "-b", "127.0.0.1", "8001"]
        self.spawn(QVTCTL, "silo", "run", "wrapped", "--type", "Cart=1.0.0", "--endpoint", endpoints, *flags, "--", *program)

    def await_wrapped_silo(self, server):
        until(lambda: "SILO_STATUS_ACTIVE" in server.curl("GET", "/v1/silos/wrapped").body, what="the wrapper's silo")

    def check_all_clients(self, endpoints, *wrapper_flags):
        self.wrap(endpoints, *wrapper_flags)
        served = self.proxy(endpoints)
        caller = self.follower("cached", endpoints)
        watch = self.spawn(QVTCTL, "watch", "--endpoint", endpoints)

        self.assertIn("silos", self.ask(endpoints, "silo list"))
        await_line(caller, "1.0.0 fresh")
        await_line(watch, "silo-1.0.0")
        self.await_wrapped_silo(self.server)
        until(lambda: served() == "1.0.0", what="the routes")
        until(lambda: self.server.curl("GET", "/v1/actor-types/Order/proxies").json.get("proxies"), what="the proxy's report")

    def test_slow_names_are_used_when_they_come(self):
        for name in ("a.test", "b.test", "c.test"):
            self.dns.set(name, "127.0.0.4", delay_s=SLOW_S)
        self.check_all_clients("a.test:7070,b.test:7070,c.test:7070", "--port", "8001")

    def test_names_without_an_answer_delay_no_other_endpoint(self):
        for name in ("a.test", "b.test"):
            self.dns.set(name, delay_s=NEVER_S)
        self.dns.set("c.test", "127.0.0.4")
        self.check_all_clients("a.test:7070,b.test:7070,c.test:7070", "--address", "localhost:8001")

    def test_other_endpoint_is_tried_again_while_a_name_has_no_answer(self):
        self.dns.set("a.test", delay_s=NEVER_S)
        command = [TEST_BIN_DIR / "libqvt_follower", "cached", "a.test:7070", "127.0.0.5:7070"]
        with harness.LineStream(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)) as caller:
            await_line(caller, "refused")
            self.register(self.tracker("127.0.0.5"), "2.0.0")
            await_line(caller, "2.0.0 fresh")

    def test_known_address_is_used_while_the_name_servers_are_silent(self):
        self.dns.set("a.test", "127.0.0.4")
        self.wrap("a.test:7070", "--port", "8001", "--ttl", "3s")
        self.await_wrapped_silo(self.server)

        self.dns.set("a.test", delay_s=NEVER_S)
        self.server.restart(same_ports=True)
        self.await_wrapped_silo(self.server)

    def test_known_address_is_left_if_the_late_answer_lacks_it(self):
        self.dns.set("a.test", "127.0.0.4")
        caller = self.follower("asking", "a.test:7070")
        await_line(caller, "1.0.0 fresh")

        self.register(self.tracker("127.0.0.5"), "2.0.0")
        self.dns.set("a.test", "127.0.0.5", delay_s=3)
        self.server.restart(same_ports=True)
        await_line(caller, "2.0.0 fresh")

    def test_given_timeout_limits_the_wait_for_a_name(self):
        self.dns.set("a.test", delay_s=NEVER_S)
        done = self.attempt("a.test:7070", "silo list --timeout 1s")
        self.assertEqual(4, done.returncode, done)
        self.assertIn("a.test:7070: its name is still being looked up", done.stderr)

    def test_program_may_fork_or_fill_the_pool_of_libuv_while_a_name_is_looked_up(self):
        self.dns.set("a.test", delay_s=NEVER_S)
        self.dns.set("b.test", "127.0.0.4")

        # In a forked child, LeakSanitizer takes the memory of the parent's other threads for leaks.
        environment = {**os.environ, "LSAN_OPTIONS": "detect_leaks=0"}
        for habit in ("forks", "fills-pool"):
            command = [TEST_BIN_DIR / "network_host", habit, "a.test:7070", "b.test:7070"]
            subprocess.run(command, env=environment, check=True, timeout=harness.PATIENCE_S)


class Redis(private_network.TestCase):
    def await_write(self, server, cluster="default"):
        words = f"silo register s --address s:1 --type Order=1.0.0 --cluster {cluster}"
        until(lambda: self.attempt(server.grpc, words).returncode == 0, what="a write")

    def test_slow_name_is_used_and_then_remembered(self):
        redis = self.use(redis_harness.RedisServer(aof=True))
        self.dns.set("redis.test", "127.0.0.1", delay_s=SLOW_S)
        server = self.replica(f"redis://redis.test:{redis.port}")
        self.await_write(server)

        self.dns.set("redis.test", delay_s=NEVER_S)
        redis.restart()
        self.await_write(server)
        self.await_write(server, cluster="new")

    def test_tracker_follows_a_slow_name_to_another_redis(self):
        old = self.use(redis_harness.RedisServer())
        self.spawn("redis-server", "--bind", "127.0.0.5", "--port", str(old.port), "--save", "", "--dir", self.folder)
        self.dns.set("redis.test", "127.0.0.1")
        server = self.replica(f"redis://redis.test:{old.port}")
        self.await_write(server)

        self.dns.set("redis.test", "127.0.0.5", delay_s=3)
        old.cli("CLIENT", "KILL", "TYPE", "normal")
        until(lambda: "records" in old.cli("KEYS", "*", args=("-h", "127.0.0.5")), what="records in the new Redis")

    def test_sentinel_without_an_answer_delays_no_other_one(self):
        master = self.use(redis_harness.RedisServer())
        sentinel = self.use(redis_harness.Sentinel(master.port))
        self.dns.set("a.test", delay_s=NEVER_S)
        self.dns.set("b.test", "127.0.0.1", delay_s=3)
        self.await_write(self.replica(f"redis+sentinel://a.test:{sentinel.port},b.test:{sentinel.port}/mymaster"))


if __name__ == "__main__":
    private_network.main()
