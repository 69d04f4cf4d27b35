# Tests the stores of this repository with real servers. The gate then checks the reports. For your own repository, copy
# ci/campaign/github-pull-request.yml instead.
name: verify

on:
  push:
  pull_request:

permissions:
  contents: read

jobs:
  verify:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    env:
      EFFECTONCE_OUT: ${{ github.workspace }}/runs
      EFFECTONCE_REQUIRE: postgres,redis
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
      - name: servers
        run: sudo apt-get update -q && sudo apt-get install -q -y --no-install-recommends postgresql redis-server
      - name: suite
        run: go test ./scenarios -race -count=1 -run '^Test(Memory|Redis|Postgres)$'
      # This step also runs after failed tests, because the summary explains the failure.
      - name: gate
        if: always()
        run: go run ./ci/gate -require memory,redis,postgres -o "$GITHUB_STEP_SUMMARY" "$EFFECTONCE_OUT"
      - name: keep the run
        if: always()
        uses: actions/upload-artifact@v7
        with:
          name: runs
          path: ${{ github.workspace }}/runs
          if-no-files-found: warn

  containers:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    env:
      EFFECTONCE_BACKEND: docker
      EFFECTONCE_REQUIRE: postgres,redis
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
      - name: postgres
        run: docker pull -q postgres:17
      - name: redis
        run: docker pull -q redis:8.2
      - name: suite in containers
        run: go test ./scenarios -short -race -count=1 -run '^Test(Redis|Postgres)$'

  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 90 # the script ends itself after 80
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # staticcheck and the listings of the release need the history
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
      # As root, the script installs what is missing, and tests the servers' change of user.
      - name: checks
        run: sudo -E env "PATH=$PATH" bash .ci/run -strict
