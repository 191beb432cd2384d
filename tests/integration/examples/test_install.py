#!/usr/bin/python3
"""The example as a project of its own, built against an installed libqvt: by CMake and by make, shared and static."""

import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))

import harness  # noqa: E402

BUILD = harness.BIN_DIR.parent
SANITIZE = os.environ.get("QVT_SANITIZE", "")


def run(*command, **more):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, **more)
    if done.returncode != 0:
        raise AssertionError(f"{command} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


class Install(harness.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.work = Path(tempfile.mkdtemp(prefix="qvt-install-"))
        cls.prefix = cls.work / "usr"
        run("cmake", "--install", BUILD, "--prefix", cls.prefix)
        cls.config = next(cls.prefix.rglob("qvt.pc"))
        cls.lib = cls.config.parent.parent

    @classmethod
    def tearDownClass(cls):
        shutil.rmtree(cls.work)

    def setUp(self):
        super().setUp()
        self.source = Path(self.folder) / "hello"
        self.source.mkdir()
        for name in ("hello_silo.c", "CMakeLists.txt", "Makefile"):
            shutil.copy(harness.ROOT / "examples" / name, self.source)

    def flags(self):
        return ["-fsanitize=" + SANITIZE] if SANITIZE else []

    def blocks_of_guide(self, heading):
        """The code of its C and its CMake block."""
        section = (harness.ROOT / "docs/actors/silo.md").read_text().split(f"\n## {heading}\n", 1)[1].split("\n## ", 1)[0]
        return [re.search(rf"^```{kind}\n(.*?)^```$", section, re.M | re.S).group(1) for kind in ("c", "cmake")]

    def test_silo_of_the_guide_is_short_and_works(self):
        code, build_file = self.blocks_of_guide("The smallest silo")
        own = ("#include", "QVT_ACTOR_TYPE", "int main", "{", "}")
        lines = [line for line in code.splitlines() if line.strip() and not line.startswith(own)]
        self.assertLessEqual(len(lines), 14)
        source, build = Path(self.folder) / "guide", Path(self.folder) / "build"
        source.mkdir()
        (source / "main.c").write_text(code)
        (source / "CMakeLists.txt").write_text(build_file)
        flags = " ".join(["-Wall", "-Wextra", "-Werror"] + self.flags())
        run("cmake", "-S", source, "-B", build, f"-DCMAKE_PREFIX_PATH={self.prefix}", f"-DCMAKE_C_FLAGS={flags}")
        run("cmake", "--build", build)
        server = self.serve(long_leases=False)
        messages = harness.messages()
        with server.changes() as changes:
            environment = {**os.environ, "QVT_ENDPOINTS": server.grpc, "LD_LIBRARY_PATH": str(self.lib)}
            silo = subprocess.Popen([build / "orders"], env=environment)
            self.addCleanup(silo.wait)
            self.addCleanup(silo.kill)
            while "SILO_UPDATED" not in changes.read_line():
                pass
        stored = server.stub().GetSilo(messages.GetSiloRequest(silo_id="orders-1"), timeout=20).silo
        self.assertEqual(messages.SILO_STATUS_ACTIVE, stored.status)
        versions = {name: (each.version, each.assembly_name) for name, each in stored.actor_type_versions.items()}
        self.assertEqual({"OrderActor": ("2.1.0", "orders")}, versions)
        silo.send_signal(signal.SIGTERM)
        self.assertEqual(0, silo.wait(harness.PATIENCE_S))
        stored = server.stub().GetSilo(messages.GetSiloRequest(silo_id="orders-1"), timeout=20).silo
        self.assertEqual(messages.SILO_STATUS_DEAD, stored.status)

    def test_counter_of_the_page_on_homes_moves_with_its_count(self):
        code = re.search(r"^```c\n(.*?)^```$", (harness.ROOT / "docs/actors/homes.md").read_text(), re.M | re.S).group(1)
        program = self.source / "counter"
        libqvt = run("pkg-config", "--cflags", "--libs", "qvt", env={**os.environ, **self.at_prefix()[1]}).split()
        flags = ["-Wall", "-Wextra", "-Werror", "-pthread", '-DQVT_ASSEMBLY_VERSION="1.0.0"', *self.flags()]
        run("cc", "-x", "c", "-", "-o", program, *flags, *libqvt, input=code)
        server = self.serve("--home-lease", "6s", long_leases=False)
        environment = {**os.environ, "QVT_ENDPOINTS": server.grpc, "LD_LIBRARY_PATH": str(self.lib)}
        silos = {}
        for name, port in (("a", "9001"), ("b", "9002")):
            process = subprocess.Popen([program, name, port], stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=environment)
            silos[name] = harness.LineStream(process)
            self.addCleanup(silos[name].close)
            self.addCleanup(process.stdin.close)

        def count_apple():
            end = time.monotonic() + 2 * harness.PATIENCE_S
            while time.monotonic() < end:
                for name, silo in silos.items():
                    os.write(silo.process.stdin.fileno(), b"apple\n")
                    if "lives on" not in (line := silo.read_line()):
                        return name, line
                time.sleep(0.05)
            self.fail("no silo runs the actor")

        holder, line = count_apple()
        self.assertEqual("apple is 1", line)
        leaving = silos.pop(holder).process
        leaving.send_signal(signal.SIGINT)
        self.assertEqual(0, leaving.wait(harness.PATIENCE_S))
        self.assertEqual("apple is 2", count_apple()[1])

    def test_the_orders_example_builds_as_a_project_of_its_own(self):
        source = shutil.copytree(harness.ROOT / "examples/orders", Path(self.folder) / "orders")
        flags = " ".join(["-Wall", "-Wextra", "-Werror"] + self.flags())
        run("cmake", "-S", source, "-B", source / "build", f"-DCMAKE_PREFIX_PATH={self.prefix}", f"-DCMAKE_C_FLAGS={flags}")
        run("cmake", "--build", source / "build")
        self.assertTrue((source / "build/silo").exists() and (source / "build/caller").exists())

    def test_static_link_of_the_manual_works(self):
        command = re.search(r"^cc .*pkg-config --static.*", (harness.ROOT / "docs/reference/install.md").read_text(), re.M)[0]
        run("sh", "-c", " ".join([command, *self.flags()]), cwd=self.source, env={**os.environ, **self.at_prefix()[1]})
        self.check(self.source / "hello_silo", is_static=True)

    def check(self, program, is_static):
        """It runs, and needs the shared library or not."""
        needed = re.findall(r"NEEDED.*\[(.*?)\]", run("readelf", "-d", program))
        self.assertEqual(not is_static, any(name.startswith("libqvt.so") for name in needed), needed)
        server = self.serve(long_leases=False)
        environment = {**os.environ, "QVT_ENDPOINTS": server.grpc, "LD_LIBRARY_PATH": str(self.lib)}
        silo = harness.LineStream(subprocess.Popen([program, "foreign"], stdout=subprocess.PIPE, env=environment))
        self.addCleanup(silo.close)
        self.assertEqual("foreign 1.0.0 at 127.0.0.1:11111", silo.read_line())
        silo.process.send_signal(signal.SIGTERM)
        self.assertEqual(0, silo.process.wait(harness.PATIENCE_S))

    def build_with_cmake(self, is_static):
        build = self.source / "build"
        flags = " ".join(self.flags())
        run("cmake", "-S", self.source, "-B", build, f"-DCMAKE_PREFIX_PATH={self.prefix}",
            f"-DSTATIC={'ON' if is_static else 'OFF'}", f"-DCMAKE_C_FLAGS={flags}")
        run("cmake", "--build", build)
        self.check(build / "hello_silo", is_static)

    def build_with_make(self, is_static, pkg_config, environment):
        flags = " ".join(["-std=c99", "-D_POSIX_C_SOURCE=200809L", "-Wall", "-Wextra", "-Wpedantic", "-Werror"] + self.flags())
        words = ["STATIC=1"] if is_static else []
        run("make", "-C", self.source, f"PKG_CONFIG={pkg_config}", f"CFLAGS={flags}", *words,
            env={**os.environ, **environment})
        self.check(self.source / "hello_silo", is_static)

    def at_prefix(self):
        return "pkg-config", {"PKG_CONFIG_PATH": str(self.config.parent)}

    def test_cmake_shared(self):
        self.build_with_cmake(False)

    def test_cmake_static(self):
        self.build_with_cmake(True)

    def test_make_shared(self):
        self.build_with_make(False, *self.at_prefix())

    def test_make_static(self):
        self.build_with_make(True, *self.at_prefix())

    def test_make_against_a_staged_installation(self):
        stage = self.work / "stage"
        run("cmake", "--install", BUILD, env={**os.environ, "DESTDIR": str(stage)})
        config = next(stage.rglob("qvt.pc"))
        # What is not staged, the system has.
        system = run("pkg-config", "--variable", "pc_path", "pkg-config").strip()
        environment = {"PKG_CONFIG_PATH": f"{config.parent}:{system}", "PKG_CONFIG_SYSROOT_DIR": str(stage)}
        self.build_with_make(False, "pkg-config", environment)

    def test_package_refuses_another_version(self):
        (self.source / "CMakeLists.txt").write_text(
            "cmake_minimum_required(VERSION 3.16)\nproject(x C)\nfind_package(qvt 99.0 REQUIRED)\n"
        )
        with self.assertRaises(AssertionError):
            run("cmake", "-S", self.source, "-B", self.source / "build", f"-DCMAKE_PREFIX_PATH={self.prefix}")


if __name__ == "__main__":
    harness.main()
