# A campaign over eight machines, each night, on GitHub Actions. Copy this file to .github/workflows, and change what the comments
# call yours. README.md beside it says how to choose the numbers.
name: campaign

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  MODULE: . # yours: effecttest, for a nested module

jobs:
  shard:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    defaults:
      run:
        working-directory: ${{ env.MODULE }}
    strategy:
      fail-fast: false # after a failure, the other shards go on
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
    env:
      EFFECTONCE_SHARD: ${{ matrix.shard }}/${{ strategy.job-total }}
      EFFECTONCE_SEED: ${{ github.run_id }} # the same in all shards, and another one each night
      EFFECTONCE_COMMIT: ${{ github.sha }}
      EFFECTONCE_DURATION: 20m
      EFFECTONCE_COMPLETE: "1"
      EFFECTONCE_OUT: ${{ github.workspace }}/runs
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version-file: ${{ env.MODULE }}/go.mod
          cache-dependency-path: ${{ env.MODULE }}/go.sum
      - name: servers
        run: sudo apt-get update -q && sudo apt-get install -q -y --no-install-recommends postgresql
      # Yours: the package and the name of the test. The timeout is more than twice the duration.
      - name: plans of this shard
        run: go test -race -v -count=1 -timeout 45m -run '^TestOrders$' .
      - name: keep the reports
        if: always()
        uses: actions/upload-artifact@v7
        with:
          name: shard-${{ matrix.shard }}
          path: ${{ github.workspace }}/runs
          overwrite: true # a shard that runs again replaces its reports

  gate:
    needs: shard
    if: always()
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    defaults:
      run:
        working-directory: ${{ env.MODULE }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version-file: ${{ env.MODULE }}/go.mod
          cache-dependency-path: ${{ env.MODULE }}/go.sum
      - uses: actions/download-artifact@v8
        with:
          pattern: shard-*
          path: ${{ github.workspace }}/runs
      - name: gate
        run: go tool gate -require TestOrders -o "$GITHUB_STEP_SUMMARY" ${{ github.workspace }}/runs
