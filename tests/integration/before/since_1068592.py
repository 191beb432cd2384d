"""Cases for the releases whose trackers save their callers: 1068592 and later."""

from releases import TODAY, RedisServer, qvtctl, until


class SavedCallers:
    def run_tracker_with_caller(self, build, store, caller):
        """The caller needs the build 1.0 of orders, while 1.1 is rolled out."""
        server = self.run_tracker(build, store)
        for service, version in (("front", "1.0"), ("orders", "1.0"), ("orders", "1.1")):
            name = f"{service}-{version}"
            qvtctl(build, server, "silo", "register", name, f"--address={name}:1", f"--service={service}",
                   f"--build={version}", f"--type={service.title()}={version}")
        qvtctl(build, server, "find", "Orders", "--version=1.0", f"--caller={caller}")
        return server

    def expect_caller(self, server, caller):
        until(lambda: f'"{caller}"' in server.curl("GET", "/v1/services").body, what=f"the saved caller {caller}")

    def test_either_release_reads_the_callers_that_the_other_saved_in_sqlite(self):
        for number, (writer, reader) in enumerate(self.both_ways):
            with self.subTest(writer=writer):
                store = f"sqlite:{self.folder}/{number}.db"
                self.assertEqual(0, self.run_tracker_with_caller(writer, store, "billing").stop())

                self.expect_caller(self.run_tracker(reader, store), "billing")

    def test_either_release_reads_the_callers_that_the_other_saved_in_redis(self):
        for writer, reader in self.both_ways:
            with self.subTest(writer=writer):
                redis = self.enterContext(RedisServer())
                server = self.run_tracker_with_caller(writer, redis.url, "front-1.0")
                until(lambda: redis.cli("EXISTS", "{qvt:default}:soft:saved") == "1", what="the save of the callers")
                server.kill()

                # The reader must not learn of the caller from the counts that trackers exchange.
                redis.cli("DEL", "{qvt:default}:soft:demand")
                self.expect_caller(self.run_tracker(reader, redis.url), "front 1.0")


class LostStore:
    def release(self, build, server, name):
        qvtctl(build, server, "silo", "register", name, f"--address={name}:1", "--service=orders", f"--build={name}")
        until(lambda: self.builds(server)[:1] == [name], what=f"the current build {name}")
        qvtctl(build, server, "silo", "unregister", name)

    def builds(self, server):
        services = server.curl("GET", "/v1/services?linearizable=true").json["services"]
        return [build["buildId"] for service in services for build in service["builds"]]

    def test_an_old_tracker_reads_the_entry_of_a_loss_and_a_long_list_of_builds(self):
        redis = self.enterContext(RedisServer())
        new = self.run_tracker(TODAY, redis.url)
        silo = {"siloId": "survivor", "address": "survivor", "port": 1}
        new.curl("POST", "/v1/silos", {"silo": silo, "held": {"incarnation": 7, "storeId": "0" * 32}})
        qvtctl(TODAY, new, "policy", "set", "--steps=100%:0s")
        for name in "abcdef":
            self.release(TODAY, new, name)

        old = self.run_tracker(self.before, redis.url)
        self.assertEqual(list("fedcba"), self.builds(old))
        self.assertIn("the store began empty", old.curl("GET", "/v1/audit").body)
        qvtctl(self.before, new, "status")
        qvtctl(self.before, new, "audit")

    def test_an_old_snapshot_adds_to_a_rebuilt_service(self):
        old, file = self.run_tracker(self.before, "memory"), f"{self.folder}/backup"
        qvtctl(self.before, old, "policy", "set", "--steps=100%:0s")
        for name in "ab":
            self.release(self.before, old, name)
        qvtctl(self.before, old, "snapshot", "save", file)

        new = self.run_tracker(TODAY, "memory")
        self.release(TODAY, new, "c")
        qvtctl(TODAY, new, "snapshot", "restore", file)
        self.assertEqual(list("cba"), self.builds(new))
