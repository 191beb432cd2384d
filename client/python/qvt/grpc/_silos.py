"""The stock channels of the silos, one for each address."""

import threading
import time
from collections.abc import Callable
from typing import Any

from .._attempts import UNUSED_SILO_S

# gRPC waits ever longer before it reconnects. So a channel that has failed is replaced, unless it is newer than this.
_RECONNECT_S = 0.5


class Silo:
    def __init__(self, address: str, channel: Any) -> None:
        self.address = address
        self.channel = channel
        self.open_calls = 0
        self.made_at = self.used_at = time.monotonic()


class Silos:
    """Each `take` needs a `release`, so that no channel is closed while it carries a call."""

    def __init__(self, make_channel: Callable[[str], Any]) -> None:
        self._make_channel = make_channel
        self._lock = threading.RLock()  # the garbage collector can end a call while this thread holds the lock
        self._current: dict[str, Silo] = {}
        self._all: set[Silo] = set()
        self._swept_at = 0.0
        self._is_closed = False

    def take(self, address: str) -> Silo:
        with self._lock:
            if self._is_closed:
                raise ValueError("Cannot invoke RPC on closed channel!")

            silo = self._current.get(address)
            if silo is None:
                silo = self._current[address] = Silo(address, self._make_channel(address))
                self._all.add(silo)

            silo.open_calls += 1
            return silo

    def release(self, silo: Silo) -> None:
        with self._lock:
            silo.open_calls -= 1
            silo.used_at = time.monotonic()

    def renew(self, failed: Silo) -> Silo:
        """Exchanges a taken silo whose channel has failed for one that connects at once."""
        if time.monotonic() - failed.made_at < _RECONNECT_S:
            return failed

        with self._lock:
            self._retire(failed)
            self.release(failed)
            return self.take(failed.address)

    def remove_unused(self) -> list[Any]:
        """Returns the channels that the caller must close."""
        now = time.monotonic()
        if now - self._swept_at < 1:
            return []

        self._swept_at = now
        return self._remove(lambda silo: silo.open_calls == 0 and now - silo.used_at > UNUSED_SILO_S)

    def close(self) -> list[Any]:
        """Refuses further attempts. Returns the channels that the caller must close."""
        self._is_closed = True
        return self._remove(lambda silo: True)

    def _remove(self, is_chosen: Callable[[Silo], bool]) -> list[Any]:
        with self._lock:
            chosen = list(filter(is_chosen, self._all))
            for silo in chosen:
                self._retire(silo)
                self._all.remove(silo)
        return [silo.channel for silo in chosen]

    def _retire(self, silo: Silo) -> None:
        if self._current.get(silo.address) is silo:
            del self._current[silo.address]
