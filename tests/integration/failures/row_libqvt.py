"""The row of callers that pick their silos with libqvt. libqvt_silo.c has the protocol."""

import os
import random
import socket
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from imports import harness
from table import Counted, Fault, Habit, Limit, Outcome, Row, Stopped, rollout_state, told_failures

PROGRAMS = Path(os.environ.get("QVT_TEST_BIN_DIR", harness.BIN_DIR.parent / "tests/bin"))
ACTORS = 1000
DEADLINE_S = 5
HEARTBEAT_S = 3
HANG_S = 30
RELEASE_TIMEOUT_S = 900

REPORTED = Counted("libqvt does not see your connections. The fault is **missed** unless the silo "
                   "[counts such a call as failed](../actors/life.md#which-calls-count-as-failed).")
AVOIDED = Counted("After each unanswered call, its caller [avoids the silo](../actors/caller.md#when-a-silo-does-not-answer) "
                  "for up to 80 s. With only one caller, steps that are shorter than the default can end "
                  "before the guard has enough failures.")
UNREACHED = Stopped("The silo has no calls to count. But its callers "
                    "[report that it does not answer](guard.md#builds-that-callers-cannot-reach).")


class Caller:
    """Reports each silo that gives no whole answer, as docs/actors/caller.md says."""

    def __init__(self, picker, chance):
        self.picker, self.chance = picker, chance

    def send(self, request):
        """Returns the connection."""
        actor = f"cart-{self.chance.randrange(ACTORS)}"
        print(actor, file=self.picker.stdin, flush=True)
        port = int(self.picker.stdout.readline())

        link = socket.create_connection(("127.0.0.1", port), DEADLINE_S)
        link.sendall(f"{actor} {request}".encode())
        return link

    def call(self, request):
        try:
            with self.send(f"{request}\n") as link, link.makefile() as lines:
                answer = lines.readline()
        except OSError:
            answer = ""

        if not answer.endswith("\n"):
            print("silent", file=self.picker.stdin, flush=True)
        return answer == "ok\n"

    def give_up(self, request):
        with self.send(request):
            time.sleep(0.1)
        return False

    def act(self, case):
        """With a habit, one call in three goes wrong, on both builds."""
        if isinstance(case, Fault):
            return self.call("pay 9.99")
        if self.chance.random() > 1 / 3:
            return self.call("search easy")

        match case:
            case Habit.CANCEL:
                return self.give_up("search slow\n")
            case Habit.RETRY:
                return all([self.call("search busy"), self.call("search easy")])
            case Habit.BROKEN_UPLOAD:
                return self.give_up("search ea")


class Libqvt(Row):
    ctl_timeout_s = None
    caller = "libqvt"
    cells = {Fault.CLOSED_BEFORE_ANSWER: REPORTED, Fault.CLOSED_DURING_ANSWER: REPORTED, Fault.MISSING_METHOD: REPORTED,
             Fault.UNREADABLE_REQUEST: REPORTED, Fault.HANG: AVOIDED, Fault.CLOSED_PORT: UNREACHED}
    silo_options = ()
    caller_count = 4
    policy = ("--steps=50%:30s,100%:10s",)

    def start(self, program, *words, **variables):
        environment = {**os.environ, "QVT_ENDPOINTS": self.server.grpc, **variables}
        process = self.enterContext(subprocess.Popen([PROGRAMS / program, *words], env=environment, text=True,
                                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(process.kill)
        return process

    def deploy(self, build, fault):
        self.start("failures_silo", build, fault, *self.silo_options, QVT_SERVICE="shop", QVT_BUILD=build)
        harness.until(lambda: "ACTIVE" in self.server.curl("GET", f"/v1/silos/{build}").body, what=f"the silo {build}")

    def keep_calling(self, caller, case):
        while not self.is_over.wait(0.2):
            self.results.extend([caller.call("browse all") for _ in range(4)])
            self.results.append(caller.act(case))

    def release(self, case):
        harness.until(lambda: len(self.results) >= 300, what="calls before the release")
        self.deploy("new", case.name if isinstance(case, Fault) else "none")

        def has_ended():
            time.sleep(1)
            return rollout_state(self.server, "shop") in ("COMPLETED", "FROZEN", "ROLLED_BACK")

        harness.until(has_ended, RELEASE_TIMEOUT_S, "the end of the rollout")

    def play(self, case):
        self.server = self.serve(long_leases=False)
        self.ctl("policy", "set", "shop", *self.policy)
        self.deploy("old", "none")

        self.results, self.is_over = [], threading.Event()
        seed = harness.seed()
        callers = [Caller(self.start("failures_picker"), random.Random(f"{seed}/{number}"))
                   for number in range(self.caller_count)]
        with ThreadPoolExecutor(self.caller_count) as pool:
            loops = [pool.submit(self.keep_calling, caller, case) for caller in callers]
            try:
                self.release(case)
            finally:
                self.is_over.set()
        for loop in loops:
            loop.result()

        state = rollout_state(self.server, "shop")
        print(self.ctl("rollout", "status", "shop"))
        if case == Fault.HANG:
            time.sleep(HANG_S)
        time.sleep(2 * HEARTBEAT_S)
        return Outcome(calls=len(self.results), seen=self.results.count(False), told=told_failures(self.server), state=state)

    def test_a_hang_with_one_caller_and_the_default_steps(self):
        """The caller avoids the silo after each hang, so the failures come slowly."""
        self.caller_count, self.policy = 1, ()
        self.prove(Fault.HANG, Counted())

    def test_a_closed_connection_that_the_silo_does_not_count(self):
        self.silo_options = ["uncounted"]
        self.prove(Fault.CLOSED_BEFORE_ANSWER, Limit())
