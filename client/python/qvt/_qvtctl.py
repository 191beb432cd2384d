"""Asks qvtctl, which is the program's wrapper or else its child.

A thread borrows a connection for one question. An event loop borrows one for as long as any of its questions is open.
If a connection breaks, the question is asked again over a new one, and a dead child is replaced first.
"""

import asyncio
import collections
import contextlib
import threading
import time

from ._child import Child
from ._connection import Access, Connection, find_wrapper
from ._errors import SetupError
from ._local import PerLoop, PerProcess

ANSWER_S = 5.0  # qvtctl answers at once, so this time passes only if it is stopped
_BLOCK_S = 0.001  # most answers come so soon that waiting for them is cheaper than a turn of the event loop
_IDLE_CONNECTIONS_MAX = 32
_RETRY_PAUSES_S = (0, 0.02, 0.1)  # a killed child needs a moment to close all of its sockets

# A fork inherits both, and so it shares the child with its parent.
_child: Child | None = None
_needs: set[bytes] = set()


class _Pool:
    """The connections of one process."""

    def __init__(self) -> None:
        self.idle: list[Connection] = []
        self._starting = threading.Semaphore()  # unlike a lock, it also works if gevent patches Python later

    def take(self) -> Connection:
        try:
            return self.idle.pop()
        except IndexError:
            return Connection(find_wrapper() or self._find_child())

    def give_back(self, connection: Connection) -> None:
        if len(self.idle) < _IDLE_CONNECTIONS_MAX:
            self.idle.append(connection)
        else:
            connection.close()

    def _find_child(self) -> Access:
        global _child

        if not self._starting.acquire(timeout=ANSWER_S):
            raise TimeoutError("it does not start")
        try:
            if _child is not None and not _child.is_alive():
                _child.end()
                _child = None
            if _child is None:
                _child = Child(ANSWER_S)
                _declare_again(_child.access)
            return _child.access
        finally:
            self._starting.release()


_pool = PerProcess(_Pool)


def declare(need: bytes) -> None:
    """Makes the program a caller. If qvtctl does not answer, the first call does that instead."""
    with contextlib.suppress(OSError):
        verb, _, why = ask(need).partition(b"\t")
        if verb == b"error":
            raise SetupError(why.decode(errors="replace"))

    _needs.add(need)


def _declare_again(access: Access) -> None:
    deadline = time.monotonic() + ANSWER_S
    with contextlib.closing(Connection(access)) as connection:
        for need in _needs.copy():
            _exchange(connection, need, deadline)


def ask(question: bytes, timeout_s: float = ANSWER_S) -> bytes:
    """Returns the answer without its newline. Raises OSError if qvtctl is dead or stopped."""
    pool = _pool.get()
    deadline = time.monotonic() + timeout_s

    for pause_s in _RETRY_PAUSES_S:
        try:
            return _ask_once(pool, question, deadline)
        except ConnectionError:
            pool.idle.clear()
            time.sleep(pause_s)
    return _ask_once(pool, question, deadline)


def _ask_once(pool: _Pool, question: bytes, deadline: float) -> bytes:
    connection = pool.take()
    answer = _exchange(connection, question, deadline)
    pool.give_back(connection)
    return answer


def _exchange(connection: Connection, question: bytes, deadline: float) -> bytes:
    try:
        connection.send(question)
        while True:
            wait_s = max(deadline - time.monotonic(), 0)
            if answers := connection.receive(wait_s):
                return answers[0]
            if wait_s == 0:
                raise TimeoutError("it does not answer")
    except BaseException:
        connection.close()
        raise


class _Pipeline:
    """The open questions of one event loop. A cancelled question keeps its place, because answers come in order."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._answers: collections.deque[asyncio.Future[bytes]] = collections.deque()
        self._connection: Connection | None = None

    async def ask(self, question: bytes) -> bytes:
        if self._connection is None:
            pool = _pool.get()
            connection = pool.take()
            connection.send(question)
            if lines := connection.receive(_BLOCK_S):
                pool.give_back(connection)
                return lines[0]
            self._watch(connection)
        else:
            with contextlib.suppress(OSError):  # the reader sees the broken connection too
                self._connection.send(question)

        answer: asyncio.Future[bytes] = self._loop.create_future()
        self._answers.append(answer)
        return await answer

    def _watch(self, connection: Connection) -> None:
        self._connection = connection
        self._loop.add_reader(connection.fileno(), self._on_readable, connection)
        self._heard_at = time.monotonic()
        self._timer = self._loop.call_later(ANSWER_S, self._on_timer, connection)

    def _stop_watching(self, connection: Connection) -> None:
        self._loop.remove_reader(connection.fileno())
        self._timer.cancel()
        self._connection = None

    def _on_readable(self, connection: Connection) -> None:
        was_proven = connection.is_proven
        try:
            lines = connection.receive()
        except (OSError, SetupError) as error:
            self._fail(connection, error)
            return

        if lines or connection.is_proven != was_proven:
            self._heard_at = time.monotonic()
        for line in lines:
            answer = self._answers.popleft()
            if not answer.done():
                answer.set_result(line)

        if not self._answers:
            self._stop_watching(connection)
            _pool.get().give_back(connection)

    def _on_timer(self, connection: Connection) -> None:
        self._on_readable(connection)  # the answers may have arrived while the loop was blocked
        if self._connection is None:
            return

        left_s = self._heard_at + ANSWER_S - time.monotonic()
        if left_s > 0:
            self._timer = self._loop.call_later(left_s, self._on_timer, connection)
        else:
            self._fail(connection, TimeoutError("it does not answer"))

    def _fail(self, connection: Connection, error: Exception) -> None:
        self._stop_watching(connection)
        connection.close()

        while self._answers:
            answer = self._answers.popleft()
            if not answer.done():
                answer.set_exception(error)


_pipeline = PerLoop(_Pipeline)


async def ask_async(question: bytes) -> bytes:
    """The same as `ask`, for asyncio."""
    for pause_s in _RETRY_PAUSES_S:
        try:
            return await _pipeline.get().ask(question)
        except ConnectionError:
            _pool.get().idle.clear()
            await asyncio.sleep(pause_s)
    return await _pipeline.get().ask(question)
