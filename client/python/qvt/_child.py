"""Runs `qvtctl route local` for a program that has no wrapper."""

import os
import shutil
import socket
import subprocess
import sys
import sysconfig
from pathlib import Path

from ._connection import LINE_MAX_BYTES, Access
from ._descriptors import OwnSocket
from ._errors import SetupError

_MISSING = (
    "qvtctl is missing. On Linux, install the wheel that includes it, or put qvtctl on the PATH. "
    "To work without it, give each service a fixed address, as in QVT_FIXED=pricing=localhost:8080"
)


class Child:
    """A running qvtctl. It ends when this process and all of its forks have closed the other end of its stdin.

    It writes its warnings to the program's stderr. Its stdin and stdout are sockets, because a fork can see when they
    close, and because their timeouts also work with gevent.
    """

    def __init__(self, timeout_s: float) -> None:
        self._process: subprocess.Popen[bytes] | None = None
        self._stdin: OwnSocket | None = None
        self._parent_pid = os.getpid()
        command = [_find_qvtctl(), "route", "local", _name_of_program()]

        try:
            access = Access.parse(self._start(command, timeout_s))
            if access is None:
                raise OSError(_ask_for_reason(command, timeout_s))
        except (OSError, subprocess.TimeoutExpired) as error:
            self.end()
            raise SetupError(f"{command[0]} did not start: {error}") from None
        self.access = access

    def is_alive(self) -> bool:
        try:
            return self._stdin is not None and self._stdin.is_intact() and self._stdin.stream.recv(1) != b""
        except OSError as error:
            return isinstance(error, BlockingIOError)

    def end(self) -> None:
        """Leaves no zombie."""
        if self._process is not None and os.getpid() == self._parent_pid:
            self._process.kill()
            self._process.wait()

    def __del__(self) -> None:
        if self._process is not None:
            self._process.returncode = 0  # Popen would warn that it still runs, but forks may still need it

    def _start(self, command: list[str], timeout_s: float) -> bytes:
        """Returns the line that qvtctl has printed. The new session keeps the terminal's Ctrl-C away from it."""
        stdin, its_stdin = socket.socketpair()
        stdin.setblocking(False)
        self._stdin = OwnSocket(stdin)
        stdout, its_stdout = socket.socketpair()
        stdout.settimeout(timeout_s)

        with stdout, stdout.makefile("rb") as lines:
            with its_stdin, its_stdout:
                self._process = subprocess.Popen(
                    command, stdin=its_stdin.fileno(), stdout=its_stdout.fileno(), start_new_session=True
                )
            return lines.readline(LINE_MAX_BYTES).strip()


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


def _ask_for_reason(command: list[str], timeout_s: float) -> str:
    """Starts qvtctl once more, to read what it says on stderr."""
    ended = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, timeout=timeout_s)
    return ended.stderr.decode(errors="replace").strip() or "it gave no reason"
