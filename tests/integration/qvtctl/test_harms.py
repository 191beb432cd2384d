#!/usr/bin/python3
"""What qvtctl does about a change that harms callers, and about a key of a policy that will not act."""

import os
import re
import subprocess
import threading
from concurrent import futures

import grpc

from imports import harness
from apply_case import EVERY_KEY, ApplyCase
from exit_codes import DONE, REFUSED
from terminal import QUESTION, Terminal

CUT_OFF = "qvtctl policy set --mode strict"


class HarmCase(ApplyCase):
    def setUp(self):
        super().setUp()
        self.environment = {**os.environ, "PATH": f"{harness.BIN_DIR.resolve()}:{os.environ['PATH']}",
                            "QVT_ENDPOINTS": self.server.grpc}
        self.environment.pop("CI", None)

    def terminal(self):
        return Terminal(self, self.file.parent, self.environment)

    def script(self, line, code=DONE):
        done = subprocess.run(line, shell=True, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60,
                              cwd=self.file.parent, env=self.environment)
        self.assertEqual(code, done.returncode, f"{line}: {done.stderr}")
        return done

    def follow(self, warnings):
        commands = re.findall("run `(.*?)`", warnings)
        self.assertTrue(commands, warnings)
        for command in commands:
            self.script(command)

    def start_build(self, build):
        self.register(f"orders-{build}", "Order=1.0.0", flags=["--service=orders", f"--build={build}"])

    def open_rollout(self):
        self.start_build("v1")
        self.start_build("v2")
        harness.until(lambda: "RUNNING" in self.run_ok("rollout", "list"))

    def found(self):
        return self.script("qvtctl find Order --version 1.0.0 --caller checkout").stdout


class ServedCaller(HarmCase):
    """Two silos of 1.1 serve a caller of 1.0."""

    def setUp(self):
        super().setUp()
        offer = {"version": "1.1.0", "stateSchema": {"readsMin": 1, "readsMax": 1, "writes": 1}}
        for port in (1, 2):
            self.server.curl("POST", "/v1/silos", {"silo": {
                "siloId": f"orders-{port}", "address": "127.0.0.1", "port": port, "actorTypeVersions": {"Order": offer}}})

        self.save("policies: [{mode: patch}, {actorType: New}]")
        self.script("qvtctl policy set --mode strict && qvtctl snapshot save old && qvtctl policy set --mode backward")
        self.assertIn("orders-1", self.found())


class Commands(ServedCaller):
    def test_each_command_asks_a_person_and_needs_yes_in_a_script_and_tells_how_to_undo_it(self):
        self.script("echo 'policies: [{service: b, inherits: false, rollout: {maxLoad: 3}}]' | qvtctl apply -f -")
        terminal, policies = self.terminal(), self.policies()

        for words in ("policy set", "policy set Order --mode patch", "policy delete", "apply -f - <qvt.yaml",
                      "apply -f qvt.yaml --prune", "floor set Order 2", "snapshot restore - --force <old",
                      "silo cordon orders-1 orders-2", "silo stage orders-1 orders-2"):
            revision = self.revision()
            self.assertRegex(terminal.type(f"qvtctl {words}; echo code $?\n"), r"(?s)checkout.*minute.*\[y/N\]")
            self.assertIn("code 1", terminal.type("\n"))
            self.assertEqual(revision, self.revision(), words)

            refusal = self.script(f"qvtctl {words}", REFUSED).stderr
            self.assertRegex(refusal, f"(?s)checkout.*run `qvtctl {words.split()[0]} .*--yes`")
            self.assertEqual(revision, self.revision(), words)

            warnings = self.script(f"qvtctl {words} --yes").stderr
            self.assertRegex(warnings, "warning: .*checkout")
            self.assertNotIn("orders-", self.found(), words)

            self.follow(warnings)
            self.assertEqual((2, policies), (self.found().count("orders-"), self.policies()), warnings)

    def test_the_undo_brings_every_key_back(self):
        self.run_ok("policy", "set", *EVERY_KEY.values(), "--ramp-basis-points=7", "--tolerate-endpoint=/it's")
        policies = self.policies()

        self.follow(self.script("qvtctl policy delete --yes").stderr)
        self.assertEqual(policies, self.policies())

    def test_only_the_last_silo_is_a_harm_and_a_drain_never_asks(self):
        self.run_ok("silo", "cordon", "orders-1")
        self.follow(self.script("qvtctl silo update orders-2 --scheduling cordoned --yes").stderr)
        self.follow(self.script("qvtctl silo stage orders-1 orders-2 --yes").stderr)
        self.assertRegex(self.run_ok("silo", "list"), "orders-1 .*CORDONED.*\norders-2 .*SCHEDULABLE")

        self.assertNotIn(QUESTION, self.terminal().type("qvtctl silo drain orders-2\n"))

    def test_the_refusal_has_the_whole_command_and_a_person_may_say_yes(self):
        refusal = self.script("qvtctl policy update --yes=false --remove mode --why \"it's meant\"", REFUSED).stderr
        self.follow(self.script(re.search("run `(.*?)`", refusal)[1]).stderr)
        self.assertIn("it's meant", self.run_ok("audit"))

        terminal = self.terminal()
        self.assertIn(QUESTION, terminal.type("qvtctl policy update --remove mode\n"))
        terminal.type("y\n")
        self.assertNotIn("orders-", self.found())

    def test_a_dry_run_names_the_harm_without_a_question(self):
        for words in ("apply -f qvt.yaml", "snapshot restore old"):
            shown = self.terminal().type(f"qvtctl {words} --dry-run\n")
            self.assertRegex(shown, "warning: .*checkout")
            self.assertNotRegex(shown, "y/N|to undo")

    def test_a_script_in_a_terminal_is_not_asked(self):
        for keys in (f"sh -c '{CUT_OFF}; true'\n", f"{CUT_OFF} | cat\n", "cat qvt.yaml | qvtctl apply -f -\n",
                     f"{CUT_OFF} & wait\n", f"CI=1 {CUT_OFF}\n", f"{CUT_OFF} -o json\n", f"{CUT_OFF} </dev/null\n"):
            shown = self.terminal().type(keys)
            self.assertNotIn(QUESTION, shown)
            self.assertIn("--yes`", shown)
        self.assertIn("orders-1", self.found())

        self.assertNotIn(QUESTION, self.terminal().type(f"{CUT_OFF} --yes\n"))

    def test_pasted_lines_stay_for_the_shell(self):
        self.assertIn("--yes`", self.terminal().type(f"{CUT_OFF}\ntouch whole\n"))
        harness.until((self.file.parent / "whole").exists)

        terminal = self.terminal()
        self.assertIn("--yes`", terminal.type(f"{CUT_OFF}\ntouch be"))
        terminal.type("gun\n")
        harness.until((self.file.parent / "begun").exists)


class Minute(ServedCaller):
    def test_without_an_answer_a_command_acts_as_in_a_script(self):
        terminal = self.terminal()
        self.assertIn(QUESTION, terminal.type(f"{CUT_OFF}; echo code $?\n"))
        self.assertRegex(terminal.type(""), "(?s)--yes.*code 1")


class Relay(grpc.GenericRpcHandler):
    """Passes calls on to a tracker. A hook takes the place of its method."""

    def __init__(self, case, **hooks):
        self.hooks = hooks
        self.channel = case.enterContext(grpc.insecure_channel(case.server.grpc))
        server = grpc.server(futures.ThreadPoolExecutor(8), [self])
        self.address = f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}"
        server.start()
        case.addCleanup(server.stop, 0)

    def service(self, details):
        call = self.channel.unary_unary(details.method)
        hook = self.hooks.get(details.method.split("/")[-1], lambda request, _: call(request))
        return grpc.unary_unary_rpc_method_handler(hook)


class OtherTrackers(ServedCaller):
    def test_a_check_that_fails_or_hangs_changes_nothing_for_the_command(self):
        limits = []

        def hang(_, context):
            limits.append(context.time_remaining())
            ended = threading.Event()
            if context.add_callback(ended.set):
                ended.wait()
            return b""

        def fail_with(code):
            return lambda _, context: context.abort(code, "no")

        for check in (hang, fail_with(grpc.StatusCode.PERMISSION_DENIED), fail_with(grpc.StatusCode.UNIMPLEMENTED)):
            relay = Relay(self, CheckChange=check)
            self.assertEqual("", self.script(f"qvtctl policy update --mode strict --endpoint {relay.address}").stderr)
            self.assertNotIn("orders-", self.found())
            self.run_ok("policy", "update", "--mode=backward")
        self.assertLess(max(limits), 2.1)

    def test_an_update_keeps_the_fields_of_a_newer_tracker(self):
        # Field 99 of the default policy, and field 99 of its `rollout`, beside keep_current.
        policy = b"\x9a\x06\x05outer" + b"\x4a\x0a" + b"\x20\x01" + b"\x9a\x06\x05inner"
        written = []
        relay = Relay(self, ListPolicies=lambda *_: bytes([0x22, len(policy)]) + policy, CheckChange=lambda *_: b"",
                      SetPolicy=lambda request, _: written.append(request) or b"")

        self.script(f"qvtctl policy update --remove keepCurrent --endpoint {relay.address}")
        self.assertIn(b"\x9a\x06\x05outer", written[0])
        self.assertIn(b"\x4a\x08\x9a\x06\x05inner", written[0])


class Rollouts(HarmCase):
    def test_a_dropped_safeguard_is_a_harm_unless_its_key_is_named(self):
        guard = "qvtctl policy set orders --steps 25%:approval,100% --keep-current"
        self.script(guard)
        self.open_rollout()
        self.save("policies: [{service: orders, rollout: {keepCurrent: false}}, {rollout: {steps: ['100%']}}]")

        for words, lost in (("policy set orders", ["its approval", "keepCurrent"]),
                            ("policy set orders --steps 100%", ["keepCurrent"]),
                            ("policy update orders --remove steps --keep-current=false", []),
                            ("apply -f qvt.yaml", ["its approval"])):
            self.assertEqual(lost, re.findall("loses (.*?) during", self.script(f"qvtctl {words} --yes").stderr), words)
            self.assertEqual("", self.script(guard).stderr)

    def test_a_mistyped_release_asks_before_it_starts(self):
        self.start_build("v1")
        release = "qvtctl release Orders v2 --start 'touch started; false' --stop true"
        started, terminal = self.file.parent / "started", self.terminal()

        self.assertIn(QUESTION, terminal.type(f"{release}; echo code $?\n"))
        self.assertIn("code 1", terminal.type("n\n"))
        self.assertFalse(started.exists())

        self.assertRegex(self.script(release, REFUSED).stderr, "(?s)second service.*--start COMMAND --stop COMMAND --yes`")
        self.assertFalse(started.exists())

        self.assertRegex(self.script(f"{release} --yes", REFUSED).stderr, "warning: .*second service.*undo")
        self.assertTrue(started.exists())

    def test_the_undo_of_a_restore_rejects_the_build_again(self):
        self.open_rollout()
        self.script("qvtctl rollout skip orders v2 --why test && qvtctl rollout wait orders v2 && qvtctl snapshot save old && "
                    "qvtctl rollout reject orders v2 --why test")
        before = self.found()

        warnings = self.script("qvtctl snapshot restore old --force --yes").stderr
        self.assertNotEqual(before, self.found())
        self.follow(warnings)
        self.assertEqual(before, self.found())

    def test_the_undo_of_a_restore_brings_a_later_build_back(self):
        self.start_build("v1")
        self.script("qvtctl snapshot save old")
        self.start_build("v2")
        self.script("qvtctl rollout skip orders v2 --why test && qvtctl rollout wait orders v2 && "
                    "qvtctl rollout reject orders v1 --why test")
        before = self.found()

        self.follow(self.script("qvtctl snapshot restore old --force --yes").stderr)
        self.assertEqual(before, self.found())

    def test_steps_in_the_wrong_policy_name_the_right_one(self):
        self.start_build("v1")
        self.save("policies: [{service: ORDERS, rollout: {steps: ['5%:approval', '100%']}}]")

        for words in ("policy set Order --steps 5%:approval,100%", "policy update Orders --steps 5%:approval,100%",
                      "apply -f qvt.yaml"):
            self.follow(self.script(f"qvtctl {words}").stderr)
            self.assertIn("5%:approval", self.run_ok("policy", "get", "orders"))
            self.run_ok("policy", "delete", "orders")

        self.run_ok("policy", "update", "billing", "--steps=5%:approval,100%")
        self.run_ok("policy", "update", "Order", "--mode=minor")

    def test_steps_that_come_too_late_name_a_way_to_apply_them(self):
        self.open_rollout()

        for name, percent in (("", 10), ("orders", 20)):
            self.follow(self.script(f"qvtctl policy update {name} --steps {percent}%:approval,100%").stderr)
            rollout = self.run_json("rollout", "status", "orders")["rollout"]
            self.assertEqual("ROLLOUT_STATE_RUNNING", rollout["state"])
            self.assertEqual((100 * percent, True), (rollout["steps"][0]["basisPoints"], rollout["steps"][0]["approval"]))

        self.run_ok("policy", "update", "--steps=100%")
        self.run_ok("policy", "update", "orders", "--keep-current", "--max-load=3")


if __name__ == "__main__":
    harness.main()
