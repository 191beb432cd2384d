"""Visitors who come at a steady rate, however long the others wait for their answers."""

import contextlib
import http.client
import itertools
import random
import threading
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Callable

RATE = 30  # requests a second, to each side
TIMEOUT_S = 2
FAILED = ""


def visit(ports: list[int], user: str = "") -> str:
    """Returns the answer, or FAILED. As a balancer would, it uses any port that is open. It repeats no request."""
    for port in random.sample(ports, len(ports)):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT_S)) as connection:
            try:
                connection.request("GET", "/", headers={"user": user})
                answer = connection.getresponse()
                return answer.read().decode() if answer.status == 200 else FAILED
            except ConnectionRefusedError:
                continue
            except (OSError, http.client.HTTPException):
                break
    return FAILED


def visit_during(action: Callable[[], None], users: list[str], *sides: list[int]) -> list[list[str]]:
    """Each user visits all sides at the same moment. A side is a list of ports. Returns the answers of each side."""
    visits: list[list[Future[str]]] = []
    is_over = threading.Event()

    def send() -> None:
        for user in itertools.cycle(users):
            visits.append([pool.submit(visit, ports, user) for ports in sides])
            if is_over.wait(1 / RATE):
                return

    with ThreadPoolExecutor(1 + len(sides) * RATE * TIMEOUT_S) as pool:
        sender = pool.submit(send)
        try:
            action()
        finally:
            is_over.set()
        sender.result()
    return [[each.result() for each in side] for side in zip(*visits)]
