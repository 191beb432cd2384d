#!/usr/bin/python3
"""What qvt.wsgi and qvt.asgi tell qvtctl about the requests of a real gunicorn and a real uvicorn."""

import contextlib
import io
import os
import signal
import socket
import subprocess
import sys
import wsgiref.util
from unittest import mock

from imports import harness
from python_case import Case

import qvt


class Served:
    """A subclass has `command`, which serves on an inherited socket."""

    def setUp(self):
        super().setUp()
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.address = listener.getsockname()

        command = [sys.executable, "-B", "-m", *self.command.format(fd=listener.fileno()).split()]
        server = subprocess.Popen(command, pass_fds=[listener.fileno()], stderr=subprocess.DEVNULL, process_group=0)
        self.addCleanup(server.wait)
        self.addCleanup(os.killpg, server.pid, signal.SIGKILL)

    def send(self, target, headers=""):
        connection = socket.create_connection(self.address, harness.PATIENCE_S)
        connection.sendall(f"GET {target} HTTP/1.1\r\nhost: a\r\nconnection: close\r\n{headers}\r\n".encode())
        return connection

    def get(self, target, headers=""):
        with self.send(target, headers) as connection, contextlib.suppress(ConnectionError):
            while connection.recv(65536):
                pass

    def test_each_request_is_counted_once_with_its_result(self):
        self.get("/metrics")
        for path, results in self.expected.items():
            with self.subTest(path):
                self.get(path)
                self.assertEqual(self.results(path), results)

        self.assertEqual([line[4] for line in self.tap.lines if line[0] == "begin"], list(self.expected))

    def test_qvtctl_gets_the_fields_of_a_request(self):
        self.get("/a%0Ab\\?secret", f"qvt-actor: zoë\tx\r\nuser-agent: {'u' * 2000}\r\nqvt-slot: 7\r\n")
        self.results("/a%0Ab\\\\")

        [begin] = (line for line in self.tap.lines if line[0] == "begin")
        self.assertEqual(begin[2:], ["zoë\\tx", "GET", "/a%0Ab\\\\", "u" * 1024, "7"])

    def test_a_caller_that_leaves_is_no_failure(self):
        with self.send("/endless") as connection:
            connection.recv(1)
        self.assertEqual(self.results("/endless"), ["open", "200"])

        with self.send("/late"):
            harness.until(lambda: any("/late" in line for line in self.tap.lines), what="the begin of /late")
        self.assertEqual(self.results("/late"), ["left"])


class Wsgi(Served, Case):
    command = "gunicorn --bind fd://{fd} python_apps:wsgi_app"
    expected = {
        "/": ["200"],
        "/busy": ["503"],
        "/sized": ["200"],
        "/file": ["200"],
        "/stream": ["open", "200"],
        "/writes": ["open", "200"],
        "/raises": ["failed"],
        "/raises-in-body": ["open", "failed"],
        "/short": ["failed"],
        "/shuts-down": ["failed"],
        "/closes": ["failed"],
    }

    def test_a_crash_in_the_first_request_is_seen_although_a_fork_lives_on(self):
        with self.send("/crashes"):
            harness.until(lambda: "/crashes" in self.tap.closed, what="the end of the worker's connection")


class Asgi(Served, Case):
    command = "uvicorn --fd {fd} --lifespan off --no-access-log python_apps:asgi_app"
    expected = {
        "/busy": ["503"],
        "/sized": ["200"],
        "/stream": ["open", "200"],
        "/raises": ["open", "failed"],
        "/unfinished": ["open", "failed"],
        "/short": ["failed"],
    }


class Wrapping(Case):
    def test_without_a_wrapper_nothing_is_wrapped(self):
        with mock.patch.dict(os.environ, QVT_SOCKET=""):
            self.assertEqual((qvt.wsgi(print), qvt.asgi(print)), (print, print))

    def test_ignore_must_be_a_list_of_paths(self):
        for wrap in qvt.wsgi, qvt.asgi:
            for ignore in "/metrics", None, [b"/metrics"], ["metrics"]:
                self.assertRaisesRegex(qvt.SetupError, "ignore", wrap, print, ignore=ignore)

    def test_the_server_gets_a_file_wrapper_itself_and_can_close_other_bodies(self):
        environ = {"REQUEST_METHOD": "GET", "wsgi.file_wrapper": wsgiref.util.FileWrapper}
        file = io.BytesIO(b"part")
        wrapped = wsgiref.util.FileWrapper(file)

        self.assertIs(qvt.wsgi(lambda *_: wrapped)(environ, None), wrapped)
        qvt.wsgi(lambda *_: file)(environ, None).close()
        self.assertTrue(file.closed)

    def test_the_last_lines_of_a_burst_do_not_wait_for_another_request(self):
        app = qvt.wsgi(lambda environ, respond: respond("200 OK", []) and [b"ok"])
        for number in range(2000):
            app({"REQUEST_METHOD": "GET", "PATH_INFO": f"/burst/{number}"}, lambda *_: None)
        self.assertEqual(self.results("/burst/1999"), ["200"])

    def test_a_stopped_or_dead_qvtctl_holds_no_request_and_fills_no_memory(self):
        source = """
            import signal, os, subprocess, tracemalloc, qvt
            qvtctl = subprocess.Popen(["qvtctl", "route", "local"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            os.environ["QVT_SOCKET"] = qvtctl.stdout.readline().decode().strip()
            app = qvt.wsgi(lambda environ, respond: respond("200 OK", []) and [b"ok"])

            def serve(count):
                environ = {"REQUEST_METHOD": "GET", "PATH_INFO": "/" * 1000}
                return {app(environ, lambda *_: None)[0] for _ in range(count)}

            with qvtctl:
                serve(WARM)
                qvtctl.send_signal(signal.SIGSTOP)
                tracemalloc.start()
                print(serve(3000), tracemalloc.get_traced_memory()[0] < 1_000_000)
                qvtctl.kill()
            print(serve(3))
        """
        for warm in "0", "1":
            self.assertEqual(self.run_python(source.replace("WARM", warm)), "{b'ok'} True\n{b'ok'}")


if __name__ == "__main__":
    harness.main()
