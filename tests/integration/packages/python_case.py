"""What the tests of the Python package share: a tracker, a qvtctl whose lines they can read, and scripted silos.

All tests of a file use one tracker and one qvtctl, and each test has a service of its own.
"""

import atexit
import contextlib
import functools
import http.server
import itertools
import os
import socket
import subprocess
import sys
import textwrap
import threading
import time
import uuid
from collections import namedtuple

from imports import harness

PACKAGE = harness.ROOT / "client/python"
sys.path.insert(0, str(PACKAGE))

import qvt  # noqa: E402

Seen = namedtuple("Seen", "method path headers body port")
_numbers = itertools.count()


def in_background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


def answer(body=b"ok", status=200, headers=b""):
    return b"HTTP/1.1 %d X\r\n%scontent-length: %d\r\n\r\n%s" % (status, headers, len(body), body)


class Listener:
    """A socket like that of qvtctl. Each connection gets a thread that runs `serve`."""

    def __init__(self):
        self.name = f"qvt-test-{uuid.uuid4().hex}"
        self.lines = []
        self._socket = socket.socket(socket.AF_UNIX)
        self._socket.bind("\0" + self.name)
        self._socket.listen(128)
        in_background(self._accept)

    def _accept(self):
        while True:
            in_background(self.serve, self._socket.accept()[0])

    def read_lines(self, connection):
        with contextlib.suppress(ConnectionError), connection.makefile("rb") as file:
            for line in file:
                self.lines.append(line.rstrip(b"\n").decode(errors="replace").split("\t"))
                yield line


class Tap(Listener):
    """Passes lines on to a real qvtctl, and keeps them. `closed` has the paths of all requests of ended connections."""

    def __init__(self):
        pipe = subprocess.PIPE
        self.qvtctl = subprocess.Popen([harness.QVTCTL, "route", "local"], stdin=pipe, stdout=pipe)
        atexit.register(self.qvtctl.communicate)
        self._real_name, _, secrets = self.qvtctl.stdout.readline().decode().strip().partition(":")
        self.closed = []
        super().__init__()
        self.variable = f"{self.name}:{secrets}"

    def serve(self, program):
        paths = []
        with program, socket.socket(socket.AF_UNIX) as real:
            real.connect("\0" + self._real_name)
            in_background(self._pass_answers, real, program)
            for line in self.read_lines(program):
                paths += line.decode(errors="replace").split("\t")[4:5]
                real.sendall(line)
            real.shutdown(socket.SHUT_RDWR)
        self.closed += paths

    def _pass_answers(self, real, program):
        with contextlib.suppress(OSError):
            while data := real.recv(65536):
                program.sendall(data)
            program.shutdown(socket.SHUT_RDWR)


@functools.cache
def start_tracker():
    tracker = harness.Server(args=[harness.LONG_LEASES])
    tracker.start()
    atexit.register(tracker.stop)

    os.environ["QVT_ENDPOINTS"] = tracker.grpc
    os.environ["PATH"] = f"{harness.QVTCTL.parent}:{os.environ['PATH']}"
    os.environ["PYTHONPATH"] = f"{PACKAGE}:{os.path.dirname(os.path.abspath(__file__))}"
    return tracker


@functools.cache
def start_tap():
    tap = Tap()
    os.environ["QVT_SOCKET"] = tap.variable
    return tap


class Script(http.server.BaseHTTPRequestHandler):
    """Sends the server's `reply`, or what that function returns. It closes the connection if the server `closes`."""

    protocol_version = "HTTP/1.1"

    def read_body(self):
        if self.headers["transfer-encoding"] != "chunked":
            return self.rfile.read(int(self.headers.get("content-length", 0)))

        body = b""
        while chunk := self.rfile.read(int(self.rfile.readline(), 16) + 2)[:-2]:
            body += chunk
        return body

    def do_GET(self):
        server = self.server
        time.sleep(server.delay_s)
        seen = Seen(self.command, self.path, self.headers, self.read_body(), self.client_address[1])
        server.seen.append(seen)

        self.wfile.write(server.reply(seen) if callable(server.reply) else server.reply)
        self.close_connection = server.closes

    do_POST = do_PUT = do_GET

    def log_message(self, *arguments):
        pass

    def finish(self):
        super().finish()
        self.server.closed_ports.append(self.client_address[1])


class HttpServer(http.server.ThreadingHTTPServer):
    request_queue_size = 256

    def handle_error(self, request, client_address):
        """Callers that leave and failed handshakes are part of the tests."""


class Case(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.server = start_tracker()
        self.tap = start_tap()
        self.tap.lines.clear()
        self.name = f"pricing{next(_numbers)}"
        self.seen = []
        self.closed_ports = []

    def service(self, **options):
        return qvt.Service(self.name, "1.0.0", **options)

    def register(self, port, *flags):
        silo = f"silo{next(_numbers)}"
        self.ctl("silo", "register", silo, "--address", f"127.0.0.1:{port}", "--type", f"{self.name}=1.0.0", *flags)
        return silo

    def http_server(self, reply=answer(), closes=False, delay_s=0, tls=None):
        server = HttpServer(("127.0.0.1", 0), Script)
        server.reply, server.closes, server.delay_s = reply, closes, delay_s
        server.seen, server.closed_ports = self.seen, self.closed_ports
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)

        in_background(server.serve_forever, 0.02)
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server.server_port

    def silent_port(self):
        """A port whose queue is full, so that further connections get no answer."""
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0), backlog=0))
        self.enterContext(socket.create_connection(listener.getsockname()))
        return listener.getsockname()[1]

    def silo(self, *arguments, flags=(), **options):
        return self.register(self.http_server(*arguments, **options), *flags)

    def outcomes(self):
        """How the attempts of this test have ended, as the package has told qvtctl."""
        outcomes = [line[9] for line in self.tap.lines if line[:2] == ["next", self.name]]
        return [outcome for outcome in outcomes if outcome not in ("first", "waited")]

    def actors(self):
        return {line[6] for line in self.tap.lines if line[:2] == ["next", self.name]}

    def results(self, path):
        """Waits until the request for this path has ended. Returns the results of all its `end` lines."""

        def find():
            ids = [line[1] for line in self.tap.lines if line[0] == "begin" and line[4] == path]
            results = [line[2] for line in self.tap.lines if line[0] == "end" and line[1] in ids]
            return results and results[-1] != "open" and results

        return harness.until(find, what=f"the end of {path}")

    def start_python(self, source, **variables):
        """Starts a program without a wrapper, unless QVT_SOCKET is among the variables. NAME is the service."""
        environment = os.environ | {"QVT_SOCKET": "", "TEST_PROGRAM": self.folder} | variables
        command = [sys.executable, "-B", "-Wd", "-u", "-c", f"NAME = {self.name!r}\n{textwrap.dedent(source)}"]
        pipe = subprocess.PIPE
        program = subprocess.Popen(command, env=environment, stdin=pipe, stdout=pipe, stderr=pipe, text=True,
                                   start_new_session=True)
        self.enterContext(program)
        self.addCleanup(program.kill)
        return program

    def finish(self, program):
        """Returns the rest of stdout. The program must end well, and without a warning of the package."""
        stdout, stderr = program.communicate(timeout=harness.PATIENCE_S)
        self.assertEqual((program.returncode, stderr), (0, ""), stdout)
        return stdout.strip()

    def run_python(self, source, **variables):
        return self.finish(self.start_python(source, **variables))
