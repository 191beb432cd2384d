"""Starts the processes of a scene, and ends them all. Each scene runs in a process of its own, which is their ancestor."""

import contextlib
import ctypes
import os
import random
import signal
import socket
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path

PR_SET_CHILD_SUBREAPER = 36

# Linux gives outgoing connections higher ports, so no visitor takes a port before its server has started.
PORTS = range(20000, 32000)


class SceneError(Exception):
    """The scene did not run as planned, so it says nothing about the guard."""


def free_ports() -> Iterator[int]:
    """Yields each port at most once."""
    for port in random.sample(PORTS, len(PORTS)):
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        yield port


def start(command: Sequence[str], log: Path) -> subprocess.Popen[bytes]:
    with log.open("ab") as output:
        return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True)


def run(command: Sequence[str], log: Path) -> None:
    code = start(command, log).wait()
    if code != 0:
        raise SceneError(f"a command ended with the exit code {code}; see {log}")


def children() -> list[int]:
    found = []
    for status in Path("/proc").glob("[0-9]*/status"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if b"\nPPid:\t%d\n" % os.getpid() in status.read_bytes():
                found.append(int(status.parent.name))
    return found


@contextlib.contextmanager
def ending_descendants() -> Iterator[None]:
    """Kills all descendants when the block ends. This process adopts orphans, such as the silos of `release --start`."""
    if ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0:
        raise SceneError("the system does not let this process adopt orphans")

    try:
        yield
    finally:
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
        while pids := children():
            for pid in pids:
                # A visitor's thread may have collected its git process meanwhile.
                with contextlib.suppress(ProcessLookupError, ChildProcessError):
                    os.kill(pid, signal.SIGKILL)
                    os.waitpid(pid, 0)
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
