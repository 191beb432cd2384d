#!/usr/bin/python3
"""Certificates and tokens are replaced while a tracker and a silo run, and nobody sends a signal."""

import os
import re
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path

from imports import harness
import certificates
from harness import BIN_DIR, until


def new_token():
    """A token, and its line for the file of credentials."""
    done = harness.qvtctl("token", "new", "--name", "ops", "--role", "admin", "--cluster", "*", check=True, timeout_s=None)
    return re.match(r"token +(.*)\nline +(.*)", done.stdout).groups()


class Reload(harness.TestCase):
    def path(self, name):
        return f"{self.folder}/data/{name}"

    def publish(self, **texts):
        """Replaces files as Kubernetes does in the volume of a secret: a symbolic link moves to a new folder."""
        folder = tempfile.mkdtemp(dir=self.folder)
        if os.path.exists(self.path("")):
            shutil.copytree(self.path(""), folder, dirs_exist_ok=True)
        for name, text in texts.items():
            Path(folder, name).write_text(text)
        os.symlink(folder, f"{self.folder}/next")
        os.replace(f"{self.folder}/next", f"{self.folder}/data")

    def publish_authority(self, name):
        authority = certificates.Authority(self.folder, name)
        own = authority.sign(f"signed by {name}", addresses=["127.0.0.1"])
        files = {"ca": authority.files.certificate, "cert": own.certificate, "key": own.key}
        self.publish(**{name: Path(path).read_text() for name, path in files.items()})

    def start(self, *args, **files):
        """A tracker, and the variables of its callers, which name these files."""
        self.server = self.serve("--reload-interval=50ms", *args, long_leases=False)
        named = {variable: self.path(name) for variable, name in files.items()}
        self.environment = {**self.server.environment, "QVT_ENDPOINTS": self.server.grpc, **named}

    def start_with_tls(self):
        self.publish_authority("first")
        self.start("--tls-cert", self.path("cert"), "--tls-key", self.path("key"), "--tls-client-auth=require",
                   "--tls-client-ca", self.path("ca"),
                   QVT_CLIENT_TLS_CA="ca", QVT_CLIENT_TLS_CERT="cert", QVT_CLIENT_TLS_KEY="key")

    def start_with_token(self, *args):
        token, line = new_token()
        self.publish(token=token, credentials=line)
        self.start("--auth-file", self.path("credentials"), *args, QVT_TOKEN_FILE="token")
        return token

    def qvtctl(self, *words):
        return harness.qvtctl(*words, "--timeout=60s", timeout_s=None, env=self.environment).stdout

    def start_silo(self):
        silo = subprocess.Popen([BIN_DIR / "example_silo", "s1", "1"], env=self.environment, stdout=subprocess.PIPE)
        lines = self.enterContext(harness.LineStream(silo))
        self.assertIn("found s1", lines.read_line())
        return silo

    def status_with(self, token):
        return self.server.curl("GET", "/v1/status", headers=[f"Authorization: Bearer {token}"]).status

    def test_a_silo_goes_on_with_a_new_token(self):
        old = self.start_with_token("--cache-ttl=1s")
        silo = self.start_silo()
        token, line = new_token()
        self.publish(token=token, credentials=line)
        until(lambda: self.status_with(old) == 401)
        self.assertIn("EMPTY", self.qvtctl("silo", "drain", "s1", "--wait", "--force"))  # a heartbeat says so
        Path(self.path("token")).write_text("")  # the silo keeps the token that it has
        silo.terminate()
        self.assertEqual(silo.wait(harness.PATIENCE_S), 0)
        until(lambda: "silo left" in self.server.log())

    def test_a_broken_file_changes_nothing_until_it_is_mended(self):
        old = self.start_with_token()
        Path(self.path("credentials")).write_text("ops king\n")
        until(lambda: self.server.log().count("credentials not read again") > 1)  # it tries again
        self.assertEqual(self.status_with(old), 200)
        token, line = new_token()
        Path(self.path("credentials")).write_text(line)
        until(lambda: self.status_with(token) == 200)

    def test_with_interval_0_only_a_signal_reads_the_file(self):
        old = self.start_with_token()
        eager = self.server
        self.server = self.serve("--reload-interval=0s", "--auth-file", self.path("credentials"), long_leases=False)
        self.publish(credentials=new_token()[1])
        until(lambda: "credentials read again" in eager.log())
        self.assertEqual(self.status_with(old), 200)
        self.server.process.send_signal(signal.SIGHUP)
        until(lambda: self.status_with(old) == 401)

    def test_tracker_and_silo_change_to_another_authority(self):
        self.start_with_tls()
        self.start_silo()
        self.publish_authority("second")
        until(lambda: "tls files reloaded" in self.server.log())
        self.assertIn("s1", self.qvtctl("silo", "list"))
        self.server.restart(same_ports=True)  # it forgets the silo, which must connect again
        until(lambda: "s1" in self.qvtctl("silo", "list"))

    def test_a_key_that_does_not_fit_leaves_the_old_certificate_in_force(self):
        self.start_with_tls()
        self.environment["QVT_CLIENT_TLS_KEY"] = os.path.realpath(self.path("key"))
        self.publish(key=Path(certificates.Authority(self.folder, "other").files.key).read_text())
        until(lambda: self.server.log().count("tls files not reloaded") > 1)
        self.assertIn("position", self.qvtctl("status"))


if __name__ == "__main__":
    harness.main()
