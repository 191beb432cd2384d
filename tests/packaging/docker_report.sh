#!/usr/bin/env bash
# docker/run.sh runs each test file even if an earlier one has failed, and ends with the names of the files that failed.
set -euo pipefail

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work"/{docker,tests/docker}
cp docker/run.sh "$work/docker"
cp CMakeLists.txt "$work"

fail() {
    echo "docker_report: $*"
    cat "$work/out"
    exit 1
}

run_all() { bash -c 'source "$1/docker/run.sh"; run_files_of test' sample "$work" >"$work/out" 2>&1; }

for name in kubernetes_a_test kubernetes_b_test test_habits test_z; do
    echo "print('$name OK')" >"$work/tests/docker/$name.py"
done
run_all || fail "good files failed"
[ "$(tail -n 1 "$work/out")" = 'files: 4 passed, 0 failed' ] || fail "the total is wrong"

echo 'raise SystemExit(1)' >"$work/tests/docker/kubernetes_a_test.py"
! run_all || fail "a failed file did not fail the run"
grep -q '^kubernetes_b_test OK$' "$work/out" || fail "the file after the failed one did not run"
tail -n 1 "$work/out" | grep -q '^FAIL  tests/docker/kubernetes_a_test.py' || fail "the last line does not name the failed file"
