#!/usr/bin/python3
"""Prints the silo of each actor, and again whenever the routes change. Needs the package xxhash.

usage: route.py TRACKER-URL ACTOR-TYPE ACTOR-ID...
"""

import json
import sys
import time
import urllib.parse
import urllib.request
from typing import Any

import xxhash


def silo_of(routes: Any, actor_type: str, actor_id: str) -> str:
    slot = xxhash.xxh64_intdigest(f"{actor_type}\0{actor_id}".encode()) & 1023
    indexes = routes["slots"][slot]["silos"]
    return routes["silos"][indexes[0]]["siloId"] if indexes else "none"  # the silo also has "address" and "port"


def main(tracker: str, actor_type: str, *actor_ids: str) -> None:
    url, digest = f"{tracker}/v1/actor-types/{urllib.parse.quote(actor_type, safe='')}/routes", ""
    while True:
        try:
            with urllib.request.urlopen(f"{url}?caller=example&knownDigest={digest}", timeout=40) as answer:
                routes = json.load(answer)
        except OSError as error:  # go on with the routes that you have
            print(error, file=sys.stderr)
            time.sleep(1)
            continue
        if routes["digest"] != digest:
            digest = routes["digest"]
            print(*(f"{each}={silo_of(routes, actor_type, each)}" for each in actor_ids), flush=True)


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    main(*sys.argv[1:])
