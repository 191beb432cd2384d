"""Fills a tracker with each kind of record that its release can store. test_stored.py knows this scene."""

import base64
import os

from stored import CALLERS, FINDINGS, LABELS, ROLLOUTS, SERVICES, STEPS, ask

from harness import until
from votes_case import both

HALF_THEN_ALL = [{"basisPoints": 5000, "time": "3600s"}, {"basisPoints": 10000, "time": "3600s"}]
AUTHOR = {"who": "operator", "why": "Größe → 2"}


def register(server, silo_id, actor_type, version, silo=(), **type_fields):
    fields = {"siloId": silo_id, "address": f"{silo_id}.test", "port": 9000, "leaseTtl": "600s", **dict(silo),
              "actorTypeVersions": {actor_type: {"version": version, **type_fields}}}
    ask(server, "POST", "silos", {"silo": fields})


def register_build(server, service, build):
    register(server, f"{service}-{build}", service.title(), "1.0.0", {"service": service, "buildId": build})


def register_home(server, silo_id, actor_type="Cart", version="1.0.0", **fields):
    silo = {"instanceId": base64.b64encode(os.urandom(16)).decode(), "peerPort": 9001, "peerCertificate": "pem"}
    register(server, silo_id, actor_type, version, silo | fields, homed="HOMED_STOP")


def register_namesakes(server, service):
    """Both builds of the service have the id "latest"."""
    for number in 1, 2:
        register(server, f"{service}-{number}", service.title(), f"{number}.0.0", {"service": service, "buildId": "latest"})
        until_service(server, service)
    until_rollout(server, service, "RUNNING")


def set_policy(server, name, **policy):
    ask(server, "PUT", f"actor-types/{name}/policy", {"policy": policy, **AUTHOR})


def control(server, name, action):
    ask(server, "POST", f"actor-types/{name}/rollout", {"action": f"ROLLOUT_ACTION_{action}", **AUTHOR})


def until_rollout(server, name, state):
    def has_state():
        rollout = server.curl("GET", f"/v1/actor-types/{name}/rollout").json.get("rollout", {})
        return rollout.get("state") == f"ROLLOUT_STATE_{state}"

    until(has_state, what=f"a rollout of {name} that is {state}")


def until_service(server, name):
    until(lambda: name in [service["name"] for service in ask(server, "GET", "services")["services"]])


def until_all_slots(server, actor_type, silo_id):
    def has_all():
        silos = ask(server, "GET", f"actor-types/{actor_type}/homes")["silos"]
        return [(silo.get("siloId"), silo.get("slots")) for silo in silos] == [(silo_id, 1024)]

    until(has_all, what=f"all slots of {actor_type} on {silo_id}")


def until_moves(server, actor_type):
    return until(lambda: ask(server, "GET", f"actor-types/{actor_type}/homes")["moves"], what=f"moves of {actor_type}")


def add_silos(server):
    """The cluster "staging" gets nothing else, so it keeps the lowest format that the release writes."""
    place = {"regionId": "eu", "zoneId": "eu-1", "labels": {"rack": "r7", "note": "Größe → 2"}}
    register(server, "plain", "Order", "1.2.0", place, assemblyName="Shop", contractFingerprint="18446744073709551615")
    for silo_id in "cordoned", "staged", "gone":
        register(server, silo_id, "Order", "1.0.0")
    for silo_id in "cordoned", "staged":
        ask(server, "PATCH", f"silos/{silo_id}", {"silo": {"scheduling": f"SCHEDULING_{silo_id.upper()}"}, **AUTHOR})
    ask(server, "DELETE", "silos/gone")

    ask(server, "PUT", "policy", {"policy": {"mode": "COMPATIBILITY_MODE_MAJOR"}, **AUTHOR})
    set_policy(server, "Order", mode="COMPATIBILITY_MODE_BACKWARD", minReady=2)

    silo = {"siloId": "trial", "address": "trial.test", "port": 9000, "actorTypeVersions": {"Order": {"version": "3.0.0"}}}
    ask(server, "POST", "clusters/staging/silos", {"silo": silo})
    ask(server, "PUT", "clusters/staging/policy", {"policy": {"mode": "COMPATIBILITY_MODE_PATCH"}})


def add_silo_after_checkpoint(server):
    """The policies of add_silos cause checkpoints. So the SQLite file has a stamp, and its log gets the next one."""
    add_silos(server)
    register(server, "last", "Order", "1.0.0")


def add_rollouts(server):
    """The rollout of User is completed, that of Mail is rolled back, and that of Search is open."""
    for actor_type in "User", "Mail", "Search":
        register(server, f"{actor_type.lower()}-1", actor_type, "1.0.0")
        register(server, f"{actor_type.lower()}-2", actor_type, "2.0.0")
        rollout = {"actorTypes": [{"actorType": actor_type, "fromVersion": "1.0.0"}], "targetVersion": "2.0.0"}
        ask(server, "POST", "rollouts", {"rollout": {**rollout, "steps": HALF_THEN_ALL}, **AUTHOR})

    for _ in HALF_THEN_ALL:
        control(server, "User", "ADVANCE")
    control(server, "Mail", "ROLL_BACK")
    ask(server, "PUT", "actor-types/Ledger/state-floor", {"stateFloor": 2, **AUTHOR})


def add_drain(server):
    """The drain stays open, because the silo never says that it is empty."""
    register(server, "leaving", "Order", "1.1.0")
    ask(server, "POST", "silos/leaving/heartbeat", {"activity": {"actors": 5}})
    ask(server, "POST", "silos/leaving/drain", {"timeout": "3600s", **AUTHOR})


def add_drain_without_record(server):
    """The first release has no records of drains. It only marks the silo."""
    register(server, "leaving", "Order", "1.1.0")
    ask(server, "PATCH", "silos/leaving", {"silo": {"scheduling": "SCHEDULING_DRAINING"}})


def add_homes(server):
    """The silo home-a holds all slots of Cart. Some are moving to home-b, and no silo ends these moves."""
    register_home(server, "home-a")
    until_all_slots(server, "Cart", "home-a")
    register_home(server, "home-b")
    until_moves(server, "Cart")


def add_steps(server):
    """The policy's steps start a rollout of Invoice, which waits for an approval."""
    set_policy(server, "Invoice", rollout={"steps": [{"basisPoints": 5000, "approval": True}, HALF_THEN_ALL[1]]})
    register(server, "invoice-1", "Invoice", "1.0.0")
    register(server, "invoice-2", "Invoice", "2.0.0")
    until_rollout(server, "Invoice", "RUNNING")


def add_service(server):
    """The service shop has a proven build, a rejected one, and an open rollout of a third."""
    rollout = {"steps": HALF_THEN_ALL, "keepCurrent": True, "maxLoad": 3, "tolerate": {"failures": "1%"}}
    set_policy(server, "shop", service="shop", rollout=rollout)
    register_build(server, "shop", "first")
    until_service(server, "shop")

    register_build(server, "shop", "bad")
    until_rollout(server, "shop", "RUNNING")
    control(server, "shop", "ROLL_BACK")

    register_build(server, "shop", "next")
    until_rollout(server, "shop", "RUNNING")


def add_finding(server):
    """The guard freezes the rollout of the service blog, because its new build has lost a page."""
    set_policy(server, "blog", rollout={"steps": HALF_THEN_ALL})
    register_build(server, "blog", "old")
    until_service(server, "blog")
    register_build(server, "blog", "new")
    until_rollout(server, "blog", "RUNNING")

    number = ask(server, "GET", "actor-types/blog/rollout")["rollout"]["number"]
    report = {"proxyId": 1, "report": 1, "votedRollout": number, "endpoints": both("GET /") + both("GET /gone", 404)}
    ask(server, "POST", "actor-types/Blog/proxies", report)
    until_rollout(server, "blog", "FROZEN")


def add_caller(server):
    """The tracker saves what the build "first" of shop asks for."""
    ask(server, "GET", "actor-types/Order/compatible-silos?version=1.2.0&caller=shop-first")


def add_caller_with_label(server):
    ask(server, "GET", "actor-types/Order/compatible-silos?version=1.2.0&labels=rack%3Dr7&caller=blog-old")


def add_policy_without_inheritance(server):
    set_policy(server, "Audit", rollout={"maxLoad": 3}, inherits=False)


def add_write_without_change(server):
    """On Redis, this uncordon gets an audit entry, although the silo was not cordoned."""
    ask(server, "PATCH", "silos/plain", {"silo": {"scheduling": "SCHEDULING_SCHEDULABLE"}, **AUTHOR})


def add_namesakes(server):
    set_policy(server, "news", rollout={"steps": HALF_THEN_ALL})
    register_namesakes(server, "news")


def add_handed_over_slot(server):
    """Slots of Room are moving to a silo that cannot take their states. One of them has arrived."""
    register_home(server, "room-a", "Room")
    until_all_slots(server, "Room", "room-a")
    register_home(server, "room-b", "Room", refusesSlotStates=True)
    move = until_moves(server, "Room")[0]

    incarnation = ask(server, "GET", "silos/room-a")["silo"]["incarnation"]
    ended = {"slot": move.get("slot", 0), "targetTerm": move["targetTerm"]}
    ask(server, "POST", "silos/room-a/ended-moves", {"actorType": "Room", "incarnation": incarnation, "moves": [ended]})


def add_previous_holder(server):
    """The slots of Game name the silo that has ended without handing them over."""
    register_home(server, "game-a", "Game")
    until_all_slots(server, "Game", "game-a")
    incarnation = ask(server, "GET", "silos/game-a")["silo"]["incarnation"]
    ask(server, "DELETE", f"silos/game-a?incarnation={incarnation}&homesEnded=true")

    register_home(server, "game-b", "Game")
    until_all_slots(server, "Game", "game-b")


PARTS = ((ROLLOUTS, add_rollouts), (ROLLOUTS, add_drain), (ROLLOUTS, add_homes), (STEPS, add_steps), (SERVICES, add_service),
         (FINDINGS, add_finding), (CALLERS, add_caller), (LABELS, add_caller_with_label), (LABELS, add_namesakes),
         (LABELS, add_policy_without_inheritance), (LABELS, add_write_without_change), (LABELS, add_handed_over_slot),
         (LABELS, add_previous_holder))


def fill(server, release):
    add_silos(server)
    if release.stores < ROLLOUTS:
        add_drain_without_record(server)

    for needed, add in PARTS:
        if release.stores >= needed:
            add(server)
