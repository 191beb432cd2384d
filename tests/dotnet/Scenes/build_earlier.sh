#!/usr/bin/env bash
# Builds the tracker and the Orleans package of an earlier release, and prints the folder of the tracker's build.
# usage: build_earlier.sh COMMIT
set -euo pipefail

tests=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
build=$("$tests/integration/before/build.sh" "$1" qvtd)
dotnet build "$build/../../client/dotnet/Quark.Version.Orleans" --configuration Release --framework net10.0 -p:RunAnalyzers=false >&2
echo "$build"
