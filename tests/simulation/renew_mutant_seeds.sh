#!/bin/bash
# Runs the mutants in build/simulation, and writes the seed that found each one to mutant_seeds.txt.
# Build them first: cmake --build build/simulation --target simulation_mutants. Arguments go to ctest.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
build=$here/../../build/simulation
log=$build/mutants.log

ctest --test-dir "$build" --label-regex mutants --verbose "$@" >"$log" || {
    sed -n '/tests passed/,$p' "$log"
    echo "a mutant was not found; see $log" >&2
    exit 1
}
sed -n 's/.*replay: .*simulation_mutant_\([a-z_]*\) --seed \([0-9]*\).*/\1 \2/p' "$log" | sort >"$here/mutant_seeds.txt"
cat "$here/mutant_seeds.txt"
