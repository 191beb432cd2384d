"""A tracker, and programs that `qvtctl silo run` wraps."""

import contextlib
import os
import subprocess
from pathlib import Path

from imports import harness
from harness import QVTCTL

# Runs each line of its stdin as a command. A trap makes `read` fail, so only `exit` or a signal ends it.
OBEDIENT = 'echo $$; while :; do read -r line && eval "$line"; done'


class Wrapper:
    def __init__(self, test, words, environment, stderr=None, prefix=()):
        """`stderr` replaces the log file. `prefix` is a command that runs qvtctl."""
        self.log_path = Path(test.folder, f"log-{len(os.listdir(test.folder))}")
        with self.log_path.open("w") as log:
            self.process = subprocess.Popen([*prefix, QVTCTL, *words], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                            stderr=stderr or log, cwd=test.folder, env={**os.environ, **environment})
        test.addCleanup(self.close)
        self.lines = harness.LineStream(self.process)
        self.program = int(self.lines.read_line())

    def close(self):
        self.process.kill()
        self.process.communicate()
        assert "Sanitizer" not in self.log(), self.log()

    def tell(self, command):
        os.write(self.process.stdin.fileno(), f"{command}\n".encode())

    def ask(self, command):
        self.tell(command)
        return self.lines.read_line().strip()

    def log(self):
        return self.log_path.read_text()

    def logs(self, text):
        harness.until(lambda: text in self.log(), what=f"{text!r} in the log")

    def signal(self, number):
        self.process.send_signal(number)

    def exit_code(self):
        self.pokes_until(lambda: self.process.poll() is not None)
        return self.process.returncode

    def pokes_until(self, condition):
        """If a signal comes just before the shell reads, its trap waits for the next line."""
        def poke():
            with contextlib.suppress(BrokenPipeError):
                self.tell("")
            return condition()
        harness.until(poke)


class RunTestCase(harness.TestCase):
    ctl_flags = ("--timeout=1m",)
    flags = ()

    def setUp(self):
        super().setUp()
        self.server = self.serve(*self.flags, long_leases=False)

    def words(self, *flags, silo="a", version="1.0.0", host="127.0.0.1", port=None, check="true"):
        return ["silo", "run", silo, "--endpoint", self.server.grpc, "--address", f"{host}:{port or harness.free_port()}",
                "--type", f"Order={version}", "--interval", "50ms", "--check-timeout", "1m", "--timeout", "1m",
                *(["--check", check] if check else []), *flags]

    def start(self, *flags, environment=None, stderr=None, prefix=(), **named):
        return Wrapper(self, [*self.words(*flags, **named), "--", "sh", "-c", OBEDIENT], environment or {}, stderr, prefix)

    def start_active(self, *flags, silo="a", **named):
        wrapper = self.start(*flags, silo=silo, **named)
        self.becomes("ACTIVE", silo)
        return wrapper

    def get(self, path):
        return self.server.curl("GET", path).json

    def silo(self, silo="a"):
        return self.get(f"/v1/silos/{silo}").get("silo", {})

    def becomes(self, status, silo="a"):
        harness.until(lambda: self.silo(silo).get("status") == f"SILO_STATUS_{status}", what=f"{silo} is {status}")

    def drain_phase(self):
        return self.get("/v1/silos/a/drain").get("drain", {}).get("phase", "").removeprefix("DRAIN_PHASE_")

    def file(self, name):
        return Path(self.folder, name)

    def write(self, name, text):
        self.file("new").write_text(text)
        self.file("new").rename(self.file(name))
