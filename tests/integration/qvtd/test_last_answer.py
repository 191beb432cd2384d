#!/usr/bin/python3
"""The last answer of an HTTP connection arrives whole, although the client still sends when the server closes."""

import signal
import socket
import ssl

from imports import harness
from secure_server import open_http, port, serve_tls

JUNK = b"x" * 50000


def read_all(connection):
    answer = b""
    while piece := connection.recv(65536):
        answer += piece
    return answer


class LastAnswer(harness.TestCase):
    def servers(self, *args):
        return self.serve(*args), serve_tls(self, *args)

    def test_it_arrives_while_the_client_sends(self):
        for server in self.servers():
            whole = server.curl("GET", "/openapi.json").body.encode()
            with open_http(server) as connection:
                connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
                connection.sendall(b"GET /openapi.json HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
                start = connection.recv(10)
                connection.sendall(JUNK)
                self.assertTrue((start + read_all(connection)).endswith(b"\r\n\r\n" + whole))

    def test_a_stop_leaves_a_slow_client_over_tls_its_grace(self):
        """When segments are small, the kernel takes a part of a large answer only, and the rest waits in the server."""
        server = serve_tls(self, "--max-label-bytes=64KiB")
        labels = {name: name * 60000 for name in "abc"}
        silo = {"siloId": "large", "address": "10.0.0.1", "port": 1, "labels": labels}
        self.assertEqual(200, server.curl("POST", "/v1/silos", {"silo": silo}).status)
        size = len(server.curl("GET", "/v1/silos/large").body)
        others = [self.enterContext(open_http(server)) for _ in range(50)]
        plain = socket.socket()
        plain.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 536)
        plain.connect(port(server.http))
        context = ssl.create_default_context(cafile=server.authority)
        with context.wrap_socket(plain, server_hostname="localhost") as slow:
            sent = server.metric("qvt_sent_bytes_total", protocol="http")
            slow.sendall(b"GET /v1/silos/large HTTP/1.1\r\nHost: localhost\r\n\r\n")
            harness.until(lambda: server.metric("qvt_sent_bytes_total", protocol="http") > sent + size)
            server.process.send_signal(signal.SIGTERM)
            for other in others:
                other.sendall(b"GET /readyz HTTP/1.1\r\nHost: localhost\r\n\r\n")
                self.assertIn(b"HTTP/1.1", other.recv(65536))
            self.assertEqual(labels, harness.parse_http(read_all(slow)).json["silo"]["labels"])

    def test_a_body_far_over_the_limit_is_answered(self):
        for server in self.servers("--max-message-bytes=1KiB"):
            with open_http(server) as connection:
                length = b"Content-Length: %d\r\n" % (100 * len(JUNK))
                connection.sendall(b"POST /v1/silos HTTP/1.1\r\nHost: localhost\r\n" + length + b"\r\n")
                for _ in range(100):
                    connection.sendall(JUNK)
                self.assertEqual(413, harness.parse_http(read_all(connection)).status)
            self.assertEqual(200, server.curl("GET", "/healthz").status)


if __name__ == "__main__":
    harness.main()
