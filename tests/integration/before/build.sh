#!/usr/bin/env bash
# Builds a release from the repository's own history, and prints the folder of the build.
# Each release is built once a machine, in ~/.cache/qvt.
# usage: build.sh COMMIT TARGET...
set -euo pipefail

commit=$1
shift
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
folder=${XDG_CACHE_HOME:-$HOME/.cache}/qvt/$commit
build=$folder/build/release

mkdir -p "$folder"
exec 9>"$folder/lock"
flock 9
if [ ! -f "$folder/complete" ]; then
    git -C "$root" cat-file -e "$commit^{commit}" 2>/dev/null || {
        echo "commit $commit is not in this clone: run git fetch --unshallow" >&2
        exit 1
    }
    git -C "$root" archive "$commit" | tar -x -C "$folder"
    # The tests need no speed, and the compiler is much quicker if it does not optimise.
    (cd "$folder" && cmake --preset release -DCMAKE_C_FLAGS_RELWITHDEBINFO=-O0) >&2
    touch "$folder/complete"
fi
cmake --build "$build" --target "$@" >&2
echo "$build"
