#!/usr/bin/python3
"""What qvtctl does about a change that harms callers, and about a key of a policy that will not act."""

import os
import re
import subprocess
import threading
import time
from concurrent import futures

import grpc

from imports import harness
from apply_case import EVERY_KEY, ApplyCase
from exit_codes import DONE, REFUSED, UNREACHABLE, USAGE
from terminal import QUESTION, Terminal

CUT_OFF = "qvtctl policy set --mode strict"


class HarmCase(ApplyCase):
    def setUp(self):
        super().setUp()
        self.environment = {**os.environ, "PATH": f"{harness.BIN_DIR.resolve()}:{os.environ['PATH']}",
                            "QVT_ENDPOINTS": self.server.grpc}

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

    def check_change(self, request):
        return self.channel.unary_unary("/quark.version.v1.VersionTracker/CheckChange")(request)

    def service(self, details):
        call = self.channel.unary_unary(details.method)
        hook = self.hooks.get(details.method.split("/")[-1], lambda request, _: call(request))
        return grpc.unary_unary_rpc_method_handler(hook)


def hang(_, context):
    ended = threading.Event()
    if context.add_callback(ended.set):
        ended.wait()
    return b""


def fail_with(code):
    return lambda _, context: context.abort(code, "no")


class OtherTrackers(ServedCaller):
    def test_a_check_that_is_refused_changes_nothing_for_the_command(self):
        for code in (grpc.StatusCode.PERMISSION_DENIED, grpc.StatusCode.UNIMPLEMENTED):
            relay = Relay(self, CheckChange=fail_with(code))
            self.assertEqual("", self.script(f"qvtctl policy update --mode strict --endpoint {relay.address}").stderr)
            self.assertNotIn("orders-", self.found())
            self.run_ok("policy", "update", "--mode=backward")

    def test_a_slow_check_still_finds_the_harm(self):
        relay = Relay(self, CheckChange=lambda request, _: time.sleep(2.2) or relay.check_change(request))
        self.assertIn("checkout", self.script(f"{CUT_OFF} --endpoint {relay.address} --timeout 1m", REFUSED).stderr)
        self.assertIn("orders-1", self.found())

    def test_a_check_without_an_answer_needs_yes(self):
        unavailable, revision = Relay(self, CheckChange=fail_with(grpc.StatusCode.UNAVAILABLE)), self.revision()
        for words in ("policy set", "policy delete", "apply -f qvt.yaml", "apply -f qvt.yaml --dry-run", "floor set Order 2",
                      "snapshot restore old --force", "snapshot restore old --force --dry-run", "silo cordon orders-1",
                      "silo update orders-1 --label rack=7"):
            refusal = self.script(f"qvtctl {words} --endpoint {unavailable.address}", UNREACHABLE).stderr
            self.assertIn("nothing was changed, because the check for harm got no answer", refusal)

        broken = Relay(self, CheckChange=fail_with(grpc.StatusCode.INTERNAL))
        self.assertIn("got no answer", self.script(f"{CUT_OFF} --endpoint {broken.address}", REFUSED).stderr)

        silent = Relay(self, CheckChange=hang)
        refusal = self.script(f"{CUT_OFF} --endpoint {silent.address} --timeout 2s", UNREACHABLE).stderr
        self.assertEqual(revision, self.revision())

        self.assertIn("warning: the check for harm got no answer", self.script(re.search("`(.*--yes)`", refusal)[1]).stderr)
        self.assertNotIn("orders-", self.found())

    def test_a_list_without_an_answer_lets_no_key_into_the_wrong_policy(self):
        relay, revision = Relay(self, ListServices=fail_with(grpc.StatusCode.UNAVAILABLE)), self.revision()
        self.script(f"qvtctl policy update Order --keep-current --endpoint {relay.address}", UNREACHABLE)
        self.assertEqual(revision, self.revision())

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

    def test_a_release_starts_nothing_until_its_check_has_an_answer(self):
        self.start_build("v1")
        answers = threading.Event()
        relay = Relay(self, CheckChange=lambda request, context: relay.check_change(request) if answers.is_set()
                      else context.abort(grpc.StatusCode.UNAVAILABLE, "no"))
        release = f"qvtctl release Orders v2 --start 'touch started; false' --stop true --endpoint {relay.address}"
        self.assertIn("no tracker has answered", self.script(f"{release} --for 1s", UNREACHABLE).stderr)

        with subprocess.Popen(release, shell=True, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True,
                              cwd=self.file.parent, env=self.environment) as running:
            self.assertIn("tries again", running.stderr.readline())
            answers.set()
            self.assertIn("second service", running.stderr.read())
        self.assertFalse((self.file.parent / "started").exists())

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

    def test_keys_in_the_wrong_policy_are_refused_and_the_advice_makes_the_whole_change(self):
        self.start_build("v1")
        self.save("policies: [{actorType: Order, rollout: {keepCurrent: true}}]")
        self.assertIn("correct the file", self.script("qvtctl apply -f qvt.yaml", USAGE).stderr)

        for words in ("set Order", "update Order", "set orders", "update orders"):
            line = f"qvtctl policy {words} --steps 5%:approval,100% --no-older --selector latest --why 'for {words}'"
            refusal = self.script(line, USAGE).stderr
            self.assertEqual({}, self.policies())

            self.follow(refusal)
            self.assertEqual({"noOlder": True, "selector": "SELECTOR_LATEST"}, self.policies()["Order"])
            self.assertNotIn("selector", self.policies()["orders"])
            self.assertIn("5%:approval", self.run_ok("policy", "get", "orders"))
            self.assertEqual(2, self.run_ok("audit").count(f"for {words}"))
            self.script("qvtctl policy delete Order && qvtctl policy delete orders")

    def test_stored_keys_without_effect_hinder_no_other_write(self):
        self.save("policies: [{actorType: Order, mode: backward, rollout: {steps: ['5%:approval', '50%:1m', '100%'], "
                  "keepCurrent: false, tolerate: {latency: 50ms}}}, {service: orders, noOlder: true}]")
        self.script("qvtctl apply -f qvt.yaml && qvtctl policy list -o yaml >export")
        self.register("orders-1", "Order=1.1.0", flags=["--service=orders", "--build=v1"])
        self.assertIn("orders-1", self.found())
        policies = self.policies()

        self.assertEqual(2, self.script("qvtctl apply -f qvt.yaml").stderr.count("no effect"))
        self.follow(self.script("qvtctl policy delete Order --yes").stderr)
        self.assertEqual(policies, self.policies())

        self.script("qvtctl policy update Order --min-ready 3 --remove steps && qvtctl policy update orders --remove noOlder")
        self.script("qvtctl apply -f export")
        self.assertEqual(policies, self.policies())

    def test_steps_under_a_similar_name_only_get_a_warning(self):
        self.start_build("v1")
        self.save("policies: [{service: ORDERS, rollout: {steps: ['5%:approval', '100%']}}]")

        for words in ("policy update Orders --steps 5%:approval,100%", "apply -f qvt.yaml"):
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


class StrandedBuild(HarmCase):
    """Build 1.0.0 of front calls store 1.0.0, which has stopped. Build 1.1.0 calls store 1.1.0."""

    def setUp(self):
        super().setUp()
        for version in ("1.0.0", "1.1.0"):
            self.start("store", version)
        self.start("front", "1.0.0")
        self.script("qvtctl rollout skip store 1.1.0 --why test && qvtctl rollout wait store 1.1.0")
        self.start("front", "1.1.0")
        self.run_ok("silo", "unregister", "store-1.0.0")

    def start(self, service, version, calls=None):
        self.register(f"{service}-{version}", f"{service}={version}", flags=[f"--service={service}", f"--build={version}"])
        if service == "front":
            self.server.curl("GET", f"/v1/actor-types/store/compatible-silos?version={calls or version}&caller=front-{version}")

    def complete(self, build):
        self.script(f"qvtctl rollout skip front {build} --why test && qvtctl rollout wait front {build}")

    def rejected(self):
        return re.findall(r"front +(\S+) +REJECTED", self.run_ok("services", "front"))

    def refusal(self, words):
        refusal = self.script(f"qvtctl rollout {words}", REFUSED).stderr
        self.assertIn('build 1.0.0, and that build asks for "store" 1.0.0', refusal)
        self.assertEqual([], self.rejected())
        return refusal

    def test_a_script_needs_yes_to_go_back_but_not_to_repeat_that(self):
        self.refusal("rollback front")
        self.refusal("reject front 1.1.0 --why test")
        self.complete("1.1.0")
        self.run_ok("silo", "unregister", "front-1.0.0")
        self.assertRegex(self.script("qvtctl rollout rollback front --version 1.1.0 --dry-run").stderr, "warning: .*store")
        self.refusal("rollback front --version 1.1.0")

        self.follow(self.refusal("reject front 1.1.0 --why 'wrong prices'"))
        self.assertEqual(["1.1.0"], self.rejected())
        self.assertIn("wrong prices", self.run_ok("audit"))
        self.script("qvtctl rollout rollback front && qvtctl rollout reject front 1.1.0 --why again")

    def test_a_person_is_asked(self):
        terminal = self.terminal()
        self.assertIn(QUESTION, terminal.type("qvtctl rollout rollback front\n"))
        self.assertIn("ROLLED_BACK", terminal.type("y\n"))

    def test_a_standby_that_would_get_the_actors_counts_too(self):
        self.complete("1.1.0")
        self.start("front", "1.2.0", calls="1.1.0")
        self.complete("1.2.0")
        self.run_ok("silo", "unregister", "front-1.1.0")
        self.refusal("rollback front")
        self.assertRegex(self.script("qvtctl rollout rollback front --dry-run").stderr, "warning: .*build 1.0.0.*store")

        self.script("qvtctl rollout reject front 1.1.0 --why 'it has no actors'")

    def test_a_shared_outage_needs_no_yes(self):
        self.run_ok("silo", "unregister", "store-1.1.0")
        self.script("qvtctl rollout rollback front")
        self.assertEqual(["1.1.0"], self.rejected())

    def test_a_check_without_an_answer_stops_no_rollback(self):
        relay = Relay(self, CheckChange=fail_with(grpc.StatusCode.UNAVAILABLE))
        self.script(f"qvtctl rollout rollback front --endpoint {relay.address}")
        self.assertEqual(["1.1.0"], self.rejected())


if __name__ == "__main__":
    harness.main()
