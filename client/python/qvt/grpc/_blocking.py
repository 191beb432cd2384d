"""Calls from threads: blocking calls, futures and streams.

UNAVAILABLE does not say whether a call has begun. So an attempt is sent only on a channel that is ready.
"""

import concurrent.futures
import math
import time
from collections.abc import Callable
from typing import Any, Self

import grpc

from .._attempts import Outcome
from .._errors import SetupError
from .._silos import Silo, Silos
from ._call import STATE_LAG_S, Call, is_due_for_renewal
from ._not_run import NotRun

_READY = grpc.ChannelConnectivity.READY.value[0]
_FAILED = grpc.ChannelConnectivity.TRANSIENT_FAILURE.value[0]
_TRUST_S = 10 * STATE_LAG_S

# gRPC 1.51 notices that a silo has closed the connection only while a thread waits on the channel, and 1.71 needs no
# such help. The wait takes up to 1 ms, so a call does it only after this pause.
_VERSION = tuple(int(part) for part in grpc.__version__.split(".")[:2])
_STALE_S = 0.01 if _VERSION < (1, 71) else math.inf


def call_and_wait(call: Call, silos: Silos, how: str) -> Any:
    while True:
        silo = _take_ready_silo(call, silos)
        try:
            return call.send(silo, how)
        except grpc.RpcError as error:
            outcome = _outcome_of(error, call, silo)
            if outcome is None:
                raise
            call.attempts.note(outcome, error)
        finally:
            silos.release(silo)


def start_stream(call: Call, silos: Silos, how: str) -> Any:
    """Starts a call with a stream in either direction. Such a call is sent only once."""

    def on_done(sent: Any, outcome: Outcome | None) -> None:
        if outcome is not None:
            call.attempts.report(outcome)

    try:
        sent = _start_attempt(call, silos, how, on_done)
    except NotRun as error:
        return error
    return sent if how == "future" else _Stream(sent)


def _start_attempt(call: Call, silos: Silos, how: str, on_done: Callable[[Any, Outcome | None], None]) -> Any:
    """Returns the stock call. gRPC's own thread calls `on_done`."""
    silo = _take_ready_silo(call, silos)
    try:
        sent = call.send(silo, how)
    except BaseException:
        silos.release(silo)
        raise

    def release_and_judge(_: object) -> None:
        outcome = _outcome_of(sent, call, silo)
        silos.release(silo)
        on_done(sent, outcome)

    sent.add_done_callback(release_and_judge)
    return sent


def _take_ready_silo(call: Call, silos: Silos) -> Silo:
    for unused in silos.remove_unused():
        unused.channel.close()

    while True:
        address = call.attempts.next_address()
        call.check_open()
        silo = silos.take(address)
        try:
            if time.monotonic() - silo.used_at > _STALE_S:
                _leaves_state(silo, _READY, 0)
            state = _state_of(silo)
            if state == _FAILED and is_due_for_renewal(silo):
                silo = silos.renew(silo)
            if state == _READY or _becomes_ready(silo, call.connect_s()):
                return silo
        except BaseException:
            silos.release(silo)
            raise

        silos.release(silo)
        call.note_unreached(silo)


def _state_of(silo: Silo) -> Any:
    """Also makes an idle channel connect. The public `subscribe` would start a thread for each channel."""
    return silo.client.channel._channel.check_connectivity_state(True)


def _leaves_state(silo: Silo, state: Any, within_s: float) -> bool:
    return bool(silo.client.channel._channel.watch_connectivity_state(state, time.time() + within_s).success)


def _becomes_ready(silo: Silo, within_s: float) -> bool:
    deadline = time.monotonic() + within_s
    while (state := _state_of(silo)) not in (_READY, _FAILED) and time.monotonic() < deadline:
        _leaves_state(silo, state, deadline - time.monotonic())
    return bool(state == _READY)


def _has_lost_connection(silo: Silo) -> bool:
    """One thread of gRPC ends all futures of a channel, so it waits for a change of state only once in a while.

    If a loss is taken for an answer, the program gets the same error, and the call is not repeated.
    """
    if time.monotonic() - silo.client.stayed_ready_at < _TRUST_S:
        return bool(_state_of(silo) != _READY)
    if _leaves_state(silo, _READY, STATE_LAG_S):
        return True

    silo.client.stayed_ready_at = time.monotonic()
    return False


def _outcome_of(ended: Any, call: Call, silo: Silo) -> Outcome | None:
    """Returns None if the silo has answered, or if the program has cancelled the call."""
    if call.has_timed_out(ended.code()):
        return b"timeout"
    if ended.code() is grpc.StatusCode.UNAVAILABLE and _has_lost_connection(silo):
        return b"lost"
    return None


@grpc.Call.register
@grpc.Future.register
class _Stream:
    """A stock stream that is cancelled when the program drops it. Our callback keeps gRPC from doing that itself."""

    def __init__(self, sent: Any) -> None:
        self._sent = sent

    def __getattr__(self, name: str) -> Any:
        return getattr(self._sent, name)

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Any:
        return next(self._sent)

    def add_done_callback(self, fn: Callable[[Self], object]) -> None:
        self._sent.add_done_callback(lambda _: fn(self))

    def __del__(self) -> None:
        self._sent.cancel()


class Future(grpc.Future, grpc.Call):
    """A unary call in the background. If an attempt is lost, gRPC's thread starts the next one."""

    def __init__(self, call: Call, silos: Silos) -> None:
        self._call = call
        self._silos = silos
        self._attempts: list[Any] = []
        self._is_cancelled = False
        self._last: concurrent.futures.Future[Any] = concurrent.futures.Future()  # the attempt that ends the call

        try:
            self._start()
        except NotRun as error:
            self._last.set_result(error)

    def _start(self) -> None:
        self._attempts.append(_start_attempt(self._call, self._silos, "future", self._on_attempt_done))
        if self._is_cancelled:
            self.cancel()

    def _on_attempt_done(self, sent: Any, outcome: Outcome | None) -> None:
        if outcome is None or self._is_cancelled:
            self._last.set_result(sent)
            return

        self._call.attempts.note(outcome, sent)
        try:
            self._start()
        except (grpc.RpcError, SetupError, ValueError):  # gRPC raises ValueError if the channel is closed
            self._last.set_result(sent)

    def _wait(self, timeout_s: float | None = None) -> Any:
        try:
            return self._last.result(timeout_s)
        except TimeoutError:
            raise grpc.FutureTimeoutError() from None

    def cancel(self) -> bool:
        if self._last.done():
            return False

        self._is_cancelled = True
        for sent in self._attempts:
            sent.cancel()
        return True

    def cancelled(self) -> bool:
        return self._is_cancelled

    def done(self) -> bool:
        return self._is_cancelled or self._last.done()

    def running(self) -> bool:
        return not self.done()

    is_active = running

    def result(self, timeout: float | None = None) -> Any:
        return self._wait_unless_cancelled(timeout).result()

    def exception(self, timeout: float | None = None) -> Any:
        return self._wait_unless_cancelled(timeout).exception()

    def traceback(self, timeout: float | None = None) -> Any:
        return self._wait_unless_cancelled(timeout).traceback()

    def _wait_unless_cancelled(self, timeout_s: float | None) -> Any:
        if self._is_cancelled:
            raise grpc.FutureCancelledError()
        return self._wait(timeout_s)

    def add_done_callback(self, fn: Callable[[Self], object]) -> None:
        self._last.add_done_callback(lambda _: fn(self))

    def add_callback(self, callback: Callable[[], object]) -> bool:
        if self._last.done():
            return False
        self._last.add_done_callback(lambda _: callback())
        return True

    def time_remaining(self) -> float | None:
        return self._call.time_remaining()

    def initial_metadata(self) -> Any:
        return self._wait().initial_metadata()

    def trailing_metadata(self) -> Any:
        return self._wait().trailing_metadata()

    def code(self) -> Any:
        return self._wait().code()

    def details(self) -> Any:
        return self._wait().details()
