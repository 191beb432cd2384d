#!/usr/bin/env bash
# Builds the tracker and the Orleans package of the last release, and prints the folder of the tracker's build.
set -euo pipefail

before=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../integration/before" && pwd)
build=$("$before/build.sh" "$(cat "$before/last_release")" qvtd)
dotnet build "$build/../../client/dotnet/Quark.Version.Orleans" --configuration Release --framework net11.0 -p:RunAnalyzers=false >&2
echo "$build"
