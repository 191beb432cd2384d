"""Reads what the tracker knows. Dozens of cells ask at once, so no question starts a process."""

import contextlib
import http.client
import json
import re

from imports import harness


def read_text(server, path):
    with contextlib.closing(http.client.HTTPConnection(server.http, timeout=harness.PATIENCE_S)) as connection:
        connection.request("GET", path)
        return connection.getresponse().read().decode()


def read_json(server, path):
    return json.loads(read_text(server, path))


def told_failures(server):
    """The failed calls of all actor types and builds. They reach the tracker with the heartbeats of their silos."""
    metrics = read_text(server, "/metrics")
    return sum(int(count) for count in re.findall(r"^qvt_actor_failed_calls_total\S* (\d+)$", metrics, re.MULTILINE))


def read_rollout(server, actor_type):
    """Returns the rollout and its progress. Both are empty if the type has had no rollout."""
    answer = read_json(server, f"/v1/actor-types/{actor_type}/rollout")
    return answer.get("rollout", {}), answer.get("progress", {})


def state_of(rollout):
    return rollout.get("state", "").removeprefix("ROLLOUT_STATE_")


def rollout_state(server, actor_type):
    """Such as RUNNING, or "" if the type has had no rollout."""
    rollout, _ = read_rollout(server, actor_type)
    return state_of(rollout)


def problem_kinds(server):
    """The problems that `qvtctl status` shows, such as CURRENT_BUILD_FAILS."""
    return {problem["kind"].removeprefix("PROBLEM_KIND_") for problem in read_json(server, "/v1/status").get("problems", [])}


def wait_for_silo(server, silo_id):
    harness.until(lambda: "SILO_STATUS_ACTIVE" in read_text(server, f"/v1/silos/{silo_id}"), what=f"the silo {silo_id}")
