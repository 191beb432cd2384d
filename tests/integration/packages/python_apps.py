"""A WSGI and an ASGI application whose paths choose how they answer. Both are wrapped twice."""

import asyncio
import os
import socket
import time

import qvt


def parts(path):
    yield b"part"
    if path == "/raises-in-body":
        raise RuntimeError("broken")
    while path == "/endless":
        time.sleep(0.02)
        yield b"part"


def plain_wsgi(environ, respond):
    path = environ["PATH_INFO"]
    if path == "/crashes":
        if os.fork() == 0:
            time.sleep(600)
        os._exit(1)
    if path == "/shuts-down":
        environ["gunicorn.socket"].shutdown(socket.SHUT_RDWR)
    if path == "/closes":
        environ["gunicorn.socket"].close()
    if path == "/late":
        environ["gunicorn.socket"].recv(1)

    length = {"/short": "9", "/sized": "4"}.get(path)
    write = respond("503 Busy" if path == "/busy" else "200 OK", [("Content-Length", length)] if length else [])
    if path == "/raises":
        raise RuntimeError("broken")
    if path == "/writes":
        write(b"part")
    if path == "/file":
        return environ["wsgi.file_wrapper"](open(__file__, "rb"))
    return parts(path) if path in ("/raises-in-body", "/endless", "/stream", "/sized") else [b"part"]


async def plain_asgi(scope, receive, send):
    path = scope["path"]
    while path == "/late" and (await receive())["type"] != "http.disconnect":
        pass

    length = {"/short": b"9", "/sized": b"4", "/busy": b"4"}.get(path)
    headers = [(b"content-length", length)] if length else []
    await send({"type": "http.response.start", "status": 503 if path == "/busy" else 200, "headers": headers})
    if path == "/raises":
        raise RuntimeError("broken")

    await send({"type": "http.response.body", "body": b"part", "more_body": not length})
    while path == "/endless" and (await receive())["type"] != "http.disconnect":
        await asyncio.sleep(0)
    if path == "/stream":
        await send({"type": "http.response.body"})
    if path == "/sized":
        raise RuntimeError("a task in the background has failed")


wsgi_app = qvt.wsgi(qvt.wsgi(plain_wsgi, ignore=["/metrics"]), ignore=["/metrics"])
asgi_app = qvt.asgi(qvt.asgi(plain_asgi, ignore=["/metrics"]), ignore=["/metrics"])
