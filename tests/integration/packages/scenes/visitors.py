"""Visitors send POSTs with plain HTTP, repeat none, and note what has become of each."""

import contextlib
import http.client
import itertools
import threading
from collections import namedtuple

from imports import harness

ACTORS = 50
THREADS = 4
PAUSE_S = 0.12

# Either `silo` is the silo of `orders` that has answered, or `error` says why the call was lost.
Call = namedtuple("Call", "name number actor silo error")


class Visitors:
    """Each thread waits for its answer, so the load falls on a busy machine."""

    def __init__(self, port, path, names_actors):
        self.port, self.path, self.names_actors = port, path, names_actors
        self.calls = []  # in the order in which they have ended
        self.numbers = itertools.count()
        self.threads = []
        self.is_stopped = threading.Event()

    def start(self):
        self.is_stopped.clear()
        self.threads = [threading.Thread(target=self.keep_calling) for _ in range(THREADS)]
        for thread in self.threads:
            thread.start()

    def stop(self):
        """Returns when all calls have ended."""
        self.is_stopped.set()
        for thread in self.threads:
            thread.join()

    def keep_calling(self):
        while not self.is_stopped.wait(PAUSE_S):
            self.call()

    def call(self):
        number = next(self.numbers)
        name, actor = f"{self.port}-{number}", f"user-{number % ACTORS}"
        try:
            status, text = self.post(name, actor if self.names_actors else "")
        except (OSError, http.client.HTTPException) as error:
            status, text = None, f"the visitor got {error!r}"

        call = Call(name, number, actor, text, None) if status == 200 else Call(name, number, actor, None, text)
        self.calls.append(call)
        return call

    def post(self, body, actor):
        headers = {"qvt-actor": actor, "content-type": "text/plain", "connection": "close"}
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=harness.PATIENCE_S)) as connection:
            connection.request("POST", self.path, body, headers)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()

    def next_number(self):
        """No call has this number. All calls with a higher one begin later."""
        return next(self.numbers)

    def last_round(self, after):
        """The latest call of each actor, among the calls whose number is above `after`. It is empty until each has one."""
        latest = {call.actor: call for call in list(self.calls) if call.number > after}
        return list(latest.values()) if len(latest) == ACTORS else []
