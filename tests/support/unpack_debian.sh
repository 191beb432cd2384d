#!/bin/bash
# Unpacks packages of another Debian suite, with all that they depend on, in FOLDER/root. It installs nothing.
# Each PROGRAM, such as usr/sbin/haproxy, gets a script in FOLDER/path, which runs it with the libraries of that suite.
# usage: unpack_debian.sh trixie|sid|experimental FOLDER 'PACKAGE...' [PROGRAM...]
set -euo pipefail

suite=$1
prefix=$2
read -ra packages <<<"$3"
shift 3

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
apt-get "${private[@]}" install --download-only --no-install-recommends --target-release "$suite" "${packages[@]}"
for package in "$prefix"/cache/archives/*.deb; do
    dpkg-deb --extract "$package" "$prefix/root"
done

libraries=$prefix/root/usr/lib/$(uname -m)-linux-gnu
for program in "$@"; do
    printf '#!/bin/sh\nexec %q --library-path %q %q "$@"\n' "$libraries"/ld-linux-*.so.* "$libraries" \
        "$prefix/root/$program" >"$prefix/path/${program##*/}"
    chmod +x "$prefix/path/${program##*/}"
done
