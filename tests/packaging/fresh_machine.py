#!/usr/bin/python3
"""Follows the README in a bare Debian: `./dev run`, the commands with curl, and `./dev test`.

usage: fresh_machine.py 12|13 [--all]    --all also compiles the long tests

The Debian is a folder, which mmdebstrap fills from $QVT_DEBIAN_MIRROR or from Debian's own mirror. It has the essential
packages, apt and sudo. An ordinary user runs the commands there, in a copy of the sources without git's history.
"""

import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

from imports import harness
import manual

CODENAMES = {"12": "bookworm", "13": "trixie"}
USER = 61000
SOURCES = "/home/reader/qvt"
TEST_PACKAGES_MB_MAX = 300
HEAVY_PACKAGES = {"chromium", "git", "nodejs", "npm", "systemd"}
SETTINGS = ("QVT_SEED", "http_proxy", "https_proxy", "no_proxy")

# The mounts end with their namespace. /proc/sys is read-only, so that no package changes the settings of this machine's kernel.
# The shell stays as the first process of the namespace, because a change of user would clear the signal of --kill-child.
ENTER = f"""
mount --bind "$0" "$0"
mount -t proc proc "$0/proc"
mount --bind -o ro "$0/proc/sys" "$0/proc/sys"
mount --rbind /dev "$0/dev"
chroot --userspec={USER}:{USER} "$0" env -C {SOURCES} "$@"
exit
"""


def output_of(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


class Machine:
    def __init__(self, root):
        self.root = root

    def install(self, codename):
        mirror = os.environ.get("QVT_DEBIAN_MIRROR", "").split()
        settings = output_of("apt-config", "dump", "Acquire::http", "Acquire::https")
        subprocess.run(["mmdebstrap", "--quiet", "--variant=apt", "--skip=chroot/mount", "--include=sudo",
                        f"--aptopt={settings} Acquire::Retries 3;", codename, self.root, *mirror], check=True)

        self.append("etc/hosts", f"127.0.0.1 localhost {os.uname().nodename}\n")
        self.append("etc/passwd", f"reader:x:{USER}:{USER}::/home/reader:/bin/bash\n")
        self.append("etc/shadow", "reader:*:::::::\n")
        self.append("etc/group", f"reader:x:{USER}:\n")
        self.append("etc/sudoers", "reader ALL=NOPASSWD: ALL\n")

        # No package may start a service.
        self.append("usr/sbin/policy-rc.d", "#!/bin/sh\nexit 101\n")
        (self.root / "usr/sbin/policy-rc.d").chmod(0o755)

    def append(self, name, text):
        with (self.root / name).open("a") as file:
            file.write(text)

    def copy_sources(self):
        """The copy has the changes that are not committed yet."""
        target = self.root / SOURCES.lstrip("/")
        for name in output_of("git", "-C", harness.ROOT, "ls-files", "-co", "--exclude-standard").splitlines():
            if (harness.ROOT / name).is_file():
                (target / name).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(harness.ROOT / name, target / name)
        subprocess.run(["chown", "-R", f"{USER}:{USER}", target.parent], check=True)

    def start(self, *command, **variables):
        """Killing the process ends all that the command has started. So does the end of this test."""
        environment = {"PATH": "/usr/bin:/bin:/usr/sbin:/sbin", "HOME": "/home/reader", **variables}
        environment.update((name, os.environ[name]) for name in SETTINGS if name in os.environ)
        namespaces = ["setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "--pid", "--kill-child"]
        return subprocess.Popen([*namespaces, "sh", "-ec", ENTER, self.root, *command], env=environment, text=True,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def packages(self):
        """The size of each installed package, in bytes."""
        lines = output_of("dpkg-query", f"--admindir={self.root}/var/lib/dpkg", "-W", "-f=${Package} ${Installed-Size}\n")
        return {name: int(kib) * 1024 for name, kib in map(str.split, lines.splitlines())}


class FreshMachine(manual.Reader):
    version = None
    compiles_all = False

    def setUp(self):
        super().setUp()
        self.machine = Machine(Path(self.folder, "debian"))
        self.machine.install(CODENAMES[self.version])
        self.machine.copy_sources()

    def start(self, *command, **variables):
        process = self.enterContext(self.machine.start(*command, **variables))
        self.addCleanup(process.kill)
        return process

    def serve_and_find_a_silo(self):
        """The tracker gets free ports, and the reader's curl runs outside of the bare Debian."""
        ports = {"QVT_GRPC_LISTEN": self.localize("127.0.0.1:7070"), "QVT_HTTP_LISTEN": self.localize("127.0.0.1:7080")}
        tracker = self.start("./dev", "run", **ports)
        lines = []
        for line in tracker.stdout:
            lines.append(line)
            if harness.READY.match(line):
                break
        else:
            self.fail(f"./dev run has ended:\n{''.join(lines[-100:])}")

        self.follow(manual.section(manual.read("../README.md"), "Register and find with curl", "A silo in C"))
        self.assertIn('"silos":[{"siloId":"orders-1"', self.output())
        tracker.kill()
        # The output ends only when no process has it open any more.
        tracker.communicate(timeout=60)

    def pass_the_quick_tests(self):
        tests = self.start("./dev", "test")
        output = tests.stdout.read()
        ending = output[output.find("Test project"):] if "Test project" in output else output[-20000:]

        self.assertEqual(0, tests.wait(), ending)
        self.assertNotIn("did not run", ending)
        print("\n".join(line for line in ending.splitlines() if "passed" in line.lower()))

    def build_the_long_tests(self):
        build = self.start("cmake", "--build", "build/asan", "--", "-k", "0")
        output = build.stdout.read()
        self.assertEqual(0, build.wait(), output[-20000:])

    def measure(self, name, step):
        """Returns the sizes of the packages that the step has installed."""
        before, begin = self.machine.packages(), time.monotonic()
        step()
        added = {package: size for package, size in self.machine.packages().items() if package not in before}
        seconds, megabytes = time.monotonic() - begin, sum(added.values()) / 1e6
        print(f"{name}: {seconds:.0f} s, {len(added)} packages with {megabytes:.0f} MB", flush=True)
        return added

    def test_the_first_commands_of_the_readme(self):
        self.measure("./dev run", self.serve_and_find_a_silo)
        added = self.measure("./dev test", self.pass_the_quick_tests)

        self.assertLess(sum(added.values()) / 1e6, TEST_PACKAGES_MB_MAX)
        self.assertEqual(set(), HEAVY_PACKAGES & set(self.machine.packages()))
        if self.compiles_all:
            self.build_the_long_tests()


if __name__ == "__main__":
    FreshMachine.version = sys.argv.pop(1)
    if "--all" in sys.argv:
        sys.argv.remove("--all")
        FreshMachine.compiles_all = True
    harness.main()
