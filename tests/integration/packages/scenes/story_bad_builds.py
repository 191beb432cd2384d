"""With each server as the front and as `orders`, the guard rolls bad builds back. No silo has --calls or a proxy."""

import servers
from stage import Stage


class BadBuilds:
    def start_old_build(self, judges_latency=False):
        self.start_tracker()
        self.set_steps("50%:10m,100%", judges_latency)
        self.start_shop("old-1")

    def expect_rollback(self, verdict):
        self.expect_rollout("ROLLED_BACK", verdict)
        self.expect_answers_from("old-1")

    def test_a_build_that_answers_500_is_rolled_back(self):
        self.start_old_build()
        self.start_orders("new-1", FAULT="error")

        self.expect_rollback("FAILS_MORE")
        self.assertEqual({("status 500", "new-1")}, set(self.count_losses()))

    def test_a_slow_build_is_rolled_back(self):
        self.start_old_build(judges_latency=True)
        self.start_orders("new-1", FAULT="slow")

        self.expect_rollback("SLOWER")
        self.expect_no_loss()

    def test_an_unreachable_build_is_rolled_back_and_costs_no_call(self):
        self.start_old_build()
        self.start_unreachable_orders("new-1")

        self.expect_rollback("UNREACHABLE")
        self.expect_no_loss()


class BadHttpBuilds(BadBuilds):
    def test_a_build_that_drops_connections_is_rolled_back(self):
        self.start_old_build()
        self.start_orders("new-1", FAULT="drop")

        self.expect_rollback("FAILS_MORE|UNREACHABLE")
        self.assertEqual({("unanswered", "new-1")}, set(self.count_losses()))


class Gunicorn(BadHttpBuilds, Stage):
    front_server = orders_server = servers.GUNICORN


class PreloadedGunicorn(BadHttpBuilds, Stage):
    front_server = orders_server = servers.PRELOADED_GUNICORN


class Uvicorn(BadHttpBuilds, Stage):
    front_server = orders_server = servers.UVICORN


class Express(BadHttpBuilds, Stage):
    front_server = orders_server = servers.EXPRESS


class Cluster(BadHttpBuilds, Stage):
    front_server = orders_server = servers.CLUSTER


class Fastify(BadHttpBuilds, Stage):
    front_server = orders_server = servers.FASTIFY


class WithoutActors(BadHttpBuilds, Stage):
    front_server, orders_server = servers.PRELOADED_GUNICORN, servers.EXPRESS
    names_actors = False


class Grpc(BadBuilds, Stage):
    front_server, orders_server = servers.GRPC_FRONT, servers.GRPC_ORDERS
