#!/usr/bin/python3
"""Picks in C, over gRPC and HTTP, and with qvtctl all give the routes of GetRoutes."""

import json
import os
import subprocess
from pathlib import Path

import grpc

from imports import harness
import homes_case
from example_routes import silos_of

pb = harness.messages()
PICKER = Path(os.environ.get("QVT_TEST_BIN_DIR", harness.BIN_DIR.parent / "tests/bin")) / "libqvt_picker"
IDS = [f"cart-{number}" for number in range(200)]


def register(server, silo_id, version="1.0.0", fingerprint=None, **more):
    silo = pb.SiloInfo(silo_id=silo_id, address=silo_id, port=1, **more)
    silo.actor_type_versions["Cart"].version = version
    if fingerprint is not None:
        silo.actor_type_versions["Cart"].contract_fingerprint = fingerprint
    server.stub().RegisterSilo(pb.RegisterSiloRequest(silo=silo))


def pick(server, actor_id, **question):
    return homes_case.find(server, actor_id, pick=True, **question)


def ids_of(answer):
    return [silo.silo_id for silo in answer.silos]


def pick_in_c(server, actor_ids, version="", way="cached"):
    command = [PICKER, server.grpc, "Cart", version, way]
    done = subprocess.run(command, input="\n".join(actor_ids), stdout=subprocess.PIPE, text=True, check=True)
    return [line.split() for line in done.stdout.splitlines()]


def run_json(server, *words):
    return json.loads(harness.qvtctl(*words, "-o", "json", server=server, check=True, timeout_s=None).stdout)


class Picks(homes_case.HomesCase):
    def expect_routes(self, server, version="", home=()):
        routes = server.stub().GetRoutes(pb.GetRoutesRequest(actor_type="Cart", version=version))
        expected = [silos_of(routes, "Cart", actor_id) for actor_id in IDS]
        self.assertEqual(expected, [ids_of(pick(server, actor_id, version=version)) for actor_id in IDS])
        for way in ("cached", "uncached"):
            self.assertEqual([[*route, *home] for route in expected], pick_in_c(server, IDS, version, way))

        for actor_id, route in zip(IDS[:5], expected):
            path = f"/v1/actor-types/Cart/compatible-silos?pick=true&actorId={actor_id}&version={version}"
            by_tool = run_json(server, "find", "Cart", "--pick", "--actor-id", actor_id, f"--version={version}")
            for answer in (server.curl("GET", path).json, by_tool):
                self.assertEqual(route, [silo["siloId"] for silo in answer.get("silos", [])])

        # The same bytes come again and again, so a cached answer would give only one slot.
        answers = [pick(server, "", version=version) for _ in range(100)]
        self.assertGreater(len({answer.picked_slot for answer in answers}), 50)
        for answer in answers:
            self.assertFalse(answer.HasField("home"))
            self.assertEqual([routes.silos[index].silo_id for index in routes.slots[answer.picked_slot].silos], ids_of(answer))
        return expected

    def test_picks_follow_a_rollout_and_the_callers_version(self):
        server = self.serve()
        for number in range(10):
            register(server, f"old-{number}")
        self.assertEqual(10, len({route[0] for route in self.expect_routes(server)}))

        run_json(server, "rollout", "start", "Cart", "2.0.0", "--steps", "25%,100%", "--step-time", "1h")
        for number in range(10):
            register(server, f"new-{number}", "2.0.0")

        def targeted():
            routes = server.stub().GetRoutes(pb.GetRoutesRequest(actor_type="Cart"))
            return sum(routes.silos[slot.silos[0]].version == "2.0.0" for slot in routes.slots)

        harness.until(lambda: targeted() == 256)
        self.assertEqual(20, len({silo for route in self.expect_routes(server) for silo in route}))
        self.expect_routes(server, "1.0.0")
        self.assertEqual([[]] * len(IDS), self.expect_routes(server, "3.0.0"))
        for actor_id in IDS[:20]:
            self.assertEqual(homes_case.find(server, actor_id, version="1.0.0").other_version,
                             pick(server, actor_id, version="1.0.0").other_version)

    def test_services_with_different_versions_share_the_picks(self):
        server = self.serve()
        register(server, "east", "1.0.0", service="east")
        register(server, "west", "1.1.0", service="west")
        self.assertEqual({"east", "west"}, {route[0] for route in self.expect_routes(server)})

    def begin_last_step(self):
        server = self.serve()
        register(server, "old", service="carts", build_id="1")
        harness.until(lambda: run_json(server, "services").get("services"))
        run_json(server, "policy", "set", "--steps=100%:1h")
        for silo_id in ("new-1", "new-2"):
            register(server, silo_id, service="carts", build_id="2")
        return server

    def start_picker(self, server, way):
        """Returns a function that notes the given silos as silent, and then picks."""
        process = subprocess.Popen([PICKER, server.grpc, "Cart", "", way], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                   text=True)
        self.addCleanup(process.communicate)

        def pick_after(*silent):
            notes = ["!" + server.curl("GET", f"/v1/silos/{silo_id}").json["silo"]["incarnation"] for silo_id in silent]
            print(*notes, "alice", file=process.stdin, flush=True)
            return process.stdout.readline().split()

        return pick_after

    def test_the_old_build_stands_in_while_only_the_new_one_is_silent(self):
        server = self.begin_last_step()
        for way in ("cached", "explained", "uncached", "linearizable"):
            with self.subTest(way):
                pick_after = self.start_picker(server, way)
                self.assertEqual(["new-2", "new-1"], pick_after("new-1"))
                harness.until(lambda: pick_after("new-1", "new-2") == ["old"], what="the snapshot")
                self.assertEqual([["old"]] * 20, [pick_after("new-1", "new-2") for _ in range(20)])
                self.assertCountEqual(["new-1", "new-2"], pick_after("old"))

    def test_the_old_build_stands_in_until_the_rollout_becomes_one_way(self):
        server = self.begin_last_step()
        pick_after = self.start_picker(server, "cached")
        harness.until(lambda: pick_after("new-1", "new-2") == ["old"])

        run_json(server, "rollout", "start", "carts", "2", "--one-way")
        harness.until(lambda: sorted(pick_after("new-1", "new-2")) == ["new-1", "new-2"])

    def test_picks_among_very_many_silos(self):
        server = self.serve()
        for number in range(2100):
            register(server, f"silo-{number}", "1.0.0" if number > 2 else "1.1.0")
        self.expect_routes(server)
        explained = pick(server, "cart-1", explain=True, limit=5)
        self.assertEqual(ids_of(pick(server, "cart-1"))[:5], ids_of(explained))
        self.assertEqual(2100, len({*ids_of(explained), *(silo.silo_id for silo in explained.dropped)}))
        self.assertEqual(2095, len(explained.dropped))

    def test_with_homes_a_pick_gives_the_holder(self):
        server, _, _ = self.pair()
        self.assertEqual({("a",), ("b",)}, set(map(tuple, self.expect_routes(server, home=["home"]))))
        self.assertTrue(pick(server, "alice").HasField("home"))
        for way in ("cached", "uncached"):
            self.assertEqual({("a",), ("b",)}, set(map(tuple, pick_in_c(server, ["-"] * 200, way=way))))

    def test_fingerprint_and_no_older_narrow_a_pick(self):
        server = self.serve()
        register(server, "a", "1.1.0", fingerprint=1)
        register(server, "b", "1.1.0", fingerprint=2)
        register(server, "c", "1.0.0")
        self.assertEqual(["b"], ids_of(pick(server, "x", version="1.1.0", contract_fingerprint=2)))
        minor = {"version": "1.1.0", "mode": pb.COMPATIBILITY_MODE_MINOR}
        self.assertCountEqual("abc", ids_of(pick(server, "x", **minor)))
        self.assertCountEqual("ab", ids_of(pick(server, "x", no_older=True, **minor)))

    def test_picks_count_as_finds(self):
        server = self.serve()
        register(server, "a")
        pick(server, "", version="1.0.0", caller="without-id")
        pick(server, "x", version="1.0.0", caller="with-id")
        check = server.curl("POST", "/v1/stop-check", {"siloIds": ["a"]})
        self.assertIn("without-id", check.body)
        self.assertIn("with-id", check.body)

    def test_the_library_takes_an_answer_above_4_mib(self):
        """An explained pick names each silo that it drops, with its version."""
        server = self.serve()
        stub = server.stub()
        silo = pb.SiloInfo(address="dropped", lease_ttl={"seconds": 600})
        silo.actor_type_versions["Cart"].version = "2.0.0-" + "x" * 120
        for first in range(1, 17000, 100):
            calls = []
            for number in range(first, first + 100):
                silo.silo_id, silo.port = f"{number:0128}", number
                calls.append(stub.RegisterSilo.future(pb.RegisterSiloRequest(silo=silo)))
            for call in calls:
                call.result()
        register(server, "a")

        with self.assertRaisesRegex(grpc.RpcError, "larger than max"):
            pick(server, "x", version="1.0.0", explain=True)
        self.assertEqual([["a"]], pick_in_c(server, ["x"], "1.0.0", "explained"))


if __name__ == "__main__":
    harness.main()
