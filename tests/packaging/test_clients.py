#!/usr/bin/python3
"""The wheels and npm tarballs install outside the checkout with the manual's commands, and call through a real tracker.

usage: test_clients.py FOLDER-WITH-PACKAGES
"""

import http.server
import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
import threading
from pathlib import Path

from imports import harness

MANUAL = (harness.ROOT / "docs/reference/install.md").read_text()
LICENCE = (harness.ROOT / "LICENSE").read_text()
QUIET_NPM = {"npm_config_audit": "false", "npm_config_update_notifier": "false"}

PYTHON_CALLER = """
import requests, qvt, qvt.requests
try:
    session = requests.Session()
    session.mount("http://pricing/", qvt.requests.Adapter(qvt.Service("pricing", "1.0.0")))
    print(session.get("http://pricing/price").text)
except qvt.SetupError as error:
    print("SetupError:", error)
"""

NODE_CALLER = """
import { Service, SetupError } from 'qvt';
try {
  const response = await new Service('pricing', '1.0.0').fetch('/price');
  console.log(await response.text());
} catch (error) {
  if (!(error instanceof SetupError)) throw error;
  console.log('SetupError:', error.message);
}
"""


class Pricing(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Length", "2")
        self.end_headers()
        self.wfile.write(b"42")

    def log_message(self, *_):
        pass


def manual_command(start):
    return re.search(rf"^{re.escape(start)}.*", MANUAL, re.MULTILINE)[0]


def files_in(tarball):
    with tarfile.open(tarball) as members:
        return {member.name for member in members if member.isfile()}


class Project(harness.TestCase):
    """An empty folder, and a tracker with one silo of `pricing`. Subclasses set `caller`, the command that calls it."""

    def setUp(self):
        super().setUp()
        self.project = Path(self.folder)
        self.server = self.serve()

        silo = http.server.HTTPServer(("127.0.0.1", 0), Pricing)
        threading.Thread(target=silo.serve_forever, args=(0.02,)).start()
        self.addCleanup(silo.server_close)
        self.addCleanup(silo.shutdown)
        self.address = f"127.0.0.1:{silo.server_port}"
        self.ctl("silo", "register", "pricing-1", "--address", self.address, "--type", "pricing=1.0.0")

        # This machine may have a qvtctl of its own, so programs get a PATH without it.
        self.path = self.project / "path"
        self.path.mkdir()
        for name in ("node", "npx", "sh"):
            (self.path / name).symlink_to(shutil.which(name))

    def output_of(self, command, environment):
        done = subprocess.run(["/bin/sh", "-ec", command], cwd=self.project, env=environment, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=180)
        self.assertEqual(0, done.returncode, f"{command}\n{done.stdout}{done.stderr}")
        return done.stdout.strip()

    def install(self, command):
        """pip takes its build tools from Debian's wheels. npm needs its registry for undici."""
        offline_pip = {"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": "/usr/share/python-wheels", "PYTHONPATH": ""}
        return self.output_of(command, os.environ | QUIET_NPM | offline_pip | {"npm_config_prefer_offline": "true"})

    def run_program(self, command, **variables):
        usual = {"PATH": str(self.path), "HOME": self.folder, "QVT_ENDPOINTS": self.server.grpc, "npm_config_offline": "true"}
        return self.output_of(command, QUIET_NPM | usual | variables)

    def check_with_own_qvtctl(self, qvtctl):
        """The package starts the installed qvtctl itself, and the user can run that qvtctl as the wrapper."""
        self.assertEqual("42", self.run_program(self.caller))

        wrapper = f"{qvtctl} silo run orders-1 --service orders --build b1 --port {harness.free_port()} --"
        self.assertEqual("42", self.run_program(f"{wrapper} {self.caller}"))

    def check_without_own_qvtctl(self, what_to_install):
        error = self.run_program(self.caller)
        for expected in ("^SetupError:", "qvtctl", "[Ii]nstall", what_to_install, "QVT_FIXED"):
            self.assertRegex(error, expected)

        self.assertEqual("42", self.run_program(self.caller, QVT_FIXED=f"pricing={self.address}"))

        (self.path / "qvtctl").symlink_to(FOLDER / "qvtctl")
        self.assertEqual("42", self.run_program(self.caller))

    def check_licences_of_qvtctl(self, file):
        self.assertEqual((FOLDER / "qvtctl.licences").read_text(), file.read_text())


class Python(Project):
    caller = "venv/bin/python caller.py"

    def setUp(self):
        super().setUp()
        (self.project / "caller.py").write_text(PYTHON_CALLER)
        # The environment uses Debian's pip and requests.
        self.install(f"{sys.executable} -m venv --without-pip --system-site-packages venv")

    def pip(self, command):
        """Runs the command, checks what each way to install must bring, and returns the folder with the metadata."""
        self.install(f"venv/bin/python -m {command}")
        (metadata,) = self.project.glob("venv/lib/*/site-packages/qvt-*.dist-info")

        source = harness.ROOT / "client/python/qvt"
        expected = {"py.typed", *(str(file.relative_to(source)) for file in source.rglob("*.py"))}
        self.assertEqual([], [name for name in expected if not (metadata.parent / "qvt" / name).is_file()])
        self.assertEqual([LICENCE], [file.read_text() for file in metadata.rglob("LICENSE")])
        self.assertNotRegex((metadata / "METADATA").read_text(), r"Requires-Dist: (?!.*extra ==)")
        return metadata

    def test_pip_chooses_the_wheel_with_qvtctl(self):
        command = manual_command("pip install --no-index")
        metadata = self.pip(command.replace("/path/to/qvt/build/package", f"'{FOLDER}'"))

        self.check_with_own_qvtctl("venv/bin/qvtctl")
        self.check_licences_of_qvtctl(next(metadata.rglob("qvtctl.licences")))
        self.assertIn("\nLicense-File: qvtctl.licences\n", (metadata / "METADATA").read_text())

    def test_wheel_with_qvtctl_fits_musl_and_no_other_system(self):
        for platform, fits in {f"musllinux_1_1_{os.uname().machine}": True, "macosx_14_0_arm64": False}.items():
            self.install(f"venv/bin/python -m pip download -f '{FOLDER}' --no-deps --platform {platform} -d {platform} qvt")
            (wheel,) = (self.project / platform).iterdir()
            self.assertEqual(fits, not wheel.name.endswith("-any.whl"), wheel)

    def test_pure_wheel(self):
        self.pip(f"pip install '{FOLDER}'/qvt-*-any.whl")
        self.check_without_own_qvtctl("wheel")

    def test_git_url(self):
        # A new repository also has the changes that are not committed yet.
        shutil.copytree(harness.ROOT / "client/python", self.project / "repository/client/python")
        shutil.copy(harness.ROOT / ".gitignore", self.project / "repository")
        commit = self.install("cd repository; git init -q; git add .; "
                              "git -c user.name=test -c user.email=test@localhost commit -qm test; git rev-parse HEAD")

        command = manual_command('pip install "git+')
        self.pip(command.replace("/path/to/qvt", f"{self.project}/repository").replace("COMMIT", commit))
        self.check_without_own_qvtctl("wheel")


class Node(Project):
    caller = "node caller.mjs"

    def setUp(self):
        super().setUp()
        (self.project / "caller.mjs").write_text(NODE_CALLER)
        (self.project / "package.json").write_text("{}")
        shutil.copytree(FOLDER, self.project / "vendor", ignore=lambda _, names: [n for n in names if not n.endswith(".tgz")])

        self.install(manual_command("npm install ./vendor"))
        self.package = self.project / "node_modules/qvt"

    def test_tarball_alone(self):
        self.check_without_own_qvtctl("tarball|tgz")

        manifest = json.loads((self.package / "package.json").read_text())
        self.assertIn("class Service", (self.package / manifest["types"]).read_text())
        self.assertEqual(LICENCE, (self.package / "LICENSE").read_text())

        # No registry has our packages, so npm must never look for one of them there.
        kinds = ("dependencies", "optionalDependencies", "peerDependencies")
        self.assertEqual(["undici"], [name for kind in kinds for name in manifest.get(kind, {})])

    def test_tarball_has_the_files_that_npm_would_pack(self):
        name = self.install(f"npm pack --silent '{harness.ROOT}/client/node'")
        self.assertEqual(files_in(self.project / name), files_in(FOLDER / name))

    def test_tarball_with_qvtctl(self):
        cpu = self.run_program("node -p process.arch")
        self.install(manual_command("npm install --save-optional").replace("x64", cpu))

        self.check_with_own_qvtctl("npx --no -- qvtctl")

        package = self.project / f"node_modules/@qvt/qvtctl-linux-{cpu}"
        self.check_licences_of_qvtctl(package / "qvtctl.licences")
        self.assertEqual(LICENCE, (package / "LICENSE").read_text())
        self.assertNotIn("scripts", json.loads((package / "package.json").read_text()))


class Versions(harness.TestCase):
    def test_packages_are_not_made_with_another_version_than_that_of_qvtctl(self):
        qvtctl = Path(self.folder, "qvtctl")
        qvtctl.write_text("#!/bin/sh\necho qvtctl 0.0.1\n")
        qvtctl.chmod(0o755)

        script = harness.ROOT / "tools/packaging/clients.py"
        done = subprocess.run([script, qvtctl, FOLDER / "qvtctl.licences", self.folder], capture_output=True, text=True)
        self.assertEqual(1, done.returncode)
        self.assertIn("but qvtctl has 0.0.1", done.stderr)
        self.assertEqual(["qvtctl"], os.listdir(self.folder))


if __name__ == "__main__":
    FOLDER = Path(sys.argv.pop()).resolve()
    harness.main()
