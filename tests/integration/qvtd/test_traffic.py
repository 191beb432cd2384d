#!/usr/bin/python3
"""The calls and crashes of silos: GetTraffic, the metrics by version, and the names of crashed silos."""

import base64

from imports import harness


class Traffic(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.server = self.serve()
        self.register("old", "9.0.0")
        self.register("new", "v10")
        types = [{"actorType": "Order", "fromVersion": "9.0.0"}]
        rollout = {"targetVersion": "10.0.0", "actorTypes": types, "onBadVersion": "BAD_VERSION_ACTION_FREEZE"}
        self.ok("POST", "/v1/rollouts", {"rollout": rollout})

    def ok(self, method, path, body=None):
        answer = self.server.curl(method, path, body)
        self.assertEqual(answer.status, 200, answer)
        return answer.json

    def register(self, silo_id, version, instance=1):
        self.ok("POST", "/v1/silos", {"silo": {"siloId": silo_id, "address": silo_id, "port": 1,
                                               "actorTypeVersions": {"Order": {"version": version}},
                                               "instanceId": base64.b64encode(bytes([instance]) * 16).decode()}})

    def report(self, silo_id, version, number):
        calls = {"actorType": "Order", "version": version, "ok": 8, "failed": 2, "latencyBuckets": [0, 0, 9] + [0] * 15 + [1]}
        self.ok("POST", f"/v1/silos/{silo_id}/heartbeat", {"calls": [calls], "report": number})

    def test_metrics_count_each_report_once_and_only_for_versions_that_the_silo_offers(self):
        for version, number in (("9.0.0", 1), ("9.0.0", 1), ("9", 2), ("7.0.0", 3)):
            self.report("old", version, number)
        self.report("new", "v10", 1)
        lines = [line for line in self.server.curl("GET", "/metrics").body.splitlines() if line.startswith("qvt_actor_")]
        labels = 'cluster="default",actor_type="Order",version="9.0.0"'
        for expected in (f"calls_total{{{labels}}} 20", f"failed_calls_total{{{labels}}} 4",
                         f'call_duration_seconds_bucket{{{labels},le="0.002"}} 0',
                         f'call_duration_seconds_bucket{{{labels},le="0.004"}} 18',
                         f'call_duration_seconds_bucket{{{labels},le="32.768"}} 18',
                         f"call_duration_seconds_count{{{labels}}} 20"):
            self.assertIn(f"qvt_actor_{expected}", lines)
        self.assertEqual([], [line for line in lines if "7.0.0" in line])
        traffic = self.ok("GET", "/v1/actor-types/Order/traffic")
        self.assertEqual(["10", "9.0.0"], [series["version"] for series in traffic["series"]])

    def test_two_builds_with_one_name_have_their_own_series_and_one_metric(self):
        for version, ok in ("1.0.0", 10), ("1.1.0", 200):
            self.ok("POST", "/v1/silos", {"silo": {"siloId": version, "address": "shop", "port": ok, "service": "shop",
                                                   "buildId": "latest", "actorTypeVersions": {"Cart": {"version": version}}}})
            self.ok("POST", f"/v1/silos/{version}/heartbeat", {"calls": [{"actorType": "Cart", "version": version, "ok": ok}]})

        names = {build["name"] for build in self.ok("GET", "/v1/services")["services"][0]["builds"]}
        self.assertEqual(2, len(names))
        self.assertCountEqual(names, [series["version"] for series in self.ok("GET", "/v1/actor-types/Cart/traffic")["series"]])

        page = self.server.curl("GET", "/metrics").body
        lines = [line for line in page.splitlines() if line.startswith("qvt_actor_calls_total")]
        self.assertEqual(['qvt_actor_calls_total{cluster="default",actor_type="Cart",service="shop",build="latest"} 210'], lines)

    def test_a_page_of_metrics_that_takes_many_turns_has_each_line_once(self):
        types = [f"Type{number}" for number in range(500)]
        silo = {"siloId": "many", "address": "many", "port": 1, "actorTypeVersions": {name: {"version": "1"} for name in types}}
        self.ok("POST", "/v1/silos", {"silo": silo})
        self.ok("POST", "/v1/silos/many/heartbeat", {"calls": [{"actorType": name, "version": "1", "ok": 3} for name in types]})
        page = self.server.curl("GET", "/metrics").body
        lines = page.splitlines()
        self.assertGreater(len(page), 1_000_000)
        self.assertEqual(len(lines), len(set(lines)))
        for family in ("calls_total", "failed_calls_total", "call_duration_seconds_count"):
            self.assertEqual(500, sum(line.startswith(f"qvt_actor_{family}{{") for line in lines))

    def test_bad_questions_are_refused_and_unknown_types_have_no_series(self):
        for path, status, words in (("rollouts/2/traffic", 404, "no rollout 2"),
                                    ("rollouts/1/traffic?actorType=Cart", 404, "with this actor type"),
                                    ("rollouts/0/traffic", 400, "actor_type"), ("rollouts/1/traffic?period=9", 400, "period"),
                                    ("actor-types/Order/traffic?period=STOP", 400, "needs the number of a rollout"),
                                    ("clusters/none/rollouts/1/traffic", 404, "no rollout 1")):
            answer = self.server.curl("GET", f"/v1/{path}")
            self.assertEqual(status, answer.status, answer)
            self.assertIn(words, answer.json["message"])
        for path in ("actor-types/Cart/traffic", "clusters/none/actor-types/Order/traffic", "rollouts/1/traffic?period=STOP"):
            self.assertEqual([], self.ok("GET", f"/v1/{path}")["series"])

    def test_a_deleted_cluster_takes_its_traffic_along(self):
        self.report("old", "9.0.0", 1)
        self.ok("DELETE", "/v1/clusters/default?force=true")
        self.register("old", "9.0.0")
        self.assertEqual([], self.ok("GET", "/v1/actor-types/Order/traffic")["series"])

    def test_a_rollout_names_its_last_ten_crashes(self):
        for number in range(12):
            for instance in (1, 2):
                self.register(f"loop-{number}", "10.0.0", instance)
        crashes = self.ok("GET", "/v1/rollouts/1")["rollout"]["crashes"]
        self.assertEqual([f"loop-{number}" for number in range(2, 12)], [crash["siloId"] for crash in crashes["last"]])


if __name__ == "__main__":
    harness.main()
