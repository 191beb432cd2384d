"""A single-page app, which Vite builds and Express serves. Its users keep their tabs open during a release.

The new build has one changed word. That renames the main script, and each chunk that imports it.
"""

import random
import shutil
from pathlib import Path

import processes
from browser import Browser, request_once
from processes import SceneError
from program import Program, Site
from tab import Tab

SOURCE = Path(__file__).resolve().parent / "vite_site"
DEPARTMENTS = """bags bikes books cameras chairs clocks coffee games garden hats lamps maps
                 music paint pens phones plants rugs shirts shoes soap tea tools toys""".split()


def replace_text(file: Path, old: str, new: str) -> None:
    text = file.read_text()
    if old not in text:
        raise SceneError(f"{file.name} does not contain {old}")
    file.write_text(text.replace(old, new))


class Vite(Program):
    name = "vite"
    check_path = "/"
    trial_path = "/"
    login_test = None
    login_cookie = None
    crawled_paths = ["/", "/robots.txt"]
    think_time_s = 6
    warm_up_actions = 500
    is_secure = True

    def __init__(self, site: Site) -> None:
        super().__init__(site)
        self.tabs: dict[Browser, Tab] = {}

    def make_build(self, folder: Path, port: int, fault: str | None) -> list[str]:
        shutil.copytree(SOURCE, folder, ignore=shutil.ignore_patterns("node_modules"), dirs_exist_ok=True)
        (folder / "node_modules").symlink_to(SOURCE / "node_modules")

        if fault == "no-api":
            # Only the server changes. So nothing makes a tab reload, and a reload gets 304.
            shutil.copytree(self.site.folder / "old/dist", folder / "dist")
            replace_text(folder / "server.js", "/api/cart", "/api/basket")
        else:
            self.bundle(folder)

        for script in folder.glob("dist/assets/*.js"):
            is_main = script.name.startswith("index-")
            if (fault == "no-script" and is_main) or (fault == "no-chunks" and not is_main):
                script.unlink()

        return ["env", "NODE_ENV=production", "node", str(folder / "server.js"), str(port)]

    def bundle(self, folder: Path) -> None:
        view = (folder / "view.js").read_text()
        (folder / "src/views").mkdir()
        for department in DEPARTMENTS:
            (folder / f"src/views/{department}.js").write_text(view.replace("DEPARTMENT", department))

        if folder.name == "new":
            replace_text(folder / "src/main.js", "Welcome", "Hello")
        processes.run([str(SOURCE / "node_modules/.bin/vite"), "build", str(folder)], self.site.setup_log)

    def log_in(self, browser: Browser, member: str) -> None:
        """The app has no accounts, so this only opens the tab."""
        self.tabs[browser] = Tab(browser, self.is_secure)
        self.tabs[browser].load()

    def act(self, browser: Browser, member: str) -> None:
        tab = self.tabs[browser]
        [action] = random.choices(["show", "buy", "reload"], weights=[60, 35, 5])
        if action == "reload" or not tab.chunks:
            tab.load()
        elif action == "show":
            tab.show(random.choice(DEPARTMENTS))
        else:
            tab.buy()

    def use_token(self, owner: str) -> None:
        request_once(self.site.port, "/api/stock", {"Authorization": f"Bearer token-of-{owner}", "Accept": "application/json"})


class ViteWithOldAssets(Vite):
    """The new build also serves the assets of the old one."""

    name = "vite-old-assets"

    def bundle(self, folder: Path) -> None:
        super().bundle(folder)
        if folder.name == "new":
            shutil.copytree(self.site.folder / "old/dist/assets", folder / "dist/assets", dirs_exist_ok=True)


class ViteWithoutTls(Vite):
    """The tabs act as on a site with plain HTTP."""

    name = "vite-plain-http"
    is_secure = False
