#!/usr/bin/python3
"""The image and docker/compose.yaml: one tracker that keeps what it is told, and may do nothing else."""

import json
import subprocess
import sys
import tempfile
import unittest

import project
from project import docker, inspect, until

sys.path.insert(0, str(project.ROOT / "tests/support"))

import manual  # noqa: E402

MB = 1000 * 1000


class Single(project.TestCase):
    files = ("compose.yaml",)

    def setUp(self):
        until(lambda: self.project.health("qvtd") == "healthy", "a healthy qvtd")

    def curl(self, path):
        command = ["curl", "-sSf", "-m", "20", f"http://{self.project.address('qvtd', 7080)}{path}"]
        return json.loads(subprocess.run(command, check=True, capture_output=True).stdout)

    def type(self, command, check=True):
        """Runs a command of the manual with this project's name, image and port. Returns what it printed."""
        if "docker compose" in command:
            self.assertIn("docker compose -p qvt ", command)
            command = command.replace("docker compose -p qvt", " ".join([*project.COMPOSE, "-p", self.project.name]))
            command = command.replace("--build", "--no-build")
            if command.endswith(" down"):
                self.project.containers.clear()
        else:
            command = command.replace("localhost:7080", self.project.address("qvtd", 7080))
        return project.run("bash", "-c", command, check=check, cwd=project.ROOT, env=self.project.environment).stdout

    def follow(self, text):
        found = list(manual.commands(text))
        self.assertTrue(found, "the text has no commands")
        for command, shows in found:
            if patient := manual.AFTER_SLEEP.match(command):
                until(lambda: shows in self.type(patient[1], check=False), f"`{shows}` of `{command}`")
            else:
                self.assertIn(shows, self.type(command), command)

    def test_a_web_page_cannot_reach_it_under_a_foreign_name(self):
        project.expect_own_hosts(self, self.project.address("qvtd", 7080), "qvtd")

    def test_image_adds_less_than_40_mb_to_its_base(self):
        added = inspect(f"qvt:{project.TAG}")["Size"] - inspect(project.BASE)["Size"]
        print(f"qvt adds {added / MB:.1f} MB to {project.BASE}")
        self.assertLess(added, 40 * MB)

    def test_labels_say_the_version_that_the_program_says(self):
        labels = inspect(f"qvt:{project.TAG}")["Config"]["Labels"]
        self.assertEqual(project.VERSION, labels["org.opencontainers.image.version"])
        said = docker("run", "--rm", f"qvt:{project.TAG}", "--version").stdout
        self.assertIn(project.VERSION, said)

    def test_defaults_of_the_files_name_the_version(self):
        for name in ("Dockerfile", "compose.yaml", "compose.ha.yaml"):
            text = (project.ROOT / "docker" / name).read_text()
            self.assertRegex(text, rf"VERSION(:-|=){project.VERSION}\b", name)

    def test_runs_without_rights_on_a_read_only_root(self):
        state = inspect(self.project.container("qvtd"))
        self.assertEqual("10070:10070", state["Config"]["User"])
        self.assertTrue(state["HostConfig"]["ReadonlyRootfs"])
        refused = self.project.execute("qvtd", "touch", "/usr/bin/x", "/tmp/x", check=False)
        self.assertIn("Read-only file system", refused.stdout + refused.stderr)
        capabilities = self.project.execute("qvtd", "grep", "^CapEff", "/proc/1/status").stdout
        self.assertEqual(0, int(capabilities.split()[1], 16))

    def test_ports_are_published_on_loopback_only(self):
        for port in (7070, 7080):
            self.assertRegex(self.project.address("qvtd", port), r"^127\.0\.0\.1:\d+$")

    def test_does_not_serve_a_network_unless_told(self):
        refused = docker("run", "--rm", f"qvt:{project.TAG}", check=False)
        self.assertEqual(78, refused.returncode)
        self.assertIn("--insecure", refused.stderr)

    def test_a_registration_outlives_the_container(self):
        """Runs the commands of the README and of the page for Compose."""
        page = manual.read("start/tracker-in-compose.md")
        readme = manual.section(manual.read("../README.md"), "Docker Compose", "Schemas and stores")
        start = manual.section(page, "1. Start the tracker", "2. Register a silo")
        self.assertEqual(list(manual.commands(readme)), list(manual.commands(start)))
        self.follow(readme)
        self.follow(manual.section(page, "2. Register a silo", "3. Replace the container"))
        before = self.curl("/v1/status")
        container = self.project.container("qvtd")
        self.project.compose("stop", "qvtd")
        self.assertEqual(0, inspect(container)["State"]["ExitCode"])
        self.follow(manual.section(page, "3. Replace the container"))
        found = self.curl("/v1/actor-types/OrderActor/compatible-silos?version=2.1.0")
        self.assertEqual(["orders-3"], [each["siloId"] for each in found["silos"]])
        self.assertEqual(before["position"]["storeId"], found["position"]["storeId"])


class AddressesOfTheChart(unittest.TestCase):
    """The tracker listens on [::], in a container that has only loopback."""

    def expect_answers(self, hosts, *docker_flags):
        tracker = docker("run", "-d", "--network=none", *docker_flags, f"qvt:{project.TAG}", "--insecure",
                         "--grpc-listen=[::]:7070", "--http-listen=[::]:7080").stdout.strip()
        self.addCleanup(docker, "rm", "-f", "-v", tracker)
        until(lambda: docker("logs", tracker).stdout or not inspect(tracker)["State"]["Running"], "the tracker's start")
        log = docker("logs", tracker)
        self.assertIn("ready", log.stdout, log.stderr)

        for host in hosts:
            docker("run", "--rm", f"--network=container:{tracker}", f"qvt-tools:{project.TAG}", "sh", "-c",
                   f"qvtctl status --endpoint '{host}:7070' && curl -fsS --noproxy '*' 'http://{host}:7080/readyz'")

    def test_both_families_get_answers(self):
        self.expect_answers(["127.0.0.1", "[::1]"], "--sysctl=net.ipv6.conf.all.disable_ipv6=0")

    def test_ipv4_gets_answers_if_ipv6_is_turned_off(self):
        self.expect_answers(["127.0.0.1"], "--sysctl=net.ipv6.conf.all.disable_ipv6=1")

    def test_ipv4_gets_answers_if_the_kernel_has_no_ipv6(self):
        with tempfile.NamedTemporaryFile("w") as file:
            print(project.NO_IPV6_FILTER, file=file, flush=True)
            self.expect_answers(["127.0.0.1"], f"--security-opt=seccomp={file.name}")


if __name__ == "__main__":
    unittest.main(verbosity=2)
