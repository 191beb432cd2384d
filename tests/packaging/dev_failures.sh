#!/usr/bin/env bash
# A failed test fails ./dev and .ci/run, also if it passes when it is repeated. The repetition has the same seed.
# A failed part fails the soak, and the other parts still run. Each run reports its times, and a slow run only warns.
set -euo pipefail

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work"/build/{log,sample}
export QVT_SEED=42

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
set_tests_properties(good rare PROPERTIES LABELS quick)
CMAKE
ln -s sample "$work/build/asan"

# must_fail COMMAND...: the command fails, after it has run fails_once twice with one seed
must_fail() {
    rm -f "$work/seeds"
    ! "$@" >"$work/out" 2>&1 || fail "the run succeeded: $*"
    [ "$(uniq -c "$work/seeds" | awk '{ print $1 }')" = 2 ] || fail "the seeds were: $(cat "$work/seeds")"
    says 'QVT_SEED=42$'
}

says() { grep -q "$1" "$work/out" || fail "the output lacks: $1"; }

# in_dev FUNCTION ARGUMENT...: runs one suite as ./dev test --all does
in_dev() {
    bash -c 'source ./dev; root=$0 dotnet=$0/fails_once; use_seed "$QVT_SEED"; prepare_checks; "$@"; totals' "$work" "$@"
}

# quick_tests: ./dev test with the sample in place of the real build
quick_tests() {
    bash -c 'source ./dev; root=$0; install_packages() { :; }; build() { :; }; test_command' "$work"
}

must_fail quick_tests
says 'rare passed alone'
says '1 tests failed out of 2$'

QVT_SEED='' quick_tests >"$work/out" 2>&1 || fail "good tests failed"
[ "$(tail -n 1 "$work/seeds")" = 1 ] || fail "without QVT_SEED, the seed is not 1"

must_fail in_dev suite tests sample
says 'rare passed alone'
says 'rare_and_broken fails alone too'
says '^ *[0-9]* s  good, in tests$'
says '^ *[0-9]* s  rare_and_broken, in tests$'
says '^checks: 0 passed, 1 failed$'

! in_dev suite tests sample -L unknown >"$work/out" 2>&1 || fail "a suite without tests passed"
! in_dev in_background check broken false >"$work/out" 2>&1 || fail "a failure in the background was lost"
! in_dev in_background sh -c 'kill -9 $$' >"$work/out" 2>&1 || fail "a check that was killed passed"
says 'without a result'

must_fail in_dev dotnet_suite dotnet-tests test
says 'Tests.Rare passed alone'
says '^checks: 0 passed, 1 failed$'

# in_soak PART...: runs made-up parts as ./dev soak does
in_soak() {
    bash -c 'source ./dev; source tests/soak.sh; root=$0
        in_root() { echo a-commit; }
        fail_early() { false; true; }
        lack_a_tool() { exit 77; }
        soak_good() { check good true; }
        soak_bad() { check bad fail_early; check good true; }
        soak_unbuilt() { require build false; say "went on"; }
        soak_impossible() { check impossible lack_a_tool; }
        run_parts 0 "$@"' "$work" "$@" >"$work/out" 2>&1
}

! in_soak bad unbuilt good || fail "a soak with failed parts succeeded"
says '^bad .* 42 .* FAILED$'
says '^unbuilt .* FAILED$'
says '^good .* passed$'
! grep -q 'went on' "$work/out" || fail "a part went on without its build"

QVT_SEED='' in_soak good || fail "a good part failed"
says '^good .* [0-9]\{2,\} .* s  passed$'

CI='' in_soak good impossible || fail "a skipped part failed the soak"
says '^impossible .* skipped$'
! CI=true in_soak good impossible || fail "a workflow may skip a part"

./dev soak >"$work/out" 2>/dev/null
diff <(cut -d' ' -f1 "$work/out") <(sed -n 's/^soak_\([a-z0-9]*\)().*/\1/p' tests/soak.sh) || fail "the list lacks a part"
! ./dev soak fuzz fuss >"$work/out" 2>&1 || fail "the soak took an unknown part"
says "no part 'fuss'"

# in_ci SECONDS [PART]: runs .ci/run with a stand-in for ./dev, and with the sample as its long tests.
# The builds seem to take that long.
in_ci() {
    bash -c 'source .ci/run; root=$0 build_seconds=$1
        install_packages() { :; }
        install_for_ci() { :; }
        build_optimised_beside() { SECONDS=$((SECONDS + build_seconds)); }
        test_long() { suite long sample -R good; }
        print_times() { seq -f "ok    file (%g s)" 100 130; echo "  Passed Tests.Slow(a: 1) [3 m 5 s]"; }
        test_products() { check products print_times; }
        run_ci "${@:2}"' "$work" "$@" >"$work/out" 2>&1
}

# The stand-in fails the command that the file `broken` names.
cat >"$work/dev" <<SH
#!/bin/sh
[ "\$1" != "\$(cat "$work/broken")" ]
SH
chmod +x "$work/dev"

echo fresh >"$work/broken"
! in_ci 0 || fail "CI passed although the bare Debian failed"
says '^FAIL  debian-13 '

echo lint >"$work/broken"
! in_ci 0 lint || fail "a part of CI passed although its check failed"
! in_ci 0 || fail "CI passed although the lint failed"
says '^ *[0-9]* s  ok    long$'
tail -n 2 "$work/out" | grep -q '^FAIL  linters ' || fail "CI does not end with the check that failed"
! grep -q '^warning' "$work/out" || fail "CI warns of a quick run"

echo nothing >"$work/broken"
in_ci 3600 || fail "CI failed because it was slow"
says '^warning: the aim is 35 minutes'
says '^   185 s  Tests.Slow(a: 1), in products$'
says '^   112 s  file, in '
[ "$(grep -c ' s  .*, in ' "$work/out")" = 20 ] || fail "CI does not list twenty tests"

in_ci 0 debian || fail "a good part of CI failed"
says '^ok    debian-13 '
says '^checks: 1 passed, 0 failed$'

! in_ci 0 lint debian || fail "CI took two parts"
! in_ci 0 lin || fail "CI took an unknown part"

# The error lists the parts, and the workflow must have a job for each.
says "the parts are: $(sed -n 's/^ *part: \[\(.*\)\]$/\1/p' .github/workflows/ci.yaml | tr -d ,)$"
