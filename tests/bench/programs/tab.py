"""A browser's tab that shows the app of vite_site. It runs no JavaScript, but sends the requests that the app would.

The headers that say what a request is for are those of Chromium 156.
"""

import re
from urllib.parse import urljoin

from browser import ASSET, Browser, Failure, Page

USER_AGENT = "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/156.0.0.0 Safari/537.36"
ACCEPT = {
    "document": "text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,image/apng,*/*;q=0.8",
    "style": "text/css,*/*;q=0.1",
    "script": "*/*",
    "empty": "*/*",
}
LAZY_IMPORT = re.compile(r'import\(`(\./(\w+)-[^`]+)`\)')


class Tab:
    def __init__(self, browser: Browser, is_secure: bool) -> None:
        self.browser = browser
        self.is_secure = is_secure  # browsers send Sec-Fetch-* only over HTTPS, and to the loopback address
        self.cache: dict[str, Page] = {}
        self.chunks: dict[str, str] = {}  # the path of each view's script; empty while the page is blank

    def load(self) -> None:
        self.chunks = {}
        for script, style_sheet in ASSET.findall(self.get("/", "document").text):
            if script:
                imports = LAZY_IMPORT.findall(self.get(script, "script").text)
                self.chunks |= {view: urljoin(script, path) for path, view in imports}
            else:
                self.get(style_sheet, "style")

        if not self.chunks:
            raise Failure("the page has no views")

    def show(self, view: str) -> None:
        """If the view's script is missing, the app reloads the page. The user's click is lost."""
        try:
            self.get(self.chunks[view], "script")
        except Failure:
            self.load()
            raise
        self.get(f"/api/products?department={view}", "empty").expect("small")

    def buy(self) -> None:
        headers = self.headers("empty") | {"Content-Type": "application/json", "Origin": self.browser.origin}
        self.browser.request("/api/cart", headers, b'{"product":"small"}').expect("added")

    def get(self, path: str, destination: str) -> Page:
        headers = self.headers(destination)
        cached = self.cache.get(path)
        if cached is not None:
            if "immutable" in cached.headers.get("Cache-Control", ""):
                return cached
            headers["If-None-Match"] = cached.headers["ETag"]

        answer = self.browser.request(path, headers)
        if answer.status != 304:
            self.cache[path] = answer
        return self.cache[path]

    def headers(self, destination: str) -> dict[str, str]:
        headers = {"User-Agent": USER_AGENT, "Accept": ACCEPT[destination], "Accept-Language": "en-US,en;q=0.9"}
        if destination == "document":
            headers["Upgrade-Insecure-Requests"] = "1"
            metadata = {"Sec-Fetch-Mode": "navigate", "Sec-Fetch-Site": "none", "Sec-Fetch-User": "?1"}
        else:
            headers["Referer"] = self.browser.origin + "/"
            metadata = {"Sec-Fetch-Mode": "cors", "Sec-Fetch-Site": "same-origin"}

        if destination in ("script", "style"):
            headers["Origin"] = self.browser.origin
        if self.is_secure:
            headers |= metadata | {"Sec-Fetch-Dest": destination}
        return headers
