#!/usr/bin/python3
"""The votes for endpoints, from requests through HAProxy to the tracker's table and findings."""

import itertools
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from imports import harness
from endpoints_case import USERS, EndpointsCase, bodiless
from haproxy import Browser, Caller, Haproxy, WebSocket
from harness import until

OK = b"HTTP/1.1 200 OK\r\n"
CHUNKED, LAST_CHUNK = b"transfer-encoding: chunked\r\n\r\n", b"0\r\n\r\n"
EVENTS = OK + b"content-type: text/event-stream\r\n" + CHUNKED
LARGE = b"x" * 300000


class Endpoints(EndpointsCase):
    def test_each_answer_has_its_kind_and_its_time(self):
        self.start(step="50%:1s")  # so caches are soon warm; the step goes on, because the target gets no requests
        self.release()
        users = self.users["old"][:3]
        until(lambda: self.places(users) and self.table().get("GET /", {}).get("medianMs"))
        answers = {
            "GET /error": ("failed", bodiless(500)),
            "GET /cut": ("failed", [OK + CHUNKED, 0.05, None]),
            "GET /missing": ("refused", bodiless(404)),
            "GET /moved": ("redirected", bodiless(302)),
            "GET /blank": ("empty", bodiless(200)),
            "HEAD /blank": (None, bodiless(200)),
            "GET /no-chunk": ("empty", [OK + CHUNKED, 0.05, LAST_CHUNK]),
            "GET /chunk": (None, [OK + CHUNKED + b"1\r\nx\r\n" + LAST_CHUNK]),
            "GET /late-chunk": (None, [OK + CHUNKED, 2, b"1\r\nx\r\n" + LAST_CHUNK]),
            "GET /events": ("dropped", [EVENTS + LAST_CHUNK]),
            "POST /short": (None, [EVENTS + b"1\r\nx\r\n" + LAST_CHUNK]),
            "POST /long": (None, [EVENTS, 2, b"%x\r\n%s\r\n" % (len(LARGE), LARGE) + LAST_CHUNK]),
            "GET /download": (None, [OK + b"content-length: %d\r\n\r\n" % len(LARGE), 2, LARGE])}
        self.old.update({request.split()[1]: parts for request, (_, parts) in answers.items()})
        for user in users:
            self.send(user, "POST /upload", "connection: close\r\ncontent-length: 1", b"x")
        with ThreadPoolExecutor(3 * len(answers)) as pool:
            list(pool.map(self.send, users * len(answers), [request for request in answers for _ in users]))
        table = until(lambda: set(found := self.table()) >= set(answers) and found)
        for request, (kind, _) in answers.items():
            self.assertEqual({kind} - {None}, set(table[request]) - {"votes", "timed", "slow", "medianMs"}, request)
        self.assertEqual({"GET /late-chunk", "POST /long"}, {it for it in answers if table[it].get("medianMs", 0) > 1500})
        self.assertEqual([False, False, True, True],
                         ["medianMs" in table[it] for it in ("POST /upload", "GET /error", "POST /short", "GET /download")])

    def test_two_proxies_count_a_user_once_and_report_only_shared_paths(self):
        self.start()
        self.release()
        first_port, folder = self.port, Path(self.folder, "second")
        folder.mkdir()
        self.haproxy = Haproxy(folder)
        self.addCleanup(self.haproxy.kill)
        self.port = self.haproxy.configure("Order")
        self.haproxy.start()
        self.route().until_says("silos 2,")
        users = self.users["old"]
        for user in users[:3]:
            self.get(user, "/long/" + "x" * 5000)
            self.get(user, '/odd/"/{a|b}')
            subprocess.run(["curl", "-sfo", "/dev/null", "--http2-prior-knowledge", "-H", f"qvt-actor: {user}",
                            f"127.0.0.1:{self.port}/modern?secret"], check=True)
        with Caller(self.port) as scanner:
            for letters in itertools.product("abcdefghij", repeat=3):
                scanner.get("/" + "".join(letters), qvt_actor=users[0])
                scanner.get("/nobody")
        for port, some in ((first_port, users[:10]), (self.port, users[5:17])):
            for user in some * 2:
                self.get(user, f"/orders/{user}/pay?secret", port)
        until(lambda: self.votes("GET /orders/*/pay") == 17)
        self.assertEqual({"GET /orders/*/pay", "GET /long/*", "GET /odd/*/{a|b}", "GET /modern", "other"}, set(self.table()))

    def test_an_issued_id_votes_when_it_comes_back(self):
        self.start("--cookie=visitor")
        self.release()
        for browser in [Browser(self.port) for _ in range(10)]:
            Browser(self.port).get("/login?set-cookie=visitor=own")
            browser.get("/first")
            browser.get("/second")
        until(lambda: "GET /second" in self.table())
        self.assertEqual({"GET /second", "other"}, set(self.table()))

    def test_with_pins_earlier_users_vote_and_testers_do_not(self):
        self.start("--pin")
        earlier = [browser for browser in (Browser(self.port) for _ in range(10)) if browser.get()]
        self.release()
        token = self.status()["rollout"]["testerToken"]
        for browser in earlier:
            browser.get("/earlier")
            browser.get("/tester", qvt_tester=token)
            browser.cookies = dict.fromkeys(browser.cookies, "0" * 12)
            browser.get("/broken")
            browser.get("/placed")
        until(lambda: {"GET /earlier", "GET /placed"} <= set(self.table()))
        self.assertNotIn("GET /tester", self.table())

    def test_a_token_votes_on_both_builds_and_the_log_cannot_tell_tokens_apart(self):
        self.start("--pin", "--cookie=visitor", "--access-log=-")
        self.release()

        def fetch():
            with Caller(self.port) as git:
                for owner in ("ann", "bob", "cy", "dee") * 10:
                    git.get(f"/{owner}/notes.git/info/refs")
                    git.get(f"/{owner}/notes.git/info/refs", authorization=f"Bearer secret-of-{owner}")
            return [self.votes("GET /*/*/info/refs", side) for side in ("current", "target")]

        until(lambda: fetch() == [4, 4])
        self.assertNotIn("secret", self.haproxy.log())
        self.assertGreater(len(set(re.findall(r"/(\d+)\.\d+\|.*GET /ann/", self.haproxy.log()))), 5)

    def test_pinned_users_of_one_address_vote_apart(self):
        self.start("--pin", "--client-address")
        self.release()
        browser = Browser(self.port)
        side = "target" if browser.get() == "new" else "current"
        (name, pin), = browser.cookies.items()
        tag, rollout, _, slot = pin.split(".")
        for second in range(10):
            browser.cookies[name] = f"{tag}.{rollout}.{second}.{slot}"
            browser.get("/desk")
        until(lambda: self.votes("GET /desk", side) >= 5)

    def test_dropped_posts_count_once_and_name_their_endpoint(self):
        self.start(endpoints=["/known"])
        self.release()
        self.new.update({"/known": [None], "/checkout": [None]})
        users = self.users["new"]

        def post(user, path, **headers):
            with Caller(self.port) as caller:
                caller.get(qvt_actor=user)
                caller.connection.request("POST", path, b"{}", {"qvt-actor": user, **headers})
                try:
                    return caller.connection.getresponse().read().decode()
                except ConnectionError:
                    return "closed"

        until(lambda: [post(user, "/known") for user in users[:3]] and self.votes("POST /known", "target"))
        self.assertEqual("closed", post(users[0], "/checkout", **{"qvt-tester": self.status()["rollout"]["testerToken"]}))
        self.assertEqual(["closed"] * 3, [post(user, "/checkout") for user in users[:3]])
        until(lambda: self.votes("POST /checkout", "target"))
        self.assertEqual(3, until(lambda: self.beat() or (failed := self.compared("target")[1]) >= 3 and failed))

        self.assertEqual({"old"}, {post(user, "/checkout") for user in self.users["old"]})
        rollout = self.until_stopped("ROLLED_BACK", lambda: [post(user, "/checkout") for user in users])
        self.assertIn("POST /checkout answered 502", rollout)

    def test_one_failing_user_only_asks_and_only_where_the_old_build_has_served_that_user(self):
        self.start()
        for user in USERS * 3:
            self.get(user, "/export")
        self.release()
        self.new.update({"/export": bodiless(500), "/unknown": bodiless(500)})
        self.places(USERS)

        rollout = self.until_stopped("FROZEN", lambda: [self.get(self.users["new"][0], path) for path in ("/unknown", "/export")])
        self.assertIn("GET /export answered 500 again and again", rollout)
        self.assertEqual(1, self.compared("target")[1])

        self.ctl("rollout", "resume", "Order")
        until(lambda: [self.get(user, "/later") for user in USERS] and self.votes("GET /later"))
        self.assertIn("RUNNING", self.status()["rollout"]["state"])

    def test_a_step_that_waits_for_both_builds_names_the_path_that_has_stopped_working(self):
        def crawl(*paths):
            with Caller(self.port) as crawler:
                return [crawler.get(path) for path in paths * 50]

        self.start()
        metric = r'qvt_actor_calls_total\{.*\} \d{3}'
        until(lambda: crawl("/", "/archive") and self.heartbeat(self.server, "old")
              and re.search(metric, self.server.curl("GET", "/metrics").body))
        self.release()
        for answers in (self.old, self.new):
            answers.update({"/archive": bodiless(500), "/never": bodiless(500)})
        until(lambda: crawl("/", "/archive", "/never", "/never") and self.beat()
              or "Both fail at GET /archive" in self.progress("waitsFor"))

    def test_a_removed_endpoint_asks_once_and_a_tolerated_one_never(self):
        self.start(endpoints=["/known"])
        self.release()
        self.new.update({"/removed": bodiless(404), "/known": bodiless(500), "/checkout": bodiless(500)})

        def visit(*paths):
            return [self.get(user, path) for path in ("/", "/cart", "/search", "/removed", *paths) for user in USERS]

        self.assertIn("GET /removed answered 404", self.until_stopped("FROZEN", visit))
        self.ctl("rollout", "resume", "Order")
        until(lambda: visit("/known") and self.votes("GET /known", "target") == len(self.users["new"]))
        self.assertEqual(0, self.compared("target")[1])
        self.assertIn("GET /checkout answered 500", self.until_stopped("ROLLED_BACK", lambda: visit("/checkout")))

    def test_open_streams_vote_and_those_from_before_the_rollout_expose_a_target_that_drops(self):
        self.start()
        for user in USERS:
            self.enterContext(WebSocket(self.port, user))
        self.release()
        for user in self.users["old"][:4] * 2:
            self.enterContext(WebSocket(self.port, user))
        self.assertLessEqual(until(lambda: self.votes("GET /socket")), 4)
        self.new["/socket"] = [b"HTTP/1.1 101 X\r\nconnection: upgrade\r\nupgrade: websocket\r\n"
                               b"sec-websocket-accept: ICX+Yqv66kxgM0FcWaLWlFLwTAI=\r\n\r\n", None]

        def reconnect(user):
            with WebSocket(self.port, user) as stream:
                return stream.who()

        moved = self.users["new"][:10]
        rollout = self.until_stopped("ROLLED_BACK", lambda: [reconnect(user) for user in moved])
        self.assertIn("VOTE_KIND_DROPPED", rollout)


if __name__ == "__main__":
    harness.main()
