"""Checks the events of hooked silos against the promises of qvt/homes.h.

The counter ignores repeated and early messages, so its journal would not show if the library doubled or reordered one.
The stamps in the events do. All silos run on one machine, so their times compare.
"""

from collections import Counter

CALLS = ("restore", "handle", "timer", "save")


def second_owners(events):
    owners = {}
    for event in events:
        if event["kind"] in (*CALLS, "done"):
            actor, owner = (event["type"], event["id"]), (event["term"], event["silo"])
            if actor not in owners or owner[0] > owners[actor][0]:
                owners[actor] = owner
            elif owner != owners[actor]:
                yield f"second owner after {owners[actor]}: {event}"


def disorder(events):
    last = {}
    for event in events:
        if event["kind"] == "handle":
            thread, number = event["stamp"].split()
            stream = event["type"], event["id"], thread
            if int(number) <= last.get(stream, 0):
                yield f"doubled or reordered: {event}"
            last[stream] = int(number)


def broken_lives(events, has_ended):
    """On one silo, an actor is restored, gets one call at a time, and ends once."""
    states = {}
    for event in events:
        kind = event["kind"]
        if kind in (*CALLS, "done", "end"):
            actor = event["type"], event["id"]
            state = states.get(actor, "absent")
            if state != {"restore": "absent", "done": "busy"}.get(kind, "idle"):
                yield f"the actor was {state}: {event}"
            is_gone = kind == "end" or (kind == "done" and event["of"] == "restore" and event["status"] != "OK")
            states[actor] = "absent" if is_gone else "idle" if kind == "done" else "busy"
    if has_ended:
        yield from (f"never ended: {actor}" for actor, state in states.items() if state != "absent")


def unsettled(events):
    """On a silo that has ended, each message was handled or returned once. One that travelled may come back."""
    settled = Counter(event["stamp"] for event in events if event["kind"] in ("handle", "returned"))
    travelled = Counter(event["stamp"] for event in events if event.get("travelled"))
    for event in events:
        if event["kind"] == "posted" and not 1 <= settled[event["stamp"]] <= 1 + travelled[event["stamp"]]:
            yield f"handled or returned {settled[event['stamp']]} times: {event}"


def faults(ended, killed=(), allows_second_owners=False):
    """ended and killed have a list of events for each silo."""
    merged = sorted((event for events in (*ended, *killed) for event in events), key=lambda event: event["time"])
    found = list(disorder(merged))
    if not allows_second_owners:
        found += second_owners(merged)
    for events in ended:
        found += [*broken_lives(events, True), *unsettled(events)]
    for events in killed:
        found += broken_lives(events, False)
    return found
