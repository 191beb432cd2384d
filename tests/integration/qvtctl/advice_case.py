"""What the tests of advice share: a caller that picks all the time, and an operator who pastes what qvt prints."""

import base64
import collections
import os
import re
import subprocess
import threading

from imports import harness
from homes_case import pb
from problems_case import ProblemsCase


def new_process():
    return base64.b64encode(os.urandom(16)).decode()


def schema(number):
    return {"stateSchema": {"readsMin": 1, "readsMax": number, "writes": number}}


class Caller:
    """Picks a silo for one actor after another. A call is lost if it gets no silo, or one of `forbidden`."""

    def __init__(self, server, **question):
        self.stub, self.question = server.stub(), question
        self.forbidden, self.lost = set(), 0
        self.picks = []
        self.ends = threading.Event()
        self.thread = threading.Thread(target=self.call)
        self.thread.start()

    def call(self):
        while not self.ends.wait(0.005):
            request = pb.FindCompatibleSilosRequest(caller="checkout", actor_id=str(len(self.picks)), **self.question)
            silos = self.stub.FindCompatibleSilos(request, timeout=harness.PATIENCE_S).silos
            picked = silos[0].silo_id if silos else None
            self.lost += picked is None or picked in self.forbidden
            self.picks.append(picked)

    def next_picks(self):
        """Waits for more calls, and counts them by their silo."""
        first = len(self.picks) + 1
        harness.until(lambda: len(self.picks) >= first + 10, what="more calls")
        return collections.Counter(self.picks[first:])

    def stop(self):
        self.ends.set()
        self.thread.join()


class AdviceCase(ProblemsCase):
    """The cluster is "blue", and the operator's shell does not know that. So each advised command must name it."""

    def call(self, *forbidden, actor_type="Order", version="1.0.0", **question):
        self.caller = Caller(self.server, cluster=self.cluster, actor_type=actor_type, version=version, **question)
        self.addCleanup(self.caller.stop)
        self.caller.forbidden = set(forbidden)
        self.caller.next_picks()

    def build(self, build, *silo_ids, service="orders", **fields):
        for silo_id in silo_ids or [build]:
            self.silo(silo_id, service=service, buildId=build, **fields)

    def rollout(self, steps="50%:1h,100%:1h"):
        """Opens a rollout from v1 to v2. Each has one silo with the same name."""
        self.do(f"policy set --steps {steps} --on-bad-version freeze")
        self.build("v1")
        self.build("v2")

    def state(self):
        return self.ok("GET", "actor-types/orders/rollout")["rollout"]["state"].removeprefix("ROLLOUT_STATE_")

    def heartbeat(self, silo_id, **fields):
        return self.ok("POST", f"silos/{silo_id}/heartbeat", fields)

    def keep_alive(self, *silo_ids, **fields):
        """Sends heartbeats, and returns a function that ends them."""
        def send_heartbeats():
            while not ends.wait(0.05):
                for silo_id in silo_ids:
                    self.server.stub().Heartbeat(pb.HeartbeatRequest(cluster=self.cluster, silo_id=silo_id, **fields))

        def stop():
            ends.set()
            thread.join()

        ends, thread = threading.Event(), threading.Thread(target=send_heartbeats)
        thread.start()
        self.addCleanup(stop)
        return stop

    def keep_reporting_silence(self, *silo_ids):
        """Plays a caller that gets no answer from the silos, and returns a function that ends it."""
        def requests():
            yield pb.WatchRequest(cluster=self.cluster, silo_ids=silo_ids)
            while not ends.wait(0.5):
                yield pb.WatchRequest(silent=incarnations)

        def stop():
            ends.set()
            watch.cancel()

        incarnations = [int(self.ok("GET", f"silos/{silo_id}")["silo"]["incarnation"]) for silo_id in silo_ids]
        ends = threading.Event()
        watch = self.server.stub().Watch(requests())
        self.addCleanup(stop)
        return stop

    def do(self, words):
        return self.paste(f"qvtctl {words} --cluster {self.cluster}")

    def output_of(self, words):
        """What a command prints, whatever its exit code."""
        variables = {"PATH": f"{harness.BIN_DIR}:{os.environ['PATH']}", "QVT_ENDPOINTS": self.server.grpc}
        return subprocess.run(f"qvtctl {words} --cluster {self.cluster} 2>&1", shell=True, stdout=subprocess.PIPE,
                              text=True, timeout=120, env=os.environ | variables, cwd=self.folder).stdout

    def paste_all(self, commands, may_lose_calls=False):
        lost = self.caller.lost
        shown = ""
        for command in commands:
            self.assertIn(f"--cluster {self.cluster}", command)
            shown += self.paste(command)

        self.caller.next_picks()
        if not may_lose_calls:
            self.assertEqual(lost, self.caller.lost, commands)
        return shown

    def follow(self, text, words):
        """Pastes the command of the text that begins with these words, and returns its output."""
        commands = re.findall(f"`(qvtctl {words}[^`]*)`", text)
        self.assertTrue(commands, text)
        return self.paste_all(commands[:1])

    def follow_status(self, kind, cost=None):
        """Waits for the problem, and pastes all commands of that status. Only a `cost` in its text excuses lost calls."""
        [problem, *_] = harness.until(lambda: self.problems(kind), what=kind)
        self.assertIn(cost or "", problem["text"])
        commands = re.findall(r"^(?:to end it|details) +(.*)", self.do("status -o wide"), re.MULTILINE)
        self.paste_all(commands, may_lose_calls=cost is not None)

    def follow_to_end(self, kind, cost=None):
        self.follow_status(kind, cost)
        harness.until(lambda: not self.problems(kind), what=f"the end of {kind}")
