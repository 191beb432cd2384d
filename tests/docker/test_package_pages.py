#!/usr/bin/python3
"""The steps with Compose of docs/start/python.md and docs/start/node.md."""

import os
import re
import shutil
import ssl
import tempfile
import unittest
from pathlib import Path

import imports  # noqa: F401
import manual
import package_pages
import project
from package_pages import COMPOSE
from project import BASE, ROOT, TAG, docker

PROXIES = [word for name in ("http_proxy", "https_proxy", "no_proxy") for word in ("--build-arg", name)]
PYTHON_IMAGE = f"qvt-python:{TAG}"
NODE_IMAGE = f"qvt-node:{TAG}"


def build_image(name, steps, context):
    docker("build", "-q", "-t", name, *PROXIES, "-f", "-", context, input=f"FROM {BASE}\n{steps}")


def build_python_image():
    """Stands in for python:3-slim. It has Debian's Flask, so pip needs no registry."""
    steps = """RUN apt-get update && apt-get install -y -q --no-install-recommends \
                   python-is-python3 python3-pip python3-flask python3-requests gunicorn
               ENV PIP_BREAK_SYSTEM_PACKAGES=1 PIP_NO_INDEX=1"""
    with tempfile.TemporaryDirectory() as empty:
        build_image(PYTHON_IMAGE, steps, empty)


def build_node_image():
    """Stands in for node:26-slim. It has this machine's Node.js and npm, and trusts the same authorities."""
    steps = """RUN apt-get update && apt-get install -y -q --no-install-recommends libatomic1
               COPY . /usr/local/bin/
               RUN ln -s npm-package/bin/npm-cli.js /usr/local/bin/npm
               ENV NODE_EXTRA_CA_CERTS=/usr/local/bin/authorities.pem"""
    with tempfile.TemporaryDirectory() as folder:
        shutil.copy(shutil.which("node"), folder)
        shutil.copytree(Path(shutil.which("npm")).resolve().parents[1], Path(folder, "npm-package"))
        shutil.copy(ssl.get_default_verify_paths().cafile, Path(folder, "authorities.pem"))
        build_image(NODE_IMAGE, steps, folder)


def remove_images(prefix):
    for image in docker("images", "--format", "{{.Repository}}:{{.Tag}}", f"{prefix}*").stdout.split():
        docker("rmi", "--no-prune", image)


class Project(package_pages.Reader):
    """Has the page's project, with a name, an image and ports of its own. docker/run.sh has built the image qvt."""

    patience_s = 300
    compose = ""
    project_folder = ""

    def setUp(self):
        self.name = f"qvt-test-{os.urandom(4).hex()}"
        super().setUp()

        qvtctl = Path(self.folder, "qvtctl")
        container = docker("create", f"qvt:{TAG}").stdout.strip()
        self.addCleanup(docker, "rm", "-v", container)
        docker("cp", f"{container}:/usr/bin/qvtctl", qvtctl)
        self.install(qvtctl)

        folder = Path(self.folder, self.project_folder)
        for file in (folder / "Dockerfile", folder / "compose.yaml"):
            file.write_text(self.localize(file.read_text()))

        self.succeed(f"export COMPOSE_PROJECT_NAME={self.name}")
        self.addCleanup(remove_images, self.name)
        self.addCleanup(project.run, *self.compose.split(), "-p", self.name, "--profile", "released", "down", "-v",
                        "--timeout", "0", cwd=folder)

    def localize(self, text):
        """The ports inside of containers stay as they are."""
        for old, new in ((r"(?m)^(\./dev|docker build -t qvt) .*", "true"), (r"\$PWD/build/release/bin", "$PWD"),
                         ("docker compose build", f"docker compose build {' '.join(PROXIES)}"),
                         ("docker compose", self.compose), (":latest", f":{TAG}"),
                         ("image: pricing", f"image: {self.name}"),
                         ("python:3-slim", PYTHON_IMAGE), ("node:26-slim", NODE_IMAGE)):
            text = re.sub(old, new, text)
        return re.sub(r"(?<=127\.0\.0\.1:)70[78]0\b", lambda port: self.free_port(port[0]), text)


class ComposeStory:
    def test_a_good_release_loses_no_call_and_a_bad_one_is_removed(self):
        self.follow(manual.section(self.page, COMPOSE))


class Python(ComposeStory, Project):
    """Uses the machine's Compose."""

    page = manual.read("start/python.md")
    compose = " ".join(project.COMPOSE)
    project_folder = "qvt-flask"

    @classmethod
    def setUpClass(cls):
        build_python_image()


class Node(ComposeStory, Project):
    """Uses the Compose that docker/run.sh installs."""

    page = manual.read("start/node.md")
    compose = str(ROOT / "build/compose/bin/docker-compose")
    project_folder = "qvt-express"

    @classmethod
    def setUpClass(cls):
        build_node_image()

    def setUp(self):
        super().setUp()
        plugins = Path(self.folder, ".docker/cli-plugins")  # qvtctl runs `docker compose`
        plugins.mkdir(parents=True)
        (plugins / "docker-compose").symlink_to(self.compose)
        self.succeed(f"export DOCKER_CONFIG={plugins.parent}")


if __name__ == "__main__":
    unittest.main(verbosity=2)
