#!/usr/bin/python3
"""Homes by load: what silos report, what operators see, unhealthy silos, and silos that are replaced."""

import json
import tempfile
import time
from pathlib import Path

from imports import harness
from exit_codes import DONE
from harness import qvtctl
from homes_case import TYPE, HomesCase, create, find, homes, pb, slots


class TestBalance(HomesCase):
    def ask(self, server, *words):
        code, out, err = qvtctl(*words, server=server)
        self.assertEqual(DONE, code, out + err)
        return out

    def test_operators_see_what_a_silo_says_of_its_own_slots(self):
        server, a, b = self.pair()
        actor_id = "al\x1b[2J\nice"
        found = find(server, actor_id)
        holder, other = (a, b) if found.silos[0].silo_id == "a" else (b, a)
        actors = [pb.ActorLoad(actor_id=actor_id, load=250000)]
        types = [pb.TypeLoad(actor_type=TYPE, slots=[found.home.slot], loads=[500000], actors=actors)]
        other.load = pb.LoadReport(load=100000, types=types)
        harness.until(lambda: any(silo.load for silo in homes(server).silos))
        self.assertEqual(([], []), (list(homes(server).hot_slots), list(homes(server).hot_actors)))
        self.assertRegex(self.ask(server, "homes", TYPE), f"\n{holder.id} +unknown")

        holder.load = pb.LoadReport(load=1100000, weight=2, types=types)
        hot = harness.until(lambda: homes(server).hot_actors)
        self.assertEqual([pb.HotActor(actor_id=actor_id, slot=found.home.slot, silo_id=holder.id, load=0.25)], list(hot))
        shown = self.ask(server, "homes", TYPE)
        self.assertRegex(shown, rf"\n{holder.id} +110\.0% +50\.0% +2 +1\.3[78] ")
        self.assertRegex(shown, rf"HOT-SLOT.*\n{found.home.slot} +{holder.id} +50\.0%\n\nHOT-ACTOR.*\nal.*ice .* 25\.0%\n")
        self.assertNotIn("\x1b", shown)

    def test_a_malformed_report_is_refused(self):
        server = self.tracker()
        self.silo(server, "a")
        whole = pb.TypeLoad(actor_type=TYPE, slots=range(1024), loads=[1] * 1024)
        server.stub().Heartbeat(pb.HeartbeatRequest(silo_id="a", load={"types": [whole] * 16}))
        for report in (
            {"weight": -1},
            {"weight": float("nan")},
            {"types": [{"actor_type": TYPE, "slots": [1]}]},
            {"types": [{"actor_type": TYPE, "slots": [1024], "loads": [1]}]},
            {"types": [{"actor_type": TYPE, "slots": [1, 1], "loads": [1, 1]}]},
            {"types": [{"actor_type": TYPE, "actors": [{"actor_id": "x"}] * 6}]},
            {"types": [{"actor_type": TYPE, "actors": [{"actor_id": "x" * 100000}]}]},
            {"types": [whole] * 17},
        ):
            with self.subTest(report=str(report)[:80]):
                self.refused("INVALID_ARGUMENT", server.stub().Heartbeat, pb.HeartbeatRequest(silo_id="a", load=report))

    def test_an_unhealthy_silo_gives_slots_away_unless_the_policy_counts(self):
        server, a, b = self.pair("--moves-from-silo=1024", "--moves-to-silo=1024")
        a.health = pb.Health(cpu_percent=100, memory_percent=99, latency_ms=5000)
        self.settle([a, b], a=256, b=768)
        self.assertRegex(self.ask(server, "homes", TYPE), r"(?s)\na .* unhealthy\n.*REASON\n\S+ +a +b +256 +UNHEALTHY\n")

        self.ask(server, "policy", "set", "--balance", "count")
        self.settle([a, b], a=512, b=512)
        self.assertEqual((pb.BALANCE_COUNT, pb.MOVE_REASON_COUNT), (homes(server).balance, homes(server).last_moves[0].reason))
        self.assertIn("by count", self.ask(server, "homes", TYPE))
        policy = json.loads(self.ask(server, "policy", "get", TYPE, "--output", "json"))["policy"]
        self.assertEqual("BALANCE_COUNT", policy["balance"])
        file = Path(self.enterContext(tempfile.TemporaryDirectory())) / "qvt.yaml"
        file.write_text(f"policies:\n  - actorType: {TYPE}\n    balance: load\n")
        self.assertIn("balance", self.ask(server, "apply", "-f", str(file)))
        self.assertEqual(pb.BALANCE_LOAD, homes(server).balance)
        self.assertIn("policy.balance", server.curl("PUT", "/v1/policy", {"policy": {"balance": 9}}).json["message"])

    def test_a_new_silo_gets_the_slots_of_the_next_one_that_leaves(self):
        server, a, b = self.pair("--replace-wait=1h")
        c = self.silo(server, "c")
        a.schedule(pb.SCHEDULING_DRAINING)
        self.settle([a, b, c], b=512, c=512)
        of_c = {number: slot for number, slot in slots(server).items() if slot.holder == c.incarnation}
        d = self.silo(server, "d")
        harness.until(lambda: '--replace-wait: "d" joined' in self.ask(server, "homes", TYPE))
        b.schedule(pb.SCHEDULING_DRAINING)
        self.settle([b, c, d], c=512, d=512)
        self.assertLessEqual(of_c.items(), slots(server).items())
        self.assertEqual("", homes(server).waits_for)
        last = homes(server).last_moves[0]
        self.assertEqual(("b", "d", pb.MOVE_REASON_LEAVING), (last.from_silo_id, last.to_silo_id, last.reason))

    def test_an_active_successor_with_a_proof_gets_the_slots_of_its_predecessor(self):
        server, a, b = self.pair("--replace-wait=1h")
        of_b = {number: slot for number, slot in slots(server).items() if slot.holder == b.incarnation}
        a.silence()
        successor = self.silo(server, "a", ended=[a])
        harness.until(lambda: {slot.holder for slot in slots(server).values()} == {b.incarnation, successor.incarnation})
        self.assertEqual(of_b, {number: slot for number, slot in slots(server).items() if slot.holder == b.incarnation})

    def test_the_slots_wait_a_moment_for_a_successor_that_is_joining(self):
        server = self.tracker(lease_s=60)
        create(server)
        a, b = self.silo(server, "a"), self.silo(server, "b")
        self.settle([a, b], a=512, b=512)
        began = time.monotonic()
        self.silo(server, "a", ended=[a], status=pb.SILO_STATUS_JOINING)
        self.settle([b], b=1024)
        self.assertGreater(time.monotonic() - began, 0.9)

    def test_an_overflow_takes_the_slots_of_the_silo_that_leaves(self):
        server, a, b = self.pair("--replace-wait=1h")
        self.ask(server, "rollout", "start", TYPE, "9.0.0")
        self.ask(server, "rollout", "rollback", TYPE)
        of_b = {number: slot for number, slot in slots(server).items() if slot.holder == b.incarnation}
        c = self.silo(server, "c", version="2.0.0")
        a.schedule(pb.SCHEDULING_DRAINING)
        self.settle([a, b, c], b=512, c=512)
        self.assertLessEqual(of_b.items(), slots(server).items())


if __name__ == "__main__":
    harness.main()
