"""The builds of a shop, for HTTP and for gRPC. Most faults are in the method `pay`. A good answer is the name of the build."""

import contextlib
import enum
import http.server
import mimetypes
import os
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import grpc

from table import Fault

# In every build, a search for "slow" takes this long, and a search for "busy" fails.
SEARCH_S = 5

# In this time, the proxy passes the start of an answer on.
PAUSE_S = 0.2


class WebFault(enum.Enum):
    """Faults that the manual's table does not list."""

    ERROR_AFTER_HEADERS = enum.auto()
    HANG_AFTER_HEADERS = enum.auto()
    MISSING_POST = enum.auto()
    MISSING_API = enum.auto()  # each path below /api gets 404
    HANG_REPORT = enum.auto()
    HANG_ALL = enum.auto()


def content_type_of(path):
    if path == "/page":
        return "text/html"
    return mimetypes.guess_type(path)[0] or "text/plain"


class HttpShop(http.server.ThreadingHTTPServer):
    request_queue_size = 1000

    def __init__(self, port, build, fault):
        super().__init__(("127.0.0.1", port), HttpHandler)
        self.build, self.fault = build, fault
        self.has_user, self.is_closed = threading.Event(), threading.Event()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def close(self):
        self.is_closed.set()
        self.shutdown()
        self.server_close()

    def handle_error(self, request, client_address):
        """The proxy resets the connection if a caller gives up."""


class HttpHandler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        if self.server.is_closed.is_set():
            self.close_connection = True
            return

        self.server.has_user.set()
        body = self.rfile.read(int(self.headers.get("content-length", 0)))

        if body == b"slow":
            self.server.is_closed.wait(SEARCH_S)

        # The query says how long a poll or a report takes.
        path, _, seconds = self.path.partition("?")
        self.server.is_closed.wait(float(seconds or 0))

        fault = self.server.fault
        if fault == WebFault.HANG_ALL or (fault == WebFault.HANG_REPORT and path == "/report"):
            self.server.is_closed.wait()
        elif path == "/pay":
            self.pay()
        elif self.is_missing(path):
            self.answer(404)
        else:
            self.answer(503 if body == b"busy" else 200)

    do_POST = do_GET

    def is_missing(self, path):
        if path.startswith("/assets/"):
            return self.server.build not in path
        return path.startswith("/api/") and self.server.fault == WebFault.MISSING_API

    def pay(self):
        match self.server.fault:
            case Fault.ERROR:
                self.answer(500)
            case Fault.HANG:
                self.server.is_closed.wait()
            case Fault.CLOSED_BEFORE_ANSWER:
                self.connection.shutdown(socket.SHUT_RDWR)
            case Fault.CLOSED_DURING_ANSWER:
                self.answer(200, length=1000)
                time.sleep(PAUSE_S)
                self.connection.shutdown(socket.SHUT_RDWR)
            case Fault.MISSING_METHOD | WebFault.MISSING_POST:
                self.answer(404)
            case Fault.UNREADABLE_REQUEST:
                self.answer(400)
            case _:
                self.answer(200)

    def answer(self, status, length=None):
        self.send_response(status)
        self.send_header("content-type", content_type_of(self.path))
        self.send_header("content-length", length or len(self.server.build))
        self.end_headers()
        self.wfile.write(self.server.build.encode())

    def log_message(self, *words):
        pass


def close_connection(context):
    """grpcio has no call for this, so the function looks for the connection's socket."""
    peer_port = int(context.peer().rpartition(":")[2])
    for descriptor in os.listdir("/proc/self/fd"):
        with contextlib.suppress(OSError):
            connection = socket.socket(fileno=int(descriptor))
            try:
                if connection.family != socket.AF_UNIX and connection.getpeername()[1] == peer_port:
                    connection.shutdown(socket.SHUT_RDWR)
            finally:
                connection.detach()


def wait_for_caller(context, timeout_s=None):
    """Returns when the caller gives up, or after the timeout."""
    has_ended = threading.Event()
    if context.add_callback(has_ended.set):
        has_ended.wait(timeout_s)


class GrpcShop:
    def __init__(self, port, build, fault):
        self.build, self.fault = build, fault
        self.has_user = threading.Event()

        unary = grpc.unary_unary_rpc_method_handler
        methods = {"page": unary(self.browse), "browse": unary(self.browse), "search": unary(self.search),
                   "upload": grpc.stream_unary_rpc_method_handler(lambda parts, _: b"".join(parts))}
        if fault != Fault.MISSING_METHOD:
            methods["pay"] = unary(self.pay, request_deserializer=self.read_payment)

        self.server = grpc.server(ThreadPoolExecutor(200), [grpc.method_handlers_generic_handler("Shop", methods)])
        self.server.add_insecure_port(f"127.0.0.1:{port}")
        self.server.start()

    def close(self):
        self.server.stop(0).wait()

    def browse(self, request, context):
        self.has_user.set()
        return self.build.encode()

    def search(self, request, context):
        if request == b"slow":
            wait_for_caller(context, SEARCH_S)
        elif request == b"busy":
            context.abort(grpc.StatusCode.UNAVAILABLE, "try again")
        return self.build.encode()

    def read_payment(self, message):
        """For grpcio, None means that the message cannot be read."""
        return None if self.fault == Fault.UNREADABLE_REQUEST else message

    def pay(self, request, context):
        match self.fault:
            case Fault.ERROR:
                context.abort(grpc.StatusCode.INTERNAL, "no payment")
            case Fault.HANG:
                wait_for_caller(context)
            case Fault.CLOSED_BEFORE_ANSWER:
                close_connection(context)
            case Fault.CLOSED_DURING_ANSWER:
                context.send_initial_metadata([("shop", "open")])
                time.sleep(PAUSE_S)
                close_connection(context)
            case WebFault.ERROR_AFTER_HEADERS:
                context.send_initial_metadata([("shop", "open")])
                context.abort(grpc.StatusCode.INTERNAL, "no payment")
            case WebFault.HANG_AFTER_HEADERS:
                context.send_initial_metadata([("shop", "open")])
                wait_for_caller(context)
        return self.build.encode()
