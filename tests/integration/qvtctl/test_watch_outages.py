#!/usr/bin/python3
"""`qvtctl watch` outlasts its trackers, and then prints each change once."""

import json
import shutil
import signal
import subprocess
import time
from pathlib import Path

from imports import harness
import credentials
from exit_codes import DONE, REFUSED, UNREACHABLE
import redis_harness
from redis_harness import Proxy, RedisServer

WAITS, RESUMED = "the watch waits for a tracker", "the watch has resumed"


class Case(redis_harness.TestCase):
    def register(self, server, silo_id):
        answer = server.curl("POST", "/v1/silos", {"silo": {"siloId": silo_id, "address": silo_id, "port": 1}})
        self.assertEqual(200, answer.status, answer)

    def start_watch(self, *endpoints, flags=()):
        self.stderr = Path(self.folder, "stderr")
        command = [harness.QVTCTL, "watch", "-o", "json", "--endpoint", ",".join(endpoints), *flags]
        with self.stderr.open("w") as stderr:
            self.watch = self.use(harness.LineStream(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=stderr)))

    def read_walk(self):
        """Returns the ids of the walk's silos."""
        self.assertIn("reset", json.loads(self.watch.read_line()))
        records = []
        while "walkEnd" not in (message := json.loads(self.watch.read_line())):
            records.append(message["record"])
        return [record["key"] for record in records if "silo" in record]

    def expect_registrations(self, *silo_ids):
        for silo_id in silo_ids:
            message = json.loads(self.watch.read_line())
            self.assertEqual([silo_id], [put["key"] for put in message.get("change", {}).get("puts", [])], message)

    def await_warning(self):
        harness.until(lambda: WAITS in self.stderr.read_text(), what="the warning")

    def relay(self, server):
        """Returns a proxy in front of the tracker, and its endpoint."""
        proxy = self.use(Proxy(int(server.grpc.split(":")[1])))
        return proxy, f"127.0.0.1:{proxy.port}"


class OneTracker(Case):
    def test_watch_resumes_after_a_crash_with_the_changes_that_it_missed(self):
        server = self.serve(store=self.sqlite())
        self.register(server, "a")
        proxy, endpoint = self.relay(server)
        self.start_watch(endpoint)
        self.assertEqual(["a"], self.read_walk())

        proxy.open = False
        server.restart(crash=True, same_ports=True)
        self.register(server, "b")
        self.await_warning()
        proxy.open = True

        self.expect_registrations("b")
        self.register(server, "c")
        self.expect_registrations("c")
        self.assertRegex(self.stderr.read_text(), rf"\A.*{WAITS}.*\n.*{RESUMED}.*\n\Z")

    def test_watch_prints_all_records_again_after_the_store_went_back(self):
        store, backup = Path(self.folder, "store"), Path(self.folder, "backup")
        store.mkdir()
        server = self.serve(store=f"sqlite:{store}/qvt.db")
        self.register(server, "a")
        server.stop()
        shutil.copytree(store, backup)
        server.start()
        for silo_id in ("b", "c", "d"):
            self.register(server, silo_id)
        self.start_watch(server.grpc)
        self.read_walk()

        server.store = f"sqlite:{backup}/qvt.db"
        server.restart(same_ports=True)
        self.assertEqual(["a"], self.read_walk())

    def test_walk_that_breaks_off_prints_no_record_twice(self):
        def break_off_once(data):
            if b"silo-2" not in data:
                return data
            proxy.rewrite = lambda _: b""
            return data.partition(b"silo-2")[0]

        server = self.serve()
        for number in range(3):
            self.register(server, f"silo-{number}")
        proxy, endpoint = self.relay(server)
        proxy.rewrite = break_off_once
        self.start_watch(endpoint, server.grpc)
        harness.until(lambda: proxy.rewrite is not break_off_once, what="a part of the walk")
        time.sleep(0.2)  # shows that the part is not printed
        proxy.cut()

        self.assertEqual(["silo-0", "silo-1", "silo-2"], self.read_walk())

    def test_waiting_watch_connects_rarely_and_ends_with_its_reader(self):
        server = self.serve()
        proxy, endpoint = self.relay(server)
        self.start_watch(endpoint)
        self.read_walk()
        proxy.rewrite = lambda _: b""
        proxy.cut()
        self.await_warning()

        time.sleep(1)
        self.assertIsNone(self.watch.process.poll())
        self.assertLess(len(proxy.pairs), 10)
        self.watch.process.stdout.close()
        self.assertEqual(DONE, self.watch.process.wait(harness.PATIENCE_S))

    def test_interrupt_ends_a_waiting_watch_well(self):
        server = self.serve()
        self.start_watch(server.grpc)
        self.read_walk()
        server.stop()
        self.await_warning()

        self.watch.process.send_signal(signal.SIGINT)
        self.assertEqual(DONE, self.watch.process.wait(harness.PATIENCE_S))

    def test_watch_fails_if_it_reaches_no_tracker_at_its_start(self):
        self.start_watch(f"127.0.0.1:{harness.free_port()}")
        self.assertEqual(UNREACHABLE, self.watch.process.wait(harness.PATIENCE_S))
        self.assertNotIn(WAITS, self.stderr.read_text())

    def test_watch_fails_when_its_token_is_refused_later(self):
        (token, line), (_, other_line) = (credentials.new_token(name, "reader", "*") for name in ("chat", "other"))
        token_file, auth_file = Path(self.folder, "token"), Path(self.folder, "credentials")
        for path in (token_file, auth_file):
            path.touch(0o600)
        token_file.write_text(token)

        for reason in ("CREDENTIAL_REVOKED", "TOKEN_UNKNOWN"):
            auth_file.write_text(f"{line}\n")
            server = self.serve(f"--auth-file={auth_file}")
            self.start_watch(server.grpc, flags=["--token-file", token_file])
            self.read_walk()

            if reason == "CREDENTIAL_REVOKED":
                auth_file.write_text(f"{other_line}\n")
                server.process.send_signal(signal.SIGHUP)
            else:
                server.kill()
                auth_file.write_text(f"{other_line}\n")
                server.restart(same_ports=True)
            self.assertEqual(REFUSED, self.watch.process.wait(harness.PATIENCE_S))
            self.assertIn(reason, self.stderr.read_text())


class TwoTrackers(Case):
    def test_tracker_that_lags_behind_repeats_nothing(self):
        redis = self.use(RedisServer())
        link = self.use(Proxy(redis.port))
        first, lagging = self.replica(redis.url), self.replica(link.url)
        self.register(lagging, "a")
        harness.until(lambda: first.curl("GET", "/v1/silos/a").status == 200, what="the silo at the first tracker")
        self.start_watch(first.grpc, lagging.grpc)
        self.read_walk()

        link.delay_s = 0.8
        self.register(first, "b")
        self.expect_registrations("b")
        first.kill()
        harness.until(lambda: lagging.curl("GET", "/v1/silos/b").status == 200, what="the silo at the lagging tracker")
        link.delay_s = 0

        self.register(lagging, "c")
        self.expect_registrations("c")


if __name__ == "__main__":
    harness.main()
