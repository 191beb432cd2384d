"""The guard counts each request once, although a package, the proxy and --calls may all see it."""

import re
import time

import servers
from imports import harness
from stage import LEASE_S, Stage

CALLS_FLAG = "--calls=http://127.0.0.1:PORT/calls"
REQUESTS = 60


class Counting(Stage):
    def start_old_build(self, *flags):
        self.start_tracker()
        self.set_steps("50%:10m,100%")
        self.start_orders("old-1", *flags)
        self.wait_for_silos("old-1")

    def start_proxy(self):
        self.start_server("proxy", [str(harness.QVTCTL), "route", "haproxy", "orders", "--run", "--listen=127.0.0.1:PORT"])
        return self.visitors_of(self.ports["proxy"], "/orders")

    def counted(self, build):
        """The tracker's totals of all calls and of the failed ones."""
        metrics = self.read_text("/metrics")
        patterns = (rf'(?m)^qvt_actor_{name}_total\S*build="{build}"\S* (\d+)$' for name in ("calls", "failed_calls"))
        return tuple(sum(map(int, re.findall(pattern, metrics))) for pattern in patterns)

    def expect_each_run_to_count_once(self, build, fails=False):
        runs = sum(run.silo.startswith(build) for run in self.entries("ran"))
        harness.until(lambda: self.counted(build)[0] >= runs, what=f"a count of {runs} calls")

        time.sleep(LEASE_S / 2)  # a second count would come with the next heartbeat
        self.assertEqual((runs, runs if fails else 0), self.counted(build))

    def send_requests(self, visitors):
        harness.until(lambda: visitors.call().silo, what="the first answer")
        self.assertEqual(["old-1"] * REQUESTS, [visitors.call().silo for _ in range(REQUESTS)])


class BehindProxy:
    flags = ()

    def test_each_request_counts_once_and_a_bad_build_is_rolled_back(self):
        self.start_old_build(*self.flags)
        self.send_requests(self.start_proxy())
        self.expect_each_run_to_count_once("old")

        self.start_calls()
        self.start_orders("new-1", *self.flags, FAULT="error")
        self.expect_rollout("ROLLED_BACK", "FAILS_MORE")
        self.expect_answers_from("old-1")

        self.stop_calls()
        self.expect_each_run_to_count_once("new", fails=True)


class GunicornBehindProxy(BehindProxy, Counting):
    orders_server = servers.PRELOADED_GUNICORN


class ExpressWithCallsBehindProxy(BehindProxy, Counting):
    orders_server = servers.EXPRESS
    flags = (CALLS_FLAG,)


class TwoWays(Counting):
    orders_server = servers.PRELOADED_GUNICORN

    def test_a_request_counts_once_with_the_flag_calls(self):
        self.start_old_build(CALLS_FLAG)
        self.send_requests(self.visitors_of(self.ports["old-1"], "/orders"))
        self.expect_each_run_to_count_once("old")

    def test_requests_through_the_proxy_and_past_it_add_up(self):
        self.start_old_build()
        self.send_requests(self.start_proxy())
        self.send_requests(self.visitors_of(self.ports["old-1"], "/orders"))
        self.expect_each_run_to_count_once("old")
