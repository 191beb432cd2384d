"""Starts and ends the processes of a demo."""

import json
import os
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path
from typing import Any, Callable, Self

PATIENCE_S = 120


def say(text: str) -> None:
    print(f"\n\033[1m{text}\033[0m" if sys.stdout.isatty() else f"\n{text}", flush=True)


def wait_until(condition: Callable[[], Any], what: str, pause_s: float = 0.1) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while not condition():
        if time.monotonic() > deadline:
            raise SystemExit(f"waited in vain until {what}")
        time.sleep(pause_s)


class DemoCluster:
    """The tracker, the silos and the callers. All of them end with it."""

    def __init__(self, programs: Path) -> None:
        self.programs = programs
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("QVT_")}
        self.environment.pop("CI", None)  # the demos play an operator, and not a job
        self.processes: dict[str, subprocess.Popen[str]] = {}
        self.port_holders: list[socket.socket] = []

    def reserve_port(self) -> int:
        """The socket does not listen. It keeps others from getting the port, but lets in a server with SO_REUSEADDR."""
        holder = socket.socket()
        self.port_holders.append(holder)
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        return int(holder.getsockname()[1])

    def spawn(self, name: str, program: str, *words: str, stderr: int | None = None, **variables: str) -> "subprocess.Popen[str]":
        """Starts a program. Ctrl-C reaches only the demo, which then ends the program."""
        self.processes[name] = subprocess.Popen([self.programs / program, *words], env=self.environment | variables, text=True,
                                                start_new_session=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                                stderr=stderr)
        return self.processes[name]

    def start(self, name: str, program: str, *words: str) -> str:
        """Starts a program and returns the first line that it prints."""
        output = self.spawn(name, program, *words).stdout
        assert output
        return output.readline().strip()

    def start_tracker(self, *flags: str, store: str = "memory") -> None:
        """If a tracker has run before, this one takes its port."""
        address = self.environment.pop("QVT_ENDPOINTS", "127.0.0.1:0")
        # Callers may use an answer for 1 s, so a drained silo has no callers left after this time.
        line = self.start("tracker", "qvtd", f"--store={store}", f"--grpc-listen={address}", "--http-listen=127.0.0.1:0",
                          "--log-level=error", "--cache-ttl=1s", *flags)
        if not line.startswith("ready grpc="):
            raise SystemExit("the tracker did not start")
        self.environment["QVT_ENDPOINTS"] = line.split()[1].removeprefix("grpc=")
        self.http = line.split()[2].removeprefix("http=")

    def stop(self, name: str) -> None:
        process = self.processes[name]
        if process.poll() is None:
            process.send_signal(signal.SIGTERM)
        try:
            process.wait(PATIENCE_S)
        except subprocess.TimeoutExpired:
            process.kill()
        del self.processes[name]  # only now, because Ctrl-C may interrupt the wait

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        signal.signal(signal.SIGINT, signal.SIG_IGN)  # a second Ctrl-C must not leave anything behind
        for name in reversed(list(self.processes)):
            self.stop(name)

    def ask(self, *words: str) -> Any:
        """What qvtctl answers, as JSON."""
        command = [str(self.programs / "qvtctl"), *words, "--output=json"]
        return json.loads(subprocess.run(command, env=self.environment, stdout=subprocess.PIPE, check=True).stdout)

    def active_silos(self) -> set[str]:
        return {silo["siloId"] for silo in self.ask("silo", "list", "--status", "active").get("silos", [])}

    def show(self, *words: str) -> None:
        """Runs qvtctl as a person would."""
        print("$ qvtctl", " ".join(words), flush=True)
        subprocess.run([self.programs / "qvtctl", *words], env=self.environment, check=True)


def run_demo(main: Callable[[], int]) -> None:
    """Exits with the result of main. SIGTERM ends the demo as Ctrl-C does."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        # Ctrl-C may have come while a program was being started, before the cluster knew it.
        for child in Path("/proc/thread-self/children").read_text().split():
            os.kill(int(child), signal.SIGKILL)
            os.waitpid(int(child), 0)
        sys.exit(130)
