#!/bin/bash
# Runs the Redis suites against Valkey or Redis 8. Debian 12 has neither, so micromamba takes them from conda-forge.
# usage: other_servers.sh valkey|redis-8 BUILD_DIR [CTEST_ARGUMENT...]
set -euo pipefail

die() {
    echo "other_servers.sh: $*" >&2
    exit 2
}

[ $# -ge 2 ] || die "usage: other_servers.sh valkey|redis-8 BUILD_DIR [CTEST_ARGUMENT...]"
case $1 in
valkey) package=valkey-server=9 ;;
redis-8) package=redis-server=8 ;;
*) die "the server is valkey or redis-8, not $1" ;;
esac
build=$(realpath "$2")
prefix=$build/servers/$1
shift 2

if [ ! -x "$prefix/bin/redis-server" ]; then
    command -v micromamba >/dev/null || die "micromamba is missing; it installs $package from conda-forge"
    micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "$package"
fi

# Both packages have a redis-server. Only it goes on the path, because they also bring their own openssl.
mkdir -p "$prefix/path"
ln -sf ../bin/redis-server "$prefix/path/"
export PATH=$prefix/path:$PATH
redis-server --version
exec ctest --test-dir "$build" --output-on-failure --no-tests=error -L redis "$@"
