#!/usr/bin/python3
"""Writes docs/reference/qvtctl.md from the help of qvtctl. With --check, it only compares the page.

usage: tools/qvtctl_reference.py [--check] QVTCTL

The page has the groups of `qvtctl --help`. Each flag is explained once: at the top if many commands share it,
or else at the first command that has it.
"""

import argparse
import difflib
import itertools
import re
import subprocess
import sys
from collections import Counter
from pathlib import Path
from typing import NamedTuple

PAGE = Path(__file__).resolve().parents[1] / "docs/reference/qvtctl.md"
SHARED_FROM = 3  # a flag counts as shared if so many commands have it with the same text

INTRO = """# qvtctl reference

`./dev generate` makes this page from `qvtctl --help`; do not edit it. `qvtctl COMMAND --help` prints the part of one command.
A value in parentheses after a flag's text is its default."""


class Flag(NamedTuple):
    usage: str  # "-l, --label KEY[=VALUE]"
    text: str


class Command(NamedTuple):
    words: str
    usage: str
    summary: str
    details: list[str]
    flags: list[Flag]
    is_list: bool


def read_help(program: str, words: str = "") -> str:
    command = [program, "help", *words.split()]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, encoding="utf-8").stdout


def read_block(text: str, title: str) -> list[str]:
    """Returns the indented lines below the title, which is a regular expression."""
    found = re.search(rf"^{title}:\n((?:  .*\n)+)", text, re.MULTILINE)
    return [line.strip() for line in found.group(1).splitlines()] if found else []


def read_flags(text: str, title: str) -> list[Flag]:
    return [Flag(*re.split(" {2,}", line, maxsplit=1)) for line in read_block(text, title)]


def read_commands(overview: str, title: str) -> list[str]:
    """Returns the words of each command below the title."""
    return [line.split("  ")[0] for line in read_block(overview, title)]


def read_command(program: str, words: str) -> Command:
    text = read_help(program, words)
    usage, _, summary, *details = text.split("\n\nFlags")[0].splitlines()
    usage = usage.removeprefix("usage: ").replace(" [FLAG...]", "")
    return Command(words, usage, summary, details, read_flags(text, "Flags"), "\nFlags of every list:" in text)


def escape(text: str) -> str:
    """Puts flags and variables into backticks, and keeps Markdown from reading other signs."""
    parts = re.split(r"(`[^`]*`)", text)
    for i in range(0, len(parts), 2):
        plain = re.sub(r"([*<\[])", r"\\\1", parts[i])
        parts[i] = re.sub(r"(?<![\w-])(--[a-z][a-z-]*(?:=\w+)?|\$[A-Z_]+(?:=\w+)?)", r"`\1`", plain)
    return "".join(parts)


def write_flags(flags: list[Flag]) -> str:
    return "\n".join(f"- `{flag.usage}`: {escape(flag.text)}" for flag in flags)


def is_verbatim(line: str) -> bool:
    return re.match(r"  |example: |(bash|zsh|fish): ", line) is not None


def write_link(words: str) -> str:
    return f"[{words}](#{words.replace(' ', '-')})"


def name_flags(flags: list[Flag]) -> list[str]:
    return [f"`{flag.usage.split(', ')[-1].split()[0]}`" for flag in flags]


def write_command(command: Command, shared: list[Flag], first_users: dict[Flag, str]) -> list[str]:
    usage = "" if command.usage == f"qvtctl {command.words}" else f"`{command.usage}`: "
    parts = [f"### {command.words}", f"{usage}{escape(command.summary)}."]
    for verbatim, lines in itertools.groupby(command.details, is_verbatim):
        text = "\n".join(line.removeprefix("example: ") for line in lines)
        parts.append(f"```text\n{text}\n```" if verbatim else escape(text).strip())
    by_user: dict[str, list[Flag]] = {}
    for flag in command.flags:
        if flag not in shared:
            by_user.setdefault(first_users[flag], []).append(flag)
    parts.append(write_flags(by_user.pop(command.words, [])))
    parts += [f"As in {write_link(words)}: {', '.join(name_flags(flags))}." for words, flags in by_user.items()]
    others = name_flags([flag for flag in command.flags if flag in shared])
    others += ["the flags of lists"] if command.is_list else []
    return [*parts, f"Also takes {', '.join(others)}." if others else ""]


def write_links(title: str, commands: list[str]) -> str:
    return f"| {title} | {', '.join(map(write_link, commands))} |"


def find_shared(commands: list[Command]) -> list[Flag]:
    """If a flag has several texts, only the most frequent one is shared."""
    uses = Counter(flag for command in commands for flag in command.flags)
    most = {flag.usage: flag for flag in sorted(uses, key=lambda flag: uses[flag])}
    return [flag for flag in uses if uses[flag] >= SHARED_FROM and most[flag.usage] == flag]


def write_page(program: str) -> str:
    overview = read_help(program)
    subjects = re.findall(r"^Commands for (.*):$", overview, re.MULTILINE)
    names = {subject: read_commands(overview, f"Commands for {subject}") for subject in subjects}
    groups = {subject: [read_command(program, words) for words in names[subject]] for subject in subjects}
    every = [command for commands in groups.values() for command in commands]
    shared = find_shared(every)
    first_users = {flag: command.words for command in reversed(every) for flag in command.flags}
    index = [write_links("a usual day", read_commands(overview, "Commands of a usual day.*"))]
    index += [write_links(subject, names[subject]) for subject in subjects]
    exit_codes = re.split(r",\s+(?=\d+ )", overview.split("Exit codes: ")[1].strip())
    parts = [
        INTRO, "\n".join(["| for | commands |", "|---|---|", *index]),
        "## Flags of every command", write_flags(read_flags(overview, "Flags of every command")),
        "## Flags of lists", write_flags(read_flags(read_help(program, "silo list"), "Flags of every list")),
        "## Shared flags", "Each command below names those that it has.", write_flags(shared),
        "## Exit codes", "\n".join(f"- {escape(code.replace(' ', ': ', 1))}" for code in exit_codes),
    ]
    for subject, commands in groups.items():
        parts.append(f"## Commands for {subject}")
        parts += [part for command in commands for part in write_command(command, shared, first_users)]
    return "\n\n".join(filter(None, parts)) + "\n"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true")
    parser.add_argument("program")
    arguments = parser.parse_args()
    text = write_page(arguments.program)
    if not arguments.check:
        PAGE.write_text(text, encoding="utf-8")
        return 0
    there = PAGE.read_text(encoding="utf-8") if PAGE.exists() else ""
    drift = list(difflib.unified_diff(there.splitlines(), text.splitlines(), str(PAGE), "the help", lineterm=""))
    print("\n".join(drift[:40]) or "docs/reference/qvtctl.md is what the help says")
    return 1 if drift else 0


if __name__ == "__main__":
    sys.exit(main())
