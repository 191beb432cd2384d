#!/usr/bin/python3
"""qvt.grpc.channel and qvt.grpc.Counter, with threads and with grpc.aio. Messages are plain bytes."""

import asyncio
import concurrent.futures
import contextlib
import os
import queue
import socket
import threading
from pathlib import Path
from unittest import mock

import grpc
from imports import certificates, harness
from python_case import Case, in_background

import qvt
import qvt.grpc
from qvt.grpc import _blocking

Code = grpc.StatusCode
KINDS = {"Unary": "unary_unary", "Repeat": "unary_stream", "Join": "stream_unary", "Echo": "stream_stream"}


class Stub:
    """Like a generated stub of a new grpcio."""

    def __init__(self, channel, **options):
        for name, kind in KINDS.items():
            make = getattr(channel, kind)
            setattr(self, name, make(f"/Test/{name}", request_serializer=None, response_deserializer=None, **options))


class Program:
    """The request says how to answer."""

    def __init__(self):
        self.seen = []
        self.ended = threading.Event()
        self.on_drop = None

    def Unary(self, request, context):
        self.seen.append((request, dict(context.invocation_metadata())))
        if request == b"drop":
            self.on_drop()
        if request in (b"drop", b"hang"):
            context.add_callback(self.ended.set)
            self.ended.wait(3)
        if request == b"abort":
            context.abort(Code.UNAVAILABLE, "busy")
        if request == b"missing":
            context.set_code(Code.NOT_FOUND)
        if request == b"raise":
            raise RuntimeError("broken")
        return None if request == b"none" else request

    def Repeat(self, request, context):
        yield b"first"
        yield self.Unary(request, context)

    def Join(self, requests, context):
        return b"".join(requests)

    def Echo(self, requests, context):
        yield from requests


class AioProgram:
    async def Unary(self, request, context):
        if request == b"hang":
            await asyncio.sleep(600)
        if request == b"abort":
            await context.abort(Code.UNAVAILABLE, "busy")
        if request == b"missing":
            context.set_code(Code.NOT_FOUND)
        if request == b"raise":
            raise RuntimeError("broken")
        return None if request == b"none" else request

    async def Repeat(self, request, context):
        yield b"first"
        yield await self.Unary(request, context)

    async def Join(self, requests, context):
        return b"".join([request async for request in requests])

    async def Echo(self, requests, context):
        while (request := await context.read()) is not grpc.aio.EOF:
            await context.write(request)


def handlers_of(program):
    methods = {
        name: getattr(grpc, f"{kind}_rpc_method_handler")(getattr(program, name), response_serializer=bytes)
        for name, kind in KINDS.items()
    }
    return [grpc.method_handlers_generic_handler("Test", methods)]


class Relay:
    """Stands before a server, so that a test can break its connections as a crash would."""

    def __init__(self, port):
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port = self._listener.getsockname()[1]
        self.open = []
        in_background(self._accept, port)

    def _accept(self, port):
        with contextlib.suppress(OSError):
            while True:
                caller, server = self._listener.accept()[0], socket.create_connection(("127.0.0.1", port))
                self.open.append(caller)
                in_background(self._copy, caller, server)
                in_background(self._copy, server, caller)

    def _copy(self, source, target):
        with source, contextlib.suppress(OSError):
            while data := source.recv(65536):
                target.sendall(data)
            target.shutdown(socket.SHUT_RDWR)
        if source in self.open:
            self.open.remove(source)

    def drop(self):
        for connection in self.open.copy():
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)

    def close(self):
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()


class GrpcCase(Case):
    def setUp(self):
        super().setUp()
        self.program = Program()

    def grpc_server(self, credentials=None, interceptors=()):
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(8), handlers_of(self.program), interceptors)
        address = "127.0.0.1:0"
        port = server.add_secure_port(address, credentials) if credentials else server.add_insecure_port(address)
        server.start()
        self.addCleanup(server.stop, 0)
        self.addCleanup(self.program.ended.set)
        return port


class Rules:
    """A subclass has `unary`, which makes a unary call in its own way."""

    def setUp(self):
        super().setUp()
        self.runner = self.enterContext(asyncio.Runner())

    def connect(self, credentials=None, **options):
        self.channel = qvt.grpc.channel(self.service(**options), credentials)
        self.addCleanup(self.runner.run, self.close(self.channel))
        self.stub = Stub(self.channel, _registered_method=True)

    async def close(self, channel):
        await channel.close()

    def relayed_silo(self):
        relay = Relay(self.grpc_server())
        self.addCleanup(relay.close)
        self.program.on_drop = relay.drop
        relay.silo = self.register(relay.port)
        return relay

    def code_of(self, request, **options):
        with self.assertRaises(grpc.RpcError) as caught:
            self.unary(request, **options)
        self.assertNotIsInstance(caught.exception, qvt.NotRun)
        return caught.exception.code()

    def test_a_call_passes_dead_and_silent_silos_and_ignores_proxies(self):
        self.register(harness.free_port(), "--zone", "near")
        self.register(self.silent_port(), "--zone", "near")
        self.register(self.grpc_server())
        self.connect(zone="near")

        with mock.patch.dict(os.environ, grpc_proxy=f"http://127.0.0.1:{harness.free_port()}", no_grpc_proxy="other"):
            self.assertEqual(self.unary(b"hello", metadata=[("qvt-actor", "zoë")]), b"hello")

        self.assertEqual((self.outcomes(), self.actors()), (["unreached"] * 2, {"zoë"}))
        self.assertEqual(self.program.seen[0][1]["qvt-actor-bin"], "zoë".encode())

    def test_a_call_that_no_silo_takes_is_not_run(self):
        self.connect()

        with self.assertRaisesRegex(qvt.NotRun, self.name) as caught:
            self.unary(b"hello", timeout=0.2)
        self.assertIsInstance(caught.exception, grpc.RpcError)
        self.assertEqual(caught.exception.code(), Code.UNAVAILABLE)

    def test_unavailable_from_the_program_is_an_answer(self):
        self.register(self.grpc_server())
        self.connect()

        self.assertEqual(self.code_of(b"abort", metadata=[("idempotency-key", "7")]), Code.UNAVAILABLE)
        self.assertEqual((len(self.program.seen), self.outcomes()), (1, []))

    def test_a_lost_call_is_repeated_only_with_a_key(self):
        self.relayed_silo()
        self.connect()

        self.assertEqual(self.code_of(b"drop"), Code.UNAVAILABLE)
        self.assertEqual((len(self.program.seen), self.outcomes()), (1, ["lost"]))

        self.assertEqual(self.code_of(b"drop", metadata=[("idempotency-key", "7")]), Code.UNAVAILABLE)
        self.assertEqual(len(self.program.seen), 1 + 4)

    def test_a_connection_that_has_closed_between_calls_loses_no_call(self):
        relay = self.relayed_silo()
        self.connect()
        self.unary(b"hello")

        relay.drop()
        self.runner.run(asyncio.sleep(0.2))

        self.assertEqual((self.unary(b"again"), self.outcomes()), (b"again", []))

    def test_a_timeout_is_reported(self):
        self.register(self.grpc_server())
        self.connect()
        self.unary(b"hello")

        self.assertEqual((self.code_of(b"hang", timeout=0.5), self.outcomes()), (Code.DEADLINE_EXCEEDED, ["timeout"]))

    def test_the_channel_of_an_unused_silo_is_closed(self):
        relay = self.relayed_silo()
        self.connect()
        self.unary(b"hello")
        self.register(self.grpc_server())
        self.ctl("silo", "cordon", relay.silo)

        with mock.patch("qvt._silos._UNUSED_S", 0.1):
            harness.until(lambda: self.unary(b"hello") and not relay.open, what="the end of the connection")

    def test_tls_checks_the_name_of_the_service(self):
        authority = certificates.Authority(self.folder, "authority")
        for name, flags in ("stock", ["--zone", "near"]), (self.name, []):
            files = authority.sign(name, dns=[name], addresses=["127.0.0.1"])
            pair = Path(files.key).read_bytes(), Path(files.certificate).read_bytes()
            self.register(self.grpc_server(grpc.ssl_server_credentials([pair])), *flags)
        self.register(self.grpc_server(), "--zone", "near")

        self.connect(grpc.ssl_channel_credentials(Path(authority.files.certificate).read_bytes()), zone="near")

        self.assertEqual((self.unary(b"hello"), self.outcomes()), (b"hello", ["unreached"] * 2))


class Passing(grpc.UnaryUnaryClientInterceptor, grpc.UnaryStreamClientInterceptor):
    def intercept_unary_unary(self, continuation, details, request):
        return continuation(details, request)

    intercept_unary_stream = intercept_unary_unary


class Blocking(Rules, GrpcCase):
    def unary(self, request, **options):
        return self.stub.Unary(request, **options)

    def test_all_kinds_of_calls_work_also_behind_an_interceptor(self):
        self.register(self.grpc_server())
        self.connect()
        grpc.channel_ready_future(self.channel).result()

        for stub in self.stub, Stub(grpc.intercept_channel(self.channel, Passing())):
            self.assertEqual(stub.Unary.with_call(b"a")[1].code(), Code.OK)
            self.assertEqual(list(stub.Repeat(b"a")), [b"first", b"a"])
            self.assertEqual(stub.Join(iter([b"a", b"b"])), b"ab")
            self.assertEqual(stub.Join.future(iter([b"a", b"b"])).result(), b"ab")
            self.assertEqual(list(stub.Echo(iter([b"a", b"b"]))), [b"a", b"b"])

    def test_not_run_passes_an_interceptor(self):
        self.connect()
        stub = Stub(grpc.intercept_channel(self.channel, Passing()))

        self.assertRaises(qvt.NotRun, stub.Unary, b"a", timeout=0.1)
        self.assertRaises(qvt.NotRun, list, stub.Repeat(b"a", timeout=0.1))

    def test_a_lost_stream_is_reported_and_not_repeated(self):
        self.relayed_silo()
        self.connect()

        self.assertRaises(grpc.RpcError, list, self.stub.Repeat(b"drop", metadata=[("idempotency-key", "7")]))
        self.assertEqual((harness.until(self.outcomes), len(self.program.seen)), (["lost"], 1))

    def test_a_stream_that_the_program_drops_is_cancelled(self):
        self.register(self.grpc_server())
        self.connect()

        stream = self.stub.Repeat(b"hang")
        harness.until(lambda: self.program.seen)
        del stream

        self.assertTrue(self.program.ended.wait(2))

    def test_a_closed_channel_refuses_calls(self):
        with qvt.grpc.channel(self.service()) as channel:
            stub = Stub(channel)

        self.assertRaisesRegex(ValueError, "closed channel", stub.Unary, b"a")


class Futures(Rules, GrpcCase):
    def unary(self, request, **options):
        return self.stub.Unary.future(request, **options).result()

    def test_futures_that_end_as_unavailable_share_their_wait(self):
        self.register(self.grpc_server())
        self.connect()

        with mock.patch.object(_blocking, "_leaves_state", wraps=_blocking._leaves_state) as waits:
            futures = [self.stub.Unary.future(b"abort") for _ in range(100)]
            self.assertEqual({future.code() for future in futures}, {Code.UNAVAILABLE})

        # Each of these waits holds up all other futures of the channel.
        self.assertLess(sum(call.args[2] == _blocking.STATE_LAG_S for call in waits.call_args_list), 100)

    def test_a_future_can_be_cancelled(self):
        self.register(self.grpc_server())
        self.connect()
        done = queue.Queue()

        future = self.stub.Unary.future(b"hang")
        future.add_done_callback(done.put)
        self.assertRaises(grpc.FutureTimeoutError, future.result, 0.05)

        self.assertTrue(future.cancel())
        self.assertRaises(grpc.FutureCancelledError, future.result)
        self.assertIs(done.get(timeout=harness.PATIENCE_S), future)
        self.assertEqual((future.code(), self.outcomes()), (Code.CANCELLED, []))


class Aio(Rules, GrpcCase):
    def unary(self, request, **options):
        async def call():
            return await self.stub.Unary(request, **options)

        return self.runner.run(call())

    def test_all_kinds_of_calls_work(self):
        async def call():
            self.assertEqual(await self.stub.Unary(b"a").code(), Code.OK)
            self.assertEqual([message async for message in self.stub.Repeat(b"a")], [b"first", b"a"])
            self.assertEqual(await self.stub.Join(iter([b"a", b"b"])), b"ab")

            echo = self.stub.Echo()
            await echo.write(b"a")
            self.assertEqual(await echo.read(), b"a")
            await echo.done_writing()
            self.assertEqual((await echo.read(), await echo.code(), echo.done()), (grpc.aio.EOF, Code.OK, True))

        self.register(self.grpc_server())
        self.connect()
        self.runner.run(call())

    def test_a_call_is_cancelled_with_the_task_that_awaits_it(self):
        async def call():
            hanging = self.stub.Unary(b"hang")
            with self.assertRaises(TimeoutError):
                await asyncio.wait_for(hanging, 0.5)
            self.assertEqual((hanging.cancelled(), await hanging.code()), (True, Code.CANCELLED))

        self.register(self.grpc_server())
        self.connect()
        self.runner.run(call())
        self.assertTrue(self.program.ended.wait(2))

    def test_a_lost_stream_is_reported(self):
        async def call():
            with self.assertRaises(grpc.aio.AioRpcError):
                async for _ in self.stub.Repeat(b"drop"):
                    pass
            return await asyncio.to_thread(harness.until, self.outcomes)

        self.relayed_silo()
        self.connect()
        self.assertEqual(self.runner.run(call()), ["lost"])


class Counting(GrpcCase):
    def start_aio_server(self, program):
        async def start():
            counters = [qvt.grpc.Counter(), qvt.grpc.Counter()]
            server = grpc.aio.server(handlers=handlers_of(program), interceptors=counters)
            port = server.add_insecure_port("127.0.0.1:0")
            await server.start()
            return server, port

        loop = asyncio.new_event_loop()
        thread = threading.Thread(target=loop.run_forever)
        thread.start()
        self.addCleanup(loop.close)
        self.addCleanup(thread.join)
        self.addCleanup(loop.call_soon_threadsafe, loop.stop)

        server, port = asyncio.run_coroutine_threadsafe(start(), loop).result()
        self.addCleanup(lambda: asyncio.run_coroutine_threadsafe(server.stop(0), loop).result())
        return port

    def check_results(self, port, results_if_left):
        channel = self.enterContext(grpc.insecure_channel(f"127.0.0.1:{port}", [("grpc.enable_http_proxy", 0)]))
        stub = Stub(channel)
        stub.Unknown = channel.unary_unary("/Test/Unknown")

        for name, request, results in [
            ("Unary", b"hello", ["grpc:0"]),
            ("Unary", b"missing", ["grpc:5"]),
            ("Unary", b"abort", ["grpc:14"]),
            ("Unary", b"raise", ["grpc:2"]),
            ("Unary", b"none", ["grpc:13"]),
            ("Unknown", b"hello", ["grpc:12"]),
            ("Repeat", b"hello", ["open", "grpc:0"]),
            ("Repeat", b"raise", ["open", "grpc:2"]),
            ("Join", iter([b"a"]), ["open", "grpc:0"]),
            ("Echo", iter([b"a"]), ["open", "grpc:0"]),
            *([("Unary", b"hang", results_if_left)] if results_if_left else []),
        ]:
            with self.subTest(name=name, request=request), mock.patch("logging.Logger.handle"):
                self.tap.lines.clear()
                with contextlib.suppress(grpc.RpcError):
                    list(getattr(stub, name)(request, timeout=0.5 if request == b"hang" else None))
                self.assertEqual(self.results(f"/Test/{name}"), results)

    def test_a_server_with_threads_counts_each_call_once(self):
        self.check_results(self.grpc_server(interceptors=[qvt.grpc.Counter(), qvt.grpc.Counter()]), ["left"])

    def test_an_aio_server_counts_each_call_once(self):
        self.check_results(self.start_aio_server(AioProgram()), ["left"])

    def test_an_aio_server_counts_the_calls_of_plain_functions(self):
        self.check_results(self.start_aio_server(self.program), None)


if __name__ == "__main__":
    harness.main()
