#!/usr/bin/python3
"""Makes the two wheels of client/python and the two npm tarballs of client/node. It needs no Node.js and no network.

usage: clients.py STATIC_QVTCTL LICENCES_FILE OUTPUT_DIR
"""

import json
import platform
import shutil
import subprocess
import sys
import tarfile
import tempfile
import tomllib
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PYTHON_SOURCE = ROOT / "client/python"
NODE_SOURCE = ROOT / "client/node"

MACHINE = platform.machine()
NODE_CPU = {"x86_64": "x64", "aarch64": "arm64"}.get(MACHINE, MACHINE)
# The static program needs no libc, so it fits old systems with either one.
WHEEL_PLATFORMS = (f"manylinux_2_17_{MACHINE}", f"musllinux_1_1_{MACHINE}")


def run(*command: str | Path) -> str:
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if done.returncode != 0:
        sys.exit(f"{done.stdout}clients.py: this command has failed: {' '.join(map(str, command))}")
    return done.stdout


def check_versions(version: str) -> None:
    """Users also install the packages from their sources, so each has the version in a file of its own."""
    project, manifest = PYTHON_SOURCE / "pyproject.toml", NODE_SOURCE / "package.json"
    versions = {
        project: tomllib.loads(project.read_text())["project"]["version"],
        manifest: json.loads(manifest.read_text())["version"],
    }

    for file, found in versions.items():
        if found != version:
            sys.exit(f"clients.py: {file} has the version {found}, but qvtctl has {version}")


def copy_program(qvtctl: Path, folder: Path) -> None:
    folder.mkdir(parents=True)
    shutil.copyfile(qvtctl, folder / "qvtctl")
    (folder / "qvtctl").chmod(0o755)


def replace_text(file: Path, old: str, new: str) -> None:
    text = file.read_text()
    if old not in text:
        sys.exit(f"clients.py: the wheel's file {file.name} lacks {old!r}")
    file.write_text(text.replace(old, new, 1))


def make_pure_wheel(work: Path) -> Path:
    # setuptools writes into the source folder, and would pack what an earlier build has left there.
    source = shutil.copytree(PYTHON_SOURCE, work / "python", ignore=shutil.ignore_patterns("build", "*.egg-info", ".*"))

    run(sys.executable, "-m", "pip", "wheel", "--no-index", "--no-build-isolation", "--no-deps", "-w", work, source)
    return next(work.glob("*.whl"))


def make_platform_wheel(pure_wheel: Path, qvtctl: Path, licences: Path, work: Path) -> None:
    """Adds qvtctl to a copy of the pure wheel, as a script. So pip installs it into the environment's folder bin."""
    run(sys.executable, "-m", "wheel", "unpack", "-d", work / "unpacked", pure_wheel)
    tree = next((work / "unpacked").iterdir())
    metadata = tree / f"{tree.name}.dist-info"

    copy_program(qvtctl, tree / f"{tree.name}.data/scripts")
    tags = "".join(f"Tag: py3-none-{name}\n" for name in WHEEL_PLATFORMS)
    replace_text(metadata / "WHEEL", "Tag: py3-none-any\n", tags)

    # The folder of the licences depends on the version of setuptools.
    shutil.copyfile(licences, next(metadata.rglob("LICENSE")).with_name("qvtctl.licences"))
    own_licence = "License-File: LICENSE\n"
    replace_text(metadata / "METADATA", own_licence, own_licence + "License-File: qvtctl.licences\n")

    run(sys.executable, "-m", "wheel", "pack", "-d", work, tree)


def owned_by_root(member: tarfile.TarInfo) -> tarfile.TarInfo:
    member.uid = member.gid = 0
    member.uname = member.gname = ""
    return member


def write_tarball(file: Path, folder: Path, patterns: list[str]) -> None:
    """Packs the files that match, with the layout of `npm pack`."""
    paths = {path for pattern in patterns for path in folder.glob(pattern)}

    with tarfile.open(file, "w:gz") as tarball:
        for path in sorted(paths):
            tarball.add(path, f"package/{path.relative_to(folder)}", filter=owned_by_root)


def make_pure_tarball(version: str, work: Path) -> None:
    manifest = json.loads((NODE_SOURCE / "package.json").read_text())
    write_tarball(work / f"qvt-{version}.tgz", NODE_SOURCE, ["package.json", "LICENSE", "README.md", *manifest["files"]])


def make_platform_tarball(version: str, qvtctl: Path, licences: Path, work: Path) -> None:
    """The package qvt does not depend on this one. No registry has it, so npm could fetch a stranger's instead."""
    name = f"qvtctl-linux-{NODE_CPU}"
    manifest = {
        "name": f"@qvt/{name}",
        "version": version,
        "description": "The static qvtctl, for the package qvt",
        "license": "SEE LICENSE IN qvtctl.licences",
        "os": ["linux"],
        "cpu": [NODE_CPU],
        "bin": {"qvtctl": "qvtctl"},
        "preferUnplugged": True,  # Yarn cannot run a program from its zip files
    }

    folder = work / name
    copy_program(qvtctl, folder)
    shutil.copyfile(ROOT / "LICENSE", folder / "LICENSE")
    shutil.copyfile(licences, folder / "qvtctl.licences")
    (folder / "package.json").write_text(json.dumps(manifest, indent=2) + "\n")
    write_tarball(work / f"qvt-{name}-{version}.tgz", folder, ["*"])


def list_packages(folder: Path) -> list[Path]:
    return [*folder.glob("qvt-*.whl"), *folder.glob("qvt-*.tgz")]


def replace_packages(work: Path, output: Path) -> None:
    """pip would prefer an old wheel with a higher version, so no earlier file stays."""
    output.mkdir(parents=True, exist_ok=True)
    for file in list_packages(output):
        file.unlink()
    for file in list_packages(work):
        shutil.move(file, output)


def main() -> None:
    if len(sys.argv) != 4:
        sys.exit(__doc__)

    qvtctl, licences, output = (Path(word).resolve() for word in sys.argv[1:])
    version = run(qvtctl, "--version").split()[1]
    check_versions(version)

    with tempfile.TemporaryDirectory() as folder:
        work = Path(folder)
        pure_wheel = make_pure_wheel(work)
        make_platform_wheel(pure_wheel, qvtctl, licences, work)
        make_pure_tarball(version, work)
        make_platform_tarball(version, qvtctl, licences, work)
        replace_packages(work, output)


if __name__ == "__main__":
    main()
