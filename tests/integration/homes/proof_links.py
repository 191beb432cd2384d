"""The peer port of a target is closed, or the target stops taking packets. The holder's actors go on."""

import json
import socket

from case import ACTOR, SLOTS, Case, for_each
from imports import until
from silo import Step


class Links(Case):
    def blocked(self):
        links = json.loads(self.qvtctl("homes", "Counter")).get("blockedLinks", [])
        return [(link["fromSiloId"], link["toSiloId"], link["peerPort"], link["failure"]) for link in links]

    def expect_blocked(self, source, target, failure):
        port = int(target.link.address.split(":")[1])
        until(lambda: (source.name, target.name, port, f"MOVE_FAILURE_{failure}") in self.blocked(), what="the blocked link")

    @for_each({"refuses": False, "drops": True})
    def test_no_actor_stops_for_a_firewall_that(self, drops):
        source, = self.start_cluster(1, ping_timeout_ms=2000)
        self.start_load(actors=60, pause_ms=10)
        self.qvtctl("silo", "cordon", source.name)
        target = self.start_silo("target", is_linked=drops)
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        peer_address, target.link.target = target.link.target, f"127.0.0.1:{silent.getsockname()[1]}"
        self.qvtctl("silo", "uncordon", source.name)
        self.expect_blocked(source, target, "UNREACHABLE")
        self.expect_progress(60)
        self.assertEqual([], source.seen("save"))
        target.link.target = peer_address
        target.mend_link()
        self.settle()
        self.assertEqual([], self.blocked())
        target.expect("restore", source="packet")
        self.conclude()

    def test_drain_uses_the_target_that_answers(self):
        source, = self.start_cluster(1, ping_timeout_ms=2000)
        self.start_load(actors=60, pause_ms=10)
        self.expect_blocked(source, self.start_silo("closed", is_linked=False), "UNREACHABLE")
        self.qvtctl("silo", "drain", source.name)
        other = self.start_silo("other", ping_timeout_ms=2000)
        until(lambda: source.report()["slots"] == 0, what="the end of the drain")
        other.expect("restore", source="packet")
        self.expect_progress(60)
        self.conclude()

    def test_holder_dies_while_it_waits_for_an_answer(self):
        source, target = self.start_cluster()
        self.start_load()
        target.cut_link()
        self.qvtctl("actor", "move", "Counter", ACTOR, "--to", target.name)
        until(lambda: source.report()["moving"], what="the move")
        self.assertRegex(source.ask(self.write())[0], "^ok ")
        source.kill()
        self.deliver(self.write())
        self.expect_journal((source, 2), (target, 1))
        self.conclude()

    def test_target_answers_and_then_takes_no_packets(self):
        source, target = self.start_cluster(call_timeout_ms=4000, ping_timeout_ms=4000)
        move, _ = self.move_until(Step.PACKED, source, target)
        target.cut_link()
        source.order("go")
        self.expect_blocked(source, target, "NO_PROGRESS")
        source.expect("move", step=Step.STAYED, **move)
        self.expect_journal((source, 6))
        target.mend_link()
        until(lambda: not self.blocked(), what="the end of the bar")
        self.conclude()

    def test_silo_that_ends_before_its_target_has_the_packets_returns_the_messages(self):
        source, target = self.start_cluster(deadline_ms=8000)
        self.move_until(Step.PACKED, source, target)
        target.cut_link()
        source.order("go")
        source.stop()
        self.assertEqual([0] * 5, [event["travelled"] for event in source.seen("returned")])
        self.deliver(self.all_written()[1:])
        self.expect_journal((source, 1), (target, 5))
        self.conclude()

    def test_operator_lets_actors_whose_save_fails_start_from_storage(self):
        source, target = self.start_cluster()
        source.order("fail-saves", SLOTS)
        self.qvtctl("silo", "drain", source.name)
        until(lambda: self.qvtctl("actor", "move", "Counter", "--from-storage", check=False), what="a failed save")
        until(lambda: source.report()["slots"] == 0, what="the end of the drain")
        self.deliver(self.write())
        self.expect_journal((source, 1), (target, 1))
        self.assertEqual(["storage"], self.starts(target))
        self.conclude()
