"""Reads the flags of qvtd from its help."""

import re
import subprocess

from imports import harness

FLAG = re.compile(r"^  --(\S+)(?: (\S+))? {2,}(.*?)(?: \[([^\]]*)\])?$", re.MULTILINE)


def run(*args, environment=None):
    env = {**harness.os.environ, **(environment or {})}
    return subprocess.run([str(harness.BIN_DIR / "qvtd"), *args], capture_output=True, text=True, timeout=30, env=env)


def groups():
    """The flags of --help by heading, each as (name, kind of value, meaning, default or ""). Leaves out --help and --version."""
    text = re.sub(r"(?m)^(  --\S+(?: \S+)?)\n {3,}", r"\1  ", run("--help").stdout)  # a long flag has a line to itself
    text = re.sub(r"\n {3,}", " ", text)
    blocks = re.findall(r"\n\n(.+):((?:\n  --.+)+)", text)
    return {heading: FLAG.findall(lines) for heading, lines in blocks if heading != "About qvtd"}


def flags():
    return [flag for group in groups().values() for flag in group]
