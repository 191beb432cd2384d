"""Calls with httpx: httpx.Client(base_url="http://pricing", transport=qvt.httpx.Transport(service))"""

import contextlib
import functools
import os
import ssl
from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any

import httpcore
import httpx

from . import _errors
from ._attempts import CONNECT_S, REFUSED_STATUS, Attempts, Outcome
from ._httpcore import make_async_pool, make_pool
from ._local import PerLoop, PerProcess
from ._service import Service
from ._silos import Silo, Silos

__all__ = ["NotRun", "Transport"]

_BROKEN = (httpcore.TimeoutException, httpcore.NetworkError, httpcore.RemoteProtocolError, ssl.SSLError)
_INVALID = (httpcore.LocalProtocolError, httpcore.UnsupportedProtocol)

# httpx copies the extensions of a request to the request that follows its redirect.
_REDIRECTED = "qvt.redirected"


class NotRun(_errors.NotRun, httpx.ConnectError):
    """No silo has begun the request. After a redirect, this says nothing about the earlier requests."""


class Transport(httpx.BaseTransport, httpx.AsyncBaseTransport):
    """Sends the requests of a Client or an AsyncClient to silos of the service.

    `verify` and `cert` are for https, and mean the same as in httpx. A client does not pass its own to a transport.
    """

    def __init__(
        self,
        service: Service,
        *,
        verify: ssl.SSLContext | str | bool = True,
        cert: str | tuple[str, str] | tuple[str, str, str] | None = None,
    ) -> None:
        context = _make_tls_context(verify, cert)
        self._service = service
        self._silos = PerProcess(lambda: Silos(functools.partial(make_pool, context)))
        self._async_silos = PerLoop(lambda: Silos(functools.partial(make_async_pool, context)))
        self._elsewhere = PerProcess(lambda: httpx.HTTPTransport(verify=context))
        self._async_elsewhere = PerLoop(lambda: httpx.AsyncHTTPTransport(verify=context))

    def handle_request(self, request: httpx.Request) -> httpx.Response:
        if self._is_redirected_elsewhere(request):
            return self._elsewhere.get().handle_request(request)

        silos = self._silos.get()
        for pool in silos.remove_unused():
            pool.close()

        call = _Call(self._service, request, silos)
        while True:
            with call.attempt(call.attempts.next_address()) as pool:
                response = pool.handle_request(call.sent)
                if response.status != REFUSED_STATUS:
                    return call.response_from(response)
                response.close()
                call.attempts.note(b"refused")

    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        if self._is_redirected_elsewhere(request):
            return await self._async_elsewhere.get().handle_async_request(request)

        silos = self._async_silos.get()
        for pool in silos.remove_unused():
            await pool.aclose()

        call = _Call(self._service, request, silos)
        while True:
            with call.attempt(await call.attempts.next_address_async()) as pool:
                response = await pool.handle_async_request(call.sent)
                if response.status != REFUSED_STATUS:
                    return call.response_from(response)
                await response.aclose()
                call.attempts.note(b"refused")

    def close(self) -> None:
        for pool in self._silos.get().remove_all():
            pool.close()
        self._elsewhere.get().close()

    async def aclose(self) -> None:
        for pool in self._async_silos.get().remove_all():
            await pool.aclose()
        await self._async_elsewhere.get().aclose()

    def _is_redirected_elsewhere(self, request: httpx.Request) -> bool:
        """A client gives its transport all requests, also those that a silo has redirected to another host."""
        service, host = request.extensions.get(_REDIRECTED, (None, None))
        return service is self._service and request.url.host not in (host, self._service.name.lower())


class _Call:
    """Translates one call between httpx and httpcore."""

    def __init__(self, service: Service, request: httpx.Request, silos: Silos) -> None:
        self._service = service
        self._request = request
        self._silos = silos
        self._silo: Silo | None = None

        # The pools have no limit, so only a blocked event loop could make a wait for a connection time out.
        timeouts: dict[str, Any] = {**request.extensions.get("timeout", {}), "pool": None}
        timeouts["connect"] = min(timeouts.get("connect") or CONNECT_S, CONNECT_S)
        self.sent = httpcore.Request(
            request.method,
            httpcore.URL(scheme=request.url.raw_scheme, host=service.name.encode(), target=request.url.raw_path),
            headers=request.headers.raw,
            content=request.stream,
            extensions={**request.extensions, "timeout": timeouts, "sni_hostname": None},
        )

        named = {name.lower(): value for name, value in self.sent.headers}
        self.attempts = Attempts(
            service,
            functools.partial(NotRun, request=request),
            method=request.method,
            actor=named.get(b"qvt-actor", b""),
            has_key=bool(named.get(b"idempotency-key")),
            is_streamed=not isinstance(request.stream, httpx.ByteStream),
            timeout_s=timeouts.get("read"),
        )

    @contextlib.contextmanager
    def attempt(self, address: str) -> Iterator[Any]:
        """Yields the silo's pool. If the connection fails, it notes that, and raises nothing."""
        self._silo = self._silos.take(address)
        try:
            yield self._silo.client
        except _BROKEN as error:
            self.attempts.note(_outcome_of(error), _translate(error))
        except _INVALID as error:
            raise _translate(error)
        finally:
            if self._silo is not None:
                self._silos.release(self._silo)

    def response_from(self, response: Any) -> httpx.Response:
        request = self._request
        if 300 <= response.status < 400:
            request.extensions = {**request.extensions, _REDIRECTED: (self._service, request.url.host)}

        assert self._silo is not None
        body = _Body(response.stream, self.attempts, functools.partial(self._silos.release, self._silo))
        self._silo = None  # the body releases it
        return httpx.Response(response.status, headers=response.headers, stream=body, extensions=response.extensions)


class _Body(httpx.SyncByteStream, httpx.AsyncByteStream):
    """Reports a body that is cut off. A transport cannot repeat that call, because the program may have read a part."""

    def __init__(self, stream: Any, attempts: Attempts, on_close: Callable[[], None]) -> None:
        self._stream = stream
        self._on_close = on_close
        self._attempts = attempts

    def __iter__(self) -> Iterator[bytes]:
        try:
            yield from self._stream
        except _BROKEN as error:
            self._attempts.report(_outcome_of(error))
            raise _translate(error)

    async def __aiter__(self) -> AsyncIterator[bytes]:
        try:
            async for part in self._stream:
                yield part
        except _BROKEN as error:
            await self._attempts.report_async(_outcome_of(error))
            raise _translate(error)

    def close(self) -> None:
        self._on_close()
        self._stream.close()

    async def aclose(self) -> None:
        self._on_close()
        await self._stream.aclose()


def _outcome_of(error: Exception) -> Outcome:
    if isinstance(error, httpcore.ConnectError | httpcore.ConnectTimeout):
        return b"unreached"
    return b"timeout" if isinstance(error, httpcore.TimeoutException) else b"lost"


def _translate(error: Exception) -> Exception:
    """httpx has an error of the same name for each error of httpcore."""
    translated: Exception = getattr(httpx, type(error).__name__, httpx.ReadError)(str(error))
    translated.__cause__ = error
    return translated


def _make_tls_context(verify: Any, cert: Any) -> ssl.SSLContext:
    """Loads the files itself, because httpx 0.28 ignores `cert` if `verify` is a path."""
    if isinstance(verify, bool | ssl.SSLContext):
        context = httpx.create_ssl_context(verify=verify)
    elif os.path.isdir(verify):
        context = ssl.create_default_context(capath=verify)
    else:
        context = ssl.create_default_context(cafile=verify)

    if isinstance(cert, tuple):
        context.load_cert_chain(*cert)
    elif cert is not None:
        context.load_cert_chain(cert)
    return context
