"""Tells the wrapper when a request begins, and how it ends. A fault of the wrapper never fails or holds a request."""

import atexit
import itertools
import os
import threading
import time
from collections.abc import Iterable
from typing import AnyStr

from ._connection import Access, Connection, join_fields
from ._errors import SetupError

# The key in a WSGI environ or an ASGI scope that keeps an inner wrapper from counting the request again.
COUNTED = "qvt.counted"

_FIELD_MAX_BYTES = 1024
_UNSENT_MAX_BYTES = 256 * 1024  # with more, new requests are not counted
_PROOF_S = 0.25
_ROOM_S = 0.1
_RECONNECT_S = 1.0


class _Reporter:
    """The connection over which one process counts. The wrapper fails its open requests when it closes."""

    def __init__(self, wrapper: Access) -> None:
        self._wrapper = wrapper
        self._lock = threading.RLock()  # the garbage collector can end a request while this thread holds the lock
        self._connection: Connection | None = None
        self._connected_at: float | None = None
        self._is_stuck = False

    def begin(self, line: bytes) -> Connection | None:
        """Returns the connection for the request's end, or None if the request is not counted."""
        with self._lock:
            connection = self._connection or self._connect()
            if connection is None:
                return None

            has_room = len(connection.unsent) < _UNSENT_MAX_BYTES
            self._send(connection, line if has_room else b"")
            return connection if has_room else None

    def end(self, connection: Connection, line: bytes) -> None:
        if connection is self._connection:
            with self._lock:
                self._send(connection, line)

    def flush(self) -> None:
        if self._connection is not None:
            self.end(self._connection, b"")

    def close(self) -> None:
        if self._connection is not None:
            self._connection.close()
            self._connection = None

    def _connect(self) -> Connection | None:
        """Only the first request waits for the proof. Without that wait, its crash would not be counted."""
        now = time.monotonic()
        if self._connected_at is not None and now - self._connected_at < _RECONNECT_S:
            return None

        wait_s = _PROOF_S if self._connected_at is None else 0
        self._connected_at = now
        try:
            self._connection = Connection(self._wrapper)
            self._connection.receive(wait_s)
        except (OSError, SetupError):
            self.close()
        return self._connection

    def _send(self, connection: Connection, line: bytes) -> None:
        try:
            connection.send(line)
            if not connection.is_proven:
                connection.receive()
            elif connection.unsent or self._is_stuck:
                self._wait_for_room(connection)
        except (OSError, SetupError):
            if connection is self._connection:
                self.close()

    def _wait_for_room(self, connection: Connection) -> None:
        """A burst can fill the socket. If no request followed, its last lines would stay behind.

        If the wrapper is stopped, only one request waits for it.
        """
        if not self._is_stuck:
            connection.flush(_ROOM_S)
        self._is_stuck = bool(connection.unsent)


_reporter_of_pid: dict[int, _Reporter] = {}
_ids = itertools.count()


def _make_reporter(wrapper: Access) -> _Reporter:
    _close_inherited()  # uWSGI forks without Python's hooks
    return _reporter_of_pid.setdefault(os.getpid(), _Reporter(wrapper))


def _close_inherited() -> None:
    """If a fork kept its parent's connection open, the wrapper would not see the parent die."""
    for pid in _reporter_of_pid.keys() - {os.getpid()}:
        if reporter := _reporter_of_pid.pop(pid, None):
            reporter.close()


@atexit.register
def _flush() -> None:
    if reporter := _reporter_of_pid.get(os.getpid()):
        reporter.flush()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_close_inherited)


class Request:
    """One served request. Only its first `end` counts."""

    def __init__(
        self, wrapper: Access, actor: bytes, method: bytes, path: bytes, user_agent: bytes, slot: bytes
    ) -> None:
        self._id = next(_ids)
        self._microseconds: bytes | None = None
        self._is_open = False

        limit = _FIELD_MAX_BYTES
        fields = join_fields(actor[:limit], method[:limit], path[:limit], user_agent[:limit], slot[:limit])
        self._reporter = _reporter_of_pid.get(os.getpid()) or _make_reporter(wrapper)
        self._connection = self._reporter.begin(b"begin\t%d\t%s\n" % (self._id, fields))
        self._began_ns = time.monotonic_ns()

    def stop_clock(self) -> None:
        """Notes that the response begins now, unless it has begun before."""
        if self._microseconds is None:
            self._microseconds = b"%d" % ((time.monotonic_ns() - self._began_ns) // 1000)

    def omit_time(self) -> None:
        self._microseconds = b""

    def open(self) -> None:
        """Says that the response has begun, and may take long."""
        if not self._is_open:
            self._is_open = True
            self._send_end(b"open")

    def end(self, result: bytes) -> None:
        self._send_end(result)
        self._connection = None

    def _send_end(self, result: bytes) -> None:
        if self._connection is not None:
            self.stop_clock()
            self._reporter.end(self._connection, b"end\t%d\t%s\t%s\n" % (self._id, result, self._microseconds))


def read_ignore(ignore: Iterable[str]) -> frozenset[str]:
    if not isinstance(ignore, Iterable) or isinstance(ignore, str | bytes):
        raise SetupError(f'ignore must be a list of paths like ["/metrics"], not {type(ignore).__name__}')

    paths = tuple(ignore)
    for path in paths:
        if not isinstance(path, str) or not path.startswith("/"):
            raise SetupError(f"each path in ignore must be a str that begins with a slash, unlike {path!r}")
    return frozenset(paths)


def promised_bytes(method: str, status: int, headers: Iterable[tuple[AnyStr, AnyStr]], name: AnyStr) -> int | None:
    """Returns how long the body of a response must be, or None if any length will do (RFC 9112 §6.3).

    `name` is "content-length", in the type of the headers.
    """
    if method == "HEAD" or status in (204, 304):
        return 0

    for key, value in headers:
        if key.lower() == name and value.isascii() and value.isdigit():
            return int(value)
    return None
