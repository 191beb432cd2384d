#!/usr/bin/python3
"""Writes docs/reference/libqvt.md, the reference of libqvt, from its public headers.

Each header becomes a section, and each declaration in it gets a heading.

usage: tools/reference.py [--check | OUT]

A function without a comment, one that returns qvt_status and names none that it returns, or one that hands out an object
and does not say whose it is, is an error with file and line.
"""

import difflib
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
OUT = ROOT / "docs/reference/libqvt.md"
# The headers in the order of the page, under the subjects of its table of contents.
SUBJECTS = {
    "connect, register a silo, find silos and watch changes":
        ["client", "silo", "find", "routes", "capabilities", "watch", "record", "answer"],
    "errors, bytes and defaults": ["error", "status", "slice", "init"],
    "let the library start and stop your silo": ["life", "actor_type"],
    "the actor runtime": ["homes", "activity", "mailbox"],
}
BASE = ["error", "status", "slice"]
HEADERS = [
    ROOT / ("common/base" if name in BASE else "client") / f"include/qvt/{name}.h"
    for names in SUBJECTS.values() for name in names
]
WIDTH = 110

INTRO = """# libqvt reference

`./dev generate` makes this page from the headers; do not edit it. [A silo in C](../actors/silo.md) explains how the parts work together. Include
`"qvt/qvt.h"` for everything, or `"qvt/qvt.hpp"` for owners in C++17. Link with `pkg-config qvt` or `find_package(qvt)`.

{contents}

These rules hold for every function, unless its text says otherwise:

- A function that can fail returns a `qvt_status`, which you must check. 0 is OK. Its results are in the first parameters, and are set only if it returns OK.
- Texts are UTF-8 and end with NUL. Durations are in milliseconds, or in microseconds if the name ends in `_us`.
- The library borrows the pointers that you pass until the function returns. It copies what it needs for longer.
- Pointers that you get belong to the object that they come from, unless the text says who frees them.
- Initialise structs that have a `size` with their `_INIT`, so that later versions can append members. Languages without macros use
  [the functions of `qvt/init.h`](#qvtinith).
- Structs that the library makes may get more members in later versions, unless their layout is final.
- The parameter `call` may be NULL. A function whose name ends in `_free` or `_close` accepts NULL.
- If a function hands out an object in `**out`, the caller frees it.
- Any thread may call any function.
- If memory runs out, the function returns `NO_MEMORY` and changes nothing.

"""

STATUS = re.compile(r"\b(OK|[A-Z]{2,}(_[A-Z]+)*)\b|\bAs qvt_|\bof qvt_|\bas qvt_")
OWNER = re.compile(r"\b(free[sd]?|closed?|released?|borrowed|caller)\b|_free\b", re.IGNORECASE)
NAME = re.compile(r"\b(qvt_\w+)\(")
# The headers say this at each declaration. The page says it once, in INTRO.
GENERAL = [
    "Any thread", "Borrowed", "Copied", "(Options|Arguments|They|The bytes) are copied", "The name is copied",
    "NULL is fine", "call may be NULL", "NO_MEMORY",
    r"((All o|O)ptions are copied, )?\*out is freed by the caller",
    "Made by the library(, never by the caller)?; later versions may append members",
]
GENERAL_SENTENCE = re.compile(r"(?:\A|(?<=\.)\s)(?:" + "|".join(GENERAL).replace(" ", r"\s") + r")\.")
GENERAL_REMARK = re.compile(r" +/\* (sizeof this struct(, set by the caller)?|NULL is fine) \*/")


class Block:
    """A comment and what it stands above, or one of both."""

    def __init__(self, path, line, comment, code):
        self.path, self.line, self.comment, self.code = path, line, comment, code
        self.declarations = [clean(each) for each in split(code)]
        self.declarations = [each for each in self.declarations if each]


def split(code):
    """The declarations in it, each as one string with its lines."""
    found, current, depth = [], [], 0
    for line in code:
        current.append(line)
        depth += line.count("{") - line.count("}")
        ends = line.rstrip().endswith((";", "}")) or re.search(r";\s*/\*.*\*/$", line)
        if current[0].startswith("#"):
            ends = not line.endswith("\\")
        if depth <= 0 and ends:
            found.append("\n".join(current))
            current = []
    return found + (["\n".join(current)] if current else [])


def break_after_commas(prototype: str) -> str:
    """Breaks a long prototype into lines, only between its parameters."""
    first, *parameters = re.split(r"(?<=,) ", prototype)
    indent = first.index("(") + 1
    if any(indent + len(parameter) > WIDTH for parameter in parameters):
        indent = 8

    lines = [first]
    for parameter in parameters:
        if len(lines[-1]) + 1 + len(parameter) <= WIDTH:
            lines[-1] += " " + parameter
        else:
            lines.append(" " * indent + parameter)
    return "\n".join(lines)


def clean(text):
    """As a reader wants it: no attributes, no bodies. "" for what is of no concern to him."""
    if re.match(r"#\s*(if|endif|else|undef|include|error)|extern |#define QVT_(API|MUST_CHECK|PRINTF|ACTOR_RETAIN)\b", text):
        return ""
    if re.match(r"#define QVT_(\w+_DECLARE|\w+_INIT|ASSEMBLY_\w+|\w+_H)\b", text):
        return ""
    text = GENERAL_REMARK.sub("", text)
    if text.startswith("#define"):
        macro = re.sub(r"\s*\\\n\s*", " ", text)
        named = re.match(r"#define (\w+(?:\([^)]*\))?)\s*(.*)", macro)
        short = named.group(2) if re.fullmatch(r"[\w\"]+", named.group(2)) else ""
        return f"#define {named.group(1)} {short}".rstrip()
    if text.startswith("static inline"):
        text = text.split("\n{")[0].removeprefix("static inline ") + ";"
    if "(" in text and "{" not in text:
        text = re.sub(r"\s*\bQVT_PRINTF\([^)]*\)", "", re.sub(r"\bQVT_(API|MUST_CHECK) ", "", text))
        return break_after_commas(" ".join(text.split()))
    return text


def prose(comment):
    """The text of a comment; what is indented stays as it is, as code."""
    lines = [re.sub(r"^ ?\*? ?", "", line) for line in comment[2:-2].split("\n")]
    lines = [lines[0].strip()] + [line.rstrip() for line in lines[1:]]
    text, drawing = [], False
    for line in lines:
        if line.startswith("  ") and not drawing:
            if text and text[-1]:
                text.append("")
            text.append("```c" if "QVT_" in line else "```")
            drawing = True
        elif drawing and line and not line.startswith("  "):
            while not text[-1]:
                text.pop()
            text += ["```", ""]
            drawing = False
        text.append(line)
    if drawing:
        while not text[-1]:
            text.pop()
        text.append("```")
    outside = re.split(r"(^```.*?^```$)", "\n".join(text).strip(), flags=re.MULTILINE | re.DOTALL)
    return "".join(part if part.startswith("```") else part.replace("<", "&lt;") for part in outside)


def blocks(path):
    """What the header says of itself, and its blocks."""
    lines = path.read_text(encoding="utf-8").split("\n")
    lines = ["" if line.startswith("/* clang-format ") else line for line in lines]
    end = next(i for i, line in enumerate(lines) if line.endswith("*/"))
    about = prose("\n".join(lines[: end + 1]))
    found, i = [], end + 1
    while i < len(lines):
        if not lines[i] or lines[i].startswith(("#ifndef QVT_", "#ifdef __cplusplus", "#include")) and not lines[i][13:].startswith(("ASSEMBLY",)):
            skip_cplusplus = lines[i].startswith("#ifdef __cplusplus")
            i += 3 if skip_cplusplus else 1
            continue
        start, comment, code = i, "", []
        if lines[i].startswith("/*"):
            while not lines[i].endswith("*/"):
                i += 1
            comment = "\n".join(lines[start : i + 1])
            i += 1
        depth = 0
        while i < len(lines) and (lines[i] or depth > 0):
            if lines[i].startswith("/*") and depth == 0 and code:
                break
            depth += lines[i].count("{") - lines[i].count("}")
            code.append(lines[i])
            i += 1
        found.append(Block(path, start + 1, comment, code))
    return about, found


def is_function(declaration):
    return "{" not in declaration and not declaration.startswith(("#", "typedef")) and "(" in declaration


def faults(block):
    where = f"{block.path.relative_to(ROOT)}:{block.line}: error:"
    said = block.comment + "".join(re.findall(r"/\*.*?\*/", "\n".join(block.code)))
    for declaration in filter(is_function, block.declarations):
        name = NAME.search(declaration).group(1)
        if not said:
            yield f"{where} nobody says what {name} does"
        elif declaration.startswith("qvt_status ") and name != "qvt_error_set" and not STATUS.search(said):
            yield f"{where} {name} does not say which statuses it returns"
        elif re.search(r"\*\*out\b", declaration) and not OWNER.search(said):
            yield f"{where} {name} does not say who frees *out"


def declared_name(declaration: str) -> str:
    """The name of the macro, function or type."""
    if declaration.startswith("#define"):
        return re.match(r"#define (\w+)", declaration).group(1)
    if "(" in declaration and "{" not in declaration:
        return NAME.search(declaration).group(1)
    return re.findall(r"(\w+);", declaration)[-1]


def section(declaration: str, text: str) -> list[str]:
    """The lines for one declaration. The text follows a prototype, but precedes the members of a struct or an enum."""
    title = declared_name(declaration) + ("()" if is_function(declaration) else "")
    code = ["```c", declaration, "```", ""]
    paragraphs = [text, ""] if text else []
    body = paragraphs + code if "{" in declaration else code + paragraphs
    return [f"### `{title}`", "", *body]


def contents() -> str:
    rows = ["| subject | headers |", "|---|---|"]
    for subject, names in SUBJECTS.items():
        links = ", ".join(f"[`{name}.h`](#qvt{name}h)" for name in names)
        rows.append(f"| {subject} | {links} |")
    return "\n".join(rows)


def chapter(path):
    about, found = blocks(path)
    name = "qvt/" + path.name
    out, wrong = [f"## {name}\n", about, ""], []
    for block in found:
        wrong += faults(block)
        if block.comment.startswith("/* For the macros only"):
            continue
        if not block.declarations:
            # A remark above those that follow; one on what was left out goes with it.
            if block.comment and not block.code:
                out += [prose(block.comment), ""]
            continue
        text = GENERAL_SENTENCE.sub("", prose(block.comment)).strip()
        first, *others = block.declarations
        out += section(first, text)
        # Declarations that share a comment refer to the first of them.
        owner = declared_name(first)
        for declaration in others:
            out += section(declaration, f"See [`{owner}`](#{owner.lower()})." if text else "")
    return "\n".join(out), wrong


def main():
    text, wrong = INTRO.format(contents=contents()), []
    for path in HEADERS:
        body, more = chapter(path)
        text += body.rstrip() + "\n\n"
        wrong += more
    text = "\n".join(line.rstrip() for line in text.rstrip().split("\n")) + "\n"
    if wrong:
        print("\n".join(wrong), file=sys.stderr)
        return 1
    if sys.argv[1:] == ["--check"]:
        there = OUT.read_text(encoding="utf-8") if OUT.exists() else ""
        drift = list(difflib.unified_diff(there.splitlines(), text.splitlines(), "docs/reference/libqvt.md", "the headers", lineterm=""))
        print("\n".join(drift[:40]) or "docs/reference/libqvt.md is what the headers say")
        return 1 if drift else 0
    out = Path(sys.argv[1]) if len(sys.argv) > 1 else OUT
    out.write_text(text, encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
