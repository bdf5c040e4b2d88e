# Runs .ci/long each night. Each of its steps is a job, so a failure names its step.
name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
    inputs:
      first-seed:
        description: The FIRST_SEED that an earlier run has printed. Empty means a random one.

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        run: echo "names=$(.ci/long --list | jq -Rnc '[inputs | split(" ")[0]]')" >> "$GITHUB_OUTPUT"

  long:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.list.outputs.names) }}
    runs-on: ubuntu-24.04
    container:
      image: node:24-bookworm
      options: --init --shm-size=1g
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests run nodes of earlier commits, and the step `oracle` builds the last release
          persist-credentials: false
      - name: Let git read the checkout, which belongs to the runner's user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/programs
      - run: npx --yes pnpm@12.21.0 install --frozen-lockfile
      - run: .ci/long ${{ matrix.step }}
        env:
          FIRST_SEED: ${{ inputs.first-seed }}
