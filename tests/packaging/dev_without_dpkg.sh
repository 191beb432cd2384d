#!/usr/bin/env bash
# On a system without dpkg and nproc, ./dev run builds if it can. Otherwise it lists what is missing and names Docker.
set -euo pipefail

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

fail() {
    echo "dev_without_dpkg: $*"
    cat "$work/out"
    exit 1
}

says() {
    local word
    for word in "$@"; do
        grep -q -e "$word" "$work/out" || fail "the output lacks: $word"
    done
}

# The real script and the real search for libraries, around two programs that are quick to compile.
mkdir -p "$work"/{bin,tree,nothing}
cp -r dev CMakePresets.json tools "$work/tree"
sed '/^include(QvtDependencies)/q' CMakeLists.txt >"$work/tree/CMakeLists.txt"
cat >>"$work/tree/CMakeLists.txt" <<'CMAKE'
foreach(program IN ITEMS qvtd qvtctl)
    add_executable(${program} main.c)
    target_link_libraries(${program} qvt_warnings)
endforeach()
CMAKE
# The unused variable stands for a warning of a compiler that is newer than the code.
printf '#include <stdio.h>\nint main(void) { int unused; return puts("serving") < 0; }\n' >"$work/tree/main.c"

cp -s /usr/bin/* "$work/bin" 2>/dev/null || true
rm -f "$work"/bin/{dpkg*,apt*,nproc}
run() { env PATH="$work/bin" "$@" "$work/tree/dev" run >"$work/out" 2>&1; }

run || fail "it failed although all libraries are there"
says '^serving$'

! run PKG_CONFIG_LIBDIR="$work/nothing" || fail "it ran without the libraries"
says 'missing libraries: gnutls, libnghttp2' libmicrohttpd sqlite3 Docker

rm "$work/bin/cmake"
! run || fail "it ran without cmake"
says 'missing programs: cmake$' libuv1-dev Docker

rm "$work/bin/uname"
printf '#!/bin/sh\necho Darwin\n' >"$work/bin/uname"
chmod +x "$work/bin/uname"
! run || fail "it ran on macOS"
says 'only on Linux' 'docker compose -p qvt'
