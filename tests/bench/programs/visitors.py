"""The visitors of a site, each in a thread, and the harm that they meet."""

import contextlib
import itertools
import random
import threading
import time
import traceback
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from pathlib import Path

from browser import Browser, Failure, request_once
from processes import SceneError
from program import MEMBERS, TOKEN_OWNERS, LoggedOut, Program

NEWCOMER_PAUSE_S = 15
NEWCOMER_ACTIONS = 3
TOKEN_PAUSE_S = 15
CRAWLER_PAUSE_S = 3


class Visitors:
    def __init__(self, program: Program, log: Path) -> None:
        self.program = program
        self.log = log
        self.closed = threading.Event()
        self.crashed = threading.Event()

        self.users: set[str] = set()
        self.harmed: set[str] = set()
        self.logged_out: set[str] = set()
        self.failures: list[str] = []

    def arrive(self) -> None:
        """Returns when all members are logged in."""
        for member in MEMBERS:
            browser = Browser(self.program.site.port)
            self.program.log_in(browser, member)
            self.start(partial(self.browse, member, member, browser, itertools.count(), logged_in=True))

        for owner in TOKEN_OWNERS:
            self.start(partial(self.poll, owner))
        self.start(self.send_newcomers)
        self.start(self.crawl)

    def close(self) -> None:
        self.closed.set()
        if self.crashed.is_set():
            raise SceneError(f"the code of a visitor has crashed; see {self.log}")

    def start(self, visit: Callable[[], None]) -> None:
        def visit_and_note_crash() -> None:
            try:
                visit()
            except Exception:
                self.note(traceback.format_exc())
                self.crashed.set()

        threading.Thread(target=visit_and_note_crash, daemon=True).start()

    def pause(self, mean_s: float) -> bool:
        """Returns whether the scene goes on."""
        return not self.closed.wait(mean_s * random.uniform(0.2, 1.8))

    def note(self, event: str) -> None:
        with self.log.open("a") as log:
            print(time.strftime("%H:%M:%S"), event, file=log)

    @contextlib.contextmanager
    def counting_harm(self, user: str) -> Iterator[None]:
        self.users.add(user)
        try:
            yield
        except Failure as failure:
            if not self.closed.is_set():
                self.harmed.add(user)
                self.failures.append(str(failure))
                self.note(f"{user}: {failure}")

    def browse(self, user: str, account: str, browser: Browser, actions: Iterable[int], logged_in: bool) -> None:
        for _ in actions:
            if not self.pause(self.program.think_time_s):
                break

            with self.counting_harm(user):
                try:
                    if not logged_in:
                        self.program.log_in(browser, account)
                        logged_in = True
                    self.program.act(browser, account)
                except LoggedOut:
                    logged_in = False
                    self.logged_out.add(user)
                    self.note(f"{user} was logged out")

        browser.close()

    def send_newcomers(self) -> None:
        """A newcomer is a browser without cookies, which logs in to the account of some member."""
        numbers = itertools.count()
        while self.pause(NEWCOMER_PAUSE_S):
            user = f"newcomer{next(numbers)}"
            browser = Browser(self.program.site.port)
            self.start(partial(self.browse, user, random.choice(MEMBERS), browser, range(NEWCOMER_ACTIONS), logged_in=False))

    def poll(self, owner: str) -> None:
        while self.pause(TOKEN_PAUSE_S):
            with self.counting_harm(f"client of {owner}"):
                self.program.use_token(owner)

    def crawl(self) -> None:
        """The crawler is no user. Some of its paths fail in every build."""
        while self.pause(CRAWLER_PAUSE_S):
            with contextlib.suppress(Failure):
                request_once(self.program.site.port, random.choice(self.program.crawled_paths))
