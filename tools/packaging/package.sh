#!/usr/bin/env bash
# Makes the Debian packages and the .tar.gz of a build. usage: package.sh BUILD_DIR OUTPUT_DIR
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
build=$(cd "$1" && pwd)
mkdir -p "$2"
out=$(cd "$2" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

cached() { sed -n "s/^$1:[A-Z]*=//p" "$build/CMakeCache.txt"; }
version=$(cached CMAKE_PROJECT_VERSION)

# What the programs and libraries contain of others: $1 is a package, or a library's file
licence_of() {
    local package=$1
    case $1 in */*) package=$(dpkg -S "*/$(basename "$(realpath "$1")")" | head -n 1 | cut -d: -f1) ;; esac
    cp "/usr/share/doc/$package/copyright" "$2/$package"
}
mkdir "$work/inside"
for package in libnanopb-dev libxxhash-dev; do
    licence_of "$package" "$work/inside"
done

make_debs() {
    local tree=$work/debs libdir
    mkdir "$tree"
    cp -r "$here/debian" "$tree"
    printf 'qvt (%s) unstable; urgency=medium\n\n  * Version %s.\n\n -- %s  %s\n' "$version" "$version" \
        "$(sed -n 's/^Maintainer: //p' "$here/debian/control")" "$(date -R)" >"$tree/debian/changelog"
    for package in "$work"/inside/*; do
        printf '\n\nqvt contains parts of %s, whose terms are:\n\n' "$(basename "$package")"
        cat "$package"
    done >>"$tree/debian/copyright"

    # Debian has libraries in a folder for each architecture. Only the installation changes by that, no object.
    libdir=$(cached CMAKE_INSTALL_LIBDIR)
    # shellcheck disable=SC2064 # the folder's name is known now
    trap "cmake '$build' '-DCMAKE_INSTALL_LIBDIR=$libdir' >/dev/null; rm -rf '$work'" EXIT
    cmake "$build" "-DCMAKE_INSTALL_LIBDIR=lib/$(dpkg-architecture -qDEB_HOST_MULTIARCH)" >/dev/null
    (cd "$tree" && QVT_BUILD=$build DEB_RULES_REQUIRES_ROOT=no debian/rules binary >"$work/log" 2>&1) || {
        cat "$work/log" >&2
        return 1
    }
    cmake "$build" "-DCMAKE_INSTALL_LIBDIR=$libdir" >/dev/null
    trap 'rm -rf "$work"' EXIT
    rm -f "$out"/*.deb
    mv "$work"/*.deb "$out"
}

# A silo that is linked against the archive remembers where the libraries are. It needs no development files of others.
point_silos_at_archive() {
    local lib=$1/lib name
    for name in qvt qvtrpc; do
        # shellcheck disable=SC2016 # ${libdir} is pkg-config's
        sed -i 's/^Libs: -L${libdir}/& -Wl,-rpath,${libdir}/' "$lib/pkgconfig/$name.pc"
        cat >>"$lib/cmake/$name/$name-config.cmake" <<CMAKE
set_property(TARGET $name::$name PROPERTY INTERFACE_LINK_OPTIONS "LINKER:-rpath,\${PACKAGE_PREFIX_DIR}/lib")
CMAKE
    done
    sed -i -e '/^Requires.private:/d' -e 's/^Libs.private:/& -lnghttp2 -luv -lz/' "$lib/pkgconfig/qvt.pc"
}

# The newest version of glibc that a program or library below $1 asks for.
glibc_of() {
    readelf --version-info "$1"/bin/{qvtd,qvtctl,protoc-gen-qvt} "$1"/lib/lib*.so "$1"/lib/qvt/* |
        sed -n -e 's/.*Name: GLIBC_\([0-9.]*\) .*/\1/p' -e 's/.*Name: GLIBC_ABI_DT_RELR .*/2.36/p' | sort -V | tail -n 1
}

# Programs find the libraries that come along in lib/qvt, where no other program looks for them.
make_archive() {
    local name tree file
    name=qvt-$version-linux-$(uname -m)
    tree=$work/$name
    # Only the systemd unit depends on the prefix.
    DESTDIR=$work cmake --install "$build" --prefix /opt/qvt --strip >/dev/null
    mv "$work/opt/qvt" "$tree"
    point_silos_at_archive "$tree"
    strip --strip-debug "$tree"/lib/*.a
    mkdir -p "$tree/lib/qvt" "$tree/share/doc/qvt/licences"
    cp "$here/../../LICENSE" "$tree/share/doc/qvt"
    cp "$work"/inside/* "$tree/share/doc/qvt/licences"
    # glibc is the one library that every Linux has.
    ldd "$tree"/bin/qvtd "$tree"/bin/qvtctl "$tree"/bin/protoc-gen-qvt "$tree"/lib/lib*.so | awk '$3 ~ /^\// { print $3 }' | sort -u |
        grep -v -E '/(libc|libm|libdl|librt|libpthread|libresolv)\.so' >"$work/libraries"
    while read -r file; do
        cp "$file" "$tree/lib/qvt"
        licence_of "$file" "$tree/share/doc/qvt/licences"
    done <"$work/libraries"
    # RPATH counts for the libraries of a library too, RUNPATH does not.
    # shellcheck disable=SC2016 # $ORIGIN is the loader's
    {
        patchelf --force-rpath --set-rpath '$ORIGIN/../lib/qvt' "$tree"/bin/{qvtd,qvtctl,protoc-gen-qvt}
        patchelf --force-rpath --set-rpath '$ORIGIN/qvt' "$tree"/lib/lib*.so.*.*
        patchelf --force-rpath --set-rpath '$ORIGIN' "$tree"/lib/qvt/*
    }
    sed -e "s/@VERSION@/$version/" -e "s/@GLIBC@/$(glibc_of "$tree")/" "$here/archive-readme.md.in" >"$tree/README.md"
    rm -f "$out"/*.tar.gz
    tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner -czf "$out/$name.tar.gz" "$name"
}

make_debs
make_archive
