"""What a gRPC call needs for its attempts, with threads or with grpc.aio."""

import math
import time
from typing import Any, NamedTuple

import grpc

from .._attempts import CONNECT_S, Attempts
from .._service import Service
from ._not_run import NotRun
from ._silos import Silo

# UNAVAILABLE is an answer if the silo's program has sent it, and a loss if the connection has broken.
# Only the state of the channel tells them apart, and it can change this much later than the call ends.
STATE_LAG_S = 0.02

_DEADLINE_MARGIN_S = 0.02  # gRPC rounds deadlines, and has a clock of its own


class Method(NamedTuple):
    """What a stub has passed to `unary_unary` or to one of its three siblings, whose name is `kind`."""

    kind: str
    path: str
    serializer: Any
    deserializer: Any

    def on(self, silo: Silo) -> Any:
        """Returns the stock callable."""
        return getattr(silo.channel, self.kind)(self.path, self.serializer, self.deserializer)


class Call:
    def __init__(
        self, service: Service, method: Method, request: Any, timeout_s: float | None, metadata: Any, **options: Any
    ) -> None:
        self.method = method
        self._request = request
        self._options = options
        self._deadline = math.inf if timeout_s is None else time.monotonic() + timeout_s
        self._metadata = tuple(map(_to_sendable, metadata or ()))

        named = dict(self._metadata)
        actor = named.get("qvt-actor") or named.get("qvt-actor-bin") or b""
        self.attempts = Attempts(
            service,
            NotRun,
            method="POST",
            actor=actor.encode() if isinstance(actor, str) else actor,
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
        start = getattr(self.method.on(silo), how)
        return start(self._request, timeout=self.time_remaining(), metadata=self._metadata, **self._options)

    def note_unreached(self, silo: Silo) -> None:
        self.attempts.note(b"unreached", ConnectionError(f"no connection to {silo.address}"))

    def has_timed_out(self, code: grpc.StatusCode) -> bool:
        """Before the deadline, DEADLINE_EXCEEDED is an answer of the silo's program."""
        return code is grpc.StatusCode.DEADLINE_EXCEEDED and self._deadline - time.monotonic() < _DEADLINE_MARGIN_S


def _to_sendable(entry: tuple[str, str | bytes]) -> tuple[str, str | bytes]:
    """gRPC sends other characters than ASCII only under a key that ends in -bin."""
    key, value = entry
    if key == "qvt-actor" and not value.isascii():
        return "qvt-actor-bin", value.encode() if isinstance(value, str) else value
    return key, value
