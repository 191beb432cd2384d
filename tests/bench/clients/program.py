"""The program whose CPU time packages.py measures. It runs under `qvtctl silo run`, and first prints its pid.

Each line on stdin is an order in JSON. The program makes the order's call or request `times` times, one after the other,
and then prints that number. A wrong answer ends the program.
"""

import asyncio
import functools
import inspect
import itertools
import json
import os
import socket
import sys
import time

import grpc
import httpx
import qvt
import qvt.grpc
import qvt.httpx
import qvt.requests
import requests

ENVIRON = {"REQUEST_METHOD": "GET", "SCRIPT_NAME": "", "PATH_INFO": "/orders/7", "HTTP_USER_AGENT": "bench"}
SCOPE = {"type": "http", "method": "GET", "path": "/orders/7", "raw_path": b"/orders/7", "root_path": ""}
HEADERS = [(b"host", b"orders"), (b"user-agent", b"bench"), (b"accept", b"*/*")]

actors = (f"order-{number}" for number in itertools.count())


def check(answer, body):
    if len(answer) != len(body):
        sys.exit(f"the answer has {len(answer)} bytes, not {len(body)}")


def connect_without_delay(*arguments, connect=socket.create_connection, **options):
    """Debian 12's httpcore leaves Nagle's algorithm on. Each small POST would then wait 40 ms, also without qvt."""
    connection = connect(*arguments, **options)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return connection


def prepare_requests(with_qvt, service, address, size):
    session = requests.Session()
    session.trust_env = False  # otherwise each call searches the environment, which would hide qvt's share
    url, body = f"http://{service if with_qvt else address}/echo", b"x" * size
    if with_qvt:
        session.mount(f"http://{service}/", qvt.requests.Adapter(qvt.Service(service, "1.0.0")))

    return lambda actor: check(session.post(url, body, headers={"qvt-actor": actor}, timeout=30).content, body)


def prepare_httpx(with_qvt, service, address, size):
    client = httpx.Client(transport=qvt.httpx.Transport(qvt.Service(service, "1.0.0")) if with_qvt else None)
    url, body = f"http://{service if with_qvt else address}/echo", b"x" * size

    return lambda actor: check(client.post(url, content=body, headers={"qvt-actor": actor}).content, body)


def prepare_async_httpx(with_qvt, service, address, size):
    client = httpx.AsyncClient(transport=qvt.httpx.Transport(qvt.Service(service, "1.0.0")) if with_qvt else None)
    url, body = f"http://{service if with_qvt else address}/echo", b"x" * size

    async def call(actor):
        check((await client.post(url, content=body, headers={"qvt-actor": actor})).content, body)

    return call


def prepare_grpc(with_qvt, service, address, size):
    channel = qvt.grpc.channel(qvt.Service(service, "1.0.0")) if with_qvt else grpc.insecure_channel(address)
    echo, body = channel.unary_unary("/bench.Echo/Echo"), b"x" * size

    def call(actor):
        check(echo(body, metadata=[("qvt-actor", actor)], timeout=30), body)

    call.channel = channel  # a channel closes when nothing refers to it
    return call


def prepare_wsgi(with_qvt, pause_s):
    def app(_environ, start_response):
        if pause_s:
            time.sleep(pause_s)
        start_response("200 OK", [("Content-Length", "2")])
        return [b"ok"]

    served = qvt.wsgi(app) if with_qvt else app

    def serve(actor):
        answer = served({**ENVIRON, "HTTP_QVT_ACTOR": actor}, lambda *_: None)
        check(b"".join(answer), b"ok")
        if hasattr(answer, "close"):
            answer.close()
        if pause_s:
            time.sleep(pause_s)

    return serve


def prepare_asgi(with_qvt, pause_s):
    async def app(_scope, _receive, send):
        await asyncio.sleep(pause_s)
        await send({"type": "http.response.start", "status": 200, "headers": [(b"content-length", b"2")]})
        await send({"type": "http.response.body", "body": b"ok"})

    async def discard(_message):
        pass

    served = qvt.asgi(app) if with_qvt else app
    silent_caller = asyncio.Queue()

    async def serve(actor):
        await served({**SCOPE, "headers": [*HEADERS, (b"qvt-actor", actor.encode())]}, silent_caller.get, discard)
        await asyncio.sleep(pause_s)

    return serve


SUBJECTS = {
    "requests": prepare_requests,
    "httpx": prepare_httpx,
    "httpx, async": prepare_async_httpx,
    "gRPC": prepare_grpc,
    "WSGI": prepare_wsgi,
    "ASGI": prepare_asgi,
}


@functools.cache
def prepare(subject, **order):
    return SUBJECTS[subject](**order)


async def repeat_async(call, times):
    for _ in range(times):
        await call(next(actors))


def repeat(runner, call, times):
    if inspect.iscoroutinefunction(call):
        runner.run(repeat_async(call, times))
        return

    for _ in range(times):
        call(next(actors))


def main():
    socket.create_connection = connect_without_delay
    print(os.getpid(), flush=True)
    with asyncio.Runner() as runner:
        for line in sys.stdin:
            order = json.loads(line)
            times = order.pop("times")
            repeat(runner, prepare(**order), times)
            print(times, flush=True)


if __name__ == "__main__":
    main()
