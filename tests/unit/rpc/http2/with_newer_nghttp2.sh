#!/usr/bin/env bash
# Runs a program with nghttp2 1.68.1 of conda-forge. That version counts frames for closed streams, and allows only 1,000.
# usage: with_newer_nghttp2.sh PROGRAM
# Without micromamba, the exit code is 77. With CI=true, it is 1.
set -euo pipefail

if ! command -v micromamba >/dev/null; then
    echo "micromamba is missing, so nghttp2 1.68.1 cannot be installed" >&2
    [ "${CI-}" != true ] || exit 1
    exit 77
fi

folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
micromamba create --quiet --yes --prefix "$folder/conda" --override-channels --channel conda-forge libnghttp2=1.68.1

# The program must get none of the other libraries that came with the package.
cp "$folder/conda/lib/libnghttp2.so.14" "$folder"
LD_LIBRARY_PATH=$folder QVT_NGHTTP2_COUNTS_LATE_FRAMES=1 "$1"
