# Runs the slow tests of this repository. Each part has its own machine. The parts with right and wrong programs run once more on a
# fresh seed, where only an untrue verdict fails.
name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  part:
    runs-on: ubuntu-24.04
    timeout-minutes: 90 # the script ends itself after 80
    strategy:
      fail-fast: false
      matrix:
        part: [stores, spellings, engine, servers, handlers, wrappers, places, loops, processes, users, releases, containers]
        seed: [1, fresh]
        exclude:
          - { seed: fresh, part: places }
          - { seed: fresh, part: users }
          - { seed: fresh, part: releases }
          - { seed: fresh, part: containers }
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the listings of the release come from git
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
      # As root, the script installs what is missing, builds the server image, and tests the servers' change of user.
      - name: checks
        run: sudo -E env "PATH=$PATH" bash .ci/run -strict -long -seed=${{ matrix.seed }} ${{ matrix.part }}
