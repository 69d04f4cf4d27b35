package deliveries_test

import (
	"fmt"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
)

func TestBrokenNetworkExplainsDeadLetterOfSameWorker(t *testing.T) {
	const log = `effectonce deliveries 1
handler "h"
scene "the network was bad"
advice ""
seed 1
lease 500ms
0s m1 delivery=1 w1 delivered
1ms m1 delivery=1 w1 network-broken
2ms m1 delivery=1 w1 effect
3ms m1 delivery=1 w1 acknowledged
4ms m2 delivery=1 w%[1]d delivered
5ms m2 delivery=1 w%[1]d put-aside
6ms m2 delivery=1 w%[1]d acknowledged
end 7
`
	for worker, want := range map[int]checker.Verdict{1: checker.Pass, 2: checker.Violated} {
		if r, err := judge.Text(fmt.Sprintf(log, worker)); err != nil || r.Verdict != want {
			t.Errorf("worker %d: %v, want %s:\n%s", worker, err, want, r.Explain())
		}
	}
}
