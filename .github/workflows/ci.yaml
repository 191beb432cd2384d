name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        part: [lint, debian, sanitized, optimised]
    uses: ./.github/workflows/debian.yaml
    with:
      name: ${{ matrix.part }}
      command: .ci/run ${{ matrix.part }}
