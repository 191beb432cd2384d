#!/usr/bin/python3
"""What a tracker keeps of the past has a limit in bytes: the audit log, closed rollouts and dead silos."""

from imports import harness

pb = harness.messages()
STEPS = [{"basisPoints": share, "time": "3600s"} for share in (2500, 5000, 10000)]
MANY = [f"Shop.Type{number:03}" for number in range(300)]


def long_names(prefix):
    """Together they have 800 kB."""
    return [f"{prefix}{number:03}".ljust(4000, "x") for number in range(200)]


class Growth(harness.TestCase):
    def begin(self, *flags, store="memory"):
        self.server = self.serve(*flags, store=store)
        self.call("POST", "policies", {"policies": [{"rollout": {"steps": STEPS}}]})

    def call(self, method, path, body=None):
        answer = self.server.curl(method, f"/v1/{path}", body)
        self.assertEqual(200, answer.status, answer.body[:300])
        return answer.json

    def register(self, silo_id, version, types, service=""):
        request = pb.RegisterSiloRequest(silo={"silo_id": silo_id, "address": silo_id, "port": 1, "service": service})
        for name in types:
            request.silo.actor_type_versions[name].version = version
        self.server.stub().RegisterSilo(request)

    def unregister(self, silo_id):
        self.server.stub().UnregisterSilo(pb.UnregisterSiloRequest(silo_id=silo_id))

    def control(self, owner, *actions):
        for action in actions:
            self.server.stub().ControlRollout(pb.ControlRolloutRequest(actor_type=owner, action=f"ROLLOUT_ACTION_{action}"))

    def release(self, types, service=""):
        self.register(f"{service}old", "1.0.0", types, service)
        self.register(f"{service}new", "2.0.0", types, service)

    def entries_of(self, actor_type):
        """The event of each entry about a rollout, how many types it lists, and how many it leaves out."""
        found = []
        for entry in self.call("GET", f"audit?actorType={actor_type}").get("entries", []):
            if rollout := entry["after"].get("rollout"):
                event = entry["event"].removeprefix("CHANGE_EVENT_ROLLOUT_")
                found.append((event, len(rollout["actorTypes"]), rollout.get("actorTypesLeftOut", 0)))
        return found

    def has_silo(self, silo_id):
        return self.server.curl("GET", f"/v1/silos/{silo_id}/ready").status != 404

    def has_rollout(self, number):
        return self.server.curl("GET", f"/v1/rollouts/{number}").status != 404

    def test_the_entry_of_a_step_counts_the_types_and_a_decision_names_them(self):
        self.begin()
        self.release(MANY)
        self.control(MANY[0], "ADVANCE", "PAUSE")
        start, step, pause = self.entries_of(MANY[-1])
        self.assertEqual((("STARTED", 300, 0), ("PAUSED", 300, 0)), (start, pause))
        self.assertLess(step[1], 50)
        self.assertEqual(300, step[1] + step[2])
        for entry in self.call("GET", "audit")["entries"][-2:]:
            self.assertLess(len(entry["before"]["rollout"]["actorTypes"]), 50)
        audit = harness.qvtctl("audit", server=self.server, check=True, timeout_s=None).stdout
        self.assertEqual(3, audit.count("and 297 more"))

    def test_the_filter_finds_the_steps_of_a_type_after_the_entry_of_their_start_is_gone(self):
        self.begin("--max-audit-entries=4")
        self.release(MANY, "shop")
        self.release([f"Other{name}" for name in MANY], "other")
        self.control("shop", "ADVANCE", "PAUSE", "RESUME")
        self.control("other", "ADVANCE")
        entries = self.entries_of(MANY[-1])
        self.assertEqual([True] * 3, [left_out > 250 for _, _, left_out in entries])
        self.assertEqual(1, len(self.entries_of(f"Other{MANY[-1]}")))
        self.assertEqual([], self.entries_of("Unknown"))

    def test_large_entries_push_old_ones_out_also_after_a_restart(self):
        self.begin("--max-audit-entries=100", store=self.sqlite())
        types = long_names("Type")
        self.release(types)
        self.control(types[0], *["PAUSE", "RESUME"] * 6)
        self.server.restart()
        self.control(types[0], *["PAUSE", "RESUME"] * 6)
        first = self.server.stub().ListAuditEntries(pb.ListAuditEntriesRequest(page_size=1)).entries[0]
        self.assertEqual(8, first.number, "of 27 entries, 20 fit into 16 MiB")

    def test_large_dead_silos_are_forgotten_before_their_time(self):
        self.begin("--max-dead=100")
        for number in range(7):
            self.register(f"silo-{number}", "1.0.0", long_names("Type"), "shop")
            self.unregister(f"silo-{number}")
        harness.until(lambda: not self.has_silo("silo-1"))
        self.assertEqual([False] * 2 + [True] * 5, [self.has_silo(f"silo-{number}") for number in range(7)])

    def test_large_rollouts_are_forgotten_but_not_the_last_one_of_a_service_with_silos(self):
        self.begin("--max-dead=0")
        for service in ("retired", "quiet"):
            self.release(long_names(service), service)
            self.control(service, "ADVANCE", "ADVANCE", "ADVANCE")
        self.unregister("retiredold")
        self.unregister("retirednew")
        harness.until(lambda: not self.has_silo("retirednew"))
        self.assertTrue(self.has_rollout(1))
        for number in range(11):
            self.register("busy", f"1.{number}.0", long_names("Busy"), "busy")
            self.control("busy", *["ADVANCE"] * (3 if number > 0 else 0))
        self.assertEqual([False, True, True], [self.has_rollout(number) for number in (1, 2, 12)])


if __name__ == "__main__":
    harness.main()
