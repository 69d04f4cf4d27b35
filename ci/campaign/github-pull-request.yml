# Tests each pull request on GitHub Actions. Copy this file to .github/workflows, and change what the comments call yours.
name: effectonce

on:
  pull_request:

permissions:
  contents: read

env:
  MODULE: . # yours: effecttest, for a nested module

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    defaults:
      run:
        working-directory: ${{ env.MODULE }}
    env:
      EFFECTONCE_OUT: ${{ github.workspace }}/runs
      EFFECTONCE_COMPLETE: "1"
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version-file: ${{ env.MODULE }}/go.mod
          cache-dependency-path: ${{ env.MODULE }}/go.sum
      - name: servers
        run: sudo apt-get update -q && sudo apt-get install -q -y --no-install-recommends postgresql # yours: such as redis-server
      - name: tests
        run: go test -count=1 -timeout 15m ./...
      - name: gate
        if: always() # its summary explains a failed test
        run: go tool gate -promised NoLostEffect -require TestOrders -o "$GITHUB_STEP_SUMMARY" "$EFFECTONCE_OUT" # yours: the names of the tests
      - name: keep the reports
        if: always()
        uses: actions/upload-artifact@v7
        with:
          name: runs
          path: ${{ github.workspace }}/runs
