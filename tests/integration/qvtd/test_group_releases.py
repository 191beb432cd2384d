#!/usr/bin/python3
"""Releases of silos with labels. redis/test_labels.py has two trackers, and qvtctl/test_proxy_labels.py has the proxy."""

import time

from imports import harness
from group_case import GPU, LABELED, PLAIN, GroupCase
from harness import until

PRIMARY, REPLICA = {"role": "primary"}, {"role": "replica"}


class Case(GroupCase):
    def setUp(self):
        super().setUp()
        self.server = self.serve()


class LastStep(Case):
    def setUp(self):
        super().setUp()
        self.ctl("policy", "set", "orders", "--steps=100%:1s")
        self.deploy("old-gpu1", "old-gpu2", "old-gpu3", labels=GPU)

    def test_its_time_stands_until_the_new_silos_can_carry_the_labeled_calls(self):
        for _ in range(2):
            self.serve_calls([PLAIN, LABELED])
        self.deploy("new-1", "new-2")
        self.deploy("new-gpu1", labels=GPU)

        began = time.monotonic()
        while time.monotonic() - began < 2.5:
            self.serve_calls([PLAIN, LABELED])
        status = " ".join(self.ctl("rollout", "status", "orders").split())
        self.assertIn("with the label gpu, and build new needs 2 such silos but has 1", status)
        self.assertIn("qvtctl rollout advance orders", status)

        began = time.monotonic()
        self.deploy("new-gpu2", labels=GPU)
        self.assertEqual("ROLLOUT_STATE_COMPLETED", self.serve_until_end([PLAIN, LABELED])["state"])
        self.assertGreater(time.monotonic() - began, 0.5)

    def test_one_find_and_many_looks_do_not_hold_it(self):
        self.first_silos(LABELED)
        self.deploy("new-1", "new-2", "new-3")
        callers = [PLAIN, "labels=gpu&look=true"]
        self.assertEqual("ROLLOUT_STATE_COMPLETED", self.serve_until_end(callers)["state"])


class Guard(Case):
    def test_failed_labeled_calls_of_the_old_build_do_not_excuse_the_new_one(self):
        self.expect_guard_to_see_through("failed", "VERDICT_FAILS_MORE")

    def test_slow_labeled_calls_of_the_old_build_do_not_excuse_the_new_one(self):
        self.expect_guard_to_see_through("slow", "VERDICT_SLOWER")


class InPlace(Case):
    """A deployment replaces one silo after another, each when the one before is ready. Nearly all finds ask for labels."""

    def begin(self, pods, *label_sets):
        self.ctl("policy", "set", "orders", "--steps=100%:1h")
        self.callers = [PLAIN] + [f"caller=shop&{labels}" for labels in label_sets] * 9
        for number, labels in enumerate(pods):
            self.deploy(f"old-{number}", labels=labels)
        for caller in self.callers:
            self.first_silos(caller)

    def count_ready(self, pods, **fields):
        """Returns how many new silos become ready."""
        for number, labels in enumerate(pods):
            self.remove(f"old-{number}")
            self.deploy(f"new-{number}", labels=labels, **fields)
            if harness.qvtctl("silo", "ready", f"new-{number}", server=self.server).returncode != 0:
                return number
        return len(pods)

    def test_it_reaches_the_last_silo_although_most_finds_need_that_one(self):
        pods = [REPLICA] * 5 + [PRIMARY]
        self.begin(pods, "labels=role=primary")
        self.assertEqual(5, self.count_ready(pods[:5]))

        counts = [{"label": "role", "silos": 5}, {"label": "role=replica", "silos": 4}]
        self.assertEqual({"labels": counts, "others": 1}, self.rollout()["rollout"]["fromLabels"])

    def test_a_silo_counts_once_for_all_its_label_sets(self):
        pods = [REPLICA] * 5 + [PRIMARY | GPU]
        self.begin(pods, "labels=role=primary", "labels=gpu", "labels=gpu&labels=role")
        self.assertEqual(5, self.count_ready(pods[:5]))

    def test_two_common_labels_keep_only_the_silo_that_has_both(self):
        pods = [{}, PRIMARY, GPU, PRIMARY, GPU, PRIMARY | GPU]
        self.begin(pods, "labels=role=primary&labels=gpu")
        self.assertEqual(5, self.count_ready(pods[:5]))

    def test_a_dropped_label_keeps_as_many_silos_as_had_it(self):
        self.begin([{}] * 6 + [GPU] * 2, "labels=gpu")
        self.assertEqual(6, self.count_ready([{}] * 8))

    def test_a_caller_that_needs_the_old_version_too_keeps_half_of_the_silos(self):
        pods = [REPLICA] * 5 + [PRIMARY]
        self.begin(pods, "labels=role=primary")
        self.assertEqual(3, self.count_ready(pods, version="2.0.0"))

    def test_the_record_stays_small_with_many_tenants(self):
        self.ctl("policy", "set", "orders", "--steps=100%:1h")
        for number in range(20):
            self.deploy(f"old-{number}", labels={f"key{key}": f"value{number // 2}" for key in range(25)})
        self.deploy("new-0")

        counts = until(lambda: self.rollout()["rollout"]["fromLabels"])
        self.assertEqual((25, 2), (len(counts["labels"]), counts["others"]))


class OperatorsLabels(Case):
    def setUp(self):
        super().setUp()
        self.deploy("old-1", labels=REPLICA)
        self.ctl("silo", "update", "old-1", "--label=gpu=a100")

    def labels(self):
        return self.ok("GET", "silos/old-1")["silo"].get("labels", {})

    def test_they_stay_when_the_program_registers_its_own_again(self):
        self.ctl("silo", "update", "old-1", "--remove-label=role")
        for _ in range(2):
            self.deploy("old-1", labels=REPLICA)
            self.assertEqual(GPU, self.labels())
            self.remove("old-1")

    def test_other_labels_replace_them_for_good(self):
        for labels in ({}, REPLICA):
            self.deploy("old-1", labels=labels)
            self.assertEqual(labels, self.labels())

    def test_another_program_replaces_them(self):
        for fields in ({"address": "elsewhere"}, {"buildId": "next"}, {"version": "2.0.0"}):
            with self.subTest(fields):
                self.remove("old-1")
                self.deploy("old-1", labels=REPLICA, **fields)
                self.assertEqual(REPLICA, self.labels())

                self.remove("old-1")
                self.deploy("old-1", labels=REPLICA)
                self.ctl("silo", "update", "old-1", "--label=gpu=a100")


if __name__ == "__main__":
    harness.main()
