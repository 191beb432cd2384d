#!/usr/bin/python3
"""If a label, a zone, a cordon or a single silo is the cause of a trouble, the messages say so."""

import time
from urllib.parse import urlencode

from imports import harness
from exit_codes import DONE, REFUSED, USAGE
from problems_case import ProblemsCase


class Case(ProblemsCase):
    def type(self, *words):
        return harness.qvtctl("--cluster", self.cluster, *words, server=self.server)


class JoinedLabels(Case):
    def test_each_command_refuses_joined_labels_and_changes_nothing(self):
        self.silo("one")
        for command in ("silo register two --address b:1 --type Order=1.0.0", "silo run two --address b:1 --type Order=1.0.0",
                        "silo update one", "agent compose", "silo list", "silo cordon", "silo unregister", "find Order"):
            with self.subTest(command):
                code, _, err = self.type(*command.split(), "--label", "a=1,b=2")
                self.assertEqual(USAGE, code)
                self.assertIn("give each label its own flag: --label a=1 --label b=2\n", err)
        [silo] = self.ok("GET", "silos")["silos"]
        self.assertEqual(("SILO_STATUS_ACTIVE", {}), (silo["status"], silo.get("labels", {})))

    def test_the_error_shows_the_form_that_works(self):
        for text, form in (("a=1, b=2,c=3", "a=1 --label b=2 --label c=3"), ("disks=a,b,tier=", "disks=a,b --label tier="),
                           ("gpu,tier=gold", "gpu=VALUE --label tier=gold")):
            self.assertIn(f"flag: --label {form}\n", self.type("silo", "update", "one", "--label", text)[2])

    def test_a_value_may_have_commas(self):
        self.silo("one", labels={"dn": "cn=a,ou=b"})
        self.assertEqual(DONE, self.type("silo", "update", "one", "--label", "disks=a,b")[0])
        self.assertEqual((DONE, "one\n", ""), self.type("silo", "list", "-l", "disks=a,b", "-o", "name"))
        self.assertEqual(1, len(self.ok("GET", "silos?labels=dn=cn=a,ou=b")["silos"]))

    def test_a_list_refuses_an_expression_as_a_find_does(self):
        self.silo("one")
        for label in "!gpu", "gpu!=a100", "gpu==a100", "tier in (a,b)", "tier notin (a)", "tier = gold", "=gold":
            with self.subTest(label):
                listed, found = (self.server.curl("GET", f"/v1/{path}?{urlencode({'labels': label})}")
                                 for path in ("silos", "actor-types/Order/compatible-silos"))
                self.assertEqual((400, found.body), (listed.status, listed.body))

                code, _, err = self.type("silo", "list", "--label", label)
                self.assertEqual((REFUSED, self.type("find", "Order", "--label", label)[2]), (code, err))


class Finds(Case):
    def test_an_empty_find_names_the_label_or_the_cordon(self):
        self.silo("plain")
        self.silo("gpu", labels={"gpu": ""}, scheduling="SCHEDULING_CORDONED")
        self.assertIn("because no compatible silo has the labels", self.type("find", "Order", "-l", "disk")[2])
        self.assertIn("because the matching silos are cordoned", self.type("find", "Order", "-l", "gpu", "--caller", "web")[2])
        self.assertIn("web with gpu (1, gets no silo: the matching silos are cordoned", self.type("versions")[1])

    def test_an_explanation_says_if_the_preferred_zone_has_no_effect(self):
        self.silo("one", zoneId="east")
        self.silo("closed", zoneId="west", scheduling="SCHEDULING_CORDONED")
        self.silo("cart", types=["Cart"], zoneId="north")

        def explain(zone, *more):
            return self.type("find", "Order", "--prefer-zone", zone, *more)[1]

        self.assertIn("no silo is in the preferred zone 'EAST'", explain("EAST", "--explain"))
        self.assertIn("no silo is in the preferred zone 'north' and offers 'Order'", explain("north", "--explain"))
        self.assertIn("no silo of this answer is in the preferred zone 'west'", explain("west", "--explain"))
        for words in "east --explain", "EAST", "EAST --explain -o json":
            self.assertRegex(explain(*words.split()), "(?s)^(?!.*preferred zone).*one")


class UnservedCallers(Case):
    def advice(self, version, *labels):
        """What the status says after a new caller has asked."""
        query = urlencode({"version": version, "labels": labels, "caller": "web"}, doseq=True)
        self.ok("GET", f"actor-types/Order/compatible-silos?{query}")
        text = self.problem("CALLERS_UNSERVED", "critical")["text"]
        self.assertNotRegex(text, "[A-Z]_[A-Z]")
        return text.partition(", but ")[2]

    def test_the_status_advises_only_what_would_help(self):
        self.silo("plain")
        self.silo("gpu", labels={"gpu": ""}, scheduling="SCHEDULING_CORDONED")
        self.silo("staged", labels={"test": ""}, scheduling="SCHEDULING_STAGED")
        self.assertRegex(self.advice("1.0.0", "disk"), "^no compatible silo has the labels: give these labels to")
        self.assertRegex(self.advice("1.0.0", "gpu"), '^silo "gpu" is cordoned.*: start another silo, or uncordon')
        self.assertRegex(self.advice("", "test"), "^all matching silos are staged: .*uncordon")
        self.assertRegex(self.advice("2.0.0", "disk"), "^no silo has a compatible version: start a compatible silo with these")
        self.assertRegex(self.advice("2.0.0"), "^no silo has a compatible version, and living silos have 1.0.0: .*the policy")


class FailingSilos(Case):
    """Each row is a build with the silos a, b and c. All builds fail most of their calls."""

    ROWS = {
        # name: (the fields of the silos, the good and the failed calls of each)
        "zone": ({"zoneId": "east"}, [(10, 90), (0, 0), (0, 0)]),
        "label": ({"labels": {"tenant": "ann"}}, [(0, 100), (0, 0), (0, 0)]),
        "busy": ({}, [(0, 100), (20, 1), (20, 0)]),
        "alike": ({}, [(0, 100), (0, 0), (0, 0)]),
        "shared": ({"zoneId": "east"}, [(0, 100), (0, 10), (0, 10)]),
    }

    def start_build(self, name, fields, counts):
        for letter, (ok, failed) in zip("abc", counts):
            self.silo(f"{name}-{letter}", types=[name], **fields)
            calls = [{"actorType": name, "version": "1.0.0", "ok": ok, "failed": failed}] if ok + failed else []
            self.ok("POST", f"silos/{name}-{letter}/heartbeat", {"calls": calls})

    def test_the_build_is_blamed_only_if_no_single_silo_explains_its_failures(self):
        for name, (fields, counts) in self.ROWS.items():
            self.start_build(name, {"service": name, "buildId": "v1", **fields}, counts)
            self.start_build(name.title(), fields, counts)
        time.sleep(5)  # the tracker waits so long for the reports of all silos

        silos = {one["subject"].lower(): one for one in self.problems("SILO_FAILS")}
        self.assertEqual(({"zone-a", "label-a", "busy-a"}, 6), (set(silos), len(self.problems("SILO_FAILS"))))
        self.assertIn("lost 90 of 100 calls in the last minute, while the other silos of its build get no calls",
                      silos["zone-a"]["text"])
        self.assertRegex(silos["busy-a"]["command"], "silo drain .usy-a")

        builds = {one["subject"]: one for one in self.problems("CURRENT_BUILD_FAILS")}
        self.assertEqual({"alike", "Alike", "shared", "Shared"}, set(builds))
        self.assertIn('only silo "alike-a" gets any', builds["alike"]["text"])
        self.assertNotIn("shared-a", builds["shared"]["text"])
        self.assertEqual([], self.problems("LOSES_CALLS"))


if __name__ == "__main__":
    harness.main()
