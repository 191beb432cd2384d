#!/usr/bin/python3
"""Other projects take libqvt into their CMake build in every usual way, and get nothing but what they asked for."""

import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from imports import harness

ROOT = Path(os.environ["QVT_SOURCE_DIR"])

SILO = """#include <stdio.h>

#include "qvt/qvt.h"

QVT_ACTOR_TYPE(OrderActor);

int main(void)
{
    qvt_error error;
    qvt_silo *silo;
    qvt_silo_options who = QVT_SILO_OPTIONS_INIT;
    qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
    who.silo_id = "orders-1", who.address = "10.0.0.5", who.port = 11111;
    life.silo = &who;
    if (qvt_silo_start(&silo, &life, &error) != QVT_OK) return fprintf(stderr, "%s\\n", error.message), 1;
    const char *types[] = {"OrderActor", "StockActor"};
    for (int i = 0; i < 2; i++) {
        qvt_find_request find = QVT_FIND_REQUEST_INIT;
        qvt_find_result *found;
        find.actor_type = types[i];
        if (qvt_client_find(&found, qvt_silo_client(silo), &find, NULL) != QVT_OK) continue;
        if (qvt_find_result_count(found) == 1) printf("registered %s\\n", types[i]);
        qvt_find_result_free(found);
    }
    qvt_silo_free(silo);
    return 0;
}
"""

STOCK = """#include "qvt/qvt.h"

QVT_ACTOR_TYPE(StockActor);
"""

# qvt_silo() stands between two calls of target_link_libraries, because CMake refuses to mix their two forms.
SHOP = """cmake_minimum_required(VERSION 3.25)
project(shop C)
set(flags_before "${{CMAKE_C_FLAGS}} ${{CMAKE_BUILD_TYPE}}")
{how}
get_directory_property(options COMPILE_OPTIONS)
get_directory_property(definitions COMPILE_DEFINITIONS)
if(options OR definitions OR NOT flags_before STREQUAL "${{CMAKE_C_FLAGS}} ${{CMAKE_BUILD_TYPE}}")
    message(FATAL_ERROR "qvt changes the flags of the project around it")
endif()
add_executable(shop silo.c)
target_link_libraries(shop {keyword} m)
qvt_silo(shop VERSION 2.1.0)
target_link_libraries(shop {keyword} m)
add_executable(archive silo.c)
target_compile_definitions(archive PRIVATE QVT_ASSEMBLY_VERSION="2.1.0")
target_link_libraries(archive {keyword} qvt::qvt_static)
add_library(stock STATIC stock.c)
add_executable(static silo.c)
qvt_silo(static VERSION 2.1.0 ARCHIVES stock STATIC)
install(TARGETS shop)
enable_testing()
add_test(NAME shop COMMAND shop)
"""

SUPERBUILD = """cmake_minimum_required(VERSION 3.25)
project(superbuild NONE)
include(ExternalProject)
ExternalProject_Add(qvt GIT_REPOSITORY {url} GIT_TAG main SOURCE_DIR "{source}"
    CMAKE_ARGS {options} -DQVT_PROGRAMS=OFF -DCMAKE_INSTALL_PREFIX=<INSTALL_DIR>)
ExternalProject_Get_Property(qvt INSTALL_DIR)
ExternalProject_Add(shop DEPENDS qvt SOURCE_DIR "{shop}" BINARY_DIR shop INSTALL_COMMAND ""
    CMAKE_ARGS {options} "-DCMAKE_PREFIX_PATH=${{INSTALL_DIR}}")
"""


def run(*command, **more):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, **more)
    if done.returncode != 0:
        raise AssertionError(f"{command} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


class Projects(unittest.TestCase):
    # The ways differ in how the library is built, not in its code. It is compiled without optimization, and from one
    # folder, so that ccache knows it the next time.
    OPTIONS = ["-DCMAKE_BUILD_TYPE=Release", "-DCMAKE_C_FLAGS_RELEASE=-O0"]

    @classmethod
    def setUpClass(cls):
        cls.work = Path(tempfile.mkdtemp(prefix="qvt-cmake-"))
        cls.addClassCleanup(shutil.rmtree, cls.work)
        cls.source = cls.work / "source"
        cls.environment = {**os.environ, "CMAKE_C_COMPILER_LAUNCHER": "ccache", "CCACHE_DIR": str(cls.work / "ccache")}
        cls.environment.pop("QVT_ENDPOINTS", None)
        # The tree as it is, with what is not committed.
        repository = cls.work / "repository"
        files = run("git", "ls-files", "-co", "--exclude-standard", cwd=ROOT).splitlines()
        for name in files:
            if (ROOT / name).is_file() and not name.startswith("tests/"):
                (repository / name).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy2(ROOT / name, repository / name)
        author = ["-c", "user.name=test", "-c", "user.email=test@localhost"]
        run("git", "init", "-q", "-b", "main", repository)
        run("git", "add", "-A", cwd=repository)
        run("git", *author, "commit", "-q", "-m", "Tree", cwd=repository)
        cls.url = f"file://{repository}"
        run("git", "clone", "-q", cls.url, cls.source)

    def shop(self, how, keyword=""):
        """A project that makes a silo; `how` is the CMake code that brings qvt."""
        folder = Path(tempfile.mkdtemp(dir=self.work))
        (folder / "silo.c").write_text(SILO)
        (folder / "stock.c").write_text(STOCK)
        (folder / "CMakeLists.txt").write_text(SHOP.format(how=how, keyword=keyword))
        return folder

    def build(self, source, generator, *options, config=()):
        build = Path(tempfile.mkdtemp(dir=self.work))
        run("cmake", "-G", generator, "-S", source, "-B", build, *self.OPTIONS, *options, env=self.environment)
        run("cmake", "--build", build, "-j", os.cpu_count(), *config, env=self.environment)
        return build

    def files_of(self, folder):
        return sorted(str(path.relative_to(folder)) for path in folder.rglob("*") if not path.is_dir())

    def check_shop(self, build, program, config=()):
        """The silo runs. The project around qvt has its own test, its own installed file, and no program of qvt."""
        for name in ("shop", "archive"):
            self.assertEqual("registered OrderActor\n", run(build / program / name, env=self.environment))
        static = build / program / "static"
        self.assertEqual("registered OrderActor\nregistered StockActor\n", run(static, env=self.environment))
        self.assertNotIn("libqvt.so", run("readelf", "-d", static))
        self.assertIn("libqvt.so", run("readelf", "-d", build / program / "shop"))
        self.assertIn("Total Tests: 1\n", run("ctest", "-N", "--test-dir", build))
        prefix = Path(tempfile.mkdtemp(dir=self.work))
        run("cmake", "--install", build, "--prefix", prefix, *config)
        self.assertEqual(["bin/shop"], self.files_of(prefix))
        self.assertEqual([], [*build.rglob("qvtd"), *build.rglob("libqvtrpc.so")])


class CMake(Projects):
    def test_fetch_content(self):
        declared = f'FetchContent_Declare(qvt GIT_REPOSITORY {self.url} GIT_TAG main SOURCE_DIR "{self.source}")'
        shop = self.shop(f"include(FetchContent)\n{declared}\nFetchContent_MakeAvailable(qvt)")
        build = self.build(shop, "Ninja")
        self.check_shop(build, "")

    def test_add_subdirectory_and_several_configurations(self):
        shop = self.shop(f'add_subdirectory("{self.source}" qvt)', "PRIVATE")
        config = ["--config", "Release"]
        build = self.build(shop, "Ninja Multi-Config", config=config)
        self.check_shop(build, "Release", config)

    def test_a_second_libqvt_is_reported_under_its_alias_and_its_real_name(self):
        """products.sh has the other cases, with an installed qvt."""

        def configure(link):
            shop = self.shop(f'add_subdirectory("{self.source}" qvt)', "PRIVATE")
            with open(shop / "CMakeLists.txt", "a") as file:
                file.write(link + "\n")
            done = subprocess.run(["cmake", "-G", "Ninja", "-S", shop, "-B", shop / "build"], capture_output=True, text=True)
            return done.returncode, " ".join(done.stderr.split())

        self.assertEqual((0, ""), configure(""))
        for name in ("qvt::qvt_static", "qvt_static"):
            code, said = configure(f"target_link_libraries(shop PRIVATE {name})")
            self.assertEqual((0, 1), (code, said.count("add STATIC to qvt_silo(shop ...)")), said)
        for name in ("qvt::qvt", "qvt_shared"):
            code, said = configure(f"target_link_libraries(static PRIVATE {name})")
            self.assertNotEqual(0, code)
            self.assertIn("static also links qvt::qvt,", said)

    def test_installed_with_a_prefix_given_late(self):
        build = self.build(self.source, "Unix Makefiles", "-DQVT_PROGRAMS=OFF")
        run("cmake", "--install", build, "--prefix", self.work / "first")
        prefix = (self.work / "first").rename(self.work / "moved")
        shop = self.build(self.shop("find_package(qvt REQUIRED)", "PRIVATE"), "Unix Makefiles", f"-DCMAKE_PREFIX_PATH={prefix}")
        self.check_shop(shop, "")
        config = next(prefix.rglob("qvt.pc"))
        said = run("pkg-config", "--variable=includedir", config, env={**os.environ, "PKG_CONFIG_PATH": str(config.parent)})
        self.assertEqual((prefix / "include").resolve(), Path(said.strip()).resolve())

    def test_nanopb_that_has_only_a_shared_library(self):
        """Debian has only an archive, so the test makes the shared library from it."""
        nanopb = Path(tempfile.mkdtemp(dir=self.work))
        shared = nanopb / "lib/libprotobuf-nanopb.so"
        shared.parent.mkdir()
        run("cc", "-shared", "-o", shared, "-Wl,--whole-archive", "-l:libprotobuf-nanopb.a", "-Wl,--no-whole-archive")

        build = self.build(self.source, "Ninja", "-DQVT_PROGRAMS=OFF", f"-DCMAKE_PREFIX_PATH={nanopb}")
        self.assertIn(str(shared), run("readelf", "-d", build / "lib/libqvt.so"))

        run("cmake", "--install", build, "--prefix", nanopb)
        self.check_shop(self.build(self.shop("find_package(qvt REQUIRED)"), "Ninja", f"-DCMAKE_PREFIX_PATH={nanopb}"), "")
        self.assertIn("-lprotobuf-nanopb", run("pkg-config", "--static", "--libs", next(nanopb.rglob("qvt.pc"))))

    def test_cross_build_runs_new_programs_only_in_an_emulator(self):
        def commands(*options):
            build = tempfile.mkdtemp(dir=self.work)
            run("cmake", "-G", "Ninja", "-S", ROOT, "-B", build, "-DCMAKE_SYSTEM_NAME=Linux", *options)
            return re.findall(r".*(?:make\.sh|qvtctl completion).*", run("ninja", "-C", build, "-t", "commands"))

        self.assertEqual([], commands())
        emulated = commands("-DCMAKE_CROSSCOMPILING_EMULATOR=/usr/bin/env")
        self.assertEqual([True] * 5, ["/usr/bin/env " in line for line in emulated])

    def test_external_project(self):
        folder = Path(tempfile.mkdtemp(dir=self.work))
        shop = self.shop("find_package(qvt REQUIRED)")
        options = " ".join(self.OPTIONS)
        text = SUPERBUILD.format(url=self.url, source=self.source, shop=shop, options=options)
        (folder / "CMakeLists.txt").write_text(text)
        self.check_shop(self.build(folder, "Unix Makefiles") / "shop", "")


class Slow(Projects):
    """The soak runs this, because it must compile the library again."""

    def test_link_time_optimisation(self):
        """Distributions ask for it by a flag, and projects by CMake's variable."""
        shop = self.shop(f'add_subdirectory("{self.source}" qvt)')
        self.check_shop(self.build(shop, "Ninja", "-DCMAKE_C_FLAGS=-flto", "-DCMAKE_INTERPROCEDURAL_OPTIMIZATION=ON"), "")


if __name__ == "__main__":
    harness.main()
