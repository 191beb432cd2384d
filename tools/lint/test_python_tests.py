#!/usr/bin/python3
"""Plants faults in the tests of a scratch repository, and expects fixtures.py and left_out.py to find exactly those."""

import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import fixtures
import left_out
from plans import Plan

SUPPORT = Path(__file__).resolve().parents[2] / "tests/support"
FILE = "tests/shop/test_cart.py"
TESTS = """import harness
class Quick(harness.TestCase):
    def test_a(self): pass
    def test_ab(self): pass
class Slow(Quick): pass
class Slower(Slow): pass
if __name__ == "__main__":
    harness.main()
"""


class Scratch(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["git", "init", "-q", str(self.root)], check=True)
        self.write(fixtures.OLD_FILES, "tests/shop/old.py\n")
        self.write(FILE, TESTS)

    def write(self, path: str, text: str) -> None:
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def find_faults(self) -> list[str]:
        raise NotImplementedError

    def expect(self, *phrases: str) -> None:
        faults = self.find_faults()
        self.assertEqual(len(phrases), len(faults), faults)
        for phrase, fault in zip(phrases, faults):
            self.assertIn(phrase, fault)


class Plans(Scratch):
    def setUp(self) -> None:
        super().setUp()
        self.write("build/CTestTestfile.cmake", """add_test(cart true)
            add_test(proxy true)
            set_tests_properties(cart PROPERTIES LABELS "long;threads")
            set_tests_properties(proxy PROPERTIES LABELS "long;soak")""")
        self.test_all = ["suite tsan -L threads", "check musl musl.py"]
        self.lines = [*self.test_all, "suite asan -L long -LE soak", "suite asan -L soak",
                      *(f"check dotnet dotnet/run.sh {suite}" for suite in left_out.DOTNET_SUITES)]
        self.expect()

    def find_faults(self) -> list[str]:
        build = self.root / "build"
        return list(left_out.check_plan(Plan("\n".join(self.lines), build), Plan("\n".join(self.test_all), build), build))

    def test_label_that_no_suite_selects_is_found(self) -> None:
        self.lines.remove("suite asan -L soak")
        self.expect("runs proxy of the preset asan")

    def test_what_only_test_all_runs_is_found(self) -> None:
        del self.lines[:2]
        self.expect("runs cart of the preset tsan", "runs the check musl")

    def test_missing_suite_of_dotnet_is_found(self) -> None:
        self.lines.remove("check dotnet dotnet/run.sh soak")
        self.expect("run.sh soak`")


class LeftOut(Scratch):
    plan = ""

    def find_faults(self) -> list[str]:
        build = self.root / "build"
        return list(left_out.check_python(self.root, build, Plan(self.plan, build)))

    def set_runs(self, *runs: str) -> None:
        commands = [re.sub(r"\S+", r'"\g<0>"', f"python3 {FILE} {run}") for run in runs]
        self.write("build/CTestTestfile.cmake", "".join(f"add_test([=[cart]=] {command})\n" for command in commands))

    def test_except_leaves_out_only_what_it_names(self) -> None:
        command = [sys.executable, "-B", FILE, "--except", "Slow", "Quick.test_a"]
        done = subprocess.run(command, cwd=self.root, env={"PYTHONPATH": SUPPORT}, capture_output=True, text=True, check=True)
        self.assertEqual(["Quick.test_ab", "Slower.test_a", "Slower.test_ab"], re.findall(r"__main__\.([\w.]+)", done.stderr))

    def test_list_of_classes_is_found_even_if_it_is_complete(self) -> None:
        self.set_runs("Quick", "Slow Slower")
        self.expect("each run names its tests")

        self.set_runs("Quick", "")
        self.expect()

    def test_exception_needs_a_run_of_its_own(self) -> None:
        self.set_runs("--except Slow Slower", "Slow", "Slower -k ab")
        self.expect("leaves out Slower")

        self.set_runs("--except Slow Slower", "Slow", "Slower")
        self.expect()

    def test_file_that_nothing_runs_is_found(self) -> None:
        self.plan = "check cart python3 tests/other/test_cart.py"
        self.expect("neither CI nor the soak")

        self.write("tests/shop/CMakeLists.txt", "")
        self.expect("add this file")

    def test_list_in_a_script_is_found(self) -> None:
        self.plan = f"check slow python3 {FILE} Slow\n"
        self.expect("a script chooses")

        self.plan += f"check cart python3 {FILE} build\n"
        self.expect()

    def test_check_that_only_the_whole_run_of_ci_has_is_found(self) -> None:
        whole, jobs = Plan("check cart true\ncheck mail true", self.root), Plan("check cart true", self.root)
        self.assertEqual([], list(left_out.check_jobs(whole, whole)))

        [fault] = left_out.check_jobs(whole, jobs)
        self.assertIn("has mail", fault)

    def test_list_in_main_is_found(self) -> None:
        self.set_runs("")
        for line in ('unittest.main(defaultTest=["Quick"])', 'sys.argv[1:] = ["Quick"]', "run(Quick.__subclasses__())"):
            self.write(FILE, TESTS.replace("harness.main()", line))
            self.expect("chooses among the classes")

    def test_class_below_main_is_found(self) -> None:
        self.set_runs("")
        self.write(FILE, TESTS + "class Late(Quick): pass\n")
        self.expect("end the file")

    def test_mixin_needs_a_subclass(self) -> None:
        self.set_runs("")
        self.write("tests/shop/stories.py", "class Stories:\n    def test_c(self): pass\n")
        self.expect("no class inherits the tests of Stories")

        self.write(FILE, TESTS.replace("(Slow)", "(stories.Stories, Slow)"))
        self.expect()


class Fixtures(Scratch):
    def find_faults(self) -> list[str]:
        return list(fixtures.check(self.root))

    def test_import_of_a_test_file_is_found_in_newer_files(self) -> None:
        for name in ("new", "old"):
            self.write(f"tests/shop/{name}.py", "import test_cart\nfrom test_cart import Quick\nimport harness\n")
        self.expect("new.py:1: test_cart is a test file", "new.py:2: test_cart is a test file")

    def test_own_run_of_qvtctl_is_found(self) -> None:
        self.write("tests/shop/new.py", """def ask():
            subprocess.run([harness.QVTCTL, "status"])
            command = [str(BIN_DIR / "qvtctl"), "status"]
            subprocess.check_output(command)
            subprocess.Popen(command)
            subprocess.run(["ldd", harness.QVTCTL])""")
        self.expect(":2: run qvtctl", ":4: run qvtctl")

    def test_other_until_is_found(self) -> None:
        self.write("tests/shop/new.py", "from project import until\ndef until(): pass\nproject.until(a)\nharness.until(a)\n")
        self.expect(":1: wait with", ":2: wait with", ":3: wait with")

    def test_second_edit_of_the_path_in_a_folder_is_found(self) -> None:
        for name in ("shop/imports", "shop/new", "other/new"):
            self.write(f"tests/{name}.py", 'sys.path.append("../support")\n')
        self.expect("shop/new.py: imports.py puts")


if __name__ == "__main__":
    unittest.main()
