package chaostier_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// background wraps a correct store that knows no contexts. Each call runs in a goroutine, and a cancelled call returns
// before its goroutine is done. Here the goroutine is late: the cancelled call executes after the next one.
type background struct {
	handle *memory.Handle
	late   *lateCalls
}

type lateCalls struct {
	mu    sync.Mutex
	calls []func()
}

func (l *lateCalls) do(ctx context.Context, call func()) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if ctx.Err() != nil {
		l.calls = append(l.calls, call)
		return ctx.Err()
	}
	call()
	for _, c := range l.calls {
		c()
	}
	l.calls = nil
	return nil
}

func (s background) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	var r model.Record
	var yes bool
	var err error
	if cancelled := s.late.do(ctx, func() { r, yes, err = s.handle.Begin(context.WithoutCancel(ctx), consumer, id, now, lease) }); cancelled != nil {
		return model.Record{}, false, cancelled
	}
	return r, yes, err
}

func (s background) Complete(ctx context.Context, consumer, id string, now time.Time) error {
	var err error
	if cancelled := s.late.do(ctx, func() { err = s.handle.Complete(context.WithoutCancel(ctx), consumer, id, now) }); cancelled != nil {
		return cancelled
	}
	return err
}

func (s background) CompleteClaim(ctx context.Context, consumer, id string, claim model.Record, now time.Time) error {
	var err error
	if cancelled := s.late.do(ctx, func() { err = s.handle.CompleteClaim(context.WithoutCancel(ctx), consumer, id, claim, now) }); cancelled != nil {
		return cancelled
	}
	return err
}

func (s background) Prune(ctx context.Context, before time.Time) (int, error) {
	var n int
	var err error
	if cancelled := s.late.do(ctx, func() { n, err = s.handle.Prune(context.WithoutCancel(ctx), before) }); cancelled != nil {
		return 0, cancelled
	}
	return n, err
}

func TestCancelledCallMayExecuteLater(t *testing.T) {
	testlevel.CI(t, "it runs whole tests of stores")
	type space struct {
		*memory.Space
		late lateCalls
	}
	spaces := scenarios.PerNamespace(func() *space { return &space{Space: memory.New(memory.Options{})} })
	for _, tier := range []scenarios.Tier{scenarios.Stepped, scenarios.Concurrent, scenarios.Chaos} {
		r := testharness.Explore(t, scenarios.Harness{
			Name: "background", Contract: memory.Contract(), Drop: spaces.Drop,
			Open: func(_ context.Context, env scenarios.Env) (model.Store, error) {
				s := spaces.Get(env.Namespace)
				return background{s.Open(), &s.late}, nil
			},
		}, scenarios.Only(tier), scenarios.Plans(300))
		if r.Verdict == checker.Violated {
			t.Errorf("%s: %s", tier, r.Explain())
		}
	}
}
