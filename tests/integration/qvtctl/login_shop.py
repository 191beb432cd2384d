"""A web program whose users log in."""

import urllib.parse
import uuid

import imports  # noqa: F401
from haproxy import Handler


class Shop(Handler):
    """Keeps logins in memory. As Tomcat does, it sets a new cookie with the redirect to its login."""

    def do_GET(self):
        shop = self.server
        session = dict(urllib.parse.parse_qsl(self.headers.get("cookie", ""), separator="; ")).get("sid")
        is_new = session not in shop.logins
        if is_new:
            session = uuid.uuid4().hex
        shop.logins[session] = self.path == "/login" or shop.logins.get(session, False)

        if not shop.logins[session]:
            self.send_response(403 if self.path == "/save" else 302)
        else:
            self.send_response(shop.save_status if self.path == "/save" else 200)
        if is_new:
            self.send_header("set-cookie", f"sid={session}; Path=/")
        self.send_header("content-length", len(shop.name))
        self.end_headers()
        self.wfile.write(shop.name.encode())
