"""Debian's Django with its admin, served by gunicorn. Logins are in a database that the builds share."""

import random
import shutil
import sys
from pathlib import Path

import processes
from browser import Browser, Page, request_once
from program import MEMBERS, PASSWORD, LoggedOut, Program

SOURCE = Path(__file__).parent / "django_site"
LOGIN = "/admin/login/"

# The admin writes a LogEntry for each save, and none for a login.
BROKEN_SAVE = """
from django.contrib.admin.models import LogEntry
from django.db import connection
LogEntry.save = lambda *_, **__: connection.cursor().execute("SELECT 1 FROM main.auth_user__old")
"""

# This hasher cannot read the stored passwords. Those who are logged in stay so. It is fast, so latency does not reveal the fault.
OTHER_HASHER = 'PASSWORD_HASHERS = ["django.contrib.auth.hashers.SHA1PasswordHasher"]\n'

REDIRECT_LOOP = """
from django.shortcuts import redirect
urlpatterns.insert(0, path("admin/login/", lambda request: redirect("/admin/")))
"""

LOGIN_TEST = """
visit "$site/admin/login/" >/dev/null
csrf=$(grep csrftoken cookies | cut -f 7)
visit "$site/admin/login/?next=/admin/" -d "username=$member&password=$password&csrfmiddlewaretoken=$csrf" | grep -c 'Log out'
"""


def python_in(folder: Path) -> list[str]:
    return ["env", f"PYTHONPATH={folder}", "DJANGO_SETTINGS_MODULE=settings", sys.executable, "-B"]


def append(file: Path, text: str) -> None:
    file.write_text(file.read_text() + text)


def open_as_member(browser: Browser, path: str, form: dict[str, str] | None = None) -> Page:
    page = browser.open(path, form)
    if page.path == LOGIN:
        raise LoggedOut
    return page


class Django(Program):
    name = "django"
    check_path = "/healthz"
    trial_path = "/admin/"
    login_test = LOGIN_TEST
    login_cookie = "sessionid"
    crawled_paths = ["/", "/admin/", LOGIN, "/robots.txt"]
    think_time_s = 12
    warm_up_actions = 30

    def make_build(self, folder: Path, port: int, fault: str | None) -> list[str]:
        shutil.copytree(SOURCE, folder, dirs_exist_ok=True)
        processes.run([*python_in(folder), "-m", "django", "collectstatic", "--no-input"], self.site.setup_log)

        if fault == "save-fails":
            append(folder / "urls.py", BROKEN_SAVE)
        elif fault == "login-fails":
            append(folder / "settings.py", OTHER_HASHER)
        elif fault == "no-manifest":
            (folder / "static/staticfiles.json").unlink()
        elif fault == "no-assets":
            shutil.rmtree(folder / "static/admin")
        elif fault == "redirect-loop":
            append(folder / "urls.py", REDIRECT_LOOP)
        elif fault == "host-refused":
            append(folder / "settings.py", 'ALLOWED_HOSTS = ["localhost"]\n')

        application = "django.core.wsgi:get_wsgi_application()"
        return [*python_in(folder), "-m", "gunicorn", "--bind", f"127.0.0.1:{port}", "--workers", "2", application]

    def add_data(self, port: int) -> None:
        processes.run([*python_in(self.site.folder / "old"), "-m", "add_data", PASSWORD, *MEMBERS], self.site.setup_log)

    def log_in(self, browser: Browser, member: str) -> None:
        page = browser.open("/admin/")
        if page.path == LOGIN:
            form = {"username": member, "password": PASSWORD, "csrfmiddlewaretoken": page.field("csrfmiddlewaretoken")}
            page = browser.open(page.url, form)
        page.expect("Log out")

    def act(self, browser: Browser, member: str) -> None:
        group = f"/admin/auth/group/{MEMBERS.index(member) + 1}/change/"
        page = open_as_member(browser, random.choice(["/admin/", "/admin/auth/group/", f"/admin/auth/user/?q={member}", group]))

        if page.path == group:
            form = {"name": f"{member} {random.randrange(1000)}", "csrfmiddlewaretoken": page.field("csrfmiddlewaretoken")}
            open_as_member(browser, group, form).expect("was changed successfully")

    def use_token(self, owner: str) -> None:
        request_once(self.site.port, "/api/groups", {"Authorization": f"Bearer token-of-{owner}"})
