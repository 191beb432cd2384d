"""Counts the requests of an ASGI application."""

from collections.abc import Awaitable, Callable, Iterable, MutableMapping
from typing import Any

from ._connection import Access, find_wrapper
from ._counting import COUNTED, Request, promised_bytes, read_ignore

Message = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]
Application = Callable[[Any, Any, Any], Awaitable[None]]

_SENDS_FILE = ("http.response.pathsend", "http.response.zerocopysend")


def asgi(app: Application, *, ignore: Iterable[str] = ()) -> Application:
    """Counts each request for the guard, except those for the paths in `ignore`. Without a wrapper, returns `app`."""
    ignored = read_ignore(ignore)
    found = find_wrapper()
    if found is None:
        return app
    wrapper = found

    async def counting_app(scope: Message, receive: Receive, send: Send) -> None:
        if scope["type"] != "http" or scope["path"] in ignored or COUNTED in scope:
            return await app(scope, receive, send)

        response = _Response(_begin(wrapper, scope), scope["method"], receive, send)
        scope[COUNTED] = True
        try:
            await app(scope, response.receive, response.send)
        finally:
            scope.pop(COUNTED, None)
            response.end_unfinished()

    return counting_app


def _begin(wrapper: Access, scope: Message) -> Request:
    """Prefers the path as the caller has sent it, because the proxy names endpoints after that."""
    headers = dict(scope.get("headers", ()))
    raw_path = scope.get("raw_path")

    return Request(
        wrapper,
        headers.get(b"qvt-actor", b""),
        scope["method"].encode(),
        raw_path.partition(b"?")[0] if raw_path else scope["path"].encode(errors="replace"),
        headers.get(b"user-agent", b""),
        headers.get(b"qvt-slot", b""),
    )


class _Response:
    """Stands between the application and the server, and ends the request as soon as its result is known."""

    def __init__(self, request: Request, method: str, receive: Receive, send: Send) -> None:
        self._request = request
        self._method = method
        self._receive = receive
        self._send = send
        self._status: bytes | None = None
        self._missing_bytes: int | None = None
        self._has_seen_disconnect = False

    async def receive(self) -> Message:
        message = await self._receive()
        if message["type"] == "http.disconnect":
            self._has_seen_disconnect = True
        return message

    async def send(self, message: Message) -> None:
        kind = message["type"]
        if kind == "http.response.start":
            self._note_start(message)
        elif kind in _SENDS_FILE:
            self._missing_bytes = None
            self._request.open()

        try:
            await self._send(message)
        except OSError:  # this is how a server says that the caller has left
            self._has_seen_disconnect = True
            raise

        if kind == "http.response.body" or kind in _SENDS_FILE:
            self._note_part(len(message.get("body", b"")), is_last=not message.get("more_body"))

    def end_unfinished(self) -> None:
        """If the request has not ended yet, the application has returned or raised before the end of its response."""
        self._request.end((self._status or b"left") if self._has_caller_left() else b"failed")

    def _has_caller_left(self) -> bool:
        """uvicorn silently drops a response to a closed connection. Only the owner of its `send` knows of that."""
        return self._has_seen_disconnect or getattr(getattr(self._send, "__self__", None), "disconnected", False)

    def _note_start(self, message: Message) -> None:
        self._request.stop_clock()
        if self._has_caller_left():
            self._request.end(b"left")

        message["headers"] = headers = list(message.get("headers", ()))  # an iterator could be read only once
        self._status = b"%d" % message["status"]
        self._missing_bytes = promised_bytes(self._method, message["status"], headers, b"content-length")

        # A stream may be silent for long before its first part.
        if self._missing_bytes is None:
            self._request.open()

    def _note_part(self, size_bytes: int, is_last: bool) -> None:
        if self._missing_bytes:
            self._missing_bytes = max(self._missing_bytes - size_bytes, 0)

        if not is_last:
            self._request.open()
        elif self._status is None or self._missing_bytes:
            self.end_unfinished()
        else:
            self._request.end(self._status)
