"""Services, and callers that need some of their builds."""

import base64
import contextlib
import os
import queue
from pathlib import Path

from imports import harness
from credentials import new_token
from harness import until
from pipeline_case import PipelineCase

TYPES = {"orders": "Order", "stock": "Order", "front": "Front"}


class Case(PipelineCase):
    """The silo orders-1.0-a has the service orders, whose type is Order, and the build and version 1.0."""

    headers: list[str] = []

    def ask(self, method, path, body=None):
        return self.server.curl(method, path, body, self.headers)

    def ok(self, *request):
        answer = self.ask(*request)
        self.assertEqual(200, answer.status, answer)
        return answer.json

    def deploy(self, silo_ids, **version_fields):
        for silo_id in silo_ids.split():
            service, build, _ = silo_id.split("-")
            silo = {"siloId": silo_id, "address": silo_id, "port": 1, "service": service, "buildId": build,
                    "actorTypeVersions": {TYPES[service]: {"version": build, **version_fields}}}
            if "homed" in version_fields:
                silo |= {"peerPort": 2, "peerCertificate": "pem", "instanceId": base64.b64encode(os.urandom(16)).decode()}
            self.ok("POST", "/v1/silos", {"silo": silo})

    def control(self, action, service="orders"):
        return self.ok("POST", f"/v1/actor-types/{service}/rollout", {"action": f"ROLLOUT_ACTION_{action}"})

    def complete(self, service="orders"):
        """On a new Redis, a tracker takes no steps for a moment."""
        path, advance = f"/v1/actor-types/{service}/rollout", {"action": "ROLLOUT_ACTION_ADVANCE"}
        until(lambda: "ROLLOUT_STATE_COMPLETED" in self.ask("POST", path, advance).body)

    def release(self, silo_ids, **version_fields):
        self.deploy(silo_ids, **version_fields)
        self.complete(silo_ids.split("-")[0])

    def find(self, version, caller="billing", more="", actor_type="Order", server=None):
        path = f"/v1/actor-types/{actor_type}/compatible-silos?version={version}&caller={caller}{more}"
        answer = (server or self.server).curl("GET", path, None, self.headers)
        self.assertEqual(200, answer.status, answer)

    def report(self, silent=(), **count):
        """Sends a DemandCount on a watch, as a library does, and waits until the tracker lists its caller."""
        requests = queue.SimpleQueue()
        self.addCleanup(requests.put, None)
        metadata = [("authorization", header.split(": ")[1]) for header in self.headers]
        stream = self.server.stub().Watch(iter(requests.get, None), metadata=metadata)
        self.addCleanup(stream.cancel)
        requests.put(harness.messages().WatchRequest(actor_types=["Order"]))
        next(stream)
        requests.put(harness.messages().WatchRequest(silent=silent, counts=[harness.messages().DemandCount(**count)]))
        until(lambda: count["caller"] in str(self.ok("GET", "/v1/versions")))

    def use_tokens(self):
        made = {"admin": new_token("admin", "admin", "*"), "reader": new_token("reader", "reader", "*")}
        Path(self.folder, "credentials").write_text("".join(f"{line}\n" for _, line in made.values()))
        self.server = self.serve("--auth-file", str(Path(self.folder, "credentials")))
        self.tokens = {name: [f"Authorization: Bearer {token}"] for name, (token, _) in made.items()}
        self.headers = self.tokens["admin"]

    @contextlib.contextmanager
    def as_reader(self):
        self.headers = self.tokens["reader"]
        yield
        self.headers = self.tokens["admin"]

    def set_steps(self, *percents):
        steps = [{"basisPoints": 100 * percent, "time": "0.2s"} for percent in percents]
        self.ok("PUT", "/v1/actor-types/orders/policy", {"policy": {"rollout": {"steps": steps}}})

    def until_complete(self):
        until(lambda: self.rollout()["rollout"]["state"] == "ROLLOUT_STATE_COMPLETED")

    def service(self, name="orders"):
        return self.ok("GET", f"/v1/services?name={name}&linearizable=true")["services"][0]

    def current(self, service="orders"):
        return self.service(service)["builds"][0]["buildId"]

    def ready(self, silo_ids):
        return [self.ask("GET", f"/v1/silos/{silo_id}/ready").status == 200 for silo_id in silo_ids.split()]

    def needs(self, service="orders"):
        """The names of the callers of each needed build."""
        answer = self.ok("GET", f"/v1/services?name={service}&linearizable=true")
        names = {build["key"]: build["buildId"] for build in answer["services"][0]["builds"]}
        return {names[need["key"]]: [caller.get("name") for caller in need.get("callers", [])]
                for need in answer.get("needs", [])}

    def drain_for_release(self, silo_id):
        return self.ask("POST", f"/v1/silos/{silo_id}/drain", {"byRelease": True})

    def drains(self, silo_id):
        return self.ok("GET", f"/v1/silos/{silo_id}")["silo"].get("scheduling") == "SCHEDULING_DRAINING"

    def problems(self):
        return {one["kind"].removeprefix("PROBLEM_KIND_"): one for one in self.ok("GET", "/v1/status").get("problems", [])}

    def rollout(self, service="orders"):
        return self.ok("GET", f"/v1/actor-types/{service}/rollout")
