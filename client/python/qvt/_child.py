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

# The shell starts qvtctl in the background, and exits. So os.wait() in the program never waits for qvtctl, and a killed
# qvtctl is not the program's zombie. A shell gives background commands no stdin, unless it comes from another number.
_SHELL = "/bin/sh"
_DETACH = 'exec 3<&0; "$@" <&3 3<&- &'


class Child:
    """A running qvtctl. It ends when this process and all of its forks have closed the other end of its stdin."""

    _stdin: socket.socket | None = None

    def __init__(self, timeout_s: float) -> None:
        command = [_find_qvtctl(), "route", "local", _name_of_program()]
        self._stdin, its_stdin = socket.socketpair()
        self._stdin.setblocking(False)

        try:
            with its_stdin:
                self.access = _start(command, its_stdin, timeout_s)
        except OSError as error:
            self.close()
            raise SetupError(f"{command[0]} did not start: {error}") from error
        except BaseException:
            self.close()
            raise

    def is_alive(self) -> bool:
        try:
            return self._stdin is not None and self._stdin.recv(1) != b""
        except OSError as error:
            return isinstance(error, BlockingIOError)

    def close(self) -> None:
        if self._stdin is not None:
            self._stdin.close()

    __del__ = close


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
    return name if name and not name.startswith("-") else "python"


def _start(command: list[str], stdin: socket.socket, timeout_s: float) -> Access:
    has_shell = os.path.exists(_SHELL)
    stdout, its_stdout = socket.socketpair()
    stderr, its_stderr = socket.socketpair()

    with stdout, stderr:
        # The new session keeps the terminal's Ctrl-C away. SIGPIPE stays ignored, because stderr is closed below.
        with its_stdout, its_stderr:
            for each in stdin, its_stdout, its_stderr:
                os.set_blocking(each.fileno(), True)  # gevent's sockets never block
            process = subprocess.Popen(
                [_SHELL, "-c", _DETACH, "sh", *command] if has_shell else command,
                stdin=stdin.fileno(),
                stdout=its_stdout.fileno(),
                stderr=its_stderr.fileno(),
                start_new_session=True,
                restore_signals=False,
            )
        if has_shell:
            process.wait()

        access = Access.parse(_read_all(stdout, timeout_s).strip())
        if access is None:
            raise OSError(_read_all(stderr, timeout_s).decode(errors="replace").strip() or "it gave no reason")
        return access


def _read_all(stream: socket.socket, timeout_s: float) -> bytes:
    stream.settimeout(timeout_s)
    with stream.makefile("rb") as file:
        return file.read(4096)
