"""Wrapped programs, services and rollouts behind a real HAProxy."""

import json
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import xxhash

from imports import harness
from harness import PATIENCE_S, until
from route_case import IDS, RouteCase

pb = harness.messages()
KEYS = IDS[-40:]


def slot_of(key):
    return xxhash.xxh64_intdigest(f"Order\0{key}".encode()) & 1023


class ProxyCase(RouteCase):
    ctl_flags = ("--timeout=1m",)

    def spawn(self, *words, stderr=None):
        process = subprocess.Popen([harness.QVTCTL, *words], cwd=self.folder, stderr=stderr,
                                   env={**os.environ, "QVT_ENDPOINTS": self.server.grpc})
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def run_silo(self, name, *flags, version="1.0.0", stop_time="10m"):
        """The service runs in this process, so it goes on answering after the wrapper has stopped its program."""
        Path(self.folder, name).mkdir()
        service = self.service(name, folder=Path(self.folder, name))
        service.wrapper = self.spawn("silo", "run", name, f"--address=127.0.0.1:{service.port}", f"--type=Order={version}",
                                     "--ttl=10m", "--timeout=1m", "--drain-timeout", stop_time, *flags, "--", "sleep", "600")
        return service

    def map_name(self):
        return f"{self.folder}/qvt.Order.map"

    def start_rollout(self):
        self.ctl("policy", "set", "Order", "--mode=major", "--min-ready=1")
        self.ctl("rollout", "start", "Order", "2.0.0", "--steps=50%:1h,100%")

    def key_on(self, name):
        return until(lambda: next((key for key, place in self.places(KEYS).items() if place == name), None))

    def target_calls(self, silo_id):
        self.heartbeat(self.server, silo_id)
        rows = json.loads(self.ctl("rollout", "status", "Order", "-o", "json"))["progress"].get("comparisons", [{}])
        return tuple(int(rows[0].get("target", {}).get(key, 0)) for key in ("calls", "failed"))

    def begin_slow(self, service, key, path="/slow"):
        answer = self.enterContext(ThreadPoolExecutor()).submit(self.get, key, path)
        self.addCleanup(service.may_answer.set)
        self.assertTrue(service.has_slow_request.wait(PATIENCE_S))
        return answer


class ServiceCase(ProxyCase):
    def join(self, name):
        """The name begins with that of the build."""
        service = self.service(name)
        silo = pb.SiloInfo(silo_id=name, address="127.0.0.1", port=service.port, service="Order", build_id=name.partition("-")[0])
        silo.actor_type_versions["Order"].version = "1.0.0"
        self.server.stub().RegisterSilo(pb.RegisterSiloRequest(silo=silo))
        return service
