#!/usr/bin/python3
"""A drain waits for pinned users: `silo run` behind a real HAProxy with --pin."""

import contextlib
import os
import signal
import subprocess
import threading
import time
from pathlib import Path

from imports import harness
from haproxy import Browser, Caller, Haproxy, Router, Service, WebSocket
from harness import QVTCTL, qvtctl, until
from redis_harness import RedisServer
from run_case import OBEDIENT, RunTestCase, Wrapper

WAITS = "waits for pinned users"
SAVE = ("--on-drain", "touch saved")


class PinDrainCase(RunTestCase):
    def setUp(self):
        harness.TestCase.setUp(self)
        self.haproxy = Haproxy(self.folder)
        self.addCleanup(self.haproxy.kill)
        self.port = self.haproxy.configure("Order", "--pin")
        self.haproxy.start()
        self.user = Browser(self.port)

    def begin(self, *flags, store=None):
        """Starts the only silo. With a store, the proxy has a tracker of its own."""
        self.server = self.serve(store=store or self.sqlite(), long_leases=False)
        self.proxy_server = self.serve(store=store, long_leases=False) if store else self.server
        self.wrapper = self.run_silo("a", "one", *flags)
        self.route()

    def run_silo(self, name, build, *flags):
        self.service = Service(name)
        self.addCleanup(self.service.close)
        wrapper = Wrapper(self, ["silo", "run", name, "--endpoint", self.server.grpc, "--service", "Order", "--build", build,
                                 "--address", f"127.0.0.1:{self.service.port}", *flags, "--", "sh", "-c", OBEDIENT], {})
        self.becomes("ACTIVE", name)
        return wrapper

    def route(self):
        self.router = Router(self.haproxy, self.proxy_server.grpc, "Order")
        self.addCleanup(self.router.stop)
        until(lambda: self.proxy_server.curl("GET", "/v1/actor-types/Order/proxies").json.get("proxies"))

    def begin_with_run(self, *flags):
        """Starts the only silo, behind a proxy that runs HAProxy itself."""
        self.haproxy.kill()
        self.server = self.serve(long_leases=False)
        self.wrapper = self.run_silo("a", "one", *flags)
        self.run_proxy()
        self.stays(5)

    def run_proxy(self):
        self.proxy = subprocess.Popen([QVTCTL, "route", "haproxy", "Order", "--run", "--pin", "--check-path=/health",
                                       f"--listen=127.0.0.1:{self.port}", "--endpoint", self.server.grpc],
                                      env={**os.environ, "TMPDIR": self.folder})
        self.addCleanup(self.proxy.wait)
        self.addCleanup(self.proxy.kill)

        def serves():
            with contextlib.suppress(ConnectionError):
                return self.user.get() == "a"
        until(serves)

    def stop_proxy(self):
        self.proxy.terminate()
        self.assertEqual(0, self.proxy.wait(harness.PATIENCE_S))

    def stays(self, seconds, clicks=True):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self.assertIsNone(self.wrapper.process.poll(), self.wrapper.log())
            self.assertNotIn("the pins end", self.wrapper.log())
            if clicks:
                self.assertEqual("a", self.user.get(), self.wrapper.log())
            time.sleep(0.1)

    def stop(self):
        self.wrapper.signal(signal.SIGTERM)

    def ends(self, why):
        self.assertEqual(128 + signal.SIGTERM, self.wrapper.exit_code())
        self.assertIn(f"the pins end, because {why}", self.wrapper.log())
        self.assertNotIn("--drain-timeout is over", self.wrapper.log())

    def clicks_until_saved(self):
        def is_saved():
            was_saved = Path(self.folder, "saved").exists()
            self.assertIn(self.user.get(), [503] if was_saved else ["a", 503])
            return was_saved
        until(is_saved)

    def drain(self):
        return self.get("/v1/silos/a/drain").get("drain", {})


class Quick(PinDrainCase):
    def test_a_stop_waits_for_a_new_user_but_not_for_a_scraper(self):
        self.begin("--pin-idle", "2s")
        with Caller(self.service.port) as scraper:
            self.assertEqual(("a", "a"), (scraper.get(), self.user.get()))
            self.stop()
            self.stays(4)
            self.assertIn(WAITS, self.wrapper.log())
            self.ends("no user has come")

    def test_a_trial_holds_no_drain_even_if_its_page_is_slow_and_it_returns_the_pin(self):
        self.begin()
        threading.Timer(2, self.service.may_answer.set).start()
        for path in ("/slow", "/"):
            self.assertEqual("a", self.user.get(path, user_agent="qvt-trial bot"))
        self.stop()
        self.assertEqual(128 + signal.SIGTERM, self.wrapper.exit_code())
        self.assertNotIn(WAITS, self.wrapper.log())

    def test_an_operator_sees_the_wait_and_can_end_it(self):
        self.begin(*SAVE)
        self.assertEqual("a", self.user.get())
        socket = self.enterContext(WebSocket(self.port, "x"))
        command = [QVTCTL, "silo", "drain", "a", "--wait", "--force", "--endpoint", self.server.grpc]
        with harness.LineStream(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)) as lines:
            until(lambda: WAITS in lines.read_line())
        self.assertGreater(float(self.drain()["timeout"][:-1]), 1790)
        self.assertIn("pinned users", self.ctl("drain", "list"))
        self.assertIn(WAITS, qvtctl("status", server=self.server)[1])
        self.assertEqual("a", self.user.get())
        self.assertEqual("a", socket.who())
        self.ctl("silo", "drain", "a", "--end-pins")
        self.clicks_until_saved()
        self.assertEqual("", socket.who())
        until(lambda: self.drain_phase() == "EMPTY")
        self.ctl("drain", "cancel", "a")
        until(lambda: self.user.get() == "a")
        late = {"pins": "DRAIN_PINS_AWAITED", "incarnation": self.silo()["incarnation"]}
        self.assertEqual(200, self.server.curl("POST", "/v1/silos/a/drain", late).status)
        self.assertEqual(400, self.server.curl("POST", "/v1/silos/a/drain", {"pins": "DRAIN_PINS_AWAITED"}).status)
        self.assertEqual("CANCELLED", self.drain_phase())

    def test_without_a_tracker_the_port_shows_users_but_checks_do_not_count(self):
        self.begin_with_run("--pin-idle", "2s")
        self.server.kill()
        self.stop()
        self.stays(7)
        self.ends("no user has come")

    def test_a_silo_without_pins_does_not_wait(self):
        self.haproxy.kill()
        self.haproxy.config.write_text("global\n    maxconn 1000\n")
        self.port = self.haproxy.configure("Order", "--pin", "--query=room")
        self.haproxy.start()
        self.begin()
        self.enterContext(WebSocket(self.port, "", "?room=1"))
        self.stays(1, clicks=False)
        self.stop()
        self.assertEqual(128 + signal.SIGTERM, self.wrapper.exit_code())
        self.assertNotIn(WAITS, self.wrapper.log())


class Slow(PinDrainCase):
    def test_users_who_never_stop_leave_time_for_the_save(self):
        self.begin("--drain-timeout", "12s", *SAVE)
        self.stays(0.1)
        self.stop()
        self.stays(6.5)
        self.clicks_until_saved()
        self.ends("the drain's time")

    def test_the_time_of_an_operator_wins_also_in_a_running_drain(self):
        self.begin(*SAVE)
        for is_running in (False, True):
            until(lambda: self.user.get() == "a")
            if is_running:
                self.ctl("silo", "drain", "a")
                until(lambda: self.drain().get("waitsFor"))
            self.assertIn(WAITS, self.ctl("silo", "drain", "a", "--wait", "--force", "--drain-time", "10s"))
            self.ctl("silo", "uncordon", "a")
            time.sleep(3)  # the wrapper shows no sign when it has heard this

    def test_a_wait_outlasts_a_minute_with_two_trackers(self):
        redis = self.enterContext(RedisServer())
        self.begin("--pin-idle", "3s", store=redis.url)
        self.stays(0.1)
        self.stop()
        self.stays(63)
        self.assertEqual("EMPTYING", self.drain_phase())
        self.ends("no user has come")

    def test_a_tracker_that_is_away_logs_nobody_out(self):
        self.begin("--pin-idle", "3s")
        self.stays(4)
        self.server.kill()
        self.stop()
        self.stays(18)
        self.server.restart(same_ports=True)
        until(lambda: self.stays(0.1) or self.drain().get("waitsFor"))
        self.server.restart(crash=True, same_ports=True)
        self.stays(6)
        self.ends("no user has come")

    def test_a_shutdown_in_order_does_not_wait_for_an_idle_connection(self):
        self.begin_with_run()
        scraper = self.enterContext(Caller(self.service.port))
        self.assertEqual("a", scraper.get(user_agent="x" * 200))
        self.stop_proxy()
        self.stop()
        self.ends("the last proxy has stopped")

    def test_without_a_tracker_the_end_of_the_checks_shows_the_end_of_the_proxy(self):
        self.begin_with_run()
        self.server.kill()
        self.stop()
        self.stays(36, clicks=False)
        self.stop_proxy()
        self.ends("the last proxy has stopped")

    def test_a_proxy_that_restarts_or_crashes_logs_nobody_out(self):
        self.begin_with_run()
        self.stop()
        self.stop_proxy()
        self.stays(4, clicks=False)
        self.run_proxy()
        self.stays(12, clicks=False)
        self.proxy.kill()
        self.stays(25, clicks=False)

        # A short pause of the tracker must not make the crash look like a shutdown.
        self.server.process.send_signal(signal.SIGSTOP)
        try:
            self.stays(5, clicks=False)
        finally:
            self.server.process.send_signal(signal.SIGCONT)
        self.run_proxy()
        self.stays(1)

    def test_a_proxy_that_leaves_its_haproxy_running_logs_nobody_out(self):
        self.begin()
        self.stays(4)
        self.router.stop()
        self.stop()
        self.stays(15, clicks=False)
        self.stays(1)

    def test_after_a_cancelled_drain_the_silo_keeps_pins_again(self):
        self.begin("--on-drain", "rm may-save")
        self.stays(4)
        self.write("may-save", "")
        for phase in ("EMPTY", "TIMED_OUT"):
            self.server.curl("POST", "/v1/silos/a/drain", {"pins": "DRAIN_PINS_ENDED", "timeout": "12s"})
            until(lambda phase=phase: self.drain_phase() == phase)
            self.ctl("drain", "cancel", "a")
            until(lambda: self.user.get() == "a")
            time.sleep(3)  # the wrapper shows no sign when it has heard this
        self.stop()
        until(lambda: self.drain().get("pins") == "DRAIN_PINS_AWAITED")
        self.assertEqual("a", self.user.get())

    def test_users_count_while_no_proxy_reports(self):
        self.begin("--pin-idle", "3s")
        self.stays(4)
        self.router.process.kill()
        self.stop()
        self.stays(18)
        self.ends("no user has come")

    def test_a_quiet_socket_in_an_old_haproxy_counts(self):
        self.begin("--pin-idle", "2s")
        with WebSocket(self.port, "x") as socket:
            self.stays(4, clicks=False)
            self.haproxy.reload()
            self.stop()
            self.stays(8, clicks=False)
            self.router.stop()
            self.route()
            self.stays(8, clicks=False)
            self.assertEqual("a", socket.who())
        self.ends("no user has come")

    def test_a_restarted_proxy_need_not_have_seen_the_user(self):
        self.begin()
        self.stays(0.1)
        self.router.stop()
        self.route()
        self.stays(11, clicks=False)
        self.stop()
        self.stays(3, clicks=False)
        self.stays(0.1)

    def test_a_rejected_build_does_not_wait(self):
        self.begin()
        self.ctl("policy", "set", "Order", "--steps", "50%:1h,100%")
        canary = self.run_silo("b", "two")
        until(lambda: Browser(self.port).get() == "b")
        self.ctl("rollout", "rollback", "Order")
        canary.signal(signal.SIGTERM)
        self.assertEqual(128 + signal.SIGTERM, canary.exit_code())


if __name__ == "__main__":
    harness.main()
