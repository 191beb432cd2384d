#!/usr/bin/python3
"""Follows docs/tasks/compose.md with a shop whose image has no shell, while visitors log in and buy.

The shop keeps its logins in memory, and has no cookie of its own. So the test adds pins as docs/tasks/memory.md says.
"""

import http.client
import os
import re
import shutil
import tempfile
import threading
import time
import unittest
import urllib.request
from pathlib import Path

from project import COMPOSE, ROOT, TAG, docker, run, until

NAME = f"qvt-test-{os.getpid()}"
ADD_PINS = (("--cookie visitor", "--cookie visitor --pin"), ("stop_grace_period: 150s", "stop_grace_period: 31m"),
            ("--, /shop", "--pin-idle, 5s, --, /shop"))
SHOP = """#!/usr/bin/python3
import http.server, os, signal, uuid
if "DEAF" in os.environ:
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
logins = set()
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        _, page, *login = self.path.split("/")
        status, text = 200, os.environ["VERSION"]
        if page == "login":
            logins.add(text := str(uuid.uuid4()))
        elif page == "cart":
            status = 401 if login[0] not in logins else 500 if "BROKEN" in os.environ else 200
        self.send_response(status)
        self.end_headers()
        self.wfile.write(text.encode() + b" ")
http.server.ThreadingHTTPServer(("", int(os.environ.get("PORT", 8080))), Handler).serve_forever()
"""
DOCKERFILE = f"""FROM qvt-any:{TAG}
USER root
RUN rm /usr/bin/qvtctl /usr/bin/curl /bin/bash /bin/dash /bin/sh
USER 10070
COPY shop /shop
ARG VERSION
ENV VERSION=$VERSION
"""


class Visitors:
    """Each visitor logs in, and looks at the cart ten times. `answers` has the versions that they saw, and the errors."""

    def __init__(self, address):
        self.url, self.answers, self.has_ended = f"http://{address}", [], False
        self.threads = [threading.Thread(target=self.come_and_go) for _ in range(10)]

    def visit(self):
        browser = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())
        try:
            login = browser.open(f"{self.url}/login", timeout=30).read().decode().strip()
            for _ in range(10):
                time.sleep(0.2)
                self.answers.append(browser.open(f"{self.url}/cart/{login}", timeout=30).read().decode().strip())
        except (OSError, http.client.HTTPException) as error:
            self.answers.append(str(error))
        return self.answers[-1]

    def come_and_go(self):
        while not self.has_ended:
            self.visit()

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self.answers

    def __exit__(self, *_):
        self.has_ended = True
        for thread in self.threads:
            thread.join()


class Release(unittest.TestCase):
    def setUp(self):
        self.folder = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.folder)
        self.environment = {**os.environ, "COMPOSE_PROJECT_NAME": NAME}
        (self.folder / "shop").write_text(SHOP)
        (self.folder / "shop").chmod(0o755)
        (self.folder / "Dockerfile").write_text(DOCKERFILE)
        for version in 1, 2:
            self.build_image(version, version)
            self.addCleanup(docker, "rmi", "-f", f"{NAME}:{version}")
        page = (ROOT / "docs/tasks/compose.md").read_text()
        for old, new in ((r"shop:(\d)", rf"{NAME}:\1"), (":latest", f":{TAG}"), (r"127.0.0.1:\d+:", "127.0.0.1::"),
                         ("docker compose", " ".join(COMPOSE)), ("30s,100%:10s", "4s,100%:1s"),
                         ("--insecure", "--insecure --cache-ttl 1s"), *ADD_PINS):
            page, count = re.subn(old, new, page)
            self.assertGreater(count, 0, f"the page lacks {old}")
        file, self.start, self.upgrade = re.findall(r"(?ms)^```\w+\n(.*?)^```", page)
        self.file = self.folder / "compose.yaml"
        self.file.write_text(file)
        self.addCleanup(self.compose, "--profile released down -v --timeout 0")

    def build_image(self, tag, version):
        docker("build", "-t", f"{NAME}:{tag}", "--build-arg", f"VERSION={version}", self.folder)

    def shell(self, command, code=0):
        done = run("sh", "-ec", f"exec 2>&1; {command}", cwd=self.folder, env=self.environment, check=False, timeout=600)
        self.assertEqual(code, done.returncode, done.stdout)
        return done.stdout

    def compose(self, words):
        return self.shell(f"{' '.join(COMPOSE)} {words}").strip()

    def containers(self):
        return set(self.compose("ps -a -q shop").split())

    def release(self, code, old, new, flags=""):
        self.file.write_text(self.file.read_text().replace(old, new))
        return self.shell(f"./qvtctl release compose shop {flags}", code)

    def start_shop(self):
        """Docker chooses the ports, so the test asks for them after `up`."""
        before, up, after = self.start.partition("up -d\n")
        self.shell(before + up)
        self.environment["QVT_ENDPOINTS"] = self.compose("port qvtd 7070")
        self.assertIn("is current", self.shell(after))
        self.proxy = self.compose("port proxy 8000")
        until(lambda: Visitors(self.proxy).visit() == "1", "the first visit")


class Quick(Release):
    def test_a_good_release_logs_nobody_out_and_a_bad_one_is_removed(self):
        self.start_shop()
        first = self.containers()
        with Visitors(self.proxy) as answers:
            print(self.shell(self.upgrade))
            good = self.containers()
            self.compose("up -d")
        self.assertEqual(({"1", "2"}, 1, set()), (set(answers), len(good), first & good))
        print(f"0 of {len(answers)} requests of users with a login failed")

        self.shell("./qvtctl policy set shop --steps 50%:1h,100%")
        with Visitors(self.proxy):
            print(output := self.release(21, "QVT_SERVICE:", "BROKEN: x\n      QVT_SERVICE:"))
        self.assertRegex(output, r"(?s)rolled back: .*answered 500 .*ends with:\n  \| ")
        self.assertEqual((good, "2"), (self.containers(), Visitors(self.proxy).visit()))


class Slow(Release):
    def test_scales_standbys_reverts_and_builds_that_do_not_start(self):
        self.start_shop()
        with Visitors(self.proxy) as answers:
            self.assertIn("is current", self.release(0, "stop_grace", "scale: 2\n    stop_grace"))
            first = self.containers()
            self.assertEqual(2, len(first))
            self.assertIn("ValueError", self.release(21, "QVT_SERVICE:", "PORT: x\n      QVT_SERVICE:"))
            self.assertIn("has not come up", self.release(1, "PORT: x", "PORT: 9999", "--start-timeout 10s"))
            self.release(22, "PORT: 9999", "OTHER: x", "--for 0")
            self.assertIn("standby", self.release(0, "scale: 2", "scale: 1", "--keep"))
            self.assertEqual(1, len(self.containers() ^ first))
            self.assertIn("takes no steps", self.release(0, "OTHER: x", ""))
            self.assertLess(self.containers(), first)
            self.build_image(1, "rebuilt")
            self.release(0, "", "")
        self.assertEqual({"1", "rebuilt"}, set(answers))

    def test_a_container_that_is_ending_starts_again_and_one_that_hangs_is_killed(self):
        self.start_shop()
        first = self.containers()
        docker("kill", "--signal", "TERM", *first)
        until(lambda: "DRAINING" in self.shell("./qvtctl silo list"), "the drain")
        self.release(0, "", "")
        until(lambda: Visitors(self.proxy).visit() == "1", "a visit")
        self.shell("./qvtctl policy set shop --steps 50%:1h,100%")
        with Visitors(self.proxy):
            self.release(21, "QVT_SERVICE:", "BROKEN: x\n      DEAF: x\n      QVT_SERVICE:")
        self.assertEqual(first, self.containers())

    def test_files_that_cannot_work_and_containers_from_a_plain_up(self):
        self.start = self.start.replace("./qvtctl release compose shop", f"{' '.join(COMPOSE)} up -d shop; echo is current")
        self.start_shop()
        text, first = self.file.read_text(), self.containers()
        for line, error in (("container_name: one", "container_name"), ('ports: ["81:80"]', "publishes"),
                            ('ports: ["127.0.0.1:81:80"]', "publishes"), ("network_mode: host", "host's network")):
            self.assertIn(error, self.release(2, "stop_grace_period: 31m", line))
            self.file.write_text(text)
        self.assertIn("without a value", self.release(2, "QVT_BUILD:", "QVT_BUILD: fixed"))
        self.shell("./qvtctl release compose shops", 3)
        with Visitors(self.proxy) as answers:
            self.release(0, "QVT_BUILD: fixed", "QVT_BUILD:")
        self.assertEqual(({"1"}, set()), (set(answers), first & self.containers()))


if __name__ == "__main__":
    unittest.main(defaultTest="Quick", verbosity=2)
