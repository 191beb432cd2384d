"""What must work between today's programs and those of every promised release. These classes are mixed into a releases.Case."""

import os
import signal
import subprocess
import tempfile

from releases import TODAY, RedisServer, found, harness, policies, qvtctl, register, register_build, scheduling, until


class Trackers:
    def test_trackers_of_both_versions_share_one_redis(self):
        with RedisServer() as redis:
            trackers = [self.run_tracker(build, redis.url) for build in self.versions]
            for number, (tracker, build) in enumerate(zip(trackers, self.versions)):
                register(build, tracker, f"silo-{number}", f"{number + 1}.0.0")
                qvtctl(build, tracker, "policy", "set", f"Type{number}", "--mode", "backward")
            for tracker in trackers:
                until(lambda tracker=tracker: found(tracker) == {"silo-0", "silo-1"})
                until(lambda tracker=tracker: set(policies(tracker)) == {"Type0", "Type1"})
            qvtctl(TODAY, trackers[1], "silo", "cordon", "silo-0")
            until(lambda: found(trackers[0]) == {"silo-1"})
            # The tracker of before writes the record anew; what operators set stays.
            register(self.before, trackers[0], "silo-0", "1.0.1")
            until(lambda: scheduling(trackers[1], "silo-0") == "SCHEDULING_CORDONED")
            for tracker in trackers:
                self.assertEqual(0, tracker.stop())
            tracker = self.run_tracker(self.before, redis.url)
            self.assertEqual({"silo-1"}, found(tracker))

    def test_a_displaced_silo_is_hidden_and_comes_back_through_the_tracker_of_before(self):
        with RedisServer() as redis:
            before, today = trackers = [self.run_tracker(build, redis.url) for build in self.versions]
            register(self.before, before, "old", "1.0.0", "10.0.0.5")
            until(lambda: found(today) == {"old"})
            register(TODAY, today, "new", "2.0.0", "10.0.0.5")
            for tracker in trackers:
                until(lambda tracker=tracker: found(tracker) == {"new"})
            for _ in range(3):
                qvtctl(self.before, before, "heartbeat", "old")
            for tracker in trackers:
                until(lambda tracker=tracker: found(tracker) == {"old", "new"})

    def test_the_tracker_of_before_serves_an_update_of_a_policy(self):
        server = self.run_tracker(self.before, "memory")
        qvtctl(TODAY, server, "policy", "update", "Order", "--mode", "backward")
        policy = qvtctl(TODAY, server, "policy", "update", "Order", "--min-ready", "3")["policy"]
        self.assertEqual(("COMPATIBILITY_MODE_BACKWARD", 3), (policy["mode"], policy["minReady"]))

    def test_tools_of_either_version_serve_the_other(self):
        for tracker_build, tool in ((self.before, TODAY), (TODAY, self.before)):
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


class Data:
    def fill(self, server):
        for number in range(20):
            register(self.before, server, f"silo-{number}", f"1.{number}.0")
        qvtctl(self.before, server, "silo", "cordon", "silo-1")
        qvtctl(self.before, server, "silo", "stage", "silo-2")
        qvtctl(self.before, server, "silo", "unregister", "silo-3")
        qvtctl(self.before, server, "policy", "set", "--mode", "minor")
        qvtctl(self.before, server, "policy", "set", "Order", "--mode", "backward")

    def expect_whole(self, store):
        server = self.run_tracker(self.before, store)
        self.fill(server)
        pages = ("/v1/silos", "/v1/policies", "/v1/capabilities", "/v1/actor-types/Order/compatible-silos")
        stable = "siloId incarnation status scheduling address actorTypeVersions labels etag mode version".split()

        def shown(server):
            entries = []
            for page in pages:
                answer = server.curl("GET", page).json
                for name in ("silos", "policies", "capabilities"):
                    entries += [{key: entry.get(key) or None for key in stable} for entry in answer.get(name, [])]
            return entries

        kept = shown(server)
        self.assertEqual(0, server.stop())
        for attempt in range(2):
            with self.subTest(attempt=attempt):
                server = self.run_tracker(TODAY, store)
                self.assertEqual(kept, shown(server))
                self.assertEqual(0, server.stop())

    def test_sqlite_file_of_before_opens_whole(self):
        with tempfile.TemporaryDirectory() as folder:
            self.expect_whole(f"sqlite:{folder}/qvt.db")

    def test_a_tracker_of_before_opens_a_file_with_records_that_it_does_not_know(self):
        with tempfile.TemporaryDirectory() as folder:
            store = f"sqlite:{folder}/qvt.db"
            for build in (TODAY, self.before, TODAY):
                server = self.run_tracker(build, store)
                if build == self.before:
                    self.assertEqual(({"silo-1"}, {"Order"}), (found(server), set(policies(server))))
                    register(self.before, server, "silo-2", "1.0.0")
                else:
                    register(TODAY, server, "silo-1", "1.0.0")
                    qvtctl(TODAY, server, "policy", "set", "Order", "--mode", "backward")
                    server.curl("PUT", "/v1/actor-types/Cart/state-floor", {"stateFloor": 2})
                    entries = server.curl("GET", "/v1/audit").json["entries"]
                    self.assertEqual(["Order", "Cart"], [entry["key"] for entry in entries])
                self.assertEqual(0, server.stop())

    def test_redis_of_before_opens_whole(self):
        with RedisServer(aof=True) as redis:
            self.expect_whole(redis.url)


class Libraries:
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

    def test_silo_of_before_joins_a_tracker_of_today(self):
        self.run_silo(self.before, self.before, TODAY)

    def test_silo_of_today_joins_a_tracker_of_before(self):
        self.run_silo(TODAY, TODAY, self.before)

    def test_program_built_before_runs_with_the_library_of_today(self):
        self.run_silo(self.before, TODAY, TODAY)

    def test_an_old_library_finds_no_silo_of_a_rejected_build(self):
        server = self.run_tracker(TODAY, "memory")
        register_build(server, "good")
        finds = self.run_finder(server)
        self.assertEqual("found good", finds.read_line())
        register_build(server, "bad")
        self.assertEqual(200, server.curl("POST", "/v1/actor-types/orders/rollout", {"action": "ROLL_BACK"}).status)
        # A library that knows no services must ask the tracker. From its snapshot, it would name all three silos.
        register_build(server, "more", "good")
        until(lambda: set(finds.read_line().split()) == {"found", "good", "more"})

    def test_a_tracker_of_before_gives_the_library_todays_picks_and_qvtctl_only_its_own(self):
        picker = f"{self.folder}/picker"
        headers = [f"-I{harness.ROOT}/{part}/include" for part in ("common/base", "client")]
        libraries = [f"-L{TODAY}/lib", "-lqvt", f"-Wl,-rpath,{TODAY}/lib"]
        subprocess.run(["cc", "-o", picker, harness.ROOT / "tests/integration/libqvt/picker.c", *headers, *libraries], check=True)
        before, today = trackers = [self.run_tracker(build, "memory") for build in self.versions]
        for tracker in trackers:
            for silo_id in "abc":
                register(TODAY, tracker, silo_id, "1.0.0")

        def picks(tracker, way):
            ids = " ".join(f"order-{number}" for number in range(20))
            return subprocess.check_output([picker, tracker.grpc, "Order", "1.0.0", way], input=ids, text=True)

        for way in ("cached", "uncached", "linearizable"):
            self.assertEqual(picks(today, "uncached"), picks(before, way))
        if self.has_picks:
            self.assertEqual(3, len(qvtctl(TODAY, before, "find", "Order", "--pick")["silos"]))
        else:
            with self.assertRaisesRegex(AssertionError, "too old for --pick"):
                qvtctl(TODAY, before, "find", "Order", "--pick")

    def test_libraries_export_all_that_they_exported(self):
        def exported(build, name):
            command = ["nm", "-D", "--defined-only", build / "lib" / name]
            lines = subprocess.run(command, capture_output=True, text=True, check=True).stdout.splitlines()
            return {line.split()[-1] for line in lines}

        self.assertEqual(set(), exported(self.before, "libqvt.so") - exported(TODAY, "libqvt.so"))
