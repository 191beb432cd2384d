#!/bin/sh
# Prints the packages of these sections of debian-packages.txt, by the names that they have on this system.
# usage: packages.sh SECTION...
set -eu

for section in "$@"; do
    awk -v wanted="[$section]" '/^\[/ { on = ($1 == wanted); next } on && /^[a-z]/ { sub(/#.*/, ""); gsub(/\|/, ""); print }' \
        "$(dirname "$0")/debian-packages.txt"
done | while read -r chosen newer; do
    for name in $newer; do
        if apt-cache show "$name" 2>/dev/null | grep -q '^Package:'; then
            chosen=$name
        fi
    done
    echo "$chosen"
done | sort -u
