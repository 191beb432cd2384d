#!/usr/bin/python3
"""Chromium keeps the proxy's cookie if its name has a prefix such as __Host-."""

from urllib.parse import urlencode

from imports import harness
from haproxy import Service
from manual import Reader

# Each cookie has a proxy of its own, with these attributes.
COOKIES = {
    "__Host-plain": "Max-Age=600",
    "__host-wide": "Domain=secure.test; path=/shop; Max-Age=600",
    "__Secure-wide": "Domain=secure.test",
    "__Http-plain": "Max-Age=600",
}


class Chromium(Reader):
    def start_proxy(self, cookie, attributes):
        port = harness.free_port()
        self.succeed(f"qvtctl route haproxy shop --run --cookie {cookie} --cookie-attributes '{attributes}'"
                     f" --listen 127.0.0.1:{port} --listen-options \"ssl crt $PWD/site.pem\" &>{cookie}.log &")
        self.repeat_until(f"curl -skf https://127.0.0.1:{port}")
        return f"https://secure.test:{port}"

    def test_it_sends_each_cookie_back(self):
        service = Service("shop")
        self.addCleanup(service.close)
        self.succeed("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=secure.test -keyout - >site.pem")
        self.succeed("qvtd --store memory 2>qvtd.log &")
        self.succeed(f"qvtctl silo run --service shop --build a --address 127.0.0.1:{service.port} -- sleep 1000 &")
        sites = [self.start_proxy(*each) for each in COOKIES.items()]

        # Each page leads to the next proxy. The service records the headers of the last request.
        url = f"{sites[0]}/fail"
        for site in sites:
            url = f"{site}/?" + urlencode({"content-type": "text/html", "refresh": f"0; url={url}"})
        self.succeed("chromium --headless --no-sandbox --ignore-certificate-errors --remote-debugging-port=0"
                     f" --host-resolver-rules='MAP secure.test 127.0.0.1, MAP * ~NOTFOUND' '{url}' &>chromium.log &")

        headers = self.wait_until(lambda: service.last_failed, "the last page")
        self.assertEqual(set(COOKIES), {pair.partition("=")[0] for pair in headers.get("cookie", "").split("; ")})


if __name__ == "__main__":
    harness.main()
