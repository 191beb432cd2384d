#!/usr/bin/python3
"""The commands of qvtctl for upgrades: rollouts, stop checks, drains, versions, floors and the audit log."""

import itertools
import json
import re
import subprocess
import threading

from imports import harness
from exit_codes import BLOCKED, DEGRADED, DONE, NOT_FOUND, REFUSED, ROLLED_BACK, USAGE
from harness import qvtctl
from qvtctl_case import QvtctlTestCase


class UpgradeCase(QvtctlTestCase):
    def setUp(self):
        super().setUp()
        for silo_id in ("a", "b", "c"):
            self.register(silo_id, "Order=1.0.0", port=str(9000 + ord(silo_id)))

    def ends(self, expected, *words):
        """(stdout, stderr) of a command that ends with this code."""
        code, out, err = qvtctl(*words, server=self.server)
        self.assertEqual(expected, code, out + err)
        return out, err

    def rows(self, text):
        """Each row as {column: cell}."""
        header, *lines = [re.split("  +", line.strip()) for line in text.splitlines()]
        return [dict(zip(header, line)) for line in lines]

    def facts(self, text):
        """The lines behind the table of rollouts."""
        return dict(re.split("  +", line.strip(), maxsplit=1) for line in text.splitlines()[2:])


class Rollouts(UpgradeCase):
    def start(self, *words):
        return self.ends(DONE, "rollout", "start", "Order", "2.0.0", *words)

    def row(self, text):
        return {name: cell for name, cell in self.rows(text)[0].items() if name in ("STATE", "STEP", "SHARE")}

    def test_start_and_rollback_name_the_types_that_are_left_out(self):
        self.register("old", "Order=1.0.0", "Cart=1.0.0", "Library=1.0.0", port="1")
        self.assertIn('also have "Cart", "Library". The rollout leaves', self.start()[1])
        self.register("new", "Order=2.0.0", "Cart=1.1.0", "Library=1.0.0", port="2")
        self.assertIn("keeps its own steps and options", self.start("--whole-build")[1])
        self.assertIn('new versions of "Cart". The', self.ends(DONE, "rollout", "rollback", "Order")[1])

    def test_a_new_type_is_not_current_before_its_rollout_ends(self):
        self.register("new", "Order=2.0.0", "Voucher=0.1.0")
        self.start("--whole-build")
        self.assertEqual("RAMPING", self.rows(self.run_ok("versions", "Voucher"))[0]["STATE"])

    def test_the_warnings_about_a_large_build_stay_few(self):
        for name, port, version in (("old", "1", "1.0.0"), ("new", "2", "2.0.0")):
            self.register(name, f"Order={version}", *(f"Type{number}={version}" for number in range(199)), port=port)
        warnings = self.start("--whole-build")[1].splitlines()
        self.assertEqual(6, len(warnings), warnings)
        self.assertIn("more actor types with such warnings: 195", warnings[-1])

    def test_start_shows_the_rollout_and_what_keeps_callers_from_it(self):
        out, err = self.start("--steps", "12.5%:10m,100%", "--step-time", "1h", "--who", "ann", "--why", "prices")
        self.assertIn("qvtctl: warning: callers that ask for version 1.0.0", err)
        self.assertEqual(["NUMBER", "TYPE", "FROM", "TO", "STATE", "STEP", "SHARE"], list(self.rows(out)[0]))
        self.assertEqual(["1", "Order", "1.0.0", "2.0.0", "RUNNING", "1/2", "12.50%"], list(self.rows(out)[0].values()))
        rollout = self.run_json("rollout", "status", "Order")["rollout"]
        self.assertEqual([{"basisPoints": 1250, "time": "600s"}, {"basisPoints": 10000, "time": "3600s"}], rollout["steps"])

    def test_start_suggests_a_type_and_does_not_warn_of_a_policy_that_nobody_uses(self):
        self.assertIn('did you mean "Order"?', self.fails(REFUSED, "rollout", "start", "orderGrain", "2.0.0"))
        self.run_ok("find", "Order", "--version", "1.0.0", "--mode", "major")
        self.assertEqual("", self.start()[1])

    def test_a_careful_drain_is_refused_and_another_warns_if_only_a_version_that_was_rolled_back_remains(self):
        warning = 'warning: the silos of "Order" that remain have a version that was rolled back'
        self.register("new", "Order=2.0.0", port="9999")
        self.start()
        self.run_ok("rollout", "rollback", "Order")
        why = 'the actors of "Order" 1.0.0 would go to a version that was rolled back'
        out, err = self.ends(BLOCKED, "silo", "can-stop", "a", "b", "c")
        self.assertIn(warning, err)
        self.assertEqual(why, out.splitlines()[-1])
        self.run_ok("silo", "cordon", "a")
        self.assertEqual("", self.ends(DONE, "silo", "drain", "b")[1])
        self.assertIn("cancelled the drain", self.ends(DONE, "silo", "cordon", "b")[1])
        self.assertIn(warning, self.ends(DONE, "silo", "drain", "c")[1])
        self.run_ok("drain", "cancel", "c")
        self.assertIn(why, self.ends(BLOCKED, "silo", "drain", "c", "--wait")[1])

    def test_several_types_go_together(self):
        self.run_ok("policy", "set", "--mode", "major")
        self.register("d", "Cart=1.0.0", port="9999")
        out = self.run_ok("rollout", "start", "Order", "Cart", "2.0.0")
        self.assertEqual(["Order", "Cart"], [row["TYPE"] for row in self.rows(out)])
        self.assertIn("ROLLOUT_OPEN", self.fails(REFUSED, "rollout", "start", "Cart", "3.0.0"))

    def test_status_says_what_a_step_waits_for(self):
        self.start("--steps", "50%:1ms,100%")

        def waits_for_silos():
            return self.facts(self.run_ok("rollout", "status"))["waits for"].startswith("silos:")

        harness.until(waits_for_silos, what="the wait for silos")
        facts = self.facts(self.run_ok("rollout", "status", "Order"))
        self.assertEqual("0, and this step needs 2", facts["new silos"])
        self.assertEqual("not compared: each version needs 200 calls in this step", facts["Order"])
        self.assertIn("does not wait for a comparison", facts["few calls"])
        self.assertEqual("0 calls, 0 failed", facts["new 2.0.0"])
        self.assertEqual("silos:", self.run_json("rollout", "status", "Order")["progress"]["waitsFor"].split()[0])

    def test_an_operator_pauses_resumes_advances_and_rolls_back(self):
        self.start("--steps", "10%,100%", "--step-time", "1h")

        def control(word):
            return self.row(self.run_ok("rollout", word, "Order", "--why", "test"))

        self.assertEqual({"STATE": "PAUSED", "STEP": "1/2", "SHARE": "10%"}, control("pause"))
        facts = self.facts(self.run_ok("rollout", "status"))
        self.assertIn("operator", facts["waits for"])
        self.assertRegex(facts["time left"], r"^3\d\d\d")
        self.assertEqual("RUNNING", control("resume")["STATE"])
        code, out, err = qvtctl("rollout", "advance", "Order", server=self.server)
        self.assertEqual((0, {"STATE": "RUNNING", "STEP": "2/2", "SHARE": "100%"}), (code, self.row(out)))
        self.assertIn('warning: version 2.0.0 of "Order" has 0 of the 3 silos that 100% of the actors need', err)
        self.assertEqual("0, and this step needs 3", self.facts(self.run_ok("rollout", "status"))["new silos"])
        self.assertEqual({"STATE": "ROLLED_BACK", "STEP": "2/2", "SHARE": "0%"}, control("rollback"))
        self.assertEqual("no rollout is open\n", self.run_ok("rollout", "status"))
        self.assertEqual(["ROLLED_BACK"], [row["STATE"] for row in self.rows(self.run_ok("rollout", "list"))])
        self.assertEqual([], self.run_json("rollout", "status").get("rollouts", []))

    def test_follow_ends_with_the_rollout(self):
        self.start("--step-time", "1h")
        command = [harness.QVTCTL, "rollout", "status", "--follow", "--endpoint", self.server.grpc]
        with harness.LineStream(subprocess.Popen(command, stdout=subprocess.PIPE)) as one, \
                harness.LineStream(subprocess.Popen([*command, "Order"], stdout=subprocess.PIPE)) as other:
            for follow in (one, other):
                while "RUNNING" not in follow.read_line():
                    pass
            self.run_ok("rollout", "rollback", "Order")
            for follow in (one, other):
                while "ROLLED_BACK" not in follow.read_line():
                    pass
                self.assertEqual(ROLLED_BACK, follow.process.wait(harness.PATIENCE_S))

    def test_a_type_without_a_rollout_is_3(self):
        for word in ("status", "pause", "resume", "advance", "rollback"):
            self.assertIn("ROLLOUT_NOT_FOUND", self.fails(NOT_FOUND, "rollout", word, "Order"))

    def test_what_users_type_wrongly(self):
        start = ["rollout", "start"]
        for words, part in [
            (["rollout", "stop", "Order"], "start status list pause resume advance rollback"),
            ([*start, "Order"], "give the actor types and the version"),
            ([*start, "Order", "2.0.0", "--steps", ""], "--steps: no step is given"),
            ([*start, "Order", "2.0.0", "--steps", "half"], "'half' does not begin with a share"),
            ([*start, "Order", "2.0.0", "--steps", "5%:soon"], "'5%:soon' is not a step such as"),
            ([*start, "Order", "2.0.0", "--step-time", "soon"], "'soon' is not a duration"),
            ([*start, "Order", "2.0.0", "--on-bad-version", "pray"], "FREEZE, ROLL_BACK"),
        ]:
            with self.subTest(words):
                self.assertIn(part, self.fails(USAGE, *words))
        for words, part in [
            (["Order", "2.x"], "(field rollout.target_version)"),
            (["2.0.0", "Order"], "(field rollout.target_version)"),
            (["Order", "2.0.0", "--steps", "5%,50%"], "must have 100%"),
            (["Order", "2.0.0", "--steps", "50%,5%,100%"], "must be more than in the step before"),
            (["Nobody", "2.0.0"], "no silo has the actor type"),
        ]:
            with self.subTest(words):
                self.assertIn(part, self.fails(REFUSED, *start, *words))
        self.assertEqual([], self.run_json("rollout", "list").get("rollouts", []))


class Ready(UpgradeCase):
    def test_a_new_silo_is_ready_until_its_version_has_enough(self):
        self.assertEqual("ready\n", self.run_ok("silo", "ready", "a"))
        self.run_ok("policy", "set", "--mode", "major")
        self.run_ok("rollout", "start", "Order", "2.0.0", "--steps", "1%,2%,100%", "--step-time", "1h")
        for number in (1, 2, 3):
            self.register(f"new-{number}", "Order=2.0.0", port=str(number))
            if number == 1:
                self.assertEqual("ready\n", self.run_ok("silo", "ready", "new-1"))
        self.assertIn("NOT_READY", self.fails(REFUSED, "silo", "ready", "new-3"))
        self.assertEqual("ready\n", self.run_ok("silo", "ready", "new-1"))
        self.assertIn("SILO_NOT_FOUND", self.fails(NOT_FOUND, "silo", "ready", "nobody"))
        self.fails(USAGE, "silo", "ready", "new-1", "--port", "80")


class Stops(UpgradeCase):
    def test_the_result_is_the_exit_code_also_for_json(self):
        self.run_ok("find", "Order", "--version", "1.0.0", "--caller", "web")
        for silos, expected, result in [("a", DONE, "SAFE"), ("a b", DEGRADED, "DEGRADED"), ("a b c", BLOCKED, "BLOCKED")]:
            with self.subTest(result):
                out, err = self.ends(expected, "silo", "can-stop", *silos.split())
                self.assertEqual((result, ""), (out.splitlines()[0], err))
                out, err = self.ends(expected, "silo", "can-stop", *silos.split(), "-o", "json")
                self.assertEqual((f"STOP_RESULT_{result}", ""), (json.loads(out)["result"], err))

    def test_rows_say_who_needs_the_silos(self):
        for caller in ("web", "web", "shop"):
            self.run_ok("find", "Order", "--version", "1.0.0", "--caller", caller)
        out, _ = self.ends(BLOCKED, "silo", "can-stop", "a", "b", "c")
        row = self.rows(out.split("\n", 1)[1])[0]
        self.assertEqual(["BLOCKED", "Order", "1.0.0", "STRICT", "3", "0", "web (2), shop (1)"], list(row.values()))

    def test_what_nobody_asked_yet_is_only_a_guess(self):
        out, err = self.ends(DEGRADED, "silo", "can-stop", "a", "b", "c")
        self.assertIn("nobody yet", out)
        self.assertRegex(err, r'"nobody yet" is a guess: .* has counted finds since 20\d\d-')

    def test_what_if(self):
        self.run_ok("find", "Order", "--version", "1.0.0", "--caller", "web")
        ask = ["silo", "can-stop", "a", "b", "c"]
        self.ends(DEGRADED, *ask, "--assume-silo", "Order=1.0.0")
        self.ends(DONE, *ask, "--assume-silo", "Order=1.0.0,Order=1.0.0,Order=1.0.0")
        self.ends(BLOCKED, *ask, "--assume-silo", "Order=2.0.0,Order=2.0.0,Order=2.0.0")
        self.ends(DONE, *ask, "--assume-silo", "Order=2.0.0,Order=2.0.0,Order=2.0.0", "--assume-mode", "Order=major")
        self.assertIn("no open rollout", self.fails(REFUSED, *ask, "--assume-share", "Order=50%"))
        self.ends(DONE, "rollout", "start", "Order", "2.0.0")
        self.ends(DONE, "silo", "can-stop", "a", "--assume-share", "Order=50%")
        wrong = [("silo", "Order"), ("mode", "Order=kind"), ("mode", "Order="), ("share", "Order=half")]
        for flag, value in wrong:
            with self.subTest(value):
                self.fails(USAGE, *ask, f"--assume-{flag}", value)
        self.assertIn("field", self.fails(REFUSED, *ask, "--assume-silo", "Order=one"))

    def test_unknown_and_missing_silos(self):
        self.assertIn("SILO_NOT_FOUND", self.fails(NOT_FOUND, "silo", "can-stop", "a", "nobody"))
        self.fails(USAGE, "silo", "can-stop")


class Drains(UpgradeCase):
    def setUp(self):
        super().setUp()
        self.beats = []
        self.addCleanup(self.stop_beats)

    def stop_beats(self):
        for stop, thread in self.beats:
            stop.set()
            thread.join()

    def empties_itself(self, silo_id):
        """The silo says with each heartbeat that it has no actors left."""
        stop = threading.Event()

        def beat():
            while not stop.wait(0.05):
                self.server.curl("POST", f"/v1/silos/{silo_id}/heartbeat", {"empty": True})

        self.beats.append((stop, threading.Thread(target=beat)))
        self.beats[-1][1].start()

    def wait(self, silo_id, *words):
        """`silo drain --wait` as it runs."""
        command = [harness.QVTCTL, "silo", "drain", silo_id, "--wait", *words, "--endpoint", self.server.grpc]
        drain = harness.LineStream(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        self.addCleanup(drain.close)
        return drain

    def test_wait_ends_with_0_for_an_empty_silo(self):
        self.empties_itself("a")
        out, err = self.ends(DONE, "silo", "drain", "a", "--wait", "--who", "ann", "--why", "kernel")
        self.assertEqual(("ANNOUNCED", "EMPTY", ""), (out.splitlines()[0], out.splitlines()[-1], err))
        self.empties_itself("b")
        out, _ = self.ends(DONE, "silo", "drain", "b", "--wait", "-o", "json")
        self.assertEqual("DRAIN_PHASE_EMPTY", json.loads(out)["drain"]["phase"])

    def test_wait_ends_with_1_for_a_silo_that_is_not_empty_in_time(self):
        out, err = self.ends(REFUSED, "silo", "drain", "a", "--wait", "--drain-time", "200ms")
        self.assertEqual("TIMED_OUT", out.splitlines()[-1])
        self.assertIn("was not empty in time", err)
        self.assertEqual("TIMED_OUT", self.rows(self.run_ok("drain", "status", "a"))[0]["PHASE"])

    def test_a_needed_silo_is_refused_with_11_and_the_rows(self):
        self.register("old", "Order=0.1.0", port="1")
        self.run_ok("find", "Order", "--version", "0.1.0", "--caller", "web")
        out, err = self.ends(BLOCKED, "silo", "drain", "old", "--wait")
        self.assertIn("BLOCKED", err)
        self.assertIn("web (1)", out)
        self.assertEqual("", self.ends(BLOCKED, "silo", "drain", "old", "--wait", "-o", "json")[0])
        self.assertIn("nobody asked", self.fails(NOT_FOUND, "drain", "status", "old"))
        self.empties_itself("old")
        self.ends(DONE, "silo", "drain", "old", "--wait", "--force")
        self.assertEqual("yes", self.rows(self.run_ok("drain", "status", "old"))[0]["FORCED"])

    def test_others_queue_and_can_be_cancelled(self):
        first, second = self.wait("a"), None
        self.assertEqual("ANNOUNCED", first.read_line())
        second = self.wait("b")
        self.assertRegex(second.read_line(), "^QUEUED: number 1 in the queue, waits for other silos")
        rows = self.rows(self.run_ok("drain", "list"))
        self.assertEqual([("a", "-"), ("b", "1")], [(row["SILO"], row["POSITION"]) for row in rows])
        self.assertIn("other silos", rows[1]["WAITS-FOR"])
        for silo_id, drain in (("b", second), ("a", first)):
            self.assertEqual("cancelled\n", self.run_ok("drain", "cancel", silo_id))
            while drain.read_line() != "CANCELLED":
                pass
            self.assertIn("somebody cancelled the drain", drain.read_line())
            self.assertEqual(REFUSED, drain.process.wait(harness.PATIENCE_S))
        self.assertIn("nothing to do", self.run_ok("drain", "cancel", "c"))
        self.assertEqual([], self.rows(self.run_ok("drain", "list")))

    def test_a_silo_that_dies_is_lost(self):
        self.register("d", "Order=1.0.0", port="1", flags=["--ttl", "2s"])
        out, err = self.ends(REFUSED, "silo", "drain", "d", "--wait")
        self.assertEqual("LOST", out.splitlines()[-1])
        self.assertIn("died before it was empty", err)

    def test_wait_goes_on_while_the_tracker_restarts(self):
        self.server = self.serve(store=self.sqlite())
        self.register("a", "Order=1.0.0")
        drain = self.wait("a", "--timeout", "1s")
        self.assertEqual("ANNOUNCED", drain.read_line())
        self.server.restart(crash=True, same_ports=True)
        self.empties_itself("a")
        while drain.read_line() != "EMPTY":
            pass
        self.assertEqual(DONE, drain.process.wait(harness.PATIENCE_S))
        self.stop_beats()  # before the server ends

    def test_without_wait_it_drains_at_once_and_answers_as_an_update(self):
        out = self.run_ok("silo", "drain", "a")
        self.assertIn("may it stop? ", out)
        updated = self.run_json("silo", "update", "b", "--scheduling", "draining")
        drained = self.run_json("silo", "drain", "c")
        self.assertEqual(updated.keys(), drained.keys())
        self.assertEqual("SCHEDULING_DRAINING", drained["silo"]["scheduling"])

    def test_what_users_type_wrongly(self):
        for words, part in [
            (["drain", "a"], "'drain' must be followed by one of: list status cancel"),
            (["silo", "drain"], "an argument is missing: SILO-ID"),
            (["silo", "drain", "a", "--force"], "need --wait"),
            (["silo", "drain", "a", "--drain-time", "1m"], "need --wait"),
            (["silo", "drain", "a", "--wait", "--drain-time", "soon"], "'soon' is not a duration"),
            (["silo", "drain", "a", "--wait", "--if-match", "1"], "does not go with --wait"),
        ]:
            with self.subTest(words):
                self.assertIn(part, self.fails(USAGE, *words))
        for words in (["silo", "drain", "nobody", "--wait"], ["drain", "status", "nobody"], ["drain", "cancel", "nobody"]):
            self.assertIn("SILO_NOT_FOUND", self.fails(NOT_FOUND, *words))
        self.assertEqual([], self.rows(self.run_ok("drain", "list")))


class CalledVersions(UpgradeCase):
    def called_by(self, caller, actor_type="Order"):
        entries = self.server.curl("GET", f"/v1/versions?actorType={actor_type}").json["versions"]
        return {entry["version"] for entry in entries if caller in [each.get("name") for each in entry.get("calledBy", [])]}

    def assert_called(self, expected, query, actor_type="Order", method="compatible-silos"):
        """A new caller gets these versions, and the list names it for exactly these."""
        caller = f"caller-{next(self.numbers)}"
        answer = self.server.curl("GET", f"/v1/actor-types/{actor_type}/{method}?caller={caller}&{query}")
        self.assertEqual(200, answer.status, answer.body)
        self.assertEqual(set(expected.split()), {silo["version"] for silo in answer.json.get("silos", [])}, query)
        self.assertEqual(set(expected.split()), self.called_by(caller, actor_type), query)

    def setUp(self):
        super().setUp()
        self.numbers = itertools.count()

    def deploy(self, silo_id, version, *flags):
        self.run_ok("silo", "register", silo_id, "--address", f"{silo_id}:1", "--type", f"Cart={version}",
                    "--service", "carts", "--build", version, *flags)

    def test_each_mode_and_selector(self):
        for port, version in enumerate(("1.0.1", "1.2.0", "2.0.0"), 1):
            self.register(version, f"Order={version}", port=str(port))
        for expected, query in (
                ("1.0.0", "version=1.0.0"),
                ("", "version=1.1.0"),
                ("1.0.0 1.0.1", "version=1.0.5&mode=COMPATIBILITY_MODE_PATCH"),
                ("1.0.0 1.0.1 1.2.0", "version=1.1.0&mode=COMPATIBILITY_MODE_MINOR"),
                ("1.0.0 1.0.1 1.2.0 2.0.0", "version=1.1.0&mode=COMPATIBILITY_MODE_MAJOR"),
                ("1.2.0", "version=1.1.0&mode=COMPATIBILITY_MODE_BACKWARD"),
                ("1.2.0 2.0.0", "range=%3E%3D1.1.0"),
                ("1.0.0 1.0.1 1.2.0 2.0.0", ""),
                ("1.0.0", "selector=SELECTOR_MINIMUM")):
            self.assert_called(expected, query)

        self.run_ok("policy", "set", "Order", "--mode", "minor", "--selector", "latest")
        self.assert_called("1.2.0", "version=1.0.0")
        self.assert_called("1.0.1", "version=1.0.1&selector=SELECTOR_CLOSEST")
        self.ends(DONE, "silo", "cordon", "1.2.0", "--yes")
        self.assert_called("1.0.1", "version=1.0.0")

    def test_the_table_names_the_caller_of_a_version_that_nobody_asks_for(self):
        self.run_ok("find", "Order", "--version", "1.5.0", "--mode", "minor", "--caller", "web")
        rows = self.rows(self.run_ok("versions", "Order"))
        self.assertEqual([("1.5.0", "-", "web (1)"), ("1.0.0", "web (1)", "-")],
                         [(row["VERSION"], row["CALLED-BY"], row["ASKED-BY"].split(" at ")[0]) for row in rows])

    def test_actors_follow_the_rollout_of_a_type(self):
        self.register("new", "Order=2.0.0", port="1")
        self.ends(DONE, "rollout", "start", "Order", "2.0.0", "--from", "1.0.0", "--steps", "25%:1h,100%:1h")
        self.assert_called("1.0.0 2.0.0", "selector=SELECTOR_LATEST", method="routes")
        self.assert_called("1.0.0", "selector=SELECTOR_LATEST")
        self.run_ok("rollout", "rollback", "Order")
        self.assert_called("1.0.0", "", method="routes")
        self.assert_called("1.0.0 2.0.0", "")

    def test_a_build_is_called_for_its_share_and_for_what_only_it_can_serve(self):
        self.run_ok("policy", "set", "carts", "--steps", "50%:1h,100%:1h")
        self.deploy("old", "1.0.0")
        self.deploy("new", "1.1.0")
        harness.until(lambda: "1.1.0" in self.run_ok("find", "Cart"), what="the share of the new build")
        self.assert_called("1.0.0 1.1.0", "", "Cart", "routes")
        self.run_ok("rollout", "rollback", "carts")
        self.assert_called("1.0.0", "", "Cart", "routes")
        self.assert_called("1.1.0", "version=1.1.0", "Cart", "routes")

    def test_a_standby_is_called_if_the_current_build_has_too_few_silos_with_the_label(self):
        self.run_ok("policy", "set", "carts", "--steps", "100%:1h")
        for number in range(4):
            self.deploy(f"old-{number}", "1.0.0", "--label", "gpu=a100")
        for number in range(4):
            self.deploy(f"new-{number}", "1.1.0", *(["--label", "gpu=a100"] if number == 0 else []))
        self.run_ok("rollout", "advance", "carts")
        self.assert_called("1.1.0", "", "Cart", "routes")
        self.assert_called("1.0.0 1.1.0", "labels=gpu", "Cart", "routes")


class Records(UpgradeCase):
    def test_versions_say_who_asks_for_them(self):
        self.register("new", "Order=2.0.0", port="1")
        self.run_ok("find", "Order", "--version", "2.0.0", "--caller", "web")
        rows = {row["VERSION"]: row for row in self.rows(self.run_ok("versions", "Order"))}
        self.assertEqual(("CURRENT", "3", "-"), tuple(rows["1.0.0"][name] for name in ("STATE", "SILOS", "ASKED-BY")))
        asked_at = self.server.curl("GET", "/v1/versions").json["versions"][0]["callers"][0]["lastAskedAt"]
        self.assertEqual(("IN_USE", "1", f"web (1) at {asked_at[:19]}Z"),
                         tuple(rows["2.0.0"][name] for name in ("STATE", "SILOS", "ASKED-BY")))
        self.assertRegex(self.run_ok("versions", "Order", "-o", "wide"), r"(?m) web \(1\) \d+s ago$")
        self.assertEqual([], self.rows(self.run_ok("versions", "Nobody")))
        self.register("newer", "Order=3.0.0", port="2")
        self.assertRegex(self.run_ok("versions").splitlines()[-1], r"^UNKNOWN: the tracker has counted finds since 20\d\d-")

    def test_versions_and_status_name_callers_that_get_no_silo(self):
        self.run_ok("find", "Order", "--caller", "any")
        self.server.curl("GET", "/v1/actor-types/Order/compatible-silos?version=7.0.0&caller=web")
        self.assertRegex(self.run_ok("versions"), r"(?m)^Order +\(any\) .* any \(1\) at \S+$")
        row, = self.rows(self.run_ok("versions", "--unserved"))
        self.assertEqual("7.0.0", row["VERSION"])
        self.assertRegex(row["ASKED-BY"], r"^web \(1, gets no silo: no silo has a compatible version\) at \S+$")
        self.assertIn("1 caller gets no silo", self.run_ok("status"))

    def test_audit_lists_who_did_what_and_why(self):
        self.run_ok("silo", "cordon", "a", "--who", "ann", "--why", "disk")
        self.ends(DONE, "rollout", "start", "Order", "2.0.0", "--who", "bob")
        first, second = self.rows(self.run_ok("audit"))
        self.assertEqual(("ann", "SILO a", "disk"), (first["WHO"], first["RECORD"], first["WHY"]))
        self.assertEqual(("bob", "ROLLOUT_STARTED", "ROLLOUT 1"), (second["WHO"], second["WHAT"], second["RECORD"]))
        self.assertEqual(["2"], [row["NUMBER"] for row in self.rows(self.run_ok("audit", "--after", "1"))])
        entry = self.run_json("audit")["entries"][0]
        self.assertNotEqual(entry["before"]["silo"].get("scheduling"), entry["after"]["silo"]["scheduling"])

    def test_floor_is_set_and_lifted(self):
        self.assertIn("never had a rollout", self.run_ok("floor", "get", "Order"))
        self.assertIn("must read states of schema 3", self.run_ok("floor", "set", "Order", "3", "--why", "test"))
        self.assertEqual(["state floor  3"], self.run_ok("floor", "get", "Order").splitlines())
        self.assertIn("whatever states it can read", self.run_ok("floor", "set", "Order", "0"))
        for words in (["Order"], ["Order", "three"], ["Order", "-1"], ["Order", "1", "2"], ["Order", "4294967296"]):
            self.fails(USAGE, "floor", "set", *words)


if __name__ == "__main__":
    harness.main()
