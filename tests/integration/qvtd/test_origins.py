#!/usr/bin/python3
"""What web pages of other origins may do: read if --http-allow-origin names their origin, and never write."""

from imports import harness
from credentials import new_token

BOARD = "Origin: https://board.example"
OTHER = "Origin: https://other.example"
ALLOWED = "access-control-allow-origin"
SILO = {"silo": {"siloId": "a", "address": "h", "port": 1}}


class Origins(harness.TestCase):
    def preflight(self, server, origin, method="GET", path="/v1/status"):
        asks = [origin, f"Access-Control-Request-Method: {method}", "Access-Control-Request-Headers: authorization"]
        return server.curl("OPTIONS", path, headers=asks)

    def allowed(self, server, origin, path="/v1/status"):
        answer = server.curl("GET", path, headers=[origin])
        return answer.headers.get(ALLOWED)

    def test_pages_of_other_origins_read_nothing_by_default(self):
        server = self.serve()
        self.assertIsNone(self.allowed(server, BOARD))
        answer = self.preflight(server, BOARD)
        self.assertEqual((405, None), (answer.status, answer.headers.get(ALLOWED)))

    def test_a_page_of_a_named_origin_reads(self):
        server = self.serve("--http-allow-origin", "http://localhost:3000, https://Board.example")
        for path in ("/v1/status", "/v1/silos/unknown", "/healthz", "/metrics"):
            self.assertEqual("https://board.example", self.allowed(server, BOARD, path), path)
        for origin in (OTHER, "Origin: http://board.example", "Origin: https://board.example:1", "Origin: https://board.exampl",
                       "Origin: null", "Accept: */*"):
            self.assertIsNone(self.allowed(server, origin), origin)
        answer = server.curl("GET", "/v1/status", headers=[BOARD])
        self.assertEqual("Origin", answer.headers["vary"])
        self.assertIn("X-Request-Id", answer.headers["access-control-expose-headers"])

    def test_a_page_of_a_named_origin_receives_events(self):
        server = self.serve("--http-allow-origin", "https://board.example")
        with server.stream("/v1/watch", [BOARD], ["-i"]) as stream:
            lines = list(iter(stream.read_line, "\r"))
            self.assertIn(f"{ALLOWED}: https://board.example\r", [line.lower() for line in lines])
            self.assertIn("data", stream.read_event())

    def test_a_preflight_allows_reading_only(self):
        server = self.serve("--http-allow-origin", "https://board.example")
        answer = self.preflight(server, BOARD, "POST", "/v1/silos")
        self.assertEqual((204, ""), (answer.status, answer.body))
        self.assertEqual("https://board.example", answer.headers[ALLOWED])
        self.assertEqual("GET, HEAD", answer.headers["access-control-allow-methods"])
        self.assertIn("Authorization", answer.headers["access-control-allow-headers"])
        self.assertIsNone(self.preflight(server, OTHER).headers.get(ALLOWED))

    def test_a_preflight_needs_no_credential_and_its_page_does(self):
        token, line = new_token("board", "reader", "*")
        path = f"{self.folder}/credentials"
        harness.Path(path).write_text(line + "\n", encoding="utf-8")
        server = self.serve("--http-allow-origin", "https://board.example", "--auth-file", path, "--max-auth-failures", "3")
        for _ in range(5):
            self.assertEqual(204, self.preflight(server, BOARD).status)
        self.assertEqual(401, server.curl("GET", "/v1/status", headers=[BOARD]).status)
        answer = server.curl("GET", "/v1/status", headers=[BOARD, f"Authorization: Bearer {token}"])
        self.assertEqual((200, "https://board.example"), (answer.status, answer.headers[ALLOWED]))

    def test_no_page_of_another_origin_writes(self):
        for origins in ("https://board.example", "*"):
            server = self.serve("--http-allow-origin", origins)
            answer = server.curl("POST", "/v1/silos", SILO, headers=[BOARD])
            self.assertEqual((403, "CROSS_ORIGIN"), (answer.status, answer.reason), origins)
            self.assertEqual(404, server.curl("GET", "/v1/silos/a").status)

    def test_an_asterisk_lets_every_page_read(self):
        server = self.serve("--http-allow-origin=*")
        for origin in (BOARD, OTHER, "Origin: null"):
            self.assertEqual("*", self.allowed(server, origin), origin)
            self.assertEqual(204, self.preflight(server, origin).status, origin)

    def test_the_host_is_checked_first(self):
        server = self.serve("--http-allow-origin=*")
        answer = server.curl("GET", "/v1/status", headers=["Host: evil.example", "Origin: http://evil.example"])
        self.assertEqual((403, "HOST_NOT_ALLOWED"), (answer.status, answer.reason))

    def test_a_refusal_names_origin_and_host(self):
        server = self.serve()
        cases = (("http://qvt.internal", '"http://qvt.internal"'), ("%s<b>\udcff", r'"%s<b>\xff"'), ("x" * 900, 'x…"'))
        for origin, shown in cases:
            answer = server.curl("POST", "/v1/silos", SILO, headers=[f"Origin: {origin}"])
            self.assertEqual((403, "CROSS_ORIGIN"), (answer.status, answer.reason))
            self.assertIn(f'{shown} does not match the Host "{server.http}"', answer.json["message"])

        answer = server.curl("POST", "/v1/silos", SILO, headers=[OTHER, "Host:"], args=["--http1.0"])
        self.assertIn('the Origin "https://other.example" does not match the Host ""', answer.json["message"])

    def test_a_proxy_may_replace_the_host(self):
        server = self.serve()
        page = ["Origin: https://tracker.example", "Host: 127.0.0.1:7080"]
        for site, status in (("cross-site", 403), ("same-site", 403), ("none", 403), ("same-origin", 200)):
            answer = server.curl("POST", "/v1/silos", SILO, headers=[*page, f"Sec-Fetch-Site: {site}"])
            self.assertEqual(status, answer.status, site)
        rebound = ["Origin: http://evil.example", "Host: evil.example", "Sec-Fetch-Site: same-origin"]
        answer = server.curl("POST", "/v1/silos", SILO, headers=rebound)
        self.assertEqual((403, "HOST_NOT_ALLOWED"), (answer.status, answer.reason))


if __name__ == "__main__":
    harness.main()
