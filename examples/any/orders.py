#!/usr/bin/python3
"""An ordinary HTTP service that knows nothing of qvt. It counts the items of each order, in memory.

usage: orders.py ADDRESS PORT VERSION

POST /orders/ID adds an item. GET /health and GET /metrics are for monitoring. Version 3.0.0 has a bug.
"""

import json
import sys
import threading
from collections import Counter
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

ADDRESS, PORT, VERSION = sys.argv[1:]
lock = threading.Lock()
items: Counter[str] = Counter()
requests: Counter[int] = Counter()


class Orders(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        order = self.path.removeprefix("/orders/")
        with lock:
            items[order] += 1
            count = items[order]
            status = 500 if VERSION == "3.0.0" and requests.total() % 2 == 1 else 200
            requests[status] += 1
        self.answer(status, json.dumps({"order": order, "items": count, "version": VERSION}) + "\n")

    def do_GET(self) -> None:
        with lock:
            metrics = "".join(f'http_requests_total{{status="{status}"}} {count}\n' for status, count in requests.items())
        pages = {"/health": "ok\n", "/metrics": metrics}
        self.answer(200 if self.path in pages else 404, pages.get(self.path, "no such page\n"))

    def answer(self, status: int, text: str) -> None:
        body = text.encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


ThreadingHTTPServer((ADDRESS, int(PORT)), Orders).serve_forever()
