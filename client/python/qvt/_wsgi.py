"""Counts the requests of a WSGI application."""

import errno
import socket
from collections.abc import Callable, Iterable, Iterator
from typing import Any
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment

from ._connection import Access, find_wrapper
from ._counting import COUNTED, Request, promised_bytes, read_ignore

# The states of TCP in Linux.
_ESTABLISHED = 1
_CLOSE_WAIT = 8


def wsgi(app: WSGIApplication, *, ignore: Iterable[str] = ()) -> WSGIApplication:
    """Counts each request for the guard, except those for the paths in `ignore`. Without a wrapper, returns `app`."""
    ignored = read_ignore(ignore)
    found = find_wrapper()
    if found is None:
        return app
    wrapper = found

    def counting_app(environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        path = environ.get("SCRIPT_NAME", "") + environ.get("PATH_INFO", "")
        is_ignored = ignored and path.encode("latin-1", "replace").decode(errors="replace") in ignored
        if is_ignored or COUNTED in environ or environ.get("HTTP_UPGRADE", "").lower() == "websocket":
            return app(environ, start_response)

        return _Response(_begin(wrapper, environ, path), environ, start_response).run(app)

    return counting_app


def _begin(wrapper: Access, environ: WSGIEnvironment, path: str) -> Request:
    """Prefers the path as the caller has sent it, because the proxy names endpoints after that."""
    target = environ.get("RAW_URI") or environ.get("REQUEST_URI") or ""
    if target.startswith("/"):
        path = target.partition("?")[0]

    return Request(
        wrapper,
        environ.get("HTTP_QVT_ACTOR", "").encode("latin-1", "replace"),
        environ["REQUEST_METHOD"].encode("latin-1", "replace"),
        path.encode("latin-1", "replace"),
        environ.get("HTTP_USER_AGENT", "").encode("latin-1", "replace"),
        environ.get("HTTP_QVT_SLOT", "").encode("latin-1", "replace"),
    )


class _Response:
    """Stands between the application and the server, and ends the request as soon as its result is known."""

    def __init__(self, request: Request, environ: WSGIEnvironment, start_response: StartResponse) -> None:
        self._request = request
        self._environ = environ
        self._start_response = start_response
        self._status = b"failed"  # until the application names one
        self._missing_bytes: int | None = None
        self._has_begun = False

    def run(self, app: WSGIApplication) -> Iterable[bytes]:
        self._environ[COUNTED] = True
        try:
            self._body = body = app(self._environ, self._start)
            if isinstance(body, (list, tuple)):
                self._note_part(sum(map(len, body)), is_last=True)
            elif self._is_file(body):
                self._note_part(self._missing_bytes or 0, is_last=True)
            else:
                return self
        except BaseException:
            self._request.end(b"failed")
            self._environ.pop(COUNTED, None)
            raise

        # The server gets these bodies unwrapped, so that it can compute their length or use sendfile.
        self._environ.pop(COUNTED, None)
        return body

    def __iter__(self) -> Iterator[bytes]:
        try:
            for part in self._body:
                self._note_part(len(part), is_last=False)
                yield part
        except GeneratorExit:
            raise
        except BaseException:
            self._request.end(b"failed")
            raise

        self._note_part(0, is_last=True)

    def close(self) -> None:
        """If the request has not ended yet, the server has stopped reading the body because the caller has left."""
        self._request.end(self._status if self._has_begun else b"left")
        self._environ.pop(COUNTED, None)
        if hasattr(self._body, "close"):
            self._body.close()

    def _start(self, status: str, headers: list[tuple[str, str]], *rest: Any, **named: Any) -> Callable[[bytes], None]:
        self._write_to_server = self._start_response(status, headers, *rest, **named)

        code = status[:3]
        if code.isdecimal():
            method = self._environ["REQUEST_METHOD"]
            self._status = code.encode()
            self._missing_bytes = promised_bytes(method, int(code), headers, "content-length")
        return self._write

    def _write(self, part: bytes) -> None:
        self._note_part(len(part), is_last=False)
        try:
            self._write_to_server(part)
        except OSError:  # the caller has left
            self._request.end(self._status)
            raise

    def _is_file(self, body: object) -> bool:
        """uWSGI's file wrapper is a function that returns the file itself."""
        file_wrapper = self._environ.get("wsgi.file_wrapper")
        if isinstance(file_wrapper, type):
            return isinstance(body, file_wrapper)
        return file_wrapper is not None and hasattr(body, "fileno")

    def _note_part(self, size_bytes: int, is_last: bool) -> None:
        closed = _result_if_closed(self._environ)
        if closed == b"failed" or (closed and not self._has_begun):
            self._request.end(closed)

        self._has_begun = True
        if self._missing_bytes is not None:
            self._missing_bytes -= size_bytes

        if self._missing_bytes is not None and self._missing_bytes <= 0:
            self._request.end(self._status)
        elif is_last:
            self._request.end(self._status if self._missing_bytes is None or closed else b"failed")
        else:
            self._request.open()


def _result_if_closed(environ: WSGIEnvironment) -> bytes | None:
    """Returns `left` if the caller has closed the connection, and `failed` if the program has.

    Only gunicorn and Werkzeug give the socket to the application.
    """
    connection = environ.get("gunicorn.socket") or environ.get("werkzeug.socket")
    if connection is None:
        return None

    try:
        state = connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0]
        if state == _ESTABLISHED:
            return None
        has_left = state == _CLOSE_WAIT or connection.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) != 0
        return b"left" if has_left else b"failed"
    except OSError as error:
        return b"failed" if error.errno == errno.EBADF else None
