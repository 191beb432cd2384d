"""The credentials of a story."""

import json
from pathlib import Path

from imports import harness


class Tokens:
    """`roles` maps the name of each credential to its flags of `qvtctl token new`. If it is empty, nobody needs a token.

    Releases use the credential `deployer`, other commands `admin`, callers `reader`, and silos that of their service.
    """

    def __init__(self, folder, roles):
        self.issued = {name: self.issue(name, flags) for name, flags in roles.items()}
        self.tracker_flags = []
        if self.issued:
            file = Path(folder, "credentials")
            file.write_text("".join(credential["line"] + "\n" for credential in self.issued.values()))
            self.tracker_flags = [f"--auth-file={file}"]

    @staticmethod
    def issue(name, flags):
        words = ["token", "new", f"--name={name}", "--cluster=*", "--output=json", *flags]
        return json.loads(harness.qvtctl(*words, check=True, timeout_s=None, env={}).stdout)

    def variables(self, name):
        if not self.issued:
            return {}
        return {"QVT_TOKEN": self.issued[name]["token"]}

    def headers(self, name):
        return [f"Authorization: Bearer {token}" for token in self.variables(name).values()]
