package stores_test

import (
	"fmt"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
)

func TestFailedCommitGivesBackOnlyItsOwnClaim(t *testing.T) {
	const history = `effectonce history 1
store "by hand"
scenario ""
seed 0
epoch 2024-03-01T12:00:00Z
contract no-record=yes
capabilities commit-effect
fault 1 "handler-failed" worker=1 from=5 to=6
op 1 w1/1 begin "orders" "m" now=0s lease=1s call=1 return=2 -> ok claimed
op 2 w1/1 begin "orders" "m" now=2s lease=1s call=3 return=4 -> ok claimed
op 3 w1/1 commit-effect "orders" "m" claim=#%d now=2s effect="e" account="a" amount=1 call=5 return=6 closed=7 -> %s
op 4 w2/2 begin "orders" "m" now=2s lease=1s call=8 return=9 -> ok claimed
end 4
`
	const failed = `unknown refusal=failed error="declined" effect-failed fault=1`
	const stale, own = 1, 2
	for claim, want := range map[int]checker.Verdict{own: checker.Pass, stale: checker.Violated} {
		r, err := judge.Text(fmt.Sprintf(history, claim, failed))
		if err != nil || r.Verdict != want {
			t.Errorf("claim #%d: want %s, got %v\n%s", claim, want, err, r.Explain())
		}
	}
}
