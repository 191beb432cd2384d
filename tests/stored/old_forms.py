"""Fills a tracker of 0.9.0 with records in forms that later releases no longer write. test_old_forms.py knows this scene."""

from scene import HALF_THEN_ALL, register, register_build, register_namesakes, set_policy, until_rollout, until_service
from stored import ask, pb

import homes_case
from harness import until

ADDRESSES = {"ipv6": "[fd00::5]", "long-ipv6": "[FD00:0::6]", "ipv4": "[10.0.0.5]", "garbled": "<no value>"}


def add_addresses(server):
    for silo_id, address in ADDRESSES.items():
        register(server, silo_id, "Order", "1.0.0", {"address": address})


def add_policy_without_inherits(server):
    """The policy of shop does not inherit `keepCurrent`, but its record does not say so."""
    ask(server, "PUT", "policy", {"policy": {"rollout": {"keepCurrent": True}}})
    set_policy(server, "shop", rollout={"maxLoad": 3})


def add_rollout_without_action(server):
    """The rollout of Search has no `on_bad_version`, which meant that it freezes."""
    for number in 1, 2:
        register(server, f"search-{number}", "Search", f"{number}.0.0")
    rollout = {"actorTypes": [{"actorType": "Search", "fromVersion": "1.0.0"}], "targetVersion": "2.0.0"}
    ask(server, "POST", "rollouts", {"rollout": {**rollout, "steps": HALF_THEN_ALL}})


def add_builds_without_names(server):
    set_policy(server, "news", rollout={"steps": HALF_THEN_ALL})
    register_namesakes(server, "news")


def add_two_proven_builds(server):
    """The service mail has released the builds a and b, and has no silo left."""
    set_policy(server, "mail", rollout={"steps": [{"basisPoints": 10000, "time": "0s"}]})
    register_build(server, "mail", "a")
    until_service(server, "mail")
    ask(server, "DELETE", "silos/mail-a")

    register_build(server, "mail", "b")
    until_rollout(server, "mail", "COMPLETED")
    ask(server, "DELETE", "silos/mail-b")

    def has_no_silo():
        records = homes_case.records(server, record_kinds=[pb.RECORD_KIND_SERVICE])
        return not any(build.silos for record in records if record.key == "mail" for build in record.service.builds)

    # The tracker writes the numbers of silos some seconds late.
    until(has_no_silo, what="a record of mail without silos")


def fill(server):
    add_addresses(server)
    add_policy_without_inherits(server)
    add_rollout_without_action(server)
    add_builds_without_names(server)
    add_two_proven_builds(server)
