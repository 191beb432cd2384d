#!/usr/bin/python3
"""Compares the files that `qvtctl route haproxy` writes with those in expected/, for four usual sets of flags.

usage: compare.py [--write] QVTCTL

If you have changed the output on purpose, renew expected/ with --write, and read its diff.
The test needs no tracker and no HAProxy. Folders, ports and descriptors that differ from run to run get fixed values.
"""

import difflib
import os
import re
import shlex
import shutil
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

EXPECTED = Path(__file__).resolve().parent / "expected"

# For each folder in expected/, the arguments of `qvtctl route haproxy`.
CASES = {
    "defaults": "Order --print-config",
    "run_with_rooms": "chat --run --path-segment 2 --cookie visitor --pin --access-log -",
    "login_cookie": "shop --print-config --cookie visitor --pin-cookie JSESSIONID --cookie-attributes Secure "
                    "--listen :443 --listen-options 'ssl crt /etc/site.pem' --status-listen 127.0.0.1:8404 "
                    "--check-path /health --fallback shop:8080",
    "grpc_with_pins": "Cart --print-config --grpc --header session-id --pin --max-connections 5000",
}

# With --run, qvtctl first lets `haproxy -c -f FILE` check the configuration. This stand-in copies the files, and then
# refuses them. So qvtctl ends before it calls a tracker.
FAKE_HAPROXY = """#!/bin/sh
find "$(dirname "$3")" -type f -exec cp {} "$COPY_TO" ';'
exit 1
"""


def read_files(folder):
    return {path.name: path.read_bytes().decode() for path in sorted(folder.glob("*"))}


def capture_print_config(command, folder):
    with open(folder / "haproxy.cfg", "wb") as config:
        subprocess.run([*command, "--config-dir", folder], stdout=config, check=True)
    return {name: text.replace(str(folder), "/etc/haproxy") for name, text in read_files(folder).items()}


def capture_run(command, folder):
    with tempfile.TemporaryDirectory() as programs, socket.socket() as reserved:
        haproxy = Path(programs, "haproxy")
        haproxy.write_text(FAKE_HAPROXY)
        haproxy.chmod(0o755)
        environment = {**os.environ, "PATH": f"{programs}:{os.environ['PATH']}", "COPY_TO": str(folder)}

        # qvtctl checks that nobody listens at its port.
        reserved.bind(("127.0.0.1", 0))
        listen = f"127.0.0.1:{reserved.getsockname()[1]}"
        result = subprocess.run([*command, "--listen", listen], env=environment, capture_output=True, text=True)

    if result.returncode != 1 or "HAProxy refuses the configuration" not in result.stderr:
        sys.exit(f"qvtctl has ended with exit code {result.returncode}:\n{result.stderr}")
    (folder / "draft.cfg").rename(folder / "haproxy.cfg")
    return {name: normalize_run(text, listen) for name, text in read_files(folder).items()}


def normalize_run(text, listen):
    text = text.replace(f"bind {listen}\n", "bind 127.0.0.1:8000\n")
    text = re.sub(r"/[\w./-]*/qvt-\w{6}/", "/tmp/qvt-folder/", text)
    text = re.sub(r"\bfd@\d+", "fd@4", text)
    return re.sub(r"/proc/self/fd/\d+", "/proc/self/fd/5", text)


def capture(qvtctl, arguments):
    """Returns the text of each file by its name."""
    command = [qvtctl, "route", "haproxy", *shlex.split(arguments)]
    with tempfile.TemporaryDirectory() as folder:
        if "--run" in command:
            return capture_run(command, Path(folder))
        return capture_print_config(command, Path(folder))


def without_repeated_lua(files, known_code):
    """Only the first line of the Lua file depends on the flags. So expected/ keeps the other lines once.

    known_code maps the code of the earlier cases to its file's name. This function adds to it.
    """
    name = next(name for name in files if name.endswith(".lua"))
    first_line, code = files[name].split("\n", 1)
    if code in known_code:
        return {**files, name: f"{first_line}\n-- The other lines equal those of {known_code[code]}.\n"}

    known_code[code] = name
    return files


def renew(case, files):
    shutil.rmtree(EXPECTED / case, ignore_errors=True)
    (EXPECTED / case).mkdir(parents=True)
    for name, text in files.items():
        (EXPECTED / case / name).write_bytes(text.encode())


def print_diff(case, expected, actual):
    for name in sorted(expected.keys() | actual.keys()):
        old, new = (files.get(name, "").splitlines(keepends=True) for files in (expected, actual))
        sys.stdout.writelines(difflib.unified_diff(old, new, f"expected/{case}/{name}", f"actual/{case}/{name}"))


def main():
    *flags, qvtctl = sys.argv[1:] or ["--help"]
    if flags not in ([], ["--write"]) or qvtctl.startswith("-"):
        sys.exit(__doc__)

    has_differences = False
    known_code = {}
    for case, arguments in CASES.items():
        expected = read_files(EXPECTED / case)
        actual = without_repeated_lua(capture(qvtctl, arguments), known_code)
        if flags:
            renew(case, actual)
        elif actual != expected:
            print_diff(case, expected, actual)
            has_differences = True

    if has_differences:
        sys.exit(f"\nIf you want these changes, run: tests/golden/haproxy/compare.py --write {qvtctl}")


if __name__ == "__main__":
    main()
