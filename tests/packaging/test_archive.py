#!/usr/bin/python3
"""The archive of `./dev package` is complete, and its README's commands work wherever it is unpacked.

usage: test_archive.py FOLDER-WITH-PACKAGES
"""

import os
import platform
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]


class Archive(unittest.TestCase):
    def setUp(self):
        self.work = Path(tempfile.mkdtemp(prefix="qvt-archive-"))
        self.addCleanup(shutil.rmtree, self.work)
        subprocess.run(["tar", "-C", self.work, "-xzf", next(FOLDER.glob("*.tar.gz"))], check=True)
        self.top = next(self.work.iterdir())
        self.readme = (self.top / "README.md").read_text()

    def shell(self, commands):
        # The machine's pkg-config files are hidden, because a user need not have those of libuv and the others.
        environment = {"PATH": os.environ["PATH"], "PKG_CONFIG_LIBDIR": str(self.work)}
        done = subprocess.run(["sh", "-ec", commands], cwd=self.top, env=environment, capture_output=True, text=True)
        self.assertEqual(0, done.returncode, done.stdout + done.stderr)
        return done.stdout

    def build_example(self, tool):
        self.shell(re.search(rf"ith {tool}:\n\n```sh\n(.*?)```", self.readme, re.S).group(1))

    def check_silo(self, program):
        """It starts with an empty environment, and takes all libraries but glibc from the archive."""
        done = subprocess.run([program], cwd="/", env={}, capture_output=True, text=True)
        self.assertIn("usage: silo", done.stderr)
        loaded = dict(re.findall(r"(\S+) => (\S+)", self.shell(f"ldd '{program}'")))
        others = {name for name, path in loaded.items() if not path.startswith(str(self.top))}
        self.assertLessEqual(others, {"libc.so.6", "libm.so.6"})

    def test_silo_of_pkg_config_finds_the_libraries(self):
        self.build_example("pkg-config")
        self.check_silo(self.top / "silo")

    def test_silo_of_cmake_finds_the_libraries_also_when_it_is_installed(self):
        with (self.top / "share/qvt/examples/silo/CMakeLists.txt").open("a") as file:
            file.write("install(TARGETS silo)\n")
        self.build_example("CMake")
        self.check_silo(self.top / "silo")
        self.shell("cmake --install example --prefix ../installed")
        self.check_silo(self.work / "installed/bin/silo")

    def test_unit_names_the_place_that_the_readme_names(self):
        self.assertIn("\nExecStart=/opt/qvt/bin/qvtd\n", (self.top / "lib/systemd/system/qvtd.service").read_text())
        self.assertIn("expects this folder at `/opt/qvt`", self.readme)

    def test_no_text_names_a_folder_of_the_build(self):
        found = subprocess.run(["grep", "-rIlF", "-e", f"{tempfile.gettempdir()}/tmp.", "-e", f"{SOURCE}/build", self.top],
                               capture_output=True, text=True)
        self.assertEqual((1, ""), (found.returncode, found.stdout))

    def test_readme_names_files_that_are_there(self):
        paths = re.findall(r"(?<![\w/])(?:bin|lib|share)/[\w./-]*\w", self.readme)
        self.assertIn("share/qvt/prometheus/alerts.yaml", paths)
        self.assertEqual([], [path for path in paths if not (self.top / path).exists()])
        self.assertRegex(self.readme, r"glibc 2\.\d+ or newer")

    def test_needs_no_newer_glibc_than_that_of_rhel_9(self):
        self.assertNotIn("GLIBC_ABI_DT_RELR", self.shell("readelf --version-info lib/lib*.so"))

        # On a newer system, the headers and the libraries of others ask for more.
        if platform.libc_ver() == ("glibc", "2.36"):
            self.assertIn("glibc 2.34 or newer", self.readme)


if __name__ == "__main__":
    FOLDER = Path(sys.argv.pop()).resolve()
    unittest.main(verbosity=2)
