#!/usr/bin/python3
"""Which names HTTP requests may call qvtd by: a web page whose own name points to 127.0.0.1 must not reach the tracker."""

import socket

from imports import harness

EVIL = "Host: evil.example"
SILO = {"silo": {"siloId": "a", "address": "h", "port": 1}}


class Host(harness.TestCase):
    def status(self, server, host, path="/v1/status"):
        return server.curl("GET", path, headers=[f"Host: {host}"]).status

    def test_a_page_of_another_name_reaches_nothing(self):
        server = self.serve()
        page = [EVIL, "Origin: http://evil.example"]
        answer = server.curl("POST", "/v1/silos", SILO, headers=page)
        self.assertEqual((403, 7, "HOST_NOT_ALLOWED"), (answer.status, answer.json["code"], answer.reason))
        self.assertIn("evil.example", answer.json["message"])
        self.assertIn("--http-host", answer.json["message"])
        self.assertEqual(404, server.curl("GET", "/v1/silos/a").status)
        for path in ("/v1/silos", "/v1/watch", "/metrics", "/nothing"):
            self.assertEqual(403, self.status(server, "evil.example", path), path)

    def test_probes_may_call_it_what_they_like(self):
        server = self.serve()
        for path in ("/healthz", "/readyz", "/openapi.json"):
            self.assertEqual(200, self.status(server, "evil.example", path), path)

    def test_localhost_and_every_address_are_served(self):
        server = self.serve()
        for host in ("localhost", "LocalHost:7080", "127.0.0.1", "127.8.9.10:1", "[::1]", "[::1]:7080", "[::ffff:127.0.0.1]",
                     "10.0.0.1", "172.18.0.2:7080", "[::2]", "[2001:db8::1]:7080"):
            self.assertEqual(200, self.status(server, host), host)
        for host in ("localhost.evil.example", "127.0.0.1.evil.example", "10.0.0.1.example", "[::1", "[", ":7080", "x" * 2000):
            self.assertEqual(403, self.status(server, host), host)

    def test_a_request_of_http_1_0_has_no_host(self):
        host, port = self.serve().http.split(":")
        with socket.create_connection((host, int(port)), harness.PATIENCE_S) as connection:
            connection.sendall(b"GET /v1/status HTTP/1.0\r\n\r\n")
            self.assertRegex(connection.recv(100), rb"^HTTP/1\.\d 200 ")

    def test_names_of_the_flag_are_served(self):
        server = self.serve("--http-host", "tracker.example,Proxy.example,10.0.0.1")
        for host in ("tracker.example:443", "proxy.example", "10.0.0.1", "localhost"):
            self.assertEqual(200, self.status(server, host), host)
        for host in ("evil.example", "tracker.example.evil.example", "tracker", "example"):
            self.assertEqual(403, self.status(server, host), host)

    def test_beyond_loopback_only_the_flag_counts(self):
        for args, status in (((), 200), (("--http-host=tracker.example",), 403)):
            server = harness.Server("memory", ["--insecure", *args])
            server.listen = ("127.0.0.1:0", "0.0.0.0:0")
            with server:
                self.assertEqual(status, self.status(server, "other.example"))
                self.assertEqual(200, self.status(server, "tracker.example"))


if __name__ == "__main__":
    harness.main()
