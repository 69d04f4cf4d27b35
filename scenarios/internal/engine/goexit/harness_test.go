package goexit_test

import (
	"context"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// exiting ends its goroutine in one of the harness's functions, once that function was called often enough to be past the
// first look at the store.
type exiting struct {
	in    string
	after int64
	calls atomic.Int64
}

func (e *exiting) enter(function string) {
	if function == e.in && e.calls.Add(1) > e.after {
		runtime.Goexit()
	}
}

type store struct {
	*memory.Handle
	*exiting
}

func (s store) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	s.enter("Begin")
	return s.Handle.Begin(ctx, consumer, id, now, lease)
}

func (s store) Prune(ctx context.Context, before time.Time) (int, error) {
	s.enter("Prune")
	return s.Handle.Prune(ctx, before)
}

func (s store) Close() { s.enter("Close") }

func (e *exiting) harness() scenarios.Harness {
	h := testharness.Memory()
	open, effects, drop := h.Open, h.Effects, h.Drop
	h.Open = func(ctx context.Context, env scenarios.Env) (model.Store, error) {
		e.enter("Open")
		s, err := open(ctx, env)
		if err != nil {
			return nil, err
		}
		return store{s.(*memory.Handle), e}, nil
	}
	h.Prepare = func(context.Context, string) error { e.enter("Prepare"); return nil }
	h.Effects = func(ctx context.Context, namespace string) ([]model.Applied, error) {
		e.enter("Effects")
		return effects(ctx, namespace)
	}
	h.Drop = func(ctx context.Context, namespace string) error { e.enter("Drop"); return drop(ctx, namespace) }
	h.Outcome = func(err error) model.Outcome { e.enter("Outcome"); return model.OutcomeOf(err) }
	h.Contract.AcceptsKey = func(string, string) error { e.enter("AcceptsKey"); return nil }
	return h
}

// The kit says at once which function ended its goroutine. It must not hang, or take the missing answer for a violation.
func TestGoexitInHarnessIsReported(t *testing.T) {
	for _, tier := range []scenarios.Tier{scenarios.Handwritten, scenarios.Stepped, scenarios.Concurrent, scenarios.Chaos} {
		for _, c := range []struct {
			in     string
			after  int64 // calls that return
			inPlan bool
		}{
			{"Open", 0, false}, {"Open", 5, true}, {"Prepare", 0, false}, {"Prepare", 3, true}, {"Begin", 0, false}, {"Begin", 40, true}, {"Prune", 10, true},
			{"Effects", 3, true}, {"Outcome", 40, true}, {"Drop", 0, false}, {"Close", 0, false}, {"AcceptsKey", 0, false},
		} {
			e := &exiting{in: c.in, after: c.after}
			began := time.Now()
			r, err := scenarios.Explore(t.Context(), e.harness(), scenarios.Only(tier), scenarios.Plans(200), scenarios.Seed(1))
			switch {
			case err == nil:
				t.Errorf("%s, %s after %d calls: %s, want an error", tier, c.in, c.after, r.Verdict)
			case !strings.Contains(err.Error(), "called runtime.Goexit in ") || !strings.Contains(err.Error(), "harness_test.go:"):
				t.Errorf("%s, %s after %d calls: the error does not say what happened: %v", tier, c.in, c.after, err)
			case strings.Contains(err.Error(), "EFFECTONCE_PLAN='effectonce plan 1; ") != c.inPlan:
				t.Errorf("%s, %s after %d calls: the error names a plan: %v, want %v: %v", tier, c.in, c.after, !c.inPlan, c.inPlan, err)
			}
			if took := time.Since(began); took > 10*time.Second {
				t.Errorf("%s, %s after %d calls: reported after %v", tier, c.in, c.after, took)
			}
		}
	}
}
