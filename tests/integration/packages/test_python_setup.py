#!/usr/bin/python3
"""Service, QVT_FIXED, and the life of the qvtctl that the Python package starts."""

import contextlib
import os
import re
import signal
import time
import tomllib
from pathlib import Path
from unittest import mock

from imports import harness
from python_case import PACKAGE, Case, Listener, answer

import qvt

# `call` and `call_async` return the response's text, or the name of the error.
CALLER = """
import asyncio, atexit, os, requests, sys, qvt, qvt.requests
service = qvt.Service(NAME, "1.0.0")
session = requests.Session()
atexit.register(session.close)
session.mount("http://service/", qvt.requests.Adapter(service))

def call():
    try:
        return session.post("http://service/", headers={"connection": "close"}).text
    except Exception as error:
        return type(error).__name__

async def call_async():
    import httpx, qvt.httpx
    try:
        async with httpx.AsyncClient(transport=qvt.httpx.Transport(service, verify=False)) as client:
            return (await client.post("http://service/")).text
    except Exception as error:
        return type(error).__name__

async def call_both():
    return await asyncio.gather(call_async(), asyncio.to_thread(call))
"""
ON_DEMAND = CALLER + "for line in sys.stdin: print(eval(line))"
PRINT_ERROR = """
import qvt
try:
    qvt.Service(NAME)
except qvt.SetupError as error:
    print(error)
"""


class Impostor(Listener):
    def serve(self, connection):
        with connection, contextlib.suppress(ConnectionError):
            for _ in self.read_lines(connection):
                connection.sendall(b"hello\t1\twrong\ncall\t00\t127.0.0.1:%d\n" % self.port)


class Arguments(Case):
    def test_wrong_arguments_are_refused_at_once(self):
        for options, message in [
            ({"mode": "backwards"}, "backwards"),
            ({"version": "one"}, "one"),
            ({"version": 1}, "version must be a str"),
            ({"labels": ["gpu"]}, "labels must be a dict"),
            ({"labels": {"tier": 1}}, "'tier' must be a str"),
            ({"labels": {"tier": "gold,gpu"}}, "comma"),
            ({"labels": {"tier=gold": None}}, "'='"),
            ({"labels": {"": None}}, "empty"),
            ({"zone": "a" * 20000}, "16384 bytes"),
        ]:
            with self.subTest(message), self.assertRaisesRegex(qvt.SetupError, message):
                qvt.Service(self.name, **{"version": "1.0.0"} | options)

    def test_a_service_declares_its_need_at_once(self):
        self.service(mode="backward", labels={"tier": "gold", "gpu": None}, zone="east")

        self.assertIn(["need", self.name, "1.0.0", "backward", "tier=gold,gpu", "east"], self.tap.lines)

    def test_wrong_fixed_addresses_are_refused(self):
        for text in "a", "a=b", "a=b:0", "a=b:65536", "a=http://u:secret@b:1", "a=::1:80", "a=b:1,", "a=b:1,a=b:2":
            with self.subTest(text), mock.patch.dict(os.environ, QVT_FIXED=text):
                self.assertRaisesRegex(qvt.SetupError, "^(?!.*secret).*QVT_FIXED", self.service)

    def test_a_fixed_address_needs_neither_qvtctl_nor_linux(self):
        source = "import asyncio, os, requests, socket\ndel os.register_at_fork, socket.AF_UNIX, socket.MSG_NOSIGNAL\n"
        source += CALLER + "print(call())"

        for port, expected in (self.http_server(), "ok"), (harness.free_port(), "NotRun"):
            fixed = f"a=[::1]:1, {self.name}=127.0.0.1:{port}"
            self.assertEqual(self.run_python(source, PATH="", QVT_FIXED=fixed), expected)

    def test_without_qvtctl_the_error_says_what_to_do(self):
        source = "import sysconfig\nsysconfig.get_path = lambda *_: '/nowhere'" + PRINT_ERROR

        self.assertRegex(self.run_python(source, PATH=""), "qvtctl is missing.*install the wheel.*QVT_FIXED")

    def test_a_qvtctl_that_does_not_start_gives_its_reason(self):
        program = self.start_python(PRINT_ERROR, QVT_TOKEN_FILE="/nowhere/token")

        self.assertRegex(program.stdout.read(), "did not start.*/nowhere/token")

    def test_the_warnings_of_qvtctl_reach_the_stderr_of_the_program(self):
        program = self.start_python(ON_DEMAND, QVT_ENDPOINTS=f"127.0.0.1:{harness.free_port()}")

        self.assertIn("level=warn", program.stderr.readline())

    def test_the_package_has_the_version_of_the_project(self):
        version = re.search(r"project\(qvt VERSION (\S+)", (harness.ROOT / "CMakeLists.txt").read_text())[1]

        self.assertEqual(tomllib.loads((PACKAGE / "pyproject.toml").read_text())["project"]["version"], version)


class Child(Case):
    def setUp(self):
        super().setUp()
        self.ann = self.silo(answer(b"ann"))

    def children(self):
        """The pids of the living qvtctls that this test's programs have started."""
        pids = []
        for folder in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                is_qvtctl = (folder / "cmdline").read_bytes().split(b"\0")[1:3] == [b"route", b"local"]
                if is_qvtctl and f"TEST_PROGRAM={self.folder}\0".encode() in (folder / "environ").read_bytes():
                    pids.append(int(folder.name))
        return pids

    def evaluate(self, program, expression):
        print(expression, file=program.stdin, flush=True)
        return program.stdout.readline().strip()

    def start_caller(self, prefix=""):
        """Returns the program after its first call, and the pid of its qvtctl."""
        program = self.start_python(prefix + ON_DEMAND)
        self.assertEqual(self.evaluate(program, "call()"), "ann")
        [child] = self.children()
        return program, child

    def test_qvtctl_ends_with_a_killed_program_even_if_it_is_stopped(self):
        program, child = self.start_caller()
        self.assertEqual(len(os.listdir(f"/proc/{program.pid}/task")), 1)

        os.kill(child, signal.SIGSTOP)
        program.kill()

        harness.until(lambda: not self.children(), what="the end of qvtctl")

    def test_ctrl_c_does_not_reach_qvtctl(self):
        program, child = self.start_caller("import signal\nsignal.signal(signal.SIGINT, lambda *_: None)")

        os.killpg(program.pid, signal.SIGINT)

        self.assertEqual((self.evaluate(program, "call()"), self.children()), ("ann", [child]))
        self.finish(program)

    def test_a_killed_qvtctl_is_reaped_and_replaced(self):
        program, _ = self.start_caller()

        for expression in "call()", "asyncio.run(call_async())":
            [child] = self.children()
            os.kill(child, signal.SIGKILL)
            self.assertEqual(self.evaluate(program, expression), "ann")
            self.assertFalse(os.path.exists(f"/proc/{child}"))
        self.finish(program)

    def test_a_new_qvtctl_learns_all_services(self):
        program, child = self.start_caller()
        self.evaluate(program, "qvt.Service(NAME + 'quiet', '7.0.0')")

        os.kill(child, signal.SIGKILL)
        self.server.restart(same_ports=True)
        self.evaluate(program, "qvt.Service(NAME)")

        harness.until(lambda: "7.0.0" in self.ctl("versions"), what="the need of the service that has made no call")

    def test_a_stopped_qvtctl_fails_calls_in_time_and_keeps_answered_ones(self):
        program, child = self.start_caller()
        both = "asyncio.run(call_both())"

        os.kill(child, signal.SIGSTOP)
        began = time.monotonic()
        self.assertEqual(self.evaluate(program, both), "['NotRun', 'NotRun']")
        self.assertGreater(time.monotonic() - began, 4.9)

        os.kill(child, signal.SIGCONT)
        self.assertEqual((self.evaluate(program, both), self.children()), ("['ann', 'ann']", [child]))

    def test_a_lost_call_does_not_become_not_run_when_qvtctl_dies(self):
        def kill_qvtctl(_):
            os.kill(self.children()[0], signal.SIGKILL)
            os.unlink(f"{self.folder}/qvtctl")
            return b""

        self.ctl("silo", "cordon", self.ann)
        self.silo(kill_qvtctl, closes=True)
        os.symlink(harness.QVTCTL, f"{self.folder}/qvtctl")

        self.assertEqual(self.run_python(CALLER + "print(call())", PATH=self.folder), "ConnectionError")

    def test_forks_have_their_own_connections_and_keep_qvtctl_alive(self):
        program = self.start_python(CALLER + """
session.get("http://service/")
is_fork = os.fork() == 0
print(*{session.get("http://service/").text for _ in range(50)}, end=" ")
if is_fork:
    sys.stdin.readline()
    print(call())
os._exit(0)""")
        program.wait()
        [child] = self.children()

        self.assertEqual(self.evaluate(program, "").split(), ["ann"] * 3)
        self.assertEqual(len({seen.port for seen in self.seen}), 2)
        harness.until(lambda: not self.children(), what="the end of qvtctl")

    def test_a_daemon_that_closes_all_descriptors_keeps_its_own_sockets(self):
        source = CALLER + """
import socket
call()
if os.fork():
    os._exit(0)
os.closerange(3, 256)
pairs = [socket.socketpair() for _ in range(10)]
for one, other in pairs:
    one.send(b"x"), other.send(b"x")
print(call(), {end.recv(9, socket.MSG_DONTWAIT) for pair in pairs for end in pair})
os._exit(0)"""

        self.assertEqual(self.run_python(source), "ann {b'x'}")

    def test_a_fork_replaces_the_killed_qvtctl_of_its_parent(self):
        program, child = self.start_caller()

        os.kill(child, signal.SIGKILL)

        status_of_fork = "os.waitpid(os.fork() or os._exit(call() != 'ann'), 0)[1]"
        self.assertEqual(self.evaluate(program, status_of_fork), "0")
        self.assertEqual(self.evaluate(program, "call()"), "ann")

    def test_gevent_may_patch_before_or_after_the_import(self):
        patch = "\nimport gevent.monkey\ngevent.monkey.patch_all(ssl=False)\n"
        calls = "print({job.value for job in gevent.joinall([gevent.spawn(call) for _ in range(50)])})"

        for source in patch + CALLER + calls, CALLER + patch + calls:
            self.assertEqual(self.start_python(source).stdout.read().strip(), "{'ann'}")

    def test_a_socket_without_the_proof_learns_nothing_and_is_not_believed(self):
        impostor = Impostor()
        impostor.port = self.http_server()
        source = CALLER + """
print(call(), asyncio.run(call_async()))
qvt.wsgi(lambda environ, respond: [])({"REQUEST_METHOD": "GET"}, None)"""

        self.assertEqual(self.run_python(source, QVT_SOCKET=f"{impostor.name}:secret:proof"), "NotRun NotRun")
        self.assertEqual({tuple(line) for line in impostor.lines}, {("hello", "1", "secret")})
        self.assertEqual(self.seen, [])


if __name__ == "__main__":
    harness.main()
