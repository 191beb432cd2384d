#!/usr/bin/python3
"""A shop that knows nothing of qvt. usage: shop.py web|worker|migrate

If its version begins with `broken`, it lacks its script, but passes its health check.
"""

import http.server
import os
import signal
import socket
import sys
from pathlib import Path

VERSION = os.environ["VERSION"]
UPLOADS = Path("/uploads")
MIGRATION = UPLOADS / f"migrated-{VERSION}"


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self, kind, text):
        self.send_response(200)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    def do_GET(self):
        path = self.path.partition("?")[0]
        if path == "/":
            self.answer("text/html", "<title>Shop</title><script src=/shop.js></script>")
        elif path == "/shop.js" and not VERSION.startswith("broken"):
            self.answer("text/javascript", "buy()")
        elif path == "/client":
            self.answer("text/plain", self.headers["X-Forwarded-For"])
        else:
            self.send_error(404)

    def do_POST(self):
        (UPLOADS / Path(self.path).name).touch()
        self.answer("text/plain", VERSION)

    def log_message(self, *_):
        pass


def stop(number, _):
    (UPLOADS / f"stopped-{socket.gethostname()}").write_text(signal.Signals(number).name)
    os._exit(0)


def serve():
    assert os.getpid() == 1, "the shop must be process 1"
    assert MIGRATION.exists(), "the migration must run first"
    assert Path("/run/secrets/key").read_text(), "the shop needs its secret"
    print(f"shop {VERSION} starts", flush=True)
    http.server.ThreadingHTTPServer.request_queue_size = 128
    http.server.ThreadingHTTPServer(("", 8080), Handler).serve_forever()


def migrate():
    socket.create_connection(("db", 5432)).close()
    MIGRATION.touch()


if __name__ == "__main__":
    for stop_signal in signal.SIGTERM, signal.SIGQUIT:
        signal.signal(stop_signal, stop)
    {"web": serve, "worker": signal.pause, "migrate": migrate}[sys.argv[1]]()
