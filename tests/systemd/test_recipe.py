#!/usr/bin/python3
"""Follows docs/tasks/systemd.md on a host with a real systemd. `./dev soak systemd` makes the image and the packages first.

The tests share one host, so the run ends at the first failure. The host's console and journal stay in build/log.

usage: test_recipe.py IMAGE-FOLDER PACKAGE-FOLDER [ARGUMENT-OF-UNITTEST...]
"""

import concurrent.futures
import contextlib
import http.client
import itertools
import os
import re
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))

import harness  # noqa: E402
from haproxy import Browser  # noqa: E402
from host import PATIENCE_S, SITE_PORT, Host  # noqa: E402
from manual import block, blocks, read  # noqa: E402
from stop_signals import outlast_repeats  # noqa: E402

PAGE = read("tasks/systemd.md")
BUILD_OF_PAGE = "41d07e5"
LOGS = harness.ROOT / "build/log"
SHUTDOWN_LIMIT_S = 60
EXIT_ROLLED_BACK, EXIT_NO_CONNECTION = 21, 255
# With so many users, a build that has half of the traffic gets some of them.
USERS = 30

# A web service that answers with its build. It is an HAProxy, which is quick in emulation, and which dies of SIGTERM.
WEB_SERVICE = """#!/bin/sh
echo "this is the log of $QVT_BUILD"
cat >/tmp/orders.cfg <<END
global
    maxconn 200
frontend orders
    bind 127.0.0.1:$PORT
    mode http
    timeout client 60s
    http-request return status 200 if { path /health }
    http-request return status 200 content-type text/plain string $QVT_BUILD
END
exec /usr/sbin/haproxy -db -f /tmp/orders.cfg
"""
FAILING_SERVICE = WEB_SERVICE.replace("200 content-type", "500 content-type")
CRASHING_SERVICE = "#!/bin/sh\necho 'there is no database'\nexit 1\n"


def new_users():
    return [Browser(SITE_PORT) for _ in range(USERS)]


def visit(user):
    """The build that has answered, or a status, or the name of an error."""
    try:
        return user.get()
    except (OSError, http.client.HTTPException) as error:
        return type(error).__name__


@contextlib.contextmanager
def traffic(users):
    """The users visit the site in turn, ten times a second. Yields the set of their answers."""
    answers, is_over = set(), threading.Event()

    def keep_visiting():
        for user in itertools.cycle(users):
            answers.add(visit(user))
            if is_over.wait(0.1):
                return

    with concurrent.futures.ThreadPoolExecutor() as pool:
        visits = pool.submit(keep_visiting)
        try:
            yield answers
        finally:
            is_over.set()
        visits.result()


class Site:
    """Does on a host what the page tells its reader."""

    def __init__(self, host):
        self.host = host
        self.current = None

    def set_up(self):
        self.write_units(PAGE)
        self.host.run(block(PAGE, "sh", "orders-proxy"))
        for script in "start.sh", "stop.sh":
            self.host.write(script, block(PAGE, "sh", f"# {script}"), mode="755")

    def write_units(self, page):
        for unit in blocks(page, "ini"):
            self.host.write(unit.splitlines()[0].removeprefix("# "), unit)

    def add_pins(self):
        """Makes the two changes for logins in memory."""
        advice = read("tasks/memory.md")
        flags = re.search(r"has no cookie of its own.*?`(.*?)`", advice)[1]
        timeout = re.search(r"TimeoutStopSec=\w+", advice)[0]
        self.write_units(re.sub(r"TimeoutStopSec=\w+", timeout, PAGE.replace("--cookie visitor", flags)))
        self.host.run("systemctl daemon-reload; systemctl restart orders-proxy")

    def install(self, build, program=WEB_SERVICE, steps="50%:10s,100%:5s"):
        self.host.write(f"/opt/orders/{build}/orders", program, mode="755")
        self.host.run(f"qvtctl policy set orders --steps {steps}")

    def release(self, build, exit_code=0):
        output = self.host.run(block(PAGE, "sh", "qvtctl release").replace(BUILD_OF_PAGE, build), exit_code)
        if exit_code == 0:
            self.current = build
        return output


class Recipe(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        LOGS.mkdir(parents=True, exist_ok=True)
        cls.console, cls.journal = LOGS / "systemd-console.log", LOGS / "systemd-journal.log"
        cls.console.write_text("")
        cls.journal.write_text("")

        folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="qvt-host-"))
        cls.host = Host(IMAGE, folder, cls.console)
        cls.addClassCleanup(cls.host.cut_power)
        cls.host.boot()
        cls.addClassCleanup(lambda: cls.journal.write_text(cls.host.attempt("journalctl").stdout))

        cls.host.install(PACKAGES)
        cls.site = Site(cls.host)
        cls.site.set_up()
        cls.site.install("first")
        cls.site.release("first")

    def setUp(self):
        self.wait_for_answers(self.site.current)

    def wait_for_answers(self, *builds):
        harness.until(lambda: set(map(visit, new_users())) == set(builds), PATIENCE_S, f"that just {builds} answer")

    def assert_serves(self, *builds):
        """Only these builds answer, run and are enabled, and no unit has failed."""
        self.wait_for_answers(*builds)
        silos = [f"orders@{build}-{number}.service" for build in builds for number in (1, 2)]
        self.host.run(f"for unit in qvtd orders-proxy {' '.join(silos)}; do systemctl is-active $unit; done")
        for listing in "systemctl list-units --plain --no-legend 'orders@*'", "ls /etc/systemd/system/multi-user.target.wants":
            self.assertCountEqual(silos, re.findall(r"orders@\S+", self.host.run(listing)))
        self.assertEqual("", self.host.run("systemctl --failed --no-legend"))

    def assert_boot_was_clean(self):
        """A unit that fails is started again, so only the journal shows its failure."""
        self.assertNotIn("Failed with result", self.host.run("journalctl --boot _PID=1"))

    def test_1_a_good_build_replaces_the_old_one_without_a_failed_request(self):
        old = self.site.current
        self.site.install("good")
        with traffic(new_users()) as answers:
            self.site.release("good")

        self.assertEqual({old, "good"}, answers)
        self.assert_serves("good")

    def test_2_a_failing_build_is_rolled_back_and_its_log_shows(self):
        self.site.install("failing", FAILING_SERVICE, steps="50%:5m,100%")
        with traffic(new_users()):
            self.assertIn("this is the log of failing", self.site.release("failing", EXIT_ROLLED_BACK))

        self.assert_serves(self.site.current)

    def test_3_a_crashing_build_leaves_no_failed_unit(self):
        self.site.install("crashing", CRASHING_SERVICE)
        self.assertIn("there is no database", self.site.release("crashing", EXIT_ROLLED_BACK))
        self.assert_serves(self.site.current)

    def test_4_the_silos_outlast_restarts_of_the_tracker_and_the_proxy(self):
        list_processes = "pgrep -f '^/usr/sbin/haproxy -db -f /tmp/orders.cfg'"
        processes = self.host.run(list_processes)
        with traffic(new_users()) as answers:
            self.host.run("systemctl restart qvtd; systemctl reload orders-proxy; sleep 5")
        self.assertEqual({self.site.current}, answers)

        # Without a tracker, the proxy has only the routes that it has saved.
        self.host.run("systemctl stop qvtd; systemctl restart orders-proxy")
        self.wait_for_answers(self.site.current)
        self.host.run("systemctl start qvtd")

        self.assert_serves(self.site.current)
        self.assertEqual(processes, self.host.run(list_processes))

    def test_5_a_release_outlasts_power_cuts_in_its_rollout_and_at_its_end(self):
        old = self.site.current
        self.site.install("canary", steps="50%:5s:approval,100%:5s")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            release = pool.submit(self.site.release, "canary", EXIT_NO_CONNECTION)
            self.wait_for_answers(old, "canary")
            self.host.run("while pgrep -x start.sh; do sleep 0.2; done")
            self.host.cut_power()
            release.result()

        self.host.boot()
        self.assert_serves(old, "canary")
        self.assert_boot_was_clean()

        with traffic(new_users()) as answers:
            self.host.run("qvtctl rollout approve orders")
            self.site.release("canary")
        self.host.cut_power()
        self.assertLessEqual(answers, {old, "canary"})

        self.host.boot()
        self.assert_serves("canary")
        self.assert_boot_was_clean()

    @contextlib.contextmanager
    def pinned_traffic(self):
        """Yields the users."""
        self.site.add_pins()
        self.wait_for_answers(self.site.current)
        users = new_users()
        for user in users:
            self.assertEqual(self.site.current, visit(user))
            self.assertTrue(user.cookies.keys() - {"visitor"}, "the user has no pin")

        with traffic(users):
            time.sleep(10)  # the silos learn of their pins from the proxy's reports
            yield users

    def test_6_a_reboot_does_not_wait_for_pinned_users(self):
        with self.pinned_traffic() as users:
            self.host.run("journalctl --lines 1 --cursor-file before-shutdown")
            shutdown_s = self.host.reboot(SHUTDOWN_LIMIT_S)
        print(f"the shutdown took {shutdown_s:.0f} s", file=sys.stderr)

        self.assert_serves(self.site.current)
        self.assertEqual({self.site.current}, set(map(visit, users)))

        events = self.host.run('journalctl --cursor "$(cat before-shutdown)" _PID=1')
        self.assertNotIn("Failed with result", events)
        stops = re.findall(r"Stopp(?:ing|ed) (orders-proxy|orders@|qvtd)", events)
        self.assertEqual(["orders-proxy", "orders@", "qvtd"], [unit for unit, _ in itertools.groupby(stops)])

    def test_7_a_crashed_proxy_returns_while_a_silo_waits_for_its_users(self):
        silo = f"orders@{self.site.current}-1"
        with self.pinned_traffic():
            self.host.run(f"systemctl stop --no-block {silo}")
            self.host.run("kill -KILL $(systemctl show -P MainPID orders-proxy)")
            harness.until(lambda: self.host.run("systemctl show -P NRestarts orders-proxy") == "1", what="the proxy's restart")
            self.wait_for_answers(self.site.current)
            self.assertEqual("deactivating", self.host.run(f"systemctl show -P ActiveState {silo}"))

        # A second signal ends the silo's wait.
        outlast_repeats()
        self.host.run(f"kill $(systemctl show -P MainPID {silo}); systemctl start {silo}")
        self.assert_serves(self.site.current)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    IMAGE, PACKAGES = Path(sys.argv[1]), list(Path(sys.argv[2]).glob("qvt*.deb"))
    if not PACKAGES:
        sys.exit(f"{sys.argv[2]} has no packages; run ./dev package")

    if "IN_PRIVATE_NETWORK" not in os.environ:
        os.execvpe("unshare", ["unshare", "--net", sys.executable, "-B", *sys.argv], {**os.environ, "IN_PRIVATE_NETWORK": "1"})
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2, failfast=True)
