"""Gitea from conda-forge. The builds share a database and the repositories. Logins are in files, or with pins in memory."""

import base64
import json
import os
import random
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import processes
from browser import PATIENCE_S, Browser, Failure, Page, request_once
from program import MEMBERS, PASSWORD, TOKEN_OWNERS, LoggedOut, Program, Site

VERSION = "1.25.5"
PREFIX = Path(__file__).resolve().parents[3] / f"build/bench/gitea-{VERSION}"
BINARY = PREFIX / "bin/gitea"

ADMIN = "team"
PUBLIC = f"/{ADMIN}/handbook"
PRIVATE = f"/{ADMIN}/product"
LOGIN = "/user/login"

# The default queue and the default indexer lock their files, so two processes could not run side by side.
APP_INI = """\
WORK_PATH = {data}
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = {port}
ROOT_URL = http://127.0.0.1:{proxy_port}/
STATIC_URL_PREFIX = {asset_prefix}
LANDING_PAGE = {landing_page}
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
SQLITE_TIMEOUT = 10000
[repository]
DISABLE_HTTP_GIT = {refuses_git}
[service]
ENABLE_PASSWORD_SIGNIN_FORM = {takes_passwords}
[security]
INSTALL_LOCK = true
INTERNAL_TOKEN = only-for-this-bench
PASSWORD_HASH_ALGO = pbkdf2$100$50
[oauth2]
ENABLED = false
JWT_SECRET = {secret}
[session]
PROVIDER = {logins}
[queue]
TYPE = channel
[indexer]
ISSUE_INDEXER_TYPE = db
[cron.update_checker]
ENABLED = false
[log]
LEVEL = Warn
"""

LOGIN_TEST = """
visit "$site/user/login" -d "user_name=$member&password=$password" | grep -c /user/logout
"""


def install() -> None:
    if BINARY.exists():
        return
    if shutil.which("micromamba") is None:
        sys.exit(f"micromamba is not on the PATH. Install it to get Gitea {VERSION} from conda-forge, or put Gitea at {BINARY}")

    # Gitea needs only git, which Debian has.
    command = ["micromamba", "create", "--quiet", "--yes", "--prefix", str(PREFIX), "--no-deps"]
    command += ["--override-channels", "--channel", "conda-forge", f"gitea={VERSION}"]
    if subprocess.run(command, stdout=sys.stderr).returncode != 0:
        sys.exit(f"micromamba could not install Gitea {VERSION} from conda-forge")


def create(port: int, user: str, path: str, **fields: object) -> Any:
    """Posts the fields to the API, and returns its answer."""
    login = base64.b64encode(f"{user}:{PASSWORD}".encode()).decode()
    headers = {"Authorization": f"Basic {login}", "Content-Type": "application/json"}
    return json.loads(request_once(port, f"/api/v1{path}", headers, json.dumps(fields).encode()).text)


def open_as_member(browser: Browser, path: str, form: dict[str, str] | None = None) -> Page:
    page = browser.open(path, form)
    if f'href="{LOGIN}' in page.text:
        raise LoggedOut

    # If a template fails, Gitea sends its error page with the status 200.
    page.expect("/user/logout")
    return page


class Gitea(Program):
    name = "gitea"
    check_path = "/api/healthz"
    trial_path = "/"
    login_test = LOGIN_TEST
    login_cookie = "i_like_gitea"
    crawled_paths = ["/", "/explore/repos", PUBLIC, f"{PUBLIC}/issues", LOGIN, "/robots.txt"]
    think_time_s = 12
    warm_up_actions = 30

    def __init__(self, site: Site) -> None:
        super().__init__(site)
        self.tokens: dict[str, str] = {}
        self.secret = base64.urlsafe_b64encode(os.urandom(32)).decode().rstrip("=")

        # Gitea must not run as root. The user nobody gets a copy, because it may be unable to read the repository.
        self.command = ["env", f"HOME={site.folder}", str(shutil.copy(BINARY, site.folder))]
        if os.getuid() == 0:
            shutil.chown(site.folder, "nobody")
            self.command = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "--reset-env", *self.command]

    def command_of(self, folder: Path) -> list[str]:
        return [*self.command, "--config", f"{folder}/app.ini", "--custom-path", str(folder)]

    def make_build(self, folder: Path, port: int, fault: str | None) -> list[str]:
        settings = APP_INI.format(
            data=self.site.folder,
            port=port,
            proxy_port=self.site.port,
            secret=self.secret,
            logins="memory" if self.site.pinned else "file",
            refuses_git=fault == "git-refused",
            asset_prefix="/gitea" if fault == "no-assets" else "",
            landing_page="/?welcome" if fault == "redirect-loop" else "home",
            takes_passwords=fault != "login-fails",
        )
        (folder / "app.ini").write_text(settings)

        if fault == "old-template":
            template = folder / "templates/user/dashboard/dashboard.tmpl"
            template.parent.mkdir(parents=True)
            template.write_text("{{.SignedUser.FieldOfAnEarlierVersion}}")

        return [*self.command_of(folder), "web"]

    def add_data(self, port: int) -> None:
        account = ["--admin", "--username", ADMIN, "--password", PASSWORD, "--email", f"{ADMIN}@example.com"]
        processes.run([*self.command_of(self.site.folder / "old"), "admin", "user", "create", *account], self.site.setup_log)

        create(port, ADMIN, "/user/repos", name="handbook", auto_init=True)
        create(port, ADMIN, "/user/repos", name="product", auto_init=True, private=True)
        create(port, ADMIN, f"/repos{PUBLIC}/issues", title="Write the first page")

        for member in MEMBERS:
            email = f"{member}@example.com"
            create(port, ADMIN, "/admin/users", username=member, password=PASSWORD, email=email, must_change_password=False)

        for owner in TOKEN_OWNERS:
            self.tokens[owner] = create(port, ADMIN, f"/users/{ADMIN}/tokens", name=owner, scopes=["read:repository"])["sha1"]

    def log_in(self, browser: Browser, member: str) -> None:
        page = browser.open(LOGIN)
        if page.path == LOGIN:
            page = browser.open(LOGIN, {"user_name": member, "password": PASSWORD, "_csrf": page.field("_csrf")})
        page.expect("/user/logout")

    def act(self, browser: Browser, member: str) -> None:
        profile = "/user/settings"
        page = open_as_member(browser, random.choice(["/", "/explore/repos", f"{PUBLIC}/issues", f"{PUBLIC}/issues/1", profile]))

        if page.path == profile:
            form = {"name": member, "location": f"Room {random.randrange(1000)}", "_csrf": page.field("_csrf")}
            open_as_member(browser, profile, form).expect("Your profile has been updated")

    def use_token(self, owner: str) -> None:
        request_once(self.site.port, f"/api/v1/repos{PRIVATE}", {"Authorization": f"token {self.tokens[owner]}"})

        # git first asks without the token, and sends it after a 401. The user's own settings and proxies must not apply.
        url = f"http://{ADMIN}:{self.tokens[owner]}@127.0.0.1:{self.site.port}{PRIVATE}.git"
        environment = {"PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1", "GIT_TERMINAL_PROMPT": "0"}
        try:
            subprocess.run(["git", "ls-remote", url], env=environment, capture_output=True, timeout=PATIENCE_S, check=True)
        except subprocess.SubprocessError:
            raise Failure("git ls-remote failed") from None
