"""What tests of votes report to a tracker, and what they ask it."""

import itertools

import redis_harness
from drain_case import DrainCase
from redis_harness import until

TYPE = "/v1/actor-types/Order"
KINDS = {200: "GOOD", 404: "REFUSED", 500: "FAILED"}
PAY_FAILS = "POST /pay answered 500 for 7 of 7 users, against 0 of 60"


def votes(endpoint, users, status=200, first=0, **more):
    cast = [{"slot": first + i, "kind": "VOTE_KIND_" + KINDS[status], "status": status} for i in range(users)]
    return {"endpoint": endpoint, "calls": users, "votes": cast, **more}


def both(endpoint, status=200, users=7):
    return [votes(endpoint, 60), votes(endpoint, users, status, first=500, target=True)]


def first_answers(method, actors, time_ms):
    cast = [{"slot": slot, "kind": "VOTE_KIND_GOOD", "firstTimeMs": time_ms} for slot in range(actors)]
    return {"endpoint": method, "calls": actors, "votes": cast}


def step(percent, time="3600s", **more):
    return {"basisPoints": 100 * percent, "time": time, **more}


STEPS = (step(25), step(50), step(100))
PAGES = [f"GET /{folder}/{page}" for folder in "abcdefgh" for page in "abcdefgh"]


class VotesCase(redis_harness.TestCase, DrainCase):
    def begin(self, steps=STEPS, store="memory", calls=0, **policy):
        self.server = self.start(store=store)
        self.open_rollout(steps, calls, **policy)

    def open_rollout(self, steps=STEPS, calls=0, **policy):
        self.reports = itertools.count(1)
        self.register(self.server, "old", service="Order", buildId="old")
        until(lambda: self.ask("GET", "/v1/services")["services"])
        self.ask("PUT", f"{TYPE}/policy", {"policy": {"rollout": {"steps": steps, **policy}}})
        self.assertNotIn("wantsVotes", self.beat("old", calls))
        self.register(self.server, "new", service="Order", buildId="new")
        until(lambda: self.server.curl("GET", f"{TYPE}/rollout").status == 200)

    def ask(self, method, path, body=None, status=200):
        answer = self.server.curl(method, path, body)
        self.assertEqual(status, answer.status, answer)
        return answer.json

    def report(self, endpoints, status=200, **more):
        body = {"proxyId": 1, "report": next(self.reports), "votedRollout": 1, "endpoints": endpoints, **more}
        return self.ask("POST", f"{TYPE}/proxies", body, status)

    def beat(self, silo_id, ok=0, failed=0, **more):
        calls = {"actorType": "Order", "version": "1.0.0", "ok": ok, "failed": failed, **more}
        return self.heartbeat(self.server, silo_id, calls=[calls])

    def beat_both(self, failed=0):
        self.beat("old", 300)
        self.beat("new", 300, failed)

    def beat_first_answers(self, silo_id, actors, time_ms):
        """The first heartbeat may have calls from before the step, so its times would not count."""
        self.beat(silo_id, 1)
        return self.beat(silo_id, actors, methods=[first_answers("Get", actors, time_ms)])

    def control(self, action):
        return self.ask("POST", f"{TYPE}/rollout", {"action": "ROLLOUT_ACTION_" + action})["rollout"]

    def progress(self):
        return self.ask("GET", f"{TYPE}/rollout")["progress"]

    def stage(self):
        """The stage of the service as a silo must read it. None: it is not known."""
        [service] = self.ask("GET", "/v1/services")["services"]
        return service["stage"].removeprefix("ROLLOUT_STAGE_") if service.get("stageEtag") == service["etag"] else None

    def until_row(self, endpoint):
        return until(lambda: [row for row in self.progress()["endpoints"] if row["endpoint"] == endpoint])[0]

    def until_state(self, state, meanwhile=lambda: None):
        def reached():
            meanwhile()
            rollout = self.ask("GET", f"{TYPE}/rollout")["rollout"]
            return rollout["state"] == "ROLLOUT_STATE_" + state and rollout

        return until(reached, what=state)

    def assert_runs_on(self):
        """The row of a new endpoint shows that the tracker has counted all votes."""
        name = f"GET /{next(self.reports)}"
        self.report(both(name))
        self.until_row(name)
        self.assertEqual("ROLLOUT_WAIT_TIME", self.progress()["wait"])

    def vote_with_all_slots(self, endpoints):
        """Gives each endpoint 2048 votes. The reports are small, because ASan makes long JSON slow."""
        for name, target in itertools.product(endpoints, (False, True)):
            self.report([votes(name, 128, first=first, target=target) for first in range(0, 1024, 128)])

    def until_votes(self, server, count):
        def counted():
            rows = server.curl("GET", f"{TYPE}/rollout").json.get("progress", {}).get("endpoints", [])
            return sum(row[side].get("votes", 0) for row in rows for side in ("current", "target"))

        until(lambda: counted() == count, what=f"{count} votes")
