"""A tracker, and files of policies for `qvtctl apply`."""

import tempfile
from pathlib import Path

from qvtctl_case import QvtctlTestCase

EVERY_KEY = {
    "mode": "--mode=backward", "selector": "--selector=latest", "range": "--range=>=1 <3", "minReady": "--min-ready=0",
    "ramp": "--ramp-version=v2.0.0", "no_older": "--no-older=false", "other-contents": "--other-contents=cordon",
    "balance": "--balance=count", "steps": "--steps=25%:1m:approval,100%", "rollout.keepCurrent": "--keep-current",
    "requireComparison": "--require-comparison=false", "onBadVersion": "--on-bad-version=freeze",
    "rollout.max_load": "--max-load=3", "tolerate.failures": "--tolerate-failures=0.5%",
    "tolerate-latency": "--tolerate-latency=50ms", "tolerate.endpoints": "--tolerate-endpoint=GET /old/*",
}


class ApplyCase(QvtctlTestCase):
    def setUp(self):
        super().setUp()
        self.file = Path(self.enterContext(tempfile.TemporaryDirectory())) / "qvt.yaml"

    def save(self, text):
        self.file.write_bytes(text if isinstance(text, bytes) else text.encode())
        return str(self.file)

    def apply(self, text, *flags):
        return self.run_ok("apply", "-f", self.save(text), *flags)

    def refused(self, code, text, *flags):
        """The error, from behind the name of the file."""
        before = self.revision()
        error = self.fails(code, "apply", "-f", self.save(text), *flags)
        self.assertEqual(before, self.revision())
        return error.removeprefix(f"qvtctl: {self.file}")

    def revision(self):
        return int(self.server.curl("GET", "/v1/status").json["position"].get("revision", 0))

    def policies(self):
        listed = self.server.curl("GET", "/v1/policies").json["policies"]
        return {each.get("actorType", ""): {key: value for key, value in each.items()
                                            if key not in ("actorType", "etag", "modRevision")} for each in listed}
