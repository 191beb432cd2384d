"""What can go wrong between a client and a tracker: a process that stands still, a network that breaks."""

import contextlib
import select
import signal
import socket
import threading


# HTTP/2 (RFC 9113), as far as it takes to refuse a call; the statuses are entries of HPACK's static table.
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
HEADERS, SETTINGS, PING = 1, 4, 6
ACK, END_STREAM, END_HEADERS = 1, 1, 4
STATUS_HEADERS = {404: b"\x8d", 500: b"\x8e"}


def frame(kind, flags, stream, payload=b""):
    return len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + payload


@contextlib.contextmanager
def frozen(server):
    """The process lives, holds its connections, and does nothing."""
    server.process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        server.process.send_signal(signal.SIGCONT)


class Proxy:
    """Passes TCP connections on to an address that may change, until they are cut.

    With turn() it answers calls itself, over HTTP/2, as a proxy does that has no server behind it.
    """

    PASS, SILENT = None, 0

    def __init__(self, target):
        self.target = target
        self.status = self.PASS
        self.is_open = True
        self._flows = threading.Event()
        self._flows.set()
        self._pairs = []
        self._lock = threading.Lock()
        self._listener = socket.create_server(("127.0.0.1", 0))
        self._thread = threading.Thread(target=self._accept, daemon=True)
        self._thread.start()

    @property
    def address(self):
        return "%s:%d" % self._listener.getsockname()

    def _accept(self):
        while True:
            try:
                near, _ = self._listener.accept()
            except OSError:
                return
            if self.is_open:
                threading.Thread(target=self._serve, args=(near,), daemon=True).start()
            else:
                near.close()

    def _serve(self, near):
        if self.status is not self.PASS:
            self._answer(near, self.status)
            return
        host, port = self.target.rsplit(":", 1)
        try:
            far = socket.create_connection((host, int(port)))
        except OSError:
            near.close()
            return
        with self._lock:
            self._pairs.append((near, far))
        self._pass_on(near, far)

    def _answer(self, near, status):
        """Each call gets this HTTP status and nothing else, or no answer when the proxy is silent."""
        with self._lock:
            self._pairs.append((near,))
        with contextlib.suppress(OSError), near, near.makefile("rb") as received:
            received.read(len(PREFACE))
            near.sendall(frame(SETTINGS, 0, 0))
            while len(head := received.read(9)) == 9:
                kind, flags, stream = head[3], head[4], int.from_bytes(head[5:], "big")
                payload = received.read(int.from_bytes(head[:3], "big"))
                if kind in (SETTINGS, PING) and not flags & ACK:
                    near.sendall(frame(kind, ACK, 0, payload if kind == PING else b""))
                elif kind == HEADERS and status != self.SILENT:
                    near.sendall(frame(HEADERS, END_STREAM | END_HEADERS, stream, STATUS_HEADERS[status]))

    def turn(self, status):
        """From now on: PASS, SILENT, or the HTTP status of every answer. Breaks the connections that there are."""
        self.status = status
        self.cut()

    def _pass_on(self, near, far):
        other = {near: far, far: near}
        try:
            while True:
                for source in select.select([near, far], [], [])[0]:
                    data = source.recv(65536)
                    if not data:
                        return
                    self._flows.wait()
                    other[source].sendall(data)
        except (OSError, ValueError):
            pass
        finally:
            with self._lock:
                if (near, far) in self._pairs:
                    self._pairs.remove((near, far))
            near.close()
            far.close()

    @contextlib.contextmanager
    def delaying(self):
        """Holds all data back until the block ends."""
        self._flows.clear()
        try:
            yield
        finally:
            self._flows.set()

    def cut(self):
        """Breaks every connection; returns how many there were."""
        with self._lock:
            pairs = list(self._pairs)
        for pair in pairs:
            for end in pair:
                with contextlib.suppress(OSError):
                    end.shutdown(socket.SHUT_RDWR)
        return len(pairs)

    def close(self):
        self.is_open = False
        with contextlib.suppress(OSError):
            self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()
        self._thread.join()
        self.cut()
