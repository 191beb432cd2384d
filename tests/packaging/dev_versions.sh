#!/usr/bin/env bash
# ./dev refuses an old Node.js before npm runs, and client/dotnet/run.sh does not build with an old .NET SDK.
set -euo pipefail

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/bin"
for program in bash dirname readlink sed tail; do
    ln -s "$(command -v "$program")" "$work/bin"
done

# stand_in PROGRAM OUTPUT
stand_in() {
    printf '#!/bin/sh\necho "%s"\n' "$2" >"$work/bin/$1"
    chmod +x "$work/bin/$1"
}

# expect EXIT-CODE TEXT COMMAND...
expect() {
    local status=0
    env PATH="$work/bin" CI= "${@:3}" >"$work/out" 2>&1 || status=$?
    if [ "$status" != "$1" ] || ! grep -qF "$2" "$work/out"; then
        echo "dev_versions: expected the exit code $1 and '$2', but got $status and: $(cat "$work/out")"
        exit 1
    fi
}

# shellcheck disable=SC2016 # the inner shell expands it
npm_install=(bash -c 'source ./dev; npm_install "$0"' "$work")
expect 2 'needs Node.js 26 or later with npm, but PATH has no node' "${npm_install[@]}"

stand_in node v26.0.0
expect 2 'but PATH has no npm' "${npm_install[@]}"

stand_in npm 'npm has run'
expect 0 'npm has run' "${npm_install[@]}"

stand_in node v25.9.0
expect 2 "but $work/bin/node is v25.9.0" "${npm_install[@]}"

stand_in dotnet '10.0.100 [/sdk]'
expect 77 'the .NET 11 SDK is not installed' client/dotnet/run.sh build

stand_in dotnet '11.0.100 [/sdk]'
expect 0 '11.0.100' client/dotnet/run.sh build
