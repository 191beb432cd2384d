#!/usr/bin/python3
"""Node and gunicorn close an idle connection just as the proxy sends a request on it."""

import contextlib
import re
import select
import socket
import socketserver
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from imports import harness
from haproxy import Caller
from harness import until
from route_case import RouteCase

CLIENTS = 32

# Both programs take 50 ms for a request, so that a burst needs many connections.
NODE = """
const [port, idleSeconds] = process.argv.slice(1).map(Number);
require("http").createServer((request, response) => {
    // Some versions of Node add a second to keepAliveTimeout.
    if (idleSeconds) response.on("finish", () => request.socket.setTimeout(idleSeconds * 1000));
    request.resume().on("end", () => setTimeout(() => response.end("ok"), 50));
}).listen(port, "127.0.0.1");
"""

GUNICORN = """
import time

def post_fork(server, worker):
    if {idle_s}:
        worker.cfg.settings["keepalive"].value = {idle_s}  # --keep-alive takes only whole seconds

def application(request, respond):
    request["wsgi.input"].read()
    time.sleep(0.05)
    respond("200 OK", [("content-length", "2")])
    return [] if request["REQUEST_METHOD"] == "HEAD" else [b"ok"]
"""


class Relay(socketserver.ThreadingTCPServer):
    """Stands between the proxy and the program, and makes the race certain.

    If the program closes a connection, the proxy learns of it only after it has sent the next request on it."""

    daemon_threads = True
    request_queue_size = 100

    def __init__(self, program):
        super().__init__(("127.0.0.1", 0), None)
        self.program = program
        self.used, self.open, self.raced = set(), set(), set()  # connections of the proxy
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def finish_request(self, proxy, address):
        with contextlib.suppress(ConnectionError):
            if proxy.recv(1, socket.MSG_PEEK):  # a check sends nothing
                self.used.add(proxy)
                self.open.add(proxy)
                has_request = self.copy_until_closed(proxy)
                self.open.remove(proxy)
                if has_request or proxy.recv(65536):
                    self.raced.add(proxy)

    def copy_until_closed(self, proxy):
        """Returns whether a request has got no answer."""
        has_request = True
        with contextlib.suppress(ConnectionError), socket.create_connection(self.program) as program:
            while True:
                source = select.select([program, proxy], [], [])[0][0]
                if not (data := source.recv(65536)):
                    break
                has_request = source is proxy
                (program if source is proxy else proxy).sendall(data)
        return has_request


class Cases:
    def start(self, idle_s=0):
        """With 0, the program has its default keep-alive time."""
        self.address = ("127.0.0.1", harness.free_port())
        program = self.enterContext(subprocess.Popen(self.command(self.address[1], idle_s), cwd=self.folder))
        self.addCleanup(program.terminate)
        until(self.program_answers)
        self.relay = self.enterContext(Relay(self.address))
        self.addCleanup(self.relay.shutdown)
        self.begin()
        self.offer("a", self.relay.server_address[1])
        self.route().until_says("silos 1,")
        self.clients = [self.enterContext(Caller(self.port)).connection for _ in range(CLIENTS)]
        self.sent = 0

    def program_answers(self):
        with contextlib.suppress(ConnectionRefusedError), Caller(self.address[1]) as caller:
            return caller.get() == "ok"

    def burst(self, method):
        def send(client):
            client.request(method, "/", body=b"x" if method == "POST" else None)
            answer = client.getresponse()
            answer.read()
            return answer.status

        with ThreadPoolExecutor(CLIENTS) as pool:
            self.assertEqual([200] * CLIENTS, list(pool.map(send, self.clients)), method)
        self.sent += CLIENTS

    def burst_when_idle_connections_have_ended(self, method):
        # The direct request wakes gunicorn, which otherwise looks for idle connections only once a second.
        until(lambda: self.program_answers() and not self.relay.open)
        self.burst(method)

    def assert_each_request_counts_once_and_none_as_failed(self):
        def total(name):
            return sum(map(int, re.findall(rf"(?m)^qvt_actor_{name}_total.* (\d+)$", self.server.curl("GET", "/metrics").body)))

        until(lambda: self.heartbeat(self.server, "a") and total("calls") >= self.sent)
        self.assertEqual((self.sent, 0), (total("calls"), total("failed_calls")))

    def test_connections_are_reused_and_no_request_fails_with_the_default_keep_alive_time(self):
        self.start()
        for method in ["GET", "POST"] * 5:
            self.burst(method)
        self.assertLess(len(self.relay.used), self.sent / 2)
        for method in ("POST", "GET"):
            self.burst_when_idle_connections_have_ended(method)
        self.assert_each_request_counts_once_and_none_as_failed()

    def test_no_get_or_head_fails_with_a_tiny_keep_alive_time(self):
        self.start(idle_s=0.02)
        for method in ["GET", "GET", "HEAD"] * 2:
            self.burst_when_idle_connections_have_ended(method)
        self.assertTrue(self.relay.raced)
        self.assert_each_request_counts_once_and_none_as_failed()

    def test_a_post_that_meets_the_race_is_no_failure_and_later_ones_do_not_meet_it(self):
        self.start(idle_s=0.02)

        def post_is_answered():
            with Caller(self.port) as caller:
                self.assertEqual("ok", caller.get())
                self.sent += 1
                until(lambda: self.program_answers() and not self.relay.open)
                with contextlib.suppress(ConnectionError):
                    caller.connection.request("POST", "/", b"x")
                    self.assertEqual(b"ok", caller.connection.getresponse().read())
                    self.sent += 1
                    return True
            return False

        until(lambda: not post_is_answered())
        until(lambda: all(post_is_answered() for _ in range(5)))
        self.assert_each_request_counts_once_and_none_as_failed()


class Node(Cases, RouteCase):
    def command(self, port, idle_s):
        return ["node", "-e", NODE, str(port), str(idle_s)]


class Gunicorn(Cases, RouteCase):
    def command(self, port, idle_s):
        Path(self.folder, "shop.py").write_text(GUNICORN.format(idle_s=idle_s))
        return ["gunicorn", "--worker-class=gthread", f"--threads={CLIENTS}", f"--bind=127.0.0.1:{port}", "--log-level=warning",
                "--config=shop.py", "shop"]


if __name__ == "__main__":
    harness.main()
