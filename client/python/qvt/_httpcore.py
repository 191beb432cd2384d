"""Pools of httpcore that follow the rules of a call. They work with httpcore 0.16 and 1.

A pool connects to one silo, whatever host a URL names. So URLs can name the service, and TLS then checks that name.
"""

import asyncio
import ssl
from collections.abc import Awaitable
from typing import Any

import httpcore

from ._attempts import IDLE_CONNECTIONS_MAX, IDLE_S, split_address
from ._timeouts import within

try:
    from httpcore import AnyIOBackend, SyncBackend
except ImportError:
    from httpcore.backends import asyncio as _old_async, sync as _old_sync

    AnyIOBackend, SyncBackend = _old_async.AsyncIOBackend, _old_sync.SyncBackend

_LIMITS = {"max_connections": None, "max_keepalive_connections": IDLE_CONNECTIONS_MAX, "keepalive_expiry": IDLE_S}


def make_pool(context: ssl.SSLContext, address: str) -> Any:
    return httpcore.ConnectionPool(ssl_context=context, network_backend=_Backend(address), **_LIMITS)


def make_async_pool(context: ssl.SSLContext, address: str) -> Any:
    return httpcore.AsyncConnectionPool(ssl_context=context, network_backend=_AsyncBackend(address), **_LIMITS)


class _Backend:
    def __init__(self, address: str) -> None:
        self._host, self._port = split_address(address)

    def connect_tcp(self, timeout: float, **_: Any) -> Any:
        return SyncBackend().connect_tcp(self._host, self._port, timeout)


class _AsyncBackend:
    def __init__(self, address: str) -> None:
        self._host, self._port = split_address(address)

    async def connect_tcp(self, timeout: float, **_: Any) -> "_AsyncStream":
        # anyio 3 cancels the task in which it connects, and that would look like a cancellation by the program.
        connecting = asyncio.create_task(AnyIOBackend().connect_tcp(self._host, self._port))
        return _AsyncStream(await within(timeout, connecting, httpcore.ConnectTimeout))


class _AsyncStream:
    """Replaces the timeouts of httpcore, which can expire only because the event loop was blocked."""

    def __init__(self, stream: Any) -> None:
        self._stream = stream
        self.aclose = stream.aclose
        self.get_extra_info = stream.get_extra_info

    def read(self, max_bytes: int, timeout: float | None = None) -> Awaitable[bytes]:
        return within(timeout, self._stream.read(max_bytes), httpcore.ReadTimeout)

    def write(self, buffer: bytes, timeout: float | None = None) -> Awaitable[None]:
        return within(timeout if buffer else None, self._stream.write(buffer), httpcore.WriteTimeout)

    async def start_tls(self, ssl_context: ssl.SSLContext, server_hostname: str, timeout: float) -> "_AsyncStream":
        try:
            handshake = self._stream.start_tls(ssl_context, server_hostname)
            return _AsyncStream(await within(timeout, handshake, TimeoutError))
        except Exception as error:  # httpcore 0.16 lets the errors of ssl and anyio pass
            await self.aclose()
            raise httpcore.ConnectError(str(error) or "the TLS handshake failed") from error
