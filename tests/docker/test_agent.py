#!/usr/bin/python3
"""Runs `qvtctl agent compose` from compose.qvt.yaml beside real containers. The classes run side by side."""

import http.client
import json
import subprocess
import sys
import threading
import unittest
import urllib.request
from contextlib import contextmanager

from imports import harness
import podman_socket
import side_by_side
from project import TAG, UserProject, docker, inspect

SHOP = """
import http.server, os, signal, socket
signal.signal(signal.SIGHUP, lambda *_: None)
signal.signal(signal.SIGTERM, lambda *_: os._exit(1))
signal.signal(signal.SIGINT, lambda *_: None)
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/crash":
            os._exit(3)
        if self.path == "/close-port":
            os.execvp("sh", ["sh", "-c", "until test -e /tmp/crash; do sleep 0.1; done; exit 3"])
        self.send_response(500 if os.environ["VERSION"] == "broken" else 200)
        self.end_headers()
        self.wfile.write(f"{os.environ['VERSION']} {socket.gethostname()}".encode())
http.server.ThreadingHTTPServer(("", 8080), Handler).serve_forever()
"""
FILE = f"""
include: [{{path: [compose.qvt.yaml, agent.yaml], env_file: qvt.env}}]
networks: {{back: {{}}}}
x-app: &app
  image: qvt-any:{TAG}
  command: ${{COMMAND:-python3 /shop.py}}
  environment: {{VERSION: "${{VERSION:-1}}"}}
  volumes: ["./shop.py:/shop.py:ro"]
services:
"""


class AgentCase(unittest.TestCase):
    def start(self, services, agent_flags=""):
        self.project = UserProject()
        self.addCleanup(self.project.remove)
        self.compose = self.project.compose
        self.project.write("shop.py", SHOP)
        (self.project.folder / "shop.py").chmod(0o644)
        self.project.write("compose.yaml", FILE + services)
        self.project.write("agent.yaml", "services: {qvt-agent: {hostname: chosen}}")
        self.project.write("qvt.env", "QVT_APP=shop\nQVT_APP_PORT=8080\nQVT_PUBLISH=127.0.0.1:\n"
                           f"QVT_PROXY_FLAGS=--cookie visitor --pin\nQVT_AGENT_FLAGS={agent_flags}\n")
        self.adapt_project()
        self.project.up()
        self.agent, self.proxy, self.tracker = (self.name(f"qvt-{part}-1") for part in ("agent", "proxy", "tracker"))
        self.find_ports()

    def adapt_project(self):
        """A subclass changes the project here, before it starts."""

    def name(self, container):
        return f"{self.project.name}-{container}"

    def find_ports(self):
        self.url = "http://" + docker("port", self.proxy, "8080").stdout.strip()
        self.project.environment["QVT_ENDPOINTS"] = docker("port", self.tracker, "7070").stdout.strip()

    def wait(self, condition, what):
        try:
            return harness.until(condition, 60, what)
        except AssertionError:
            print(self.compose("logs --tail 30 qvt-agent qvt-proxy"), self.qvtctl("silo list"), sep="\n")
            raise

    def qvtctl(self, words):
        return self.project.shell(f"./qvtctl {words} --timeout 60s 2>/dev/null")

    def silos(self):
        return {silo["siloId"]: silo for silo in json.loads(self.qvtctl("silo list -o json")).get("silos", [])}

    def await_status(self, container, status):
        short_id = inspect(container)["Id"][:12]
        found = self.wait(lambda: [silo for name, silo in self.silos().items()
                                   if name.endswith(short_id) and silo["status"].endswith(status)], f"{container} is {status}")
        return found[0]

    def await_crash(self, container):
        """If the port closes before Docker reports the end, the silo withdraws first. It is then briefly DEAD without a crash."""
        self.wait(lambda: "crashedAt" in self.await_status(container, "DEAD"), f"the crash of {container} is reported")

    def await_log(self, text):
        self.wait(lambda: text in docker("logs", self.agent).stderr, f"the agent logs '{text}'")

    def add_build(self, variables):
        """Starts one more container of the shop, and returns it."""
        before = self.project.containers("shop")
        self.project.shell(f"{variables} docker compose up -d --no-deps --no-recreate --scale shop={len(before) + 1} shop")
        return (self.project.containers("shop") - before).pop()

    def browser(self):
        return urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())

    def get(self, browser=None):
        try:
            with (browser or self.browser()).open(self.url, timeout=30) as answer:
                return answer.read().decode()
        except (OSError, http.client.HTTPException) as error:
            return str(error)

    def await_version(self, version):
        self.wait(lambda: self.get().split()[0] == version, f"version {version} serves")

    @contextmanager
    def visits(self, browser=None):
        """Collects the answers that one visitor gets, or else those of ever new visitors."""
        answers, has_ended = set(), threading.Event()

        def visit():
            while not has_ended.wait(0.02):
                answers.add(self.get(browser))

        thread = threading.Thread(target=visit)
        thread.start()
        try:
            yield answers
        finally:
            has_ended.set()
            thread.join()


class Containers(AgentCase):
    def test_only_the_named_services_get_silos(self):
        self.start(f"""
  shop: {{<<: *app, scale: 2}}
  worker: {{<<: *app, command: sleep 600}}
  my_api: {{<<: *app, container_name: "${{COMPOSE_PROJECT_NAME}}_my_api", healthcheck: {{test: [CMD, "false"]}}}}
  long: {{<<: *app, container_name: "${{COMPOSE_PROJECT_NAME}}-{"Long" * 20}"}}
  apart: {{<<: *app, networks: [back]}}
  deaf: {{<<: *app, command: sleep 600, healthcheck: {{test: [CMD, "true"], interval: 2s}}}}
  wrapped: {{<<: *app, command: qvtctl silo run --port 8080 --service wrapped -- sleep 600}}
""", "my_api:8080 long:8080 apart:8080 deaf:8080 wrapped:8080 typo:80")
        self.compose("run --rm shop false", 1)
        self.compose("run -d shop")

        self.await_log("shares no network with the agent")
        self.await_log("deaf-1: the silo stays JOINING until the container takes connections on port 8080")
        self.await_log("wrapped-1: the agent registers no silo")
        self.await_log("no container of the service typo")
        expected = [("apart", "JOINING"), ("deaf", "JOINING"), ("long", "ACTIVE"), ("my_api", "ACTIVE"),
                    ("shop", "ACTIVE"), ("shop", "ACTIVE")]
        self.wait(lambda: sorted((silo["service"], silo["status"].removeprefix("SILO_STATUS_"))
                                 for silo in self.silos().values()) == expected, "each container has its silo")

        docker("rename", self.name("shop-1"), self.name("renamed"))
        self.wait(lambda: self.await_status(self.name("renamed"), "ACTIVE")["address"] == self.name("renamed"), "a new name")

        self.assertIn("group_add", self.compose("run --rm --user 1234:1234 qvt-agent", 1))
        self.assertIn("cannot find Docker's socket", self.compose("run --rm -e DOCKER_HOST=unix:///none qvt-agent", 1))
        self.assertIn("no Compose project", self.project.shell(
            f"docker run --rm --network none -u 0 --volumes-from {self.agent} qvt-any:{TAG} qvtctl agent compose a:1", 1))
        self.assertRegex(self.project.shell("./qvtctl agent compose a:1", 1), "not in a Docker container|does not know the agent")
        for words in ("shop", "shop:0", "shop:http", ":80", "shop:80:8080", "shop:80 shop:81"):
            self.assertRegex(self.project.shell(f"./qvtctl agent compose {words}", 2), "not SERVICE:PORT|given twice")

    def test_an_agent_warns_before_it_creates_a_second_cluster(self):
        self.start("  shop: *app")
        self.await_status(self.name("shop-1"), "ACTIVE")
        self.assertNotIn("new cluster", docker("logs", self.agent).stderr)

        self.agent = self.compose("run -d -e QVT_CLUSTER=prdo qvt-agent").split()[-1]
        self.await_log("the first silo will create the new cluster 'prdo'")


class Health(AgentCase):
    def test_a_silo_follows_health_pauses_signals_and_crashes(self):
        self.start("  shop: {<<: *app, scale: 2, healthcheck: {test: [CMD, test, -e, /tmp/well], interval: 1s, retries: 1}}")
        first, second = self.name("shop-1"), self.name("shop-2")
        self.await_log("shop-1: the silo stays JOINING until")
        docker("exec", second, "touch", "/tmp/well")
        self.await_status(second, "ACTIVE")
        self.await_status(first, "JOINING")

        for command, status in (("exec {} touch /tmp/well", "ACTIVE"), ("exec {} rm /tmp/well", "JOINING"),
                                ("exec {} touch /tmp/well", "ACTIVE"), ("pause {}", "JOINING"), ("unpause {}", "ACTIVE"),
                                ("kill -s INT {}", "JOINING"), ("restart {}", "ACTIVE"), ("stop {}", "DEAD")):
            docker(*command.format(first).split())
            self.assertNotIn("crashedAt", self.await_status(first, status), command)

        # If a silo drained before it left, an agent that ends in between would leave that drain to the restarted container.
        self.assertNotIn("DRAINING", self.await_status(first, "DEAD").get("scheduling", ""))

        docker("exec", second, "rm", "/tmp/well")
        self.await_log("shop-2: the silo goes on serving")
        self.await_version("1")

        docker("stop", self.agent)
        docker("exec", second, "touch", "/tmp/well")
        self.wait(lambda: inspect(second)["State"]["Health"]["Status"] == "healthy", "Docker's check passes")
        docker("start", self.agent)
        self.wait(lambda: not self.await_status(second, "ACTIVE").get("unhealthy"), "the next agent reports the recovery")

        docker("kill", "-s", "HUP", second)
        docker("exec", second, "curl", "--noproxy", "*", "localhost:8080/crash", check=False)
        self.await_crash(second)

        docker("start", first)
        self.await_status(first, "ACTIVE")
        docker("exec", first, "curl", "--noproxy", "*", "localhost:8080/close-port", check=False)
        self.assertNotIn("crashedAt", self.await_status(first, "JOINING"))
        docker("exec", first, "touch", "/tmp/crash", check=False)
        self.await_crash(first)


class AnswersOfPodman(AgentCase):
    def adapt_project(self):
        path, variables = self.project.folder / "podman.sock", self.project.environment
        self.enterContext(podman_socket.serve(path, variables["QVT_DOCKER_SOCKET"]))
        variables["QVT_DOCKER_SOCKET"] = str(path)

        # The socket belongs to the user who runs the test.
        self.project.write("agent.yaml", f"services: {{qvt-agent: {{user: '{path.stat().st_uid}'}}}}")

    def test_containers_register_and_follow_their_health(self):
        self.start("  shop: {<<: *app, scale: 2, healthcheck: {test: [CMD, test, -e, /tmp/well], interval: 1s, retries: 1}}")
        first, second = self.name("shop-1"), self.name("shop-2")
        for container in first, second:
            docker("exec", container, "touch", "/tmp/well")
            self.wait(lambda: inspect(container)["State"]["Health"]["Status"] == "healthy", "Docker's check passes")
            self.await_status(container, "ACTIVE")

        docker("exec", first, "rm", "/tmp/well")
        self.await_status(first, "JOINING")


class Builds(AgentCase):
    def test_bad_builds_are_rolled_back_and_a_lone_build_always_serves(self):
        self.start("  shop: {<<: *app, restart: always}", "--ttl 6s")
        self.await_version("1")

        self.qvtctl("policy set shop --steps 50%:1h,100%:1s")
        looping = self.add_build("COMMAND=false")
        self.wait(lambda: "ROLLED_BACK" in self.qvtctl("rollout list"), "the crash loop is rolled back")
        docker("rm", "-f", looping)

        broken = self.add_build("VERSION=broken")
        self.await_status(broken, "ACTIVE")
        docker("kill", self.agent)
        with self.visits():
            self.wait(lambda: self.qvtctl("rollout list").count("ROLLED_BACK") == 2, "the failing build is rolled back")
        self.wait(lambda: all(self.get().startswith("1 ") for _ in range(20)), "its visitors go back")
        docker("rm", "-f", broken)

        # The first health check never comes.
        self.project.replace("restart: always", 'healthcheck: {test: [CMD, "true"], interval: 1h}')
        self.qvtctl("policy set shop --steps 0%:approval,100%:1s")
        self.project.shell("VERSION=2 docker compose up -d")
        self.await_version("2")

        self.qvtctl("rollout rollback shop")
        self.project.shell("VERSION=2 docker compose up -d --force-recreate shop")
        self.await_version("2")

        self.compose("restart")
        self.find_ports()
        self.await_version("2")


class Absence(AgentCase):
    def kill_agent(self):
        """Returns when the leases have lapsed. A later and longer lease shows that."""
        docker("kill", self.agent)
        self.qvtctl("silo register clock --address 127.0.0.1:1 --type Clock=1 --ttl 7s")
        self.wait(lambda: self.silos()["clock"]["status"].endswith("DEAD"), "the leases lapse")

    def start_agent(self, container):
        docker("start", self.agent)
        self.wait(lambda: not self.await_status(container, "ACTIVE").get("suspect"), "the agent is back")

    def test_a_rollout_and_a_drain_outlast_the_agent(self):
        self.start("  shop: *app", "--ttl 6s --pin-idle 4s")
        self.await_version("1")
        old, user = self.name("shop-1"), self.browser()
        before, pinned = self.await_status(old, "ACTIVE"), self.get(user)
        self.qvtctl("policy set shop --steps 50%:1h,100%:1s")

        with self.visits(user) as answers, self.visits() as others:
            new = self.add_build("VERSION=2")
            self.await_version("2")
            second_agent = self.compose("run -d qvt-agent").split()[-1]
            self.qvtctl(f"silo drain {before['siloId']}")
            self.wait(lambda: "waits for pinned users" in docker("logs", second_agent).stderr, "both agents drain")
            docker("stop", second_agent)
            self.kill_agent()
        self.assertEqual(answers, {pinned})
        self.assertEqual({answer.split()[0] for answer in others}, {"1", "2"})

        docker("restart", self.proxy)
        self.find_ports()
        self.await_version("2")
        with self.visits(user) as answers:
            self.start_agent(old)
        self.assertEqual(answers, {pinned})

        self.wait(lambda: 'PHASE_EMPTY"' in self.qvtctl(f"drain status {before['siloId']} -o json"), "the drain ends")
        self.assertEqual(self.await_status(old, "ACTIVE")["incarnation"], before["incarnation"])
        self.assertNotIn("crashedAt", self.await_status(new, "ACTIVE"))
        self.assertIn("RUNNING", self.qvtctl("rollout list"))

        for name, label in (("wrapper", "a=b"), ("host", f"qvt/agent={self.project.name}@0123456789ab")):
            self.qvtctl(f"silo register shop_{name} --address 127.0.0.1:{len(name)} --type shop=0 --ttl 5m --label {label}")
        self.kill_agent()
        docker("stop", new)
        docker("rm", "-f", old)
        self.wait(lambda: f'cannot look up the address "{self.name("shop-2")}"' in docker("logs", self.proxy).stderr,
                  "the proxy misses the container")
        docker("start", new)
        self.await_version("2")
        self.start_agent(new)
        self.wait(lambda: self.silos()[before["siloId"]]["status"].endswith("DEAD"), "the vanished container leaves")
        self.assertNotIn("crashedAt", self.silos()[before["siloId"]])
        self.assertEqual(docker("logs", self.agent).stderr.count("unregistering"), 1)


if __name__ == "__main__":
    if len(sys.argv) > 1:
        unittest.main()
    runs = [subprocess.Popen([sys.executable, "-B", __file__, name]) for name in side_by_side.classes_in(__name__)]
    codes = [each.wait() for each in runs]
    sys.exit(any(codes))
