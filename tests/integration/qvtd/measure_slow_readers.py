#!/usr/bin/python3
"""At which speeds the tracker closes an HTTP client that reads steadily, while the memory for answers is full.

Clients of one speed fill the memory with large lists, and one more client keeps asking for room. A run ends when the
tracker closes a reader, or has refused four requests, which takes 16 s.
A `used` connection has fetched one list at full speed before, so Linux has enlarged its receive buffer.

usage: measure_slow_readers.py new|used KB_A_SECOND...    with the qvtd in $QVT_BIN_DIR
"""

import contextlib
import http.client
import socket
import struct
import sys
import threading
import time

from imports import harness

SILOS = 48  # each adds 1 MB to a list, so that the kernel's buffers cannot take a whole list
REFUSALS = 4
READ_EVERY_S = 0.05
LAST_DATA_RECV_OFFSET = 52  # in struct tcp_info


class NoRoom(Exception):
    """The tracker has waited 4 s for room, and has closed no reader."""


def ask_for_list(connection: http.client.HTTPConnection) -> http.client.HTTPResponse:
    connection.request("GET", "/v1/silos")
    answer = connection.getresponse()
    if answer.status == 429:
        connection.close()
        raise NoRoom
    assert answer.status == 200, answer.read()
    return answer


class Reader(threading.Thread):
    """Reads a list at a steady speed, and records the longest time in which its kernel got no bytes."""

    def __init__(self, address: str, is_used: bool, bytes_a_second: int) -> None:
        super().__init__(daemon=True)
        self.connection = http.client.HTTPConnection(address, timeout=harness.PATIENCE_S)
        if is_used:
            ask_for_list(self.connection).read()

        self.answer = ask_for_list(self.connection)
        self.bytes_a_second = bytes_a_second
        self.longest_pause_ms = 0
        self.ends = threading.Event()

    def run(self) -> None:
        began_s, received = time.monotonic(), 0
        with contextlib.suppress(OSError, http.client.IncompleteRead):
            while not self.ends.wait(READ_EVERY_S):
                due = int((time.monotonic() - began_s) * self.bytes_a_second)
                received += len(self.answer.read(due - received))

                info = self.connection.sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 104)
                (pause_ms,) = struct.unpack_from("I", info, LAST_DATA_RECV_OFFSET)
                self.longest_pause_ms = max(self.longest_pause_ms, pause_ms)

    def finish(self) -> int:
        """Closes the connection. Returns the size of its receive buffer."""
        self.ends.set()
        self.join()
        with contextlib.closing(self.connection), self.answer:
            return self.connection.sock.getsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF)


def register_large_silos(server: harness.Server) -> None:
    messages = harness.messages()
    labels = {f"label-{number}": '"' * 16000 for number in range(32)}
    for number in range(SILOS):
        silo = messages.SiloInfo(silo_id=f"s{number}", address=f"host-{number}", port=1, labels=labels)
        server.stub().RegisterSilo(messages.RegisterSiloRequest(silo=silo), timeout=harness.PATIENCE_S)


def measure(is_used: bool, kb_a_second: int) -> None:
    with harness.Server(args=[harness.LONG_LEASES, "--max-message-bytes=64MiB"]) as server:
        register_large_silos(server)
        readers: list[Reader] = []
        refusals, is_closed = 0, False
        while refusals < REFUSALS and not is_closed:
            try:
                readers.append(Reader(server.http, is_used, kb_a_second * 1000))
                readers[-1].start()
            except NoRoom:
                refusals += 1
            is_closed = "connection closed" in server.log()

        buffers_kib = [reader.finish() // 1024 for reader in readers]

    result = "one was closed" if is_closed else "none was closed"
    pause_s = max(reader.longest_pause_ms for reader in readers) / 1000
    print(f"{kb_a_second} kB/s: {result}; longest pause {pause_s:.1f} s; "
          f"receive buffers of {min(buffers_kib)} to {max(buffers_kib)} KiB", flush=True)


if __name__ == "__main__":
    if len(sys.argv) < 3 or sys.argv[1] not in ("new", "used"):
        sys.exit(__doc__)
    for speed in sys.argv[2:]:
        measure(sys.argv[1] == "used", int(speed))
