#!/usr/bin/python3
"""qvtctl silo unregister with filters: it lists, asks, and removes nothing that changed after the list."""

import json
import os
import pty
import subprocess

from imports import harness
from exit_codes import DONE, REFUSED, USAGE
from harness import qvtctl
from qvtctl_case import QvtctlTestCase


class Unregister(QvtctlTestCase):
    def setUp(self):
        super().setUp()
        self.add("a", "10.0.0.7", "--zone", "z1", "--label", "pool=old")
        self.add("b", "10.0.0.7", "--zone", "z2", "--label", "pool=old", port="2")
        self.add("c", "[::1]", "--zone", "z1", "--label", "pool=new")

    def add(self, silo_id, address, *flags, port="1"):
        self.run_ok("silo", "register", silo_id, "--address", address, "--port", port, "--type", "Order=1.0.0", *flags)

    def living(self):
        return "".join(silo["siloId"] for silo in self.run_json("silo", "list", "--status", "active").get("silos", []))

    def unregister(self, *words):
        return qvtctl("silo", "unregister", *words, server=self.server)

    def test_all_filters_must_match(self):
        for filters, left in (
            (["--address", "10.0.0.7", "--zone", "z1", "--label", "pool=new"], "abc"),
            (["--address", "10.0.0.7:3"], "abc"),
            (["--address", "10.0.0.7:2"], "ac"),
            (["--address", "0:0::1"], "a"),
            (["--label", "pool", "--zone", "z1"], ""),
        ):
            with self.subTest(filters):
                code, out, err = self.unregister(*filters, "--yes")
                self.assertEqual((DONE, ""), (code, err))
                self.assertEqual(left, self.living(), out)

    def test_it_lists_before_it_removes(self):
        code, out, err = self.unregister("--address", "10.0.0.7", "--yes", "--who", "ann")
        lines = out.splitlines()
        self.assertEqual((DONE, "", 4), (code, err, len(lines)))
        self.assertEqual(["SILO", "a", "b", "unregistered"], [line.split()[0] for line in lines])
        self.assertIn("2 silos", lines[-1])

    def test_lists_of_changed_silos_show_the_standing_of_a_build(self):
        self.run_ok("silo", "register", "d", "--address", "10.0.0.7:4", "--service", "carts", "--build", "b1")
        for words in (["cordon", "a", "d"], ["uncordon", "a", "d"], ["unregister", "--address", "10.0.0.7", "--yes"]):
            with self.subTest(words):
                self.assertRegex(self.run_ok("silo", *words, "-o", "wide"), r"(?mi)^d .* (proven|untried)$")

    def test_without_a_terminal_it_needs_yes(self):
        code, out, err = self.unregister("--zone", "z1")
        self.assertEqual((USAGE, "abc"), (code, self.living()))
        self.assertEqual(["SILO", "a", "c"], [line.split()[0] for line in out.splitlines()])
        self.assertIn("--yes", err)

    def test_what_would_remove_more_than_was_meant_is_refused(self):
        for words in ([], ["--yes"], ["--zone", "", "--yes"], ["--address", "", "--yes"], ["--address", "10.0.0.7:", "--yes"],
                      ["--address", ":1", "--yes"], ["--address", "10.0.0.7:x", "--yes"], ["a", "--zone", "z1", "--yes"],
                      ["--zone", "z1", "--if-match", "1.0", "--yes"], ["--zone", "z1", "--request-id", "r", "--yes"]):
            with self.subTest(words):
                code, out, err = self.unregister(*words)
                self.assertEqual((USAGE, "", 1), (code, out, err.count("\n")), err)
        code, out, _ = self.unregister("--label", "", "--yes")
        self.assertEqual((REFUSED, "", "abc"), (code, out, self.living()))

    def test_json_has_the_silos_that_were_removed(self):
        removed = self.run_json("silo", "unregister", "--label", "pool=old", "--yes")["silos"]
        self.assertEqual({"a": "SILO_STATUS_DEAD", "b": "SILO_STATUS_DEAD"}, {silo["siloId"]: silo["status"] for silo in removed})
        self.assertEqual([], self.run_json("silo", "unregister", "--label", "pool=old", "--yes")["silos"])
        code, out, _ = self.unregister("--zone", "z1", "-o", "json")
        self.assertEqual((USAGE, ["c"]), (code, [silo["siloId"] for silo in json.loads(out)["silos"]]))

    def ask(self, answer, meanwhile=lambda: None):
        near, far = pty.openpty()
        command = [harness.QVTCTL, "silo", "unregister", "--address", "10.0.0.7", "--endpoint", self.server.grpc]
        process = subprocess.Popen(command, stdin=far, stdout=subprocess.PIPE, stderr=far, text=True)
        os.close(far)
        said = ""
        while not said.endswith("[y/N] "):
            said += os.read(near, 1024).decode()
        meanwhile()
        os.write(near, answer)
        out, _ = process.communicate(timeout=60)
        os.close(near)
        return process.returncode, out

    def test_on_a_terminal_it_asks(self):
        self.assertEqual(REFUSED, self.ask(b"\n")[0])
        self.assertEqual(REFUSED, self.ask(b"no\n")[0])
        self.assertEqual("abc", self.living())
        self.assertEqual(DONE, self.ask(b"y\n")[0])
        self.assertEqual("c", self.living())

    def test_a_silo_that_came_or_changed_after_the_list_stays(self):
        def change():
            self.run_ok("silo", "update", "a", "--label", "pool=kept")
            self.add("d", "10.0.0.7", port="4")

        code, out = self.ask(b"yes\n", change)
        self.assertEqual((REFUSED, "acd"), (code, self.living()))
        self.assertIn("unregistered 1 silo\n", out)


if __name__ == "__main__":
    harness.main()
