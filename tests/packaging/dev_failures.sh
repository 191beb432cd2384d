#!/usr/bin/env bash
# A failed test fails ./dev and .ci/run, also if it passes when it is repeated. The repetition has the same seed.
set -euo pipefail

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work"/build/{log,passed,sample} "$work/.ci"
unset QVT_SEED

fail() {
    echo "dev_failures: $*"
    cat "$work/out"
    exit 1
}

# This program fails only the first time, the way a test of the .NET suite does. It writes down each seed that it gets.
cat >"$work/fails_once" <<SH
#!/bin/sh
echo "\$QVT_SEED" >>"$work/seeds"
echo "  Failed Tests.Rare [1 s]"
[ "\$(wc -l <"$work/seeds")" -gt 1 ]
SH
chmod +x "$work/fails_once"
cat >"$work/build/sample/CTestTestfile.cmake" <<CMAKE
add_test(good true)
add_test(rare "$work/fails_once")
add_test(rare_and_broken false)
CMAKE

# must_fail COMMAND...: the command fails, after it has run fails_once twice with one seed
must_fail() {
    rm -f "$work/seeds"
    ! "$@" >"$work/out" 2>&1 || fail "the run succeeded: $*"
    [ "$(uniq -c "$work/seeds" | awk '{ print $1 }')" = 2 ] || fail "the seeds were: $(cat "$work/seeds")"
    says "QVT_SEED=$(head -n 1 "$work/seeds")\$"
}

says() { grep -q "$1" "$work/out" || fail "the output lacks: $1"; }

# in_dev FUNCTION ARGUMENT...: runs one suite as ./dev test does
in_dev() {
    bash -c 'source ./dev; root=$0 dotnet=$0/fails_once tree=; use_seed "${QVT_SEED-}"; "$@"; totals' "$work" "$@"
}

must_fail in_dev suite tests sample -E broken
says 'rare passed alone'
says '^1 passed, 1 failed$'

QVT_SEED=42 must_fail in_dev suite tests sample
says 'QVT_SEED=42$'
says 'rare passed alone'
says 'rare_and_broken fails alone too'
says '^1 passed, 2 failed$'

must_fail in_dev dotnet_suite dotnet-tests test
says 'Tests.Rare passed alone'
says '^0 passed, 1 failed$'

cp .ci/run "$work/.ci/run"
cp "$work/fails_once" "$work/dev"
must_fail "$work/.ci/run"
