"""A socket that passes requests on to Docker, and changes the answers where Podman differs. No real Podman runs."""

import contextlib
import json
import re
import socket
import socketserver
import threading
import urllib.parse
from collections.abc import Iterator
from pathlib import Path
from typing import Any

NETWORK_FILTERS = {"dangling", "driver", "id", "label", "name", "until"}


def move_health(container: dict[str, Any]) -> dict[str, Any]:
    """Podman has the health in a member of its own, and not in the text `Status`."""
    health = re.search(r" \((?:health: )?(starting|healthy|unhealthy)\)", container["Status"])
    if health is None:
        return container
    return {**container, "Status": container["Status"].replace(health[0], ""), "Health": {"Status": health[1]}}


class Server(socketserver.ThreadingUnixStreamServer):
    daemon_threads = True
    docker_path: str


class Handler(socketserver.StreamRequestHandler):
    server: Server

    def answer(self, status: int, body: object) -> None:
        text = json.dumps(body)
        self.wfile.write(f"HTTP/1.1 {status} -\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())

    def ask_docker(self, target: str) -> Iterator[bytes]:
        """With HTTP/1.0, Docker sends no chunks, and closes the connection at the end."""
        with socket.socket(socket.AF_UNIX) as docker:
            docker.connect(self.server.docker_path)
            docker.sendall(f"GET {target} HTTP/1.0\r\n\r\n".encode())
            while piece := docker.recv(65536):
                yield piece

    def handle(self) -> None:
        target = self.rfile.readline().split()[1].decode()
        while self.rfile.readline().strip():
            pass

        url = urllib.parse.urlsplit(target)
        filters = json.loads(dict(urllib.parse.parse_qsl(url.query))["filters"])
        if url.path == "/networks" and filters.keys() <= NETWORK_FILTERS:
            self.answer(200, [])
        elif url.path == "/networks":
            self.answer(500, {"message": "invalid filter"})
        elif url.path == "/containers/json":
            body = b"".join(self.ask_docker(target)).partition(b"\r\n\r\n")[2]
            self.answer(200, [move_health(container) for container in json.loads(body)])
        else:
            with contextlib.suppress(ConnectionError):
                for piece in self.ask_docker(target):
                    self.wfile.write(piece)


@contextlib.contextmanager
def serve(path: Path, docker_path: str) -> Iterator[None]:
    with Server(str(path), Handler) as server:
        server.docker_path = docker_path
        path.chmod(0o600)
        threading.Thread(target=server.serve_forever).start()
        try:
            yield
        finally:
            server.shutdown()
