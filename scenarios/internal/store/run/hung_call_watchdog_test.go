package run

import (
	"testing"
	"time"

	"github.com/effectonce/effectonce/model/history"
)

// A Prune that removes a thousand records one by one is slow, and it does not hang.
func TestCallThatSendsRequestsDoesNotHang(t *testing.T) {
	l := &Log{pending: []pending{{operation: 1, since: time.Now().Add(-2 * hungAfter)}}, history: history.History{Operations: make([]history.Operation, 1)}}
	for requests := range 3 * hungTicks {
		if l.tick(1, false, requests) != 0 {
			t.Fatalf("the call was given up after request %d", requests)
		}
	}
	ticks := 0
	for ticks < 2*hungTicks && l.tick(1, false, 3*hungTicks) == 0 {
		ticks++
	}
	if ticks != hungTicks {
		t.Errorf("the call was given up %d ticks after its last request, want %d", ticks, hungTicks)
	}
}
