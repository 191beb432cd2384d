"""A tracker, web servers as its silos, and a real HAProxy that qvtctl steers."""

from imports import harness
import homes_case
from drain_case import DrainCase
from exit_codes import DONE
from haproxy import Caller, Haproxy, Router, Service

pb = harness.messages()
ODD_IDS = ["100%", "%41", "%00", "a+b", "a b", "a/b", "a?b+c", "a,b", "a;b", "a=b", "#1", "'", "\\", "Zoë", "日本", "-", "0",
           "$HOME", "%[src]", "x" * 300]
IDS = ODD_IDS + [f"order-{number}" for number in range(2000 - len(ODD_IDS))]


class RouteCase(DrainCase, homes_case.HomesCase):
    haproxy_threads = 2

    def setUp(self):
        super().setUp()
        self.haproxy = Haproxy(self.folder, threads=self.haproxy_threads)
        self.addCleanup(self.haproxy.kill)

    def begin(self, *args, flags=(), **more):
        self.server = self.serve(*args, **more)
        self.port = self.haproxy.configure("Order", *flags)
        self.haproxy.start()

    def route(self, actor_type="Order", *flags):
        router = Router(self.haproxy, self.server.grpc, actor_type, *flags)
        self.addCleanup(lambda: self.assertEqual(DONE, router.stop()))
        return router

    def service(self, name, host="127.0.0.1", folder=None):
        service = Service(name, host, folder)
        self.addCleanup(service.close)
        return service

    def offer(self, silo_id, port, address="127.0.0.1", version="1.0.0", actor_type="Order"):
        silo = pb.SiloInfo(silo_id=silo_id, address=address, port=port)
        silo.actor_type_versions[actor_type].version = version
        self.server.stub().RegisterSilo(pb.RegisterSiloRequest(silo=silo))

    def add(self, silo_id, **more):
        service = self.service(silo_id)
        self.offer(silo_id, service.port, **more)
        return service

    def get(self, actor_id, path="/", port=None):
        with Caller(port or self.port) as caller:
            return caller.get(path, qvt_actor=actor_id)

    def places(self, ids=IDS[:100]):
        with Caller(self.port) as caller:
            return {actor_id: caller.get(qvt_actor=actor_id) for actor_id in ids}

    def found(self, actor_id, actor_type="Order"):
        request = pb.FindCompatibleSilosRequest(actor_type=actor_type, actor_id=actor_id)
        return [silo.silo_id for silo in self.server.stub().FindCompatibleSilos(request).silos]
