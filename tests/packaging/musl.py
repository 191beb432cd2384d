#!/usr/bin/python3
"""All sources of the products compile against musl's headers, with no other library in the compiler's own path.

Each library's headers get a folder of their own, which only that library's pkg-config file names. So a source fails here if
its target does not ask for a library that it includes. Nothing is linked, because Debian has these libraries only for glibc.
"""

import json
import os
import shlex
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
HEADERS = {
    "gnutls": "gnutls",
    "gumbo": "gumbo.h tag_enum.h",
    "hiredis": "hiredis",
    "libmicrohttpd": "microhttpd.h",
    "libnghttp2": "nghttp2",
    "libprotobuf-c": "protobuf-c",
    "yaml-0.1": "yaml.h",
    "libuv": "uv*",
    "libxxhash": "xxh*.h",
    "sqlite3": "sqlite3.h",
    "zlib": "z[lc]*.h",
}


def link_headers(folder, patterns):
    folder.mkdir()
    for pattern in patterns.split():
        for header in Path("/usr/include").glob(pattern):
            (folder / header.name).symlink_to(header)


def link_kernel_headers(folder, machine):
    """Alpine has them in linux-headers. Debian keeps them among glibc's headers, which musl-gcc does not search."""
    link_headers(folder, "linux")
    (folder / "asm-generic").symlink_to("/usr/include/asm-generic")
    (folder / "asm").symlink_to(f"/usr/include/{machine}/asm")


def configure(work):
    machine = subprocess.check_output(["gcc", "-dumpmachine"], text=True).strip()
    link_kernel_headers(work / "kernel", machine)
    for module, pattern in HEADERS.items():
        link_headers(work / module, pattern)
        (work / f"{module}.pc").write_text(f"Name: {module}\nDescription: headers\nVersion: 1\nCflags: -I{work / module}\n")
    link_headers(work / "nanopb", "**/pb*.h")
    options = ["-DCMAKE_C_COMPILER=musl-gcc", "-DQVT_WERROR=ON", f"-DQVT_NANOPB_INCLUDE={work / 'nanopb'}",
               f"-DCMAKE_LIBRARY_PATH=/usr/lib/{machine}", f"-DCMAKE_C_FLAGS=-isystem {work / 'kernel'}"]
    subprocess.run(["cmake", "-G", "Ninja", "-S", ROOT, "-B", work / "build", *options], check=True,
                   env={**os.environ, "PKG_CONFIG_LIBDIR": str(work), "PKG_CONFIG_PATH": ""})
    return json.loads((work / "build/compile_commands.json").read_text())


def faults_of(unit):
    done = subprocess.run([*shlex.split(unit["command"]), "-fsyntax-only"], cwd=unit["directory"], capture_output=True, text=True)
    return (done.stderr or f"{unit['file']}: the compiler failed\n") if done.returncode != 0 else ""


def main():
    with tempfile.TemporaryDirectory(prefix="qvt-musl-") as work:
        # What the build itself would write are only arrays of bytes.
        units = [unit for unit in configure(Path(work)) if Path(unit["file"]).exists()]
        with ThreadPoolExecutor(os.cpu_count()) as pool:
            faults = [fault for fault in pool.map(faults_of, units) if fault]
    print("".join(faults) + f"musl: {len(faults)} of {len(units)} sources do not compile")
    return 1 if faults or not units else 0


if __name__ == "__main__":
    sys.exit(main())
