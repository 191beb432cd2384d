#!/usr/bin/python3
"""Operators list and delete clusters; every tracker of a Redis, its stores and its watchers learn of it."""

import sqlite3

import tracker
from exit_codes import REFUSED, USAGE
from redis_harness import RedisServer, harness, until
from tracker import clusters, modes, register, set_policy


class Clusters(tracker.TestCase):
    def test_list_shows_silos_revision_and_age(self):
        server = self.serve()
        self.assertEqual({}, clusters(server))
        register(server, "a", "blue")
        register(server, "b", "blue")
        self.ctl_ok(server, "silo", "unregister", "b", "--cluster", "blue")
        set_policy(server, "Order", "MINOR", "green")
        header, blue, green = self.ctl_ok(server, "cluster", "list").decode().splitlines()
        self.assertEqual("CLUSTER SILOS DEAD POLICIES REVISION CHANGED-AGO".split(), header.split())
        self.assertRegex(blue, r"^blue +1 +1 +0 +3 +[0-9.]+m?s$")
        self.assertRegex(green, r"^green +0 +0 +1 +1 +[0-9.]+m?s$")
        (answer,) = self.ctl_json(server, "cluster", "list")
        self.assertEqual(("blue", "3"), (answer["clusters"][0]["cluster"], answer["clusters"][0]["position"]["revision"]))
        self.assertIn("changedAt", answer["clusters"][0])

    def test_pages(self):
        server = self.serve()
        for name in "abcde":
            set_policy(server, "Order", "MINOR", name)
        found, token = [], ""
        while token is not None:
            page = server.curl("GET", f"/v1/clusters?pageSize=2&pageToken={token}").json
            found.append("".join(entry["cluster"] for entry in page["clusters"]))
            token = page.get("nextPageToken")
        self.assertEqual(["ab", "cd", "e"], found)

    def test_callers_see_the_clusters_that_they_may_read(self):
        code, out, _ = harness.qvtctl("token", "new", "--name", "ann", "--role", "reader", "--cluster", "blue", text=False)
        self.assertEqual(0, code)
        said = dict(line.split(None, 1) for line in out.decode().splitlines())
        credentials = f"{self.folder}/credentials"
        with open(credentials, "w", encoding="utf-8") as file:
            file.write(said["line"] + "\n")
        store = self.sqlite()
        server = self.serve(store=store)
        for name in ("blue", "green"):
            set_policy(server, "Order", "MINOR", name)
        self.assertEqual(0, server.stop())
        server = self.serve(f"--auth-file={credentials}", store=store)
        as_ann = {"QVT_TOKEN": said["token"]}
        out = self.ctl_ok(server, "cluster", "list", environment=as_ann).decode()
        self.assertEqual(["CLUSTER", "blue"], [line.split()[0] for line in out.splitlines()])
        self.assertIn("ROLE_TOO_LOW", self.ctl_fails(REFUSED, server, "cluster", "delete", "blue", environment=as_ann))


class Deleting(tracker.TestCase):
    def test_a_cluster_with_living_silos_stays_unless_forced(self):
        server = self.serve()
        register(server, "a", "blue")
        self.assertIn("CLUSTER_IN_USE", self.ctl_fails(REFUSED, server, "cluster", "delete", "blue"))
        self.assertIn("blue", clusters(server))
        self.ctl_ok(server, "cluster", "delete", "blue", "--force", "--who", "ann", "--why", "moved")
        self.assertEqual({}, clusters(server))
        self.assertRegex(server.log(), r'level=info event="cluster deleted" cluster=blue .* who=ann .*why=moved')
        self.assertIn(b"nothing to do", self.ctl_ok(server, "cluster", "delete", "blue"))

    def test_another_cluster_is_not_deleted_by_mistake(self):
        server = self.serve()
        set_policy(server, "Order", "MINOR")
        self.ctl_fails(USAGE, server, "cluster", "delete", "blue", "--cluster", "default")
        answer = server.stub().DeleteCluster
        with self.assertRaises(Exception) as raised:
            answer(harness.messages().DeleteClusterRequest(), timeout=harness.PATIENCE_S)
        self.assertEqual("INVALID_ARGUMENT", harness.error_info(raised.exception)[0])
        self.assertEqual({"Order": "MINOR"}, modes(server))

    def expect_new_beginning(self, server, others=()):
        """A later registration creates the cluster anew, and it has nothing of the old one."""
        register(server, "b", "blue")
        for each in (server, *others):
            until(lambda each=each: "blue" in clusters(each))
            silos = each.curl("GET", "/v1/clusters/blue/silos?linearizable=true").json["silos"]
            self.assertEqual((["b"], {}), ([silo["siloId"] for silo in silos], modes(each, "blue")))

    def test_a_second_tracker_and_its_watchers_learn_of_it(self):
        redis = self.use(RedisServer())
        first, second = (self.serve(store=redis.url) for _ in range(2))
        set_policy(first, "Order", "MINOR", "blue")
        until(lambda: "blue" in clusters(second))
        with second.changes("/v1/clusters/blue/watch") as watch:
            self.ctl_ok(first, "cluster", "delete", "blue")
            until(lambda: clusters(second) == {})
            while "CHANGE_EVENT_CLUSTER_DELETED" not in (line := watch.read_line()):
                pass
            self.assertEqual([{"kind": "RECORD_KIND_POLICY", "key": "Order"}], tracker.json.loads(line)["change"]["deletes"])
        self.expect_new_beginning(second, [first])

    def test_redis_keeps_nothing_of_it(self):
        redis = self.use(RedisServer())
        first, second = (self.serve(store=redis.url) for _ in range(2))
        register(first, "a", "blue")
        set_policy(first, "Order", "MINOR", "blue")
        until(lambda: "blue" in clusters(second))
        self.ctl_ok(second, "cluster", "delete", "blue", "--force")
        # What trackers tell each other expires by itself.
        until(lambda: all(":soft:" in key for key in redis.cli("KEYS", "*").split()), what="the end of the last key")
        for server in (first, second):
            self.assertNotIn("history lost", server.log())
        self.expect_new_beginning(first, [second])
        position = second.curl("GET", "/v1/clusters/blue/status").json["position"]
        self.assertEqual("1", position["revision"])

    def test_sqlite_keeps_nothing_of_it(self):
        path = f"{self.folder}/qvt.db"
        server = self.serve(store=f"sqlite:{path}")
        register(server, "a", "blue")
        set_policy(server, "Order", "MINOR", "green")
        self.ctl_ok(server, "cluster", "delete", "blue", "--force")
        self.expect_new_beginning(server)
        self.ctl_ok(server, "cluster", "delete", "blue", "--force")
        server.restart(crash=True)
        self.assertEqual(["green"], list(clusters(server)))
        self.assertEqual(0, server.stop())
        with sqlite3.connect(path) as file:
            self.assertEqual([("green",)], file.execute("SELECT name FROM logs").fetchall())
            self.assertEqual([(1,)], file.execute("SELECT count(*) FROM appends").fetchall())


if __name__ == "__main__":
    harness.main()
