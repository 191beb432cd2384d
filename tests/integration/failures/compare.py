#!/usr/bin/python3
"""Plays the table of failures with today's code and with earlier releases, and marks the cells that got worse.

It fails if a cell fails with today's code, if a scene did not happen, or if a verdict got worse and is no known limit.
Today's programs are in $QVT_BIN_DIR, or else in build/release/bin. Orleans is not compared.
"""

import argparse
import os
import random
import re
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from comparison import Line, Run, format_table
from imports import harness, side_by_side
from scene import DEFAULT_STEPS_SUFFIX, SceneRow
from table import Outcome, all_rows

HERE = Path(__file__).resolve().parent
PASSED = "The cell has passed.\n"

# A cell computes most while it starts. If dozens started at once, callers would miss their deadlines.
START_PAUSE_S = 1
start_lock = threading.Lock()


class Release:
    """The programs and the library of one release of qvt, and a folder for its logs."""

    def __init__(self, name, sources, build, logs):
        self.name, self.build, self.folder = name, build, logs / name
        self.folder.mkdir(parents=True, exist_ok=True)
        for program in ("picker", "silo"):
            self.compile(program, sources)

    def compile(self, program, sources):
        """Uses the release's own headers, because today's structs may be larger than its library knows."""
        subprocess.run(["cc", "-pthread", HERE / f"libqvt_{program}.c", "-o", self.folder / f"failures_{program}",
                        f"-I{sources}/client/include", f"-I{sources}/common/base/include",
                        self.build / "lib/libqvt.so", f"-Wl,-rpath,{self.build}/lib"], check=True)

    def log_of(self, test):
        return self.folder / f"{short_name(test)}.log"

    def play(self, test):
        with start_lock:
            time.sleep(START_PAUSE_S)

        environment = os.environ | {"QVT_BIN_DIR": str(self.build / "bin"), "QVT_TEST_BIN_DIR": str(self.folder)}
        done = side_by_side.run_alone(HERE, test, environment)
        self.log_of(test).write_text(done.stdout + (PASSED if done.returncode == 0 else ""))
        sys.stderr.write(f"{short_name(test)}, {self.name}: {self.run_of(test)}\n")

    def run_of(self, test):
        log = self.log_of(test).read_text()
        return Run(Outcome.from_log(log), has_passed=log.endswith(PASSED))


def last_release():
    return (HERE.parent / "before/last_release").read_text().strip()


def build_release(commit, logs):
    command = [HERE.parent / "before/build.sh", commit, "qvtd", "qvtctl", "qvt_shared"]
    build = Path(subprocess.check_output(command, text=True).strip())
    return Release(commit, build.parents[1], build, logs)


def short_name(test):
    """Turns row_proxy.Grpc.test_hang into Grpc.hang."""
    return test.partition(".")[2].replace(".test_", ".")


def choose_scenes(pattern, with_default_steps):
    """Returns the scenes by the names of their tests."""
    scenes = {f"{row.__module__}.{row.__name__}.test_{name}": scene
              for row in all_rows() if issubclass(row, SceneRow) for name, (scene, _) in row.cases_by_name().items()}
    return {test: scene for test, scene in scenes.items()
            if re.search(pattern, short_name(test)) and test.endswith(DEFAULT_STEPS_SUFFIX) == with_default_steps}


def play_all(tests, releases, at_once, resumes):
    """All releases play a cell at about the same time, so they meet the same load."""
    # The proxy's cells compute most, so they must not all run together.
    tests = random.Random(harness.seed()).sample(list(tests), len(tests))

    with ThreadPoolExecutor(at_once) as pool:
        plays = [pool.submit(release.play, test) for test in tests for release in releases
                 if not (resumes and release.log_of(test).exists())]
        try:
            for play in plays:
                play.result()
        finally:
            pool.shutdown(cancel_futures=True)


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pattern", nargs="?", default="", help="a regular expression for the names of cells, such as Grpc.hang")
    parser.add_argument("--release", action="append", metavar="COMMIT",
                        help="an earlier release; may be repeated (default: the last release)")
    parser.add_argument("--default-steps", action="store_true", help="play only the good builds, and with the default steps")
    parser.add_argument("--at-once", type=int, default=24, help="how many cells run side by side")
    parser.add_argument("--logs", type=Path, default=harness.ROOT / "build/log/failures", help="the folder for the cells' logs")
    parser.add_argument("--resume", action="store_true", help="read the logs that the folder has, and play only the other cells")
    return parser.parse_args()


def main():
    arguments = parse_arguments()
    scenes = choose_scenes(arguments.pattern, arguments.default_steps)
    if not scenes:
        sys.exit("no cell has such a name")

    logs = arguments.logs.resolve()
    earlier = [build_release(commit, logs) for commit in arguments.release or [last_release()]]
    today = Release("today", harness.ROOT, harness.BIN_DIR.resolve().parent, logs)
    play_all(scenes, [*earlier, today], arguments.at_once, arguments.resume)

    lines = [Line(short_name(test), scene.cell, {release.name: release.run_of(test) for release in earlier}, today.run_of(test))
             for test, scene in scenes.items()]
    failed = sum(bool(line.faults()) for line in lines)
    print(format_table(lines))
    print(f"\n{len(lines) - failed} passed, {failed} failed; the logs are in {logs}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
