#!/usr/bin/python3
"""Checks that every include follows the layers: an arrow points downward or is reported as file:line.

usage: layers.py [ROOT]
"""

import re
import subprocess
import sys
from pathlib import Path

# Folder → the folders it may include besides itself. The longest matching folder wins.
CORE = ["common/base", "common/rules"]
RPC = ["common/rpc/include", "common/rpc/wire", "common/rpc/http2", "common/rpc/net", "common/rpc/call", "common/rpc/codec"]
PURE_SERVER = ["server/record", "server/mirror", "server/propose"]
MESSAGES = CORE + ["common/rpc/include", "generated"]
BELOW_API = CORE + RPC + PURE_SERVER + ["common/credentials", "generated", "server/identity", "server/store", "server/replica"]
BELOW_CLIENT = CORE + RPC + ["generated", "client/include"]
THIN_CLIENT = BELOW_CLIENT + ["client/lib/codec", "client/lib/cache", "client/lib/core"]
BELOW_CLI = BELOW_CLIENT + ["common/json", "common/credentials"]
MAY_INCLUDE = {
    "common/base": [],
    "common/rules": ["common/base", "common/rules/guard/finding.h", "common/rules/guard/tally.h"],
    # The tracker and qvtctl both resolve these settings from the messages of policies.
    "common/rules/rollouts/rollout_settings.h": ["generated/protobuf-c", "common/rules/rollouts/rollout_keys.h"],
    "common/rules/rollouts/rollout_settings.c": CORE,
    # These read findings from the messages of rollouts.
    "common/rules/guard/finding.h": ["generated/protobuf-c"],
    "common/rules/guard/tally.h": CORE + ["generated/protobuf-c"],
    "common/rules/guard/vote_kind.c": CORE + ["generated/protobuf-c"],
    "common/rpc/include": ["common/base/include"],
    "common/rpc/wire": ["common/base", "common/rpc/include"],
    "common/rpc/codec": ["common/base", "common/rpc/include", "common/rpc/wire"],
    "common/rpc/http2": ["common/base", "common/rpc/include", "common/rpc/wire"],
    "common/rpc/net": ["common/base", "common/rpc/include", "common/rpc/wire", "common/rpc/http2"],
    "common/rpc/call": ["common/base"] + RPC,
    "common/json": ["common/base", "common/rpc/include", "generated/protobuf-c/google/protobuf"],
    "common/rpc/standard": ["common/base", "generated/protobuf-c/grpc", "generated/qvt/grpc"] + RPC,
    "common/credentials": CORE,
    "generated": ["common/base", "common/rpc/include", "common/rpc/codec", "common/json"],
    "tools/generator": ["common/base", "generated"],
    "server/record": CORE + ["generated"],
    "server/mirror": CORE + ["generated", "server/record"],
    "server/propose": CORE + ["common/credentials", "generated", "server/record", "server/mirror"],
    # The store speaks TLS to Redis, with the sessions and credentials of the gRPC runtime.
    "server/store": CORE + PURE_SERVER + ["generated", "common/rpc/include", "common/rpc/net"],
    "server/identity": CORE + RPC + PURE_SERVER + ["common/credentials", "generated"],
    "server/replica": MESSAGES + PURE_SERVER + ["server/store"],
    "server/control": MESSAGES + PURE_SERVER + ["server/store", "server/replica"],
    "server/api": BELOW_API + ["server/control"],
    "server/gateway": BELOW_API + ["common/json", "server/api"],
    "server/app": BELOW_API + ["common/json", "server"],
    "client/include": ["common/base/include"],
    "client/lib/codec": BELOW_CLIENT,
    # These two include each other: the core owns the cache, which watches through the core.
    "client/lib/cache": BELOW_CLIENT + ["client/lib/codec", "client/lib/core"],
    "client/lib/core": BELOW_CLIENT + ["client/lib/codec", "client/lib/cache"],
    "client/lib/local": THIN_CLIENT,
    "client/lib/host": THIN_CLIENT + ["client/lib/local"],
    "client/lib/client_new.c": THIN_CLIENT + ["client/lib/local"],
    # qvtctl and libqvt use one rule to tell a tracker from another program, and one for tokens without TLS.
    "qvtctl/cli": BELOW_CLI + ["client/lib/core/tracker_error.h", "client/lib/core/plain_token.h"],
    "qvtctl/rollout": BELOW_CLI + ["qvtctl/cli"],
    "qvtctl/system": BELOW_CLI + ["qvtctl/cli"],
    "qvtctl/local": BELOW_CLI + ["qvtctl/cli", "client/lib/cache/relay.h"],
    "qvtctl/wrapper": BELOW_CLI + ["qvtctl/cli", "qvtctl/system", "qvtctl/local/local_socket.h",
                                   "client/lib/host/life/detached.h", "client/lib/host/homes/arrivals.h"],
    "qvtctl/agent": BELOW_CLI + ["qvtctl/cli", "qvtctl/system", "qvtctl/wrapper"],
    "qvtctl/release": BELOW_CLI + ["qvtctl/cli", "qvtctl/rollout", "qvtctl/system", "qvtctl/agent/compose_build.h"],
    "qvtctl/proxy": BELOW_CLI + ["qvtctl/cli"],
    "qvtctl/proxy/known_routes.c": BELOW_CLI + ["qvtctl/cli", "qvtctl/proxy", "client/lib/cache/routes.h"],
    "qvtctl/proxy/haproxy": BELOW_CLI + ["qvtctl/cli", "qvtctl/proxy", "qvtctl/system"],
    # Only the router joins the general parts with those for HAProxy.
    "qvtctl/proxy/router.c": BELOW_CLI + ["qvtctl/cli", "qvtctl/proxy"],
    "qvtctl/proxy/router.h": BELOW_CLI + ["qvtctl/cli", "qvtctl/proxy"],
    "qvtctl/commands": BELOW_CLI + ["qvtctl"],
    "examples": ["common/base/include", "common/rpc/include", "client/include"],
}

# In these layers, a feature has a subfolder, which belongs to the layer. The files at the top are the core: the version tracker.
FEATURES = ("rollouts", "guard", "homes", "drains", "callers", "recovery")
LAYERS_WITH_FEATURES = ("common/rules", "server/record", "server/mirror", "server/propose", "server/replica", "server/control",
                        "server/api/methods")

# Core file → the features that it may include. No other core file may include one.
MAY_INCLUDE_FEATURES = {
    "common/rules/placement.c": ["rollouts"],
    "common/rules/placement_request.c": ["rollouts"],
    "common/rules/placement_request.h": ["rollouts"],
    "common/rules/routes.c": ["homes"],
    "common/rules/routes.h": ["rollouts"],
    "server/record/image.h": ["homes"],
    "server/record/silo_view.c": ["rollouts"],
    "server/mirror/audit.c": ["drains", "rollouts"],
    "server/mirror/audit.h": ["rollouts"],
    "server/mirror/conflict.c": ["rollouts"],
    "server/mirror/contracts.c": ["rollouts"],
    "server/mirror/contracts.h": ["rollouts"],
    "server/mirror/invariants.c": ["rollouts"],
    "server/mirror/label_counts.c": ["drains"],
    "server/mirror/touched_labels.c": ["rollouts"],
    "server/mirror/touched_types.c": ["rollouts"],
    "server/mirror/version_set.h": ["rollouts"],
    "server/propose/audit.c": ["rollouts"],
    "server/propose/cluster.c": ["homes"],
    "server/propose/command.c": ["rollouts"],
    "server/propose/command.h": ["recovery"],
    "server/propose/draft.c": ["drains", "guard", "rollouts"],
    "server/propose/liveness.c": ["homes"],
    "server/propose/policy.c": ["recovery", "rollouts"],
    "server/propose/policy_apply.c": ["recovery"],
    "server/propose/register.c": ["drains", "homes", "recovery", "rollouts"],
    "server/propose/silo.c": ["drains", "homes", "recovery", "rollouts"],
    "server/propose/snapshot.c": ["recovery", "rollouts"],
    "server/replica/commit.c": ["recovery"],
    "server/replica/expiry_delay.c": ["rollouts"],
    "server/replica/head_check.c": ["recovery", "rollouts"],
    "server/replica/home_rule.h": ["homes"],
    "server/replica/replica.c": ["recovery"],
    "server/replica/replica_state.h": ["homes"],
    "server/control/controller.c": ["homes", "rollouts"],
    "server/control/controller.h": ["callers", "drains", "guard", "homes", "rollouts"],
    "server/control/exchange.h": ["guard"],
    "server/api/methods/audit.c": ["homes"],
    "server/api/methods/heartbeat.c": ["rollouts"],
    "server/api/methods/policy.c": ["rollouts"],
    "server/api/methods/silo.c": ["rollouts"],
    "server/api/methods/snapshot.c": ["homes", "rollouts"],
}

# A file below one of these must be in a layer.
ROOTS = {folder.split("/")[0] for folder in MAY_INCLUDE}

# Layers that stand on the C library alone, give or take the headers named.
PURE_HEADERS = {
    "common/base": ["protobuf-c/protobuf-c.h"],
    "common/rules": ["xxhash.h"],
    "common/rpc/include": ["protobuf-c/protobuf-c.h"],
    "common/rpc/wire": ["zlib.h"],
    "common/rpc/http2": ["nghttp2/nghttp2.h", "zlib.h"],
    **{layer: ["xxhash.h", "protobuf-c/protobuf-c.h"] for layer in PURE_SERVER},
}
# These layers have no clock, no log, no thread and no I/O, so they must not include the headers below.
WITHOUT_EFFECTS = {"common/rules", "common/rules/rollouts/rollout_settings.c", *PURE_SERVER}
EFFECT_HEADERS = {"time.h", "sys/time.h", "sys/timerfd.h", "uv.h", "pthread.h", "threads.h", "unistd.h", "fcntl.h"}
EFFECT_HEADERS |= {"common/base/clock.h", "common/base/log.h", "common/base/environment.h", "common/base/secret_file.h"}

LIBC = set(
    """assert complex ctype errno fenv float inttypes iso646 limits locale math setjmp signal stdalign stdarg stdatomic
    stdbool stddef stdint stdio stdlib stdnoreturn string strings tgmath threads time uchar wchar wctype
    arpa/inet dirent dlfcn endian fcntl getopt grp ifaddrs libgen malloc net/if netdb netinet/in netinet/tcp poll pthread pwd
    sched semaphore sys/epoll sys/eventfd sys/file sys/ioctl sys/mman sys/random sys/resource sys/select sys/socket
    sys/stat sys/statvfs sys/syscall sys/time sys/timerfd sys/types sys/uio sys/un sys/utsname sys/wait syslog termios
    unistd linux/limits cstddef cstdint cstring""".split()
)

INCLUDE_ROOTS = ["", "common", "common/base/include", "common/rpc/include", "client/include"]
INCLUDE_ROOTS += ["generated/qvt", "generated/protobuf-c", "generated/nanopb", "generated"]
INCLUDE = re.compile(r'^\s*#\s*include\s*([<"])([^>"]+)[>"]')


def inside(path, folder):
    return path == folder or path.startswith(folder + "/")


def layer_of(path):
    found = [folder for folder in MAY_INCLUDE if inside(path, folder)]
    return max(found, key=len, default=None)


def resolve(root, name):
    """The file a rooted quoted include means, relative to the source root, or None."""
    for base in INCLUDE_ROOTS:
        candidate = Path(base) / name
        if (root / candidate).is_file():
            return candidate.as_posix()
    return None


def is_libc(name):
    return name.removesuffix(".h") in LIBC


def check_angle(layer, name):
    if layer in WITHOUT_EFFECTS and name in EFFECT_HEADERS:
        return f"layer {layer} must not include {name}"
    if layer in PURE_HEADERS and not is_libc(name) and name not in PURE_HEADERS[layer]:
        return f"layer {layer} must not include {name}"
    return None


def check_feature(path, target):
    """A core file includes only the features that are listed for it."""
    feature = Path(target).parent.name
    is_core = Path(path).parent.as_posix() in LAYERS_WITH_FEATURES
    if is_core and feature in FEATURES and feature not in MAY_INCLUDE_FEATURES.get(path, []):
        return f"this file of the version tracker must not include the feature {feature}"
    return None


def check_quoted(root, path, layer, name):
    target = resolve(root, name)
    if target is None:
        return f'"{name}" is not a path from the source root' if layer not in ("generated", "examples") else None
    if fault := check_feature(path, target):
        return fault
    if layer in WITHOUT_EFFECTS and target in EFFECT_HEADERS:
        return f"layer {layer} must not include {target}"
    # Field numbers and enums of the contract depend on nothing.
    if inside(target, "generated") and target.endswith(".fields.h"):
        return None
    if layer in PURE_SERVER and inside(target, "generated") and not target.endswith((".pb-c.h", ".aliases.h", ".encode.h", ".read.h")):
        return f"layer {layer} must not include {target}: only messages"
    if layer_of(target) == layer:
        return None
    if any(inside(target, folder) for folder in MAY_INCLUDE[layer]):
        return None
    return f"layer {layer} must not include {layer_of(target) or target}"


def check_file(root, path):
    layer = layer_of(path)
    if layer is None:
        if path.split("/")[0] in ROOTS:
            yield f"{path}:1: in no layer"
        return
    text = (root / path).read_text(encoding="utf-8", errors="replace")
    for number, line in enumerate(text.splitlines(), 1):
        match = INCLUDE.match(line)
        if not match:
            continue
        kind, name = match.groups()
        is_foreign = kind == "<" and resolve(root, name) is None
        fault = check_angle(layer, name) if is_foreign else check_quoted(root, path, layer, name)
        if fault:
            yield f"{path}:{number}: {fault}"


def sources(root):
    listing = subprocess.run(
        ["git", "-C", str(root), "ls-files", "-z", "-co", "--exclude-standard", "--", "*.c", "*.h", "*.cc"],
        check=True,
        capture_output=True,
    )
    return sorted(name for name in listing.stdout.decode().split("\0") if name and (root / name).is_file())


def check(root):
    return [fault for path in sources(root) for fault in check_file(root, path)]


def main():
    root = Path(sys.argv[1] if len(sys.argv) > 1 else Path(__file__).parents[2])
    faults = check(root)
    print("\n".join(faults) or f"layers: {len(sources(root))} files follow the arrows")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
