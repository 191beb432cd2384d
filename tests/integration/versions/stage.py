"""What all stories have: trackers of their own, and the means to start silos, callers and releases.

The service `front` hosts the actor type Front, and its silos call Order. Every other service hosts Order.
A build has the name of its version. A silo that calls asks for its own version, and its id is SERVICE-VERSION-NUMBER.
"""

import collections
import http.server
import re
import subprocess
import sys
import threading
from pathlib import Path

from imports import harness, redis_harness, until
from programs import RELEASE_PATIENCE_S, Caller, Release, Silo
from tokens import Tokens

REFUSED, NOT_FOUND = 1, 3
FROZEN, ROLLED_BACK = 20, 21
BLOCKED = 11

# So many calls reach all silos of a story.
ENOUGH_CALLS = 30


class Deployer(http.server.ThreadingHTTPServer):
    """Does what `qvtctl release` asks for with --start and --stop. So the story itself is the parent of each silo."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            act, service, build = self.path.split("/")[1:]
            self.server.acts[act](service, build)
            self.send_response(204)
            self.end_headers()

        def log_message(self, *_):
            pass

    def __init__(self, **acts):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.acts = acts

    def start(self):
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()

    def flags(self):
        url = f"http://127.0.0.1:{self.server_port}"
        return [f"--{act}=curl -fsS {url}/{act}/$QVT_SERVICE/$QVT_BUILD" for act in self.acts]


class Story(redis_harness.TestCase):
    on_redis = False  # two trackers share a Redis. Silos and callers use one of them, and qvtctl uses the other
    roles = {}  # see Tokens. Without roles, the trackers ask for no token

    def setUp(self):
        super().setUp()
        self.silos, self.callers, self.releases = {}, [], []
        self.silos_lock = threading.Lock()
        self.tokens = Tokens(self.folder, self.roles)

        flags = self.tokens.tracker_flags
        if self.on_redis:
            self.redis = self.use(redis_harness.RedisServer())
            self.tracker, self.operators_tracker = (self.replica(self.redis.url, *flags, long_leases=False) for _ in range(2))
        else:
            self.tracker = self.operators_tracker = self.serve(*flags, store=self.sqlite(), long_leases=False)

        self.addCleanup(self.end_processes)
        self.deployer = self.use(Deployer(start=self.start_build, stop=self.stop_build))
        self.qvtctl("cluster", "create", "default")

    def end_processes(self):
        members = [*self.callers, *self.silos.values()]
        crashed = [(member.name, member.process.returncode) for member in members if member.has_crashed()]
        for process in self.releases + members:
            process.kill()
        if crashed or not self._outcome.result.wasSuccessful():
            self.print_logs(members)
        self.assertEqual([], crashed)

    def print_logs(self, members):
        for release in self.releases:
            print(f"--- {release.name}\n{release.output}", file=sys.stderr)
        for member in members:
            answers = dict(collections.Counter(member.answers()))
            print(f"--- {member.name}: {answers}\n{member.stderr.read_text()}", file=sys.stderr)
        for tracker in {self.tracker, self.operators_tracker}:
            print(f"--- log of qvtd\n{tracker.log()}", file=sys.stderr)

    def begin(self, mode, steps="25%:5s,100%:5s", policy=(), **orders):
        """Sets the policies. `orders` has further options for the silos that host Order, or for all if they are `uncounted`."""
        self.options = orders
        self.set_mode(mode)
        for service in ("orders", "orders2", "cart", "front"):
            self.qvtctl("policy", "set", service, "--steps", steps, "--tolerate-latency=10s", *policy)

    # --- the operator

    def run_qvtctl(self, *words):
        tracker = self.operators_tracker
        return harness.qvtctl(*words, "--timeout=25s", server=tracker, timeout_s=RELEASE_PATIENCE_S, stderr=subprocess.STDOUT,
                              env=tracker.environment | self.tokens.variables("admin"))

    def qvtctl(self, *words, code=0):
        done = self.run_qvtctl(*words)
        self.assertEqual(code, done.returncode, f"qvtctl {' '.join(words)}:\n{done.stdout}")
        return done.stdout

    def get(self, path):
        return self.tracker.curl("GET", f"/v1/{path}", headers=self.tokens.headers("admin")).json

    def set_mode(self, mode):
        self.qvtctl("policy", "set", "--mode", mode, "--yes")

    def begin_release(self, service, build, *flags):
        command = [harness.QVTCTL, "release", service, build, *self.deployer.flags(), "--timeout=25s", *flags]
        name = f"release-{len(self.releases) + 1}-{service}-{build}"
        self.releases.append(Release(self.folder, name, command, self.operators_tracker, **self.tokens.variables("deployer")))
        return self.releases[-1]

    def release(self, service, build, *flags, code=0):
        """Returns the output."""
        return self.begin_release(service, build, *flags).end(code)

    def release_first(self, *services):
        for service in services:
            self.release(service, "1.0.0")
            self.until_serving(f"{service}-1.0.0")

    def rollout_state(self, service):
        return self.get(f"actor-types/{service}/rollout").get("rollout", {}).get("state", "").removeprefix("ROLLOUT_STATE_")

    # --- silos

    def fault_file(self, service, version):
        return Path(self.folder, f"{service}-{version}.fault")

    def silo_options(self, service, version):
        """What the silos of a build host and call."""
        options = {"version": version, "wants": version}
        if service == "front":
            return options | {"hosts": "Front", "calls": "Order", "uncounted": self.options.get("uncounted")}
        return options | {"hosts": "Order", **self.options}

    def silo_variables(self, service, number):
        """How a silo reaches the tracker."""
        return self.tokens.variables(service)

    def start_silo(self, service, version, number, in_service=True):
        silo_id = f"{service}-{version}-{number}"
        if silo_id in self.silos:
            if self.silos[silo_id].runs():
                return self.silos[silo_id]
            self.assertFalse(self.silos[silo_id].has_crashed(), silo_id)
            self.silos[silo_id].kill()

        options = {"id": silo_id, "fault_file": self.fault_file(service, version), **self.silo_options(service, version)}
        variables = self.silo_variables(service, number)
        if in_service:
            variables |= {"QVT_SERVICE": service, "QVT_BUILD": version}

        silo = Silo(self.folder, silo_id, "silo", options, self.tracker, **variables)
        with self.silos_lock:
            self.silos = {**self.silos, silo_id: silo}  # another thread may be reading the old dict
        return silo

    def start_orders(self, version, *numbers, in_service=False):
        """Starts silos without a release, and waits until they serve."""
        silos = [self.start_silo("orders", version, number, in_service) for number in numbers]
        self.until_serving(*(silo.name for silo in silos), count=len(silos))
        return silos

    def silos_of(self, *prefixes):
        return [silo for silo_id, silo in self.silos.items() if silo_id.startswith(prefixes)]

    def start_build(self, service, build):
        """A stopped silo leaves the tracker a moment before its process ends. It must not count as running."""
        for silo in self.silos_of(f"{service}-{build}-"):
            if silo.is_stopped:
                silo.wait()

        for number in (1, 2):
            self.start_silo(service, build, number)

    def stop_build(self, service, build):
        for silo in self.silos_of(f"{service}-{build}-"):
            silo.terminate()

    def until_stopped_silos_end(self):
        for silo in self.silos.values():
            if silo.is_stopped:
                silo.wait()

    def until_serving(self, *prefixes, count=2):
        """Waits for so many active silos whose ids begin so. With homes, it also waits until all slots have settled."""
        def are_active():
            active = self.get("silos?statuses=SILO_STATUS_ACTIVE").get("silos", [])
            return sum(silo["siloId"].startswith(prefixes) for silo in active) >= count

        def have_settled():
            homes = self.get("actor-types/Order/homes")
            return homes.get("silos") and not homes.get("unheldSlots") and not homes.get("moves")

        until(are_active, what=f"{count} active silos of {prefixes}")
        if self.options.get("homes"):
            until(have_settled, 2 * harness.PATIENCE_S, "a holder for each slot")

    # --- callers

    def start_caller(self, name, actor_type, version=None, every_ms=100, **options):
        """Returns after the first call, when the caller's own tracker knows of it. Without every_ms, it calls only on demand."""
        options |= {"name": name, "calls": actor_type, "wants": version, "every_ms": every_ms}
        caller = Caller(self.folder, name, "caller", options, self.tracker, **self.tokens.variables("reader"))
        self.callers.append(caller)
        caller.next_answers(1)
        self.until_asked(actor_type, version, name)
        return caller

    def recent_callers(self, actor_type, version):
        """The names of those who have asked for the version in the last 10 minutes."""
        rows = self.get(f"versions?actorType={actor_type}").get("versions", [])
        return {caller.get("name", "") for row in rows if row.get("version", "") == (version or "")
                for caller in row.get("callers", []) if int(caller.get("finds", 0))}

    def until_asked(self, actor_type, version, prefix):
        """Waits until the tracker knows of a caller whose name begins so."""
        until(lambda: any(name.startswith(prefix) for name in self.recent_callers(actor_type, version)),
              what=f"a find of {prefix}")

    # --- what must hold

    def assert_running(self, build):
        """No silo of the build was stopped, and none drains."""
        silos = self.silos_of(build)
        self.assertTrue(silos)
        for silo in silos:
            self.assertTrue(silo.runs() and not silo.is_stopped, f"{silo.name} was stopped")
            self.assertNotIn("DRAINING", self.get(f"silos/{silo.name}")["silo"].get("scheduling", ""), silo.name)

    def assert_kept(self, output, build, caller):
        """The release has left the build running, and has named the caller that needs it."""
        self.assert_running(build)
        self.assertRegex(output, rf"build {re.escape(build.partition('-')[2])} keeps running.*{re.escape(caller)}")

    def assert_stopped(self, *builds):
        for build in builds:
            self.assertTrue(self.silos_of(build))
            for silo in self.silos_of(build):
                self.assertTrue(silo.is_stopped, f"{silo.name} still runs")
                self.assertEqual(0, silo.wait())

    def assert_no_call_lost(self):
        """A loss may show only after the stopped silos have ended. So the callers make some more calls first."""
        self.until_stopped_silos_end()
        for caller in self.callers:
            if caller.runs():
                caller.next_answers(ENOUGH_CALLS)
        self.assertEqual({}, {member.name: collections.Counter(member.lost())
                              for member in [*self.callers, *self.silos.values()] if member.lost()})

    def assert_served_by(self, caller, *builds):
        """These builds serve all the next calls without a fault. The first build is the one that the caller calls itself."""
        pattern = "^ok " + " ".join(rf"{re.escape(build)}-\d" for build in builds) + "$"
        for answer in caller.next_answers(ENOUGH_CALLS):
            self.assertRegex(answer, pattern)
