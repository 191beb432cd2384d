"""A daemon closes all descriptors after its fork. Its own files then get the numbers of our sockets."""

import os
import socket


class OwnSocket:
    """Knows whether the descriptor still belongs to the socket, and never closes a file of the program."""

    def __init__(self, stream: socket.socket) -> None:
        self.stream = stream
        self._status = os.fstat(stream.fileno())

    def is_intact(self) -> bool:
        try:
            return os.path.samestat(self._status, os.fstat(self.stream.fileno()))
        except OSError:
            return False

    def close(self) -> None:
        if self.is_intact():
            self.stream.close()
        elif self.stream.fileno() >= 0:
            self.stream.detach()

    __del__ = close
