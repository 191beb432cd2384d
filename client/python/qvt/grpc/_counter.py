"""Counts the calls of a gRPC server."""

import asyncio
import contextlib
import contextvars
import functools
import inspect
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from typing import Any, Self

import grpc

from .._connection import Access, find_wrapper
from .._counting import Request

_Code = grpc.StatusCode
_HEALTH = "/grpc.health."

# Some versions of grpc.aio give a code as a number.
_RESULTS = {key: b"grpc:%d" % code.value[0] for code in _Code for key in (code, code.value[0])}
_SUCCESS = _RESULTS[_Code.OK]

_KINDS = {
    (False, False): ("unary_unary", grpc.unary_unary_rpc_method_handler),
    (False, True): ("unary_stream", grpc.unary_stream_rpc_method_handler),
    (True, False): ("stream_unary", grpc.stream_unary_rpc_method_handler),
    (True, True): ("stream_stream", grpc.stream_stream_rpc_method_handler),
}

# Keeps an inner Counter from counting the call again.
_is_inside_counter = contextvars.ContextVar("is_inside_counter", default=False)


class Counter(grpc.ServerInterceptor, grpc.aio.ServerInterceptor):
    """Counts each call of a grpc.server or a grpc.aio.server for the guard, except health checks.

    Without a wrapper, it does nothing.
    """

    def __init__(self) -> None:
        self._wrapper = find_wrapper()

    def intercept_service(self, continuation: Callable[[Any], Any], handler_call_details: Any) -> Any:
        if self._wrapper is None or _is_inside_counter.get() or handler_call_details.method.startswith(_HEALTH):
            return continuation(handler_call_details)

        outside = _is_inside_counter.set(True)
        try:
            handler = continuation(handler_call_details)
        finally:
            _is_inside_counter.reset(outside)

        call = _ServedCall(self._wrapper, handler_call_details)
        return _wrap_later(call, handler) if isinstance(handler, Awaitable) else call.wrap(handler)


async def _wrap_later(call: "_ServedCall", lookup: Awaitable[Any]) -> Any:
    """grpc.aio runs the inner interceptors only now."""
    outside = _is_inside_counter.set(True)
    try:
        return call.wrap(await lookup)
    finally:
        _is_inside_counter.reset(outside)


class _ServedCall:
    """Replaces the handler of one call. grpc.aio needs the new function to be of the same sort as the old one."""

    def __init__(self, wrapper: Access, details: Any) -> None:
        self._wrapper = wrapper
        self._details = details
        self._request: Request | None = None

    def wrap(self, handler: Any) -> Any:
        if handler is None:
            self._begin().end(_RESULTS[_Code.UNIMPLEMENTED])
            return None

        kind, make_handler = _KINDS[bool(handler.request_streaming), bool(handler.response_streaming)]
        self._handler = handler
        self._behavior = getattr(handler, kind)
        self._is_stream = kind != "unary_unary"

        # Such a behavior goes on after it has returned, so its result is unknown.
        if getattr(self._behavior, "experimental_non_blocking", False):
            return handler

        behavior = self._choose_behavior()
        if hasattr(self._behavior, "experimental_thread_pool"):
            behavior = functools.update_wrapper(functools.partial(behavior), self._behavior)
        return make_handler(behavior, handler.request_deserializer, self._serialize)

    def _choose_behavior(self) -> Callable[[Any, Any], Any]:
        if inspect.iscoroutinefunction(self._behavior):
            return self._run_coroutine
        if inspect.isasyncgenfunction(self._behavior):
            return self._run_async_generator
        return self._run_generator if self._handler.response_streaming else self._run_function

    def _run_function(self, request: Any, context: Any) -> Any:
        with self._counting(context) as context:
            return self._behavior(request, context)

    def _run_generator(self, request: Any, context: Any) -> Iterator[Any]:
        with self._counting(context) as context:
            yield from self._behavior(request, context)

    async def _run_coroutine(self, request: Any, context: Any) -> Any:
        with self._counting(context):
            return await self._behavior(request, context)

    async def _run_async_generator(self, request: Any, context: Any) -> AsyncIterator[Any]:
        with self._counting(context):
            async with contextlib.aclosing(self._behavior(request, context)) as responses:
                async for response in responses:
                    yield response

    def _begin(self) -> Request:
        metadata = dict(self._details.invocation_metadata or ())
        actor = metadata.get("qvt-actor-bin") or metadata.get("qvt-actor", "").encode()
        user_agent, slot = metadata.get("user-agent", "").encode(), metadata.get("qvt-slot", "").encode()
        return Request(self._wrapper, actor, b"POST", self._details.method.encode(), user_agent, slot)

    def _counting(self, context: Any) -> Self:
        self._context = context if hasattr(context, "code") else _CodeKeeper(context)
        return self

    def __enter__(self) -> Any:
        """Returns the context for the behavior."""
        self._request = self._begin()
        if self._is_stream:
            self._request.omit_time()
            self._request.open()
        return self._context

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        if isinstance(error, (GeneratorExit, asyncio.CancelledError)) or _has_caller_left(self._context):
            self._end(_RESULTS[_Code.CANCELLED] if self._is_stream else b"left")
            return

        result = _RESULTS.get(self._context.code() or (_Code.OK if error is None else _Code.UNKNOWN), b"failed")
        if result != _SUCCESS or self._handler.response_streaming:
            self._end(result)

    def _end(self, result: bytes) -> None:
        if self._request is not None:
            self._request.end(result)
            self._request = None

    def _serialize(self, response: Any) -> Any:
        """A call with one response has succeeded only when that response is serialized."""
        serializer = self._handler.response_serializer
        data = None
        try:
            data = response if serializer is None else serializer(response)
            return data
        finally:
            if data is None:
                self._end(_RESULTS[_Code.INTERNAL])
            elif not self._handler.response_streaming:
                self._end(_SUCCESS)

    def __del__(self) -> None:
        """An outer interceptor can drop a good response before it is serialized."""
        self._end(b"left")


class _CodeKeeper:
    """grpc.aio gives a plain function a context that cannot tell the code of the call."""

    def __init__(self, context: Any) -> None:
        self._context = context
        self._code = None

    def __getattr__(self, name: str) -> Any:
        return getattr(self._context, name)

    def code(self) -> Any:
        return self._code

    def set_code(self, code: Any) -> None:
        self._code = code
        self._context.set_code(code)

    def abort(self, code: Any, *arguments: Any, **options: Any) -> None:
        self._code = code
        self._context.abort(code, *arguments, **options)


def _has_caller_left(context: Any) -> bool:
    """grpc.aio cancels the handler instead."""
    return hasattr(context, "is_active") and not context.is_active()
