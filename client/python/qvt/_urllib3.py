"""Pools of urllib3 that follow the rules of a call. They work with urllib3 1.26 and 2."""

import http.client
import time
from typing import Any

import urllib3

from ._attempts import CONNECT_S, IDLE_CONNECTIONS_MAX, IDLE_S, split_address


class Unreached(Exception):
    """The attempt has sent nothing. This is no OSError, so that urllib3 lets it pass."""


class _HeadReader:
    """Raises an error if the headers are cut off. http.client would take them for a response with an empty body."""

    def __init__(self, file: Any) -> None:
        self._file = file
        self.close = file.close

    def readline(self, limit: int) -> bytes:
        line: bytes = self._file.readline(limit)
        if not line.endswith(b"\n") and len(line) < limit:
            raise http.client.RemoteDisconnected("The silo closed the connection before the end of its headers")
        return line


class _Response(http.client.HTTPResponse):
    fp: Any

    def begin(self) -> None:
        file = self.fp
        self.fp = _HeadReader(file)
        try:
            super().begin()
        finally:
            if self.fp is not None:
                self.fp = file


class _Connection(urllib3.connection.HTTPConnection):
    response_class = _Response
    idle_since = 0.0
    timeout: float

    def connect(self) -> None:
        """Has a timeout of its own, because urllib3 would apply a short connect timeout to uploads too."""
        timeout_s = self.timeout
        self.timeout = min(timeout_s, CONNECT_S)
        try:
            super().connect()
        except (OSError, ValueError, urllib3.exceptions.HTTPError) as error:
            raise Unreached(f"{self.host}:{self.port}: {error}") from error
        finally:
            self.timeout = timeout_s

        self.sock.settimeout(timeout_s)


class _TlsConnection(_Connection, urllib3.connection.HTTPSConnection):
    pass


class Pool(urllib3.HTTPConnectionPool):
    """The connections to one silo. urllib3 itself would reuse a connection after any time."""

    ConnectionCls = _Connection

    def _get_conn(self, timeout: float | None = None) -> Any:
        connection = super()._get_conn(timeout)
        if time.monotonic() - connection.idle_since > IDLE_S:
            connection.close()
        return connection

    def _put_conn(self, connection: Any) -> None:
        if connection is not None:
            connection.idle_since = time.monotonic()
        super()._put_conn(connection)


class _TlsPool(Pool, urllib3.HTTPSConnectionPool):
    ConnectionCls = _TlsConnection


def make_pool(address: str, tls_name: str | None) -> Pool:
    """With `tls_name`, the pool uses TLS, and checks certificates for that name."""
    host, port = split_address(address)
    if tls_name is None:
        return Pool(host, port, maxsize=IDLE_CONNECTIONS_MAX)
    return _TlsPool(host, port, maxsize=IDLE_CONNECTIONS_MAX, server_hostname=tls_name)
