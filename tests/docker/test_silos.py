#!/usr/bin/python3
"""C silos in containers: the Compose file of examples/orders, and the commands of docs/tasks/compose-silos.md."""

import re
import unittest

import imports  # noqa: F401
import project
from harness import until
from project import PATIENCE_S, ROOT, docker
from silos_case import RELEASE, PageStory, Recipe


class Example(project.TestCase):
    files = (ROOT / "examples/orders/compose.yaml",)

    def test_the_caller_reaches_three_silos_by_their_host_names(self):
        def answering_silos():
            return set(re.findall(r"served by (\w+)", docker("logs", self.project.container("caller")).stdout))

        host_names = {container[:12] for container in self.project.container("orders").split()}
        self.assertEqual(3, len(host_names))
        until(lambda: answering_silos() == host_names, PATIENCE_S, "answers of all silos")

    def test_a_web_page_cannot_reach_the_tracker_under_a_foreign_name(self):
        project.expect_own_hosts(self, self.project.address("qvtd", 7080), "qvtd")


class Page(PageStory, Recipe):
    def test_the_image_trusts_the_public_authorities(self):
        self.assertTrue(project.trusts_public_authorities(f"{self.name}:1.0.0"))


class Advice(Recipe):
    def test_a_silo_with_libqvt_is_asked_only_for_its_build(self):
        self.succeed("docker compose up -d qvtd")
        self.replace("compose.yaml", "QVT_BUILD:", "")

        code, output = self.type(RELEASE)
        self.assertEqual(2, code, output)
        self.assertRegex(output, "orders needs `QVT_BUILD:` without a value .* registers itself, as with libqvt")


if __name__ == "__main__":
    unittest.main(verbosity=2)
