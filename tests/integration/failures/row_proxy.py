"""The rows of callers that go through the proxy: HTTP/1.1, HTTP/2 with TLS, and gRPC."""

import enum
from pathlib import Path

from proxied_shop import ProxiedShop
from shops import GrpcShop, HttpShop, WebFault
from table import Counted, Fault, Habit, Limit, Passes, Stopped
from web_clients import GrpcClient, Http1Client, Http2Client

import certificates

REFUSED = Stopped("A 404 or a 400 is no failed call. But the guard sees that the builds answer differently, "
                  "and freezes the rollout. A 404 for a POST is **missed** if only [old tabs](guard.md#open-tabs) get it.")
DIVERTED = Stopped("The proxy sends the calls to the old build, so they succeed. They still count against the new build.")
DROPPED = Stopped("The proxy misses the first [dropped requests](routing.md#dropped-requests) on reused connections.")

HUNG = Counted("A hang after the answer's headers is no failed call. See [the limits of the proxy](#limits-of-the-proxy).")
GRPC_ERROR = Counted("An error after the response metadata is **missed**, because HAProxy cannot read trailers.")


class WebHabit(enum.Enum):
    HEDGE = enum.auto()  # a caller sends a second call if the first is slow, and cancels the first
    LEAVE_PAGE = enum.auto()  # a browser closes its connection while a request is open


class ProxyRow(ProxiedShop):
    deadline_s = 3  # of a call that hangs
    cancel_max_s = 2  # other callers give up at a random time before this one

    def act(self, case, client, chance):
        if case in (Fault.HANG, WebFault.HANG_AFTER_HEADERS):
            return client.call("pay", self.deadline_s)
        if case in (Fault.UNREADABLE_REQUEST, Fault.CLOSED_BEFORE_ANSWER, WebFault.MISSING_POST):
            return client.call("pay", body=b"coins")
        if isinstance(case, (Fault, WebFault)):
            return client.call("pay")
        return self.follow_habit(case, client, chance)

    def follow_habit(self, habit, client, chance):
        """One call in three goes wrong, for any user and on both builds. Some callers wait as long as for a hang."""
        if chance.random() > 1 / 3:
            return client.call("upload" if habit == Habit.BROKEN_UPLOAD else "search", body=b"easy")

        wait_s = chance.uniform(0.02, self.cancel_max_s)
        match habit:
            case Habit.CANCEL:
                return client.call("search", wait_s, b"slow")
            case Habit.RETRY:
                return all([client.call("search", body=b"busy"), client.call("search", body=b"easy")])
            case Habit.BROKEN_UPLOAD:
                return client.call("upload", wait_s, b"x" * chance.choice([100, 30000, 200000]), breaks_off=True)
            case WebHabit.HEDGE:
                return client.hedge("search", wait_s, b"slow", b"easy")
            case WebHabit.LEAVE_PAGE:
                return client.leave("search", wait_s, b"slow")


class HttpRow(ProxyRow):
    shop_class = HttpShop
    cells = {Fault.HANG: HUNG, Fault.CLOSED_BEFORE_ANSWER: DROPPED, Fault.MISSING_METHOD: REFUSED,
             Fault.UNREADABLE_REQUEST: REFUSED, Fault.CLOSED_PORT: DIVERTED}


class Http1(HttpRow):
    caller = "HTTP/1.1"

    def proxy_flags(self):
        return ["--cookie=visitor"]

    def connect(self, user):
        return Http1Client(self.port, user)


class Http2(HttpRow):
    caller = "HTTP/2 with TLS"

    def proxy_flags(self):
        self.authority = certificates.Authority(self.folder, "authority")
        site = Path(self.folder, "site.pem")
        site.write_text("".join(Path(file).read_text() for file in self.authority.sign("shop", addresses=["127.0.0.1"])))
        return ["--cookie=visitor", f"--listen-options=ssl crt {site} alpn h2"]

    def connect(self, user):
        return Http2Client(self.port, user, self.authority.files.certificate)

    def test_browsers_that_leave_a_page(self):
        self.prove(WebHabit.LEAVE_PAGE, Passes())

    def test_a_lost_post_of_old_tabs(self):
        self.prove(WebFault.MISSING_POST, Limit())


class Grpc(ProxyRow):
    caller = "gRPC"
    shop_class = GrpcShop
    cancel_max_s = 0.6
    cells = {Fault.ERROR: GRPC_ERROR, Fault.HANG: HUNG, Fault.CLOSED_PORT: DIVERTED}

    def proxy_flags(self):
        return ["--grpc"]

    def connect(self, user):
        return GrpcClient(self.port, user)

    def test_a_hang_with_short_deadlines(self):
        self.deadline_s = 0.5
        self.prove(Fault.HANG, Counted())

    def test_hedged_calls(self):
        self.prove(WebHabit.HEDGE, Passes())

    def test_an_error_after_metadata(self):
        self.prove(WebFault.ERROR_AFTER_HEADERS, Limit())

    def test_a_hang_after_metadata(self):
        self.prove(WebFault.HANG_AFTER_HEADERS, Limit())
