"""An HTTP client that acts as a browser: it keeps its connection and its cookies, follows redirects, and loads assets."""

import html
import http.client
import re
from dataclasses import dataclass
from http.cookiejar import CookieJar
from urllib.parse import urlencode, urljoin, urlsplit
from urllib.request import Request

PATIENCE_S = 30
MAX_REDIRECTS = 10
BROWSER_ADDRESS = "127.0.0.2"  # tells the visitors from the trial in the access log
ASSET = re.compile(r'<(?:script|img)\b[^>]*?\ssrc="([^"]+)"|<link\b(?=[^>]*"stylesheet")[^>]*?\shref="([^"]+)"')


class Failure(Exception):
    """The visitor did not get what they came for."""


@dataclass(frozen=True)
class Page:
    url: str
    status: int
    headers: http.client.HTTPMessage
    text: str

    @property
    def path(self) -> str:
        return urlsplit(self.url).path

    def expect(self, text: str) -> None:
        if text not in self.text:
            raise Failure(f"{self.path} does not show {text!r}")

    def field(self, name: str) -> str:
        """Returns the value of a form's field."""
        match = re.search(f'name="{name}" value="([^"]*)"', self.text)
        if match is None:
            raise Failure(f"{self.path} has no field {name}")
        return html.unescape(match[1])


class Browser:
    """It only ever connects to one port of the loopback address."""

    def __init__(self, port: int) -> None:
        self.origin = f"http://127.0.0.1:{port}"
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE_S, source_address=(BROWSER_ADDRESS, 0))
        self.cookies = CookieJar()
        self.cached: set[str] = set()

    def close(self) -> None:
        self.connection.close()

    def open(self, path: str, form: dict[str, str] | None = None) -> Page:
        """Goes to a page, or posts a form to it."""
        headers = {"Accept": "text/html,*/*;q=0.8"}
        if form is None:
            page = self.request(path, headers)
        else:
            form_headers = {"Content-Type": "application/x-www-form-urlencoded", "Origin": self.origin}
            page = self.request(path, headers | form_headers, urlencode(form).encode())

        for _ in range(MAX_REDIRECTS):
            if "Location" not in page.headers:
                self.load_assets(page)
                return page
            page = self.request(urljoin(page.url, page.headers["Location"]), headers)
        raise Failure(f"{path} redirects in a loop")

    def load_assets(self, page: Page) -> None:
        for source, style_sheet in ASSET.findall(page.text):
            url = urljoin(page.url, html.unescape(source or style_sheet))
            if url.startswith(self.origin + "/") and url not in self.cached:
                self.request(url, {"Accept": "*/*"})
                self.cached.add(url)

    def request(self, path: str, headers: dict[str, str], body: bytes | None = None) -> Page:
        """Sends a GET, or a POST if there is a body. A status of 400 or more is a Failure."""
        request = Request(urljoin(self.origin, path), body, headers)
        self.cookies.add_cookie_header(request)
        endpoint = f"{request.get_method()} {urlsplit(request.full_url).path}"

        try:
            answer = self.send(request, body)
            text = answer.read().decode(errors="replace")
        except (OSError, http.client.HTTPException) as error:
            self.close()
            raise Failure(f"{endpoint} got no answer: {error}") from error

        self.cookies.extract_cookies(answer, request)
        if answer.status >= 400:
            raise Failure(f"{endpoint} answered {answer.status}")
        return Page(request.full_url, answer.status, answer.headers, text)

    def send(self, request: Request, body: bytes | None) -> http.client.HTTPResponse:
        """If a reused connection closes without an answer, browsers repeat the request on a new one."""
        reused = self.connection.sock is not None
        try:
            self.connection.request(request.get_method(), request.selector, body, dict(request.header_items()))
            return self.connection.getresponse()
        except ConnectionError:
            if not reused:
                raise

        self.close()
        return self.send(request, body)


def request_once(port: int, path: str, headers: dict[str, str] | None = None, body: bytes | None = None) -> Page:
    """Sends a request as a script does, on a new connection and without cookies."""
    browser = Browser(port)
    try:
        return browser.request(path, headers or {}, body)
    finally:
        browser.close()
