#!/usr/bin/python3
"""--pin-cookie, and which answers get the proxy's own cookies."""

import email
import re
import time
import urllib.parse
from email.utils import formatdate

from test_proxy import ProxyCase
from test_qvtctl import harness

from haproxy import Browser, Caller

PREFIX = r"[0-9a-f]{12}\.\d+\.\d+\.\d+~"
FLAGS = ["--pin-cookie=my.sid", "--cookie=visitor"]


def setting(*cookies, path="/"):
    """The path at which a silo sets these cookies."""
    return f"{path}?" + urllib.parse.urlencode([("set-cookie", cookie) for cookie in cookies])


class CookieCase(ProxyCase):
    def begin_with_one_silo(self, *flags):
        self.begin(flags=flags)
        self.first = self.add("a")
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


if __name__ == "__main__":
    harness.main()
