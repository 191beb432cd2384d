"""What the users of a shop behind the proxy do. Each kind of Visit is one behaviour, which all users of a scene share."""

import enum
import time
from dataclasses import dataclass

from calls import Call, Evidence, Result
from imports import harness
from shops import WebFault
from table import SEEN_MIN, Fault, Habit


class WebHabit(enum.Enum):
    HEDGE = enum.auto()  # a caller sends a second call if the first is slow, and cancels the first
    LEAVE_PAGE = enum.auto()  # a browser closes its connection while a request is open

    @property
    def result(self):
        return Result.CANCELLED


class User:
    """Records the calls of a client of web_clients.py."""

    def __init__(self, row, client):
        self.row, self.client, self.chance = row, client, row.chance_for(client.user)
        self.build = "old"  # of the page that the user sees

    def think(self, at_most_s=6):
        """Returns whether the scene goes on."""
        return self.row.pause(self.chance.uniform(1, at_most_s))

    def record(self, name, is_good, otherwise=Result.FAILED):
        self.row.calls.append(Call(name.partition("?")[0], Result.ANSWERED if is_good else otherwise, self.build))
        return is_good

    def call(self, name, wait_s=harness.PATIENCE_S, body=None):
        return self.record(name, self.client.call(name, wait_s, body))

    def call_or_cancel(self, name, wait_s, body=None):
        began = time.monotonic()
        is_good = self.client.call(name, wait_s, body)
        has_waited = time.monotonic() - began >= wait_s
        return self.record(name, is_good, Result.CANCELLED if has_waited else Result.FAILED)

    def load(self, name="page"):
        """An error page also replaces the page that the user sees."""
        self.call(name)
        if self.client.last_body in (b"old", b"new"):
            self.build = self.client.last_body.decode()


class Visit:
    def run(self, user):
        """Calls until the scene is over."""
        raise NotImplementedError

    def evidence(self, fault):
        """Yields the calls that show this behaviour, and the fault if there is one."""
        raise NotImplementedError


class Shopping(Visit):
    """Each user loads the page only once, as behind a service worker. So all tabs are from the old build."""

    def run(self, user):
        user.row.assertTrue(user.call("page"))
        while user.think():
            user.call("browse")
            self.act(user)

    def act(self, user):
        raise NotImplementedError


@dataclass(frozen=True)
class Paying(Shopping):
    wait_s: float = harness.PATIENCE_S
    body: bytes | None = None

    def act(self, user):
        user.call("pay", self.wait_s, self.body)

    def evidence(self, fault):
        """The proxy keeps users away from a closed port, so they see no failure."""
        yield Evidence(Result.ANSWERED if fault == Fault.CLOSED_PORT else Result.FAILED, "pay", at_least=SEEN_MIN)


@dataclass(frozen=True)
class Searching(Shopping):
    """One call in three goes wrong, for any user and on both builds. Some callers wait as long as for a hang."""

    habit: Habit | WebHabit
    cancel_max_s: float

    def act(self, user):
        name = "upload" if self.habit == Habit.BROKEN_UPLOAD else "search"
        if user.chance.random() > 1 / 3:
            user.call(name, body=b"easy")
        else:
            user.record(name, self.follow_habit(user.client, user.chance), otherwise=self.habit.result)

    def follow_habit(self, client, chance):
        wait_s = chance.uniform(0.02, self.cancel_max_s)
        match self.habit:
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

    def evidence(self, fault):
        yield Evidence(self.habit.result, at_least=SEEN_MIN)


class Impatient(Visit):
    """Users give up each request after 3 s."""

    def run(self, user):
        while user.think(at_most_s=5):
            user.call(user.chance.choice(["page", "pay"]), wait_s=3)

    def evidence(self, fault):
        yield Evidence(Result.FAILED, at_least=SEEN_MIN)


@dataclass(frozen=True)
class Polling(Visit):
    """The pages of some builds keep a long poll open. A user who leaves a page cancels its poll."""

    builds: tuple
    hold_s: int  # the shop answers a poll after this time
    stay_s: int  # on a page, on average

    def run(self, user):
        # The first poll is partly over, so that the traffic is steady from the start.
        user.think(at_most_s=10)
        self.stay_on_page(user, first_hold_s=self.hold_s - self.draw_stay_s(user) % self.hold_s)

        while user.row.pause(0):
            user.load("pay" if user.chance.random() < 1 / 10 else "page")
            self.stay_on_page(user, first_hold_s=self.hold_s)

    def draw_stay_s(self, user):
        return user.chance.expovariate(1 / self.stay_s)

    def stay_on_page(self, user, first_hold_s):
        end, hold_s = time.monotonic() + self.draw_stay_s(user), first_hold_s
        while user.build in self.builds and user.row.pause(0) and (left_s := end - time.monotonic()) > 0:
            if not user.call_or_cancel(f"poll?{hold_s:.1f}", left_s):
                break
            hold_s = self.hold_s

        user.row.pause(end - time.monotonic())

    def evidence(self, fault):
        yield Evidence(Result.CANCELLED, "poll", at_least=SEEN_MIN)
        if fault:
            yield Evidence(Result.FAILED, "pay")


class OpeningReports(Visit):
    """Only the new build's page links to a report. The report takes 4 s, and some users do not wait so long."""

    def run(self, user):
        while user.think():
            user.load()
            if user.build == "new" and user.chance.random() < 1 / 2:
                self.open_report(user)

    def open_report(self, user):
        wait_s = user.chance.uniform(1, 10)
        if wait_s < 5:
            user.call_or_cancel("report?4", wait_s)
        else:
            user.call("report?4", wait_s)

    def evidence(self, fault):
        yield Evidence(Result.CANCELLED, "report")
        yield Evidence(Result.FAILED if fault == WebFault.HANG_REPORT else Result.ANSWERED, "report")


class WaitingForJobs(Visit):
    """A worker asks for a job with a long poll, cancels the poll after 2 s, and asks again. There are no jobs."""

    def run(self, user):
        while user.row.pause(0):
            user.record("search", user.client.cancel("search", 2, b"slow"), otherwise=Result.CANCELLED)

    def evidence(self, fault):
        yield Evidence(Result.CANCELLED, "search", at_least=SEEN_MIN)


def asset_path(user, name, ending):
    """A bundler gives each file a new name in each build."""
    return f"assets/{name}-4f9a17c2{user.build}.{ending}"


def load_app(user):
    user.load()
    user.call(asset_path(user, "index", "js"))


class FetchingAssets(Visit):
    """A tab fetches the scripts and data files of its page. After a 404, it loads the page again."""

    def run(self, user):
        load_app(user)
        while user.think(at_most_s=5):
            asset = user.chance.choice([("texts", "json"), ("route", "js")])
            if not user.call(asset_path(user, *asset)):
                load_app(user)
                user.call(asset_path(user, *asset))
            elif user.chance.random() < 0.2:
                load_app(user)

    def evidence(self, fault):
        yield Evidence(Result.FAILED, "assets/texts", silo="old")


class FetchingOrders(Visit):
    """A tab never loads its page again. It calls an API whose paths look like files with a hash."""

    def run(self, user):
        load_app(user)
        while user.think(at_most_s=5):
            prefix = user.chance.choice(["", "order-"])
            user.record("api/orders", user.client.call(f"api/orders/{prefix}9{user.chance.getrandbits(36):09x}.json"))

    def evidence(self, fault):
        yield Evidence(Result.FAILED, "api/orders", at_least=SEEN_MIN)
