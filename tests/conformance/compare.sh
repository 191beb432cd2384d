#!/bin/sh
# The checked-in stubs of the test service are what protoc-gen-qvt makes: compare.sh PROTOC_GEN_QVT
# The messages depend on the version of protobuf-c, so tests/golden/generated.sh compares them.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
fresh=$(mktemp -d)
trap 'rm -rf "$fresh"' EXIT
"$here/generate.sh" "$fresh" "$1"
diff -r -x '*.pb-c.*' "$fresh" "$here/generated"
