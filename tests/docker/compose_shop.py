"""The shop in habits/, as a Compose project that follows docs/tasks/compose.md."""

import contextlib
import http.client
import shutil
import threading
import uuid

from imports import harness
import manual
from harness import until
from project import ANY_LATENCY, PATIENCE_S, ROOT, TAG, UserProject

PAGE = manual.read("tasks/compose.md")
VISITORS = 3


class Shop(UserProject):
    def __init__(self):
        super().__init__()
        self.address = f"127.0.0.1:{harness.free_port()}"
        self.environment.update(QVT_GRPC_PORT=str(harness.free_port()), QVT_HTTP_PORT=str(harness.free_port()))
        self.environment["QVT_ENDPOINTS"] = f"127.0.0.1:{self.environment['QVT_GRPC_PORT']}"

        shutil.copytree(ROOT / "tests/docker/habits", self.folder, dirs_exist_ok=True)
        self.write("compose.yaml", self.localize((self.folder / "compose.yaml").read_text()))
        self.write(".env", "KEY=sesame\n")
        self.write(".dockerignore", "*\n!shop.py\n")

        (diff,) = manual.blocks(self.localize(PAGE), "diff")
        self.added, self.removed = ("".join(line[1:] for line in diff.splitlines(True) if line[0] == sign) for sign in "+-")

    def localize(self, text):
        """Gives the page this test's project, images and port, and a shorter last step."""
        for old, new in (("shop:1", f"{self.name}:1"), ("shop:2", f"{self.name}:2"), (":latest", f":{TAG}"),
                         ("localhost:8000", "8000"), ("8000", self.address), ("100%:30s", f"100%:1s {ANY_LATENCY}"),
                         ("myproject", self.name)):
            text = text.replace(old, new)
        return text

    def follow(self, first, last=None):
        commands = list(manual.commands(self.localize(manual.section(PAGE, first, last))))
        assert commands, f"{first} has no commands"
        for command, shows in commands:
            output = self.shell(command)
            assert shows in output, f"`{command}` does not show `{shows}`:\n{output}"
            if command.startswith("export "):
                name = command.removeprefix("export ").partition("=")[0]
                self.environment[name] = self.shell(f"{command}; printenv {name}")

    def add_qvt(self):
        self.replace(self.removed, "")
        self.replace("services:\n", f"{self.added}services:\n")
        self.write("qvt.env", self.localize(manual.block(PAGE, "ini", "QVT_APP")))
        self.follow("2. Start", "3. Release")

    def remove_qvt(self):
        self.replace(self.added, "")
        self.replace("  shop:\n", f"  shop:\n{self.removed}")
        self.follow("Take qvt out again")

    def build(self, version):
        """Puts this version into the image that the file names."""
        self.shell(f"VERSION={version} docker compose build")

    def release(self, code=0):
        return self.shell(f"./qvtctl release compose shop --try http://{self.address}/", code)

    def upload(self, name="file"):
        """Returns the version that took the upload, or the error. The proxy never repeats a POST, so it hides no fault."""
        try:
            with contextlib.closing(http.client.HTTPConnection(self.address, timeout=60)) as connection:
                connection.request("POST", f"/{name}")
                answer = connection.getresponse()
                return answer.read().decode() if answer.status == 200 else f"status {answer.status}"
        except (OSError, http.client.HTTPException) as error:
            return repr(error)

    def wait_for(self, version):
        until(lambda: self.upload() == version, PATIENCE_S, f"an answer of the version {version}")

    def version_of(self, service):
        return self.compose(f"exec {service} printenv VERSION")

    @contextlib.contextmanager
    def visitors(self):
        """Visitors upload files meanwhile. Yields a dictionary from each file's name to its answer."""
        answers, has_ended = {}, threading.Event()

        def visit():
            while not has_ended.wait(0.1):
                name = uuid.uuid4().hex
                answers[name] = self.upload(name)

        threads = [threading.Thread(target=visit) for _ in range(VISITORS)]
        for thread in threads:
            thread.start()
        try:
            until(lambda: answers, PATIENCE_S, "the first visit")
            yield answers
        finally:
            has_ended.set()
            for thread in threads:
                thread.join()
