"""The error of a gRPC call that was never sent."""

from collections.abc import Callable
from types import TracebackType
from typing import NoReturn, Self

import grpc

from .. import _errors


class NotRun(_errors.NotRun, grpc.aio.AioRpcError, grpc.Call, grpc.Future):
    """No silo has begun the call. Its code is UNAVAILABLE.

    Like gRPC's own errors, it is also a finished call, future and stream. Interceptors rely on that.
    """

    def __init__(self, details: str) -> None:
        no_metadata = grpc.aio.Metadata()
        grpc.aio.AioRpcError.__init__(self, grpc.StatusCode.UNAVAILABLE, no_metadata, no_metadata, details)
        self.args = (details,)

    def __str__(self) -> str:
        return str(self.details())

    def __reduce__(self) -> tuple[type[Self], tuple[str]]:
        return type(self), (str(self),)

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> NoReturn:
        raise self

    def result(self, timeout: float | None = None) -> NoReturn:
        raise self

    def exception(self, timeout: float | None = None) -> Self:
        return self

    def traceback(self, timeout: float | None = None) -> TracebackType | None:
        return self.__traceback__

    def add_done_callback(self, fn: Callable[[Self], object]) -> None:
        fn(self)

    def add_callback(self, callback: Callable[[], object]) -> bool:
        return False

    def time_remaining(self) -> None:
        return None

    def done(self) -> bool:
        return True

    def cancel(self) -> bool:
        return False

    cancelled = running = is_active = cancel
