"""With each server as the front and as `orders`, a good release and a hung tracker cost no call."""

import signal
import time

import servers
from imports import harness
from stage import LEASE_S, Stage


class GoodRelease:
    def test_a_good_release_and_a_hung_tracker_cost_no_call(self):
        self.start_tracker()
        self.set_steps("50%:5s,100%:2s")
        self.start_shop("old-1")

        self.start_orders("new-1")
        self.expect_rollout("COMPLETED")
        self.drain("old-1")
        self.expect_answers_from("new-1")

        self.pause(self.server.process)
        hang_ends_at = time.monotonic() + LEASE_S
        self.restart_workers()
        time.sleep(max(0, hang_ends_at - time.monotonic()))
        self.expect_answers_from("new-1")

        self.server.process.send_signal(signal.SIGCONT)
        self.expect_answers_from("new-1")
        self.expect_no_loss()

    def restart_workers(self):
        """Only some servers can do that."""


class GoodReleaseWithWorkers(GoodRelease):
    def restart_workers(self):
        def have_new_workers_called():
            return old_workers.isdisjoint(entry.pid for entry in self.entries("sent")[-20:])

        old_workers = {entry.pid for entry in self.entries("sent")}
        self.processes["front"].send_signal(signal.SIGHUP)
        harness.until(have_new_workers_called, what="calls of new workers")


class Gunicorn(GoodReleaseWithWorkers, Stage):
    front_server = orders_server = servers.GUNICORN


class PreloadedGunicorn(GoodReleaseWithWorkers, Stage):
    front_server = orders_server = servers.PRELOADED_GUNICORN


class Uvicorn(GoodRelease, Stage):
    front_server = orders_server = servers.UVICORN


class Express(GoodRelease, Stage):
    front_server = orders_server = servers.EXPRESS


class Cluster(GoodReleaseWithWorkers, Stage):
    front_server = orders_server = servers.CLUSTER


class Fastify(GoodRelease, Stage):
    front_server = orders_server = servers.FASTIFY


class Grpc(GoodReleaseWithWorkers, Stage):
    front_server, orders_server = servers.GRPC_FRONT, servers.GRPC_ORDERS
