"""Pools of httpcore that follow the rules of a call. They work with httpcore 0.16 and 1.

Their URLs name a silo's address, and their network backends put the service's name into each TLS handshake.
"""

import ssl
from collections.abc import Awaitable
from typing import Any

import httpcore

from ._attempts import IDLE_CONNECTIONS_MAX, IDLE_S
from ._timeouts import within

try:
    from httpcore import AnyIOBackend, SyncBackend
except ImportError:
    from httpcore.backends import asyncio as _old_async, sync as _old_sync

    AnyIOBackend, SyncBackend = _old_async.AsyncIOBackend, _old_sync.SyncBackend

_LIMITS = {"max_connections": None, "max_keepalive_connections": IDLE_CONNECTIONS_MAX, "keepalive_expiry": IDLE_S}


def make_pool(context: ssl.SSLContext, tls_name: str) -> Any:
    return httpcore.ConnectionPool(ssl_context=context, network_backend=_Backend(tls_name), **_LIMITS)


def make_async_pool(context: ssl.SSLContext, tls_name: str) -> Any:
    return httpcore.AsyncConnectionPool(ssl_context=context, network_backend=_AsyncBackend(tls_name), **_LIMITS)


class _Backend:
    def __init__(self, tls_name: str) -> None:
        self._tls_name = tls_name

    def connect_tcp(self, **options: Any) -> "_Stream":
        return _Stream(SyncBackend().connect_tcp(**options), self._tls_name)


class _Stream:
    def __init__(self, stream: Any, tls_name: str) -> None:
        self._stream = stream
        self._tls_name = tls_name
        self.read = stream.read
        self.write = stream.write
        self.close = stream.close
        self.get_extra_info = stream.get_extra_info

    def start_tls(self, ssl_context: ssl.SSLContext, server_hostname: str, timeout: float) -> Any:
        return self._stream.start_tls(ssl_context, self._tls_name, timeout)


class _AsyncBackend:
    def __init__(self, tls_name: str) -> None:
        self._tls_name = tls_name

    async def connect_tcp(self, timeout: float, **options: Any) -> "_AsyncStream":
        stream = await within(timeout, AnyIOBackend().connect_tcp(**options), httpcore.ConnectTimeout)
        return _AsyncStream(stream, self._tls_name)


class _AsyncStream:
    def __init__(self, stream: Any, tls_name: str) -> None:
        self._stream = stream
        self._tls_name = tls_name
        self.aclose = stream.aclose
        self.get_extra_info = stream.get_extra_info

    def read(self, max_bytes: int, timeout: float | None = None) -> Awaitable[bytes]:
        return within(timeout, self._stream.read(max_bytes), httpcore.ReadTimeout)

    def write(self, buffer: bytes, timeout: float | None = None) -> Awaitable[None]:
        return within(timeout if buffer else None, self._stream.write(buffer), httpcore.WriteTimeout)

    async def start_tls(self, ssl_context: ssl.SSLContext, server_hostname: str, timeout: float) -> "_AsyncStream":
        try:
            stream = await within(timeout, self._stream.start_tls(ssl_context, self._tls_name), TimeoutError)
        except Exception as error:  # httpcore 0.16 lets the errors of ssl and anyio pass
            await self.aclose()
            raise httpcore.ConnectError(str(error) or "the TLS handshake failed") from error
        return _AsyncStream(stream, self._tls_name)
