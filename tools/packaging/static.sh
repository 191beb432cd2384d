#!/usr/bin/env bash
# Links the static qvtctl of a build, and writes the licences of all that it contains.
# usage: static.sh BUILD_DIR PROGRAM_FILE LICENCES_FILE
set -euo pipefail

build=$1

log=$(cmake --build "$build" --target qvtctl_static 2>&1) || {
    echo "$log" >&2
    exit 1
}
strip -o "$2" "$build/bin/qvtctl_static"

packages=$(sed -n 's|^LOAD \(/.*\.a\)$|\1|p' "$build/qvtctl_static.map" | xargs realpath | xargs dpkg -S | cut -d: -f1 | sort -u)
{
    echo "This qvtctl contains the libraries below, some of them under the LGPL. \`apt-get source NAME=VERSION\` fetches their source."
    echo "To link qvtctl with changed libraries, install these, and build the CMake target qvtctl_static of qvt's source."
    printf '\n==== qvt\n\n'
    cat "$(dirname "$0")/../../LICENSE"
    for package in $packages; do
        dpkg-query -W -f '\n==== ${source:Package}=${source:Version}\n\n' "$package"
        # Some base images leave out all of /usr/share/doc.
        cat "/usr/share/doc/$package/copyright" || echo "The terms are in debian/copyright of that source."
    done
    for licence in Apache-2.0 LGPL-2.1 LGPL-3 GPL-2 GPL-3; do
        printf '\n==== %s\n\n' "$licence"
        cat "/usr/share/common-licenses/$licence"
    done
} >"$3"
