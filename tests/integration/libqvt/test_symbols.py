#!/usr/bin/python3
"""What libqvt shows to linkers: the functions of its headers, all of them and nothing else; none may go unnoticed."""

import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(os.environ.get("QVT_SOURCE_DIR", Path(__file__).resolve().parents[3]))
LIB_DIR = Path(os.environ.get("QVT_LIB_DIR", ROOT / "build/release/lib"))
LISTED = Path(__file__).resolve().parent / "symbols.txt"


def symbols(library, *flags):
    """Defined names that others can link to."""
    lines = subprocess.run(["nm", "--defined-only", *flags, LIB_DIR / library], capture_output=True, text=True, check=True)
    return {words[2] for words in map(str.split, lines.stdout.splitlines()) if len(words) == 3}


def headers(*folders):
    return [header for folder in folders for header in sorted((ROOT / folder).rglob("*.h"))]


def declared(*found):
    """Functions that the compiler sees in these headers, however they are marked, unless the header defines them."""
    with tempfile.TemporaryDirectory() as folder:
        source, listing = Path(folder, "all.c"), Path(folder, "functions.txt")
        source.write_text("".join(f'#include "{header}"\n' for header in found))
        roots = [f"-I{ROOT / root}" for root in ("client/include", "common/base/include", "common/rpc/include")]
        subprocess.run(["gcc", "-std=c17", "-fsyntax-only", "-aux-info", listing, *roots, source], check=True)
        return set(re.findall(r"^/\* \S+:\d+:NC \*/ extern .*?\b(qvt_\w+) \(", listing.read_text(), re.MULTILINE))


def of_libqvt():
    """blob.h is part of base/, but of libqvtrpc only."""
    return declared(*(header for header in headers("client/include", "common/base/include") if header.name != "blob.h"))


class Symbols(unittest.TestCase):
    def test_headers_list_and_libraries_agree(self):
        listed = LISTED.read_text().split()
        self.assertEqual(sorted(listed), listed)
        self.assertEqual(set(listed), of_libqvt())
        self.assertEqual(set(listed), symbols("libqvt.so", "-D"))
        self.assertEqual(set(listed), symbols("libqvt.a", "--extern-only"))

    def test_libqvtrpc_has_what_its_headers_declare(self):
        functions = declared(*headers("common/rpc/include", "common/base/include"))
        self.assertIn("qvt_rpc_server_new", functions)
        self.assertEqual(functions - symbols("libqvtrpc.so", "-D"), set())
        self.assertEqual(functions - symbols("libqvtrpc.a", "--extern-only"), set())

    def test_each_init_macro_has_a_function(self):
        for found in (headers("client/include", "common/base/include"), headers("common/rpc/include")):
            text = "".join(header.read_text() for header in found)
            macros = re.findall(r"^#define (QVT_\w+_INIT)\b", text, re.MULTILINE)
            self.assertGreater(len(macros), 5)
            self.assertEqual({macro.lower() for macro in macros} - declared(*found), set())

    def test_soname_carries_the_major_version(self):
        text = subprocess.run(["readelf", "-d", LIB_DIR / "libqvt.so"], capture_output=True, text=True, check=True).stdout
        self.assertRegex(text, r"SONAME.*\[libqvt\.so\.\d+\]")


if __name__ == "__main__":
    if sys.argv[1:] == ["--write"]:
        LISTED.write_text("".join(f"{name}\n" for name in sorted(of_libqvt())))
    else:
        unittest.main(verbosity=2)
