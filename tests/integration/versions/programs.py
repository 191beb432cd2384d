"""The processes of a story: silos, callers, and runs of `qvtctl release`. Each writes to files in the story's folder."""

import os
import signal
import subprocess
from pathlib import Path

from imports import harness, until

PROGRAMS = Path(os.environ.get("QVT_TEST_BIN_DIR", harness.BIN_DIR.parent / "tests/bin"))

# For a whole release, with its steps and drains.
RELEASE_PATIENCE_S = 4 * harness.PATIENCE_S


class Process:
    def __init__(self, folder, name, command, tracker, **variables):
        self.name = name
        self.stdout, self.stderr = Path(folder, f"{name}.out"), Path(folder, f"{name}.err")
        with open(self.stdout, "ab") as stdout, open(self.stderr, "ab") as stderr:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=stdout, stderr=stderr, bufsize=0,
                                            env={**tracker.environment, "QVT_ENDPOINTS": tracker.grpc, **variables})

    def runs(self):
        return self.process.poll() is None

    def wait(self, timeout_s=2 * harness.PATIENCE_S):
        """Returns the exit code."""
        until(lambda: not self.runs(), timeout_s, f"the end of {self.name}")
        return self.process.returncode

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()


class Member(Process):
    """A silo or a caller. silo.c and calls.h list the options. An option that is None or False is left out."""

    def __init__(self, folder, name, program, options, tracker, **variables):
        words = [f"{key}={value}" for key, value in options.items() if value]
        super().__init__(folder, name, [PROGRAMS / f"versions_{program}", *words], tracker, **variables)
        self.is_busy = bool(options.get("every_ms"))

    def answers(self):
        """The answers to its calls so far, the oldest first."""
        return self.stdout.read_text().split("\n")[:-1]

    def lost(self):
        return [answer for answer in self.answers() if answer.startswith("lost")]

    def served_by(self, prefix):
        """How many of its calls a silo has served whose id begins so."""
        return sum(f" {prefix}" in answer for answer in self.answers())

    def next_answers(self, count):
        """The answers to calls that begin from now on. A caller without a pace is told to make them."""
        first = len(self.answers())
        if self.is_busy:
            first += 1
        else:
            self.process.stdin.write(b"\n" * count)
        until(lambda: len(self.answers()) >= first + count, 2 * harness.PATIENCE_S, f"{count} calls of {self.name}")
        return self.answers()[first : first + count]

    def has_crashed(self):
        return self.process.poll() not in (None, 0, -signal.SIGKILL)


class Caller(Member):
    def stop(self):
        self.process.stdin.close()
        assert self.wait() == 0, self.stderr.read_text()


class Silo(Member):
    is_stopped = False

    def terminate(self):
        """A second signal would end the drain, so the silo gets only one."""
        if not self.is_stopped:
            self.is_stopped = True
            self.process.terminate()

    def stop(self):
        self.terminate()
        assert self.wait() == 0, self.stderr.read_text()


class Release(Process):
    @property
    def output(self):
        return self.stdout.read_text() + self.stderr.read_text()

    def end(self, *codes):
        """Waits for the end, which must have one of these exit codes. Returns the output."""
        code = self.wait(RELEASE_PATIENCE_S)
        assert code in codes, f"{self.name} has ended with {code}:\n{self.output}"
        return self.output
