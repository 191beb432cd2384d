name: Soak

on:
  schedule:
    - cron: "23 2 * * 6" # each Saturday
  workflow_dispatch:
    inputs:
      seed:
        description: The seed of a run to repeat. Leave it empty for new seeds.

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-latest
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - id: list
        name: List the parts
        shell: bash
        run: |
          parts=$(./dev soak | jq -Rnc '[inputs | split(" ")[0]]')
          echo "parts=$parts" >>"$GITHUB_OUTPUT"

  soak:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    uses: ./.github/workflows/debian.yaml
    with:
      name: ${{ matrix.part }}
      command: ./dev soak ${{ matrix.part }}
      seed: ${{ inputs.seed }}
