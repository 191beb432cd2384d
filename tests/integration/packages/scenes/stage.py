"""The stage of all scenes: visitors call a *front*, which calls the service `orders` through a package.

Each program in the folder `programs` can play both parts:

    POST /front    sends the call on. It answers 200 with the answer of `orders`, or 502 with the reason for the loss:
                   "not run", "unanswered" or "status 500"
    POST /orders   runs the call, and answers with the id of its silo

The body of a request is the name of its call. The programs read these variables:

    JOURNAL      the file in which all programs note each call that they have "sent", "ran" or "refused"
    NEED         for a front: the arguments of its Service, as JSON
    TIMEOUT_S    how long a front waits for an answer
    FAULT        "error", "drop" or "slow": what `orders` does after it has run a call
    SLOTS_FILE   for Flask: `orders` refuses the actors that this file does not list
"""

import contextlib
import http.client
import json
import os
import signal
import subprocess
import sys
import time
from collections import Counter, namedtuple
from pathlib import Path

from imports import haproxy, harness
from visitors import ACTORS, Visitors

PROGRAMS = Path(__file__).resolve().parent / "programs"
LEASE_S = 15  # the tracker's default; silos report their calls three times in each lease
VERDICT_S = 3 * harness.PATIENCE_S
BACKWARD = {"version": "1.0.0", "mode": "backward"}
BUILD_VERSIONS = {"old": "1.0.0", "new": "1.1.0"}

Entry = namedtuple("Entry", "event call silo pid")


class Stage(harness.TestCase):
    front_server = ()  # a command of servers.py
    orders_server = ()
    names_actors = True  # whether the header qvt-actor has a value
    timeout_s = 30
    ctl_flags = ("--timeout=1m",)
    ctl_timeout_s = None

    def setUp(self):
        super().setUp()
        self.journal = Path(self.folder, "journal")
        self.journal.touch()
        self.began = time.monotonic()
        self.processes, self.ports, self.all_visitors = {}, {}, []

        inherited = {name: value for name, value in os.environ.items() if not name.startswith("QVT_")}
        self.variables = inherited | {
            "PATH": f"{harness.QVTCTL.parent}:{os.environ['PATH']}",
            "PYTHONPATH": str(harness.ROOT / "client/python"),
            "PYTHONDONTWRITEBYTECODE": "1",
            "JOURNAL": str(self.journal),
            "TIMEOUT_S": str(self.timeout_s),
        }

    def say(self, text):
        print(f"{time.monotonic() - self.began:4.0f} s: {text}", flush=True)

    # ---- processes

    def start(self, name, command, **variables):
        with open(Path(self.folder, f"{name}.log"), "w") as log:
            self.processes[name] = subprocess.Popen(command, cwd=PROGRAMS, env=self.variables | variables,
                                                    stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.addCleanup(self.end, name)

    def kill(self, silo_id):
        """The program of a wrapper ends with it."""
        self.processes[silo_id].kill()
        self.processes[silo_id].wait()

    def end(self, name):
        self.processes[name].terminate()
        self.processes[name].wait(harness.STOP_TIMEOUT_S)

        if not self._outcome.result.wasSuccessful():
            print(f"--- end of the log of {name} ---\n{self.log(name)[-2000:]}", file=sys.stderr)
        self.assertNotRegex(self.log(name), "Sanitizer|runtime error:")

    def drain(self, name):
        """Stops a silo as a supervisor does."""
        self.processes[name].terminate()
        self.assertIn(self.processes[name].wait(VERDICT_S), (0, 128 + signal.SIGTERM))

    def log(self, name):
        return Path(self.folder, f"{name}.log").read_text(errors="replace")

    def pause(self, process):
        process.send_signal(signal.SIGSTOP)
        self.addCleanup(process.send_signal, signal.SIGCONT)

    # ---- the tracker

    def start_tracker(self, *flags):
        self.server = self.serve(*flags, long_leases=False)
        self.variables["QVT_ENDPOINTS"] = self.server.grpc

    def set_steps(self, steps, judges_latency=False):
        """On a busy machine, a good build can be slower than the old one."""
        flags = [] if judges_latency else ["--tolerate-latency=30s"]
        self.ctl("policy", "update", "orders", f"--steps={steps}", *flags)

    def read_text(self, path):
        """Many scenes ask at once, so no question starts a process."""
        with contextlib.closing(http.client.HTTPConnection(self.server.http, timeout=harness.PATIENCE_S)) as connection:
            connection.request("GET", path)
            return connection.getresponse().read().decode()

    def read(self, path):
        return json.loads(self.read_text(path))

    def wait_for_silos(self, *silo_ids):
        for silo_id in silo_ids:
            harness.until(lambda: "SILO_STATUS_ACTIVE" in self.read_text(f"/v1/silos/{silo_id}"), what=f"the silo {silo_id}")

    def expect_rollout(self, state, verdict=""):
        """Waits for the end of the rollout. `verdict` is a regular expression."""
        def read_ended_rollout():
            rollout = self.read("/v1/actor-types/orders/rollout").get("rollout", {})
            return rollout.get("state", "ROLLOUT_STATE_RUNNING") != "ROLLOUT_STATE_RUNNING" and rollout

        try:
            rollout = harness.until(read_ended_rollout, VERDICT_S, "the end of the rollout")
        finally:
            self.say(self.ctl("rollout", "status", "orders"))

        self.assertEqual(f"ROLLOUT_STATE_{state}", rollout["state"])
        if verdict:
            self.assertRegex(json.dumps(rollout), f"VERDICT_({verdict})")

    # ---- servers

    def start_server(self, name, server, **variables):
        self.ports[name] = harness.free_port()
        port = str(self.ports[name])
        self.start(name, [word.replace("PORT", port) for word in server], PORT=port, **variables)

    def start_silo(self, silo_id, server, *flags, address="127.0.0.1:PORT", **variables):
        wrapper = [str(harness.QVTCTL), "silo", "run", silo_id, f"--address={address}", *flags, "--"]
        self.start_server(silo_id, [*wrapper, *server], **variables)
        self.addCleanup(self.kill, silo_id)  # a drain would take seconds

    def start_orders(self, silo_id, *flags, **variables):
        """The id begins with the build, as in old-1."""
        build = silo_id.split("-")[0]
        self.start_silo(silo_id, self.orders_server, "--service=orders", f"--build={build}",
                        f"--type=orders={BUILD_VERSIONS[build]}", *flags, **variables)

    def start_unreachable_orders(self, silo_id):
        """The silo is healthy, but nobody listens at its address."""
        self.start_orders(silo_id, "--check=true", address=f"127.0.0.1:{harness.free_port()}")
        self.wait_for_silos(silo_id)

    def start_front(self, name="front", server=None, need=BACKWARD, is_wrapped=True, **variables):
        """Returns its visitors, who have not begun. Without the wrapper, the package starts `qvtctl route local`."""
        server, variables = server or self.front_server, {"NEED": json.dumps(need), **variables}
        if is_wrapped:
            self.start_silo(name, server, f"--service={name}", "--build=first", **variables)
        else:
            self.start_server(name, server, **variables)
        return self.visitors_of(self.ports[name], "/front")

    def start_shop(self, *silo_ids, **front):
        """Returns when the visitors get answers from these silos of `orders`."""
        for silo_id in silo_ids:
            self.start_orders(silo_id)
        self.start_front(**front)

        self.wait_for_silos(*silo_ids)
        self.start_calls()
        self.expect_answers_from(*silo_ids)

    # ---- calls

    def visitors_of(self, port, path):
        self.all_visitors.append(Visitors(port, path, self.names_actors))
        return self.all_visitors[-1]

    def wait_for_ports(self):
        for visitors in self.all_visitors:
            harness.until(lambda: haproxy.is_open(visitors.port), what=f"a server on the port {visitors.port}")

    def start_calls(self):
        self.wait_for_ports()
        for visitors in self.all_visitors:
            visitors.start()
        self.addCleanup(self.stop_calls)

    def stop_calls(self):
        for visitors in self.all_visitors:
            visitors.stop()

    def calls(self):
        return [call for visitors in self.all_visitors for call in visitors.calls]

    def entries(self, event):
        entries = (Entry(*line.split()) for line in self.journal.read_text().split("\n")[:-1])
        return [entry for entry in entries if entry.event == event]

    def expect_answers_from(self, *silo_ids):
        """Waits until each actor has had a new call through each front, and exactly these silos have answered them.

        Returns these calls."""
        def read_rounds():
            rounds = [visitors.last_round(after) for visitors, after in zip(self.all_visitors, numbers)]
            return all({call.silo for call in calls} == set(silo_ids) for calls in rounds) and sum(rounds, [])

        numbers = [visitors.next_number() for visitors in self.all_visitors]
        try:
            return harness.until(read_rounds, VERDICT_S, f"answers from {silo_ids}")
        finally:
            self.say(f"the last calls got {Counter(call.silo or call.error for call in self.calls()[-ACTORS:])}")

    def count_losses(self):
        """Ends the calls, and checks that none has run twice. Counts the lost ones by (reason, silo that ran them or None)."""
        self.stop_calls()
        runs = self.entries("ran")
        self.assertEqual([], [call for call, count in Counter(run.call for run in runs).items() if count > 1], "ran twice")

        ran_at = {run.call: run.silo for run in runs}
        self.assertEqual([], [call for call in self.calls() if call.silo and call.silo != ran_at.get(call.name)])

        lost = [call for call in self.calls() if call.error]
        self.say(f"{len(lost)} of {len(self.calls())} calls were lost: {Counter(call.error for call in lost).most_common(5)}")
        return Counter((call.error.partition(":")[0], ran_at.get(call.name)) for call in lost)

    def expect_no_loss(self):
        self.assertEqual({}, self.count_losses())
