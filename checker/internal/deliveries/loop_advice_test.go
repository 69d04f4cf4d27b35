package deliveries_test

import (
	"strings"
	"testing"
)

func TestLoopFailureShowsItsCause(t *testing.T) {
	const (
		published  = `m1 delivery=0 w0 published 0/2 "c"; m2 delivery=0 w0 published 0/3 "c"; m0 delivery=0 w1 loop-started; `
		slow       = `m1 delivery=1 w1 delivered; m1 delivery=1 w1 request-late "INSERT INTO views"; `
		quick      = `m2 delivery=1 w1 delivered; m2 delivery=1 w1 statement writes=kept source="a.go:7" "INSERT INTO views VALUES ($1) → INSERT 0 1"; `
		commit     = `m1 delivery=0 w1 offset-committed 0/3; m2 delivery=0 w1 offset-committed 0/3; `
		fails      = `m1 delivery=1 w1 delivered; m1 delivery=1 w1 effect-fails "boom"; `
		returns    = `m0 delivery=0 w1 loop-returned "boom"; `
		failsOther = `m2 delivery=1 w1 delivered; m2 delivery=1 w1 statement "INSERT INTO views VALUES ($1) → error 53100"; `
		crashes    = `m1 delivery=0 w1 worker-crashed; `
		joins      = `m0 delivery=0 w2 loop-started; m0 delivery=0 w1 rebalance; `
		cancelled  = `m1 delivery=1 w1 effect-fails "context canceled"; `
		lost       = `m1 delivery=0 w0 ends-passed 0/2; m1 delivery=0 w0 result-short "views: none"; m2 delivery=0 w0 result-matches`

		stops              = `m1 delivery=1 w1 context-ended; `
		stopsInTransaction = `m1 delivery=1 w1 statement writes=rolled-back "INSERT INTO seen VALUES ($1) → INSERT 0 1"; ` + stops
		stopsAfterClaim    = `m1 delivery=1 w1 statement writes=kept "INSERT INTO seen VALUES ($1) → INSERT 0 1"; ` + stops

		overtook, inOrder = "offset 3 overtook offset 2", "commit in order"
		revoked           = "When a partition is revoked"
		endLoop           = "End the loop at the error"
	)
	for _, c := range []struct {
		name, steps string
		says, never []string
	}{
		{"pool", slow + quick + commit, []string{overtook, inOrder, "for offset 3: INSERT INTO views"}, []string{"Start at"}},
		{"one after the other", loopReads + `m1 delivery=1 w1 statement "SELECT FROM seen → 1 row"; ` + quick + commit, nil, []string{overtook}},
		{"pool that begins the later message first", quick + fails + commit, []string{overtook, inOrder}, []string{endLoop}},
		{"pool that commits before it begins the message", quick + commit + fails, []string{overtook, inOrder}, nil},
		{"commit of what was read", commit + quick + fails, []string{"Auto-commit comes too early"}, []string{overtook}},
		{"commit of a message that nobody began", slow + commit + crashes, []string{"only what the handler has finished"}, []string{inOrder}},
		{"pool that ends at the error", fails + quick + commit + returns, []string{"returned an error, but", inOrder}, []string{endLoop, overtook}},
		{"loop that goes on after the error", fails + quick + commit, []string{endLoop}, []string{inOrder}},
		{"shutdown long after the error", fails + quick + commit + `m0 delivery=0 w1 context-ended; ` + returns, []string{endLoop}, []string{inOrder}},
		{"failed write of another message", slow + failsOther + commit, []string{"for offset 3: INSERT INTO views"}, nil},
		{"mark after a revoke", loopReads + joins + cancelled + commit, []string{revoked, "learns of a rebalance"}, nil},
		{"start of which the consumer knows nothing yet", loopReads + `m0 delivery=0 w2 loop-started; ` + cancelled + commit, nil, []string{revoked}},
		{"failure before a rebalance", loopReads + cancelled + joins + commit, []string{endLoop}, []string{revoked}},
		{"injected failure after a rebalance", loopReads + joins + loopFails + commit, []string{endLoop}, []string{revoked}},
		{"commit after a shutdown", `m2 delivery=1 w1 delivered; m2 delivery=1 w1 context-ended; ` + commit, []string{"also when the loop returns"}, nil},
		{"mark of a message that a shutdown has cut short", loopReads + stopsInTransaction + commit, []string{"after its context had ended"}, nil},
		{"shutdown after a claim", loopReads + stopsAfterClaim + commit, nil, []string{"after its context had ended"}},
		{"revoke before the first request", joins + commit, []string{revoked, "learns of a rebalance"}, nil},
		{"work after the rebalance", joins + quick + loopReads + cancelled + commit, nil, []string{revoked}},
	} {
		r := judgedLoop(t, published+c.steps+lost)
		text := strings.Join(strings.Fields(r.Explain()), " ")
		for _, want := range c.says {
			if !strings.Contains(text, want) {
				t.Errorf("%s: the failure lacks %q:\n%s", c.name, want, r.Explain())
			}
		}
		for _, unwanted := range c.never {
			if strings.Contains(text, unwanted) {
				t.Errorf("%s: the failure says %q:\n%s", c.name, unwanted, r.Explain())
			}
		}
	}
}
