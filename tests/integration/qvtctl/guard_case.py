"""Builds behind a real HAProxy, and what the guard says about their rollout."""

import imports  # noqa: F401
from harness import until
from proxy_case import ProxyCase


class GuardCase(ProxyCase):
    def deploy(self, build, **fields):
        self.register(self.server, build, service="Order", buildId=build, **fields)

    def status(self):
        return self.server.curl("GET", "/v1/actor-types/Order/rollout").json

    def progress(self, key):
        return self.status().get("progress", {}).get(key)

    def compared(self, side):
        return tuple(int(self.progress("comparisons")[0].get(side, {}).get(key, 0)) for key in ("calls", "failed"))

    def until_state(self, state):
        return until(lambda: (rollout := self.status()["rollout"])["state"].endswith(state) and rollout)
