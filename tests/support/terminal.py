"""An interactive bash at a pseudo-terminal, for commands that ask a person."""

import os
import select
import signal
import subprocess

QUESTION, PROMPT = "[y/N]", "ready> "


class Terminal:
    def __init__(self, case, folder, environment):
        self.keyboard, terminal = os.openpty()
        case.addCleanup(os.close, self.keyboard)
        shell = subprocess.Popen(["setsid", "--ctty", "bash", "--norc"], stdin=terminal, stdout=terminal, stderr=terminal,
                                 cwd=folder, env={**environment, "PS1": PROMPT, "HISTFILE": "", "TERM": "dumb"})
        os.close(terminal)
        case.addCleanup(shell.wait)
        case.addCleanup(shell.send_signal, signal.SIGKILL)
        self.type("")

    def type(self, keys):
        """Returns what the terminal shows up to the next question or prompt."""
        os.write(self.keyboard, keys.encode())
        shown = ""
        while QUESTION not in shown and PROMPT not in shown:
            assert select.select([self.keyboard], [], [], 90)[0], shown
            shown += os.read(self.keyboard, 4096).decode()
        return shown
