"""Objects that must not be shared between processes, or between event loops."""

import asyncio
import contextlib
import os
from collections.abc import Callable
from typing import Generic, TypeVar

Value = TypeVar("Value")


class PerProcess(Generic[Value]):
    """Makes one object for each process, at its first use.

    It compares pids, because uWSGI forks without Python's hooks. A fork keeps its parent's object and never touches it,
    because even a destructor could wait for a lock or for a thread that the fork does not have.
    """

    def __init__(self, make: Callable[[], Value]) -> None:
        self._make = make
        self._of_pid: dict[int, Value] = {}

    def get(self) -> Value:
        pid = os.getpid()
        if pid not in self._of_pid:
            self._of_pid.setdefault(pid, self._make())
        return self._of_pid[pid]


class PerLoop(Generic[Value]):
    """Makes one object for each event loop of each process, and drops the objects of closed loops."""

    def __init__(self, make: Callable[[], Value]) -> None:
        self._make = make
        self._of_loop: PerProcess[dict[asyncio.AbstractEventLoop, Value]] = PerProcess(dict)

    def get(self) -> Value:
        of_loop = self._of_loop.get()
        loop = asyncio.get_running_loop()

        if loop not in of_loop:
            for other in of_loop.copy():
                if other.is_closed():
                    with contextlib.suppress(KeyError):  # another thread was faster
                        del of_loop[other]
            of_loop[loop] = self._make()
        return of_loop[loop]
