# Runs checks, keeps their logs, and reports their results and times. ./dev sources this file.
# shellcheck shell=bash disable=SC2154 # ./dev sets the variables

times=$root/tools/dev/times.py
diagnosed_at_most=3 # failed tests of a suite; more failures are not chance
background=()       # the processes of in_background

# Sets the seed of all random tests.
use_seed() {
    export QVT_SEED=$1
    [[ $QVT_SEED =~ ^[1-9][0-9]{0,8}$ ]] || die "QVT_SEED must be a number from 1 to 999999999, not $QVT_SEED"
    say "seed  QVT_SEED=$QVT_SEED"
}

# Checks may run in the background, so each adds its result to a file.
prepare_checks() {
    mkdir -p "$root/build/log"
    checks_began=$SECONDS
    results=$(mktemp)
    trap 'rm -f "$results"' EXIT
}

# record ok|skip|FAIL TEXT
record() { printf '%-5s %s\n' "$1" "$2" | tee -a "$results" >&2; }
count() { grep -c "^$1 " "$results" || true; }

# check NAME COMMAND...: runs the command with its output in a log. The exit code 77 says that it cannot run here.
check() {
    local name=$1 log=$root/build/log/$1.log begin=$SECONDS status
    set +e
    (
        set -e
        "${@:2}"
    ) >"$log" 2>&1
    status=$?
    set -e

    case $status in
    0) record ok "$name ($((SECONDS - begin)) s)" ;;
    77) record skip "$name ($((SECONDS - begin)) s): $(tail -n 1 "$log")" ;;
    *)
        tail -n 60 "$log" >&2
        record FAIL "$name ($((SECONDS - begin)) s), whole output in ${log#"$root"/}"
        ;;
    esac
}

# check_aloud NAME PROGRAM...: a check whose whole output also appears while it runs
check_aloud() {
    local begin=$SECONDS result=ok
    "${@:2}" 2>&1 | tee "$root/build/log/$1.log" || result=FAIL
    record "$result" "$1 ($((SECONDS - begin)) s)"
}

# require NAME COMMAND...: a check that the following ones need. If it fails, the run ends.
require() {
    check "$@"
    if grep -q "^FAIL  $1 " "$results"; then
        totals || exit 1
    fi
}

in_background() {
    # Ctrl-C does not reach what bash runs in the background.
    trap 'trap - INT TERM; kill 0' INT
    "$@" &
    background+=($!)
}

# A check records its failure and returns 0. So another exit code means that it ended without a result.
wait_for_background() {
    local process
    for process in "${background[@]}"; do
        wait "$process" || record FAIL "a check in the background ended without a result, with exit code $?"
    done
    background=()
}

# Waits for all checks, prints their times, and names those that have failed.
# A run that takes longer than $aim_minutes only warns, because a slow machine is no fault.
totals() {
    local aim=${aim_minutes-} also='' seconds
    wait_for_background
    seconds=$((SECONDS - checks_began))

    "$python" -B "$times" "$results" "$root/build/log"
    echo "time: $((seconds / 60)) min $((seconds % 60)) s"
    if [[ -n $aim ]] && ((seconds / 60 > aim)); then
        echo "warning: the aim is $aim minutes. If this machine is not just slow, shorten a check above, or move it to the soak"
    fi

    grep -v '^ok ' "$results" || true
    [ "$(count skip)" = 0 ] || also=", $(count skip) skipped"
    echo "checks: $(count ok) passed, $(count FAIL) failed$also"
    [ "$(count FAIL)" = 0 ]
}

# diagnose LOG RUNNER TEST...: runs each failed test alone, with the same seed, to show what kind of fault it is.
# The tests count as failed whatever happens here.
diagnose() {
    local log=$1.again runner=$2 test
    shift 2
    [ $# -le "$diagnosed_at_most" ] || return 0
    : >"$log"
    for test in "$@"; do
        if "$runner" "$test" >>"$log" 2>&1; then
            say "      $test passed alone, so its failure depends on timing or on other tests"
        else
            say "      $test fails alone too, see ${log#"$root"/}"
        fi
    done
}

# run_ctest NAME PRESET CTEST-ARGUMENT...: runs tests of a build, and keeps their output in the log NAME.
# It runs one test more than there are processors, because tests also wait.
run_ctest() {
    local log=$root/build/log/$1.log folder=$root/build/$2
    local failures=$folder/Testing/Temporary/LastTestsFailed.log tests=()
    mkdir -p "$root/build/log"
    rm -f "$failures"
    ctest --test-dir "$folder" --output-on-failure --no-tests=error --no-label-summary --output-log "$log" \
        -j $((jobs + 1)) "${@:3}" && return

    [ ! -f "$failures" ] || mapfile -t tests < <(cut -d: -f2 "$failures")
    diagnose "$log" ctest_alone "${tests[@]}"
    return 1
}

# It uses the folder of run_ctest.
ctest_alone() { ctest --test-dir "$folder" --output-on-failure --no-tests=error -R "^$1\$"; }

# suite NAME PRESET CTEST-ARGUMENT...: run_ctest as one check among others
suite() {
    local begin=$SECONDS
    if run_ctest "$@"; then
        record ok "$1 ($((SECONDS - begin)) s)"
    else
        record FAIL "$1 ($((SECONDS - begin)) s), whole output in build/log/$1.log, with QVT_SEED=$QVT_SEED"
    fi
}

# dotnet_suite NAME COMMAND-OF-RUN.SH
dotnet_suite() {
    local log="$root/build/log/$1.log" tests
    check "$1" "$dotnet" "$2"
    grep -A 8 '^  Failed ' "$log" >&2 || return 0
    mapfile -t tests < <(sed -n 's/^  Failed \(Tests[.A-Za-z0-9_]*\).*/\1/p' "$log" | sort -u)
    diagnose "$log" dotnet_alone "${tests[@]}"
}

dotnet_alone() { "$dotnet" only "$1"; }
