"""A timeout for asyncio that does not blame a silo for a blocked event loop."""

import asyncio
from collections.abc import Awaitable
from typing import Any, TypeVar

Result = TypeVar("Result")

# When the time is up, the event loop gets these turns to deliver what has arrived while it was blocked.
_GRACE_TURNS = 16
_GRACE_TURN_S = 0.001


async def within(timeout_s: float | None, step: Awaitable[Result], timeout_error: type[Exception]) -> Result:
    """Does without asyncio.timeout, which in Python 3.11.2 fails in a task that anyio has cancelled before."""
    task = asyncio.current_task()
    if timeout_s is None or task is None:
        return await step

    timer = _Timer(task, timeout_s)
    earlier_cancels = task.cancelling()
    try:
        return await step
    except asyncio.CancelledError:
        if timer.has_cancelled and task.uncancel() <= earlier_cancels:
            raise timeout_error("timed out") from None
        raise
    finally:
        timer.handle.cancel()


class _Timer:
    def __init__(self, task: asyncio.Task[Any], timeout_s: float) -> None:
        self._task = task
        self.has_cancelled = False
        self.handle = task.get_loop().call_later(timeout_s, self._on_time, _GRACE_TURNS)

    def _on_time(self, turns_left: int) -> None:
        if turns_left > 0:
            self.handle = self._task.get_loop().call_later(_GRACE_TURN_S, self._on_time, turns_left - 1)
        else:
            self.has_cancelled = self._task.cancel()
