"""Makes tokens for a tracker that asks for credentials."""

import functools
import json

import harness


@functools.lru_cache(maxsize=None)
def new_token(name, role, clusters, silos=None, types=None, services=None):
    """(token, line of the file) as `qvtctl token new` prints them."""
    words = ["token", "new", "--name", name, "--role", role, "--cluster", clusters]
    words += ["--silos", silos] if silos else []
    words += ["--types", types] if types else []
    words += ["--services", services] if services else []
    done = harness.qvtctl(*words, "-o", "json", check=True, timeout_s=None)
    return json.loads(done.stdout)["token"], json.loads(done.stdout)["line"]


def beyond_loopback(endpoint):
    """The same port at 0.0.0.0. Linux connects that to loopback, but a client takes it for another machine."""
    return endpoint.replace("127.0.0.1", "0.0.0.0")
