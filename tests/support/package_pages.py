"""What the native tests and the Compose tests of docs/start/python.md and docs/start/node.md share."""

import os
import shlex
import shutil
import sys
from pathlib import Path

import harness
import manual
import stock_clients

INSTALL = "1. Install"
CODE = "2. Look at the code"
NATIVE = "3. Start the service"
COMPOSE = "6. Do the same with Docker Compose"
# npm and Docker need these to reach the network and the daemon.
INHERITED = ("DOCKER_HOST", "DOCKER_CONFIG", "NODE_EXTRA_CA_CERTS", "http_proxy", "https_proxy", "no_proxy")


class Reader(manual.Reader):
    """Follows one of the two pages. The test's folder stands for the top of the repository, and for the home folder."""

    page = ""

    def install(self, qvtctl):
        """Follows the page's first step. In place of `./dev package clients`, it packs this qvtctl."""
        stock_clients.run(sys.executable, "-B", harness.ROOT / "tools/packaging/clients.py", qvtctl,
                          harness.ROOT / "LICENSE", Path(self.folder, "build/package"))
        self.link_repository()

        self.succeed("sudo() { true; }")  # Debian's packages are installed already
        self.succeed(f"export npm_config_cache={Path.home()}/.npm npm_config_audit=false")
        for program in ("node", "docker"):
            self.succeed(f"PATH={Path(shutil.which(program) or '/usr/bin/').parent}:$PATH")
        for name in os.environ.keys() & INHERITED:
            self.succeed(f"export {name}={shlex.quote(os.environ[name])}")

        self.follow(manual.section(self.page, INSTALL, CODE))
