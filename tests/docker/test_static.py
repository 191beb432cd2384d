#!/usr/bin/python3
"""The qvtctl of the images runs in other images: in an empty one, and in one with its own name services.

The images themselves trust the public certificate authorities.
"""

import os
import tempfile
import unittest
from pathlib import Path

import imports  # noqa: F401
import certificates
import project
from harness import until
from project import PATIENCE_S, docker, inspect

NAME = f"qvt-static-{os.getpid()}"  # of the network, the tracker's container and the empty image
QVTCTL = "/qvt/qvtctl"
TRACKER = ("--endpoint", "tracker:7070", "--tls-ca", "/qvt/authority.pem")


class Static(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="qvt-static-")))
        certificates.Authority(cls.folder, "authority").sign("tracker", dns=["tracker", "listed"])
        project.run("chmod", "-R", "a+rX", cls.folder)
        docker("import", "-", NAME, input="\0" * 1024)  # a tar file without entries
        cls.addClassCleanup(docker, "rmi", NAME)
        docker("network", "create", "--internal", NAME)
        cls.addClassCleanup(docker, "network", "rm", NAME)
        cls.start("-d", "--name", NAME, "--network-alias", "tracker", f"qvt:{project.TAG}", "--insecure", "--store", "memory",
                  "--tls-cert", "/qvt/tracker.pem", "--tls-key", "/qvt/tracker.key")
        cls.addClassCleanup(docker, "rm", "-fv", NAME)
        docker("cp", f"{NAME}:/usr/bin/qvtctl", cls.folder)
        until(lambda: cls.ask("health", check=False).returncode == 0, PATIENCE_S, "a healthy tracker")

    @classmethod
    def start(cls, *words, **more):
        return docker("run", "--network", NAME, "--read-only", "--cap-drop", "ALL", "--user", "54321:54321",
                      "-v", f"{cls.folder}:/qvt:ro", *words, timeout=120, **more)

    @classmethod
    def ask(cls, *words, **more):
        return docker("exec", NAME, "qvtctl", *words, *TRACKER, **more)

    def test_silo_run_is_process_1_of_an_empty_image(self):
        """It finds the tracker by DNS and speaks TLS. Its program is a second qvtctl, because the image has no other."""
        silo = self.start("-d", NAME, QVTCTL, "silo", "run", "shop-1", "--address", "localhost:8080", "--type", "Cart=1.0.0",
                          *TRACKER, "--", QVTCTL, "watch", *TRACKER).stdout.strip()
        self.addCleanup(docker, "rm", "-f", silo)
        until(lambda: "shop-1" in docker("logs", silo).stdout, PATIENCE_S, "the program has seen its silo")
        docker("stop", "-t", "120", silo)
        self.assertEqual(0, inspect(silo)["State"]["ExitCode"], docker("logs", silo).stderr)
        self.assertRegex(self.ask("silo", "list").stdout, r"shop-1 +DEAD +DRAINING")

    def test_names_do_not_depend_on_the_modules_of_the_image(self):
        settings = self.folder / "nsswitch.conf"
        settings.write_text("hosts: compat mdns4\n")
        settings.chmod(0o644)
        address = inspect(NAME)["NetworkSettings"]["Networks"][NAME]["IPAddress"]
        script = f"""for name in tracker listed; do
            if getent hosts $name; then exit 1; fi
            {QVTCTL} health --endpoint $name:7070 --tls-ca /qvt/authority.pem
        done"""
        self.start("--rm", "--add-host", f"listed:{address}", "-v", f"{settings}:/etc/nsswitch.conf:ro", project.BASE,
                   "sh", "-exc", script)

    def test_tls_without_the_right_authority_fails_with_a_reason(self):
        for flags, reason in ((["--tls"], "not signed by an authority that is trusted"),
                              (["--tls-ca", "pkcs11:token=a"], "pkcs11:token=a cannot be read")):
            with self.subTest(flags):
                done = self.start("--rm", NAME, QVTCTL, "health", "--endpoint", "tracker:7070", *flags, check=False)
                self.assertIn(done.returncode, range(1, 125))
                self.assertIn(reason, done.stderr)

    def test_image_names_the_libraries_inside(self):
        notice = docker("exec", NAME, "cat", "/usr/share/doc/qvtctl.licences").stdout
        for heading in ("glibc=", "gnutls28=", "LGPL-3"):
            self.assertIn(f"\n==== {heading}", notice)


class Authorities(unittest.TestCase):
    def test_each_image_with_a_tls_client_trusts_the_public_authorities(self):
        for image in "qvt", "qvt-silo", "qvt-sdk", "qvt-tools", "qvt-any":
            self.assertTrue(project.trusts_public_authorities(f"{image}:{project.TAG}"), image)


if __name__ == "__main__":
    unittest.main(verbosity=2)
