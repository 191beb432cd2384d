"""A tracker with TLS, and connections to it."""

import os
import re
import socket
import ssl
import types
from pathlib import Path

import grpc

from imports import harness
import certificates


class SecureServer(harness.Server):
    """A server whose clients trust `authority`; own: files that they show."""

    def __init__(self, world, args=(), own=None, authority=None, files=None):
        files = files or world.server
        super().__init__(args=["--tls-cert", files.certificate, "--tls-key", files.key, *harness.with_long_leases(args)])
        self.authority = (authority or world.authority).files.certificate
        self.own = own

    def url(self, path):
        return f"https://localhost:{self.http.rsplit(':', 1)[1]}{path}"

    def curl(self, method, path, body=None, headers=(), args=()):
        own = ["--cert", self.own.certificate, "--key", self.own.key] if self.own else []
        return super().curl(method, path, body, headers, ["--cacert", self.authority, *own, *args])

    def stream(self, path, headers=(), args=()):
        return super().stream(path, headers, ["--cacert", self.authority, *args])

    def secure_channel(self, own=None):
        def read(path):
            return Path(path).read_bytes()

        pair = (read(own.key), read(own.certificate)) if own else (None, None)
        credentials = grpc.ssl_channel_credentials(read(self.authority), *pair)
        return grpc.secure_channel(f"localhost:{self.grpc.rsplit(':', 1)[1]}", credentials)

    def channel(self):
        if self._channel is None:
            self._channel = self.secure_channel(self.own)
        return self._channel

    def metric(self, name, **labels):
        wanted = "{" + ",".join(f'{key}="{value}"' for key, value in labels.items()) + "}" if labels else ""
        body = self.curl("GET", "/metrics").body
        return int(re.search(re.escape(name + wanted) + r" (\d+)", body).group(1))

    def cpu_s(self):
        fields = Path(f"/proc/{self.process.pid}/stat").read_text().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def serve_tls(test, *args):
    """A running server that ends when the test does; its files are in the test's folder."""
    authority = certificates.Authority(test.folder, "authority")
    world = types.SimpleNamespace(authority=authority, server=authority.sign("server", dns=["localhost"]))
    server = SecureServer(world, args)
    server.start()
    test.addCleanup(test._end, server)
    return server


def open_http(server):
    """A connection to the HTTP port, with TLS where the server speaks it."""
    plain = socket.create_connection(port(server.http), harness.PATIENCE_S)
    if isinstance(server, SecureServer):
        return ssl.create_default_context(cafile=server.authority).wrap_socket(plain, server_hostname="localhost")
    return plain


def port(address):
    host, _, number = address.rpartition(":")
    return host, int(number)
