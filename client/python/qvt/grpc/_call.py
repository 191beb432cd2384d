"""What a gRPC call needs for its attempts, with threads or with grpc.aio."""

import math
import time
from typing import TYPE_CHECKING, Any, NamedTuple

import grpc

from .._attempts import CONNECT_S, Attempts, encode_actor
from .._silos import Silo
from ._not_run import NotRun

if TYPE_CHECKING:
    from ._channel import Channel

# UNAVAILABLE is an answer if the silo's program has sent it, and a loss if the connection has broken.
# Only the state of the channel tells them apart, and it can change this much later than the call ends.
STATE_LAG_S = 0.02

_RECONNECT_S = 0.5
_DEADLINE_MARGIN_S = 0.02  # gRPC rounds deadlines, and has a clock of its own


class Method(NamedTuple):
    """What a stub has passed to `unary_unary` or to one of its three siblings, whose name is `kind`."""

    kind: str
    path: str
    serializer: Any
    deserializer: Any


class Stock:
    """The stock channel of one silo, with the callables that it has made."""

    def __init__(self, channel: Any) -> None:
        self.channel = channel
        self.stayed_ready_at = -math.inf  # when the silo's program was last seen to send UNAVAILABLE itself
        self._callables: dict[str, tuple[Method, Any]] = {}

    def find_callable(self, method: Method) -> Any:
        known = self._callables.get(method.path)
        if known is None or known[0] != method:
            made = getattr(self.channel, method.kind)(method.path, method.serializer, method.deserializer)
            known = self._callables[method.path] = method, made
        return known[1]


def is_due_for_renewal(failed: Silo) -> bool:
    """gRPC waits ever longer before it reconnects, so a failed channel is replaced."""
    return time.monotonic() - failed.made_at > _RECONNECT_S


class Call:
    def __init__(
        self, owner: "Channel", method: Method, request: Any, timeout_s: float | None, metadata: Any, **options: Any
    ) -> None:
        self.method = method
        self.check_open = owner._check_open
        self._request = request
        self._options = options
        self._deadline = math.inf if timeout_s is None else time.monotonic() + timeout_s
        self._metadata = tuple(map(_to_sendable, metadata or ()))

        named = dict(self._metadata)
        actor = named.get("qvt-actor") or named.get("qvt-actor-bin") or b""
        self.attempts = Attempts(
            owner._service,
            NotRun,
            method="POST",
            actor=encode_actor(actor),
            has_key=bool(named.get("idempotency-key")),
            is_streamed=method.kind != "unary_unary",
            timeout_s=timeout_s,
            deadline=self._deadline,
        )

    def time_remaining(self) -> float | None:
        return None if self._deadline == math.inf else max(self._deadline - time.monotonic(), 0)

    def connect_s(self) -> float:
        return min(self._deadline - time.monotonic(), CONNECT_S)

    def send(self, silo: Silo, how: str = "__call__") -> Any:
        """`how` names a method of the stock callable, such as `future`."""
        start = getattr(silo.client.find_callable(self.method), how)
        return start(self._request, timeout=self.time_remaining(), metadata=self._metadata, **self._options)

    def note_unreached(self, silo: Silo) -> None:
        self.attempts.note(b"unreached", ConnectionError(f"no connection to {silo.key}"))

    def has_timed_out(self, code: grpc.StatusCode) -> bool:
        """Before the deadline, DEADLINE_EXCEEDED is an answer of the silo's program."""
        return code is grpc.StatusCode.DEADLINE_EXCEEDED and self._deadline - time.monotonic() < _DEADLINE_MARGIN_S


def _to_sendable(entry: tuple[str, str | bytes]) -> tuple[str, str | bytes]:
    """gRPC sends other characters than ASCII only under a key that ends in -bin."""
    key, value = entry
    if key == "qvt-actor" and not value.isascii():
        return "qvt-actor-bin", encode_actor(value)
    return key, value
