#!/usr/bin/python3
"""Adds items to 400 orders until stdin ends. It repeats no request.

usage: load.py URL

Prints a line for each request, as the callers of examples/upgrade do: 0, the order, and the version that answered or "failed".
"""

import http.client
import itertools
import json
import sys
import threading
import urllib.request

ORDERS = 400
THREADS = 4
PAUSE_S = 0.02
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
is_over = threading.Event()


def add_item(order: str) -> str:
    try:
        with opener.open(f"{sys.argv[1]}/orders/{order}", data=b"", timeout=30) as answer:
            return str(json.load(answer)["version"])
    except (OSError, http.client.HTTPException):
        return "failed"


def call(first: int) -> None:
    """Each order belongs to one thread, so its lines are in the order of its requests."""
    for number in itertools.cycle(range(first, ORDERS, THREADS)):
        sys.stdout.write(f"0 order-{number} {add_item(f'order-{number}')}\n")
        sys.stdout.flush()
        if is_over.wait(PAUSE_S):
            return


for index in range(THREADS):
    threading.Thread(target=call, args=(index,)).start()
sys.stdin.read()
is_over.set()
