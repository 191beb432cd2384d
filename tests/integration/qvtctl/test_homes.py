#!/usr/bin/python3
"""The commands of qvtctl for homes, and the rollout of a type with homes."""

from concurrent.futures import ThreadPoolExecutor

from imports import harness
from exit_codes import DONE, NOT_FOUND, REFUSED, USAGE
from harness import qvtctl
from homes_case import HomesCase, claim, find, homes, pb


class TestHomes(HomesCase):
    def ends(self, expected, words):
        code, out, err = qvtctl(*words.split(), "--endpoint", self.server.grpc)
        self.assertEqual(expected, code, out + err)
        return out + err

    def test_commands_say_why_an_actor_has_no_home(self):
        self.server = self.serve("--home-lease=10m", long_leases=False)
        for words in ("homes Cart", "actor locate Cart alice", "actor move Cart alice --to a"):
            self.assertIn("has no homes", self.ends(NOT_FOUND, words))
        for words in ("locate Cart", "move Cart x", "move Cart x --to a --cancel", "move Cart x --slot 0 --cancel"):
            self.assertIn("give ", self.ends(USAGE, f"actor {words}"))
        self.silo(self.server, "a")
        self.assertRegex(self.ends(DONE, "homes Cart"), "1024 slots\nwaits for +the end of the hold.*\nhold ends in")
        self.assertIn("no living silo holds", self.ends(NOT_FOUND, "actor locate Cart alice"))
        self.assertIn("--home-lease", self.ends(REFUSED, "actor move Cart alice --to a"))
        self.assertIn("the last slot is 1023", self.ends(REFUSED, "actor move Cart --slot 1024 --cancel"))
        self.assertIn("Cart 1.0.0, with homes (STOP)", self.ends(DONE, "silo get a"))

    def test_an_operator_says_that_a_cluster_is_new_and_that_a_silo_has_ended(self):
        self.server = self.serve("--home-lease=10m", long_leases=False)
        a = self.silo(self.server, "a")
        self.assertIn("created", self.ends(DONE, "cluster create default"))
        self.assertIn("nothing to do", self.ends(DONE, "cluster create default"))
        self.settle([a], a=1024)
        self.ends(DONE, "silo unregister a")
        b = self.silo(self.server, "b")
        self.assertIn("ended; lease over in", self.ends(DONE, "homes Cart"))
        self.ends(DONE, "silo unregister a --ended")
        self.settle([b], b=1024)
        self.assertIn("its process has ended", self.ends(DONE, "audit"))
        self.assertIn("unknown", self.ends(DONE, "silo unregister nobody --ended"))

    def test_a_holder_that_misses_heartbeats_is_marked(self):
        self.server = self.serve("--home-lease=6s", "--suspect-after=1", long_leases=False)
        self.ends(DONE, "cluster create default")
        a = self.silo(self.server, "a")
        self.settle([a], a=1024)
        a.silence()
        harness.until(lambda: "suspect\n" in self.ends(DONE, "homes Cart"))

    def test_wait_tells_whether_the_actor_has_moved(self):
        def move(expected, cancels):
            command = pool.submit(self.ends, expected, f"actor move Cart alice --to {target.id} --wait --why hot")
            harness.until(lambda: find(self.server).home.moving)
            if cancels:
                self.ends(DONE, "actor move Cart alice --cancel")
            source.end_moves(homes(self.server).moves, given_up=cancels)
            return command.result()

        pool = self.enterContext(ThreadPoolExecutor())
        self.server, a, b = self.pair()
        source, target = (a, b) if find(self.server).silos[0].silo_id == "a" else (b, a)
        self.assertIn("gave the move up", move(REFUSED, cancels=True))
        self.assertIn("a holder gave a move up", self.ends(DONE, "homes Cart"))
        self.assertRegex(self.server.log(), "move given up.*keeps 1 of its moving slots")
        self.assertRegex(move(DONE, cancels=False), f"silo +{target.id}\n")
        self.assertIn(f"hot (slot {find(self.server).home.slot} to {target.id})", self.ends(DONE, "audit"))
        self.ends(DONE, f"silo cordon {source.id}")
        self.assertIn("the silo is CORDONED", self.ends(REFUSED, f"actor move Cart alice --to {source.id}"))

    def test_an_actor_is_located_and_moved_and_its_type_is_rolled_out(self):
        self.server, a, b = self.pair()
        found = find(self.server, version="1.0.0", caller="shop")
        source, target = ("a", "b") if found.silos[0].silo_id == "a" else ("b", "a")
        slot = found.home.slot
        self.assertRegex(self.ends(DONE, "homes Cart"), r"a +1\.0\.0 +512 +0 +0 +0 +-\nb .*\n$")
        self.assertRegex(self.ends(DONE, "actor locate Cart alice"), f"(?s)silo +{source}\n.*slot +{slot}\n")
        self.assertRegex(self.ends(DONE, f"actor move Cart alice --to {target}"), f"moving to +{target}\npinned +yes")
        self.assertRegex(self.ends(DONE, "watch --kind homes --count 36"), rf"HOMES \d\d/Cart .*\b{slot}=\d+->\d+,pinned")
        self.assertIn("give the move up", self.ends(DONE, f"actor move Cart --slot {slot} --cancel"))
        self.assertRegex(self.ends(DONE, "homes Cart"), f"\n{slot} +{source} +{target} +cancelled")

        start = "rollout start Cart 1.1.0 --steps 25%:1h,100%"
        self.assertIn("shop asked for 1.0.0", self.ends(REFUSED, start))
        self.ends(DONE, "policy set Cart --mode backward")
        find(self.server, version="7.0.0")
        self.ends(DONE, start)
        c = self.silo(self.server, "c", version="1.1.0")
        self.settle([a, b, c], a=384, b=384, c=256)
        self.ends(DONE, "silo cordon c --yes")
        self.assertRegex(self.ends(DONE, "versions Cart"), r"Cart +1\.1\.0 +RAMPING +1 +0 +0 .*shop ")
        self.ends(DONE, "silo uncordon c")
        self.ends(DONE, "rollout rollback Cart")
        self.settle([a, b, c], a=512, b=512)
        self.assertNotRegex(self.ends(DONE, "versions Cart"), r"Cart +1\.1\.0 .*shop")
        self.assertIn("another version", self.ends(REFUSED, "actor move Cart alice --to c"))

    def test_a_blocked_link_is_named_and_avoided_until_the_holder_has_reached_the_target(self):
        self.server, a, b = self.pair("--moves-to-silo=1024", "--moves-from-silo=1024")
        c = self.silo(self.server, "c")
        moves = harness.until(lambda: homes(self.server).moves)
        b.end_moves(moves, given_up=True, failure=pb.MOVE_FAILURE_UNREACHABLE)
        a.end_moves(moves, given_up=True, failure=pb.MOVE_FAILURE_UNREACHABLE)
        self.assertRegex(self.ends(DONE, "homes Cart"), "blocked +from a to c at c.test:2: the target does not answer")
        self.assertIn('qvt_peer_link_blocked{cluster="default",actor_type="Cart",from="a",to="c",port="2"} 1',
                      self.server.curl("GET", "/metrics").body)
        a.schedule(pb.SCHEDULING_DRAINING)
        self.settle([a, b], b=1024)
        self.assertIn("peer port", self.ends(REFUSED, "actor move Cart alice --to c"))
        b.end_moves([], reached=[c])
        self.settle([b], b=512, c=512)
        self.assertEqual(["a"], [link.from_silo_id for link in homes(self.server).blocked_links])
        a.unregister()
        self.assertNotIn("blocked", self.ends(DONE, "homes Cart"))
        harness.until(lambda: not claim(self.server).blocks[0].links)

    def test_a_rollback_tells_of_slots_that_failed_saves_keep_behind(self):
        def fail_saves():
            new.end_moves(homes(self.server).moves, given_up=True, failure=pb.MOVE_FAILURE_SAVE_FAILED)
            return sum(silo.unsaved for silo in homes(self.server).silos) == 128

        self.server, *old = self.pair()
        self.ends(DONE, "rollout start Cart 1.1.0 --steps 12.5%:1h,100%")
        new = self.silo(self.server, "new", version="1.1.0")
        self.settle([*old, new], a=448, b=448, new=128)
        self.assertIn("no silo has reported", self.ends(REFUSED, "actor move Cart --from-storage"))
        self.ends(DONE, "rollout rollback Cart")
        harness.until(fail_saves)
        self.assertRegex(self.ends(DONE, "rollout status Cart"),
                         "left behind +128 slots of Cart still run 1.1.0.*\n.*--from-storage")
        self.assertRegex(self.ends(DONE, "homes Cart"), "saves fail +new keeps 128 slots")
        self.assertIn("only the actor type", self.ends(USAGE, "actor move Cart alice --from-storage"))
        self.assertIn("128 slots may move", self.ends(DONE, "actor move Cart --from-storage --why bug"))
        self.assertIn("bug (actors whose save fails start from storage)", self.ends(DONE, "audit"))
        self.settle([*old, new], a=512, b=512)
        self.assertNotIn("slots", self.ends(DONE, "rollout status Cart"))
        self.assertFalse([group for block in claim(self.server).blocks for group in block.groups if group.from_storage])


if __name__ == "__main__":
    harness.main()
