"""Debian's HAProxy, `qvtctl route haproxy` beside it, and small HTTP services that say which silo they are."""

import http.client
import http.server
import os
import shutil
import signal
import socket
import subprocess
import threading
import urllib.parse
from pathlib import Path
from typing import Any, Optional, Union

import harness

PROGRAM = shutil.which("haproxy") or "/usr/sbin/haproxy"


def is_open(port: int, host: str = "127.0.0.1") -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((host, port)) == 0


class Service(http.server.ThreadingHTTPServer):
    """Answers each request with its name. Handler has the paths that do more."""

    daemon_threads = True
    request_queue_size = 100

    def __init__(self, name: str, host: str = "127.0.0.1", folder: Optional[Path] = None) -> None:
        self.address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
        super().__init__((host, 0), Handler)
        self.name, self.port, self.folder = name, self.server_address[1], folder
        self.has_slow_request, self.may_answer = threading.Event(), threading.Event()
        self.last_failed: dict[str, str] = {}  # the headers of the last request for /fail
        self.hangs_in_probe = False
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def close(self) -> None:
        self.may_answer.set()
        self.shutdown()
        self.server_close()

    def handle_error(self, request: Any, client_address: Any) -> None:
        """HAProxy resets the connections that it no longer needs."""


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Service

    def do_GET(self) -> None:
        """The parameters of the query become headers of the answer."""
        self.path, _, query = self.path.partition("?")
        headers = "".join(f"{name}: {value}\r\n" for name, value in urllib.parse.parse_qsl(query)).encode()
        if self.path.startswith("/slow"):
            self.server.has_slow_request.set()
            self.server.may_answer.wait()
        if self.path == "/fail":
            self.server.last_failed = dict(self.headers)
        if self.path == "/close":
            self.close_connection = True
        elif self.path.startswith("/stall/"):
            self.wfile.write(b"HTTP/1.1 200 OK\r\ncontent-type: text/%s\r\ncontent-length: 1\r\n\r\n" % self.path[7:].encode())
            self.server.may_answer.wait()
        elif self.path == "/socket":
            self.echo()
        else:
            text = self.count() if self.path.endswith("/count") else str(self.headers) if self.path == "/headers" else ""
            status, body = {"/fail": 500, "/unchanged": 304}.get(self.path, 200), (text or self.server.name).encode()
            if status == 304 or self.command == "HEAD":
                body = b""
            self.wfile.write(b"HTTP/1.1 %d OK\r\n%scontent-length: %d\r\n\r\n%s" % (status, headers, len(body), body))

    do_HEAD = do_POST = do_GET

    def do_OPTIONS(self) -> None:
        if self.server.hangs_in_probe:
            self.server.may_answer.wait()
        self.send_error(501)

    def count(self) -> str:
        """Counts the requests of the slot, in a file for each slot."""
        assert self.server.folder is not None
        file = self.server.folder / self.headers["qvt-slot"]
        count = str(int(file.exists() and file.read_text() or 0) + 1)
        file.write_text(count)
        return count

    def echo(self) -> None:
        """Accepts a WebSocket, and answers each byte with its name."""
        self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: websocket\r\n"
                         b"sec-websocket-accept: ICX+Yqv66kxgM0FcWaLWlFLwTAI=\r\n\r\n")
        while self.rfile.read(1):
            self.wfile.write(self.server.name.encode())
        self.close_connection = True

    def log_message(self, *words: Any) -> None:
        pass


class Caller:
    """One connection to HAProxy."""

    def __init__(self, port: int) -> None:
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=harness.PATIENCE_S)

    def get(self, path: str = "/", **headers: str) -> Union[str, int]:
        """The name of the service that answered, or the status of an error."""
        encoded = {name.replace("_", "-"): value.encode() for name, value in headers.items()}
        self.connection.request("GET", path, headers=encoded)
        answer = self.connection.getresponse()
        self.headers, body = answer.headers, answer.read().decode()
        return body if answer.status == 200 else answer.status

    def __enter__(self) -> "Caller":
        return self

    def __exit__(self, *error: Any) -> None:
        self.connection.close()


class Browser:
    """Keeps its cookies, and the headers of the last answer. Each request has a connection of its own."""

    def __init__(self, port: int) -> None:
        self.port = port
        self.cookies: dict[str, str] = {}

    def get(self, path: str = "/", **headers: str) -> Union[str, int]:
        with Caller(self.port) as caller:
            answer = caller.get(path, cookie="; ".join(f"{name}={value}" for name, value in self.cookies.items()), **headers)
        self.headers = caller.headers
        self.cookies.update(cookie.partition(";")[0].split("=", 1) for cookie in self.headers.get_all("set-cookie", []))
        return answer


class WebSocket:
    """A connection to /socket of a Service."""

    def __init__(self, port: int, actor_id: str, query: str = "", cookie: str = "") -> None:
        self.connection = socket.create_connection(("127.0.0.1", port), harness.PATIENCE_S)
        self.connection.sendall(f"GET /socket{query} HTTP/1.1\r\nhost: a\r\nqvt-actor: {actor_id}\r\nconnection: upgrade\r\n"
                                f"cookie: {cookie}\r\n"
                                "upgrade: websocket\r\nsec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n".encode())
        head = self.connection.recv(4096)
        assert b" 101 " in head and b"\nqvt-" not in head, head

    def who(self) -> str:
        """The name of the service, or "" if the connection has ended."""
        try:
            self.connection.sendall(b"?")
            return self.connection.recv(100).decode()
        except ConnectionError:
            return ""

    def __enter__(self) -> "WebSocket":
        return self

    def __exit__(self, *error: Any) -> None:
        self.connection.close()


class Haproxy:
    """One process, with the configurations that qvtctl prints."""

    def __init__(self, folder: str, qvtctl: Path = harness.QVTCTL, threads: int = 2) -> None:
        self.qvtctl = str(qvtctl)
        self.folder = Path(folder)
        self.socket = str(self.folder / "admin.sock")
        self.config = self.folder / "haproxy.cfg"
        self.config.write_text(f"global\n    nbthread {threads}\n    maxconn 1000\n")
        self.processes: list[subprocess.Popen[bytes]] = []

    def configure(self, actor_type: str, *flags: str, address: str = "127.0.0.1") -> int:
        """Adds an actor type, and returns the port for its requests."""
        port: int = harness.free_port()
        words = ["route", "haproxy", actor_type, "--print-config", "--socket", self.socket, "--listen", f"{address}:{port}"]
        with open(self.config, "a") as config:
            harness.qvtctl(*words, *flags, check=True, timeout_s=None, program=self.qvtctl, stdout=config)
        return port

    def start(self, *flags: str) -> None:
        with open(self.folder / "haproxy.log", "ab") as log:
            process = subprocess.Popen([PROGRAM, "-db", "-f", str(self.config), *flags], stdout=log, stderr=log)
        self.processes.append(process)

        def is_up() -> bool:
            assert process.poll() is None, self.log()
            try:
                return f"\nPid: {process.pid}\n" in self.ask("show info")
            except OSError:
                return False

        harness.until(is_up, what="the start of HAProxy")

    def reload(self) -> None:
        """A new process takes over the ports, and the old one ends with its last request."""
        self.start("-sf", str(self.processes[-1].pid))

    def signal(self, number: signal.Signals) -> None:
        os.kill(self.processes[-1].pid, number)

    def kill(self) -> None:
        while self.processes:
            process = self.processes.pop()
            process.kill()
            process.wait()

    def log(self) -> str:
        return (self.folder / "haproxy.log").read_text()

    def ask(self, command: str) -> str:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(harness.PATIENCE_S)
            connection.connect(self.socket)
            connection.sendall(command.encode() + b"\n")
            return b"".join(iter(lambda: connection.recv(65536), b"")).decode()

    def servers(self) -> list[str]:
        """The names of the servers of silos, in all backends."""
        rows = (line.split() for line in self.ask("show servers state").splitlines()[2:] if line)
        return sorted(row[3] for row in rows if not row[3].startswith("qvt:") and not row[1].endswith(":probes"))


class Router:
    """A running `qvtctl route haproxy`."""

    def __init__(self, haproxy: Haproxy, endpoint: str, actor_type: str, *flags: str) -> None:
        command = [haproxy.qvtctl, "route", "haproxy", actor_type, "--socket", haproxy.socket]
        self.process = subprocess.Popen([*command, "--endpoint", endpoint, *flags], stdout=subprocess.PIPE,
                                        stderr=subprocess.STDOUT)
        self.lines = harness.LineStream(self.process)

    def until_says(self, words: str) -> str:
        while True:
            line: str = self.lines.read_line()
            if words in line:
                return line

    def stop(self) -> Optional[int]:
        """SIGTERM, and the exit status."""
        self.process.terminate()
        try:
            return self.process.wait(harness.PATIENCE_S)
        finally:
            self.lines.close()
