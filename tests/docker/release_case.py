"""Compose projects for `qvtctl release compose`, with the wrapper or with the agent, and their visitors."""

import http.client
import os
import re
import shutil
import subprocess
import tempfile
import threading
import time
import unittest
import urllib.request
from pathlib import Path

import imports  # noqa: F401
from harness import until
from project import ANY_LATENCY, COMPOSE, PATIENCE_S, ROOT, TAG, UserProject, docker, inspect, run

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
# With the agent, one program is the shop, the migration and the worker. Each writes what it does into a shared journal.
APP = """#!/usr/bin/python3
import http.server, os, signal, sys, time
role, version = sys.argv[1], os.environ["VERSION"]
def note(event):
    with open("/journal/events", "a") as journal:
        journal.write(f"{event} {version}\\n")
def stop(*_):
    time.sleep(float(os.environ.get("STOP_TIME", 0)))
    note(f"{role} stops")
    os._exit(0)
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(version.encode())
signal.signal(signal.SIGQUIT, stop)
note(role)
if role in ("shop", "worker", "db"):
    http.server.ThreadingHTTPServer(("", 8080), Handler).serve_forever()
while os.path.exists("/journal/hang"):
    time.sleep(0.1)
if os.path.exists("/journal/fail"):
    sys.exit("the table is locked")
"""
APP_DOCKERFILE = f"""FROM qvt-any:{TAG}
USER root
COPY app /app
STOPSIGNAL SIGQUIT
ENV VERSION=1
"""
APP_FILE = """include: [{path: compose.qvt.yaml, env_file: qvt.env}]
x-app: &app
  build: image
  volumes: ["./journal:/journal"]
services:
  shop:
    <<: *app
    command: /app shop
    secrets: [password]
    configs: [greeting]
    depends_on: {migrate: {condition: service_completed_successfully}}
  migrate:
    <<: *app
    command: /app migrate
    depends_on: {db: {condition: service_healthy}}
  worker: {<<: *app, command: /app worker}
  db:
    image: qvt-any:${QVT_TAG}
    command: sleep 1000
    init: true
    healthcheck: {test: [CMD, "true"], interval: 1s}
secrets: {password: {environment: PASSWORD}}
configs: {greeting: {content: hello for 5$$}}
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
        page = (ROOT / "docs/tasks/compose-without-agent.md").read_text()
        for old, new in ((r"shop:(\d)", rf"{NAME}:\1"), (":latest", f":{TAG}"), (r"127.0.0.1:\d+:", "127.0.0.1::"),
                         ("docker compose", " ".join(COMPOSE)), ("30s,100%:10s", f"4s,100%:1s {ANY_LATENCY}"),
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
        until(lambda: Visitors(self.proxy).visit() == "1", PATIENCE_S, "the first visit")


def volume_at(container, path):
    return next(mount["Name"] for mount in inspect(container)["Mounts"] if mount["Destination"] == path)


class WithAgent(unittest.TestCase):
    def setUp(self):
        self.project = project = UserProject()
        self.addCleanup(self.remove_images)
        self.addCleanup(project.remove)
        project.environment["BUILDX_NO_DEFAULT_ATTESTATIONS"] = "1"
        project.shell("mkdir image journal; touch journal/events image/app; chmod +x image/app")
        project.write("image/app", APP)
        # Without the label, tests that run side by side would share one image, and could not remove it.
        project.write("image/Dockerfile", f"{APP_DOCKERFILE}LABEL test={project.name}\n")
        project.write("compose.yaml", APP_FILE)
        project.write(".env", "PASSWORD=hunter2\n")
        project.write("qvt.env", "QVT_APP=shop\nQVT_APP_PORT=8080\nQVT_PUBLISH=127.0.0.1:\n")
        project.replace("--insecure", "--insecure --cache-ttl 1s", "compose.qvt.yaml")

    def remove_images(self):
        """`down --rmi` removes the names of one image side by side, and Docker sometimes fails at that."""
        for name in docker("images", "--format", "{{.Repository}}", f"{self.project.name}-*").stdout.split():
            docker("rmi", "--no-prune", name)

    def start(self, steps="100%:1s"):
        self.project.up()
        self.project.shell(f"./qvtctl policy set shop --steps {steps} {ANY_LATENCY}")
        self.proxy = self.project.compose("port qvt-proxy 8080")
        self.await_version("1")
        self.take_events()

    def await_version(self, version):
        until(lambda: self.project.shell(f"curl -s --noproxy '*' {self.proxy}", None) == version,
              PATIENCE_S, f"version {version}")

    def add_to_shop(self, *lines):
        self.project.replace("/app shop\n", "/app shop\n" + "".join(f"    {line}\n" for line in lines))

    def build(self, version):
        self.project.shell(f"sed -i s/VERSION=.*/VERSION={version}/ image/Dockerfile; docker compose build shop")

    def release(self, code=0, flags=""):
        output = self.project.shell(f"./qvtctl release compose shop {flags}", code)
        self.assertNotIn("hunter", output)
        return output

    def begin_release(self, last_line):
        """Starts a release, and returns its process when it has printed this text."""
        process = subprocess.Popen(["./qvtctl", "release", "compose", "shop", "--for", "5m"], cwd=self.project.folder,
                                   env=self.project.environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                   stderr=subprocess.STDOUT, text=True, start_new_session=True)
        self.enterContext(process)
        self.addCleanup(process.kill)
        output = ""
        while last_line not in output:
            line = process.stdout.readline()
            self.assertTrue(line, output)
            output += line
        return process

    def end_release(self, process, code):
        output = process.stdout.read()
        self.assertEqual(code, process.wait(), output)
        return output

    def take_events(self, *awaited):
        journal = self.project.folder / "journal/events"
        until(lambda: all(journal.read_text().count(event) >= awaited.count(event) for event in awaited),
              PATIENCE_S, f"the events {awaited}")
        events = journal.read_text().splitlines()
        journal.write_text("")
        return events
