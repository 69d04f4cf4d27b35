#!/bin/sh
# Run this in any folder of the module. Arguments go to go test.
# The exit status is 0 only if the test ran and passed.
log=$(mktemp) || exit
trap 'rm -f "$log"' EXIT
env EFFECTONCE_PLAN='effectonce plan 1; tier handler; worker w1 zone=0; worker w2 zone=0; key k1 "handler" "m1"; w1 deliver k1 fault=request-lost request=4 sent=COMMIT-785c; end 1' go test -timeout=6m0s -count=1 -v -run '^TestCommit$' github.com/effectonce/effectonce/ci/releases "$@" | tee "$log"
grep -qz ': pass, .*PASS.*ok  ' "$log"
