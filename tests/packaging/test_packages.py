#!/usr/bin/python3
"""What `./dev package` makes works in a new Debian of this machine's release, which systemd runs in namespaces of its own.

usage: test_packages.py FOLDER-WITH-PACKAGES; exit code 77 and a reason: this machine can run no such Debian
"""

import contextlib
import json
import os
import platform
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from imports import harness

SOURCE = Path(__file__).resolve().parents[2]
PATIENCE_S = 120
TRACKER = "127.0.0.1:7070"


def run(*command, check=True, **more):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, **more)
    if check and done.returncode != 0:
        raise AssertionError(f"{command} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


class Machine:
    """A Debian with systemd, and no network but its own loopback."""

    def __init__(self, root):
        self.root = root
        self.log = root.with_suffix(".log")
        with self.log.open("w") as log:
            words = ["systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--private-network", "--console=pipe", "--boot"]
            self.container = subprocess.Popen([*words, "-D", root], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.init = ""
        harness.until(self.runs, PATIENCE_S, "systemd has started")

    def runs(self):
        if self.container.poll() is not None:
            raise unittest.SkipTest(f"systemd does not start in a container here: {self.log.read_text().strip()}")
        self.init = run("pgrep", "-P", self.container.pid, check=False).strip()
        return self.init != "" and self.said("systemctl", "is-system-running") in ("running", "degraded")

    def inside(self, *words):
        environment = ["-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "DEBIAN_FRONTEND=noninteractive"]
        return ["nsenter", "-t", self.init, "-a", "env", *environment, *(str(word) for word in words)]

    def run(self, *words):
        return run(*self.inside(*words)).strip()

    def said(self, *words):
        """What a command printed, whether it succeeded or not."""
        return run(*self.inside(*words), check=False).strip()

    @contextlib.contextmanager
    def service(self, name, *words, **variables):
        """Runs a program beside the others; signals to nsenter would not reach it."""
        settings = [f"--setenv={key}={value}" for key, value in variables.items()]
        self.run("systemd-run", "--quiet", f"--unit={name}", *settings, *words)
        try:
            yield
        finally:
            self.run("systemctl", "stop", name)

    def stop(self):
        self.container.terminate()
        self.container.wait()


class Packages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.work = Path(tempfile.mkdtemp(prefix="qvt-packages-"))
        cls.addClassCleanup(shutil.rmtree, cls.work)
        cls.root = cls.work / "debian"
        mirror = os.environ.get("QVT_DEBIAN_MIRROR")
        options = ["--variant=apt", "--include=systemd-sysv", "--skip=cleanup/apt"]
        # In a namespace, so that nothing stays mounted in the folder, which is deleted at the end.
        release = platform.freedesktop_os_release()["VERSION_CODENAME"]
        run("unshare", "--mount", "mmdebstrap", *options, release, cls.root, *([mirror] if mirror else []))
        (cls.root / "new").mkdir()
        for file in FOLDER.iterdir():
            shutil.copy(file, cls.root / "new")
        # The container has no network, so what the packages depend on is fetched before.
        run("chroot", cls.root, "sh", "-c", "apt-get install -q -y --no-install-recommends --download-only /new/*.deb")
        cls.machine = Machine(cls.root)
        cls.addClassCleanup(cls.machine.stop)

    def silo(self, prefix, *more_flags):
        """The example of a silo, compiled with the libqvt below prefix; its path inside."""
        config = next(prefix.rglob("qvt.pc")).parent
        flags = run("pkg-config", "--cflags", "--libs", "qvt", env={**os.environ, "PKG_CONFIG_PATH": str(config)}).split()
        stamp = ['-DQVT_ASSEMBLY_VERSION="2.1.0"', '-DQVT_ASSEMBLY_NAME="shop"']
        run("gcc", *stamp, SOURCE / "examples/silo/silo.c", "-o", self.root / "new/silo", *flags, *more_flags)
        return "/new/silo"

    def wait_for_silo(self, qvtctl):
        def is_listed():
            return '"siloId":"shop-1"' in self.machine.said(qvtctl, "silo", "list", "-o", "json").replace(" ", "")

        harness.until(is_listed, PATIENCE_S, "the silo is registered")

    def test_archive_needs_nothing_but_glibc(self):
        machine = self.machine
        archive = next((self.root / "new").glob("*.tar.gz"))
        machine.run("tar", "-C", "/opt", "-xzf", f"/new/{archive.name}")
        folder = Path("/opt") / archive.name.removesuffix(".tar.gz")
        for program in ("qvtd", "qvtctl", "protoc-gen-qvt"):
            needed = [line.split() for line in machine.run("ldd", folder / "bin" / program).splitlines() if "=> " in line]
            others = [words[0] for words in needed if not words[2].startswith(str(folder))]
            self.assertLessEqual(set(others), {"libc.so.6", "libm.so.6", "libdl.so.2", "libpthread.so.0"})
        self.assertTrue(list((self.root / str(folder)[1:] / "share/doc/qvt/licences").glob("libgnutls30*")))

        # The README's commands for the service, which copy the folder to /opt/qvt.
        readme = (self.root / str(folder)[1:] / "README.md").read_text()
        install, remove = re.findall(r"^```sh\n(.*?)^```$", readme.split("## As a service")[1], re.M | re.S)[:2]
        silo = self.silo(self.root / str(folder)[1:], "-Wl,-rpath,/opt/qvt/lib")
        machine.run("sh", "-ec", f"cd {folder}\n" + install.replace("sudo ", ""))
        self.addCleanup(machine.run, "sh", "-ec", remove.replace("sudo ", ""))
        with machine.service("silo", silo, "shop-1", "11111", QVT_ENDPOINTS=TRACKER):
            self.wait_for_silo("/opt/qvt/bin/qvtctl")

    def store_id(self):
        return json.loads(self.machine.run("qvtctl", "status", "-o", "json"))["position"]["storeId"]

    def newer_server(self):
        """The package of the server once more, as a later version."""
        tree, package = self.work / "newer", self.root / "new/newer.deb"
        run("dpkg-deb", "-R", next(FOLDER.glob("qvt-server_*.deb")), tree)
        control = tree / "DEBIAN/control"
        control.write_text(control.read_text().replace("\nVersion: ", "\nVersion: 1:"))
        run("dpkg-deb", "--root-owner-group", "-Znone", "-b", tree, package)
        return "/new/newer.deb"

    def test_packages_install_upgrade_and_purge(self):
        machine = self.machine
        install = ["apt-get", "install", "-q", "-y", "--no-install-recommends"]
        machine.run(*install, *(f"/new/{file.name}" for file in FOLDER.glob("*.deb")))
        self.assertEqual("active", machine.run("systemctl", "is-active", "qvtd"))
        first = machine.run("systemctl", "show", "-P", "MainPID", "qvtd")
        self.assertEqual("qvt", machine.run("stat", "-c", "%U", f"/proc/{first}"))
        completion = ". /usr/share/bash-completion/completions/qvtctl; complete -p qvtctl"
        self.assertIn("_qvtctl", machine.run("bash", "-c", completion))
        settings = self.root / "etc/default/qvtd"
        with settings.open("a") as file:
            file.write("QVT_LOG_LEVEL=debug\n")

        silo = self.silo(self.root / "usr")
        with machine.service("silo", silo, "shop-1", "11111", QVT_ENDPOINTS=TRACKER):
            self.wait_for_silo("qvtctl")
            store = self.store_id()
            machine.run(*install, self.newer_server())
            self.assertEqual("active", machine.run("systemctl", "is-active", "qvtd"))
            self.assertNotEqual(first, machine.run("systemctl", "show", "-P", "MainPID", "qvtd"))
            self.assertIn("QVT_LOG_LEVEL=debug\n", settings.read_text())
            self.assertEqual(store, self.store_id())
            self.wait_for_silo("qvtctl")

        database = self.root / "var/lib/qvt/qvt.db"
        machine.run("apt-get", "remove", "-q", "-y", "qvt-server")
        self.assertEqual("inactive", machine.said("systemctl", "is-active", "qvtd"))
        self.assertTrue(database.exists() and settings.exists())
        machine.run("apt-get", "purge", "-q", "-y", "qvt-server")
        left = machine.said("sh", "-c", "find / -xdev -name '*qvtd*' -not -path '/proc/*' -not -path '/opt/*'")
        self.assertEqual("", left)
        self.assertFalse(database.parent.exists())


if __name__ == "__main__":
    if os.geteuid() != 0:
        print("packages: only root can start a Debian of its own")
        sys.exit(77)
    FOLDER = Path(sys.argv.pop()).resolve()
    result = unittest.main(verbosity=2, exit=False).result
    if result.skipped:
        print(f"packages: {result.skipped[0][1]}")
        sys.exit(77)
    sys.exit(not result.wasSuccessful())
