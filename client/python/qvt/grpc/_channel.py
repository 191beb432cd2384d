"""The channel that generated stubs use. It picks a silo for each call."""

import asyncio
import functools
from collections.abc import Callable, Sequence
from typing import Any, Self

import grpc

from .._local import PerLoop, PerProcess
from .._service import Service
from .._silos import Silos
from . import _blocking
from ._aio import AioCall
from ._call import Call, Method, Stock


def channel(
    service: Service,
    credentials: grpc.ChannelCredentials | None = None,
    options: Sequence[tuple[str, Any]] = (),
    *,
    aio: bool | None = None,
) -> "Channel":
    """Returns a channel for generated stubs. It keeps a stock channel with these `options` for each silo.

    With `credentials`, it uses TLS, and checks certificates for the service's name.
    A call is one of grpc.aio if an event loop is running in its thread. `aio` makes that choice for all calls.
    """
    return Channel(service, credentials, options, aio)


def _open_stock_channel(library: Any, credentials: Any, options: list[tuple[str, Any]], address: str) -> Stock:
    if credentials is None:
        return Stock(library.insecure_channel(f"dns:///{address}", options))
    return Stock(library.secure_channel(f"dns:///{address}", credentials, options))


def _is_loop_running() -> bool:
    return asyncio._get_running_loop() is not None


class Channel(grpc.Channel):
    """Works both as a grpc.Channel and as a grpc.aio.Channel. Make it with `channel`."""

    def __init__(
        self, service: Service, credentials: Any, options: Sequence[tuple[str, Any]], aio: bool | None
    ) -> None:
        own = {
            "grpc.default_authority": service.name,
            "grpc.ssl_target_name_override": service.name,
            "grpc.enable_http_proxy": 0,
            "grpc.enable_retries": 0,
            "grpc.use_local_subchannel_pool": 1,  # otherwise a new channel inherits the pauses of a failed one
        }
        merged = list((dict(options) | own).items())

        self._service = service
        self._aio = aio
        self._is_closed = False
        self._silos = PerProcess(lambda: Silos(functools.partial(_open_stock_channel, grpc, credentials, merged)))
        self._aio_silos = PerLoop(lambda: Silos(functools.partial(_open_stock_channel, grpc.aio, credentials, merged)))

    def _check_open(self) -> None:
        if self._is_closed:
            raise ValueError("Cannot invoke RPC on closed channel!")

    def _uses_aio(self) -> bool:
        return _is_loop_running() if self._aio is None else self._aio

    def _method(
        self,
        kind: str,
        method: str,
        request_serializer: Any = None,
        response_deserializer: Any = None,
        _registered_method: bool = False,  # a hint that newer stubs pass
    ) -> "_Callable":
        return _Callable(self, Method(kind, method, request_serializer, response_deserializer))

    unary_unary = functools.partialmethod(_method, "unary_unary")
    unary_stream = functools.partialmethod(_method, "unary_stream")
    stream_unary = functools.partialmethod(_method, "stream_unary")
    stream_stream = functools.partialmethod(_method, "stream_stream")

    # The channel always counts as ready, because each call waits for a silo by itself.

    def subscribe(self, callback: Callable[[Any], object], try_to_connect: bool = False) -> None:
        callback(grpc.ChannelConnectivity.READY)

    def unsubscribe(self, callback: Callable[[Any], object]) -> None:
        pass

    def get_state(self, try_to_connect: bool = False) -> Any:
        return grpc.ChannelConnectivity.SHUTDOWN if self._is_closed else grpc.ChannelConnectivity.READY

    async def channel_ready(self) -> None:
        pass

    def close(self, grace: float | None = None) -> Any:
        """Cancels the open calls. In an event loop, it returns an awaitable, and gives them `grace` seconds."""
        self._is_closed = True
        for stock in self._silos.get().remove_all():
            stock.channel.close()

        if not _is_loop_running():
            return None
        return asyncio.gather(*(stock.channel.close(grace) for stock in self._aio_silos.get().remove_all()))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()


class _Callable:
    """One method of a stub. It ignores `wait_for_ready`, because qvtctl decides how long a call waits for a silo."""

    def __init__(self, owner: Channel, method: Method) -> None:
        self._owner = owner
        self._method = method

    def __call__(self, *arguments: Any, **options: Any) -> Any:
        call = self._make_call(*arguments, **options)
        if self._owner._uses_aio():
            return AioCall(call, self._owner._aio_silos.get())
        if self._method.kind.endswith("_stream"):
            return _blocking.start_stream(call, self._owner._silos.get(), "__call__")
        return _blocking.call_and_wait(call, self._owner._silos.get(), "__call__")

    def with_call(self, *arguments: Any, **options: Any) -> Any:
        return _blocking.call_and_wait(self._make_call(*arguments, **options), self._owner._silos.get(), "with_call")

    def future(self, *arguments: Any, **options: Any) -> Any:
        call = self._make_call(*arguments, **options)
        if self._method.kind == "unary_unary":
            return _blocking.Future(call, self._owner._silos.get())
        return _blocking.start_stream(call, self._owner._silos.get(), "future")

    def _make_call(
        self,
        request: Any = None,
        timeout: float | None = None,
        metadata: Any = None,
        credentials: Any = None,
        wait_for_ready: bool | None = None,
        compression: Any = None,
        request_iterator: Any = None,
    ) -> Call:
        self._owner._check_open()
        sent = request if request_iterator is None else request_iterator
        options = {"credentials": credentials, "compression": compression}
        return Call(self._owner, self._method, sent, timeout, metadata, **options)
