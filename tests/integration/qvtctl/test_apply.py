#!/usr/bin/python3
"""qvtctl apply and ApplyPolicies, and what `policy set` says about the fields that it resets."""

import json

from imports import harness
from apply_case import ApplyCase
from exit_codes import DONE, REFUSED, USAGE
from harness import qvtctl

EXAMPLE = """\
# qvtctl apply -f qvt.yaml
policies:
  - mode: major                  # no actorType: the cluster's default
    rollout:
      steps: ["1%:10m", "25%:approval", "100%"]
      onBadVersion: roll_back
  - actorType: OrderActor
    minReady: 3
"""
STEPS = [{"basisPoints": 100, "time": "600s"}, {"basisPoints": 2500, "approval": True}, {"basisPoints": 10000}]
INHERITED = "".join(f"  {key} (inherited from the default policy)\n" for key in (
    "mode: MAJOR", "rollout.steps: 1%:10m,25%:approval,100%", "rollout.onBadVersion: ROLL_BACK"))
EXAMPLE_POLICIES = {
    "": {"mode": "COMPATIBILITY_MODE_MAJOR",
         "rollout": {"steps": STEPS, "onBadVersion": "BAD_VERSION_ACTION_ROLL_BACK"}},
    "OrderActor": {"minReady": 3},
}


class Changes(ApplyCase):
    def test_a_file_is_one_audited_change_and_the_second_run_is_none(self):
        self.register("a", "OrderActor=1.0.0")
        self.assertIn("OrderActor: created (dry run)\n", self.apply(EXAMPLE, "--dry-run"))
        self.assertEqual({}, self.policies())
        self.assertEqual(
            "(default): created\n  mode: MAJOR\n  rollout.steps: 1%:10m,25%:approval,100%\n"
            "  rollout.onBadVersion: ROLL_BACK\nOrderActor: created\n  minReady: 3\n" + INHERITED,
            self.apply(EXAMPLE, "--who", "ann"))
        self.assertEqual(EXAMPLE_POLICIES, self.policies())
        written = self.run_json("policy", "list")["policies"]
        self.assertEqual(written[0]["modRevision"], written[1]["modRevision"])
        for text in (EXAMPLE, *(self.run_ok("policy", "list", "-o", kind) for kind in ("yaml", "json"))):
            self.assertEqual("(default): unchanged\nOrderActor: unchanged\n", self.apply(text, "--prune"))
        self.assertEqual(written, self.run_json("policy", "list")["policies"])
        entries = self.server.curl("GET", "/v1/audit").json["entries"]
        self.assertEqual([("", "ann"), ("OrderActor", "ann")],
                         sorted((each.get("key", ""), each["who"]) for each in entries
                                if each["event"] == "CHANGE_EVENT_POLICIES_APPLIED"))

    def test_only_prune_deletes_the_other_policies(self):
        self.apply("policies: [{mode: minor}, {actorType: A, minReady: 0, mode: patch}, {actorType: B}]")
        text = "policies: [{actorType: A, mode: major, noOlder: false}]"
        self.assertEqual(
            "A: changed\n  mode: PATCH -> MAJOR\n  minReady: 0 -> (not set)\n  noOlder: (not set) -> false\n",
            self.apply(text))
        self.assertIn("B: deleted (dry run)\n", self.apply(text, "--prune", "--dry-run"))
        self.assertEqual(["", "A", "B"], list(self.policies()))
        self.assertEqual("A: unchanged\n(default): deleted\n  mode: MINOR\nB: deleted\n", self.apply(text, "--prune"))
        self.assertEqual(["A"], list(self.policies()))

    def test_only_an_empty_list_prunes_everything(self):
        self.apply(EXAMPLE)
        for text in ("", "# nothing\n---\n", "policies:\n", "{}", '{"policies": [], "nextPageToken": "abc"}'):
            self.refused(USAGE, text, "--prune")
        self.apply("policies: []", "--prune")
        self.assertEqual({}, self.policies())

    def test_ranges_are_checked_as_the_whole_change_leaves_them(self):
        heir = "policies:\n- {actorType: A, mode: range}\n"
        self.apply(heir + "- range: ^1\n")
        self.apply(heir)
        self.assertRegex(self.refused(REFUSED, heir, "--prune"), "^:2: .*needs a range")
        self.assertIn("RANGE_INHERITED", self.refused(REFUSED, "policies: [{mode: major}]"))
        self.apply("policies: [{mode: major}]", "--prune")

    def test_a_change_above_the_limit_is_refused(self):
        self.server = self.serve("--bulk-bytes=1024")
        text = json.dumps({"policies": [{"actorType": f"Type{i}"} for i in range(100)]})
        self.assertIn("POLICIES_TOO_LARGE", self.refused(REFUSED, text))


class Files(ApplyCase):
    def test_each_way_to_save_the_example_means_the_same(self):
        self.apply(EXAMPLE)
        as_json = json.dumps({"policies": [{"actorType": name, **rest} if name else rest
                                           for name, rest in EXAMPLE_POLICIES.items()]}, indent="\t")
        for text in (
            EXAMPLE.encode("utf-8-sig"),
            EXAMPLE.replace("\n", "\r\n").encode("utf-16"),
            f"\t{as_json}\n\t",
            "---\n" + EXAMPLE.replace("  - actorType", "---\npolicies:\n  - actor_type") + "---",
            EXAMPLE.replace('["1%:10m", "25%:approval", "100%"]', "1%:10m, 25%:approval, 100%"),
            EXAMPLE.replace('"1%:10m"', "{basis_points: 100, time: 10m}") + "    noOlder: ~",
            "x-base: &base {actorType: B, minReady: 3}\n" + EXAMPLE.replace("minReady: 3", "<<: *base"),
            "x-base: &base !!map {minReady: !!int 3}\n" + EXAMPLE.replace("minReady: 3", "!!merge <<: *base"),
            EXAMPLE.replace("OrderActor", "!!str OrderActor"),
        ):
            with self.subTest(text):
                self.assertEqual("(default): unchanged\nOrderActor: unchanged\n", self.apply(text))

    def test_names_stay_text(self):
        names = ["no", "1.10", "010"]
        text = "policies:\n" + "".join(f"- actorType: {name}\n" for name in names)
        qvtctl("apply", "-f", "-", server=self.server, check=True, input=text.encode(), text=False)
        self.apply(json.dumps({"policies": [{"actorType": "\U00020bb7"}, {"actorType": "null"}, {"actorType": "!A"}]}))
        self.assertEqual({*names, "\U00020bb7", "null", "!A"}, set(self.policies()))

    def test_a_lost_name_does_not_replace_the_default(self):
        self.apply(EXAMPLE)
        for key in ("actorType", "actor_type", '"actorType"', "service", '"service"'):
            for value in ("", '""', "''", "~", "null", '!!str ""', "|", "*lost"):
                with self.subTest(key=key, value=value):
                    text = f'x-lost: &lost ""\npolicies:\n- {key}: {value}\n  minReady: 3\n'
                    self.assertRegex(self.refused(USAGE, text), "^:3: .* has no value")
        self.assertIn("--cluster is empty", self.refused(USAGE, "policies: []", "--prune", "--cluster", ""))
        for verb in ("set", "delete"):
            self.assertIn("the argument is empty", self.fails(USAGE, "policy", verb, ""))
            self.assertIn("--cluster is empty", self.fails(USAGE, "policy", verb, "--cluster="))
        self.assertEqual(EXAMPLE_POLICIES, self.policies())

    def test_a_tag_is_refused_wherever_it_stands(self):
        for line, text in (
            (9, EXAMPLE + "    range: !=1.2.0 <2.0.0"),
            (9, EXAMPLE + "    range: ! 1.2.0"),
            (9, EXAMPLE + "    range: !=1.2.0"),
            (7, EXAMPLE.replace("OrderActor", "!ENV NAME")),
            (7, EXAMPLE.replace("OrderActor", "!!binary T3JkZXI=")),
            (8, EXAMPLE.replace("minReady", "!old minReady")),
            (5, EXAMPLE.replace("steps: ", "steps: !reference ")),
            (4, EXAMPLE.replace("rollout:", "rollout: !override")),
            (1, "--- !Policies\n" + EXAMPLE),
        ):
            with self.subTest(text):
                self.assertRegex(self.refused(USAGE, text), f"^:{line}: .* is a tag of YAML.*in quotes")

    def test_a_name_that_looks_like_a_pattern_or_a_variable_gets_a_warning(self):
        for name, kind in (("Order*", "pattern"), ("${TYPE}", "variable"), ("$TYPE", "variable"), ("a-{{x}}", "variable")):
            file = self.save(f'policies:\n- actorType: "{name}"')
            for words, place in ((["apply", "-f", file], f"{file}:2: "), (["policy", "set", name], "")):
                code, _, err = qvtctl(*words, server=self.server)
                self.assertEqual(DONE, code)
                self.assertIn(f"warning: {place}'{name}' looks like a {kind}", err)
        self.apply('policies: [{actorType: "Outer$Inner"}, {actorType: "Cache`1[[System.String]]"}]')

    def test_errors_name_the_line_and_change_nothing(self):
        laughs = "x-0: &a0 [a]\n" + "".join(f"x-{i + 1}: &a{i + 1} [{f'*a{i},' * 99}]\n" for i in range(9))
        for code, text, expected in (
            (USAGE, EXAMPLE.replace("minReady", "minRedy"), ":8: unknown key 'minRedy'; did you mean 'minReady'"),
            (USAGE, EXAMPLE + "    minReady: 4", ":9: .* twice, first in line 8"),
            (USAGE, EXAMPLE + "    min_ready: 4", ":9: .* twice, as 'minReady' in line 8"),
            (USAGE, EXAMPLE.replace("major", "mayor"), ":3: mode: 'mayor' is not one of STRICT"),
            (USAGE, EXAMPLE.replace("minReady: 3", "minReady: -3"), ":8: minReady must be a whole number"),
            (USAGE, EXAMPLE.replace("10m", "soon"), ":5: '1%:soon' is not a step"),
            (USAGE, EXAMPLE.replace("OrderActor", ""), ":7: actorType has no value"),
            (USAGE, EXAMPLE.replace("    minReady", "\tminReady"), ":8: .*tab"),
            (USAGE, EXAMPLE + "    range: >=1.0", ":9: .*in quotes"),
            (USAGE, '{\n  // all\n  "policies": []}', ":3: .*line 2 has //"),
            (USAGE, EXAMPLE.encode() + b"# caf\xe9 ...\n", ":9: .*UTF-8"),
            (USAGE, 'policies: [{actorType: "A\\0B"}]', ":1: .*NUL"),
            (USAGE, "policies: &a [*a]", ":1: .*anchor"),
            (USAGE, "[" * 5000, ":1: .*nested"),
            (USAGE, laughs, ":4: .*aliases"),
            (USAGE, f"x-a: &a {'a' * 100000}\npolicies: [{'{range: *a},' * 100}]", ":2: .*8 MiB.*aliases"),
            (REFUSED, EXAMPLE + "  - actorType: OrderActor", ':9: .*"OrderActor" is given twice'),
            (REFUSED, EXAMPLE + "    range: newest", ':9: .*"newest" is not a valid range'),
            (REFUSED, "policies:\n- rollout:\n    steps:\n    - 5%\n    - 1%\n    - 100%", ":5: "),
        ):
            with self.subTest(expected):
                self.assertRegex(self.refused(code, text), "^" + expected)


class PolicySet(ApplyCase):
    def test_steps_are_set_and_shown_also_where_they_are_inherited(self):
        self.run_ok("policy", "set", "--steps", "1%:90s,25%:approval,100%", "--step-time", "1h",
                    "--on-bad-version", "roll_back", "--require-comparison")
        self.run_ok("policy", "set", "Order", "--min-ready", "1")
        for words in (["list"], ["get"], ["get", "Order"]):
            self.assertRegex(self.run_ok("policy", *words),
                             "1%:90s,25%:1h:approval,100%:1h +ROLL_BACK,require-comparison\n")
        self.assertIn("needs --steps", self.fails(USAGE, "policy", "set", "--step-time", "1h"))

    def test_a_field_that_is_reset_gets_a_warning(self):
        self.run_ok("policy", "set", "--selector", "latest")
        self.run_ok("policy", "set", "Order", "--mode", "major", "--min-ready", "3")
        code, _, err = qvtctl("policy", "set", "Order", "--min-ready", "1", server=self.server)
        self.assertEqual(DONE, code)
        self.assertRegex(err, r"\Aqvtctl: warning: mode was MAJOR and is now reset.*\n\Z")
        self.assertEqual({"minReady": 1}, self.policies()["Order"])


class ModeOfAService(ApplyCase):
    REFUSAL = ("qvtctl: nothing was changed: setting mode for 'orders' has no effect, because a find reads the policy of its "
               "actor type (Cart, Order); "
               "run `qvtctl policy update Cart --mode backward && qvtctl policy update Order --mode backward`")

    def setUp(self):
        super().setUp()
        silos = [("orders", "Cart", "Order"), ("orders", "Cart", "Order"), ("web", "web")]
        for port, (service, *types) in enumerate(silos, 9000):
            self.run_ok("silo", "register", f"silo-{port}", "--address", f"127.0.0.1:{port}", "--ttl", "5m",
                        "--service", service, "--build", "b", *(f"--type={name}=1.1.0" for name in types))

    def warnings(self, *words, expected=DONE):
        code, _, err = qvtctl(*words, environment={"QVT_ENDPOINTS": self.server.grpc})
        self.assertEqual(expected, code, err)
        return err

    def store_mode(self):
        self.server.curl("PUT", "/v1/actor-types/orders/policy", {"policy": {"mode": "COMPATIBILITY_MODE_BACKWARD"}})

    def test_each_command_refuses_it_and_names_a_command_that_acts(self):
        file = self.save("policies: [{service: orders, mode: backward}]")
        for flags in (["--dry-run"], []):
            refusal = self.warnings("apply", "-f", file, *flags, expected=USAGE)
            self.assertEqual(f"{self.REFUSAL}, and correct the file\n", refusal)
        self.assertIn("Order --mode backward --output json`", self.warnings("apply", "-f", file, "-o", "json", expected=USAGE))
        for verb in ("set", "update"):
            self.assertEqual(f"{self.REFUSAL}\n", self.warnings("policy", verb, "orders", "--mode", "backward", expected=USAGE))
        refusal = self.warnings("policy", "set", "orders", "--range", ">=1 <3", expected=USAGE)
        self.assertIn("--range '>=1 <3' --mode range`", refusal)
        self.assertEqual({}, self.policies())

        for command in self.REFUSAL.split("`")[1].split("&&"):
            self.run_ok(*command.split()[1:])
        self.assertIn("silo-9000", self.run_ok("find", "Cart", "--version", "1.0.0"))

    def test_tables_do_not_show_the_mode_but_json_keeps_it(self):
        self.store_mode()

        for words in (["list"], ["get", "orders"], ["get", "orders", "-o", "wide"]):
            self.assertRegex(self.run_ok("policy", *words), r"(orders|mode) +\(ignored\) ")
        self.assertIn("COMPATIBILITY_MODE_BACKWARD", self.run_ok("policy", "get", "orders", "-o", "json"))

    def test_a_stored_mode_hinders_no_update_and_no_export(self):
        self.store_mode()
        self.run_ok("policy", "update", "orders", "--min-ready=3")
        exported, policies = self.run_ok("policy", "list", "-o", "yaml"), self.policies()
        self.assertIn("no effect", self.warnings("apply", "-f", self.save("policies: [{service: orders, mode: backward}]")))

        self.run_ok("policy", "update", "orders", "--remove=mode")
        self.assertIn("no effect", self.warnings("apply", "-f", self.save(exported)))
        self.assertEqual(policies, self.policies())

    def test_modes_that_may_act_get_no_warning(self):
        for name in (["Order"], ["web"], ["unknown"], []):
            self.assertEqual("", self.warnings("policy", "set", *name, "--mode", "backward"), name)
        self.assertEqual("", self.warnings("policy", "set", "orders", "--min-ready", "1"))

        self.assertNotIn("ignored", self.run_ok("policy", "list"))
        self.assertIn("BACKWARD", self.run_ok("policy", "get", "orders"))


if __name__ == "__main__":
    harness.main()
