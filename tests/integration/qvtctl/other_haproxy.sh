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
    mkdir -p "$prefix"/{lists/partial,cache/archives/partial,root,path}
    : >"$prefix/status"
    # The packages of experimental need those of sid.
    for each in "$suite" "${suite/experimental/sid}"; do
        echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian $each main"
    done | sort -u >"$prefix/sources.list"
    private=(-o "Dir::Etc::sourcelist=$prefix/sources.list" -o Dir::Etc::sourceparts=/dev/null
        -o "Dir::State::lists=$prefix/lists" -o "Dir::State::status=$prefix/status" -o "Dir::Cache=$prefix/cache"
        -o APT::Sandbox::User=root -o Acquire::Languages=none -o Acquire::Retries=3 -qq)
    apt-get "${private[@]}" update
    apt-get "${private[@]}" install --download-only --no-install-recommends --target-release "$suite" haproxy
    for package in "$prefix"/cache/archives/*.deb; do
        dpkg-deb --extract "$package" "$prefix/root"
    done
    libraries=$prefix/root/usr/lib/$(uname -m)-linux-gnu
    printf '#!/bin/sh\nexec %q --library-path %q %q "$@"\n' "$libraries"/ld-linux-*.so.* "$libraries" \
        "$prefix/root/usr/sbin/haproxy" >"$prefix/path/haproxy"
    chmod +x "$prefix/path/haproxy"
fi

export PATH=$prefix/path:$PATH QVT_BIN_DIR=$build/bin
haproxy -v
status=0
for file in "$tests"/test_{route,proxy*,pin*,testers,endpoints,sites,choice,holds,idle_connections}.py; do
    echo "# ${file##*/}"
    /usr/bin/python3 -B "$file" || status=1
done
exit $status
