"""Runs `qvtctl route local` for a program that has no wrapper."""

import os
import shutil
import socket
import subprocess
import sys
import sysconfig
from pathlib import Path

from ._connection import Access
from ._errors import SetupError

_MISSING = (
    "qvtctl is missing. On Linux, install the wheel that includes it, or put qvtctl on the PATH. "
    "To work without it, give each service a fixed address, as in QVT_FIXED=pricing=localhost:8080"
)


class Child:
    """A running qvtctl. It ends when this process and all of its forks have closed the other end of its stdin.

    Its streams are sockets, because their timeouts also work with gevent, and because a fork can see when they close.
    """

    def __init__(self, timeout_s: float) -> None:
        self._process: subprocess.Popen[bytes] | None = None
        self._stdin: socket.socket | None = None
        command = [_find_qvtctl(), "route", "local", _name_of_program()]

        try:
            self.access = self._start(command, timeout_s)
        except OSError as error:
            self.end()
            raise SetupError(f"{command[0]} did not start: {error}") from error

    def is_alive(self) -> bool:
        try:
            return self._stdin is not None and self._stdin.recv(1) != b""
        except OSError as error:
            return isinstance(error, BlockingIOError)

    def end(self) -> None:
        """Leaves no zombie. In a fork, Popen finds that the process is not its child, and sends no signal."""
        if self._process is not None:
            self._process.kill()
            self._process.wait()

    def __del__(self) -> None:
        if self._stdin is not None:
            self._stdin.close()
        if self._process is not None:
            self._process.returncode = 0  # Popen would warn that it still runs, but forks may still need it

    def _start(self, command: list[str], timeout_s: float) -> Access:
        (stdin, stdout, stderr), its_streams = zip(*(socket.socketpair() for _ in range(3)))
        self._stdin = stdin
        stdin.setblocking(False)

        with stdout, stderr:
            try:
                self._process = _spawn(command, *(stream.fileno() for stream in its_streams))
            finally:
                for stream in its_streams:
                    stream.close()

            access = Access.parse(_read_all(stdout, timeout_s).strip())
            if access is None:
                raise OSError(_read_all(stderr, timeout_s).decode(errors="replace").strip() or "it gave no reason")
            return access


def _find_qvtctl() -> str:
    """Prefers the qvtctl that pip has installed with this package, also if its folder is not on the PATH."""
    folders = [sysconfig.get_path("scripts"), sysconfig.get_path("scripts", f"{os.name}_user"), *os.get_exec_path()]
    program = shutil.which("qvtctl", path=os.pathsep.join(folders))
    if program is None or sys.platform != "linux":
        raise SetupError(_MISSING)
    return program


def _name_of_program() -> str:
    """The name under which the tracker lists this caller."""
    script = Path(sys.argv[0] if sys.argv else "")
    name = script.parent.name if script.name == "__main__.py" else script.name
    return name if name and name.isprintable() and not name.startswith("-") else "python"


def _spawn(command: list[str], stdin: int, stdout: int, stderr: int) -> "subprocess.Popen[bytes]":
    """The new session keeps the terminal's Ctrl-C away. SIGPIPE stays ignored, because nobody reads stderr later."""
    return subprocess.Popen(
        command, stdin=stdin, stdout=stdout, stderr=stderr, start_new_session=True, restore_signals=False
    )


def _read_all(stream: socket.socket, timeout_s: float) -> bytes:
    stream.settimeout(timeout_s)
    with stream.makefile("rb") as file:
        return file.read(4096)
