"""Asks with a ping of HTTP/2 whether a tracker serves a connection."""

PING = b"\x00\x00\x08\x06\x00\x00\x00\x00\x00standing"
PING_ANSWER = b"\x00\x00\x08\x06\x01\x00\x00\x00\x00standing"
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00" + PING


def is_served(connection):
    """Whether the PING of the preface is answered before the server closes the connection."""
    got = b""
    while PING_ANSWER not in got:
        some = connection.recv(4096)
        if not some:
            return False
        got += some
    return True
