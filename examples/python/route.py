#!/usr/bin/python3
"""Prints the silo of each actor, and again whenever the routes change. Needs the package xxhash.

usage: route.py TRACKER-URL ACTOR-TYPE ACTOR-ID...
"""

import http.client
import json
import sys
import time
import urllib.parse
import urllib.request
from typing import Any

import xxhash

LEASE_S = 15  # the default lease: each running silo registers again within this time


def silo_of(routes: Any, actor_type: str, actor_id: str) -> str:
    slot = xxhash.xxh64_intdigest(f"{actor_type}\0{actor_id}".encode()) & 1023
    indexes = routes["slots"][slot]["silos"]
    return routes["silos"][indexes[0]]["siloId"] if indexes else "none"  # the silo also has "address" and "port"


def next_routes(url: str, digest: str) -> Any:
    """Waits until the routes have another digest, for at most 30 s. With an empty digest, it returns at once."""
    with urllib.request.urlopen(f"{url}?caller=example&knownDigest={digest}", timeout=40) as answer:
        return json.load(answer)


def has_lost_silos(before: Any, after: Any) -> bool:
    """Whether the tracker has lost its data between two answers, so that running silos may be missing."""
    if before is None or not before["silos"]:
        return False
    return before["position"].get("storeId") != after["position"].get("storeId")


def main(tracker: str, actor_type: str, *actor_ids: str) -> None:
    url = f"{tracker}/v1/actor-types/{urllib.parse.quote(actor_type, safe='')}/routes"
    last_answer, known_digest, printed_digest = None, "", ""
    while True:
        try:
            routes = next_routes(url, known_digest)
        except (OSError, http.client.HTTPException) as error:  # go on with the routes that you have
            print(error, file=sys.stderr)
            time.sleep(1)
            known_digest = ""  # so that we learn at once whether the tracker still has its data
            continue

        known_digest = routes["digest"]
        if has_lost_silos(last_answer, routes):
            time.sleep(LEASE_S)  # go on with the routes that you have
            known_digest = ""
        elif routes["digest"] != printed_digest:
            printed_digest = routes["digest"]
            print(*(f"{each}={silo_of(routes, actor_type, each)}" for each in actor_ids), flush=True)
        last_answer = routes


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    main(*sys.argv[1:])
