#!/usr/bin/python3
"""How the proxy keeps users with their silos: pins, rooms, and the places of an id."""

import re
import signal
import urllib.parse
from pathlib import Path

from imports import harness
from exit_codes import DONE, REFUSED
from haproxy import Browser, Caller, Haproxy, Router, WebSocket, is_open
from harness import qvtctl, until
from proxy_case import KEYS, ProxyCase, ServiceCase, slot_of
from route_case import ODD_IDS


def places(users):
    return [user.get() for user in users]


class Pins(ServiceCase):
    def newcomers(self):
        return [Browser(self.port) for _ in range(40)]

    def test_a_cookie_holds_through_a_scale_out_a_cordon_a_reload_and_another_proxy(self):
        self.begin(flags=["--pin"])
        self.add("a")
        router = self.route()
        router.until_says("silos 1,")
        users = self.newcomers()
        self.assertEqual({"a"}, set(places(users)))
        self.add("b")
        router.until_says("silos 2,")
        self.assertEqual({"a", "b"}, set(places(self.newcomers())))
        self.ctl("silo", "cordon", "a")
        router.until_says("silos 1,")
        self.haproxy.reload()
        self.assertEqual({"a"}, set(places(users)))
        self.assertEqual({"b"}, set(places(self.newcomers())))

        Path(self.folder, "other").mkdir()
        self.haproxy = Haproxy(f"{self.folder}/other")
        self.addCleanup(self.haproxy.kill)
        users[0].port = self.haproxy.configure("Order", "--pin")
        self.haproxy.start()
        self.assertNotRegex(self.haproxy.log(), "WARNING(?!.* was started as)")
        self.route().until_says("silos 1,")
        self.assertEqual("a", users[0].get())
        self.assertIsNone(users[0].headers["set-cookie"])

    def test_a_new_pin_waits_for_a_proxy_that_learns_of_its_silo_later(self):
        self.server = self.serve()
        self.port = self.haproxy.configure("Order", "--pin")
        late_port = self.haproxy.configure("Order", "--pin", "--backend=late")
        self.haproxy.start()
        self.add("a")
        late = self.route("Order", "--backend=late")
        late.until_says("silos 1,")
        late.process.send_signal(signal.SIGSTOP)
        self.addCleanup(late.process.send_signal, signal.SIGCONT)
        self.add("b")
        self.route().until_says("silos 2,")
        user = next(user for user in self.newcomers() if user.get() == "b")
        with Caller(late_port) as caller:
            caller.connection.request("GET", "/", headers={"cookie": "=".join(*user.cookies.items())})
            until(lambda: "be=late" in self.haproxy.ask("show sess"), what="the wait of the request")
            late.process.send_signal(signal.SIGCONT)
            self.assertEqual(b"b", caller.connection.getresponse().read())

    def test_a_pin_that_is_wrong_or_whose_silo_refuses_is_replaced(self):
        self.begin(flags=["--pin", "--cookie=visitor"])
        first = self.add("a")
        router = Router(self.haproxy, self.server.grpc, "Order")
        self.addCleanup(router.process.kill)
        router.until_says("silos 1,")
        users = self.newcomers()
        places(users)
        self.add("b")
        router.until_says("silos 2,")
        self.assertEqual(DONE, router.stop())  # so that no check changes the map
        first.close()
        (name,) = set(users[0].cookies) - {"visitor"}
        for user, wrong in zip(users, ("", "0" * 12, "ready", "17", "a b|c}", "f" * 3000)):
            user.cookies[name] = wrong
        for new_cookies in (1, 0):
            self.assertEqual({"b"}, set(places(users)))
            self.assertEqual({new_cookies}, {len(user.headers.get_all("set-cookie", [])) for user in users})

    def test_an_issued_header_leads_back_to_its_silo_which_sees_its_own_value(self):
        self.begin(flags=["--pin", "--header=session"])
        services = {name: self.add(name) for name in "ab"}
        self.route().until_says("silos 2,")
        user = Browser(self.port)
        for own in (*KEYS[:20], "a~b,c", "0123456789ab.1~x"):
            silo = user.get(f"/?session={own}")
            issued = user.headers["session"]
            self.assertEqual(silo, user.get(f"/?session={own}", session=issued))
            self.assertEqual(issued, user.headers["session"])
            self.assertIn(f"session: {own}\n", user.get("/headers", session=issued))
        self.assertEqual({}, user.cookies)
        services.pop(silo).close()
        self.assertIn(f"session: {own}\n", user.get("/headers?session=next", session=issued))
        self.assertRegex(user.headers["session"], "^[^~]+~next$")

    def test_a_release_moves_only_newcomers_and_a_rollback_ends_their_pins(self):
        self.begin(flags=["--pin"])
        self.ctl("policy", "set", "Order", "--steps=100%:1h", "--min-ready=1")
        self.join("old")
        self.route().until_says("silos 1,")
        earlier, later = self.newcomers(), self.newcomers()
        places(earlier)
        self.join("new")
        until(lambda: Browser(self.port).get() == "new")
        self.assertEqual(({"old"}, {"new"}), (set(places(earlier)), set(places(later))))
        with WebSocket(self.port, "x") as socket:
            self.ctl("rollout", "rollback", "Order")
            until(lambda: socket.who() == "")
        self.assertEqual({"old"}, set(places(earlier + later)))

    def test_an_answer_with_a_cookie_is_private_and_the_cookie_has_the_attributes(self):
        self.begin(flags=["--pin", "--cookie=visitor", "--cookie-attributes=Secure; samesite=None"])
        self.add("a")
        self.route().until_says("silos 1,")
        for own, expected in (("", "private"), ("no-store", "private, no-store"), ("Public,max-age=9", "private,max-age=9"),
                              ("s-maxage=9", "private"), ("private", "private")):
            user, path = Browser(self.port), f"/?content-type=text/html&cache-control={own}&cdn-cache-control=max-age=9"
            user.get(path)
            self.assertEqual(([expected], None), (user.headers.get_all("cache-control"), user.headers["cdn-cache-control"]))
            self.assertEqual(["Path=/; HttpOnly; Secure; samesite=None"] * 2,
                             [cookie.partition("; ")[2] for cookie in user.headers.get_all("set-cookie")])
            user.get(path)
            self.assertEqual(own, user.headers.get("cache-control", ""))

    def test_a_silo_that_issues_ids_without_pins_gets_a_warning(self):
        self.begin(flags=["--header=session", "--cookie=sid", "--access-log=-"])
        self.add("a")
        router = self.route()
        router.until_says("silos 1,")
        for path, query, word in (("/echo", "session=own", "-"), ("/header", "session=new", "issued"),
                                  ("/cookie", "set-cookie=sid=new", "issued")):
            Browser(self.port).get(f"{path}?{query}", session="own")
            until(lambda: re.search(rf'{{([^|]*\|){{4}}{word}\|.* "GET {path}', self.haproxy.log()))
        router.until_says("add --pin")

    def test_a_type_with_homes_refuses_pins(self):
        self.server = self.serve(long_leases=False)
        self.silo(self.server, "a")
        code, _, err = qvtctl("route", "haproxy", "Cart", "--run", "--pin", f"--listen=127.0.0.1:{harness.free_port()}",
                              "--endpoint", self.server.grpc)
        self.assertEqual(REFUSED, code, err)
        self.assertIn("--pin: Cart has homes", err)


class Rooms(ProxyCase):
    def test_the_query_and_the_address_are_ids(self):
        self.begin(flags=["--query=room", "--client-address"])
        self.add("a")
        self.route().until_says("silos 1,")
        queries = {urllib.parse.urlencode({"aroom": 1, "room": each, "z": 2}): each for each in ODD_IDS}
        with Caller(self.port) as caller:
            for query, key in {**queries, "room=100%": "100%", "room=": "127.0.0.1", "": "127.0.0.1"}.items():
                self.assertIn(f"qvt-slot: {slot_of(key)}\n", caller.get(f"/headers?{query}"), query)

    def test_only_the_streams_of_rooms_that_move_are_closed(self):
        self.server, self.port = self.serve(), harness.free_port()
        self.add("a")
        Path(self.folder, "own").write_text("http-request set-src ipv4(192.0.2.1)\n")
        self.spawn("route", "haproxy", "Order", "--run", f"--listen=127.0.0.1:{self.port}", "--include=own", "--pin",
                   "--header=qvt-actor", "--query=room", "--cookie=visitor")
        until(lambda: is_open(self.port))
        pinned = Browser(self.port)
        self.assertEqual("a", pinned.get())
        rooms = {key: self.enterContext(WebSocket(self.port, "", f"?room={key}")) for key in KEYS}
        others = [self.enterContext(WebSocket(self.port, key)) for key in KEYS]
        self.add("b")
        self.key_on("b")
        expected = {key: {"a": "a", "b": ""}[pinned.get(f"/?room={key}")] for key in KEYS}
        self.assertEqual({"a", ""}, set(expected.values()))
        until(lambda: {key: room.who() for key, room in rooms.items()} == expected)
        self.assertEqual({"a"}, {pinned.get(), *(other.who() for other in others)})


if __name__ == "__main__":
    harness.main()
