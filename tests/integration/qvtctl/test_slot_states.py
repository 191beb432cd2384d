#!/usr/bin/python3
"""A slot's state is neither dropped nor outdated without a word, and visitors cannot read it."""

import http.server
import json
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from imports import harness
from exit_codes import DONE, REFUSED
from haproxy import Router
from harness import until
from proxy_case import ProxyCase, slot_of
from run_case import RunTestCase


def hooks(name, before_take=":"):
    """The silo keeps the state of each slot in a file of the folder with its name."""
    return ["--give", f"[ ! -e {name}/$QVT_SLOT ] || cat {name}/$QVT_SLOT", "--take", f"{before_take} && cat >{name}/$QVT_SLOT"]


class HomedCase(RunTestCase):
    flags = ("--cache-ttl=100ms", "--replace-wait=0s")

    def setUp(self):
        super().setUp()
        self.do("cluster create default")

    def do(self, line):
        return harness.qvtctl(*line.split(), "--endpoint", self.server.grpc, check=True).stdout

    def homed(self, name, *flags, **named):
        self.file(name).mkdir(exist_ok=True)
        return self.start_active("--homed", f"--slots-file={name}.json", *flags, silo=name, **named)

    def held(self, name):
        return set(json.loads(self.file(f"{name}.json").read_text())["slots"]["Order"])

    def holds(self, name, count):
        until(lambda: len(self.held(name)) == count, what=f"{count} slots on {name}")

    def fill(self, name, slots, state="old"):
        for slot in slots:
            self.file(f"{name}/{slot}").write_text(state)

    def refusal(self):
        problems = self.get("/v1/status").get("problems", [])
        return next((problem for problem in problems if problem["kind"] == "PROBLEM_KIND_STATES_REFUSED"), None)


class Refusals(HomedCase):
    STATEFUL = set(range(0, 1024, 8))

    def setUp(self):
        super().setUp()
        self.a = self.homed("a", *hooks("a"))
        self.holds("a", 1024)
        self.fill("a", self.STATEFUL)

    def drain_until_only_states_are_left(self):
        """Other silos cannot reach the peer port of b, because it listens only at 127.0.0.1."""
        self.homed("b", host="127.0.0.2")
        self.do("silo drain a")
        self.holds("b", 1024 - len(self.STATEFUL))
        until(lambda: self.held("a") == self.STATEFUL)

    def test_only_empty_slots_move_until_the_operator_gives_the_states_up(self):
        self.drain_until_only_states_are_left()
        problem = until(self.refusal)
        self.assertEqual(["b"], problem["siloIds"])
        for said in problem["command"], self.do("homes Order"), self.do("drain list -o wide"):
            self.assertRegex(said, "actor move Order .*--from-storage")
        self.assertIn('"b" runs without --take', self.get("/v1/silos/a/drain")["drain"]["waitsFor"])
        self.assertNotIn("state dropped", self.a.log())

        self.do("actor move Order --from-storage")
        self.holds("b", 1024)
        self.assertIsNone(self.refusal())
        self.a.logs("state dropped")

    def test_refused_slots_go_to_a_silo_that_takes_states(self):
        self.drain_until_only_states_are_left()
        self.homed("c", *hooks("c"))
        until(lambda: self.STATEFUL <= self.held("c"))
        self.assertEqual({"old"}, {self.file(f"c/{slot}").read_text() for slot in self.STATEFUL})


class Rollbacks(HomedCase):
    def test_slots_leave_a_rejected_version_without_their_states(self):
        self.homed("old", host="127.0.0.2")
        self.do("rollout start Order 2.0.0 --steps=3.12%:1h,100%")
        new = self.homed("new", *hooks("new"), version="2.0.0")
        self.holds("new", 32)
        self.fill("new", self.held("new"))

        self.do("rollout rollback Order")
        self.holds("old", 1024)
        until(lambda: new.log().count("state dropped") == 32)
        self.assertNotIn("move given up", new.log())


class OutdatedCopies(HomedCase):
    def move_half_to_b(self, before_take=":"):
        """Returns the wrappers, and the slots of b. Silo a keeps its copies of them."""
        a = self.homed("a", *hooks("a", before_take))
        self.holds("a", 1024)
        self.fill("a", range(1024))
        b = self.homed("b", *hooks("b"))
        self.holds("b", 512)
        return a, b, self.held("b")

    def states(self, slots):
        return {self.file(f"a/{slot}").read_text() for slot in slots}

    def test_after_a_crash_the_slots_file_lists_a_slot_only_when_its_copy_is_empty(self):
        _, b, moved = self.move_half_to_b("touch taking; until [ -e go ]; do sleep 0.05; done")
        b.tell("exit 1")
        until(self.file("taking").exists)
        self.assertEqual(set(), self.held("a") & moved)

        self.file("go").touch()
        self.holds("a", 1024)
        self.assertEqual(({""}, {"old"}), (self.states(moved), self.states(self.held("a") - moved)))

    def test_a_failing_take_is_logged_and_the_slot_is_served(self):
        a, b, moved = self.move_half_to_b("false")
        b.tell("exit 1")
        self.holds("a", 1024)
        a.logs(f"slot {min(moved)} may have an outdated state")

    def test_a_state_that_comes_back_is_kept(self):
        _, b, moved = self.move_half_to_b()
        self.fill("b", moved, "new")
        b.signal(signal.SIGTERM)
        self.holds("a", 1024)
        self.assertEqual({"new"}, self.states(moved))


class LostLeases(HomedCase):
    flags = (*HomedCase.flags, "--home-lease=2s")

    def freeze_until_dead(self, wrapper):
        wrapper.signal(signal.SIGSTOP)
        self.do("silo unregister a --yes")

    def test_the_copy_is_kept_if_no_other_silo_has_held_the_slot(self):
        a = self.homed("a", *hooks("a"))
        self.holds("a", 1024)
        self.fill("a", [7])
        before = self.silo("a")["incarnation"]
        self.freeze_until_dead(a)
        a.signal(signal.SIGCONT)

        until(lambda: [silo["incarnation"] != before for silo in self.get("/v1/actor-types/Order/homes")["silos"]] == [True])
        self.holds("a", 1024)
        self.assertEqual(["7"], [path.name for path in self.file("a").iterdir()])
        self.assertEqual("old", self.file("a/7").read_text())

    def test_the_copy_is_emptied_if_another_silo_has_held_the_slot_unseen(self):
        a = self.homed("a", *hooks("a"))
        self.holds("a", 1024)
        self.fill("a", [7])
        self.freeze_until_dead(a)
        b = self.homed("b", *hooks("b"))
        self.holds("b", 1024)
        b.tell("exit 1")
        self.becomes("DEAD", "b")

        a.signal(signal.SIGCONT)
        until(lambda: self.file("a/7").read_text() == "")


class BehindAProxy(ProxyCase):
    def test_requests_wait_until_the_outdated_copy_is_empty(self):
        self.begin("--home-lease=10m", "--cache-ttl=100ms")
        self.ctl("cluster", "create", "default")
        router = Router(self.haproxy, self.server.grpc, "Order")
        self.addCleanup(lambda: self.assertEqual(DONE, router.stop()))
        self.run_silo("a", "--homed", "--check-timeout=1m", *hooks("a", "touch taking; until [ -e go ]; do sleep 0.05; done"))
        self.key_on("a")
        key = next(key for key in map(str, range(10000)) if slot_of(key) == 0)  # the wrapper empties this slot first
        self.assertEqual("1", self.get(key, "/count"))

        self.ctl("rollout", "start", "Order", "2.0.0", "--steps=100%:1h")
        b = self.run_silo("b", "--homed", *hooks("b"), version="2.0.0")
        until(lambda: self.server.curl("GET", "/v1/actor-types/Order/homes").json["silos"][0].get("siloId") == "b")
        self.assertEqual("2", self.get(key, "/count"))

        b.wrapper.send_signal(signal.SIGUSR1)  # the wrapper passes it on, and the program dies of it
        until(Path(self.folder, "taking").exists)
        until(lambda: f" {slot_of(key)} qvt:wait" in self.haproxy.ask(f"show map {self.map_name()}"))
        answer = self.enterContext(ThreadPoolExecutor()).submit(self.get, key, "/count")
        self.assertRaises(TimeoutError, answer.result, 3)  # longer than the proxy waits for a silo that says nothing
        Path(self.folder, "go").touch()
        self.assertEqual("1", answer.result())


class Visitors(HomedCase):
    def serve_states(self, answer):
        """`answer` gets the request, and returns the status and the body. Returns the port."""
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                status, body = answer(self)
                self.send_response(status)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_):
                pass

        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server.server_port

    def wrap(self, name, give_port, port, query=""):
        url = f"http://localhost:{give_port}/slots/{{slot}}{query}"
        return self.start("--homed", "--give", url, "--take", url, silo=name, port=port)

    def test_the_wrapper_exits_if_a_visitor_gets_the_state(self):
        for name, state, query in ("empty", b"", ""), ("large", b"x" * 10000, ""), ("unchecked-secret", b"{}", "?key=s3cret"):
            with self.subTest(name):
                port = self.serve_states(lambda _, state=state: (200, state))
                wrapper = self.wrap(name, port, port, query)
                self.assertEqual(REFUSED, wrapper.exit_code())
                self.assertRegex(wrapper.log(), f"http://127.0.0.1:{port}/slots/0 answers them .* header qvt-slot")
                self.assertNotIn("s3cret", wrapper.log())
                self.assertEqual([], self.get("/v1/actor-types/Order/homes").get("silos", []))

    def test_a_program_that_keeps_visitors_out_becomes_active(self):
        answers = {
            "header": lambda request: (404, b"") if "qvt-slot" in request.headers else (200, b""),
            "secret": lambda request: (200, b"") if "s3cret" in request.path else (403, b""),
            "other-page": lambda request: (200, b"x" * 5000 + (b"page" if "qvt-slot" in request.headers else b"data")),
        }
        for name, answer in answers.items():
            with self.subTest(name):
                port = self.serve_states(answer)
                wrapper = self.wrap(name, port, port, "?key=s3cret")
                self.becomes("ACTIVE", name)
                wrapper.tell("exit 0")

    def test_a_second_port_is_not_tried(self):
        requests = []
        port = self.serve_states(lambda request: (requests.append(request.path), (200, b""))[1])
        self.wrap("a", port, harness.free_port())
        self.becomes("ACTIVE")
        self.assertEqual([], requests)


if __name__ == "__main__":
    harness.main()
