#!/usr/bin/python3
"""The demo of examples/any, and the line for --calls in docs/reference/silo-run.md."""

import re
import subprocess
from pathlib import Path

from imports import harness

GUIDE = (harness.ROOT / "docs/reference/silo-run.md").read_text()


class Demo(harness.TestCase):
    def test_three_bad_builds_are_rolled_back_and_no_state_is_lost(self):
        command = ["/usr/bin/python3", "-B", harness.ROOT / "examples/any/demo.py", harness.BIN_DIR, "2"]
        output = subprocess.run(command, stdout=subprocess.PIPE, text=True).stdout
        self.assertRegex(output.splitlines()[-1], r"^requests [1-9]\d*, failed 0, wrong version 0, state lost 0$", output)
        self.assertRegex(output, r"(?s)FAILS_MORE.*SLOWER.*FAILS_MORE")


class Guide(harness.TestCase):
    def test_line_for_prometheus_adds_up_calls_and_failures(self):
        Path(self.folder, "metrics").write_text('# TYPE http_requests_total counter\nhttp_requests_total{status="200"} 3e+09\n'
                                                'http_requests_total{path="/a b",status="503"} 7.0\nother_total 5\n')
        flag = re.findall(r"^--calls (.*)$", GUIDE, re.MULTILINE)[0].replace("localhost:8001", f"file://{self.folder}")
        self.assertEqual("3000000007 7", subprocess.check_output(f"sh -c {flag}", shell=True, text=True))
        for wrong in (flag.replace("http_requests", "other_name"), flag.replace("/metrics", "/missing")):
            done = subprocess.run(f"sh -c {wrong}", shell=True, capture_output=True)
            self.assertEqual((1, b""), (done.returncode, done.stdout))


if __name__ == "__main__":
    harness.main()
