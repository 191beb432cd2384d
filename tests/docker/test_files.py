#!/usr/bin/python3
"""Every combination of the compose files is one that Compose takes, and compose.qvt.yaml follows its variables."""

import json
import unittest

import yaml

import project


class Files(unittest.TestCase):
    def test_compose_takes_them(self):
        single, many, watched = "compose.yaml", "compose.ha.yaml", "compose.observability.yaml"
        for files in ((single,), (many,), (single, watched), (many, watched), (single, "compose.any.yaml")):
            with self.subTest(files):
                project.Project(*files).compose("config", "--quiet")

    def test_one_service_builds_each_image_before_the_others_need_it(self):
        """Docker may refuse two builds of one name at a time. Compose 1 pulls an image that it has not built yet."""
        for file in "compose.yaml", "compose.ha.yaml", "compose.any.yaml":
            services = yaml.safe_load((project.ROOT / "docker" / file).read_text())["services"]
            for name, service in services.items():
                builders = [each for each, other in services.items() if "build" in other and other["image"] == service["image"]]
                self.assertEqual(1, len(builders), f"{name} in {file}")
                if "profiles" not in service:
                    self.assertIn(builders[0], [name, *service.get("depends_on", [])], f"{name} in {file}")

    def test_each_client_may_send_a_token_to_its_tracker_without_tls(self):
        clients = {}
        for file in *project.ROOT.glob("docker/compose*.yaml"), project.ROOT / "examples/orders/compose.yaml":
            for name, service in yaml.safe_load(file.read_text())["services"].items():
                if "QVT_ENDPOINTS" in service.get("environment", {}):
                    clients[f"{name} in {file.name}"] = service["environment"].get("QVT_CLIENT_TLS")
        self.assertEqual({"false"}, set(clients.values()), clients)

    def test_each_documented_command_names_the_project(self):
        """Without a name, the project would be called `docker`, and share its volumes with other projects of that name."""
        found = project.run("git", "grep", "-n", "-E", "compose .*-f docker/", "--", ":!tests", cwd=project.ROOT).stdout
        self.assertEqual([], [line for line in found.splitlines() if "compose -p qvt -f docker/" not in line])


class IncludedFile(unittest.TestCase):
    REQUIRED = {"QVT_APP": "shop", "QVT_APP_PORT": "8080", "QVT_PUBLISH": "8000"}

    @classmethod
    def setUpClass(cls):
        cls.project = project.UserProject()
        cls.addClassCleanup(cls.project.remove)
        cls.project.write("compose.yaml", "include: [{path: compose.qvt.yaml, env_file: qvt.env}]\n"
                                          "services: {shop: {image: shop, networks: [backend]}}\n"
                                          "networks: {backend: {}}\n")

    def set_variables(self, **variables):
        self.project.write("qvt.env", "".join(f"{name}={value}\n" for name, value in {**self.REQUIRED, **variables}.items()))

    def services(self, **variables):
        self.set_variables(**variables)
        return json.loads(self.project.compose("config --format json"))["services"]

    def test_a_missing_variable_is_named(self):
        self.addCleanup(self.set_variables)
        for name in self.REQUIRED:
            self.set_variables(**{name: ""})
            self.assertIn(f"{name} is missing a value: set it in qvt.env", self.project.compose("config", 1))

    def test_proxy_publishes_the_address_that_the_service_had(self):
        for address, host in ("8000", None), ("127.0.0.1:8000", "127.0.0.1"), ("[::1]:8000", "::1"):
            (port,) = self.services(QVT_PUBLISH=address)["qvt-proxy"]["ports"]
            self.assertEqual((host, "8000", 8080), (port.get("host_ip"), port["published"], port["target"]))

    def test_only_the_proxy_and_the_agent_join_the_network_of_the_service(self):
        services = self.services(QVT_APP_NETWORK="backend")
        members = {name for name, service in services.items() if "backend" in service["networks"]}
        self.assertEqual({"shop", "qvt-proxy", "qvt-agent"}, members)

    def test_a_quoted_flag_stays_one_word(self):
        proxy = self.services(QVT_PROXY_FLAGS="--listen-options 'ssl crt /site.pem'")["qvt-proxy"]
        self.assertEqual(["--listen-options", "ssl crt /site.pem"], proxy["command"][-2:])

    def test_a_web_page_reaches_the_tracker_only_under_the_names_of_the_variable(self):
        for variables, names in ({}, ["qvt-tracker"]), ({"QVT_HTTP_HOST": "qvt-tracker,qvt.internal"}, ["qvt.internal"]):
            self.set_variables(**variables)
            self.project.compose("up -d qvt-tracker")
            project.expect_own_hosts(self, self.project.compose("port qvt-tracker 7080"), *names)

    def test_services_have_no_needless_rights(self):
        services = self.services()
        for name in "qvt-proxy", "qvt-agent", "qvt-tracker":
            self.assertEqual((True, ["ALL"]), (services[name]["read_only"], services[name]["cap_drop"]), name)
        self.assertNotIn("ports", services["qvt-agent"])
        self.assertEqual({"127.0.0.1"}, {port["host_ip"] for port in services["qvt-tracker"]["ports"]})


if __name__ == "__main__":
    unittest.main(verbosity=2)
