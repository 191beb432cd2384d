"""A timeout for asyncio that does not blame a silo for a blocked event loop."""

import asyncio
from collections.abc import Awaitable
from typing import TypeVar

Result = TypeVar("Result")

# When the time is up, the event loop gets these turns to deliver what has arrived while it was blocked.
_GRACE_TURNS = 16
_GRACE_TURN_S = 0.001


async def within(timeout_s: float | None, step: Awaitable[Result], timeout_error: type[Exception]) -> Result:
    if timeout_s is None:
        return await step

    loop = asyncio.get_running_loop()
    timer: asyncio.TimerHandle

    def on_timer(turns_left: int) -> None:
        nonlocal timer
        if turns_left > 0:
            timer = loop.call_later(_GRACE_TURN_S, on_timer, turns_left - 1)
        else:
            limit.reschedule(loop.time())

    timer = loop.call_later(timeout_s, on_timer, _GRACE_TURNS)
    try:
        async with asyncio.timeout(None) as limit:
            return await step
    except TimeoutError:
        raise timeout_error("timed out") from None
    finally:
        timer.cancel()
