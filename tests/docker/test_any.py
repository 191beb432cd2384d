#!/usr/bin/python3
"""docker/compose.any.yaml: the steps at its top replace a service without a failed request, and roll a bad one back."""

import unittest

import imports  # noqa: F401
import project
from harness import until
from project import PATIENCE_S

ROLLED_BACK = 21


class AnyProgram(project.TestCase):
    files = ("compose.yaml", "compose.any.yaml")

    def answers(self):
        """The build that answered each request, or "failed"."""
        lines = project.docker("logs", self.project.container("load")).stdout.splitlines()
        return [line.split()[-1] for line in lines if line.startswith("order-")]

    def release(self, build, exit_code):
        self.project.compose("up", "-d", "--no-build", build)
        done = self.project.qvtctl("router", "rollout", "wait", "orders", build, "--for", "5m", check=False, timeout_s=330)
        self.assertEqual(exit_code, done.returncode, self.project.execute("router", "qvtctl", "status").stdout)

    def test_good_build_replaces_the_old_one_and_bad_one_is_rolled_back(self):
        until(self.answers, PATIENCE_S, "requests")
        self.release("v2", 0)
        self.project.compose("stop", "v1")
        for container in self.project.compose("ps", "-a", "-q", "v1").stdout.split():
            self.assertEqual(143, project.inspect(container)["State"]["ExitCode"], "SIGTERM has ended the program")
        self.assertEqual({"v1", "v2"}, set(self.answers()))
        self.release("v3", ROLLED_BACK)

    def test_site_answers_through_a_new_proxy_while_the_tracker_is_away(self):
        def answers(address):
            return self.project.execute("router", "curl", "-sf", address, check=False).returncode == 0

        self.project.compose("up", "-d", "--no-build", "site")
        until(lambda: answers("site:8080"), PATIENCE_S, "the site runs")
        self.project.compose("stop", "qvtd")
        self.addCleanup(self.project.compose, "start", "qvtd")
        self.project.compose("up", "-d", "--no-build", "site-router")
        until(lambda: self.project.health("site-router") == "healthy", PATIENCE_S, "the proxy is ready")
        self.assertTrue(answers("site-router:8000"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
