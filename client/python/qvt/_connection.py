"""One connection to qvtctl, and the format of its lines. qvtctl/local/README.md describes the protocol."""

import os
import socket
from typing import NamedTuple

from ._descriptors import OwnSocket
from ._errors import SetupError

LINE_MAX_BYTES = 16384
_VERSION = b"1"


def escape(field: bytes) -> bytes:
    return field.replace(b"\\", b"\\\\").replace(b"\t", b"\\t").replace(b"\n", b"\\n").replace(b"\0", b"\\0")


def join_fields(*fields: bytes) -> bytes:
    """Escapes the fields, and puts tabs between them."""
    # Few fields need escapes, and looking at all of them at once takes half of the time.
    together = b"".join(fields)
    if len(together.translate(None, b"\\\t\n\0")) == len(together):
        return b"\t".join(fields)
    return b"\t".join(map(escape, fields))


class Access(NamedTuple):
    """The three parts of QVT_SOCKET."""

    name: bytes
    secret: bytes
    proof: bytes

    @staticmethod
    def parse(text: bytes) -> "Access | None":
        parts = text.split(b":")
        return Access(*parts) if len(parts) == 3 and all(parts) else None

    def __repr__(self) -> str:
        """Leaves the secrets out, because error reporters show the variables of a traceback."""
        return f"Access({self.name!r})"


def find_wrapper() -> Access | None:
    """Returns the socket of `qvtctl silo run`, if this program runs under it."""
    text = os.environ.get("QVT_SOCKET")
    if not text:
        return None

    access = Access.parse(os.fsencode(text))
    if access is None:
        raise SetupError("QVT_SOCKET is not NAME:SECRET:PROOF. Only `qvtctl silo run` should set this variable")
    return access


class Connection:
    """Holds all lines back until qvtctl has shown its proof. Only `flush` and `receive` can block.

    After an OSError, the connection is of no more use.
    """

    def __init__(self, access: Access) -> None:
        self.is_proven = False
        self.unsent = bytearray()
        self._access = access
        self._unfinished = b""

        stream = socket.socket(socket.AF_UNIX)
        self._socket: OwnSocket | None = OwnSocket(stream)
        stream.setblocking(False)
        stream.connect(b"\0" + access.name)
        stream.send(join_fields(b"hello", _VERSION, access.secret) + b"\n", socket.MSG_NOSIGNAL)

    def fileno(self) -> int:
        return self._open_socket().fileno()

    def send(self, line: bytes) -> None:
        """Sends as much as the socket takes. The rest goes out with a later `send` or `receive`."""
        self.unsent += line
        if not (self.is_proven and self.unsent):
            return

        try:
            del self.unsent[: self._open_socket().send(self.unsent, socket.MSG_NOSIGNAL)]
        except BlockingIOError:
            pass

    def flush(self, wait_s: float) -> None:
        """Waits until the socket has room, and sends what is left."""
        stream = self._open_socket()
        try:
            stream.settimeout(wait_s)
            self.send(b"")
        except TimeoutError:
            pass
        finally:
            stream.setblocking(False)

    def receive(self, wait_s: float = 0) -> list[bytes]:
        """Returns the answers that have arrived, which may be none."""
        *lines, self._unfinished = (self._unfinished + self._read(wait_s)).split(b"\n")
        if len(self._unfinished) > LINE_MAX_BYTES:
            raise ConnectionError("its answer is too long")

        if lines and not self.is_proven:
            self._check_hello(lines.pop(0))
        if self.unsent:
            self.send(b"")
        return lines

    def close(self) -> None:
        if self._socket is not None:
            self._socket.close()
            self._socket = None

    def _open_socket(self) -> socket.socket:
        if self._socket is None:
            raise ConnectionError("the connection is closed")
        return self._socket.stream

    def _read(self, wait_s: float) -> bytes:
        stream = self._open_socket()
        try:
            if wait_s:
                stream.settimeout(wait_s)
            data = stream.recv(LINE_MAX_BYTES)
        except (BlockingIOError, TimeoutError):
            return b""
        finally:
            if wait_s:
                stream.setblocking(False)

        if not data:
            raise ConnectionError("it has closed the connection")
        return data

    def _check_hello(self, line: bytes) -> None:
        fields = line.split(b"\t")
        if fields[0] != b"hello" or fields[2:3] != [self._access.proof]:
            raise ConnectionError("another program has taken its socket")
        if fields[1] != _VERSION:
            raise SetupError(
                f"qvtctl speaks version {fields[1].decode()} of the socket's protocol, and this package speaks "
                f"version {_VERSION.decode()}. Install both from the same release"
            )

        self.is_proven = True
