#!/usr/bin/python3
"""--pin-cookie, and which answers get the proxy's own cookies."""

import email
import re
import time
import urllib.parse
from email.utils import formatdate

from imports import harness
from exit_codes import DONE, USAGE
from haproxy import Browser, Caller, Router, WebSocket
from harness import qvtctl, until
from proxy_case import ServiceCase

PREFIX = r"[0-9a-f]{12}\.\d+\.\d+\.\d+~"
FLAGS = ["--pin-cookie=my.sid", "--cookie=visitor"]


def setting(*cookies, path="/"):
    """The path at which a silo sets these cookies."""
    return f"{path}?" + urllib.parse.urlencode([("set-cookie", cookie) for cookie in cookies])


class CookieCase(ServiceCase):
    def begin_with_one_silo(self, *flags):
        self.begin(flags=flags)
        self.add("a")
        self.router = self.route()
        self.router.until_says("silos 1,")


class PinCookie(CookieCase):
    def cookies_at_silo(self, *lines):
        with Caller(self.port) as caller:
            caller.connection.putrequest("GET", "/headers")
            for line in lines:
                caller.connection.putheader("cookie", line)
            caller.connection.endheaders()
            return email.message_from_bytes(caller.connection.getresponse().read()).get_all("cookie")

    def test_only_a_living_cookie_of_that_name_gets_the_prefix_and_no_silo_sees_it(self):
        self.begin_with_one_silo(*FLAGS)
        past = "Expires=Thu, 01 Jan 1970 00:00:10 GMT"
        lines = [  # @ stands for the prefix
            "my.sid=@x; Path=/shop; Secure", 'my.sid="@x y"', "my.sid=@a~b,c%41=", "my.sid = @x", "my.sid=@Max-Age=0",
            f"my.sid=@x; Max-Age=09; {past}", f"my.sid=@x; Expires={formatdate(time.time() + 600, usegmt=True)}",
            "my.sid=@x; Expires=never", "my.sid=@x; expires=Sun, 09-Sep-68 08:09:08 GMT",
            "my.sid2=x", "amy.sid=x", "my-sid=x", "MY.SID=x", "other=my.sid=x", "my.sid", "my.sid=" + "x" * 4080,
            "my.sid=", 'my.sid=""; Path=/', "my.sid=x; max-age=0", "my.sid=x;Max-Age=-1", f"my.sid=x; {past}",
            "my.sid=deleted; expires=Thursday, 01-Jan-70 00:00:01 GMT", "my.sid=x; Expires=Sun Nov  6 08:49:37 1994",
            f"my.sid=x; Expires={formatdate(usegmt=True)}",
        ]
        with Caller(self.port) as caller:
            caller.get(setting(*(line.replace("@", "") for line in lines)), cookie="visitor=1")
        self.assertEqual(lines, [re.sub(PREFIX, "@", line) for line in caller.headers.get_all("set-cookie")])

        prefix = re.search(PREFIX, caller.headers["set-cookie"])[0]
        for sent in (["my.sid=@x"], ['a=1;my.sid="@x y"; b=2'], ["my.sid=@x; my.sid=bare; my.sid=@y; my.sid=@z"],
                     ["my.sid=@x", "a=1", "my.sid=@y"], ['a="; my.sid=@a~b,c\\1%'], [f"my.sid=@{prefix}x"], ["my.sid=a~b"],
                     [f"amy.sid={prefix}x; my-sid={prefix}x; my.sid2={prefix}x; my.sid=@x"],
                     [f"a={'x' * 7000}; my.sid=@x; b={'x' * 7000}"]):
            self.assertEqual(["; ".join(sent).replace("@", "")],
                             self.cookies_at_silo(*(line.replace("@", prefix) for line in sent)))

    def test_only_logins_are_pinned_and_a_rewritten_cookie_keeps_its_pin(self):
        self.begin_with_one_silo(*FLAGS)
        users, visitors = ([Browser(self.port) for _ in range(30)] for _ in range(2))
        for user, visitor in zip(users, visitors):
            user.get(setting("my.sid=first"))
            visitor.get()
        self.add("b")
        self.router.until_says("silos 2,")

        self.assertEqual({"a", "b"}, {visitor.get() for visitor in visitors})
        for user in users:
            expected = {"visitor": user.cookies["visitor"], "my.sid": user.cookies["my.sid"].replace("first", "second")}
            self.assertEqual("a", user.get(setting("my.sid=second")))
            self.assertEqual(expected, user.cookies)

    def test_the_prefix_passes_a_retry_and_its_slot_places_the_user_when_the_silo_is_gone(self):
        self.begin(flags=[*FLAGS, "--access-log=-"])
        first = self.add("a")
        router = Router(self.haproxy, self.server.grpc, "Order")
        self.addCleanup(router.process.kill)
        router.until_says("silos 1,")
        user = Browser(self.port)
        user.get(setting("my.sid=secret"))
        tag, _, _, slot = user.cookies["my.sid"].partition("~")[0].split(".")
        self.add("b")
        router.until_says("silos 2,")
        self.assertEqual(DONE, router.stop())  # so that no check changes the map
        first.close()

        for visitor in "12":
            user.cookies["visitor"] = visitor
            seen = email.message_from_string(user.get("/headers"))
            self.assertEqual((slot, f"my.sid=secret; visitor={visitor}"), (seen["qvt-slot"], seen["cookie"]))
            (replacement,) = set(user.cookies) - {"visitor", "my.sid"}
            del user.cookies[replacement]
        self.assertEqual("b", user.get(setting("my.sid=secret2", path="/last")))
        self.assertRegex(user.headers["set-cookie"], rf"^my.sid=(?!{tag})[^~]+\.{slot}~secret2$")
        until(lambda: "/last" in self.haproxy.log())
        self.assertNotIn("secret", self.haproxy.log())

    def test_a_prefix_that_no_longer_holds_is_replaced_by_a_pin_of_the_proxy(self):
        self.begin_with_one_silo(*FLAGS)
        user = Browser(self.port)
        user.cookies.update({"my.sid": "0123456789ab.0.1.2~x", "visitor": "1"})
        user.get("/?content-type=text/css")
        self.assertIsNone(user.headers["set-cookie"])
        self.assertEqual(("a", "private"), (user.get(), user.headers["cache-control"]))
        self.add("b")
        self.router.until_says("silos 2,")
        self.ctl("silo", "cordon", "a")
        self.router.until_says("silos 1,")
        self.assertEqual(("a", None), (user.get(), user.headers["set-cookie"]))

        # The pin stands only for that prefix. It neither outlasts a logout, nor wins over another login.
        other = Browser(self.port)
        other.cookies = {name: value for name, value in user.cookies.items() if name != "my.sid"}
        self.assertEqual(("b", "b"), (other.get(setting("my.sid=y")), other.get()))

        user.get(setting("my.sid=z"))
        user.cookies = {"my.sid": user.cookies["my.sid"]}
        self.assertEqual("a", user.get())

    def test_a_room_keeps_the_prefix_and_a_websocket_follows_it(self):
        self.begin_with_one_silo(*FLAGS, "--query=room")
        user = Browser(self.port)
        user.get(setting("my.sid=x"))
        login = user.cookies["my.sid"]
        self.add("b")
        self.router.until_says("silos 2,")
        self.ctl("silo", "cordon", "a")
        self.router.until_says("silos 1,")

        self.assertEqual("b", user.get(setting("my.sid=x") + "&room=1"))
        self.assertEqual(f"my.sid={login}", user.headers["set-cookie"])
        with WebSocket(self.port, "", cookie=f"my.sid={login}") as socket:
            self.assertEqual("a", socket.who())

    def test_the_fallback_neither_sees_nor_sets_a_prefix(self):
        self.begin(flags=[*FLAGS, f"--fallback=127.0.0.1:{self.service('spare').port}"])
        self.route()
        user = Browser(self.port)
        user.cookies.update({"my.sid": "0123456789ab.0.1.2~x", "visitor": "1"})
        self.assertIn("cookie: my.sid=x;", user.get(setting("my.sid=y", path="/headers")))
        self.assertEqual("y", user.cookies["my.sid"])

    def test_earlier_pins_hold_and_are_emptied_when_their_silo_is_gone(self):
        self.server = self.serve()
        earlier_port = self.haproxy.configure("Order", "--pin", "--cookie=visitor", "--backend=earlier")
        self.port = self.haproxy.configure("Order", *FLAGS)
        self.haproxy.start()
        self.add("a")
        self.route("Order", "--backend=earlier").until_says("silos 1,")
        user = Browser(earlier_port)
        user.get(setting("my.sid=x"))
        (name,) = set(user.cookies) - {"visitor", "my.sid"}
        self.add("b")
        self.ctl("silo", "cordon", "a")
        self.route().until_says("silos 1,")

        user.port = self.port
        self.assertEqual("a", user.get(setting("my.sid=y")))
        self.assertEqual(user.cookies[name] + "~y", user.cookies["my.sid"])
        user.cookies = {name: "0123456789ab.0.1.2"}
        self.assertEqual(("b", ""), (user.get(), user.cookies[name]))

    def test_the_guard_counts_visitors_and_new_logins_and_an_earlier_user_stays_one(self):
        self.begin(flags=FLAGS)
        self.ctl("policy", "set", "Order", "--steps=50%:1h,100%", "--min-ready=1")
        self.join("old")
        router = self.route()
        router.until_says("silos 1,")
        earlier = Browser(self.port)
        earlier.get(setting("my.sid=x"))
        self.join("new")
        router.until_says("silos 2,")

        earlier.get(setting("my.sid=y"))
        visitors = [Browser(self.port) for _ in range(30)]
        places = [visitor.get(path) for path in ("/", "/", setting("my.sid=x"), "/") for visitor in visitors]
        self.assertEqual(places[:30] * 4, places)
        until(lambda: self.target_calls("new") == (places.count("new"), 0))
        self.assertEqual("0", earlier.cookies["my.sid"].split(".")[1])
        self.assertNotEqual("0", visitors[0].cookies["my.sid"].split(".")[1])

    def test_a_bad_name_is_refused(self):
        for name, words in (("", "--pin-cookie"), ("a=b", "--pin-cookie is 1 to 256"), ("visitor", "name the same cookie")):
            code, _, err = qvtctl("route", "haproxy", "Order", "--print-config", f"--config-dir={self.folder}",
                                  "--cookie=visitor", f"--pin-cookie={name}")
            self.assertEqual(USAGE, code, err)
            self.assertIn(words, err)


class OwnCookies(CookieCase):
    def test_static_and_public_answers_get_none_unless_they_are_pages_or_set_a_cookie(self):
        self.begin_with_one_silo("--pin", "--cookie=visitor")
        without = [
            "GET /?content-type=text/css", "HEAD /?content-type=image/png", "GET /?content-type=font/woff2",
            "GET /?content-type=application/javascript&cache-control=no-store", "GET /?cache-control=max-age=0,Public",
            "GET /?content-type=application/json&last-modified=today", "GET /?cache-control=s-maxage=9",
            "GET /?cache-control=max-age=60", "GET /unchanged", "GET /?content-type=image/png text/html",
        ]
        with_cookies = [
            "GET /", "GET /?content-type=text/plain", "GET /?content-type=application/json&etag=1",
            "GET /?content-type=application/octet-stream", "GET /?cache-control=max-age=0", "POST /?content-type=image/png",
            "GET /?last-modified=today&cache-control=max-age=9,private", "HEAD /?content-type=text/html&cache-control=public",
            "GET /?content-type=image/png&set-cookie=captcha=1", "GET /unchanged text/html,*/*",
        ]
        for request in without + with_cookies:
            method, path, accept = [*request.split(), "*/*"][:3]
            with self.subTest(request), Caller(self.port) as caller:
                caller.connection.request(method, path, headers={"accept": accept})
                headers = str(caller.connection.getresponse().headers)
                self.assertEqual([request in with_cookies] * 3, [word in headers for word in ("visitor=", "qvt-pin", "private")])


if __name__ == "__main__":
    harness.main()
