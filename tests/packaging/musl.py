#!/usr/bin/python3
"""All sources of the products compile against musl's headers, with no other library in the compiler's own path.

Each library's headers get a folder of their own, which only that library's pkg-config file names. So a source fails here if
its target does not ask for a library that it includes. Nothing is linked, because Debian has these libraries only for glibc.

musl refuses to dlopen a library that has thread-local variables of the model initial-exec. So the libraries' sources that
define such variables are also compiled to objects, whose relocations show the model.
"""

import json
import os
import re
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
LIBRARY_FOLDERS = (ROOT / "client", ROOT / "common")
INITIAL_EXEC = re.compile(r"R_X86_64_GOTTPOFF|R_AARCH64_TLSIE")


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


def defines_thread_locals_of_a_library(unit):
    source = Path(unit["file"])
    return any(map(source.is_relative_to, LIBRARY_FOLDERS)) and "_Thread_local" in source.read_text()


def has_initial_exec(unit):
    words = shlex.split(unit["command"])
    target = Path(unit["directory"], words[words.index("-o") + 1])
    target.parent.mkdir(parents=True, exist_ok=True)
    subprocess.run([*words, "-fPIC", "-fno-lto"], cwd=unit["directory"], check=True)

    relocations = subprocess.check_output(["readelf", "--relocs", "--wide", target], text=True)
    return INITIAL_EXEC.search(relocations) is not None


def can_be_loaded(units):
    checked = list(filter(defines_thread_locals_of_a_library, units))
    refused = [unit["file"] for unit in checked if has_initial_exec(unit)]

    for file in refused:
        print(f"{file}: has a thread-local variable of the model initial-exec; use PORTABLE_FAST_TLS")
    print(f"musl: {len(refused)} of {len(checked)} sources with thread-local variables prevent dlopen")
    return bool(checked) and not refused


def main():
    with tempfile.TemporaryDirectory(prefix="qvt-musl-") as work:
        # What the build itself would write are only arrays of bytes.
        units = [unit for unit in configure(Path(work)) if Path(unit["file"]).exists()]
        with ThreadPoolExecutor(os.cpu_count()) as pool:
            faults = [fault for fault in pool.map(faults_of, units) if fault]

        print("".join(faults) + f"musl: {len(faults)} of {len(units)} sources do not compile")
        return 0 if units and not faults and can_be_loaded(units) else 1


if __name__ == "__main__":
    sys.exit(main())
