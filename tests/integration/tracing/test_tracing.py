#!/usr/bin/python3
"""The header traceparent: who sends it, where the tracker passes it on, and which lines of the log have it."""

import json
import os
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))

import redis_harness  # noqa: E402
from redis_harness import RedisServer, harness  # noqa: E402

TRACE = "00-0123456789abcdef0123456789abcdef-00000000000000a1-01"
OTHER = "00-fedcba9876543210fedcba9876543210-00000000000000b2-00"
SILO = {"silo": {"siloId": "s1", "address": "127.0.0.1", "port": 1}}
FLAGS = ("--log-format=json",)
DEBUG = (*FLAGS, "--log-level=debug")


def trace_in(server, **wanted):
    """Waits for a line of the log with these values, and returns its traceparent."""
    def matching():
        lines = map(json.loads, server.log().split("\n")[:-1])
        return [line for line in lines if wanted.items() <= line.items()]

    return harness.until(matching, what=f"a line with {wanted}")[0].get("traceparent")


def environment_for(server):
    return {**server.environment, "QVT_ENDPOINTS": server.grpc}


def run_in_trace(server, *words):
    harness.qvtctl(*words, "--timeout=60s", check=True, timeout_s=None, env=environment_for(server) | {"TRACEPARENT": TRACE})


class Tracing(redis_harness.TestCase):
    def test_a_write_is_followed_to_another_replica_and_its_watchers(self):
        redis = self.use(RedisServer())
        one, two = (self.replica(redis.url, *DEBUG) for _ in range(2))
        two.curl("PUT", "/v1/policy", {"policy": {"minReady": 1}})
        with two.changes() as changes:
            call = one.curl("POST", "/v1/silos", SILO, [f"Traceparent: {TRACE}"]).headers["x-request-id"]
            change = harness.until(lambda: json.loads(changes.read_line()).get("change"))
        self.assertEqual(change["traceparent"], TRACE)
        self.assertEqual(trace_in(one, event="call", call=call), TRACE)
        self.assertEqual(trace_in(one, event="write", call=call), TRACE)
        self.assertEqual(trace_in(two, event="silo registered"), TRACE)
        self.assertIsNone(trace_in(two, event="policy set"))

    def test_qvtctl_takes_it_from_the_environment(self):
        server = self.serve(*FLAGS)
        server.curl("POST", "/v1/silos", SILO)
        run_in_trace(server, "silo", "drain", "s1")
        self.assertEqual(trace_in(server, event="drain began"), TRACE)

    def test_libqvt_sends_it_with_the_call_that_names_it(self):
        server = self.serve(*DEBUG)
        command = [Path(os.environ["QVT_TEST_BIN_DIR"]) / "traced", TRACE, OTHER]
        subprocess.run(command, env=environment_for(server), check=True, stdout=subprocess.DEVNULL)
        self.assertEqual(trace_in(server, event="silo registered"), TRACE)
        self.assertEqual(trace_in(server, method="FindCompatibleSilos"), OTHER)
        self.assertIsNone(trace_in(server, event="silo left"))

    def test_reads_are_not_logged_at_info(self):
        server = self.serve(*FLAGS)
        for _ in range(2):
            run_in_trace(server, "find", "Order")
        server.stop()
        self.assertNotIn(TRACE, server.log())

    def test_a_value_that_is_not_valid_is_dropped_and_the_call_succeeds(self):
        server = self.serve(*DEBUG)
        wrong = (TRACE[:-1], TRACE + "-x", TRACE.upper(), TRACE.replace("-", "_"), "ff" + TRACE[2:],
                 f"01{TRACE[2:]}x", TRACE.replace("a1", "00"), f"00-{'0' * 32}{TRACE[35:]}", 'x" level="error')
        for value, logged in {**dict.fromkeys(wrong), f"01{TRACE[2:]}-later": TRACE}.items():
            with self.subTest(value):
                answer = server.curl("GET", "/v1/status", headers=[f"traceparent: {value}"])
                self.assertEqual(answer.status, 200)
                self.assertEqual(trace_in(server, call=answer.headers["x-request-id"]), logged)


if __name__ == "__main__":
    redis_harness.main()
