package run

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// So many messages race in one run of a plan. A Prune belongs to the history of every message, so its cost grows with their square.
const messagesInLockstep, messagesWithPrune = 108, 32

// triesInLockstep take longer than the log is locked, also with the race detector.
const triesInLockstep = 20_000

// InLockstep runs a plan with two calls in lockstep, for many messages.
func InLockstep(ctx context.Context, b *sandbox.Sandbox, p *plan.Plan) (*Result, error) {
	if b.Target.Upstream != "" {
		return nil, fmt.Errorf("scenarios: %s: the plan has calls in lockstep, which is for a store in the test's process", b.Target.Name)
	}
	messages := messagesInLockstep
	if slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.Lockstep && s.Verb == model.Prune }) {
		messages = messagesWithPrune
	}
	spread, origins := p.Spread(target.WithinCap(b.Target.Contract, messages))
	if accepts, k := b.Target.Contract.AcceptsKey, spread.Keys[0]; accepts != nil && accepts(k.Consumer, k.ID) != nil {
		spread, origins = p.Spread(1)
	}
	x, err := New(ctx, b, spread)
	if err != nil {
		return nil, err
	}
	x.Log.tries = triesInLockstep
	r, err := x.Concurrent(ctx)
	if err != nil {
		return nil, err
	}
	for i, step := range r.Steps {
		if step >= 0 {
			r.Steps[i] = origins[step]
		}
	}
	if x.meeting != nil {
		r.Overlaps, r.Raced = x.meeting.Overlaps()
	}
	return r, nil
}

// racing is held during a race, because the spinning workers of parallel tests would keep each other from the cores.
var racing sync.Mutex

// takeTurn waits for other races only as long as they usually take, because a slow or hung store must not stop other tests.
func takeTurn(ctx context.Context) (end func()) {
	for range 100 {
		if racing.TryLock() {
			return racing.Unlock
		}
		timeout.Pause(ctx, time.Millisecond)
	}
	return func() {}
}

// goTogether reports whether two calls of such a plan belong to one round.
func goTogether(a, b *plan.Step) bool {
	return a.Lockstep == b.Lockstep && (a.Lockstep || a.Worker == b.Worker)
}

func (x *Execution) roundInLockstep(ctx context.Context, from, to int) error {
	first, second := &x.Workers[0], &x.Workers[1]
	defer takeTurn(ctx)()
	x.meeting = worker.Meet(first, second)
	err := x.round(ctx, from, to)
	if !x.hung {
		first.Meeting, second.Meeting = nil, nil
	}
	return err
}
