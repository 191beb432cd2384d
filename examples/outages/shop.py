#!/usr/bin/python3
"""An ordinary HTTP service. It answers each request with its name and its process id.

usage: shop.py NAME PORT
"""

import os
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

BODY = f"{sys.argv[1]} {os.getpid()}".encode()


class Shop(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        self.wfile.write(b"HTTP/1.1 200 OK\r\ncontent-length: %d\r\n\r\n%s" % (len(BODY), BODY))


class Server(ThreadingHTTPServer):
    request_queue_size = 511

    def handle_error(self, *_: object) -> None:
        """HAProxy resets the connections that it no longer needs."""


Server(("127.0.0.1", int(sys.argv[2])), Shop).serve_forever()
