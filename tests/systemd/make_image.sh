#!/usr/bin/env bash
# Makes the disk, the kernel and the SSH key of the test host, from the package sources that this machine's apt uses.
# It keeps an earlier image if this script and the list of packages are unchanged.
# usage: make_image.sh FOLDER
set -euo pipefail

die() {
    echo "make_image.sh: $*" >&2
    exit 2
}

[ $# = 1 ] || die "usage: make_image.sh FOLDER"
[ "$(id -u)" = 0 ] || die "only root can install packages into the image"

PATH=$PATH:/usr/sbin
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
image=$(realpath -m "$1")
tree=$image/tree
release=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
packages=$("$root/tools/packaging/packages.sh" run systemd-guest | xargs)
recipe="$release $packages $(sha256sum <"${BASH_SOURCE[0]}")"

install_debian() {
    local sources
    # shellcheck disable=SC2016 # apt fills these fields in
    sources=$(apt-get indextargets --format 'deb $(REPO_URI) $(RELEASE) main' 'Origin: Debian' 'Component: main' | sort -u)
    [ -n "$sources" ] || die "apt knows no source of Debian's packages; run apt-get update"

    # Without /proc and /sys, the scripts of the packages cannot change this machine's kernel.
    mmdebstrap --variant=apt --skip=chroot/mount --include="$packages" \
        --aptopt="$(apt-config dump Acquire::http Acquire::https) Acquire::Retries 3;" "$release" "$tree" - <<<"$sources"
}

configure_guest() {
    echo test-host >"$tree/etc/hostname"
    echo '127.0.0.1 localhost test-host' >"$tree/etc/hosts"
    rm -f "$tree/etc/resolv.conf"

    # QEMU forwards ports to this address.
    cat >"$tree/etc/systemd/network/qemu.network" <<END
[Match]
Type=ether

[Network]
Address=10.0.2.15/24
LinkLocalAddressing=no
END
    systemctl --root="$tree" enable systemd-networkd.service
    systemctl --root="$tree" mask timers.target

    ssh-keygen -q -t ed25519 -N '' -C test -f "$image/key"
    install -D "$image/key.pub" "$tree/root/.ssh/authorized_keys"
}

[ "$(cat "$image/recipe" 2>/dev/null)" != "$recipe" ] || exit 0

mkdir -p "$image"
rm -rf "${image:?}"/{recipe,tree,disk,key}
install_debian
configure_guest

cp --dereference "$tree/vmlinuz" "$tree/initrd.img" "$image"
mkfs.ext4 -q -d "$tree" "$image/disk" 2G
rm -rf "$tree"
echo "$recipe" >"$image/recipe"
