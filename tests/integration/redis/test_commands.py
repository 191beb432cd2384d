#!/usr/bin/python3
"""The commands of qvtd keep the rules of Redis's makers and of managed services. MONITOR shows them, also inside the script."""

import re
import subprocess
from pathlib import Path

from imports import harness
import redis_harness
from redis_harness import RedisServer, documented_user, until

ARGUMENTS_MOST = 3999  # of ElastiCache Serverless
KEYS = [f"{{qvt:default}}:{name}" for name in ("records", "changes", "leases", "ttls")]
COPY = "for i = 1, 4 do redis.call('COPY', KEYS[i], KEYS[i + 4], 'REPLACE') end"


def silo(number):
    return harness.messages().RegisterSiloRequest(silo={"silo_id": f"s{number}", "address": f"host-{number}", "port": 1})


class TestCommands(redis_harness.TestCase):
    def setUp(self):
        super().setUp()
        self.redis = self.use(RedisServer())
        self.assertEqual(self.redis.cli(*documented_user("qvt", "secret")), "OK")
        self.seen = Path(self.folder) / "monitor"
        with self.seen.open("wb") as file:
            monitor = subprocess.Popen(["redis-cli", "-h", "127.0.0.1", "-p", str(self.redis.port), "MONITOR"], stdout=file)
        self.addCleanup(monitor.wait)
        self.addCleanup(monitor.kill)
        until(self.seen.read_text, what="MONITOR")
        flags = ("--min-lease-ttl=500ms", "--preserve-percent=100", "--max-dead=2000")
        self.server = self.replica(f"redis://qvt:secret@{self.redis.address}", *flags)

    def status(self, silo_id):
        return self.server.curl("GET", f"/v1/silos/{silo_id}").json["silo"]["status"]

    def check_commands(self):
        """Checks all commands so far, and returns the names of those that the script gave."""
        self.redis.cli("ECHO", "the end")
        until(lambda: '"the end"' in self.seen.read_text(), what="the end of the commands")
        declared, inner = [], set()
        for line in self.seen.read_text().partition('"the end"')[0].splitlines()[1:-1]:
            words = re.findall(r'"([^"\\]*(?:\\.[^"\\]*)*)"', line)
            self.assertLessEqual(len(words), ARGUMENTS_MOST, line[:200])
            if words[0] in ("EVAL", "EVALSHA"):
                declared = words[3:3 + int(words[2])]
            elif re.match(r"\S+ \[0 lua\]", line) and words[0] != "PUBLISH":
                inner.add(words[0])
                self.assertEqual([word for word in words if word.startswith("{qvt:") and word not in declared], [], line[:200])
        self.assertEqual(self.redis.cli("ACL", "LOG"), "")
        return inner

    def test_a_mass_expiry_stays_below_the_limit_of_arguments(self):
        stub = self.server.stub()
        for first in range(0, 1000, 100):
            for call in [stub.RegisterSilo.future(silo(number), timeout=60) for number in range(first, first + 100)]:
                call.result()
        incarnations = self.redis.cli("ZRANGE", KEYS[2], 0, -1).split()
        # The end of one short lease makes the tracker look at all. If the machine stood still, all leases began anew.
        while self.redis.cli("ZCARD", KEYS[2]) != "0":
            self.redis.cli("ZADD", KEYS[2], "XX", *(word for each in incarnations for word in (1, each)))
            self.server.curl("POST", "/v1/silos", {"silo": {"siloId": "short", "address": "a", "port": 1, "leaseTtl": "0.5s"}})
            until(lambda: self.status("short") == "SILO_STATUS_DEAD", what="the expiry")
        self.server.restart(crash=True)
        self.assertEqual({self.status("s0"), self.status("s999")}, {"SILO_STATUS_DEAD"})
        self.assertIn("ZREM", self.check_commands())

    def test_a_lost_history_is_closed_with_declared_keys(self):
        saved = [key + "-saved" for key in KEYS]
        self.server.stub().RegisterSilo(silo(1), timeout=60)
        store_id = self.redis.cli("HGET", KEYS[0], "head").split()[0]
        self.redis.cli("EVAL", COPY, 8, *KEYS, *saved)
        self.server.stub().RegisterSilo(silo(2), timeout=60)
        self.redis.cli("EVAL", COPY, 8, *saved, *KEYS)
        until(lambda: int(self.redis.cli("PTTL", f"{KEYS[1]}:{store_id}")) > 0, what="the closed history")
        self.assertIn("RENAME", self.check_commands())


class TestWithoutWait(redis_harness.TestCase):
    def test_the_start_fails_and_names_the_cause(self):
        renamed = self.use(RedisServer("--rename-command", "WAIT", ""))
        forbidden = self.use(RedisServer())
        forbidden.cli("ACL", "SETUSER", "default", "-wait")
        for redis in (renamed, forbidden):
            command = [harness.BIN_DIR / "qvtd", "--grpc-listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0"]
            command += ["--store", redis.url, "--redis-wait", "1"]
            done = subprocess.run(command, capture_output=True, text=True, timeout=30)
            self.assertEqual((done.returncode, done.stdout), (2, ""))
            self.assertIn("refuses the command WAIT, which --redis-wait needs", done.stderr.splitlines()[-1])
        self.replica(renamed.url).stub().RegisterSilo(silo(1), timeout=60)

    def test_a_write_names_the_cause_if_the_right_goes_later(self):
        redis = self.use(RedisServer())
        server = self.replica(redis.url, "--redis-wait", "1")
        redis.cli("ACL", "SETUSER", "default", "-wait")
        answer = server.curl("POST", "/v1/silos", {"silo": {"siloId": "s1", "address": "a", "port": 1}})
        self.assertEqual(answer.reason, "UNCERTAIN")
        self.assertIn("Redis refuses the WAIT of --redis-wait (NOPERM", answer.json["message"])


class TestAdvice(redis_harness.TestCase):
    def test_the_documented_user_cannot_reach_what_others_keep(self):
        redis = self.use(RedisServer())
        self.assertEqual(redis.cli(*documented_user("qvt", "secret")), "OK")
        for command in ("FLUSHALL", "FLUSHDB", "SWAPDB 0 1", "KEYS *", "SCAN 0", "RANDOMKEY", "CLIENT KILL TYPE normal",
                        "CLIENT PAUSE 1", "FUNCTION FLUSH", "SCRIPT FLUSH", "CONFIG SET maxmemory 1"):
            self.assertIn("NOPERM", redis.cli(*command.split(), args=("--user", "qvt", "--pass", "secret")), command)

    def test_the_image_has_the_settings_that_the_manual_advises(self):
        manual = (harness.ROOT / "docs/reference/redis.md").read_text()
        advised = re.findall(r"[Ss]et `([a-z-]+ \w+)`", manual)
        self.assertIn("repl-diskless-sync-delay 0", advised)
        for setting in advised:
            self.assertIn(setting, (harness.ROOT / "docker/redis/redis.conf").read_text().splitlines())


if __name__ == "__main__":
    redis_harness.main()
