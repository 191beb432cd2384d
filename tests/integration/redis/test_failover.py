#!/usr/bin/python3
"""qvtctl needs only one tracker that works, and each of its writes acts once."""

import json
import signal
import subprocess

from imports import harness
import redis_harness
from redis_harness import Proxy, RedisServer, until

START = "rollout start Order 2.0.0 --from 1.0.0 --steps 1%,2%,3%,100% --step-time 1h"
SETTINGS = bytes([0, 0, 0, 4, 0, 0, 0, 0, 0])  # the HTTP/2 frame with which a server greets
IGNORED = bytes([0, 0, 0, 0xF0, 0, 0, 0, 0, 0])  # a frame of an unknown type


def arguments(words, endpoints):
    return [*words.split(), "--endpoint", ",".join(endpoints), "--timeout", "30s"]


class TestFailover(redis_harness.TestCase):
    def setUp(self):
        super().setUp()
        redis = self.use(RedisServer())
        self.links = [self.use(Proxy(redis.port)) for _ in range(2)]
        self.one, self.two = (self.replica(link.url) for link in self.links)
        self.both = [self.one.grpc, self.two.grpc]
        for number, endpoint in enumerate(self.both, 1):
            self.ask(f"silo register s{number} --address s{number}:1 --type Order={number}.0.0", endpoint)

    def attempt(self, words, *endpoints):
        return harness.qvtctl(*arguments(words, endpoints or self.both), timeout_s=None)

    def ask(self, words, *endpoints):
        done = self.attempt(f"{words} -o json", *endpoints)
        self.assertEqual(0, done.returncode, done)
        return json.loads(done.stdout)

    def relay_without_answers(self):
        """The endpoint greets once, and passes requests on to the first tracker."""
        relay, greetings = self.use(Proxy(int(self.one.grpc.split(":")[1]))), [SETTINGS]
        relay.rewrite = lambda data: data and (greetings.pop() if greetings else IGNORED)
        return relay

    def freeze(self, server):
        server.process.send_signal(signal.SIGSTOP)
        self.addCleanup(server.process.send_signal, signal.SIGCONT)

    def cut(self, index):
        self.links[index].open = False
        self.links[index].cut()
        until(lambda: "age" in self.ask("silo list", self.both[index]), what="an old answer")

    def watch(self):
        command = [harness.QVTCTL, *arguments("watch -o json", self.both)]
        lines = harness.LineStream(subprocess.Popen(command, stdout=subprocess.PIPE))
        self.addCleanup(lines.close)
        while "walkEnd" not in lines.read_line():
            pass
        return lines

    def test_write_whose_answer_is_lost_acts_once_and_gets_the_first_answer(self):
        def ask_twice(words):
            return self.ask(words, f"127.0.0.1:{self.relay_without_answers().port}", self.two.grpc)

        self.assertNotIn("unchanged", ask_twice(START))
        self.assertEqual(1, ask_twice("rollout advance Order")["rollout"]["step"])
        self.assertEqual(2, self.ask("rollout advance Order")["rollout"]["step"])
        self.assertEqual(0, self.attempt("silo cordon s1 s2").returncode)

    def test_tracker_that_wakes_drops_a_write_that_changed_nothing_elsewhere(self):
        self.ask(START)
        self.ask("rollout pause Order")
        relay = self.relay_without_answers()

        def greet_and_freeze(data):
            relay.rewrite = None
            self.freeze(self.one)
            return data

        relay.rewrite = greet_and_freeze
        self.ask("rollout pause Order", f"127.0.0.1:{relay.port}", self.two.grpc)
        self.ask("rollout resume Order", self.two.grpc)
        self.one.process.send_signal(signal.SIGCONT)
        until(lambda: self.attempt("silo cordon s1", self.one.grpc).returncode == 0, what="a write after the late one")
        self.assertIn("RUNNING", self.ask("rollout status Order", self.one.grpc)["rollout"]["state"])

    def test_cut_tracker_answers_only_if_no_other_one_knows_more(self):
        self.ask("policy set Other --mode major")
        watch = self.watch()
        self.cut(0)
        self.ask(START)
        self.assertIn("change", json.loads(watch.read_line()))
        self.assertNotIn("age", self.ask("rollout status Order"))
        self.ask("rollout rollback Order")
        self.assertIn("ROLLED_BACK", self.attempt("rollout list").stdout)
        self.cut(1)
        self.assertLessEqual({"age", "rollouts"}, set(self.ask("rollout list")))
        self.assertRegex(self.attempt("silo cordon s1 --yes").stderr, "UNAVAILABLE.*request_id=qvtctl-")

    def test_watch_begins_at_the_second_tracker_if_the_first_is_silent(self):
        self.freeze(self.one)
        watch = self.watch()
        self.ask("silo cordon s1", self.two.grpc)
        self.assertIn("CORDONED", watch.read_line())

    def test_watch_ends_if_all_trackers_are_down(self):
        self.assertEqual(4, self.attempt("watch", *(f"127.0.0.1:{harness.free_port()}" for _ in range(2))).returncode)


if __name__ == "__main__":
    redis_harness.main()
