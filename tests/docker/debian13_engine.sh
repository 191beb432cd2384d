#!/usr/bin/env bash
# Runs a command with the Docker engine of Debian 13, which keeps its images in containerd's store.
# It unpacks that engine in the build folder, and installs nothing.
# usage: debian13_engine.sh COMMAND...    exit code 77 and a reason on stderr: this machine cannot run it
set -euo pipefail

# shellcheck source=docker/run.sh
source "$(dirname "$0")/../../docker/run.sh"
prefix=$root/build/docker-trixie

if docker info >/dev/null 2>&1; then
    echo "docker: a daemon runs already, and a second one would change its firewall rules" >&2
    exit 77
fi

# These programs run with the libraries of Debian 12. The runc of Debian 13 does not, so the engine uses the machine's.
if [ ! -x "$prefix/path/dockerd" ]; then
    tests/support/unpack_debian.sh trixie "$prefix" 'docker.io docker-cli'
    ln -sf ../root/usr/{bin/{docker,docker-init,containerd,containerd-shim-runc-v2},sbin/{docker-proxy,dockerd}} "$prefix/path"
fi
echo '{"features": {"containerd-snapshotter": true}}' >"$prefix/daemon.json"

# Compose 5 refuses the buildx of Debian 13 as too old.
export QVT_BUILDX=$root/build/buildx-sid/path/docker-buildx
if [ ! -x "$QVT_BUILDX" ]; then
    tests/support/unpack_debian.sh sid "$root/build/buildx-sid" docker-buildx usr/libexec/docker/cli-plugins/docker-buildx
fi

install_compose
export DOCKER_CONFIG=$prefix/client
mkdir -p "$DOCKER_CONFIG/cli-plugins"
ln -sf "$root/build/compose/bin/docker-compose" "$QVT_BUILDX" "$DOCKER_CONFIG/cli-plugins"

export PATH=$prefix/path:$PATH QVT_DOCKER_SETTINGS=$prefix/daemon.json
export QVT_DOCKER_DATA=${QVT_DOCKER_DATA:-/var/lib/qvt-docker}-trixie
dockerd --version
exec docker/daemon.sh "$@"
