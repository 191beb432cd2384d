"""Compose projects that use the images which docker/run.sh has built: those of docker/, and those of a user."""

import errno
import json
import os
import shutil
import socket
import ssl
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
COMPOSE = os.environ.get("QVT_COMPOSE", "docker-compose").split()
TAG = os.environ.get("QVT_TAG", "latest")
VERSION = os.environ["QVT_VERSION"]
BASE = os.environ["QVT_BASE"]
STORE_NET = "172.16.79"  # Docker gives 172.17 to 172.31 to the networks of other tests
PATIENCE_S = 180
# For the policies of tests. On a busy machine, the guard could otherwise stop a good build because it is slower.
ANY_LATENCY = "--tolerate-latency 10s"
# A seccomp filter that lets socket() fail as on a kernel without IPv6.
NO_IPV6_FILTER = json.dumps({
    "defaultAction": "SCMP_ACT_ALLOW",
    "syscalls": [{"names": ["socket"], "args": [{"index": 0, "op": "SCMP_CMP_EQ", "value": socket.AF_INET6}],
                  "action": "SCMP_ACT_ERRNO", "errnoRet": errno.EAFNOSUPPORT}]})


def run(*command, check=True, **more):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, **more)
    if check and done.returncode != 0:
        raise AssertionError(f"{command} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done


def docker(*words, **more):
    return run("docker", *words, **more)


def trusts_public_authorities(image):
    """GnuTLS reads this one file. ISRG Root X1 is the root of Let's Encrypt."""
    path = "/etc/ssl/certs/ca-certificates.crt"
    bundle = docker("run", "--rm", "--network", "none", "--entrypoint", "cat", image, path).stdout
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(cadata=bundle)
    return any(value == "ISRG Root X1" for root in context.get_ca_certs() for part in root["subject"] for _, value in part)


def inspect(name):
    return json.loads(docker("inspect", name).stdout)[0]


class Project:
    """Services of compose files under a name of their own; published ports are free ones."""

    def __init__(self, *files):
        self.name = f"qvt-test-{os.getpid()}"
        self.files = files
        ports = {variable: "0" for variable in port_variables(files)}
        self.environment = {**os.environ, **ports, "QVT_TAG": TAG, "QVT_STORE_NET": STORE_NET}
        self.containers = {}

    def compose(self, *words, **more):
        files = [word for name in self.files for word in ("-f", ROOT / "docker" / name)]
        return run(*COMPOSE, "-p", self.name, *files, *words, env=self.environment, **more)

    def up(self):
        """Returns when all trackers answer. Compose itself returns as soon as their containers have started."""
        self.compose("up", "-d", "--no-build")
        for service in self.compose("ps", "--services").stdout.split():
            if service.startswith("qvtd"):
                until(lambda: self.health(service) == "healthy", f"a healthy {service}")

    def down(self):
        self.containers.clear()
        self.compose("down", "--timeout", "20", "-v")

    def container(self, service):
        if service not in self.containers:
            self.containers[service] = self.compose("ps", "-q", service).stdout.strip()
        return self.containers[service]

    def execute(self, service, *words, **more):
        """A command in a service's container."""
        return docker("exec", self.container(service), *words, **more)

    def address(self, service, port):
        """Where a published port is."""
        return docker("port", self.container(service), f"{port}/tcp").stdout.split()[0]

    def qvtctl(self, service, *words, check=True, timeout_s=60):
        """qvtctl in a service's container: the whole answer as JSON, or what it printed."""
        done = self.execute(service, "qvtctl", *words, "-o", "json", check=check, timeout=timeout_s)
        return done.stdout.strip() if check else done

    def health(self, service):
        return inspect(self.container(service))["State"]["Health"]["Status"]

    def logs(self):
        return self.compose("logs", "--no-color", check=False).stdout


class UserProject:
    """A user's folder with compose.qvt.yaml and qvtctl. In its shell, `docker compose` is the one that docker/run.sh installs.

    The test writes compose.yaml and qvt.env, and calls remove() at its end. Docker chooses the tracker's ports.
    """

    def __init__(self):
        self.folder = Path(tempfile.mkdtemp())
        self.name = f"qvt-test-{os.urandom(4).hex()}"
        shutil.copy(ROOT / "docker/compose.qvt.yaml", self.folder)

        settings = self.folder / ".docker"
        (settings / "cli-plugins").mkdir(parents=True)
        (settings / "cli-plugins/docker-compose").symlink_to((ROOT / "build/compose/bin/docker-compose").resolve(strict=True))
        if buildx := os.environ.get("QVT_BUILDX"):
            (settings / "cli-plugins/docker-buildx").symlink_to(buildx)

        host = docker("context", "inspect", "--format", "{{.Endpoints.docker.Host}}").stdout.strip()
        self.environment = {**os.environ, "DOCKER_CONFIG": str(settings), "COMPOSE_PROJECT_NAME": self.name,
                            "QVT_TAG": TAG, "QVT_GRPC_PORT": "0", "QVT_HTTP_PORT": "0"}
        self.use_daemon(host)
        self.shell(f"docker run --rm --network none --entrypoint cat qvt:{TAG} /usr/bin/qvtctl >qvtctl && chmod a+rx qvtctl")

    def use_daemon(self, host):
        self.environment.update(DOCKER_HOST=host, QVT_DOCKER_SOCKET=host.removeprefix("unix://"))

    def write(self, name, text):
        (self.folder / name).write_text(text)

    def replace(self, old, new, name="compose.yaml"):
        text = (self.folder / name).read_text()
        assert old in text, f"{name} lacks {old}"
        self.write(name, text.replace(old, new))

    def shell(self, command, code=0):
        """Returns the output and the errors of a command, which must end with `code`. None allows any code."""
        done = run("sh", "-ec", f"exec 2>&1 </dev/null; {command}", cwd=self.folder, env=self.environment,
                   check=False, timeout=600)
        assert code in (None, done.returncode), f"`{command}` ended with {done.returncode}, not {code}:\n{done.stdout}"
        return done.stdout.strip()

    def compose(self, words, code=0):
        return self.shell(f"docker compose {words}", code)

    def containers(self, service=""):
        return set(self.compose(f"ps -a -q {service}").split())

    def up(self):
        """Starts all services, and points ./qvtctl at the tracker."""
        self.compose("up -d")
        self.environment["QVT_ENDPOINTS"] = self.compose("port qvt-tracker 7070")
        self.await_tracker()

    def await_tracker(self):
        """Compose returns before the tracker listens, and most commands of qvtctl fail at once until then."""
        until(lambda: self.shell("./qvtctl health", None) == "SERVING", "the tracker serves")

    def remove(self):
        if (self.folder / "compose.yaml").exists():
            self.compose("--profile '*' down -v --timeout 0 --remove-orphans")
        shutil.rmtree(self.folder)


def expect_own_hosts(test, address, *names):
    """The tracker at this published address answers under its own names, and not under that of a web page."""
    def status(host):
        return run("curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "-H", f"Host: {host}:7080",
                   f"http://{address}/v1/status").stdout

    expected = dict.fromkeys([*names, "localhost", "172.18.0.2"], "200") | {"page.example.com": "403"}
    until(lambda: status("localhost") == "200", "an answer of the tracker")
    test.assertEqual(expected, {host: status(host) for host in expected})


def port_variables(files):
    text = "".join((ROOT / "docker" / name).read_text() for name in files)
    return {word.split(":-")[0] for word in text.split("${")[1:] if "_PORT" in word.split(":-")[0]}


def until(condition, what, timeout_s=PATIENCE_S):
    """For what nobody is told of: asks again until it is so."""
    deadline = time.monotonic() + timeout_s
    while True:
        answer = condition()
        if answer:
            return answer
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {timeout_s} s: {what}")
        time.sleep(0.3)


class TestCase(unittest.TestCase):
    files = ()

    @classmethod
    def setUpClass(cls):
        cls.project = Project(*cls.files)
        cls.addClassCleanup(cls.project.down)
        cls.project.up()

    def run(self, result=None):
        faults = len(result.failures) + len(result.errors) if result else 0
        super().run(result)
        if result and len(result.failures) + len(result.errors) > faults:
            print(self.project.logs()[-20000:])
