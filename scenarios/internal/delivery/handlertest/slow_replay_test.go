package handlertest

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
)

// testUnclaimed tests a handler that asks, works and marks without a claim. So many of its first works outlast the lease.
func testUnclaimed(t *testing.T, slowWorks int64, plan string) (r checker.Report) {
	synctest.Test(t, func(t *testing.T) {
		const lease = 500 * time.Millisecond
		shared := &memory{done: map[string]time.Time{}}
		var works atomic.Int64
		handle := func(ctx context.Context, m adapters.Message) error {
			if shared.knows(m.ID) {
				return nil
			}
			if works.Add(1) <= slowWorks {
				time.Sleep(lease * 11 / 10)
			}
			err := m.Apply(ctx)
			if err == nil {
				shared.remember(m.ID, time.Hour)
			}
			return err
		}
		h := &adapters.Harness{Name: "h", OpenHandler: func(context.Context, adapters.Env) (adapters.Handler, error) { return handle, nil }}
		c := &config.Config{Lease: lease, LeaseIsKnown: true, Budget: time.Second, Plan: plan, FailFast: true, IsBusy: func() bool { return false }}
		var err error
		r, err = Run(t.Context(), h, c, func(checker.Report) {})
		if err != nil {
			t.Fatal(err)
		}
	})
	return r
}

func TestSlowReplayConfirmsNoFix(t *testing.T) {
	failed := testUnclaimed(t, 0, "")
	for slowWorks, want := range map[int64]checker.Verdict{0: checker.Violated, 16: checker.Violated, 1000: checker.Inconclusive} {
		if r := testUnclaimed(t, slowWorks, failed.Plan); r.Verdict != want {
			t.Errorf("with %d slow works, want %s, got %s", slowWorks, want, r.Explain())
		}
	}
}
