"""Prepares programs that use the stock gRPC libraries of Go and Node."""

import fcntl
import os
import subprocess

import harness

PROTO = harness.ROOT / "proto"
OURS = [f"quark/version/v1/{name}.proto" for name in ("change", "homes", "policy", "silo", "upgrade", "version_tracker")]
NODE_PROJECT = harness.ROOT / "tests/integration/node"
NODE_MODULES = NODE_PROJECT / "node_modules"


def run(*command, **options):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, **options)
    if done.returncode != 0:
        raise RuntimeError(f"{command[0]} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


def is_fresh(program, *sources):
    newest = max(path.stat().st_mtime for path in [*sources, *(PROTO / name for name in OURS)])
    return program.exists() and program.stat().st_mtime > newest


def protoc(*words):
    run("protoc", f"-I{PROTO}", "-I/usr/include", *words)


def build_go(build, source, name):
    """Returns the program, which is kept in the folder `build`. Debian's Go packages are for GOPATH mode."""
    folder = build / "go"
    program = folder / name
    if not is_fresh(program, source):
        package = folder / "src" / name
        package.mkdir(parents=True, exist_ok=True)
        (package / "main.go").write_text(source.read_text())
        protoc(f"--go_out={folder}/src", f"--go-grpc_out={folder}/src", *OURS)
        environment = {**os.environ, "GO111MODULE": "off", "GOFLAGS": "", "GOPATH": f"{folder}:/usr/share/gocode",
                       "GOCACHE": str(folder / "cache")}
        run("go", "build", "-o", program, name, env=environment)
    return program


def install_node_modules():
    """Installs the packages of package-lock.json, if they are missing or older than it."""
    installed, wanted = NODE_MODULES / ".package-lock.json", NODE_PROJECT / "package-lock.json"
    with open(wanted) as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # several tests may begin at once
        if not installed.exists() or installed.stat().st_mtime < wanted.stat().st_mtime:
            run("npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", cwd=NODE_PROJECT)
