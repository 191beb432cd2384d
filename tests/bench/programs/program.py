"""What a scene needs to know about a real program: how to make its builds, and how people use it."""

from abc import ABC, abstractmethod
from dataclasses import dataclass
from pathlib import Path

from browser import Browser

MEMBERS = [f"member{number}" for number in range(40)]
TOKEN_OWNERS = MEMBERS[:10]
PASSWORD = "only-for-this-bench"


class LoggedOut(Exception):
    """The program shows its login form to a visitor who had logged in."""


@dataclass(frozen=True)
class Site:
    folder: Path  # has the builds and their data, and is deleted after the scene
    setup_log: Path
    port: int  # the proxy's
    pinned: bool


class Program(ABC):
    """The methods that act for a visitor raise Failure if the visitor is harmed."""

    name: str
    check_path: str
    trial_path: str
    login_test: str | None  # a shell script for --test; stage.py gives it $site, $member, $password and the function `visit`
    login_cookie: str | None  # without one, a scene with pins uses --pin
    crawled_paths: list[str]
    think_time_s: float  # the mean pause between two actions of a member
    warm_up_actions: int  # these make the old build as fast as one that has run for long

    def __init__(self, site: Site) -> None:
        self.site = site

    @abstractmethod
    def make_build(self, folder: Path, port: int, fault: str | None) -> list[str]:
        """Fills the empty folder, and returns the command that serves the build on the port."""

    def add_data(self, port: int) -> None:
        """Adds the accounts and the data that all builds share. The old build runs on the port."""

    @abstractmethod
    def log_in(self, browser: Browser, member: str) -> None:
        """Fills in the login form."""

    @abstractmethod
    def act(self, browser: Browser, member: str) -> None:
        """Reads a page or saves something. Raises LoggedOut if the login is lost."""

    @abstractmethod
    def use_token(self, owner: str) -> None:
        """Calls the site as a client that has a token and keeps no cookies."""
