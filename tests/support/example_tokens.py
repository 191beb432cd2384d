"""Checks where a silo of examples/ sends its token, and that it ignores web proxies."""

import os
import re
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import harness
from certificates import Authority
from credentials import beyond_loopback, new_token


def expect_careful_silo(case: harness.TestCase, command_for: Callable[..., list[Any]], watches: bool,
                        **variables: str) -> None:
    """`command_for` takes an endpoint, a silo id and a port. `watches`: the silo opens a watch."""
    def expect_to_get_in(endpoint: str, **more: str) -> None:
        process = subprocess.Popen(command_for(endpoint, "careful", "11111"), stdout=subprocess.PIPE, env=environment | more)
        with harness.LineStream(process) as lines:
            case.assertRegex(lines.read_line(), "^found careful ")
            if watches and endpoint == plain.grpc:
                harness.until(has_watcher, what="a watch with the token")

    def has_watcher() -> bool:
        metrics = plain.curl("GET", "/metrics", headers=[f"Authorization: Bearer {token}"]).body
        return re.search(r"^qvt_watchers\S* 1$", metrics, re.MULTILINE) is not None

    token, line = new_token("ops", "admin", "*")
    Path(case.folder, "token").write_text(f"{token}\n")
    Path(case.folder, "credentials").write_text(f"{line}\n")
    auth_file = f"--auth-file={case.folder}/credentials"
    dead_proxy = f"http://127.0.0.1:{harness.free_port()}"
    environment = {**os.environ, **variables, "QVT_TOKEN_FILE": f"{case.folder}/token",
                   "http_proxy": dead_proxy, "https_proxy": dead_proxy, "HTTPS_PROXY": dead_proxy,
                   "no_proxy": "", "NO_PROXY": "", "no_grpc_proxy": ""}

    plain = case.serve(auth_file)
    expect_to_get_in(plain.grpc)

    far = beyond_loopback(plain.grpc)
    refused = subprocess.run(command_for(f"{plain.grpc},{far}", "careful", "11111"), env=environment, capture_output=True,
                             text=True, timeout=harness.PATIENCE_S)
    case.assertEqual(1, refused.returncode, refused.stderr)
    case.assertRegex(refused.stderr, f"the token would go to {far} without TLS: .* QVT_CLIENT_TLS=false")
    expect_to_get_in(far, QVT_CLIENT_TLS="false")

    authority = Authority(case.folder, "Test authority")
    files = authority.sign("server", dns=["localhost"])
    secured = case.serve(auth_file, "--tls-cert", files.certificate, "--tls-key", files.key)
    by_name = secured.grpc.replace("127.0.0.1", "localhost")
    expect_to_get_in(f"{by_name},{beyond_loopback(secured.grpc)}", QVT_CLIENT_TLS_CA=str(authority.files.certificate))
