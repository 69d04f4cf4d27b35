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

const (
	// MessagesInLockstep is the most messages that race in one run of a plan.
	MessagesInLockstep = 108
	// messagesWithPrune is smaller. A Prune belongs to the history of every message, so its cost grows with their square.
	messagesWithPrune = 32
)

// lockTriesInLockstep is how often a worker tries the log's lock before it sleeps. So many tries take longer than the other worker
// holds the lock, also with the race detector.
const lockTriesInLockstep = 20_000

// InLockstep runs plans with calls in lockstep, for up to so many messages. See [plan.Spread].
func InLockstep(ctx context.Context, b *sandbox.Sandbox, plans []*plan.Plan, messages int) (*Result, error) {
	if b.Target.Upstream != "" {
		return nil, fmt.Errorf("scenarios: %s: the plan has pace=lockstep, which is for a store in the test's process", b.Target.Name)
	}
	messages = min(messages, MessagesInLockstep)
	if slices.ContainsFunc(plans[0].Race(), func(s plan.Step) bool { return s.Verb == model.Prune }) {
		messages = min(messages, messagesWithPrune)
	}
	spread, origins := plan.Spread(plans, target.WithinCap(b.Target.Contract, messages))
	if refusesKey(b.Target.Contract, spread.Keys[0]) { // the ids of several messages are longer
		spread, origins = plan.Spread(plans, 1)
	}
	x, err := New(ctx, b, spread)
	if err != nil {
		return nil, err
	}
	x.Log.tries = lockTriesInLockstep
	r, err := x.Concurrent(ctx)
	if err != nil {
		return nil, err
	}
	for i, step := range r.Steps {
		if step >= 0 {
			r.Steps[i] = origins[step]
		}
	}
	r.Messages = x.Plan.Keys
	if x.meeting != nil {
		r.Overlaps, r.Raced = x.meeting.Overlaps()
	}
	return r, nil
}

// racing is held during a race, because the spinning workers of parallel tests would keep each other from the cores.
var racing sync.Mutex

// lockRacing waits for other races only as long as they usually take, and then goes on without the lock. A slow or hung store must
// not stop other tests.
func lockRacing(ctx context.Context) (unlock func()) {
	const tries = 100
	for range tries {
		if racing.TryLock() {
			return racing.Unlock
		}
		timeout.Pause(ctx, time.Millisecond)
	}
	return func() {}
}

// goTogether reports whether two calls of a plan in lockstep belong to one round.
func goTogether(a, b *plan.Step) bool {
	return a.Lockstep == b.Lockstep && (a.Lockstep || a.Worker == b.Worker)
}

func (x *Execution) roundInLockstep(ctx context.Context, from, to int) error {
	first, second := &x.Workers[0], &x.Workers[1]
	unlock := lockRacing(ctx)
	defer unlock()
	x.meeting = worker.Meet(first, second)
	hasSequences := to-from > 2*len(x.Plan.Keys) // a pair has only two calls for each message
	if hasSequences {
		x.meeting.LetBeOvertaken(x.Plan.Steps[from].Worker)
	}
	err := x.round(ctx, from, to)
	if !x.hung {
		first.Meeting, second.Meeting = nil, nil
	}
	return err
}

// playInLockstep moves both workers to the store's clock for the whole round. To hand each call over to a fake clock would take
// longer than any gap.
func (x *Execution) playInLockstep(ctx context.Context, numbers []int, play func(context.Context, int)) {
	x.Clock.Do(ctx, func(ctx context.Context) {
		x.meeting.Open()
		var workers sync.WaitGroup
		for _, number := range numbers {
			workers.Go(func() { play(ctx, number) })
		}
		workers.Wait()
	})
}

// race has one worker take its steps of a round in lockstep. It meets the other worker once for each message.
func (x *Execution) race(ctx context.Context, w *worker.Worker, from, to int) error {
	meeting := w.Meeting
	leave := meeting.Join(w.Number)
	defer leave()
	for at := from; at < to; {
		if x.Plan.Steps[at].Worker != w.Number {
			at++
			continue
		}
		meeting.Await(w.Number)
		refused := false
		for ; at < to && x.Plan.Steps[at].Worker == w.Number; at++ {
			if refused {
				continue // a worker uses only the claims that it was granted
			}
			called, err := x.Call(ctx, w, x.Plan.Steps[at:at+1], at)
			if err != nil {
				return err
			}
			refused = called.wasRefused()
		}
		meeting.Finish(w.Number)
	}
	return nil
}

func (c Called) wasRefused() bool {
	return c.Operations != nil && c.Operations[0].Kind.Claims() && !c.Operations[0].Granted()
}
