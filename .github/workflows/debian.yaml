# Runs one command in a container of Debian 12. CI and the soak both use it.
name: On Debian

on:
  workflow_call:
    inputs:
      name: {type: string, required: true}
      command: {type: string, required: true}
      seed: {type: string, default: ""}

jobs:
  run:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: debian:12
      # The tests start Docker's engine, and make network namespaces.
      options: --privileged --init
      volumes: [/var/lib/qvt-docker] # where docker/daemon.sh keeps its data
    steps:
      - name: Install what the steps below need
        run: |
          apt-get update
          apt-get install -y --no-install-recommends bzip2 ca-certificates curl git libatomic1 libicu72
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the tests build earlier releases
          persist-credentials: false
      - uses: actions/setup-dotnet@v6
        with:
          dotnet-version: 11.0.x
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3 # for programs that Debian lacks, such as the control plane of Kubernetes
      - name: Run ${{ inputs.command }}
        env:
          QVT_SEED: ${{ inputs.seed }}
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          PATH=$(dirname "$MAMBA_EXE"):$PATH ${{ inputs.command }}
      - name: Keep the logs, and the inputs that fuzzing has found
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ inputs.name }}
          path: |
            build/log
            build/bench/programs
            build/fuzz/*-*
