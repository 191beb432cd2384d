"""Reads the pages of the manual, and types their commands into a bash as a reader would.

The blocks marked `sh` have the commands. Each command must succeed, and the text after its ` # ` must appear in the output.
A command that begins with `sleep N;` waits for a program that starts. The reader repeats it instead, until it shows its text.
"""

import functools
import os
import re
import signal
import subprocess
from pathlib import Path

import harness

PORTS = re.compile(r"\b(?:70[78][01]|80[08][0-3]|8404|8443|6379)\b")
AFTER_SLEEP = re.compile(r"(?s)sleep \d+; (.*)")
REMARKS = ("longer than", "it registers")


def read(*pages):
    """The text of pages, which are named by their paths below docs/."""
    return "".join((harness.ROOT / "docs" / page).read_text() for page in pages)


def section(text, first, last=None):
    """The text from the heading `first` up to the heading `last`."""
    text = text.split(f"## {first}\n", 1)[1]
    return text[: text.index(f"## {last}\n")] if last else text


def blocks(text, language):
    return re.findall(rf"(?ms)^```{language}\n(.*?)^```$", text)


def block(text, language, words):
    """The one block that has these words."""
    (found,) = (found for found in blocks(text, language) if words in found)
    return found


def is_complete(command):
    checked = subprocess.run(["bash", "-n"], input=command, capture_output=True, text=True)
    return not command.endswith("\\") and checked.returncode == 0 and not checked.stderr


def commands(text):
    """(command, the text that it must show) for all commands. A command may have several lines."""
    lines = []
    for line in "".join(blocks(text, "sh")).splitlines():
        code, _, shows = line.partition(" # ")
        lines.append(code.rstrip())
        if is_complete("\n".join(lines)):
            yield "\n".join(lines), "" if shows.startswith(REMARKS) else shows
            lines = []
    assert not lines, lines


class Reader(harness.TestCase):
    """Has a bash in the test's folder. It finds the programs of this build, and each port of the manual is a free one there."""

    patience_s = 2 * harness.PATIENCE_S  # for one command

    def setUp(self):
        super().setUp()
        self.free_port = functools.cache(lambda _: str(harness.free_port()))
        self.terminal = Path(self.folder, "terminal")
        Path(self.folder, "build").mkdir()
        environment = {"PATH": f"{harness.BIN_DIR}:/usr/bin:/bin", "HOME": self.folder,
                       **{name: self.localize(f"127.0.0.1:{port}") for name, port in
                          (("QVT_ENDPOINTS", 7070), ("QVT_GRPC_LISTEN", 7070), ("QVT_HTTP_LISTEN", 7080))}}
        with open(self.terminal, "ab") as terminal:
            self.bash = subprocess.Popen(["bash"], stdin=subprocess.PIPE, stdout=terminal, stderr=terminal, text=True,
                                         cwd=self.folder, env=environment, start_new_session=True)
        self.addCleanup(self.end_session)

    def end_session(self):
        """Ends all that the bash has started. Some programs have process groups of their own, but all share its session."""
        for process in Path("/proc").glob("[0-9]*"):
            try:
                if os.getsid(int(process.name)) == self.bash.pid:
                    os.kill(int(process.name), signal.SIGKILL)
            except ProcessLookupError:
                pass
        self.bash.communicate()

    def link_repository(self):
        """Lets `cc` find the examples and the library of this build, as at the top of the repository."""
        Path(self.folder, "build/release").symlink_to(harness.BIN_DIR.parent)
        for name in ("docs", "examples"):
            Path(self.folder, name).symlink_to(harness.ROOT / name)
        if sanitizers := os.environ.get("QVT_SANITIZE"):
            self.succeed(f'cc() {{ command cc -fsanitize={sanitizers} "$@"; }}')

    def localize(self, command):
        command = re.sub(r"(?m)^\./dev .*", "true", command).replace("$PWD/build/release/bin", str(harness.BIN_DIR))
        return PORTS.sub(lambda port: self.free_port(port[0]), command)

    def output(self, start=0):
        return self.terminal.read_text(errors="replace")[start:]

    def wait_until(self, condition, what):
        try:
            return harness.until(condition, self.patience_s, what)
        except AssertionError as error:
            logs = "".join(f"\n--- {log.name}\n{log.read_text()[-2000:]}" for log in Path(self.folder).glob("*.log"))
            raise AssertionError(f"{error}\n--- the terminal\n{self.output()[-4000:]}{logs}") from None

    def type(self, command):
        """Returns the command's exit code, and all that was printed meanwhile."""
        start = len(self.output())
        self.bash.stdin.write(f'{self.localize(command)}\necho "[exit $?]"\n')
        self.bash.stdin.flush()
        end = self.wait_until(lambda: re.search(r"(?s)(.*)\[exit (\d+)\]\n", self.output(start)), f"the end of `{command}`")
        return int(end[2]), end[1]

    def succeed(self, command):
        code, output = self.type(command)
        self.assertEqual(code, 0, f"{command}\n{output}")
        return output

    def repeat_until(self, command, shows=""):
        def has_worked():
            code, output = self.type(command)
            return code == 0 and shows in output

        self.wait_until(has_worked, f"`{shows}` of `{command}`")

    def follow(self, text):
        """Types the commands of a part of the manual."""
        found, start = list(commands(text)), 0
        self.assertTrue(found, "the text has no commands")
        for command, shows in found:
            if command and not command.startswith("wait "):  # a job may print its last words before anybody waits for it
                start = len(self.output())
            if patient := AFTER_SLEEP.match(command):
                self.repeat_until(patient[1], shows)
            else:
                self.succeed(command)
                self.wait_until(lambda: shows in self.output(start), f"`{shows}` after `{command}`")
