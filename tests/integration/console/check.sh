#!/usr/bin/env bash
# Lints the console, its tests, the web programs, the manual's search and the examples in Node.
# Checks the types of the Node callers, and the console's types against generated/openapi.json.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
here=tests/integration/console
PATH=$PWD/$here/node_modules/.bin:$PATH

# openapi-typescript needs TypeScript 5 as a library, and that package brings a tsc of its own.
tsc=$here/node_modules/typescript-7/bin/tsc

openapi-typescript generated/openapi.json --output build/console/openapi.d.ts
$tsc --project $here
$tsc --project $here/tsconfig.examples.json
eslint --config $here/eslint.config.js server/console $here tests/integration/web_programs tools/manual examples/node
