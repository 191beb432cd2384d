#!/usr/bin/python3
"""A token is gone from the memory of qvtd when the connection that it came on is closed."""

import re
import socket
import ssl
import struct

from imports import harness
import certificates
from credentials import new_token
from secure_server import SecureServer


def occurrences(server, secret):
    """How often the secret stands in the memory that the process can write to, but for its stack, which each call overwrites."""
    count = 0
    with open(f"/proc/{server.process.pid}/maps", encoding="utf-8") as maps:
        areas = re.findall(r"^(\w+)-(\w+) rw\S+ \S+ \S+ \S+ *(.*)$", maps.read(), re.MULTILINE)
    with open(f"/proc/{server.process.pid}/mem", "rb", buffering=0) as memory:
        for begin, end, name in areas:
            size = int(end, 16) - int(begin, 16)
            if size < 1 << 28 and name != "[stack]":  # the sanitizers' own areas are larger
                memory.seek(int(begin, 16))
                count += memory.read(size).count(secret)
    return count


def connect(address):
    host, port = address.rsplit(":", 1)
    return socket.create_connection((host, int(port)), timeout=60)


def receive_until(sock, end):
    received = b""
    while end not in received:
        piece = sock.recv(65536)
        if not piece:
            raise EOFError(received)
        received += piece


def frame(kind, flags, stream, payload):
    return struct.pack(">I", len(payload))[1:] + struct.pack(">BBI", kind, flags, stream) + payload


def field(name, value):
    """A header as an HPACK literal whose texts are plain and shorter than 127 bytes."""
    return b"\0" + b"".join(bytes([len(text)]) + text.encode() for text in (name, value))


class Memory(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.token, line = new_token("ops", "admin", "*")
        self.secret = self.token.split("_")[-1][:32].encode()
        self.path = f"{self.folder}/credentials"
        with open(self.path, "w", encoding="utf-8") as file:
            file.write(line + "\n")

    def gone(self, server):
        harness.until(lambda: occurrences(server, self.secret) == 0, what="the end of the secret")

    def check(self, server, *flags):
        header = f"Authorization: Bearer {self.token}"
        for more in ([], ["Connection: close"], ["Authorization: Bearer x"]):
            server.curl("GET", "/v1/status", headers=[header, *more])
            self.gone(server)
        metadata = [("authorization", f"Bearer {self.token}")]
        watch = server.stub().Watch(iter([harness.messages().WatchRequest()]), metadata=metadata, timeout=60)
        next(watch)
        self.assertGreater(occurrences(server, self.secret), 0)
        watch.cancel()
        server.channel().close()
        self.gone(server)
        endpoint = server.grpc.replace("127.0.0.1", "localhost")
        harness.qvtctl("status", "--endpoint", endpoint, *flags, check=True, environment={"QVT_TOKEN": self.token})
        self.gone(server)

    def test_the_first_token_may_come_in_two_pieces(self):
        server = self.serve("--auth-file", self.path)
        headers = [(":method", "POST"), (":scheme", "http"), (":path", "/x"), (":authority", "x")]
        headers.append(("authorization", f"Bearer {self.token}"))
        request = frame(1, 5, 1, b"".join(field(*header) for header in headers))
        with connect(server.grpc) as client:
            client.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, b"") + request[:-1])
            receive_until(client, frame(4, 1, 0, b""))
            client.sendall(request[-1:])
            receive_until(client, b"content-type is not")
        self.gone(server)

    def test_a_body_may_come_with_the_token_over_tls(self):
        authority = certificates.Authority(self.folder, "Test authority")
        files = authority.sign("server", dns=["localhost"])
        server = self.serve("--auth-file", self.path, "--tls-cert", files.certificate, "--tls-key", files.key)
        incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        context = ssl.create_default_context(cafile=authority.files.certificate)
        tls = context.wrap_bio(incoming, outgoing, server_hostname="localhost")
        with connect(server.http) as client:
            while True:
                try:
                    tls.do_handshake()
                    break
                except ssl.SSLWantReadError:
                    client.sendall(outgoing.read())
                    incoming.write(client.recv(65536))
            lines = ["POST /v1/silos HTTP/1.1", "Host: localhost", f"Authorization: Bearer {self.token}", "Content-Length: 1000"]
            tls.write("\r\n".join([*lines, "", ""]).encode())
            tls.write(b" " * 1000)
            client.sendall(outgoing.read())
            client.recv(65536)
        self.gone(server)

    def test_a_token_goes_with_its_connection(self):
        self.check(self.serve("--auth-file", self.path))

    def test_a_token_goes_with_its_tls_connection(self):
        self.authority = certificates.Authority(self.folder, "Test authority")
        self.server = self.authority.sign("server", dns=["localhost"], addresses=["127.0.0.1"])
        with SecureServer(self, args=["--auth-file", self.path]) as server:
            self.check(server, "--tls-ca", server.authority)


if __name__ == "__main__":
    harness.main()
