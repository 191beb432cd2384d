"""What the examples that route must print, in every language."""

import subprocess
from typing import Any

import xxhash

import harness

TYPE = "Shop/Order ü"
IDS = ["order-1", "order-2", "Zoë", "a b%41", *map(str, range(20))]


def expect_routing(case: harness.TestCase, command: list[Any], **options: Any) -> None:
    pb = harness.messages()
    server = case.serve()
    process = subprocess.Popen([*command, server.url(""), TYPE, *IDS], stdout=subprocess.PIPE, **options)
    with harness.LineStream(process) as lines:
        case.assertEqual(" ".join(f"{each}=none" for each in IDS), lines.read_line())
        for silo_id in "ab":
            silo = pb.SiloInfo(silo_id=silo_id, address=silo_id, port=1)
            silo.actor_type_versions[TYPE].version = "1.0.0"
            server.stub().RegisterSilo(pb.RegisterSiloRequest(silo=silo))
            routes = server.stub().GetRoutes(pb.GetRoutesRequest(actor_type=TYPE))
            expected = [f"{each}={silos_of(routes, TYPE, each)[0]}" for each in IDS]
            case.assertEqual(" ".join(expected), lines.read_line())


def silos_of(routes: Any, actor_type: str, actor_id: str) -> list[str]:
    """The ids of the silos that a GetRoutesResponse has for the actor."""
    slot = xxhash.xxh64_intdigest(f"{actor_type}\0{actor_id}".encode()) & 1023
    return [routes.silos[index].silo_id for index in routes.slots[slot].silos]
