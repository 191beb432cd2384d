"""A real nginx in front of a tracker, with the configuration of the manual."""

import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Optional

import haproxy
import harness
import manual

PROGRAM = shutil.which("nginx") or "/usr/sbin/nginx"
PAGE = harness.ROOT / "docs/reference/run-trackers.md"

# By default, nginx keeps its files in folders of the system.
OWN_FILES = "access_log access.log; " + "".join(
    f"{module}_temp_path {module}; " for module in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))


class Nginx:
    """Listens on loopback, at `grpc` and `http`. `changes` replaces further texts of the configuration."""

    def __init__(self, tracker: harness.Server, changes: Optional[dict[str, str]] = None) -> None:
        self.ports = harness.free_port(), harness.free_port()
        self.grpc, self.http = (f"127.0.0.1:{port}" for port in self.ports)
        self.config = manual.block(PAGE.read_text(), "nginx", "grpc_pass")

        replacements = {
            "listen 7070": f"listen {self.grpc}",
            "listen 80": f"listen {self.http}",
            "10.0.0.1:7070": str(tracker.grpc),
            "10.0.0.1:7080": str(tracker.http),
            "http {": "http { " + OWN_FILES,
        }
        for old, new in (replacements | (changes or {})).items():
            assert self.config.count(old) == 1, f"the manual must have {old!r} once"
            self.config = self.config.replace(old, new)

    def start(self) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="qvt-nginx-"))
        self.folder.chmod(0o755)  # if root starts nginx, the worker runs as another user
        (self.folder / "nginx.conf").write_text(self.config)

        self.process = subprocess.Popen([PROGRAM, "-p", self.folder, "-c", "nginx.conf", "-e", "stderr",
                                         "-g", "daemon off; pid nginx.pid; error_log stderr emerg;"])
        harness.until(lambda: all(haproxy.is_open(port) for port in self.ports), what="the start of nginx")

    def bad_gateways(self, method: str) -> int:
        """How many calls of this gRPC method nginx has answered with 502."""
        return (self.folder / "access.log").read_text().count(f'/{method} HTTP/2.0" 502 ')

    def close(self) -> None:
        self.process.terminate()
        self.process.wait()
        shutil.rmtree(self.folder)
