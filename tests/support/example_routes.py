"""What the examples that route must print, in every language."""

import subprocess
import time
from typing import Any

import xxhash

import harness

TYPE = "Shop/Order ü"
LEASE_S = 15
IDS = ["order-1", "order-2", "Zoë", "a b%41", *map(str, range(20))]


def expect_routing(case: harness.TestCase, command: list[Any], **options: Any) -> None:
    def register(silo_id: str) -> str:
        """Returns the line that the example must print for the routes with this silo."""
        silo = pb.SiloInfo(silo_id=silo_id, address=silo_id, port=1)
        silo.actor_type_versions[TYPE].version = "1.0.0"
        server.stub().RegisterSilo(pb.RegisterSiloRequest(silo=silo))
        routes = server.stub().GetRoutes(pb.GetRoutesRequest(actor_type=TYPE))
        return " ".join(f"{each}={silos_of(routes, TYPE, each)[0]}" for each in IDS)

    pb = harness.messages()
    server = case.serve()
    process = subprocess.Popen([*command, server.url(""), TYPE, *IDS], stdout=subprocess.PIPE, **options)
    with harness.LineStream(process) as lines:
        case.assertEqual(" ".join(f"{each}=none" for each in IDS), lines.read_line())
        for silo_id in "ab":
            case.assertEqual(register(silo_id), lines.read_line())

        # After a loss of data, the example keeps its routes for the time that silos have to register again.
        began = time.monotonic()
        server.restart(crash=True, same_ports=True)
        case.assertEqual(register("c"), lines.read_line())
        case.assertGreaterEqual(time.monotonic() - began, LEASE_S)


def silos_of(routes: Any, actor_type: str, actor_id: str) -> list[str]:
    """The ids of the silos that a GetRoutesResponse has for the actor."""
    slot = xxhash.xxh64_intdigest(f"{actor_type}\0{actor_id}".encode()) & 1023
    return [routes.silos[index].silo_id for index in routes.slots[slot].silos]
