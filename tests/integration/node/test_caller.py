#!/usr/bin/python3
"""The example callers in Python and Node, and docs/tasks/caller.md. Real silos note each call that they run.

Each scene runs with both callers. The scenes mostly wait, so they run side by side.
"""

import json
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

from caller_case import HERE, NODE_CALLER, PYTHON_CALLER, UNANSWERED, CallerCase
from imports import certificates, credentials, harness, manual, redis_harness, side_by_side, stock_clients
from mocks import MockTracker, give, http_answer, refusal, routes_to, trickle

PAGE = manual.read("tasks/caller.md")


class Homes:
    """Three trackers share a Redis, and the actors have homes."""

    def start_cluster(self):
        self.start_three_trackers()
        self.ctl("policy", "update", "orders", "--steps", "25%:10m,100%")
        self.start_homed_silos("old", "old-1", "old-2")
        harness.until(lambda: self.homes() == {"old-1", "old-2"}, what="a home for each actor")

    def homes(self):
        """The silos that have slots. It is empty while a slot moves, or has no silo."""
        routes = self.server.curl("GET", "/v1/actor-types/OrderActor/routes?look=true").json
        if any(slot.get("moving") or not slot["silos"] for slot in routes["slots"]):
            return set()
        return {silo["siloId"] for silo in routes["silos"]}

    def hang(self, tracker):
        tracker.process.send_signal(signal.SIGSTOP)
        self.addCleanup(tracker.process.send_signal, signal.SIGCONT)

    def test_a_hung_tracker_costs_no_call_while_slots_move(self):
        self.start_cluster()
        self.start_caller()
        self.expect_answers_from("old-1", "old-2")

        self.hang(self.trackers[0])
        self.start_homed_silos("old", "old-3")
        self.wait_for_warning(f"no new routes from {self.trackers[0].url('')}: timed out")
        self.expect_answers_from("old-1", "old-2", "old-3")

        self.hang(self.trackers[1])
        self.silos["old-1"].terminate()
        self.wait_for_warning(f"no new routes from {self.trackers[1].url('')}: timed out")
        self.silos["old-1"].wait(harness.PATIENCE_S)
        self.expect_answers_from("old-2", "old-3")

        self.expect_no_loss()
        self.expect_each_call_to_have_run_once_at_most()
        print(f"the silos refused {self.journal.read_text().count('refused')} attempts of {len(self.outcomes())} calls")

    def test_a_caller_starts_while_two_trackers_hang(self):
        self.start_cluster()
        self.hang(self.trackers[0])
        self.hang(self.trackers[1])
        self.start_caller()

        self.expect_answers_from("old-1", "old-2")
        self.expect_no_loss()

    def test_a_build_that_drops_every_connection_is_rolled_back_within_a_minute(self):
        self.start_cluster()
        self.start_caller()
        self.expect_answers_from("old-1", "old-2")

        began = time.monotonic()
        self.start_homed_silos("new", "new-1", "new-2", quality="broken")
        self.wait_for_rollout("ROLLOUT_STATE_ROLLED_BACK")
        took_s = time.monotonic() - began
        self.assertLess(took_s, 60)
        self.assertIn("UNREACHABLE", json.dumps(self.rollout()))

        self.expect_answers_from("old-1", "old-2")
        self.wait_for_earlier_calls()
        self.assertEqual({UNANSWERED.format("new-1"), UNANSWERED.format("new-2")}, set(self.losses()))
        self.expect_each_call_to_have_run_once_at_most()
        print(f"rolled back after {took_s:.0f} s; {self.losses().total()} calls were lost")


class Faults:
    def test_no_call_runs_twice_and_only_calls_to_a_failing_silo_are_lost(self):
        self.start_tracker()
        self.ctl("policy", "update", "orders", "--steps", "25%:2s,100%:2s")
        self.start_silos("old", "old-1", "old-2")
        self.start_caller()
        self.expect_answers_from("old-1", "old-2")

        self.roll_out()
        self.expect_no_loss()
        self.kill_a_silo()
        self.pause_a_silo()

        losses = self.losses()
        self.assertLessEqual(set(losses), {UNANSWERED.format("new-3"), UNANSWERED.format("new-2")})
        self.stop_the_tracker_and_lose_its_store()
        self.wait_for_earlier_calls()
        self.assertEqual(losses, self.losses())
        self.expect_each_call_to_have_run_once_at_most()

    def test_a_refused_call_goes_to_the_next_silo_and_a_half_answered_one_does_not(self):
        self.start_tracker()
        self.register("good")
        self.register("refusing", status=421)
        self.register("stuck", missing_bytes=1)
        self.start_caller()

        self.expect_answers_from("good")
        self.assertEqual([UNANSWERED.format("stuck")], list(harness.until(self.losses)))

    def roll_out(self):
        self.start_silos("new", "new-1", "new-2", "new-3")
        self.wait_for_rollout("ROLLOUT_STATE_COMPLETED")
        for silo_id in ("old-1", "old-2"):
            self.silos[silo_id].terminate()
        for silo_id in ("old-1", "old-2"):
            self.assertEqual(0, self.silos[silo_id].wait(harness.PATIENCE_S))
        self.expect_answers_from("new-1", "new-2", "new-3")

    def kill_a_silo(self):
        self.silos["new-3"].kill()
        self.expect_answers_from("new-1", "new-2")

    def pause_a_silo(self):
        self.silos["new-2"].send_signal(signal.SIGSTOP)
        self.expect_answers_from("new-1")
        self.silos["new-2"].send_signal(signal.SIGCONT)
        self.expect_answers_from("new-1", "new-2")

        # The silo has run these calls after the caller gave up, so a second attempt would have run them twice.
        late = {number for number, _, why in self.outcomes() if why == UNANSWERED.format("new-2")}
        self.assertTrue(late & set(re.findall(r"call (\d+) new-2", self.journal.read_text())))

    def stop_the_tracker_and_lose_its_store(self):
        self.server.kill()
        for _ in range(4):
            self.expect_answers_from("new-1", "new-2")

        self.server.restart(same_ports=True)
        self.start_silos("new", "new-4")
        self.expect_answers_from("new-1", "new-2", "new-4")


class LostStores:
    """These silos never register again, so only the routes that the caller keeps still have them."""

    def expect_routes_to_be_kept_for_a_lease(self, lose_store):
        self.register("before")
        for number in range(9):  # the old revision must be higher than any that the new store reaches
            self.ctl("policy", "update", f"Type{number}", "--min-ready", "3")
        self.register("also-before")
        self.start_caller()
        self.expect_answers_from("before", "also-before")

        began = time.monotonic()
        lose_store()
        self.register("after")
        harness.until(lambda: any(silo_id == "after" for _, silo_id, _ in self.outcomes()), what="a call to the new silo")

        self.assertGreaterEqual(time.monotonic() - began, 15)
        self.expect_answers_from("after")
        self.expect_no_loss()

    def test_a_tracker_restarts_without_its_data(self):
        self.start_tracker()
        self.expect_routes_to_be_kept_for_a_lease(lambda: self.server.restart(crash=True, same_ports=True))

    def test_redis_goes_back_to_a_backup_while_no_tracker_runs(self):
        def lose_store():
            self.server.kill()
            redis.restart()
            self.server.restart(same_ports=True)

        redis = self.enterContext(redis_harness.RedisServer())
        self.start_tracker(store=redis.url)
        self.ctl("policy", "update", "--min-ready", "3")
        redis.cli("SAVE")
        self.expect_routes_to_be_kept_for_a_lease(lose_store)

    def test_redis_is_flushed_while_no_tracker_runs(self):
        def lose_store():
            self.server.kill()
            redis.cli("FLUSHALL")
            self.server.restart(same_ports=True)

        redis = self.enterContext(redis_harness.RedisServer())
        self.start_tracker(store=redis.url)
        self.expect_routes_to_be_kept_for_a_lease(lose_store)


class Reports:
    """The silos have no homes, so the caller goes to another silo if it gets no connection."""

    def start_calls(self):
        self.start_tracker()
        self.start_silos("old", "old-1", "old-2")
        self.start_caller()
        self.expect_answers_from("old-1", "old-2")

    def test_the_status_names_a_silo_that_callers_cannot_reach(self):
        def failing():
            problems = self.server.curl("GET", "/v1/status").json["problems"]
            return [problem["siloIds"] for problem in problems if problem["kind"].endswith("SILO_FAILS")]

        self.start_calls()
        self.start_silos("old", "old-3", is_reachable=False)
        self.assertEqual([["old-3"]], harness.until(failing, 2 * harness.PATIENCE_S))
        self.expect_no_loss()

    def test_the_guard_stops_a_build_that_callers_cannot_reach(self):
        self.start_calls()
        self.ctl("policy", "update", "orders", "--steps", "25%:10m,100%")
        self.start_silos("new", "new-1", "new-2", is_reachable=False)
        self.wait_for_rollout("ROLLOUT_STATE_ROLLED_BACK")
        self.assertIn("callers get no answer", self.ctl("rollout", "status", "orders"))

        self.expect_answers_from("old-1", "old-2")
        self.wait_for_earlier_calls()
        self.assertEqual(["no silo took the call"], list(self.losses()))


class MockTrackers:
    """Answers that a real tracker gives seldom or never."""

    def test_the_caller_passes_over_trackers_that_answer_garbage(self):
        elsewhere = MockTracker(give(routes_to("wrong")))
        garbage = [
            http_answer(502, "<html>Bad Gateway</html>"),
            http_answer(401, '{"message": "log in"}'),
            http_answer(200, "null"),
            http_answer(200, '{"position": {"text": "9.0"}, "digest": "d", "silos": [], "slots": []}'),
            http_answer(307, "", f"Location: {elsewhere.url}/v1/actor-types/OrderActor/routes\r\n"),
            routes_to("wrong")[:-100],
            b"not HTTP\r\n\r\n",
            b"",
            refusal(401, "TOKEN_UNKNOWN"),
        ]
        bad = [MockTracker(give(answer)) for answer in garbage] + [MockTracker(trickle)]
        good = MockTracker(give(routes_to("good")))
        self.start_caller(urls=[tracker.url for tracker in [*bad, good]], QVT_TOKEN="qvt_secret",
                          http_proxy=elsewhere.url, no_proxy="", NO_PROXY="", NODE_USE_ENV_PROXY="1")

        self.expect_answers_from("good")
        self.expect_no_loss()
        for tracker in bad:
            self.assertIn(f"no new routes from {tracker.url}: ", self.errors.read_text())
        self.assertEqual([], elsewhere.requests)
        self.assertEqual([], good.reports())

    def test_a_refused_call_outlasts_a_tracker_that_hangs_in_its_answer(self):
        outdated = routes_to("refusing")
        hung = MockTracker(lambda request: trickle(request) if "knownDigest" in request.path else [outdated])
        good = MockTracker(give(routes_to("new-home")))
        self.start_caller(urls=[hung.url, good.url])

        self.expect_answers_from("new-home")
        self.expect_no_loss()
        self.assertIn("minPosition.text=7.0", good.requests[0].path)

    def test_the_caller_leaves_stale_trackers_and_keeps_its_position(self):
        stale = MockTracker(give(routes_to("good", age="5s")))
        behind = MockTracker(lambda _: [refusal(503, "BEHIND", age_ms="5000")])
        self.start_caller(urls=[stale.url, behind.url, behind.url, behind.url])

        harness.until(lambda: len(behind.requests) >= 3, what="a turn to the next tracker")
        stale.answer = behind.answer
        began, before = time.monotonic(), len(stale.requests)
        harness.until(lambda: len(stale.requests) >= before + 4, what="three more rounds")

        self.assertGreater(time.monotonic() - began, 2.5, "the caller must pause after each round")
        self.assertEqual([], [each.path for each in stale.requests[1:] + behind.requests if "text=7.0" not in each.path])
        self.expect_answers_from("good")

    def test_a_lost_report_is_not_repeated_and_the_next_one_goes_to_the_next_tracker(self):
        routes = routes_to("gone", "refusing")
        refusing = MockTracker(give(routes, report_answer=refusal(429)))
        hung = MockTracker(trickle)
        good = MockTracker(give(routes))
        self.start_caller(urls=[refusing.url, hung.url, good.url], QVT_CLUSTER="shop")
        harness.until(lambda: len(good.reports()) >= 2, what="two reports")

        reports = refusing.reports() + hung.reports() + good.reports()[:2]
        same = {"cluster": "shop", "callerId": reports[0]["callerId"], "silent": [str(2**60 + 1)], "answered": [str(2**60 + 2)]}
        self.assertEqual([1, 2, 3, 4], [report.pop("report") for report in reports])
        self.assertEqual([same] * 3, reports[1:])
        self.assertIn(f"report lost at {refusing.url}: ", self.errors.read_text())

    def test_a_call_waits_for_a_move_and_then_tries_the_old_home(self):
        tracker = MockTracker(give(routes_to("old-home", moving=True)))
        self.start_caller(urls=[tracker.url])
        harness.until(self.outcomes, what="the end of a call")

        self.assertGreater(time.monotonic() - tracker.requests[0].came_at, 1)
        self.expect_answers_from("old-home")


class Setup:
    def test_the_mode_of_the_caller_overrides_the_policy(self):
        self.start_tracker()
        self.register("newer", version="2.2.0")
        self.start_caller()
        self.assertEqual(["no silo took the call: EMPTY_REASON_NO_COMPATIBLE_VERSION"], list(harness.until(self.losses)))

        self.ctl("policy", "update", "--mode", "minor")
        self.expect_answers_from("newer")
        self.caller.kill()
        self.caller.wait()

        self.ctl("policy", "update", "--mode", "strict", "--yes")
        self.start_caller("backward", QVT_SILO_ID="front-1")
        self.expect_answers_from("newer")
        self.assertIn("front-1", self.ctl("versions", "OrderActor", "-o", "json"))

    def test_the_caller_asks_for_labels_and_prefers_a_zone(self):
        self.start_tracker()
        self.register("near", "--zone", "west", "--label", "gpu=yes", "--label", "tier=gold")
        self.register("far", "--zone", "east", "--label", "gpu=yes", "--label", "tier=gold")
        self.register("no-gpu", "--zone", "west", "--label", "tier=gold")
        self.register("silver", "--zone", "west", "--label", "gpu=yes", "--label", "tier=silver")
        self.start_caller("", "gpu,tier=gold", "west")
        self.expect_answers_from("near")

        self.ctl("silo", "unregister", "near")
        self.expect_answers_from("far")

    def test_wrong_arguments_get_a_precise_message(self):
        self.start_tracker()
        url = self.server.url("")
        self.expect_no_start([url, "OrderActor"], r"VERSION \[MODE ", code=2)
        self.expect_no_start([url, "OrderActor", ""], "must not be empty")
        self.expect_no_start([url, "OrderActor", "x.y"], 'version "x.y"')
        self.expect_no_start([url, "OrderActor", "2.1.0", "sideways"], 'mode: .*"sideways"')
        self.expect_no_start([f"{url}/qvt", "OrderActor", "2.1.0"], "no such path")

        for wrong in ("localhost:7080", "", "http://localhost:port", "http://me:secret@localhost:7080"):
            printed = self.expect_no_start([f"{url},{wrong}", "OrderActor", "2.1.0"], "the URL of tracker 2 must look like")
            self.assertNotIn("secret", printed)

    def start_secured_tracker(self):
        """The caller's credential has the two roles that the page names. Returns its token."""
        token, line = credentials.new_token("checkout", "reader", "shop")
        admin_token, admin_line = credentials.new_token("ops", "admin", "shop")
        self.auth_file = Path(self.folder, "credentials")
        self.auth_file.write_text(f"{admin_line}\n{line}\ncheckout proxy clusters=shop types=OrderActor\n")
        admin_file = Path(self.folder, "ops.token")
        admin_file.write_text(admin_token)

        authority = certificates.Authority(self.folder, "authority")
        files = authority.sign("server", addresses=["127.0.0.1"])
        self.start_tracker("--tls-cert", files.certificate, "--tls-key", files.key, "--auth-file", str(self.auth_file))
        self.url = f"https://{self.server.http}"
        self.variables = {"QVT_CLIENT_TLS_CA": authority.files.certificate, "QVT_CLUSTER": "shop"}
        self.ctl_flags = ("--tls-ca", authority.files.certificate, "--token-file", admin_file, "--cluster", "shop")
        return token

    def test_a_wrong_token_or_authority_gets_a_precise_message(self):
        token = self.start_secured_tracker()
        words = [self.url, "OrderActor", "2.1.0"]
        other_authority = certificates.Authority(self.folder, "other").files.certificate
        wrong_token = credentials.new_token("stranger", "reader", "shop")[0]

        for variables, message in [
            ({"QVT_TOKEN": ""}, "a credential is needed"),
            ({"QVT_TOKEN": wrong_token}, "token"),
            ({"QVT_TOKEN": f"{token}\nmore"}, "QVT_TOKEN gives no token"),
            ({"QVT_TOKEN_FILE": "/dev/null"}, "QVT_TOKEN_FILE gives no token"),
            ({"QVT_TOKEN_FILE": token}, "cannot read the file that QVT_TOKEN_FILE names"),
            ({"QVT_CLUSTER": "billing"}, "billing"),
            ({"QVT_CLIENT_TLS_CA": other_authority}, "certificate"),
            ({"QVT_CLIENT_TLS_CA": ""}, "certificate"),
            ({"QVT_CLIENT_TLS_CA": str(self.auth_file)}, "cannot read a certificate"),
        ]:
            with self.subTest(message, variable=list(variables)):
                printed = self.expect_no_start(words, message, **{**self.variables, "QVT_TOKEN": token, **variables})
                self.assertNotIn(token, printed)
                self.assertNotIn(wrong_token, printed)

        self.expect_no_start([self.server.url(""), *words[1:]], "must begin with https://", **self.variables)

    def test_the_caller_takes_a_token_and_an_authority_and_outlasts_a_change_of_the_token(self):
        token = self.start_secured_tracker()
        token_file = Path(self.folder, "checkout.token")
        token_file.write_text(f"{token}\n")
        self.register("first")
        self.start_caller(urls=[self.url], QVT_TOKEN_FILE=str(token_file), QVT_TOKEN="qvt_overridden", **self.variables)
        self.expect_answers_from("first")

        self.ctl("silo", "register", "gone", "--address", f"127.0.0.1:{harness.free_port()}", "--type", "OrderActor=2.1.0",
                 "--ttl", "10m")
        harness.until(lambda: "silences" in self.ctl("silo", "get", "gone", "-o", "json"), what="a report")
        self.assertEqual("", self.errors.read_text())

        new_token, new_line = credentials.new_token("checkout-2", "reader", "shop")
        self.auth_file.write_text(f"{self.auth_file.read_text().splitlines()[0]}\n{new_line}\n")
        self.wait_for_warning(f"no new routes from {self.url}: ")
        self.register("second")
        self.expect_answers_from("first")

        token_file.write_text(f"{new_token}\r\n")
        self.expect_answers_from("first", "second")
        self.expect_no_loss()
        self.assertNotIn(token, self.errors.read_text())

    def test_the_program_of_the_page_imports_the_caller(self):
        """The silo "stuck" leaves each call unanswered, so only a call that is safe to repeat gets to the other silo."""
        tracker = MockTracker(give(routes_to("stuck", "good")))
        *interpreter, source = self.program
        code = manual.block(PAGE, self.language, "Caller")
        code = re.sub(r"http://qvt-\d:7080", tracker.url, code)

        Path(self.folder, source.name).write_text(source.read_text())
        script = Path(self.folder, self.script_name)
        script.write_text(code)
        done = subprocess.run([*interpreter, script], env=self.environment({}), capture_output=True, text=True,
                              timeout=harness.PATIENCE_S)
        self.assertEqual((0, "200 good\n"), (done.returncode, done.stdout), done.stderr)


class Python(Homes, Faults, LostStores, Reports, MockTrackers, Setup, CallerCase):
    program = PYTHON_CALLER
    language = "python"
    script_name = "main.py"


class Node(MockTrackers, Setup, CallerCase):
    program = NODE_CALLER
    language = "js"
    script_name = "main.mjs"


class NodeUnderFaults(Homes, Faults, LostStores, Reports, CallerCase):
    program = NODE_CALLER


class Page(manual.Reader):
    def setUp(self):
        super().setUp()
        self.link_repository()
        self.succeed("sudo() { true; }; npm() { true; }")  # the packages are installed already
        self.succeed(f'node() {{ NODE_PATH={stock_clients.NODE_MODULES} {shutil.which("node")} "$@"; }}')  # Debian's is too old
        self.succeed("qvtd --store memory 2>qvtd.log &")
        self.repeat_until("qvtctl status")

        try_it = manual.section(PAGE, "Try it", "Let the caller guard a release")
        self.with_python, self.with_node = try_it.split("For Node.js")

    def test_the_python_caller_guards_a_release(self):
        self.follow(self.with_python)
        self.follow(manual.section(PAGE, "Let the caller guard a release", "Use the caller in your program"))

    def test_the_node_caller_calls_the_same_silos(self):
        for command, _ in manual.commands(self.with_python):
            if "calls.log" not in command:
                self.succeed(command)
        self.follow(self.with_node)


if __name__ == "__main__":
    stock_clients.install_node_modules()
    sys.exit(side_by_side.main(__doc__, HERE, Path(__file__).name, at_once=6))
