"""The attempts of one call. qvtctl decides about each of them, and the adapters only say how each has ended."""

import asyncio
import contextlib
import math
import time
from collections.abc import Callable
from typing import Literal

from . import _qvtctl
from ._connection import LINE_MAX_BYTES, join_fields
from ._errors import NotRun, SetupError
from ._service import Service
from ._timeouts import within

CONNECT_S = 1.0
IDLE_S = 1.0  # gunicorn closes an idle connection after 2 s, and a call that it receives just then is lost
IDLE_CONNECTIONS_MAX = 64
REFUSED_STATUS = 421
_TIMEOUT_MAX_MS = 2**31 - 1
_REPORT_S = 0.1  # how long a call that has already failed waits for qvtctl

Outcome = Literal[b"unreached", b"refused", b"lost", b"timeout"]


def split_address(address: str) -> tuple[str, int]:
    host, _, port = address.rpartition(":")
    return host.strip("[]"), int(port)


def encode_actor(actor: str | bytes) -> bytes:
    """An actor's id is UTF-8, as in all other clients.

    WSGI and Starlette decode the headers of a served request as Latin-1. An id that the program passes on from there is
    UTF-8 already.
    """
    if isinstance(actor, bytes):
        return actor
    try:
        return actor.encode("latin-1").decode().encode()
    except UnicodeError:
        return actor.encode()


def _format_timeout(timeout_s: float | None) -> bytes:
    """Returns whole milliseconds, and at least 1, because qvtctl reads 0 as no timeout."""
    if timeout_s is None:
        return b""
    return b"%d" % min(max(timeout_s * 1000, 1), _TIMEOUT_MAX_MS)


class Attempts:
    """Call `next_address` before each attempt, and `note` after each attempt that was not answered."""

    def __init__(
        self,
        service: Service,
        not_run: Callable[[str], NotRun],
        *,
        method: str,
        actor: bytes,
        has_key: bool,
        is_streamed: bool,
        timeout_s: float | None,
        deadline: float = math.inf,
    ) -> None:
        """`deadline` is a time of the monotonic clock. No attempt begins after it."""
        self._service = service
        self._not_run = not_run
        self._request = join_fields(actor.strip(b" \t"), method.encode())
        self._has_key = has_key
        self._is_streamed = is_streamed
        self._deadline = deadline

        self._outcome = b"first"
        self._state = _format_timeout(timeout_s)
        self._unreached: Exception | None = None
        self._unanswered: Exception | None = None

    def note(self, outcome: Outcome, error: Exception | None = None) -> None:
        self._outcome = outcome
        if outcome == b"unreached":
            self._unreached = error
        elif outcome != b"refused":
            self._unanswered = error

    def next_address(self) -> str:
        """Returns HOST:PORT, or raises the error with which the call ends."""
        if self._service._fixed_address:
            return self._only_attempt(self._service._fixed_address)

        while True:
            try:
                answer = _qvtctl.ask(self._question(), self._patience_s())
            except (OSError, SetupError) as error:
                raise self._without_qvtctl(error)

            step = self._read(answer)
            if isinstance(step, str):
                return step
            time.sleep(step)

    async def next_address_async(self) -> str:
        if self._service._fixed_address:
            return self._only_attempt(self._service._fixed_address)

        while True:
            try:
                answer = await self._ask_async(self._patience_s())
            except (OSError, SetupError) as error:
                raise self._without_qvtctl(error)

            step = self._read(answer)
            if isinstance(step, str):
                return step
            await asyncio.sleep(step)

    def report(self, outcome: Outcome) -> None:
        """Reports a failure that comes when the program already has the response, so that no attempt can follow."""
        if self._note_last(outcome):
            with contextlib.suppress(OSError, SetupError):
                _qvtctl.ask(self._question(), _REPORT_S)

    async def report_async(self, outcome: Outcome) -> None:
        if self._note_last(outcome):
            with contextlib.suppress(OSError, SetupError):
                await self._ask_async(_REPORT_S)

    def _note_last(self, outcome: Outcome) -> bool:
        """Returns whether qvtctl must hear of it."""
        is_new = self._outcome == b"waited"
        self._outcome = outcome
        self._is_streamed = True
        return is_new and not self._service._fixed_address

    def _only_attempt(self, address: str) -> str:
        if self._outcome != b"first":
            raise self._failure(f"{address} from QVT_FIXED did not take the call")
        self._outcome = b"waited"
        return address

    def _patience_s(self) -> float:
        return min(max(self._deadline - time.monotonic(), _REPORT_S), _qvtctl.ANSWER_S)

    async def _ask_async(self, timeout_s: float) -> bytes:
        """`ask_async` gives up after ANSWER_S by itself."""
        limit_s = timeout_s if timeout_s < _qvtctl.ANSWER_S else None
        return await within(limit_s, _qvtctl.ask_async(self._question()), TimeoutError)

    def _question(self) -> bytes:
        is_spent = self._is_streamed and self._outcome != b"unreached"  # such an attempt has not read the stream
        traits = (b"k" if self._has_key else b"") + (b"s" if is_spent else b"")
        line = b"\t".join((b"next", self._service._fields, self._request, traits, self._outcome, self._state)) + b"\n"
        if len(line) > LINE_MAX_BYTES:
            raise SetupError("qvt-actor is too long")
        return line

    def _read(self, answer: bytes) -> str | float:
        """Returns an address, or a pause in seconds."""
        verb, _, rest = answer.partition(b"\t")
        if verb == b"stop":
            raise self._failure(rest.decode(errors="replace"))
        if verb == b"error":
            raise self._unanswered or SetupError(rest.decode(errors="replace"))
        if time.monotonic() >= self._deadline:
            raise self._failure("no silo took the call before its timeout")

        self._outcome = b"waited"
        self._state, _, value = rest.partition(b"\t")
        return value.decode() if verb == b"call" else int(value) / 1000

    def _without_qvtctl(self, error: OSError | SetupError) -> Exception:
        if isinstance(error, SetupError):
            return self._unanswered or error
        return self._failure(f"cannot ask qvtctl: {error}")

    def _failure(self, why: str) -> Exception:
        """After one unanswered attempt the call may have run, whatever became of the other attempts."""
        if self._unanswered is not None:
            return self._unanswered

        detail = "" if self._unreached is None else f" ({self._unreached})"
        error = self._not_run(f"{self._service.name}: {why}{detail}")
        error.__cause__ = self._unreached
        return error
