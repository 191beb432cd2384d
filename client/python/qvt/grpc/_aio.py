"""Calls with grpc.aio. A task makes the attempts, and the program holds an object that looks like a stock call.

UNAVAILABLE does not say whether a call has begun. So an attempt is sent only on a channel that is ready.
"""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable, Generator
from typing import Any, Self

import grpc

from .._attempts import Outcome
from .._silos import Silo, Silos
from .._timeouts import within
from ._call import STATE_LAG_S, Call, is_due_for_renewal
from ._not_run import NotRun

_READY = grpc.ChannelConnectivity.READY
_FAILED = grpc.ChannelConnectivity.TRANSIENT_FAILURE

_running: set[asyncio.Task[None]] = set()  # an event loop keeps only weak references to its tasks


async def _make_attempts(call: Call, silos: Silos, chosen: asyncio.Future[Any]) -> None:
    """Gives `chosen` the stock call for the program: a stream at once, and a unary call after its last attempt."""
    sent = None
    try:
        while True:
            silo = await _take_ready_silo(call, silos)
            try:
                sent = call.send(silo)
                if call.method.kind != "unary_unary":
                    chosen.set_result(sent)
                outcome = await _outcome_of(sent, call, silo)
            finally:
                silos.release(silo)

            if outcome is None:
                return
            if chosen.done():
                return await call.attempts.report_async(outcome)
            call.attempts.note(outcome, await _error_of(sent))
    except asyncio.CancelledError:
        if sent is not None:
            sent.cancel()
        raise
    except Exception as error:
        if sent is None and not chosen.done():
            chosen.set_exception(error)
    finally:
        if sent is not None and not chosen.done():
            chosen.set_result(sent)


async def _take_ready_silo(call: Call, silos: Silos) -> Silo:
    for unused in silos.remove_unused():
        await unused.channel.close()

    while True:
        address = await call.attempts.next_address_async()
        call.check_open()
        silo = silos.take(address)
        try:
            state = silo.client.channel.get_state(True)
            if state is _FAILED and is_due_for_renewal(silo):
                silo = silos.renew(silo)
            if state is _READY or await _becomes_ready(silo.client.channel, call.connect_s()):
                return silo
        except BaseException:
            silos.release(silo)
            raise

        silos.release(silo)
        call.note_unreached(silo)


async def _becomes_ready(channel: Any, within_s: float) -> bool:
    async def settle() -> None:
        while (state := channel.get_state(True)) not in (_READY, _FAILED):
            await channel.wait_for_state_change(state)

    with contextlib.suppress(TimeoutError):
        await within(within_s, settle(), TimeoutError)
    return channel.get_state() is _READY


async def _outcome_of(sent: Any, call: Call, silo: Silo) -> Outcome | None:
    """Waits for the end of the attempt. Returns None if the silo has answered, or if the program has cancelled it."""
    code = await sent.code()
    if call.has_timed_out(code):
        return b"timeout"

    if code is grpc.StatusCode.UNAVAILABLE:
        with contextlib.suppress(TimeoutError):
            await within(STATE_LAG_S, silo.client.channel.wait_for_state_change(_READY), TimeoutError)
            return b"lost"
    return None


async def _error_of(sent: Any) -> Any:
    try:
        await sent
    except grpc.RpcError as error:
        return error
    return None


@grpc.aio.Call.register
class AioCall:
    """Has the methods of all four kinds of calls, and passes them on to the stock call."""

    def __init__(self, call: Call, silos: Silos) -> None:
        loop = asyncio.get_running_loop()
        self._call = call
        self._is_cancelled = False
        self._chosen = chosen = loop.create_future()
        self._task = loop.create_task(_make_attempts(call, silos, chosen))

        def on_done(task: asyncio.Task[None]) -> None:
            _running.discard(task)
            chosen.cancel()  # has an effect only if the task was cancelled before it sent anything

        _running.add(self._task)
        self._task.add_done_callback(on_done)

    def __del__(self) -> None:
        """gRPC cancels a stream that the program drops."""
        if self._call.method.kind.endswith("_stream") and not self._task.get_loop().is_closed() and not self.done():
            self._task.get_loop().call_soon_threadsafe(self._task.cancel)

    async def _stock(self) -> Any:
        if not self._chosen.done():
            await asyncio.shield(self._chosen)
        return self._chosen.result()

    async def _stock_or_cancel(self) -> Any:
        """As in gRPC, a call is cancelled together with a task that waits for its messages."""
        try:
            return await self._stock()
        except asyncio.CancelledError:
            self.cancel()
            raise

    async def _response(self) -> Any:
        return await (await self._stock_or_cancel())

    def __await__(self) -> Generator[Any, None, Any]:
        return self._response().__await__()

    async def __aiter__(self) -> AsyncIterator[Any]:
        async for message in await self._stock_or_cancel():
            yield message

    async def read(self) -> Any:
        return await (await self._stock_or_cancel()).read()

    async def write(self, request: Any) -> None:
        await (await self._stock_or_cancel()).write(request)

    async def done_writing(self) -> None:
        await (await self._stock_or_cancel()).done_writing()

    async def wait_for_connection(self) -> None:
        await (await self._stock()).wait_for_connection()

    async def _status(self, name: str, if_cancelled: Any) -> Any:
        """Also a call that was never sent has a status."""
        await asyncio.wait([self._chosen])
        if self._chosen.cancelled():
            return if_cancelled
        if isinstance(error := self._chosen.exception(), NotRun):
            return getattr(error, name)()
        return await getattr(self._chosen.result(), name)()

    async def initial_metadata(self) -> Any:
        return await self._status("initial_metadata", grpc.aio.Metadata())

    async def trailing_metadata(self) -> Any:
        return await self._status("trailing_metadata", grpc.aio.Metadata())

    async def code(self) -> Any:
        return await self._status("code", grpc.StatusCode.CANCELLED)

    async def details(self) -> Any:
        return await self._status("details", "Locally cancelled by application!")

    def _sent(self) -> Any:
        chosen = self._chosen
        return chosen.result() if chosen.done() and not chosen.cancelled() and not chosen.exception() else None

    def cancel(self) -> bool:
        if self.done():
            return False

        self._is_cancelled = True
        if sent := self._sent():
            return bool(sent.cancel())
        return self._task.cancel()

    def cancelled(self) -> bool:
        sent = self._sent()
        return self._is_cancelled or (sent is not None and bool(sent.cancelled()))

    def done(self) -> bool:
        sent = self._sent()
        return self._is_cancelled or (self._chosen.done() if sent is None else bool(sent.done()))

    def add_done_callback(self, callback: Callable[[Self], object]) -> None:
        self._task.add_done_callback(lambda _: callback(self))

    def time_remaining(self) -> float | None:
        return self._call.time_remaining()
