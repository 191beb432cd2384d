#!/usr/bin/python3
"""The proxy goes on reporting and serving while it closes thousands of streams. The test prints its figures."""

import asyncio
import itertools
import multiprocessing
import re
import resource
import socket
import time
import urllib.request

from imports import harness
from proxy_case import ProxyCase

STREAMS = 8000
UPGRADE = b"connection: upgrade\r\nupgrade: websocket\r\n"


def serve_streams(listener):
    async def answer(reader, writer):
        try:
            head = await reader.readuntil(b"\r\n\r\n")
            if b"upgrade" in head:
                writer.write(b"HTTP/1.1 101 OK\r\n%ssec-websocket-accept: ICX+Yqv66kxgM0FcWaLWlFLwTAI=\r\n\r\n" % UPGRADE)
            elif b"/events" in head:
                writer.write(b"HTTP/1.1 200 OK\r\ncontent-type: text/event-stream\r\n\r\n")
            else:
                writer.write(b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 3\r\n\r\nnew")
            await reader.read()
        except (asyncio.IncompleteReadError, ConnectionError):
            pass  # a check sends nothing, and HAProxy resets the streams that it closes
        writer.close()

    async def serve():
        await (await asyncio.start_server(answer, sock=listener)).serve_forever()

    asyncio.run(serve())


class ManyStreams(ProxyCase):
    def open_stream(self, key, is_websocket):
        stream = self.enterContext(socket.create_connection(("127.0.0.1", self.port), harness.PATIENCE_S))
        more = UPGRADE + b"sec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\r\n" if is_websocket else b""
        stream.sendall(b"GET /events HTTP/1.1\r\nhost: a\r\nqvt-actor: %s\r\n%s\r\n" % (key.encode(), more))
        self.assertIn(b" 101 " if is_websocket else b" 200 ", stream.recv(4096))

    def count_open_streams(self):
        return int(re.search(r"(?m)^qvt.Order,new_[^,]*,\d+,\d+,(\d+)", self.haproxy.ask("show stat"))[1])

    def count_reports(self):
        with urllib.request.urlopen(f"http://{self.server.http}/metrics") as answer:
            return re.search(r"_total\{.*ReportProxy.* (\d+)", answer.read().decode())[1]

    def test_a_rollback_closes_all_streams_and_delays_no_report(self):
        limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        silo = multiprocessing.Process(target=serve_streams, args=(listener,))
        silo.start()
        self.addCleanup(silo.kill)

        self.haproxy.config.write_text(f"global\n    nbthread 2\n    maxconn {STREAMS + 500}\n")
        self.begin(flags=["--server-timeout=1h", "--client-timeout=1h"])
        self.add("old")
        self.start_rollout()
        self.offer("new", listener.getsockname()[1], version="2.0.0")
        self.route().until_says("silos 2,")
        old_key, new_key = self.key_on("old"), self.key_on("new")
        for number in range(STREAMS):
            self.open_stream(new_key, is_websocket=number % 2 == 0)
        self.assertEqual(STREAMS, self.count_open_streams())

        self.ctl("rollout", "rollback", "Order")
        began, first_seen, latencies = time.monotonic(), {}, []
        while self.count_open_streams() > 0:
            asked = time.monotonic()
            self.assertLess(asked - began, 3 * harness.PATIENCE_S)
            self.assertEqual("old", self.get(old_key))
            latencies.append(time.monotonic() - asked)
            first_seen.setdefault(self.count_reports(), asked)
            time.sleep(0.02)

        ended = time.monotonic()
        gap = max(later - earlier for earlier, later in itertools.pairwise([*first_seen.values(), ended]))
        print(f"closed in {ended - began:.1f} s; longest gap between reports {gap:.1f} s; other requests: "
              f"median {1000 * sorted(latencies)[len(latencies) // 2]:.1f} ms, at most {1000 * max(latencies):.0f} ms")
        self.assertLess(gap, 3)


if __name__ == "__main__":
    harness.main()
