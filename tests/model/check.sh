#!/usr/bin/env bash
# Searches homes.pml with spin (see README.md). A search that does not reach all states fails.
# usage: check.sh BUILD_DIR rules|small|large
#        check.sh BUILD_DIR try SILOS WORLD [RULE]     one search, with its trail if it finds one
set -euo pipefail

model=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)/homes.pml
optimization=-O0 # for small searches, gcc takes longer than the search
failed=0

die() {
    echo "check.sh: $*" >&2
    exit 2
}

# search FOLDER SILOS WORLD RULE PROMISES
# Sets `found` and `figures`. PROMISES is one of:
#   safety  only the promises that hold at all times
#   all     also that the steps end, and that the actor is served then
#   fair    the same, but endless steps count only if every process that has a step gets its turn
search() {
    local folder=$build/$1 silos=$2 world=$3 rule=$4 promises=$5 begin=$SECONDS pan_flags=(-a) spin_flags=()
    local log=$folder/pan.log gcc_flags=(-w -DNOREDUCE -DMEMLIM=1900 "$optimization")
    case $promises in
    safety) spin_flags=(-DNEVER_CALM) pan_flags=(-E) ;;
    fair) gcc_flags+=(-DNFAIR=5 -DNOSTUTTER) pan_flags+=(-f) ;;
    esac
    mkdir -p "$folder"
    rm -f "$folder"/{world.pml.trail,trail.txt}
    cp "$model" "$folder"
    printf '#define SILOS %s\n#define WORLD %s\n#define WITHOUT %s\n#include "homes.pml"\n' \
        "$silos" "${world// /; }" "$rule" >"$folder/world.pml"
    (cd "$folder" && spin "${spin_flags[@]}" -a world.pml && gcc "${gcc_flags[@]}" -o pan pan.c) ||
        die "cannot build the search in $folder"
    (cd "$folder" && ./pan "${pan_flags[@]}" -n -m10000 -w22 >"$log") ||
        die "the search in $folder did not end normally"
    figures="$(awk '/states, stored/ { print $1; exit }' "$log") states, $((SECONDS - begin)) s"
    rm -f "$folder"/pan{,.?}

    if [ -f "$folder/world.pml.trail" ]; then
        # spin's exit status tells nothing here, because the trail ends in an error.
        sed '/^#processes/,$d' <(cd "$folder" && spin "${spin_flags[@]}" -T -t world.pml) >"$folder/trail.txt"
        found=$(sed -n 's/^BROKEN: //p' "$folder/trail.txt" | head -n 1)
        if grep -q '^pan:1: acceptance cycle' "$log"; then
            found="the steps never end"
        fi
        found=${found:-"an error in the model, see $log"}
    elif grep -q 'errors: 0$' "$log" && ! grep -qE 'not completed|too small|out of memory' "$log"; then
        found=nothing
    else
        found="an incomplete search, see $log"
    fi
}

# report FOLDER TITLE EXPECTED
report() {
    if [ "$found" = "$3" ]; then
        echo "ok    $2: found $found ($figures)"
    else
        echo "FAIL  $2: found $found ($figures), expected $3"
        [ ! -f "$build/$1/trail.txt" ] || cat "$build/$1/trail.txt"
        failed=1
    fi
}

# needed RULE WORLD EXPECTED [PROMISES]: without the rule, this promise breaks in a world of two silos
needed() {
    search "$1" 2 "$2" "$1" "${4-safety}"
    report "$1" "without $1, $2" "$3"
}

# holds SILOS WORLD [RULE]: no promise breaks, also without the rule
holds() {
    local folder="${3-world}-$1-${2// /-}"
    search "$folder" "$1" "$2" "${3-NO_RULE}" all
    report "$folder" "${3:+without $3, }$1 silos, $2" nothing
}

rules() {
    local twice="two silos run the actor" lost="an acknowledged effect is lost"
    needed INCARNATIONS "moves=1 crashes=1" "$twice"
    needed LAST_LEASE "unregistrations=1" "$twice"
    needed DOUBT_RECENT_LEASES "lost_renewals=1" "$twice"
    needed STOP_WITHOUT_LEASE "pauses=1" "$twice"
    needed NEW_AFTER_LAPSE "pauses=1 empty_stores=1" "$twice"
    needed LAPSE_BEFORE_ANSWER "pauses=1 empty_stores=1 repeats=1" "$twice"
    needed DROP_WITH_INCARNATION "pauses=2" "$lost"
    needed HOLDER_STOPS "moves=1" "$twice"
    needed SENDER_STAYS_STOPPED "moves=1 give_ups=1 crashes=1" "$lost"
    needed TARGET_WAITS "moves=1" "$twice"
    needed TERM_IN_PACKETS "moves=2 give_ups=1" "$lost"
    needed TERM_IN_RELEASE "moves=2" "$twice"
    needed PACKETS_NEED_THEIR_TERM "moves=1 give_ups=1 crashes=1" "$lost"
    needed RELEASE_IS_FINAL "moves=2 give_ups=1" "$lost"
    needed DROP_AFTER_RELEASE "moves=1 crashes=1" "$lost"
    needed MARK_TRAVELLED "moves=1" "the waiting message is handled twice"
    needed HOLD "crashes=1 empty_stores=1" "$twice"
    needed HOLD_STOPS_GIVING_UP "moves=1 give_ups=1 crashes=1 older_copies=1" "$twice"
    needed CLAIMS "empty_stores=1" "$twice"
    needed HIGHEST_TERM_WINS "pauses=1 empty_stores=1" "$twice"
    needed DOUBTFUL_TERM "moves=1 give_ups=1 crashes=1 empty_stores=1" "$lost"
    needed RENEWALS_NEED_CLAIMS "moves=1 older_copies=1" "$twice"
    needed DEAF_WHILE_REGISTERING "moves=1 crashes=1 empty_stores=1" "$twice"
    needed PROOF_NEEDS_LOCK "twins=1" "$twice"
    needed PROOF_NAMES_INSTANCE "twins=1 restarts=1" "$twice"
    needed AGE_RESTARTS "crashes=1 empty_stores=1" "$twice"
    needed DELETION_IS_REMEMBERED "crashes=1 deletions=1" "$twice"
    needed CREATE_SPARES_HOLDERS "crashes=1 deletions=1 creations=1" "$twice"

    # These rules only bring the cluster to rest. The last three do so after a loss that no tracker has noticed.
    needed NEW_TERM_TO_STAY "moves=1 give_ups=1" "a silo registers again and again" all
    needed CLAIMS_FOR_OTHERS "moves=1 older_copies=1" "the steps never end" fair
    needed KNOWS_MORE "moves=1 unnoticed_copies=1" "the actor is not served" all
    needed TOO_LATE "pauses=1 unnoticed_copies=1" "the steps never end" fair
    needed FORGET_RECORD "moves=1 unnoticed_copies=1" "the actor is not served" all
}

small() {
    holds 2 "moves=2 give_ups=1 crashes=1"
    holds 2 "moves=1 pauses=1 unregistrations=1"
    holds 2 "drains=1 lost_renewals=1"
    holds 2 "moves=1 give_ups=1 crashes=1 empty_stores=1"
    holds 2 "pauses=1 repeats=1 empty_stores=1"
    holds 2 "moves=1 give_ups=1 older_copies=1"
    holds 2 "moves=1 unnoticed_copies=1"
    holds 2 "twins=1 restarts=1 deletions=1 creations=1"
    holds 3 "moves=1 crashes=1"
}

# Each of these searches fits into 2 GB.
large() {
    optimization=-O2
    holds 2 "moves=2 give_ups=1 crashes=1 pauses=1"
    holds 2 "moves=1 pauses=2 repeats=1"
    holds 2 "moves=1 crashes=1 unregistrations=1 lost_renewals=1"
    holds 2 "drains=1 give_ups=1 pauses=1"
    holds 2 "moves=1 give_ups=1 crashes=1 pauses=1 empty_stores=1"
    holds 2 "moves=1 pauses=1 repeats=1 empty_stores=1"
    holds 2 "moves=1 crashes=1 empty_stores=2"
    holds 2 "moves=1 give_ups=1 crashes=1 older_copies=1"
    holds 2 "moves=1 give_ups=1 pauses=1 older_copies=1"
    holds 2 "moves=2 give_ups=1 older_copies=1"
    holds 2 "moves=1 unregistrations=1 older_copies=1"
    holds 2 "drains=1 older_copies=1"
    holds 2 "moves=1 give_ups=1 pauses=1 unnoticed_copies=1"
    holds 2 "moves=1 crashes=1 unnoticed_copies=1"
    holds 2 "moves=1 give_ups=1 twins=1 restarts=2"
    holds 2 "moves=1 restarts=1 deletions=1 empty_stores=1 creations=1"
    holds 3 "moves=1 crashes=1 pauses=1"
    holds 3 "moves=2 give_ups=1 crashes=1"
    holds 3 "drains=1 crashes=1"
    holds 3 "moves=1 crashes=1 empty_stores=1"
    holds 3 "moves=1 older_copies=1"

    # The code has these rules too, but the other rules keep the promises without them.
    holds 2 "moves=2 give_ups=1 pauses=2" PACKETS_NEED_LEASE
    holds 2 "moves=1 give_ups=1 pauses=1 older_copies=1" HOLD_STOPS_RELEASES
}

[ $# -ge 2 ] || die "usage: check.sh BUILD_DIR rules|small|large, or check.sh BUILD_DIR try SILOS WORLD [RULE]"
command -v spin >/dev/null || die "spin is missing: apt-get install spin"
mkdir -p "$1"
build=$(cd "$1" && pwd)
case $2 in
rules) rules ;;
small) small ;;
large) large ;;
try)
    [[ $# -ge 4 && $3 = [23] ]] || die "try needs 2 or 3 silos and a world, such as: try 2 'moves=1 crashes=1'"
    optimization=-O2
    holds "${@:3:3}"
    ;;
*) die "unknown searches: $2" ;;
esac
exit "$failed"
