#!/usr/bin/python3
"""On a terminal, long lists show what runs, and the audit log names actions. Pipes keep their rows."""

import os

from imports import harness
from pipeline_case import PipelineCase
from terminal import Terminal


def column(lines, place):
    return [line.split()[place] for line in lines]


class Lists(PipelineCase):
    def setUp(self):
        super().setUp()
        self.terminal = Terminal(self, self.folder, {**os.environ, "QVT_ENDPOINTS": self.server.grpc, "Q": str(harness.QVTCTL)})

    def typed(self, line):
        """The lines between the table's header and the next prompt."""
        return self.terminal.type(f'"$Q" {line}\n').splitlines()[2:-1]

    def stop(self, silo_id):
        self.assertEqual(200, self.server.curl("DELETE", f"/v1/silos/{silo_id}").status)

    def test_the_silos_that_died_last_are_shown_unless_the_user_asks_for_all(self):
        for silo_id in "abcdefghij":
            self.silo(silo_id, "1.0.0", zoneId="z")
        for silo_id in "bhdagc":
            self.stop(silo_id)
        self.assertEqual(list("efijabcdgh"), column(self.typed("silo list"), 0))

        self.stop("f")
        self.stop("e")
        *rows, count = self.typed("silo list")
        self.assertEqual(list("ijacefg"), column(rows, 0))
        self.assertEqual("and 3 more dead silos (-o wide shows all)", count)

        self.assertEqual(list("abcdefgh"), column(self.typed("silo list --status dead"), 0))
        for line in "silo list -o wide", "silo list | cat", "silo cordon --zone z":
            self.assertEqual(list("abcdefghij"), sorted(column(self.typed(line), 0)), line)

    def deploy(self, service, number):
        self.silo(f"{service}{number}", "0", types=[service], service=service, buildId=f"{service}{number}")

    def test_all_services_together_show_few_old_builds_and_rollouts(self):
        self.run_ok("policy", "set", "--steps", "100%:1h")
        for service in "abc":
            self.deploy(service, 0)
        self.deploy("c", 1)

        for number in range(1, 5):
            for service in "ab":
                self.deploy(service, number)
                self.assertIn("COMPLETED", self.ctl("rollout", "advance", service))
                self.stop(f"{service}{number - 1}")
        harness.until(lambda: column(self.typed("services | cat")[:12], 4).count("0") == 8, what="8 builds without silos")

        shown = self.typed("services")
        self.assertEqual("a4 a3 a2 b4 b3 b2 b1 c0 c1".split(), column(shown[:9], 1))
        self.assertEqual("and 3 more builds without silos (-o wide shows all)", shown[9])
        self.assertEqual("a4 a3 a2 a1 a0".split(), column(self.typed("services a"), 1))

        *rows, count = self.typed("rollout list")
        self.assertEqual("c1 b2 a3 b3 a4 b4".split(), column(rows, 3))
        self.assertEqual("and 3 more rollouts that have ended (-o wide shows all)", count)
        self.assertEqual(9, len(self.typed("rollout list | cat")))

        self.silo("kept", "0", types=["a"], service="a", buildId="a0", scheduling="SCHEDULING_CORDONED")
        self.assertIn("a0", column(self.typed("services"), 1))

    def test_the_audit_log_tells_the_actions_of_one_event_apart(self):
        for silo_id in "abc":
            self.silo(silo_id, "1.0.0")
        actions = [
            ("silo cordon a", "SILO_CORDONED"),
            ("silo stage a", "SILO_STAGED"),
            ("silo uncordon a", "SILO_UNCORDONED"),
            ("silo drain a", "DRAIN_STARTED"),
            ("silo drain a --end-pins", "DRAIN_PINS_ENDED"),
            ("drain cancel a", "DRAIN_CANCELLED"),
            ("policy set Order", "POLICY_SET"),
            ("apply --prune -f -", "POLICY_PRUNED"),
        ]
        for line, _ in actions:
            harness.qvtctl(*line.split(), server=self.server, check=True, input="policies: []")
        for silo_id in "bc":
            self.post(f"/v1/silos/{silo_id}/drain", {"careful": True})

        names = [name for _, name in actions] + ["DRAIN_STARTED", "DRAIN_QUEUED"]
        self.assertEqual(names, column(self.typed("audit"), 2))
        self.assertEqual(names, column(self.typed("audit -o wide"), 3))
        self.assertEqual(["SILO_UPDATED"] * 4, column(self.typed("audit | cat")[:4], 3))


if __name__ == "__main__":
    harness.main()
