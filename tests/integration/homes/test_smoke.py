#!/usr/bin/python3
"""The line protocol of the example host, and one move. prove.py runs the proofs with faults."""

from case import ACTOR, Case
from imports import harness
from silo import Step


class Smoke(Case):
    def test_state_and_waiting_messages_travel(self):
        source, target = self.start_cluster()
        move = self.begin_busy_move(source, target)
        source.order("unblock")
        self.assertEqual([f"moved {target.name}"] * 5, self.waiting.answers(5))
        self.expect_journal((source, 1), (target, 5))
        self.assertEqual(["packet"], self.starts(target))
        self.assertEqual([f"moved {target.name}"], source.ask(self.all_written()[:1]))
        source.expect("returned", 5, travelled=1)
        self.assertEqual([Step.BEGUN, Step.PACKED, Step.SENT, Step.LEFT, Step.RECEIVED, Step.ARRIVED],
                         [event["step"] for silo in (source, target) for event in silo.seen("move", actors=1, **move)])
        self.start_load(actors=100, pause_ms=2)
        source.stop()
        self.expect_progress(100)
        self.conclude()

    def test_answers(self):
        silo, = self.start_cluster(1, max_waiting=4)
        second, third = self.write(2)
        self.assertEqual(["early 1", "ok 2", "ok 2", "ok 3"], silo.ask([third, second, second, third]))
        malformed = ["", "Counter", "Counter 0 1", "Counter 8 1 a", "Counter -1 1 a", "Counter 0 0 a", f"Counter 0 {10 ** 30} a"]
        self.assertEqual(["bad FORMAT"] * len(malformed), silo.ask(malformed))
        self.assertEqual(["bad NOT_FOUND", "bad INVALID_ARGUMENT", "bad INVALID_ARGUMENT"],
                         silo.ask(["Other 0 1 a", "Counter 0 1 ", "Counter 0 1 \udcff"]))

        silo.block(ACTOR)
        waiting = silo.enqueue(self.write(4))
        self.assertEqual(["again RESOURCE_EXHAUSTED"], silo.ask([second]))
        silo.order("unblock")
        self.assertEqual("ok 7", waiting.answers(4)[-1])

        silo.post(ACTOR, "!timer 0 0 idle")
        silo.expect("end", id=ACTOR)
        silo.order("fail-starts", 1)
        self.assertEqual(["again NO_HOME"], silo.ask([second]))
        self.assertEqual(["ok 8"], silo.ask(self.write()))
        self.conclude()


if __name__ == "__main__":
    harness.main()
