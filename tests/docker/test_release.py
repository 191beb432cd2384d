#!/usr/bin/python3
"""Tests the rules of docs/reference/release-compose.md. `./dev soak compose` runs the classes whose names begin with Slow.

The tests of the wrapper follow docs/tasks/compose-without-agent.md while visitors log in and buy. The image has no shell.
The shop keeps its logins in memory, and has no cookie of its own. So the test adds pins as docs/tasks/memory.md says.
"""

import http.client
import os
import re
import shutil
import signal
import subprocess
import tempfile
import threading
import time
import unittest
import urllib.request
from pathlib import Path

from project import COMPOSE, ROOT, TAG, UserProject, docker, inspect, run, until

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
        self.assertRegex(output, r"(?s)ROLLED_BACK.*ends with:\n  \| .*rolled back: [^\n]*answered 500 ")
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
        self.assertEqual({"1"}, set(answers))

        # A revert ends the pins, so it would log visitors out.
        self.assertIn("takes no steps", self.release(0, "OTHER: x", ""))
        self.assertLess(self.containers(), first)
        with Visitors(self.proxy) as answers:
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

    def test_a_migration_runs_first_and_an_anonymous_volume_is_named(self):
        self.file.write_text(self.file.read_text().replace('qvtctl:ro"', 'qvtctl:ro", /uploads'))
        self.start_shop()
        first = self.containers()
        volume = volume_at(*first, "/uploads")
        migration = ("    labels: {revision: two}\n    depends_on: {migrate: {condition: service_completed_successfully}}\n"
                     f"  migrate: {{image: '{NAME}:2', command: ls /missing, profiles: [released]}}\n  proxy:")
        self.assertRegex(self.release(1, "  proxy:", migration), r"(?s)\| ls: .*migrate has failed with the exit code 2")
        self.assertEqual(first, self.containers())

        self.assertRegex(self.release(0, "/missing", "/"), f"(?s)running the migration.*warning: .*/uploads.*{volume}")
        docker("volume", "rm", volume)
        self.assertNotIn("migration", self.release(0, "", ""))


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
        project.write("image/Dockerfile", APP_DOCKERFILE)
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
        self.project.shell(f"./qvtctl policy set shop --steps {steps}")
        self.proxy = self.project.compose("port qvt-proxy 8080")
        self.await_version("1")
        self.take_events()

    def await_version(self, version):
        until(lambda: self.project.shell(f"curl -s --noproxy '*' {self.proxy}", None) == version, f"version {version}")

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
        until(lambda: all(journal.read_text().count(event) >= awaited.count(event) for event in awaited), f"the events {awaited}")
        events = journal.read_text().splitlines()
        journal.write_text("")
        return events


class Agent(WithAgent):
    def test_files_that_cannot_work_are_refused(self):
        for setting, error in (("container_name: one", "container_name"), ('ports: ["81:80"]', "publishes a port"),
                               ("network_mode: bridge", "network_mode"), ("network_mode: 'service:db'", "another container's"),
                               ("networks: {back: {ipv4_address: 10.9.9.9}}", "ipv4_address"),
                               ("pre_start: [{command: /app migrate}]", "pre_start"),
                               ("networks: [back]", "shares no network with qvt-agent")):
            self.project.write("more.yaml", f"services: {{shop: {{{setting}}}}}\nnetworks: {{back: }}\n")
            self.assertIn(error, self.release(2, "-f compose.yaml -f more.yaml"))
        self.project.write("more.yaml", "services: {worker: {network_mode: 'service:shop'}}")
        self.assertIn("worker would lose its network", self.release(2, "-f compose.yaml -f more.yaml"))
        self.assertIn("agent compose worker:PORT", self.project.shell("./qvtctl release compose worker", 2))
        self.assertIn("qvt-agent does not run", self.release(1))
        self.assertEqual(set(), self.project.containers())

    def test_a_release_keeps_uploads_migrates_first_and_updates_the_worker_last(self):
        project = self.project
        project.replace("USER root", "USER root\nVOLUME /uploads /scratch", "image/Dockerfile")
        self.add_to_shop("tmpfs: [/scratch]", "post_start: [{command: touch /started}]",
                         "pre_stop: [{command: [sh, -c, '/app $$HOOK'], environment: {HOOK: pre_stop}}]")
        self.start()
        project.compose("exec -T shop sh -c 'echo photo >/uploads/file'")
        before, db, volume = project.containers(), project.containers("db"), volume_at(*project.containers("shop"), "/uploads")

        project.replace("hunter2", "hunter3", ".env")
        output = self.release(0, "--empty-volume /uploads/")
        self.assertEqual(["secret password"], re.findall(r"the (\w+ \w+) has changed", output))

        self.build(2)
        refusal = self.release(2)
        self.assertRegex(refusal, r"\.\.\. --empty-volume /uploads`$")
        self.assertEqual((before, []), (project.containers(), self.take_events()))
        project.write("compose.override.yaml", refusal.split("\n\n")[1])

        project.write("journal/fail", "")
        self.assertRegex(self.release(1), r"(?s)\| the table is locked.*migrate has failed.*do not run `docker compose up`")
        self.assertEqual(["migrate 2"], self.take_events())

        project.shell("rm journal/fail")
        project.replace("sleep 1000", "sleep 2000")
        self.assertIn("may bypass", self.release())
        self.assertEqual(["migrate 2", "shop 2", "pre_stop 1", "shop stops 1", "worker stops 1", "worker 2"],
                         self.take_events("worker 2"))
        self.assertEqual("photo\nhunter3hello for 5$",
                         project.compose("exec -T shop cat /uploads/file /run/secrets/password /greeting /started"))
        self.assertEqual(db, project.containers("db"))

        project.shell("./qvtctl policy set shop --steps 0%:approval,100%:1s")
        self.build(3)
        release = self.begin_release("approv")
        project.shell("./qvtctl rollout rollback shop")
        self.assertRegex(self.end_release(release, 21), r"migration stays \(migrate\).*still names the bad image.*\n$")
        self.release(21)
        self.assertEqual(["migrate 3", "shop 3", "pre_stop 3", "shop stops 3"], self.take_events())
        project.shell(f"docker compose rm -sf shop; docker volume rm {volume}")


class SlowAgent(WithAgent):
    def test_a_revert_runs_no_migration_and_scales_stay(self):
        project = self.project
        self.add_to_shop("deploy: {replicas: 2}")
        project.replace("build: image", "build: image\n  image: ${COMPOSE_PROJECT_NAME}-shop")
        project.replace("  db:\n", "  idle: {<<: *app, command: /app worker}\n  other: {<<: *app, command: /app db}\n  db:\n")
        project.shell("echo QVT_AGENT_FLAGS=other:8080 >>qvt.env")
        self.build(1)
        self.start()
        project.shell("docker compose up -d --no-deps --scale worker=2 worker; docker compose stop idle db")
        untouched = project.containers("idle other db")

        with Visitors(self.proxy) as answers:
            self.build(2)
            output = self.release()
            self.assertIn("starting the dependency db", output)
            self.assertNotIn("bypass", output)
            self.assertIn("migrate 2", self.take_events("worker 2", "worker 2"))
            released = project.containers()
            project.compose("up -d --scale worker=2 shop worker")
            self.assertEqual((released, 4), (project.containers(), len(project.containers("shop worker"))))

            self.build(1)
            project.replace("replicas: 2", "replicas: 1")
            self.assertIn("takes no steps", self.release())
            self.assertNotIn("migrate 1", self.take_events("worker 1", "worker 1"))
        self.assertEqual(({"1", "2"}, 1), (set(answers), len(project.containers("shop"))))
        self.assertEqual(untouched, project.containers("idle other db"))

    def test_optional_and_hanging_migrations_and_changed_configs(self):
        project = self.project
        project.replace("{db: {", "{seed: {condition: service_completed_successfully, required: false}, db: {")
        project.replace("  db:\n", "  seed: {<<: *app, command: sh -c '/app seed; false', profiles: [seed]}\n  db:\n")
        project.replace("{environment: PASSWORD}", "{file: .env}")
        self.add_to_shop("environment: {STOP_TIME: 12}", "stop_grace_period: 1m")
        self.start()
        self.assertNotIn("has changed", self.release())
        project.replace("hello", "welcome")
        project.replace("hunter2", "hunter3", ".env")
        self.assertRegex(self.release(), "(?s)config greeting has changed.*secret password has changed.*change a label")

        self.add_to_shop("labels: {revision: two}")
        project.write("journal/hang", "")
        self.assertRegex(self.release(1, "--start-timeout 10s"), "(?s)leaving out seed.*migrate has not ended")
        release = self.begin_release("runs already")
        project.shell("rm journal/hang")
        self.end_release(release, 0)
        self.assertEqual(["migrate 1", "shop 1", "shop stops 1"], self.take_events())

        self.build(2)
        project.environment["COMPOSE_PROFILES"] = "seed"
        project.compose("kill shop")
        self.assertIn("warning: the migration seed has failed", self.release())
        self.assertEqual(["seed 2", "migrate 2", "shop 2", "worker stops 1", "worker 2"], self.take_events("worker 2"))

    def test_a_plain_up_leaves_a_way_back_and_workers_get_no_untried_image(self):
        project = self.project
        self.start("0%:approval,100%:1s")
        self.build(2)
        project.compose("up -d")
        self.await_version("2")

        self.build(3)
        with Visitors(self.proxy) as answers:
            release = self.begin_release("approv")
            project.shell("./qvtctl rollout rollback shop")
            self.end_release(release, 21)
        self.assertEqual({"2"}, set(answers))

        workers = project.containers("worker")
        self.build(4)
        release = self.begin_release("approv")
        self.build(5)
        project.shell("./qvtctl rollout approve shop")
        self.assertIn("changed during the release", self.end_release(release, 1))
        self.assertEqual(workers, project.containers("worker"))

    def test_builds_that_do_not_start_leave_no_container(self):
        project = self.project
        self.start("0%:approval,100%:1s")
        project.write("compose.override.yaml", "services: {shop: {command: sleep 1000, init: true}}")
        project.shell("docker compose up -d; rm compose.override.yaml")
        until(lambda: "RUNNING" in project.shell("./qvtctl rollout list"), "the rollout")
        self.assertIn("rejecting build", self.release())
        self.await_version("1")

        good = project.containers("shop")
        self.add_to_shop("post_start: [{command: 'false'}]")
        self.assertIn("no new container of shop is left", self.release(1))
        self.assertEqual((1, good), (len(good), project.containers("shop")))

    def test_a_release_ends_without_its_agent_and_the_next_run_finishes_it(self):
        project = self.project
        self.start("0%:approval,100%:1s")
        self.build(2)
        with Visitors(self.proxy) as answers:
            release = self.begin_release("approv")
            project.compose("kill qvt-agent")
            self.assertIn("qvt-agent does not run", self.end_release(release, 1))
        self.assertEqual({"1"}, set(answers))

        project.compose("up -d --no-deps qvt-agent")
        release = self.begin_release("approv")
        project.shell("./qvtctl rollout approve shop")
        self.end_release(release, 0)
        self.assertEqual(["migrate 2", "shop 2", "shop stops 1", "worker stops 1", "worker 2"], self.take_events("worker 2"))

    def test_ctrl_c_leaves_no_sample_behind(self):
        """A script before the real docker sends the signal, just when the sample exists."""
        project = self.project
        self.start()
        project.replace("USER root", "USER root\nVOLUME /new", "image/Dockerfile")
        self.build(2)
        self.assertIn("  shop-new: {}\n", self.release(2))

        before, real = project.containers(), shutil.which("docker")
        project.write("docker", f"""#!/bin/bash
{real} "$@" || exit
if [[ $* = *--no-start* ]]; then
    {real} inspect -f '{{{{range .Mounts}}}}{{{{.Name}}}}{{{{end}}}}' {project.name}-shop-2 >volume
    kill -INT -- -$PPID
fi
""")
        project.shell("chmod +x docker")
        project.environment["PATH"] = f"{project.folder}:{os.environ['PATH']}"
        # A shell may have told this test to ignore the signal, and the release would inherit that.
        signal.signal(signal.SIGINT, signal.default_int_handler)
        self.end_release(self.begin_release("interrupted"), -signal.SIGINT)

        volume = project.shell("cat volume")
        self.assertEqual((before, 64), (project.containers(), len(volume)))
        self.assertNotIn(volume, docker("volume", "ls").stdout)


if __name__ == "__main__":
    unittest.main(defaultTest=["Quick", "Agent"], verbosity=2)
