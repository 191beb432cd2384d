#!/usr/bin/python3
"""The qvtctl, library, wrapper and proxy of the last release with today's tracker, and the other way round."""

import contextlib
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

from releases import BEFORE, BOTH_WAYS, HERE, TODAY, VERSIONS, Case, builds, harness, qvtctl, register, register_build, until

from haproxy import Caller, Haproxy, Router, Service


class Commands(Case):
    def test_tools_of_either_version_serve_the_other(self):
        for tracker_build, tool in BOTH_WAYS:
            with self.subTest(tool=tool):
                server = self.run_tracker(tracker_build, "memory")
                register(tool, server, "silo-1", "2.1.0")
                self.assertEqual("2.1.0", qvtctl(tool, server, "find", "Order", "--version", "2.1.0")["silos"][0]["version"])
                qvtctl(tool, server, "policy", "set", "--mode", "backward")
                qvtctl(tool, server, "silo", "cordon", "silo-1")
                self.assertEqual("SCHEDULING_CORDONED", qvtctl(tool, server, "silo", "get", "silo-1")["silo"]["scheduling"])
                qvtctl(tool, server, "silo", "uncordon", "silo-1")
                qvtctl(tool, server, "heartbeat", "silo-1")
                self.assertEqual(1, len(qvtctl(tool, server, "silo", "list")["silos"]))
                self.assertEqual(1, len(qvtctl(tool, server, "capabilities")["capabilities"]))
                self.assertEqual(1, qvtctl(tool, server, "status")["policies"])
                qvtctl(tool, server, "silo", "unregister", "silo-1")
                qvtctl(tool, server, "policy", "delete")

    def test_either_qvtctl_updates_a_policy_and_sets_the_time_of_steps(self):
        for tool, tracker in BOTH_WAYS:
            with self.subTest(tool=tool):
                server = self.run_tracker(tracker, "memory")
                qvtctl(tool, server, "policy", "update", "Order", "--steps=5%,100%")
                policy = qvtctl(tool, server, "policy", "update", "Order", "--min-ready=3")["policy"]
                self.assertEqual((2, 3), (len(policy["rollout"]["steps"]), policy["minReady"]))

                rollout = qvtctl(tool, server, "rollout", "start", "Order", "2.0.0", "--from=1.0.0", "--step-time=7s")["rollout"]
                self.assertEqual([(500, "7s"), (10000, "7s")], [(step["basisPoints"], step["time"]) for step in rollout["steps"]])


class Libraries(Case):
    def compile(self, source, build, sources):
        """Links a program with the library of this build."""
        program = f"{self.folder}/{source.stem}"
        headers = [f"-I{sources}/{part}/include" for part in ("common/base", "client")]
        libraries = [f"-L{build}/lib", "-lqvt", f"-Wl,-rpath,{build}/lib"]
        subprocess.run(["cc", "-o", program, source, *headers, *libraries], check=True)
        return program

    def run_old_finder(self, server):
        finder = self.compile(HERE / "finder.c", BEFORE, BEFORE.parents[1])
        process = subprocess.Popen([finder, server.grpc, "Order"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.addCleanup(process.stdin.close)
        return self.enterContext(harness.LineStream(process))

    def run_silo(self, program, library, tracker):
        """The example silo registers, is found, and leaves in order."""
        server = self.run_tracker(tracker, "memory")
        environment = {**os.environ, "QVT_ENDPOINTS": server.grpc, "LD_LIBRARY_PATH": str(library / "lib")}
        command = [program / "bin/example_silo", "orders-1", "11111"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=environment) as silo:
            lines = iter(silo.stdout.readline, "")
            said = next((line for line in lines if line.startswith("found")), "ended without being found")
            self.assertEqual("found orders-1 2.1.0 at 127.0.0.1:11111\n", said)
            silo.send_signal(signal.SIGTERM)
            self.assertIn("unregistered", "".join(lines))
            self.assertEqual(0, silo.wait(60))

    def test_old_silo_joins_a_tracker_of_today(self):
        self.run_silo(BEFORE, BEFORE, TODAY)

    def test_silo_of_today_joins_an_old_tracker(self):
        self.run_silo(TODAY, TODAY, BEFORE)

    def test_program_built_before_runs_with_the_library_of_today(self):
        self.run_silo(BEFORE, TODAY, TODAY)

    def test_an_old_library_finds_no_silo_of_a_rejected_build(self):
        server = self.run_tracker(TODAY, "memory")
        register_build(server, "good")
        finds = self.run_old_finder(server)
        self.assertEqual("found good", finds.read_line())
        register_build(server, "bad")
        self.assertEqual(200, server.curl("POST", "/v1/actor-types/orders/rollout", {"action": "ROLL_BACK"}).status)
        register_build(server, "more", "good")
        until(lambda: set(finds.read_line().split()) == {"found", "good", "more"})

    def test_both_trackers_give_todays_library_the_same_picks(self):
        picker = self.compile(harness.ROOT / "tests/integration/libqvt/picker.c", TODAY, harness.ROOT)
        before, today = trackers = [self.run_tracker(build, "memory") for build in VERSIONS]
        for tracker in trackers:
            for silo_id in "abc":
                register(TODAY, tracker, silo_id, "1.0.0")

        def picks(tracker, way):
            ids = " ".join(f"order-{number}" for number in range(20))
            return subprocess.check_output([picker, tracker.grpc, "Order", "1.0.0", way], input=ids, text=True)

        for way in ("cached", "uncached", "linearizable"):
            self.assertEqual(picks(today, "uncached"), picks(before, way))

    def test_libraries_export_all_that_they_exported(self):
        def exported(build, name):
            command = ["nm", "-D", "--defined-only", build / "lib" / name]
            lines = subprocess.run(command, capture_output=True, text=True, check=True).stdout.splitlines()
            return {line.split()[-1] for line in lines}

        self.assertEqual(set(), exported(BEFORE, "libqvt.so") - exported(TODAY, "libqvt.so"))


class Wrappers(Case):
    def wrap(self, tool, server, build):
        self.run_wrapper(tool, server.grpc, build, f"--address={build}:1", "--ttl=6s", "--check=true")

    def test_a_silo_brings_its_claim_to_an_empty_tracker_of_the_other_version(self):
        for writer, reader in BOTH_WAYS:
            with self.subTest(writer=writer):
                server = self.run_tracker(writer, "memory")
                register_build(server, "good")
                until(lambda: builds(server) == ["good proven"])
                self.wrap(writer, server, "bad")
                # The first heartbeat opens the stream that brings claims.
                until(lambda: re.search(r"(?m)^qvt_heartbeats_total [1-9]", server.curl("GET", "/metrics").body))
                qvtctl(writer, server, "rollout", "rollback", "orders")
                self.assertEqual(["good proven", "bad rejected"], builds(server))

                server.program = reader / "bin/qvtd"
                server.restart(crash=True, same_ports=True)
                until(lambda: "bad rejected" in builds(server))

    def test_either_qvtctl_releases_with_the_tracker_of_the_other(self):
        for number, (tool, tracker) in enumerate(BOTH_WAYS):
            with self.subTest(tool=tool):
                server = self.run_tracker(tracker, "memory", "--cache-ttl=100ms")
                qvtctl(tool, server, "policy", "set", "orders", "--steps=100%:approval")
                self.wrap(tool, server, "first")
                until(lambda: builds(server) == ["first proven"])

                calls = Path(self.folder, f"calls-{number}")
                flags = [f"--{act}=echo {act} $QVT_BUILD >>{calls}" for act in ("start", "stop")]
                command = [tool / "bin/qvtctl", "release", "orders", "next", *flags, f"--endpoint={server.grpc}"]
                release = self.enterContext(subprocess.Popen(command))
                self.addCleanup(release.kill)
                until(calls.exists)
                self.wrap(tool, server, "next")
                until(lambda: "next untried" in builds(server))
                qvtctl(tool, server, "rollout", "advance", "orders")

                self.assertEqual(0, release.wait(harness.PATIENCE_S))
                self.assertEqual("start next\nstop first\n", calls.read_text())
                self.assertEqual("next proven", builds(server)[0])


class Proxies(Case):
    def wrap(self, tool, server, build):
        service = self.enterContext(contextlib.closing(Service(build)))
        return self.run_wrapper(tool, server.grpc, build, f"--address=127.0.0.1:{service.port}", "--ttl=10m")

    def roll_back_behind_a_proxy(self, tool, tracker):
        server = self.run_tracker(tracker, "memory")
        qvtctl(tool, server, "policy", "set", "orders", "--steps=50%:1h,100%:1h")
        haproxy = Haproxy(self.folder, BEFORE / "bin/qvtctl")  # both tools must steer the old configuration
        self.addCleanup(haproxy.kill)
        port = haproxy.configure("orders")
        haproxy.start()
        haproxy.qvtctl = str(tool / "bin/qvtctl")
        router = Router(haproxy, server.grpc, "orders")
        self.addCleanup(lambda: self.assertEqual(0, router.stop()))

        def answers(path="/"):
            with Caller(port) as caller:
                return [caller.get(path, qvt_actor=f"order-{number}") for number in range(40)]

        def has_failed_votes():
            rows = qvtctl(tool, server, "rollout", "status", "orders")["progress"]["endpoints"]
            return any(row["endpoint"] == "GET /fail" and row["target"].get("failed") for row in rows)

        self.wrap(tool, server, "first")
        until(lambda: set(answers()) == {"first"})
        wrapper = self.wrap(tool, server, "bad")
        router.until_says("silos 2,")
        self.assertEqual({"first", "bad"}, set(answers()))
        self.assertEqual({500}, set(answers("/fail")))
        until(has_failed_votes)
        qvtctl(tool, server, "rollout", "rollback", "orders")
        until(lambda: set(answers()) == {"first"})
        wrapper.terminate()
        wrapper.wait(harness.PATIENCE_S)
        self.assertEqual("DRAIN_PHASE_EMPTY", server.curl("GET", "/v1/silos/bad/drain").json["drain"]["phase"])

    def test_the_old_wrapper_and_proxy_work_with_the_tracker_of_today(self):
        self.roll_back_behind_a_proxy(tool=BEFORE, tracker=TODAY)

    def test_the_wrapper_and_proxy_of_today_work_with_the_old_tracker(self):
        self.roll_back_behind_a_proxy(tool=TODAY, tracker=BEFORE)


class CopiedCallers(Case):
    """Users have copies of examples/python/caller.py, which 0.10.0 was the last release to have."""

    def test_a_copy_follows_the_routes_and_reports_silences(self):
        def read_answers_until(text):
            until(lambda: text in calls.read_line(), what=f"a call with `{text}`")

        def register_port(silo_id, port):
            qvtctl(TODAY, server, "silo", "register", silo_id, f"--address=127.0.0.1:{port}", "--type=Order=1.0.0")

        server = self.run_tracker(TODAY, "memory")
        first, second = (self.enterContext(contextlib.closing(Service(name))) for name in ("first", "second"))
        register_port("first", first.port)

        command = [sys.executable, "-B", BEFORE.parents[1] / "examples/python/caller.py", server.url(""), "Order", "1.0.0"]
        calls = self.enterContext(harness.LineStream(subprocess.Popen(command, stdout=subprocess.PIPE)))
        read_answers_until("answered 200: first")

        register_port("second", second.port)
        read_answers_until("answered 200: second")

        register_port("gone", harness.free_port())
        until(lambda: "silences" in server.curl("GET", "/v1/silos/gone").body, what="a report")


if __name__ == "__main__":
    harness.main()
