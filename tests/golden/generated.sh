#!/usr/bin/env bash
# The checked-in files are what the generators make.
# usage: generated.sh own|all PROTOC_GEN_QVT
#   own    compares what our generator makes of our schemas, which is the same on each system
#   all    also compares the output of protobuf-c and nanopb, and gRPC's own services. These differ from version to version,
#          so the exit code is 77 on another system than Debian 12. With CI=true, it is 1.
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
plugin=$2
fresh=$(mktemp -d)
trap 'rm -rf "$fresh"' EXIT

if [ "$1" = own ]; then
    "$root/tools/generator/generate.sh" --own "$fresh" "$plugin"
    diff -r -x CMakeLists.txt -x protobuf-c -x nanopb -x grpc "$fresh" "$root/generated"
    exit
fi

if ! "$root/tools/generator/usual_versions.sh"; then
    [ "${CI-}" != true ] || exit 1
    exit 77
fi
"$root/tools/generator/generate.sh" "$fresh/products" "$plugin"
diff -r -x CMakeLists.txt "$fresh/products" "$root/generated"
"$root/tests/conformance/generate.sh" "$fresh/conformance" "$plugin"
diff -r "$fresh/conformance" "$root/tests/conformance/generated"
