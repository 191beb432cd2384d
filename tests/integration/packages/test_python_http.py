#!/usr/bin/python3
"""The rules of a call, for requests and for both clients of httpx, against scripted silos."""

import asyncio
import concurrent.futures
import contextlib
import os
import pickle
import signal
import ssl
import threading
import time
from unittest import mock

import httpx
import requests
import uvloop
from imports import certificates, harness
from python_case import Case, answer

import qvt
import qvt.httpx
import qvt.requests

CUT_OFF = [
    b"HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\npart",
    b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n4\r\npart\r\n",
    b"HTTP/1.1 200 OK\r\ncontent-type: text/plain\r\n",
]


def redirect_to(location):
    return answer(b"", 302, b"set-cookie: cart=7\r\nlocation: %s\r\n" % location.encode())


class Rules:
    """A subclass has `connect`, which returns a function that makes a call, and the errors of its library."""

    def assert_may_have_run(self, call, *arguments, **options):
        with self.assertRaises(self.library_error) as caught:
            call(*arguments, **options)
        self.assertNotIsInstance(caught.exception, qvt.NotRun)
        return caught.exception

    def tls_silo(self, name, wants_certificate=False):
        """Returns the authority, and the list of names that clients send in their handshakes."""
        authority = certificates.Authority(self.folder, "authority")
        files = authority.sign("silo", dns=[name], addresses=["127.0.0.1"])
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=authority.files.certificate)
        context.load_cert_chain(files.certificate, files.key)
        context.verify_mode = ssl.CERT_REQUIRED if wants_certificate else ssl.CERT_NONE

        names = []
        context.sni_callback = lambda _socket, name, _context: names.append(name)
        self.silo(tls=context)
        return authority, names

    def test_the_silo_gets_the_request_as_if_it_had_the_name_of_the_service(self):
        self.silo(answer(b"broken", 500))

        response = self.connect()("POST", "/a%20b?c=d", body=b"order", headers={"qvt-actor": "zoë\\".encode()})

        self.assertEqual((response.status_code, response.text), (500, "broken"))
        self.assertEqual(str(response.url), f"http://{self.name}/a%20b?c=d")
        [seen] = self.seen
        self.assertEqual((seen.path, seen.headers.get_all("host"), seen.body), ("/a%20b?c=d", [self.name], b"order"))
        self.assertEqual(self.actors(), {"zoë\\\\"})

    def test_a_call_passes_dead_silent_and_refusing_silos(self):
        self.register(self.silent_port(), "--zone", "near")
        self.register(harness.free_port(), "--zone", "near")
        self.silo(answer(status=421), flags=["--zone", "near"])
        self.silo(answer(b"good"))

        self.assertEqual(self.connect(zone="near")("POST", "/", body=b"x").text, "good")
        self.assertEqual(sorted(self.outcomes()), ["refused", "unreached", "unreached"])

    def test_a_call_that_no_silo_takes_is_not_run(self):
        self.register(harness.free_port())

        with self.assertRaisesRegex(qvt.NotRun, self.name) as caught:
            self.connect()("POST", "/", timeout=0.3)
        self.assertIsInstance(caught.exception, self.connection_error)

    def test_a_lost_call_is_repeated_only_if_it_is_safe(self):
        self.silo(b"", closes=True)
        self.silo(b"", closes=True)
        call = self.connect()

        for method in "POST", "PUT":
            self.assert_may_have_run(call, method, "/")
        self.assertEqual([seen.method for seen in self.seen], ["POST", "PUT"])

        for method, headers in ("GET", {}), ("POST", {"Idempotency-Key": "7"}):
            self.seen.clear()
            self.assert_may_have_run(call, method, "/", headers=headers)
            self.assertIn(len(self.seen), (2, 3, 4))

    def test_a_streamed_body_is_sent_once(self):
        self.register(harness.free_port(), "--zone", "near")
        self.silo(answer(status=421))
        self.silo(answer(status=421))

        with self.assertRaises(qvt.NotRun):
            self.connect(zone="near")("POST", "/", body=self.streamed([b"a", b"b"]), headers={"Idempotency-Key": "7"})
        self.assertEqual([seen.body for seen in self.seen], [b"ab"])

    def test_a_call_that_times_out_is_not_repeated(self):
        self.silo(lambda _: time.sleep(3) or b"")

        self.assertIsInstance(self.assert_may_have_run(self.connect(), "GET", "/", timeout=0.5), self.timeout_error)
        self.assertEqual((len(self.seen), self.outcomes()), (1, ["timeout"]))

    def test_a_response_that_is_cut_off_is_an_error(self):
        self.silo(lambda seen: CUT_OFF[int(seen.path[1:])], closes=True)
        call = self.connect()

        for index in range(len(CUT_OFF)):
            self.assert_may_have_run(call, "POST", f"/{index}")
        self.assertEqual(self.outcomes(), ["lost"] * len(CUT_OFF))

    def test_an_idle_connection_is_reused_for_one_second(self):
        self.silo()
        call = self.connect()

        for pause_s in 0, 0, 1.1:
            time.sleep(pause_s)
            call("GET", "/")

        first, second, third = (seen.port for seen in self.seen)
        self.assertEqual((second == first, third == first), (True, False))

    def test_the_pools_of_unused_silos_are_closed(self):
        ann = self.silo(answer(b"ann"))
        call = self.connect()
        call("GET", "/")
        self.silo(answer(b"bob"))
        self.ctl("silo", "cordon", ann)

        with mock.patch("qvt._silos._UNUSED_S", 0.1):
            harness.until(lambda: call("GET", "/") and self.seen[0].port in self.closed_ports)

    def test_an_upload_may_take_longer_than_connecting(self):
        self.silo(delay_s=1.2)

        self.assertEqual(self.connect()("POST", "/", body=bytes(20_000_000)).text, "ok")

    def test_redirects_and_cookies_work_and_proxies_are_ignored(self):
        self.silo(lambda seen: redirect_to("/next") if seen.path == "/" else answer())
        proxy = f"http://user:password@127.0.0.1:{self.http_server(answer(b'proxy'))}"

        with mock.patch.dict(os.environ, http_proxy=proxy, all_proxy=proxy, no_proxy="", NO_PROXY=""):
            response = self.connect()("GET", "/")

        self.assertEqual((response.text, str(response.url)), ("ok", f"http://{self.name}/next"))
        headers = self.seen[1].headers
        self.assertEqual((headers["cookie"], headers["proxy-authorization"]), ("cart=7", None))

    def test_a_redirect_to_another_host_leaves_the_service(self):
        self.silo(redirect_to(f"http://127.0.0.1:{self.http_server(answer(b'elsewhere'))}/"))

        with mock.patch.dict(os.environ, no_proxy="*"):
            self.assertEqual(self.connect()("GET", "/").text, "elsewhere")

    def test_https_checks_the_name_of_the_service(self):
        authority, names = self.tls_silo(self.name, wants_certificate=True)
        files = authority.sign("caller")

        call = self.connect("https", verify=authority.files.certificate, cert=(files.certificate, files.key))

        self.assertEqual((call("GET", "/").text, names), ("ok", [self.name]))

    def test_https_refuses_a_certificate_that_has_only_the_address(self):
        authority, _ = self.tls_silo("stock")

        with self.assertRaisesRegex(qvt.NotRun, "(?i)hostname"):
            self.connect("https", verify=authority.files.certificate)("GET", "/", timeout=1)
        self.assertEqual(self.seen, [])

    def test_https_never_falls_back_to_plain_text(self):
        self.silo()

        with self.assertRaises(qvt.NotRun):
            self.connect("https")("GET", "/", timeout=0.3)
        self.assertEqual(self.seen, [])

    def test_an_actor_that_is_too_long_is_refused(self):
        with self.assertRaisesRegex(qvt.SetupError, "qvt-actor is too long"):
            self.connect()("GET", "/", headers={"qvt-actor": "a" * 20000})


class Requests(Rules, Case):
    library_error = requests.RequestException
    connection_error = requests.ConnectionError
    timeout_error = requests.ReadTimeout
    streamed = iter

    def connect(self, scheme="http", zone="", **tls):
        self.session = self.enterContext(requests.Session())
        self.session.mount(f"{scheme}://{self.name}/", qvt.requests.Adapter(self.service(zone=zone)))

        def call(method, path, body=None, **options):
            return self.session.request(method, f"{scheme}://{self.name}{path}", data=body, **tls | options)

        return call

    def test_an_actor_is_sent_as_utf_8_also_if_it_comes_from_a_served_request(self):
        self.silo()
        call = self.connect()

        call("GET", "/", headers={"QVT-Actor": "zoë"})
        call("GET", "/", headers={"qvt-actor": self.seen[0].headers["qvt-actor"]})

        self.assertEqual([seen.headers["qvt-actor"].encode("latin-1") for seen in self.seen], ["zoë".encode()] * 2)
        self.assertEqual(self.actors(), {"zoë"})

    def test_a_safe_call_is_repeated_if_its_body_is_cut_off(self):
        self.silo(CUT_OFF[0], closes=True, flags=["--zone", "near"])
        self.silo()

        self.assertEqual((self.connect(zone="near")("GET", "/").text, self.outcomes()), ("ok", ["lost"]))

    def test_a_stream_that_is_cut_off_is_an_error(self):
        self.silo(CUT_OFF[0], closes=True)
        response = self.connect()("GET", "/", stream=True)

        self.assertEqual(response.raw.read(2), b"pa")
        self.assert_may_have_run(lambda: response.content)
        self.assertEqual(self.outcomes(), ["lost"])

    def test_digest_authentication_and_hooks_work(self):
        challenge = answer(b"", 401, b'www-authenticate: Digest realm="a", nonce="b"\r\n')
        self.silo(lambda seen: answer() if seen.headers["authorization"] else challenge)
        statuses = []

        hooks = {"response": lambda response, **_: statuses.append(response.status_code)}
        self.connect()("GET", "/", auth=requests.auth.HTTPDigestAuth("ann", "secret"), hooks=hooks)

        self.assertEqual(statuses, [200])

    def test_a_checked_connection_serves_no_request_that_trusts_other_authorities(self):
        authority, _ = self.tls_silo(self.name)
        call = self.connect("https")

        call("GET", "/", verify=authority.files.certificate)
        with self.assertRaises(qvt.NotRun):
            call("GET", "/", timeout=0.3)

    def test_threads_share_a_session_that_has_been_pickled(self):
        self.silo(lambda seen: answer(seen.path.encode()))
        call = self.connect()
        self.session = self.enterContext(pickle.loads(pickle.dumps(self.session)))

        paths = [f"/{number}" for number in range(100)]
        with concurrent.futures.ThreadPoolExecutor(40) as threads:
            self.assertEqual(list(threads.map(lambda path: call("GET", path).text, paths)), paths)


class Httpx(Rules, Case):
    library_error = httpx.TransportError
    connection_error = httpx.ConnectError
    timeout_error = httpx.ReadTimeout
    streamed = iter

    def connect(self, scheme="http", zone="", **tls):
        transport = qvt.httpx.Transport(self.service(zone=zone), **tls)
        client = httpx.Client(base_url=f"{scheme}://{self.name}", transport=transport, follow_redirects=True)
        self.enterContext(client)
        return lambda method, path, body=None, **options: client.request(method, path, content=body, **options)


class AsyncHttpx(Rules, Case):
    library_error = httpx.TransportError
    connection_error = httpx.ConnectError
    timeout_error = httpx.ReadTimeout

    async def streamed(self, parts):
        for part in parts:
            yield part

    def connect(self, scheme="http", zone="", make_loop=None, **tls):
        transport = qvt.httpx.Transport(self.service(zone=zone), **tls)
        self.client = httpx.AsyncClient(base_url=f"{scheme}://{self.name}", transport=transport, follow_redirects=True)
        self.run_in_loop = self.enterContext(asyncio.Runner(loop_factory=make_loop)).run
        self.addCleanup(lambda: self.run_in_loop(self.client.aclose()))

        def call(method, path, body=None, **options):
            return self.run_in_loop(self.client.request(method, path, content=body, **options))

        return call

    def test_a_blocked_event_loop_causes_no_timeout(self):
        """uvloop is the harder case, because it runs its timers before it looks at its sockets."""
        self.silo(lambda seen: time.sleep(0.2) or answer())
        self.connect(make_loop=uvloop.new_event_loop)("GET", "/")

        async def block_while_some_calls_connect_and_others_wait():
            calls = []
            for _ in range(20):
                calls.append(asyncio.create_task(self.client.post("/", timeout=1)))
                time.sleep(0.005)  # lets qvtctl answer, so that each turn of the loop takes all calls one step further
                await asyncio.sleep(0)
            time.sleep(1.5)
            return [(await call).text for call in calls]

        self.assertEqual(self.run_in_loop(block_while_some_calls_connect_and_others_wait()), ["ok"] * 20)
        self.assertEqual(self.outcomes(), [])

    def test_a_blocked_event_loop_does_not_miss_the_answer_of_qvtctl(self):
        self.silo()
        self.connect()

        async def block_while_qvtctl_answers():
            self.tap.qvtctl.send_signal(signal.SIGSTOP)
            call = asyncio.create_task(self.client.post("/"))
            await asyncio.sleep(0.05)
            self.tap.qvtctl.send_signal(signal.SIGCONT)
            time.sleep(1.2)
            return (await call).text

        with mock.patch("qvt._qvtctl.ANSWER_S", 1):
            self.assertEqual(self.run_in_loop(block_while_qvtctl_answers()), "ok")

    def test_cancelled_calls_leave_no_answer_for_other_calls(self):
        transports = {}
        for tenant in "north", "south":
            self.silo(answer(tenant.encode()), flags=["--label", f"tenant={tenant}"])
            transports[tenant] = qvt.httpx.Transport(self.service(labels={"tenant": tenant}))

        async def cancel_the_calls_for_north():
            north, south = (httpx.AsyncClient(transport=transport) for transport in transports.values())
            calls = [asyncio.create_task(client.get("http://service/")) for client in [north, south] * 10]
            await asyncio.sleep(0.1)
            for call in calls[::2]:
                call.cancel()
            both_have_cancelled.wait()

            async with contextlib.aclosing(south):
                return [(await call).text for call in calls[1::2]]

        self.tap.qvtctl.send_signal(signal.SIGSTOP)
        both_have_cancelled = threading.Barrier(2, lambda: self.tap.qvtctl.send_signal(signal.SIGCONT))
        self.addCleanup(self.tap.qvtctl.send_signal, signal.SIGCONT)

        with concurrent.futures.ThreadPoolExecutor(2) as threads:
            answers = threads.map(lambda _: asyncio.run(cancel_the_calls_for_north()), range(2))
        self.assertEqual(list(answers), [["south"] * 10] * 2)


if __name__ == "__main__":
    harness.main()
