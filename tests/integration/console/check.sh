#!/usr/bin/env bash
# Lints the console, the package for Node, their tests, the web programs, the manual's search and the examples.
# Checks the types of the package and of route.js, and the console's types against generated/openapi.json.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
here=tests/integration/console
PATH=$PWD/$here/node_modules/.bin:$PATH

# openapi-typescript needs TypeScript 5 as a library, and that package brings a tsc of its own.
tsc=$here/node_modules/typescript-7/bin/tsc

openapi-typescript generated/openapi.json --output build/console/openapi.d.ts
$tsc --project $here
$tsc --project $here/tsconfig.examples.json
$tsc --project tests/integration/packages
eslint --config $here/eslint.config.js server/console client/node $here tests/integration/{packages,web_programs} \
    tests/bench/clients tools/manual examples/{express,node}
