"""Trackers and silos that give the example callers prepared answers."""

import asyncio
import collections
import contextlib
import http.server
import json
import socket
import threading
import time

from imports import harness

Request = collections.namedtuple("Request", "method path headers body came_at")


def mock_silo(silo_id, status=200, missing_bytes=0):
    """Returns the port of a server that gives each call the same answer.

    Refused calls come again every 50 ms, so hundreds of connections may be open. None of them may wait for another."""
    class Connection(asyncio.Protocol):
        def connection_made(self, transport):
            self.transport = transport
            self.has_answered = False

        def data_received(self, _data):
            if not self.has_answered:  # Node.js drops a connection whose answer comes before the request
                self.transport.write(answer.encode())
            self.has_answered = True

    async def serve():
        server = await asyncio.get_running_loop().create_server(Connection, sock=listener, backlog=1024)
        await server.serve_forever()

    answer = f"HTTP/1.1 {status} -\r\nContent-Length: {len(silo_id) + missing_bytes}\r\n\r\n{silo_id}"
    listener = socket.create_server(("127.0.0.1", 0), backlog=1024)
    threading.Thread(target=lambda: asyncio.run(serve()), daemon=True).start()
    return listener.getsockname()[1]


def http_answer(status, body, headers=""):
    return f"HTTP/1.1 {status} -\r\n{headers}Content-Length: {len(body)}\r\n\r\n{body}".encode()


def refusal(status, reason="", **metadata):
    """An error as a tracker sends it."""
    details = [{"reason": reason, "metadata": metadata}] if reason else []
    return http_answer(status, json.dumps({"code": 2, "message": f"refused {reason}", "details": details}))


def port_of(silo_id):
    """Starts a mock silo that does what its id says."""
    if silo_id == "gone":
        return harness.free_port()
    if silo_id == "refusing":
        return mock_silo(silo_id, status=421)
    if silo_id == "stuck":
        return mock_silo(silo_id, missing_bytes=1)
    return mock_silo(silo_id)


def routes_to(*silo_ids, moving=False, **more_fields):
    """An answer in which each slot lists these mock silos. Their incarnations are too large for a JavaScript number."""
    silos = [{"siloId": silo_id, "address": "127.0.0.1", "port": port_of(silo_id), "incarnation": str(2**60 + number)}
             for number, silo_id in enumerate(silo_ids, 1)]
    slots = [{"silos": list(range(len(silos))), "moving": moving}] * 1024
    position = {"storeId": "store", "text": "7.0"}
    return http_answer(200, json.dumps({"position": position, "digest": "d", "silos": silos, "slots": slots, **more_fields}))


def give(routes, report_answer=http_answer(200, '{"position": {"text": "7.0"}}')):
    """For MockTracker. As a real tracker does, it lets a caller wait that knows the routes."""
    def answer(request):
        if "knownDigest" in request.path:
            time.sleep(1)
        yield routes if request.method == "GET" else report_answer

    return answer


def trickle(_request):
    """For MockTracker: an answer that never ends, although its bytes keep coming."""
    yield b"HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n\r\n"
    while True:
        time.sleep(0.2)
        yield b" "


class MockTracker(http.server.ThreadingHTTPServer):
    """Notes each request. `answer(request)` returns the bytes to send, as a list or as a generator."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def serve(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            request = Request(self.command, self.path, self.headers, json.loads(body) if body else None, time.monotonic())
            self.server.requests.append(request)
            with contextlib.suppress(ConnectionError):
                for part in self.server.answer(request):
                    self.wfile.write(part)

        do_GET = do_POST = do_CONNECT = serve

    def __init__(self, answer):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.answer = answer
        self.requests = []
        self.url = f"http://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def reports(self):
        return [request.body for request in self.requests if request.method == "POST"]
