"""What an adapter keeps for each silo: a pool of connections, or a stock gRPC channel."""

import threading
import time
from collections.abc import Callable, Hashable
from typing import Any

_UNUSED_S = 10.0  # after this time without a call, a silo's client is closed


class Silo:
    def __init__(self, key: Hashable, client: Any) -> None:
        self.key = key
        self.client = client
        self.open_calls = 0
        self.made_at = self.used_at = time.monotonic()


class Silos:
    """Makes a client for each key, which is or contains a silo's address.

    Each `take` needs a `release`, so that no client is closed while it carries a call.
    """

    def __init__(self, make_client: Callable[[Any], Any]) -> None:
        self._make_client = make_client
        self._lock = threading.RLock()  # the garbage collector can end a call while this thread holds the lock
        self._current: dict[Hashable, Silo] = {}
        self._all: set[Silo] = set()
        self._swept_at = 0.0

    def take(self, key: Hashable) -> Silo:
        with self._lock:
            silo = self._current.get(key)
            if silo is None:
                silo = self._current[key] = Silo(key, self._make_client(key))
                self._all.add(silo)

            silo.open_calls += 1
            return silo

    def release(self, silo: Silo) -> None:
        with self._lock:
            silo.open_calls -= 1
            silo.used_at = time.monotonic()

    def renew(self, old: Silo) -> Silo:
        """Exchanges a taken silo for one with a new client. The old client is closed later, like any unused one."""
        with self._lock:
            self._retire(old)
            new = self.take(old.key)
            self.release(old)
            return new

    def remove_unused(self) -> list[Any]:
        """Returns the clients that the caller must close."""
        now = time.monotonic()
        if now - self._swept_at < 1:
            return []

        self._swept_at = now
        return self._remove(lambda silo: silo.open_calls == 0 and now - silo.used_at > _UNUSED_S)

    def remove_all(self) -> list[Any]:
        return self._remove(lambda silo: True)

    def _remove(self, is_chosen: Callable[[Silo], bool]) -> list[Any]:
        with self._lock:
            chosen = list(filter(is_chosen, self._all))
            for silo in chosen:
                self._retire(silo)
                self._all.remove(silo)
        return [silo.client for silo in chosen]

    def _retire(self, silo: Silo) -> None:
        if self._current.get(silo.key) is silo:
            del self._current[silo.key]
