#!/usr/bin/python3
"""The image's health check, as docker/Dockerfile has it, works whatever the tracker asks of its clients."""

import os
import re
import shlex
import subprocess

import grpc

from imports import harness
import certificates
from credentials import new_token

DOCKERFILE = (harness.ROOT / "docker/Dockerfile").read_text(encoding="utf-8").replace("\\\n", " ")
COMMAND = re.search(r"^HEALTHCHECK .*? CMD (.*)$", DOCKERFILE, re.MULTILINE)[1]
SETTINGS = dict(re.findall(r"(QVT_\w+)=(\S+)", DOCKERFILE))


class HealthCheck(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.authority = certificates.Authority(self.folder, "authority")
        files = self.authority.sign("server", dns=["tracker.test"])
        self.tls = ["--tls-cert", files.certificate, "--tls-key", files.key]

    def start(self, *args):
        """A tracker with the image's settings, but ports of its own. Docker's command runs in the same environment."""
        self.assertEqual("127.0.0.1", SETTINGS["QVT_HEALTH_LISTEN"].split(":")[0])
        self.address = f"127.0.0.1:{harness.free_port()}"
        self.environment = {"QVT_HEALTH_LISTEN": self.address}
        return self.serve(*args, environment=self.environment)

    def check(self, **more):
        """The exit code of the check: 0 is healthy, anything else is not."""
        command = COMMAND.replace("/usr/bin/qvtctl", shlex.quote(str(harness.QVTCTL)))
        environment = {**os.environ, **self.environment, **more}
        return subprocess.run(["/bin/sh", "-c", command], env=environment, capture_output=True, check=False).returncode

    def test_in_clear_text(self):
        self.start()
        self.assertEqual(0, self.check())

    def test_with_tls_certificates_of_clients_and_tokens(self):
        _, line = new_token("ops", "admin", "*")
        path = f"{self.folder}/credentials"
        with open(path, "w", encoding="utf-8") as file:
            file.write(line + "\n")
        required = ["--tls-client-auth=require", "--tls-client-ca", self.authority.files.certificate]
        for args in (self.tls, self.tls + required, self.tls + required + ["--auth-file", path]):
            self.start(*args)
            self.assertEqual(0, self.check(), args)

    def test_settings_for_qvtctl_do_not_disturb_it(self):
        self.start(*self.tls)
        self.assertEqual(0, self.check(QVT_CLIENT_TLS="true", QVT_TOKEN="old", QVT_ENDPOINTS="elsewhere:1"))

    def test_it_fails_without_a_tracker(self):
        self.start().stop()
        self.assertNotEqual(0, self.check())

    def test_the_port_answers_nothing_else(self):
        self.start()
        messages = harness.messages()
        with grpc.insecure_channel(self.address) as channel:
            with self.assertRaises(grpc.RpcError) as raised:
                messages.grpc_stub(channel).ListSilos(messages.ListSilosRequest(), timeout=30)
        self.assertEqual("UNIMPLEMENTED", raised.exception.code().name)


if __name__ == "__main__":
    harness.main()
