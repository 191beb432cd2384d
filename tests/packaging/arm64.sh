#!/usr/bin/env bash
# The steps around the build of the preset arm64, for ./dev soak.
#   arm64.sh unpack    unpacks this Debian's libraries for arm64 into build/arm64-root, once; the machine's dpkg is left as it is
#   arm64.sh test      runs suites of whole programs under qemu-user
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
sysroot=$root/build/arm64-root
build=$root/build/arm64

unpack() {
    local release packages link
    release=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
    packages=$("$root/tools/packaging/packages.sh" build | grep -e '-dev$' | tr '\n' ,)libc6-dev,libstdc++6,libcunit1-dev
    [ "$(cat "$sysroot/unpacked" 2>/dev/null)" != "$release $packages" ] || return 0
    rm -rf "$sysroot" "$build"
    # This mode runs no program of the packages and mounts nothing.
    mmdebstrap --mode=chrootless --variant=extract --skip=check/qemu,check/chrootless,setup/mknod --architectures=arm64 \
        --include="$packages" "$release" "$sysroot" ${QVT_DEBIAN_MIRROR:+"$QVT_DEBIAN_MIRROR"}
    # Links with an absolute path would lead out of the folder.
    find "$sysroot/usr/lib" -lname '/*' | while read -r link; do
        ln -sfn "$sysroot$(readlink "$link")" "$link"
    done
    # qemu would open these devices in place of the machine's, and their /dev/ptmx makes no terminals.
    rm -rf "${sysroot:?}/dev"
    # Programs name their loader below /lib, and Debian 13 has it below /usr/lib.
    [ -e "$sysroot/lib" ] || ln -s usr/lib "$sysroot/lib"
    echo "$release $packages" >"$sysroot/unpacked"
}

# The suites start scripts that start qemu, so the kernel need not know programs for arm64.
run_suites() {
    local program suite
    mkdir -p "$build/emulated"
    for program in "$build"/bin/*; do
        printf '#!/bin/sh\nexec qemu-aarch64 -L "%s" "%s" "$@"\n' "$sysroot" "$program" |
            install -m 755 /dev/stdin "$build/emulated/$(basename "$program")"
    done
    export QVT_BIN_DIR=$build/emulated QVT_SOURCE_DIR=$root
    for suite in qvtd/test_seed_curl qvtd/test_seed_grpcio qvtd/test_finds qvtctl/test_qvtctl examples/test_examples; do
        /usr/bin/python3 -B "$root/tests/integration/$suite.py"
    done
    "$root/tests/packaging/manual.sh" "$build"/tools/packaging/{qvtd.8,qvtctl.1}
}

case ${1-} in
unpack) unpack ;;
test) run_suites ;;
*)
    echo "usage: arm64.sh unpack|test" >&2
    exit 2
    ;;
esac
