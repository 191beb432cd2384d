#!/bin/bash
# Runs the mutants in build/simulation, and writes the seed that found each one to mutant_seeds.txt.
# Build them first: cmake --build build/simulation --target simulation simulation_mutants. Arguments go to ctest.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
build=$here/../../build/simulation
log=$build/mutants.log

ctest --test-dir "$build" --label-regex mutants --verbose "$@" >"$log" || {
    sed -n '/tests passed/,$p' "$log"
    echo "a mutant was not found; see $log" >&2
    exit 1
}

# A story proves nothing about a mutant if it also breaks a rule without that mutant.
sed -n 's/.*replay: .*simulation_mutant_[a-z_]* \(.*\) --trace$/\1/p' "$log" | while read -ra story; do
    "$build/tests/bin/simulation" "${story[@]}" >/dev/null || {
        echo "simulation ${story[*]} breaks a rule without a mutant" >&2
        exit 1
    }
done

sed -n 's/.*replay: .*simulation_mutant_\([a-z_]*\) --seed \([0-9]*\).*/\1 \2/p' "$log" | sort >"$here/mutant_seeds.txt"
cat "$here/mutant_seeds.txt"
