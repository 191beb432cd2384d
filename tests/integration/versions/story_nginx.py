"""Silos, callers and `qvtctl release` reach the tracker through nginx, and the tracker restarts during the release."""

import time

from imports import nginx, until
from programs import Caller
from stage import Story

# Longer than a client's first attempts, and shorter than the 3 s that a stopping silo with homes waits.
OUTAGE_S = 1


class BehindNginx(Story):
    def setUp(self):
        super().setUp()
        self.nginx = self.use(nginx.Nginx(self.tracker))

    def silo_variables(self, service, number):
        return {"QVT_ENDPOINTS": self.nginx.grpc}

    def add_caller(self, name):
        """Unlike start_caller, this does not wait for the tracker."""
        options = {"name": name, "calls": "Order", "wants": "1.0.0", "every_ms": 50}
        self.callers.append(Caller(self.folder, name, "caller", options, self.tracker, QVT_ENDPOINTS=self.nginx.grpc))
        return self.callers[-1]

    def release_through_restart(self, end_tracker, **options):
        self.begin("backward", steps="25%:10s,100%:5s", **options)
        self.release_first("orders")
        (leaving,) = self.start_orders("1.0.0", 3, in_service=True)
        user = self.add_caller("user")

        release = self.begin_release("orders", "1.1.0", "--endpoint", self.nginx.grpc)
        until(lambda: user.served_by("orders-1.1.0"), what="a call of the new build")
        self.start_orders("1.1.0", 3, in_service=True)

        end_tracker()
        self.add_caller("newcomer")
        leaving.terminate()
        until(lambda: self.nginx.bad_gateways("UpdateSilo") and self.nginx.bad_gateways("FindCompatibleSilos"),
              what="the answers of nginx")
        time.sleep(OUTAGE_S)
        self.tracker.restart(same_ports=True)

        release.end(0)
        self.assert_stopped("orders-1.0.0")
        self.assert_no_call_lost()
        self.assert_served_by(user, "orders-1.1.0")
        self.assertRegex(self.tracker.log(), f"silo left.*{leaving.name}")

    def test_a_restart_loses_no_call(self):
        self.release_through_restart(self.tracker.stop)

    def test_a_crash_loses_no_call(self):
        self.release_through_restart(self.tracker.kill)

    def test_a_crash_loses_no_call_with_homes(self):
        self.release_through_restart(self.tracker.kill, homes=True)
