#!/usr/bin/python3
"""What people expect of qvtctl who know other command lines: help wherever they ask, hints, views of lists, names to complete."""

import fcntl
import json
import os
import pty
import re
import struct
import subprocess
import termios

import yaml

from imports import harness
from exit_codes import DONE, NOT_FOUND, USAGE
from harness import qvtctl
from qvtctl_case import QvtctlTestCase


class Help(harness.TestCase):
    def test_it_comes_wherever_somebody_asks(self):
        everything = qvtctl("--help")
        self.assertEqual(everything, qvtctl())
        self.assertEqual(everything, qvtctl("help"))
        for words in (["silo"], ["help", "silo"], ["silo", "--help"]):
            code, out, err = qvtctl(*words)
            self.assertEqual((DONE, ""), (code, err))
            self.assertIn("silo list", out)
            self.assertNotIn("policy list", out)
        self.assertEqual(qvtctl("silo", "list", "--help"), qvtctl("help", "silo", "list"))
        self.assertEqual(qvtctl("--version"), qvtctl("version"))

    def test_the_usual_commands_come_first_and_each_command_has_one_group(self):
        blocks = [block.splitlines() for block in qvtctl("--help")[1].split("\n\n") if block.startswith("Commands")]
        usual, *groups = [lines[1:] for lines in blocks]
        grouped = [line for lines in groups for line in lines]
        self.assertEqual(11, len(usual))
        self.assertIn("find", [line.split()[0] for line in usual])
        self.assertLess(set(usual), set(grouped))
        self.assertEqual(len(grouped), len(set(grouped)))
        self.assertLess(max(map(len, groups)), 20)

    def test_a_near_miss_gets_a_hint(self):
        for typed, meant in (("silo lst", "silo list"), ("silos list", "silo list"), ("list silos", "silo list"),
                             ("fnid Order", "find"), ("get silos", "silo list"), ("silos", "silo list"), ("silo ls", "silo list"),
                             ("get policies", "policy list"), ("describe silo a", "silo get"), ("cordon a", "silo cordon"),
                             ("delete silo a", "silo unregister"), ("rollout undo Order", "rollout rollback"),
                             ("abort", "rollout rollback"), ("abort orders", "rollout rollback"),
                             ("rollout abort orders", "rollout rollback"), ("rollback orders", "rollout rollback"),
                             ("promote orders --full", "rollout approve"), ("rollout promote", "rollout approve")):
            code, out, err = qvtctl(*typed.split())
            self.assertEqual((USAGE, ""), (code, out))
            self.assertIn(f"did you mean '{meant}'?", err)
        self.assertRegex(qvtctl("promote")[2], "'rollout approve'.*'rollout resume'.*'rollout advance'")
        self.assertIn("did you mean --zone?", qvtctl("silo", "list", "--zoen", "a")[2])
        self.assertIn("did you mean --cluster?", qvtctl("silo", "list", "-n", "a")[2])
        for typed in ("nonsense", "silo explode"):
            self.assertNotIn("did you mean", qvtctl(*typed.split())[2])


class Lists(QvtctlTestCase):
    def setUp(self):
        super().setUp()
        for number in (9, 10, 8):
            words = ["--address", f"10.0.0.{number}:7", "--type", f"Order=1.{number}.0", "--zone", "z"]
            self.run_ok("silo", "register", f"s{number}", *words)
        self.run_ok("silo", "unregister", "s8")

    def on_terminal(self, columns, *words, until=None, hints=False, no_colour="1"):
        """What a terminal of that width gets; until: ends the command once this was printed."""
        near, far = pty.openpty()
        fcntl.ioctl(far, termios.TIOCSWINSZ, struct.pack("HHHH", 24, columns, 0, 0))
        command = [harness.QVTCTL, *words, "--endpoint", self.server.grpc]
        environment = {**os.environ, "NO_COLOR": no_colour, "TERM": "xterm"}
        with subprocess.Popen(command, stdout=far, stderr=far if hints else None, env=environment) as process:
            os.close(far)
            text = b""
            while until is None or text.count(until.encode()) < 2:
                try:
                    text += os.read(near, 65536)
                except OSError:  # the command has ended
                    break
            process.terminate()
        os.close(near)
        return text.decode().replace("\r", "")

    def test_a_terminal_shows_ages_and_dead_silos_last(self):
        rows = [line.split() for line in self.on_terminal(200, "silo", "list").splitlines()]
        self.assertEqual(["SILO", "STATUS", "SCHEDULING", "ADDRESS", "AGE", "HEARTBEAT", "VERSIONS"], rows[0])
        self.assertEqual(["s10", "s9", "s8"], [row[0] for row in rows[1:]])
        self.assertRegex(rows[1][4] + rows[1][5], r"^\d+s\d+s$")

    def test_a_terminal_shows_the_build_and_its_standing(self):
        for silo, version in (("web-1", "v1.0"), ("web-2", "1.1.0-rc.1+abc")):
            self.run_ok("silo", "register", silo, "--address", f"{silo}:1", "--service", "shop", "--build", "a1",
                        "--type", f"Shop={version}", "--type", "Basket=1.0.0")
        qvtctl("rollout", "rollback", "shop", server=self.server)
        for shown in (self.on_terminal(200, "silo", "list"), self.on_terminal(200, "silo", "list", "--watch", until="web-2:1")):
            self.assertRegex(shown, r"web-1 .* a1@\w{6} +PROVEN .*\nweb-2 .* a1@\w{6} +REJECTED ")
        self.assertNotIn("REJECTED", self.run_ok("silo", "list"))

    def test_the_status_begins_with_its_problems_only_on_a_terminal(self):
        self.run_ok("silo", "cordon", "s9")
        self.assertRegex(self.on_terminal(200, "status"), r"(?s)\Anotice .*\nto end it .*\nstore .*\nexpiry ")
        self.assertRegex(self.run_ok("status"), r"(?s)\Astore .*\nexpiry .*\nnotice ")

    def test_lines_fit_the_terminal_and_show_what_was_cut(self):
        self.run_ok("silo", "register", "long", "--address", "10.0.0.1:7", "--type", f"{'Long' * 40}=1.0.0", "--type", "漢字=1.0.0")
        for columns in (80, 100, 120):
            lines = self.on_terminal(columns, "silo", "list").splitlines()
            self.assertEqual(columns, max(map(len, lines)))
            self.assertEqual(1, sum(line.endswith("… 1.0.0") for line in lines))
        self.assertIn("Long" * 40, self.on_terminal(80, "silo", "list", "-o", "wide"))

    def test_80_columns_keep_the_port_and_the_versions(self):
        self.run_ok("silo", "register", "orders-1", "--address", "10.0.0.5:11111", "--service", "orders", "--build", "9f3c2ab",
                    "--type", "OrderActor=2.1.0", "--type", "CartActor=1.4.0")
        shown = self.on_terminal(80, "silo", "list")
        self.assertRegex(shown, r"\norders-1 .* 10.0.0.5:11111 .* CartActor=1.4.0,OrderActor=2.1.0\n")

        self.run_ok("silo", "register", "carts-7d9f8b6c5d-x2x4z", "--address", "carts-0.carts.shop.svc.cluster.local:30123",
                    "--type", "Shop.Carts.CartActor=3.0.0", "--type", "Shop.Carts.ItemActor=3.0.0", "--type", "Tax=3.1.0")
        self.run_ok("silo", "cordon", "s9")
        shown = self.on_terminal(80, "silo", "list")
        self.assertRegex(shown, r"\ncarts-7d9f8b6c5d-x2x4z .*…:30123 .*… 3.0.0,3.1.0\n")
        self.assertRegex(shown, r"\ns9 .* CORDONED ")
        self.assertEqual(80, max(map(len, shown.splitlines())))

    def test_only_a_silo_that_has_failed_is_red(self):
        self.run_ok("silo", "register", "silent", "--address", "10.0.0.1:7", "--type", "Order=1.0.0", "--ttl", "2s")
        harness.until(lambda: "DEAD" in self.run_ok("silo", "get", "silent"), what="the end of the lease")
        rows = self.on_terminal(200, "silo", "list", no_colour="").splitlines()
        self.assertEqual(["silent"], [row.split()[0] for row in rows if "\x1b[31m" in row])

    def test_an_empty_find_shows_what_is_offered(self):
        for words, reason, advice in (
            ("Order --version 2.0.0", "NO_COMPATIBLE_VERSION", "qvtctl: silos offer 'Order' at 1.10.0, 1.9.0\n"),
            ("Odrer", "UNKNOWN_TYPE", "qvtctl: no silo has the actor type 'Odrer'; did you mean 'Order'?\n"),
            ("orderActor", "UNKNOWN_TYPE", "qvtctl: no silo has the actor type 'orderActor'; did you mean 'Order'?\n"),
            ("Basket", "UNKNOWN_TYPE", ""),
        ):
            self.assertEqual((DONE, f"none: {reason}\n", advice), qvtctl("find", *words.split(), "--endpoint", self.server.grpc))
        self.assertEqual("", self.run_ok("find", "Odrer", "-o", "name"))

    def test_ids_are_cut_last(self):
        silo_id = "orders-7d9f8b6c5d-x2x4z"
        self.run_ok("silo", "register", silo_id, "--address", "10.244.113.117:11111", "--type", f"{'Long' * 9}=1.0.0")
        self.assertIn(silo_id, self.on_terminal(100, "silo", "list"))
        self.run_ok("silo", "update", silo_id, "--status", "shutting_down")
        self.assertEqual(80, max(map(len, self.on_terminal(80, "silo", "list").splitlines())))

    def test_people_get_hints_and_programs_do_not(self):
        for silo in ("s9", "s10"):
            self.run_ok("silo", "cordon", silo)
        for columns, words, hint in ((50, "silo list", "-o wide"),
                                     (200, "find Order --version 1.9.0", "--explain"), (200, "find Basket", "qvtctl versions")):
            self.assertIn(hint, self.on_terminal(columns, *words.split(), hints=True))
            self.assertNotIn(hint, qvtctl(*words.split(), "--endpoint", self.server.grpc)[2])

    def test_the_audit_log_fits_80_columns_and_scripts_get_all_of_it(self):
        why = "the prices of all orders are wrong since the new tax rules came in"
        self.run_ok("policy", "set", "--mode", "major", "--who", "ann")
        qvtctl("rollout", "start", "Order", "2.0.0", "--from", "1.9.0", server=self.server)
        qvtctl("rollout", "rollback", "Order", "--who", "bob@example.org", "--why", why, server=self.server)
        shown = self.on_terminal(80, "audit")
        self.assertEqual(80, max(map(len, shown.splitlines())))
        self.assertRegex(shown, r"\n\d+s +ann +POLICY_SET +\(default\) ")
        self.assertRegex(shown, r"\n\d+s +bob@example.org +ROLLOUT_ROLLED_BACK +Order 2.0.0 +the prices of all")
        for whole in (self.run_ok("audit"), self.on_terminal(80, "audit", "-o", "wide")):
            self.assertEqual("NUMBER TIME WHO WHAT RECORD FORCED WHY VERSIONS".split(), whole.splitlines()[0].split())
            self.assertIn(why, whole)

    def test_on_a_terminal_a_warning_replaces_the_table_of_a_missing_cluster(self):
        shown = self.on_terminal(200, "status", "--cluster", "defualt", hints=True)
        self.assertRegex(shown, r"\Aqvtctl: warning: the cluster 'defualt' does not exist yet.*\n\Z")

    def test_a_watched_list_says_when_the_tracker_is_away(self):
        command = [harness.QVTCTL, "silo", "list", "-w", "--endpoint", self.server.grpc]
        lines = harness.LineStream(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        self.addCleanup(lines.close)
        for _ in range(4):
            lines.read_line()
        self.server.process.kill()
        self.assertIn("the tracker does not answer", lines.read_line())

    def test_output_for_programs(self):
        for spelling in ("-oname", "-o=name"):
            self.assertEqual("s10\ns8\ns9\n", self.run_ok("silo", "list", spelling))
        self.assertEqual("s10\ns8\ns9\n", self.run_ok("silo", "list", "-o", "name"))
        self.assertEqual("Order\n", self.run_ok("versions", "-o", "name"))
        self.assertEqual("s10\n", self.run_ok("find", "Order", "--range", ">=1.10", "-o", "name"))
        self.assertEqual("", self.run_ok("find", "Nobody", "-o", "name"))
        for words in (["policy", "list"], ["status"], ["silo", "get", "s9"]):
            self.assertEqual(self.run_json(*words).keys(), yaml.safe_load(self.run_ok(*words, "-o", "yaml")).keys())
        self.run_ok("silo", "update", "s9", "--label", "no=yes", "--label", "a: b=- \"c\"\n#", "--label", "on=\x7f\x85\u2028")
        silo = yaml.safe_load(self.run_ok("silo", "get", "s9", "-o", "yaml"))["silo"]
        self.assertEqual({"no": "yes", "a: b": '- "c"\n#', "on": "\x7f\x85\u2028"}, silo["labels"])
        self.assertEqual(self.run_json("silo", "get", "s9")["silo"]["actorTypeVersions"], silo["actorTypeVersions"])
        self.assertIn("for lists", self.fails(USAGE, "status", "-o", "name"))

    def test_a_list_is_sorted_by_a_column(self):
        names = [line.split()[0] for line in self.run_ok("silo", "list", "--sort-by", "silo").splitlines()]
        self.assertEqual(["SILO", "s8", "s9", "s10"], names)
        self.assertEqual("s9\ns10\ns8\n", self.run_ok("silo", "list", "--sort-by", "incarnation", "-o", "name"))
        self.assertIn("there are: SILO STATUS", self.fails(USAGE, "silo", "list", "--sort-by", "colour"))
        self.fails(USAGE, "silo", "list", "--sort-by", "silo", "-o", "json")

    def test_a_script_can_ask_for_an_empty_list(self):
        self.assertEqual(DONE, qvtctl("find", "Order", "--fail-empty", server=self.server)[0])
        for words in ("find Nobody", "policy list", "silo list --zone moon -o json"):
            self.assertEqual(NOT_FOUND, qvtctl(*words.split(), "--fail-empty", "--endpoint", self.server.grpc)[0])

    def test_a_watched_list_is_printed_again_when_it_changes(self):
        for output, count in (("table", lambda text: text.count("SILO ")), ("json", lambda text: len(text.splitlines()))):
            command = [harness.QVTCTL, "silo", "list", "-w", "-o", output, "--endpoint", self.server.grpc]
            with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
                text = process.stdout.readline()
                self.run_ok("silo", "cordon" if output == "table" else "uncordon", "s9")
                while count(text) < 2:
                    text += process.stdout.readline()
                process.terminate()
            if output == "json":
                self.assertNotEqual(*[json.loads(line)["silos"] for line in text.splitlines()])
        self.assertIn("\x1b[2J", self.on_terminal(80, "silo", "list", "-w", until="SILO "))
        self.assertIn("each find counts", self.fails(USAGE, "find", "Order", "-w"))

    def test_a_terminal_shows_when_a_change_was_made(self):
        position = self.run_json("silo", "list")["position"]["text"]
        self.run_ok("silo", "cordon", "s9")
        words = ["watch", "--from", position, "--count", "1"]
        self.assertTrue(self.run_ok(*words).startswith("change "))
        self.assertRegex(self.on_terminal(80, *words), r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ change ")


class ServiceNames(QvtctlTestCase):
    def test_blanks_around_a_name_get_a_warning_and_stay(self):
        warning = "has blanks or quotes at its ends"
        flags = ["--service", "shop ", "--build=1", "--type=Order=1.0.0", f"--endpoint={self.server.grpc}"]
        code, _, err = qvtctl("silo", "register", "a", "--address=a:1", *flags)
        self.assertEqual((DONE, 1), (code, err.count(warning)), err)
        self.assertEqual("shop ", self.run_json("silo", "get", "a")["silo"]["service"])
        harness.until(lambda: warning in self.server.log())


class Clusters(QvtctlTestCase):
    def run_in(self, cluster, words):
        return qvtctl(*words.split(), environment={"QVT_ENDPOINTS": self.server.grpc, "QVT_CLUSTER": cluster})

    def test_the_variable_sets_the_cluster_and_the_command_line_wins(self):
        self.assertEqual((DONE, ""), self.run_in("blue", "silo register b --address b:1")[::2])
        self.warns("silo", "register", "d", "--address", "d:1")
        self.assertEqual((DONE, "b\n", ""), self.run_in("blue", "silo list -o name"))
        self.assertEqual((DONE, "d\n", ""), self.run_in("blue", "silo list -o name --cluster default"))
        self.assertEqual((DONE, "d\n", ""), self.run_in("", "silo list -o name"))
        self.assertEqual((DONE, ""), self.run_in("blue", "cluster delete default --force")[::2])
        self.assertEqual("blue\n", self.run_ok("cluster", "list", "-o", "name"))

    def test_each_command_that_reads_warns_once_of_a_missing_cluster(self):
        self.register("a", "Order=1.0.0")
        for words in ("status", "status -o json", "services", "versions", "audit", "silo list", "silo get a", "silo ready a",
                      "silo can-stop a", "capabilities", "capabilities a", "find Order", "homes Order", "actor locate Order 1",
                      "policy list", "policy get", "floor get Order", "drain list", "drain status a", "rollout list",
                      "rollout status", "rollout status Order", "rollout wait Order 1.0.0 --for 0", "watch --count 1"):
            with self.subTest(words):
                _, out, err = self.run_in("prdo", words)
                self.assertEqual(1, err.count("warning: the cluster 'prdo' does not exist"), err)
                self.assertNotIn("does not exist", out + self.run_in("default", words)[2])

    def test_the_default_cluster_is_missed_only_if_there_are_others(self):
        self.assertEqual("", self.run_in("", "silo list")[2])
        self.assertEqual((DONE, ""), self.run_in("blue", "policy set --mode major")[::2])
        self.assertIn("the cluster 'default' does not exist", self.run_in("", "silo list")[2])


class Waiting(QvtctlTestCase):
    def test_timeout_points_to_the_flag_that_limits_the_wait(self):
        self.register("a", "Order=1.0.0")
        words = ["rollout", "wait", "Order", "1.0.0", "--timeout", "10m"]
        code, _, err = qvtctl(*words, server=self.server)
        self.assertEqual(DONE, code)
        self.assertIn("use --for", err)
        self.run_ok(*words, "--for", "1m")


class Addresses(QvtctlTestCase):
    def test_the_port_may_stand_behind_the_address(self):
        for host in ("10.0.0.5", "[2001:db8::1]", "silo.example"):
            self.run_ok("silo", "register", "a", "--address", f"{host}:11")
            silo = self.run_json("silo", "get", "a")["silo"]
            self.assertEqual((host.strip("[]"), 11), (silo["address"], silo["port"]))
        self.run_ok("silo", "update", "a", "--address", "10.0.0.6:12")
        self.assertEqual(12, self.run_json("silo", "get", "a")["silo"]["port"])
        self.run_ok("silo", "update", "a", "--address", "10.0.0.7")
        self.assertEqual(12, self.run_json("silo", "get", "a")["silo"]["port"])
        self.fails(USAGE, "silo", "register", "a", "--address", "10.0.0.5:0")
        self.fails(USAGE, "silo", "register", "a", "--address", "10.0.0.5:11", "--port", "12")


class Names(QvtctlTestCase):
    def complete(self, line):
        """What bash offers at the end of the line. It parts words at colons, too."""
        words = re.findall(r"[^\s:]+|:", line) + ([""] if line.endswith(" ") else [])
        script = 'eval "$("$0" completion bash)"; COMP_LINE=$1; COMP_POINT=${#1}; shift; COMP_WORDS=("$0" "$@"); COMP_CWORD=$#\n'
        script += '_qvtctl; printf "%s\\n" "${COMPREPLY[@]}"'
        command = ["bash", "-c", script, harness.QVTCTL, line, *words[1:]]
        environment = {**os.environ, "QVT_ENDPOINTS": self.server.grpc}
        done = subprocess.run(command, capture_output=True, text=True, timeout=60, env=environment)
        self.assertEqual((0, ""), (done.returncode, done.stderr))
        return {word for word in done.stdout.splitlines() if word[:1] != "-"}

    def test_silos_types_and_clusters_are_offered(self):
        self.run_ok("silo", "register", "host:11", "--address", "10.0.0.5:11", "--type", "Order=1.0.0")
        self.warns("silo", "register", "other", "--address", "10.0.0.5:12", "--type", "Cart=1.0.0", "--cluster", "blue")
        self.assertEqual({"host:11"}, self.complete("qvtctl silo get "))
        self.assertEqual({"11"}, self.complete("qvtctl silo get host:1"))
        self.assertEqual({"other"}, self.complete("qvtctl --cluster blue silo drain o"))
        self.assertEqual({"Order"}, self.complete("qvtctl find "))
        self.assertEqual({"Order"}, self.complete("qvtctl silo list --type O"))
        self.assertEqual({"blue"}, self.complete("qvtctl silo list --cluster b"))


if __name__ == "__main__":
    harness.main()
