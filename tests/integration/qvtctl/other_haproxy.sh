#!/bin/bash
# Runs the tests of `route haproxy` against the HAProxy of another Debian suite. It unpacks that HAProxy and its libraries in
# the build folder, and installs nothing.
# usage: other_haproxy.sh trixie|sid|experimental BUILD_DIR
set -euo pipefail

[ $# = 2 ] || { echo "usage: other_haproxy.sh trixie|sid|experimental BUILD_DIR" >&2; exit 2; }
suite=$1
build=$(realpath "$2")
tests=$(dirname "$(realpath "$0")")
prefix=$build/servers/haproxy-$suite

if [ ! -x "$prefix/path/haproxy" ]; then
    "$tests/../../support/unpack_debian.sh" "$suite" "$prefix" haproxy usr/sbin/haproxy
fi

export PATH=$prefix/path:$PATH QVT_BIN_DIR=$build/bin
haproxy -v
status=0
for file in "$tests"/test_{route,proxy*,pin*,testers,endpoints,sites,grpc,choice,holds,idle_connections}.py; do
    echo "# ${file##*/}"
    /usr/bin/python3 -B "$file" || status=1
done
"$tests/../failures/prove.py" 'row_proxy.*test_(hang|closed_before_answer)$' || status=1
exit $status
