#!/usr/bin/python3
"""The last step waits for users who were pinned before the rollout."""

import subprocess

from imports import harness
from guard_case import GuardCase
from haproxy import Browser
from harness import until
from login_shop import Shop

WAITS = "ROLLOUT_WAIT_EARLIER_USERS"


class EarlierUsers(GuardCase):
    def start_shop(self, build, *flags, save_status=200):
        shop = self.service(build)
        shop.RequestHandlerClass, shop.logins, shop.save_status = Shop, {}, save_status
        self.spawn("silo", "run", build, f"--address=127.0.0.1:{shop.port}", "--service=Order", "--build", build, *flags,
                   "--", "sleep", "600")

    def log_in(self, proxy_flags, *silo_flags):
        self.begin(flags=proxy_flags)
        self.ctl("policy", "set", "Order", "--steps=100%:1s", "--tolerate-latency=2s")
        self.start_shop("old", *silo_flags)
        self.route().until_says("silos 1,")
        self.users = [Browser(self.port) for _ in range(30)]
        self.click()

    def click(self):
        """Returns what the users' saves have got."""
        for user in self.users:
            if user.get("/cart") == 302:
                user.get("/save")
                user.get("/login")
        return {user.get("/save") for user in self.users}

    def click_until(self, condition):
        until(lambda: self.click() and condition())

    def test_users_log_in_again_and_the_drain_does_not_wait_once_more(self):
        self.log_in(["--pin-cookie=sid", "--cookie=visitor"])
        self.start_shop("new")
        self.click_until(lambda: "GET /save" in (self.progress("waitsFor") or ""))
        self.assertEqual((WAITS, {"old"}), (self.progress("wait"), self.click()))

        release = subprocess.Popen([harness.QVTCTL, "release", "Order", "new", "--start=true", "--stop=true",
                                    "--drain-time=10s", "--endpoint", self.server.grpc], stdout=subprocess.PIPE, text=True)
        self.addCleanup(release.kill)
        until(lambda: self.click() == {"new"})
        self.click_until(lambda: release.poll() is not None)

        output = release.communicate()[0]
        self.assertEqual(0, release.returncode, output)
        self.assertRegex(output.splitlines()[-1], r"about (2\d|30) users lost their pin")
        self.assertNotRegex(output, "waits for pinned users|not seen|served no request")

    def test_the_control_gets_users_and_confirms_their_refusals(self):
        self.log_in(["--pin"], "--drain-timeout=1s")
        self.start_shop("new", save_status=403)
        until(lambda: self.click() == {403})
        until(lambda: self.click() == {403, "old"})
        self.click_until(lambda: self.status()["rollout"]["state"].endswith("FROZEN"))
        self.assertIn("GET /save answered 403", self.status()["rollout"]["decision"]["votes"]["text"])

        self.ctl("rollout", "rollback", "Order")
        until(lambda: self.click() == {"old"})


if __name__ == "__main__":
    harness.main()
