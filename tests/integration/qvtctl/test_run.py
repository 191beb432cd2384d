#!/usr/bin/python3
"""qvtctl silo run, with a real qvtd and with shell scripts as programs."""

import contextlib
import json
import os
import pty
import signal
import socket
import subprocess
import termios
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from imports import harness
from exit_codes import REFUSED, USAGE
from harness import QVTCTL, qvtctl
from run_case import OBEDIENT, RunTestCase, Wrapper
from stop_signals import outlast_repeats


def state_of(pid):
    """The letter of ps, or "" if the process was reaped."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]
    return ""


def has_ended(pid):
    return state_of(pid) in ("", "Z")


class Start(RunTestCase):
    def test_wrong_flags_start_nothing(self):
        program = ["--", "touch", str(self.file("ran"))]
        head = ["silo", "run", "a", "--endpoint", self.server.grpc]
        for words, says in (
            ([*self.words(), "./orders"], "write -- and then the program"),
            ([*self.words(), "--"], "write -- and then the program"),
            (["silo", "run", "", *self.words()[3:], *program], "SILO-ID"),
            ([*head, "--type", "Order=1", *program], "--port is missing"),
            ([*head, "--type", "Order=1", "--address", "host", *program], "the port is missing"),
            ([*head, "--type", "Order=1", "--address", "http://127.0.0.1:1", *program], "URL"),
            ([*head, "--type", "Order=1", "--address", "0.0.0.0:1", *program], "0.0.0.0"),
            ([*head, "--address", "host:1", *program], "--service or --type is missing"),
            ([*self.words(version="new"), *program], "new"),
            ([*self.words(check=" "), *program], "--check is empty"),
            ([*self.words(check="https://localhost/"), *program], "--check takes only http://"),
            ([*self.words(check="http://localhost:0/"), *program], "needs HOST or HOST:PORT"),
            ([*self.words(check="http://ann:secret@localhost:1/"), *program], "without a user"),
            ([*self.words(check="http://localhost/ || true"), *program], "has a blank"),
            ([*self.words(check="http://localhost/" + "x" * 5000), *program], "too long"),
            ([*self.words("--on-drain", "http://localhost/{slot}"), *program], "unknown variable"),
            ([*self.words("--homed", "--give", "http://localhost/", "--take", "true"), *program], "--give needs {slot}"),
            ([*self.words("--cluster", "a b"), *program], "--cluster"),
            ([*self.words("--slots-file", str(self.file("slots"))), *program], "--slots-file needs --homed"),
            ([*self.words("--homed", "--slots-file", str(self.file("no/slots"))), *program], "cannot write"),
            ([*self.words("--homed", "--slots-file", self.folder), *program], "is not a regular file"),
            ([*self.words("--homed", "--give", "true"), *program], "--give and --take need each other"),
            ([*self.words("--give", "true", "--take", "true"), *program], "--give and --take need --homed"),
            ([*self.words("--stop-signal", "STOP"), *program], "--stop-signal is TERM"),
            ([*self.words("--tls-ca", str(self.file("no.pem"))), *program], "no.pem"),
        ):
            with self.subTest(says):
                code, out, err = qvtctl(*words)
                self.assertEqual((USAGE, "", 1), (code, out, err.count("\n")), err)
                self.assertIn(says, err)
        self.assertEqual(({}, False), (self.silo(), self.file("ran").exists()))

    def test_program_that_cannot_run_registers_nothing(self):
        self.file("text").touch()
        for name, expected, says in (("missing", 127, "No such file"), ("text", 126, "Permission denied")):
            code, _, err = qvtctl(*self.words(), "--", str(self.file(name)))
            self.assertEqual(expected, code, err)
            self.assertIn(says, err)
        self.assertEqual({}, self.silo())

    def test_silo_is_offered_only_while_its_port_is_open(self):
        port = harness.free_port()
        self.start("--zone", "z1", "--label", "pool=new", "--ttl", "1m", port=port, check=None)
        self.becomes("JOINING")
        with socket.create_server(("127.0.0.1", port)):
            self.becomes("ACTIVE")
        self.becomes("JOINING")
        silo = self.silo()
        self.assertEqual(("z1", {"pool": "new", "qvt/hold-pins": "true"}, "60s"),
                         (silo["zoneId"], silo["labels"], silo["leaseTtl"]))

    def test_service_needs_no_type_and_takes_its_build_from_flag_and_variable(self):
        words = self.words("--build", "7f3a")
        del words[words.index("--type"):words.index("--type") + 2]
        Wrapper(self, [*words, "--", "sh", "-c", OBEDIENT], {"QVT_SERVICE": "shop", "QVT_BUILD": "eu"})
        self.becomes("ACTIVE")
        silo = self.silo()
        self.assertEqual(("shop", "7f3a+eu", ["shop"]), (silo["service"], silo["buildId"], list(silo["actorTypeVersions"])))

    def test_program_runs_while_the_tracker_is_away(self):
        self.server.stop()
        wrapper = self.start()
        self.assertEqual("here", wrapper.ask("echo here"))
        self.server.restart(same_ports=True)
        self.becomes("ACTIVE")

    def test_token_admits_the_silo_and_stays_hidden_from_the_program(self):
        made = json.loads(self.ctl("token", "new", "--name", "orders", "--role", "silo", "--silos", "a", "-o", "json"))
        self.write("credentials", made["line"] + "\n")
        self.write("token", made["token"] + "\n")
        self.server = self.serve("--auth-file", str(self.file("credentials")), long_leases=False)
        for variable in ({"QVT_TOKEN": made["token"]}, {"QVT_TOKEN_FILE": "token"}):
            wrapper = self.start(environment=variable)
            wrapper.logs("silo registered")
            self.assertEqual("0", wrapper.ask("env | grep -c ^QVT_TOKEN"))
            self.assertEqual("0", wrapper.ask("grep -a -c TOKEN=qvt_ /proc/$PPID/environ"))
            wrapper.close()
        code, _, err = qvtctl(*self.words(), "--", "sleep", "600")
        self.assertEqual(REFUSED, code, err)
        self.assertIn("UNAUTHENTICATED", err)


class Identity(RunTestCase):
    def start_on(self, port, *flags, endpoint=None, build="b1"):
        words = ["silo", "run", "--port", str(port), "--service", "shop", "--endpoint", endpoint or self.server.grpc, *flags]
        return Wrapper(self, [*words, "--", "sh", "-c", OBEDIENT], {"QVT_BUILD": build})

    def silos(self, status):
        return [silo for silo in self.get("/v1/silos").get("silos", []) if silo["status"] == f"SILO_STATUS_{status}"]

    def test_the_port_names_the_silo_for_run_and_ready(self):
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        port, closed = listener.getsockname()[1], harness.free_port()
        wrapper = self.start_on(port, endpoint=self.server.grpc.replace("127.0.0.1", "dns:///localhost"))
        self.start_on(closed, "--check", "false")
        harness.until(lambda: self.silos("ACTIVE") and self.silos("JOINING") and len(self.get("/v1/silos")["silos"]) == 2)
        silo, = self.silos("ACTIVE")
        self.assertRegex(silo["siloId"], f"^{socket.gethostname()}_{port}(_[0-9a-f]{{12}})?$")
        self.assertEqual(("127.0.0.1", port), (silo["address"], silo["port"]))
        self.assertEqual("ready\n", self.ctl("silo", "ready", "--port", str(port)))
        self.assertEqual(REFUSED, qvtctl("silo", "ready", "--port", str(closed), "--endpoint", self.server.grpc)[0])
        self.assertNotIn("no build id", wrapper.log())

    def test_ready_alone_asks_for_the_host_name(self):
        self.start_active(silo=socket.gethostname())
        self.assertEqual("ready\n", self.ctl("silo", "ready"))

    def test_the_program_runs_and_stops_while_no_address_is_known(self):
        """No name server is asked for a label of more than 63 bytes."""
        wrapper = self.start_on(80, "--check", "true", "--homed", "--on-drain", "true", endpoint=f"{'x' * 64}.invalid:7070")
        wrapper.logs("resolves and has a route")
        wrapper.signal(signal.SIGTERM)
        self.assertEqual(128 + signal.SIGTERM, wrapper.exit_code())

    def test_a_service_without_a_build_gets_a_warning(self):
        self.start_on(harness.free_port(), build="").logs("warning: the service shop has no build id")


class Check(RunTestCase):
    def test_silo_whose_check_fails_serves_until_another_one_is_healthy(self):
        wrapper = self.start(check="cat well")
        self.becomes("JOINING")
        self.write("well", "")
        self.becomes("ACTIVE")
        self.file("well").unlink()
        wrapper.logs("goes on serving")
        self.assertEqual(["a"], self.ctl("find", "Order", "-o", "name").split())
        self.start_active(silo="b")
        self.becomes("JOINING")
        self.assertEqual(1, wrapper.log().count("--check ended with exit code 1; it printed: cat: well"), wrapper.log())
        self.write("well", "")
        self.becomes("ACTIVE")
        self.assertEqual(str(wrapper.program), wrapper.ask("echo $$"))

    def test_silo_whose_check_fails_does_not_leave_its_callers_to_a_build_at_0_percent(self):
        self.ctl("policy", "set", "shop", "--steps=0%:approval,50%:1h,100%")
        self.write("well", "")
        wrapper = self.start_active("--service=shop", "--build=old", check="cat well")
        self.start_active("--service=shop", "--build=new", silo="b")
        self.file("well").unlink()
        wrapper.logs("goes on serving")

        self.ctl("rollout", "approve", "shop")
        self.becomes("JOINING")

    def test_silos_go_on_serving_while_the_check_fails_on_all_of_them(self):
        for silo in "ab":
            self.write(silo, "")
        wrappers = [self.start_active("--ttl", "5s", silo=silo, check=f"cat {silo}") for silo in "ab"]
        for silo in "ab":
            self.file(silo).unlink()
        harness.until(lambda: any("goes on serving" in wrapper.log() for wrapper in wrappers))
        serving = self.ctl("find", "Order", "-o", "name").split()
        self.assertTrue(serving)
        self.write("b" if serving[0] == "a" else "a", "")
        self.becomes("JOINING", serving[0])

    def test_check_that_hangs_is_killed_with_its_children(self):
        words = self.words(check="sleep 600 & echo $! >>pids; yes")
        words[words.index("--check-timeout") + 1] = "100ms"
        self.write("pids", "")
        Wrapper(self, [*words, "--", "sh", "-c", OBEDIENT], {})
        harness.until(lambda: len(self.file("pids").read_text().split()) >= 2, what="a second check")
        harness.until(lambda: state_of(self.file("pids").read_text().split()[0]) == "", what="the end of the first")
        self.becomes("JOINING")


OK = b"HTTP/1.1 200 OK\r\n"
CHUNKED = OK + b"transfer-Encoding: Chunked\r\n\r\n"
EMPTY = b"HTTP/1.1 204 No Content\r\n\r\n"


class Urls(RunTestCase):
    flags = ("--cache-ttl=100ms",)

    def listen(self, answer):
        """Returns the URL of a server that sends the bytes of answer(path) and closes. It notes its requests."""
        requests = self.requests = []

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self):
                requests.append((self.command, self.path, self.rfile.read(int(self.headers.get("Content-Length", 0)))))
                self.wfile.write(answer(self.path))
            do_PUT = do_POST = do_GET

        server = self.enterContext(ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        server.socket.listen(100)
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        self.addCleanup(server.shutdown)
        return f"http://localhost:{server.server_port}"

    def test_only_a_whole_2xx_answer_passes(self):
        whole = CHUNKED + b"1;a=b\r\nx\r\n0\r\nA: b\r\n\r\n"
        answers = [whole[:end] for end in range(len(whole))]
        answers += [OK + b"Content-Length: %s\r\n\r\nx" % told for told in (b"2", b"-2", b"", b"2\r\nContent-Length: 1")]
        answers += [CHUNKED + b"1\r\nxx\r\n0\r\n\r\n", b"SSH-2.0\r\n\r\n", b"HTTP/1.1 500 No\r\n\r\n"]
        answers = [b"HTTP/1.1 302 Found\r\nLocation: /\r\n\r\nlog in", *answers, b"HTTP/1.1 103 Hints\r\n\r\n" + whole]
        url = self.listen(lambda path: answers.pop(0) if path == "/save" else OK + b"\r\n")
        words = ["1ms" if word == "50ms" else word for word in self.words("--on-drain", f"{url}/save", check=f"{url}?a")]
        wrapper = Wrapper(self, [*words, "--", "sh", "-c", OBEDIENT], {})
        self.becomes("ACTIVE")
        wrapper.signal(signal.SIGTERM)
        self.assertEqual((128 + signal.SIGTERM, []), (wrapper.exit_code(), answers))
        self.assertEqual({("GET", "/?a", b""), ("POST", "/save", b"")}, set(self.requests))
        self.assertIn("--on-drain got status 302 for POST, and follows no redirect; it printed: log in", wrapper.log())
        self.assertIn("--on-drain got status 500", wrapper.log())
        self.assertNotIn("--drain-timeout", wrapper.log())

    def test_a_server_that_hangs_does_not_hold_up_the_end(self):
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(60)
        wrapper = self.start(check=f"http://127.0.0.1:{listener.getsockname()[1]}")
        self.enterContext(listener.accept()[0])
        wrapper.tell("exit 0")
        self.assertEqual(0, wrapper.exit_code())

    def move(self, answer):
        """Lets slots move to a second silo, and returns the first wrapper."""
        url = self.listen(answer)
        self.ctl("cluster", "create", "default")
        flags = ("--homed", "--give", url + "/give/{slot}", "--take", url + "/{type}/$QVT_SLOT")
        first = self.start_active(*flags, "--slots-file", "slots")
        harness.until(lambda: len(json.loads(self.file("slots").read_text())["slots"]["Order"]) == 1024)
        self.start_active(*flags, silo="b")
        return first

    def test_a_large_binary_state_moves(self):
        state, chosen = os.urandom(5 << 20), {}
        chunks = CHUNKED + b"".join(b"%X\r\n%s\r\n" % (len(part), part) for part in (state[:171], state[171:], b""))
        self.move(lambda path: chunks if chosen.setdefault("path", path) == path else EMPTY)
        harness.until(lambda: chosen and ("PUT", chosen["path"].replace("give", "Order"), state) in self.requests)

    def test_a_state_must_say_where_it_ends(self):
        self.move(lambda _: OK + b"\r\nhalf").logs("--give needs an answer with Content-Length or chunks")


class Signals(RunTestCase):
    flags = ("--cache-ttl=5m",)

    def test_sigterm_waits_for_callers_but_a_second_one_does_not(self):
        wrapper = self.start_active("--drain-timeout", "10m")
        self.ctl("find", "Order")
        wrapper.signal(signal.SIGTERM)
        harness.until(lambda: self.drain_phase() == "ANNOUNCED")
        heartbeat = self.silo().get("lastHeartbeat")
        harness.until(lambda: self.silo().get("lastHeartbeat") != heartbeat, what="the silo knows of its drain")
        self.ctl("drain", "cancel", "a")
        harness.until(lambda: self.drain_phase() == "ANNOUNCED", what="it drains again")
        self.assertEqual("here", wrapper.ask("trap 'exit 7' TERM; echo here"))

        outlast_repeats()
        wrapper.signal(signal.SIGTERM)
        self.assertEqual(7, wrapper.exit_code())
        self.assertEqual("SILO_STATUS_DEAD", self.silo()["status"])

    def test_drain_is_lost_if_the_program_dies_in_it(self):
        wrapper = self.start_active("--on-drain", "false")
        self.ctl("silo", "drain", "a")
        wrapper.tell("exit 1")
        self.assertEqual((1, "LOST"), (wrapper.exit_code(), self.drain_phase()))

    def test_on_drain_that_hangs_holds_the_signal_up_only_until_the_timeout(self):
        wrapper = self.start_active("--on-drain", "sleep 600", "--drain-timeout", "200ms")
        wrapper.signal(signal.SIGTERM)
        self.assertEqual(128 + signal.SIGTERM, wrapper.exit_code())
        self.assertIn("--drain-timeout is over", wrapper.log())

    def test_without_a_tracker_the_program_still_saves_and_stops(self):
        words = self.words("--on-drain", "touch saved", "--drain-timeout", "10m")
        words[words.index("--timeout") + 1] = "300ms"
        wrapper = Wrapper(self, [*words, "--", "sh", "-c", OBEDIENT], {})
        self.becomes("ACTIVE")
        self.server.kill()
        wrapper.signal(signal.SIGTERM)
        self.assertEqual((128 + signal.SIGTERM, True), (wrapper.exit_code(), self.file("saved").exists()))

    def test_silo_with_homes_saves_soon_if_the_tracker_ends_during_its_drain(self):
        self.ctl("cluster", "create", "default")
        flags = ("--homed", "--on-drain", "test -e may-save && touch saved", "--ttl", "30s")
        words = self.words(*flags, "--slots-file", "slots")
        words[words.index("--timeout") + 1] = "1s"
        wrapper = Wrapper(self, [*words, "--", "sh", "-c", OBEDIENT], {})
        harness.until(lambda: json.loads(self.file("slots").read_text())["slots"].get("Order"))
        self.start_active(*flags, silo="b")

        wrapper.signal(signal.SIGTERM)
        harness.until(self.drain_phase)
        self.server.kill()
        self.write("may-save", "")
        harness.until(lambda: has_ended(wrapper.program), 10, what="the program's end, long before that of the lease")
        self.assertTrue(self.file("saved").exists())

    def test_other_signals_pass_through_and_orphans_are_reaped(self):
        wrapper = self.start()
        wrapper.ask("trap 'touch hung-up' HUP; echo")
        wrapper.signal(signal.SIGHUP)
        wrapper.pokes_until(self.file("hung-up").exists)
        orphan = int(wrapper.ask("echo $(sleep 600 >/dev/null & echo $!)"))
        self.assertIn(f"PPid:\t{wrapper.process.pid}\n", Path(f"/proc/{orphan}/status").read_text())
        os.kill(orphan, signal.SIGKILL)
        harness.until(lambda: state_of(orphan) == "", what="the orphan is reaped")
        wrapper.signal(signal.SIGTSTP)
        harness.until(lambda: state_of(wrapper.program) == state_of(wrapper.process.pid) == "T", what="both stop")
        wrapper.signal(signal.SIGCONT)
        self.assertEqual("here", wrapper.ask("echo here"))

    def test_program_and_its_children_die_with_the_wrapper(self):
        wrapper = self.start()
        child = int(wrapper.ask("sleep 600 & echo $!"))
        wrapper.signal(signal.SIGKILL)
        harness.until(lambda: has_ended(wrapper.program) and has_ended(child), what="both end")

    def test_program_reads_the_terminal_and_ctrl_c_waits_for_the_drain(self):
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        words = [*self.words("--drain-timeout", "10m"), "--", "sh", "-c", 'while read -r word; do touch "$word"; done']
        process = subprocess.Popen(["setsid", "--ctty", QVTCTL, *words], stdin=terminal, stdout=terminal, stderr=terminal,
                                   cwd=self.folder)
        os.close(terminal)
        self.addCleanup(process.kill)
        self.becomes("ACTIVE")
        self.ctl("find", "Order")
        os.write(keyboard, b"\x03")
        harness.until(lambda: self.drain_phase() == "ANNOUNCED")
        os.write(keyboard, b"typed\n")
        harness.until(self.file("typed").exists)
        os.write(keyboard, b"\x03")
        self.assertEqual(128 + signal.SIGINT, process.wait(harness.PATIENCE_S))

    def test_stop_signal_starts_a_drain_unless_the_terminal_sends_it(self):
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        program = "trap '[ -e saved ] && exit 7; touch resized' WINCH; touch up; while :; do sleep 0.05; done"
        words = [*self.words("--stop-signal", "WINCH", "--on-drain", "touch saved", check="cat up"), "--", "sh", "-c", program]
        process = subprocess.Popen(["setsid", "--ctty", QVTCTL, *words], stdin=terminal, cwd=self.folder)
        os.close(terminal)
        self.addCleanup(process.kill)
        self.becomes("ACTIVE")
        termios.tcsetwinsize(keyboard, (30, 100))
        harness.until(self.file("resized").exists)
        self.assertEqual("", self.drain_phase())
        process.send_signal(signal.SIGWINCH)
        self.assertEqual((7, "EMPTY"), (process.wait(harness.PATIENCE_S), self.drain_phase()))

    def test_superseded_silo_ends_its_program(self):
        old = self.start_active("--ttl", "2s", "--drain-timeout", "100ms", "--on-drain", "touch saved")
        old.ask("trap '' TERM; echo")
        self.start()
        self.assertEqual((REFUSED, False), (old.exit_code(), self.file("saved").exists()))
        self.becomes("ACTIVE")


class Finds(RunTestCase):
    def test_finds_of_the_program_count_for_its_silo(self):
        wrapper = self.start_active(environment={"QVT_SILO_ID": "inherited"})
        self.assertEqual("a", wrapper.ask("echo $QVT_SILO_ID"))

        find = f"{QVTCTL} find Order --version 1.0.0 --endpoint {self.server.grpc} >/dev/null --caller"
        self.assertEqual("0", wrapper.ask(f"{find} inside && QVT_SILO_ID= {find} outside; echo $?"))

        _, check, _ = qvtctl("silo", "can-stop", "a", server=self.server)
        self.assertIn("outside", check)
        self.assertNotIn("inside", check)


class Drains(RunTestCase):
    def test_sigterm_drains_and_saves_before_the_program_gets_it(self):
        save = f"curl -s {self.server.url('/v1/silos/a/drain')} >saved && kill -0 $QVT_PROGRAM_PID"
        wrapper = self.start_active("--on-drain", save)
        wrapper.ask("trap 'cp saved seen; exit 0' TERM; echo")
        wrapper.signal(signal.SIGTERM)
        self.assertEqual(0, wrapper.exit_code())
        self.assertRegex(self.file("seen").read_text(), "UNREACHABLE|EMPTYING")
        self.assertEqual("EMPTY", self.drain_phase())

    def test_stop_signal_reaches_the_whole_group_which_gets_time_to_end(self):
        wrapper = self.start_active("--stop-signal", "usr1")
        self.write("server", "trap 'until rm go; do sleep 0.05; done; touch saved; exit' USR1; echo; while :; do sleep 1; done")
        wrapper.ask("sh server &")
        wrapper.signal(signal.SIGQUIT)
        harness.until(lambda: state_of(wrapper.program) == "", what="the end of the start script")
        self.write("go", "")
        self.assertEqual((128 + signal.SIGUSR1, True), (wrapper.exit_code(), self.file("saved").exists()))
        self.assertEqual("EMPTY", self.drain_phase())

    def test_group_that_outlasts_the_timeout_is_killed(self):
        wrapper = self.start_active("--drain-timeout", "200ms")
        child = int(wrapper.ask("sh -c 'trap \"\" TERM; echo $$; exec sleep 600' &"))
        wrapper.signal(signal.SIGTERM)
        self.assertEqual((128 + signal.SIGTERM, True), (wrapper.exit_code(), has_ended(child)))

    def test_operators_drain_is_empty_only_after_on_drain_has_passed(self):
        self.write("well", "")
        wrapper = self.start_active("--on-drain", "cat disk && echo >>saves", check="! rm hiccup && cat well")
        incarnation = self.silo()["incarnation"]
        self.ctl("silo", "drain", "a")
        self.write("hiccup", "")  # after one failed check, the wrapper asks the tracker at once
        wrapper.logs("--on-drain ended with exit code 1")
        wrapper.logs("--check passes")
        self.file("well").unlink()
        wrapper.logs("cat: well")
        self.assertNotEqual("EMPTY", self.drain_phase())
        self.write("disk", "")
        harness.until(lambda: self.drain_phase() == "EMPTY")
        self.assertEqual(incarnation, self.silo()["incarnation"])
        wrapper.signal(signal.SIGTERM)
        self.assertEqual((128 + signal.SIGTERM, "\n"), (wrapper.exit_code(), self.file("saves").read_text()))


class Guard(RunTestCase):
    def setUp(self):
        super().setUp()
        self.ctl("silo", "register", "old", "--address", "host:1", "--type", "Order=1.0.0", "--ttl", "10m")
        self.ctl("rollout", "start", "Order", "2.0.0", "--steps", "50%:1h,100%")

    def status(self):
        return json.loads(self.ctl("rollout", "status", "Order", "-o", "json"))

    def crashes(self):
        return self.status()["rollout"].get("crashes", {}).get("count", 0)

    def test_program_that_dies_is_a_crash_of_its_version(self):
        for command, code, crashes in (("exit 3", 3, 1), ("kill -KILL $$", 128 + signal.SIGKILL, 2), ("exit 0", 0, 2)):
            wrapper = self.start_active(version="2.0.0")
            child = int(wrapper.ask("sleep 600 & echo $!"))
            wrapper.tell(command)
            self.assertEqual(code, wrapper.exit_code())
            self.assertEqual(("SILO_STATUS_DEAD", crashes), (self.silo()["status"], self.crashes()))
            harness.until(lambda: has_ended(child))
        self.assertEqual(1, qvtctl(*self.words(version="2.0.0"), "--", "false")[0])
        harness.until(lambda: self.status()["rollout"]["state"] == "ROLLOUT_STATE_ROLLED_BACK")

    def test_the_only_silo_of_a_canary_leaves_if_its_check_fails(self):
        self.write("well", "")
        self.start_active(version="2.0.0", check="cat well")
        self.file("well").unlink()
        self.becomes("JOINING")
        self.assertEqual(1, self.crashes())

    def test_calls_reach_the_tracker_also_after_rubbish(self):
        self.write("totals", "<html>")
        wrapper = self.start_active("--calls", "cat totals; echo >>runs", version="2.0.0")
        wrapper.logs("--calls must print two numbers")
        for totals in ("1.5e+06 10", "1500100.0 40.0"):
            self.write("totals", totals)
            runs = self.file("runs").stat().st_size
            harness.until(lambda: self.file("runs").stat().st_size >= runs + 3)
        wrapper.tell("exit 0")
        self.assertEqual(0, wrapper.exit_code())
        counted = {"calls": "100", "failed": "30"}
        harness.until(lambda: counted in [row.get("target") for row in self.status()["progress"].get("comparisons", [])])

    def test_totals_that_stay_at_zero_get_one_warning(self):
        wrapper = self.start("--calls", "echo 0 0; echo >>runs")
        wrapper.logs("--calls still prints 0 calls")
        runs = self.file("runs").stat().st_size
        harness.until(lambda: self.file("runs").stat().st_size >= runs + 3)
        self.assertEqual(1, wrapper.log().count("--calls"))


class Tasks(RunTestCase):
    def replaces_the_rollout_only_when_ready(self, *flags):
        def target():
            return json.loads(self.ctl("rollout", "status", "Order", "-o", "json"))["rollout"]["targetVersion"]

        self.ctl("policy", "set", "Order", "--steps", "50%:1h,100%")
        self.start_active(*flags, silo="old")
        self.start(*flags, silo="canary", version="2.0.0", check="false")
        self.becomes("JOINING", "canary")
        self.assertEqual("2.0.0", target())

        self.start(*flags, version="3.0.0", check="cat well")
        self.becomes("JOINING")
        self.start(*flags, silo="task", version="4.0.0", check="false")
        self.becomes("JOINING", "task")
        self.assertEqual("2.0.0", target())

        self.write("well", "")
        self.becomes("ACTIVE")
        self.assertEqual("3.0.0", target())

    def test_a_program_replaces_the_rollout_of_a_type_only_when_it_is_ready(self):
        self.replaces_the_rollout_only_when_ready()

    def test_a_program_replaces_the_rollout_of_a_service_only_when_it_is_ready(self):
        self.replaces_the_rollout_only_when_ready("--service", "Order")


class Homes(RunTestCase):
    def start_homed(self, silo, *flags):
        return self.start_active("--homed", "--slots-file", f"{silo}.json", *flags, silo=silo)

    def slots(self, silo):
        return set(json.loads(self.file(f"{silo}.json").read_text())["slots"]["Order"])

    def hold(self, **counts):
        harness.until(lambda: all(len(self.slots(silo)) == count for silo, count in counts.items()), what=str(counts))

    def test_slots_leave_one_file_before_they_enter_another_and_do_not_wait_after_a_crash(self):
        self.server = self.serve("--home-lease=10m", long_leases=False)
        self.ctl("cluster", "create", "default")
        self.start_homed("a")
        self.hold(a=1024)
        second = self.start_homed("b", "--ttl", "10m")

        def are_shared():
            gained, kept = self.slots("b"), self.slots("a")
            self.assertEqual(set(), gained & kept)
            return len(gained) == len(kept) == 512
        harness.until(are_shared)
        self.assertGreater(json.loads(self.file("b.json").read_text())["until"], time.time() + 60)
        second.tell("exit 1")
        self.hold(a=1024, b=0)

    def test_lock_file_spares_the_wait_after_the_wrapper_was_killed(self):
        self.server = self.serve("--home-lease=10m", long_leases=False)
        self.ctl("cluster", "create", "default")
        for _ in range(2):
            wrapper = self.start_homed("a", "--ttl", "10m", "--lock-file", "lock")
            self.hold(a=1024)
            wrapper.close()

    def test_lock_file_in_a_missing_folder_is_taken_when_the_predecessor_has_ended(self):
        self.server = self.serve("--home-lease=10m", long_leases=False)
        self.ctl("cluster", "create", "default")
        flags = ("--ttl", "10m", "--lock-file", "run/qvt/lock")
        first = self.start_homed("a", *flags)
        self.hold(a=1024)
        first.signal(signal.SIGSTOP)
        second = self.start("--homed", "--slots-file", "second.json", *flags)
        second.logs("another process has the lock")
        first.close()
        self.hold(second=1024)
        second.close()
        self.start("--homed", "--slots-file", "third.json", *flags)
        self.hold(third=1024)

    def test_lock_file_counts_if_the_predecessor_ends_during_the_registration(self):
        self.server = self.serve("--home-lease=10m", long_leases=False)
        self.ctl("cluster", "create", "default")
        flags = ("--ttl", "10m", "--lock-file", "lock")
        first = self.start_homed("a", *flags)
        self.hold(a=1024)
        before = self.file("lock").read_text()

        self.server.process.send_signal(signal.SIGSTOP)
        try:
            second = self.start("--homed", "--slots-file", "second.json", *flags)
            second.logs("another process has the lock")
            time.sleep(0.5)  # nothing shows when the registration begins
            first.close()
            harness.until(lambda: self.file("lock").read_text() != before, what="the second wrapper has the lock")
        finally:
            self.server.process.send_signal(signal.SIGCONT)
        self.hold(second=1024)

    def test_second_wrapper_cannot_share_the_file(self):
        self.server = self.serve("--home-lease=10m", long_leases=False)
        self.ctl("cluster", "create", "default")
        self.start_homed("a", "--ttl", "10m")
        self.hold(a=1024)
        code, _, err = qvtctl(*self.words("--homed", "--slots-file", str(self.file("a.json")), silo="b"), "--", "true")
        self.assertEqual((USAGE, {}, 1024), (code, self.silo("b"), len(self.slots("a"))), err)
        self.assertIn("give each silo its own file", err)

    def test_file_is_emptied_when_the_lease_is_lost(self):
        self.server = self.serve("--home-lease=2s", long_leases=False)
        self.start_homed("a")
        self.hold(a=1024)
        self.server.kill()
        self.hold(a=0)


if __name__ == "__main__":
    harness.main()
