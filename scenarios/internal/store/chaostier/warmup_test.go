package chaostier_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// slowStart fails the first Prune of each handle's warm-up. The warm-up is known by its cut-off, which is years before that
// of any plan.
type slowStart struct {
	model.Store
	ready atomic.Bool
}

func (u *slowStart) Prune(ctx context.Context, before time.Time) (int, error) {
	if before.Year() < 2030 && !u.ready.Swap(true) {
		return 0, model.NoEffect(errors.New("not ready"))
	}
	return u.Store.Prune(ctx, before)
}

func (u *slowStart) Close() { _ = u.Store.(interface{ Close() error }).Close() }

func TestFailedWarmUpIsNoViolation(t *testing.T) {
	testlevel.CI(t, "it injects faults on a real server")
	h := servers.Redis(t)
	open := h.Open
	h.Name, h.Process = "redis with a slow start", nil
	h.Open = func(ctx context.Context, env scenarios.Env) (model.Store, error) {
		s, err := open(ctx, env)
		if err != nil {
			return nil, err
		}
		return &slowStart{Store: s}, nil
	}
	r := testharness.Explore(t, h, scenarios.Only(scenarios.Stepped), scenarios.Plans(100), scenarios.Budget(4*time.Second))
	if r.Verdict == checker.Violated {
		t.Fatal(r.Explain())
	}
}
