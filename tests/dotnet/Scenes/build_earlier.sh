#!/usr/bin/env bash
# Builds the tracker and the Orleans package of qvt 0.5.0, and prints the folder of the tracker's build.
set -euo pipefail

tests=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
build=$("$tests/integration/before/build.sh" e2b8fc9 qvtd)
dotnet build "$build/../../client/dotnet/Quark.Version.Orleans" --configuration Release --framework net10.0 -p:RunAnalyzers=false >&2
echo "$build"
