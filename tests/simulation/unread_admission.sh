#!/bin/bash
# The test simulation_unread_admission. In its story, a fail-over loses the record that a pod is ready, before all
# trackers have read it. The product must pass that story. A mutant without the product's protection must fail it,
# because otherwise the story proves nothing.
# usage: unread_admission.sh SIMULATION MUTANT SEED
set -euo pipefail
simulation=$1
mutant=$2
seed=$3

"$simulation" --callers --seed "$seed"

output=$("$mutant" --callers --seed "$seed" --expect-broken) || true
if ! grep "^seed $seed: the deployment deletes .*, the last pod that " <<<"$output"; then
    echo "$output"
    echo "With seed $seed, the mutant does not delete the last needed pod, so this test proves nothing." >&2
    echo "Renew the seed, as tests/simulation/README.md describes." >&2
    exit 1
fi
