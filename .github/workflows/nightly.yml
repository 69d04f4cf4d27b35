# Runs all tests of this repository, also the slow ones. Each part has its own machine.
name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  everything:
    runs-on: ubuntu-latest
    timeout-minutes: 190 # the script ends itself after 180
    strategy:
      fail-fast: false
      matrix:
        part: [stores, consumers, users]
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the checks compare with the releases
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
      # As root, the script installs what is missing, builds the server image, and tests the servers' change of user.
      - name: all checks
        run: sudo -E env "PATH=$PATH" bash .ci/run -strict -long ${{ matrix.part }}
