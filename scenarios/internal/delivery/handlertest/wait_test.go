package handlertest

import (
	"context"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
)

// A worker waits for the lock of another one. When that one crashes, the first worker gets the lock and stands still, just as
// the plan gives it the next delivery.
func TestWorkerHandlesOneMessageAtATime(t *testing.T) {
	t.Parallel()
	lock, done := make(chan struct{}, 1), map[string]bool{}
	handle := func(ctx context.Context, m adapters.Message) error {
		select {
		case lock <- struct{}{}:
		case <-ctx.Done():
			return ctx.Err()
		}
		defer func() { <-lock }()
		if done[m.ID] {
			return nil
		}
		err := m.Apply(ctx)
		done[m.ID] = err == nil
		return err
	}
	h := &adapters.Harness{Name: "h", OpenHandler: func(context.Context, adapters.Env) (adapters.Handler, error) { return handle, nil }}
	for _, steps := range []string{
		"w1 deliver k1 fault=stall point=before-effect; w2 deliver k1 fault=stall point=before-effect; w1 crash; w2 deliver k1; end 4",
		"w1 deliver k1 fault=stall point=before-effect; w2 deliver k1 fault=stall point=before-effect; w2 deliver k1; w1 continue; end 4",
	} {
		c := &config.Config{Lease: 100 * time.Millisecond, Budget: time.Second, Plans: 1, Plan: "effectonce plan 1; tier handler; worker w1 zone=0; worker w2 zone=0; key k1 \"handler\" \"m1\"; " + steps}
		r, err := Run(t.Context(), h, c, func(checker.Report) {})
		if err != nil || len(r.Reasons) > 0 {
			t.Errorf("%s: %v %+v", steps, err, r.Reasons)
		}
	}
}
