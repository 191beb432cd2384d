#!/usr/bin/env bash
# Lists what CI, the soak or `./dev test --all` would run, for left_out.py. It calls their real functions, but runs no check.
# usage: list_checks.sh ci|jobs|soak|all
# `jobs` lists the parts of CI one by one, as the workflow runs them. Each line is one of these:
#   suite PRESET CTEST-ARGUMENT...
#   check NAME COMMAND...

# shellcheck source=.ci/run
source "$(dirname "${BASH_SOURCE[0]}")/../../.ci/run"
# shellcheck source=tests/soak.sh
source "$root/tests/soak.sh"
export QVT_SEED=1

for ignored in install_packages configure build require skip_part; do
    eval "$ignored() { :; }"
done

in_background() { "$@"; }
under_load() { "$@"; }
run_ctest() { echo suite "${@:2}"; }
suite() { run_ctest "$@"; }
dotnet_suite() { check "$1" "$dotnet" "$2"; }
check_aloud() { check "$@"; }

check() {
    local name=$1 command=${*:2}
    case $command in
    */dev\ lint) lint_command "${@:4}" ;;
    */dev\ fresh\ *)
        echo check "$name" tests/packaging/fresh_machine.py
        test_quick
        ;;
    in_docker\ * | */docker/run.sh\ *)
        echo check "$name"
        "$root/docker/run.sh" list "${command##* }" | sed "s/^/check $name /"
        ;;
    *) echo check "$name" "$command" ;;
    esac
}

case ${1-} in
ci) ci_all ;;
jobs)
    for part in "${ci_parts[@]}"; do
        "ci_$part"
    done
    ;;
all) all_checks ;;
soak)
    for part in $(part_names); do
        "soak_$part"
    done
    ;;
*) die "usage: list_checks.sh ci|jobs|soak|all" ;;
esac
