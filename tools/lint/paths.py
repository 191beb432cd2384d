#!/usr/bin/python3
"""Checks that a clone on Windows or macOS gets every file as it is.

usage: paths.py [ROOT]
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path, PurePosixPath

from sources import all_files

# Windows reserves the name of a device with any extension too.
DEVICE = re.compile(r"(aux|con|conin\$|conout\$|nul|prn|com\d|lpt\d) *(\..*)?", re.IGNORECASE)
FORBIDDEN = re.compile(r'[<>:"\\|?*\x00-\x1f]|[ .]$')


def with_folders(files: list[str]) -> list[str]:
    folders = {str(folder) for file in files for folder in PurePosixPath(file).parents[:-1]}
    return sorted({*files, *folders})


def check(root: Path) -> Iterator[str]:
    spellings: dict[str, str] = {}
    for path in with_folders(all_files(root)):
        name = PurePosixPath(path).name
        if DEVICE.fullmatch(name) or FORBIDDEN.search(name):
            yield f"{path}: Git for Windows refuses this name"
        if (root / path).is_symlink():
            yield f"{path}: Git for Windows turns a symbolic link into a text file"

        first = spellings.setdefault(path.casefold(), path)
        if first != path:
            yield f"{path}: Windows and macOS take this for {first}"


def main() -> int:
    root = Path(sys.argv[1]) if len(sys.argv) > 1 else Path(__file__).parents[2]
    faults = list(check(root))
    print("\n".join(faults) or "paths: all work on Windows and macOS")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
