package worker

import (
	"context"
	"sync"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A poisoned effect keeps failing through the few retries that a store makes within one call. It succeeds in the end, because a
// store may also retry until it does.
const (
	poisonedTries   = 10
	poisonedTimeout = time.Second
	// The handler works for a few ticks before it fails, so that a duplicate can arrive meanwhile.
	poisonedWorkTicks = 5
	workTick          = time.Millisecond
)

// failingEffect is the effect of a step with the fault [plan.HandlerFailed] or [plan.Poisoned].
type failingEffect struct {
	poisoned bool
	err      handlerError
	// ticks follow the real clock. A fake one would stand still while the duplicate waits for the store's mutex.
	ticks <-chan time.Time

	mu       sync.Mutex
	failures int
	since    time.Time
}

// handlerError is what [model.Effect.Err] returns.
type handlerError struct{ afterWrite bool }

func (handlerError) Error() string { return "the handler failed, as planned" }

// AfterWrite tells package adapters that the handler has written to its transaction before it failed.
func (e handlerError) AfterWrite() bool { return e.afterWrite }

// failEffects returns a context in which the effects fail as the steps say, and those effects by their index.
func failEffects(ctx context.Context, steps []plan.Step, ops []history.Operation) (context.Context, map[int]*failingEffect) {
	var failing map[int]*failingEffect
	for i := range steps {
		s := &steps[i]
		if !s.Fault.OfHandler() {
			continue
		}
		if failing == nil {
			failing = map[int]*failingEffect{}
		}
		failing[i] = &failingEffect{poisoned: s.Fault == plan.Poisoned, err: handlerError{afterWrite: s.Point == plan.AfterEffect}}
		failing[i].ticks = time.Tick(workTick)
		ctx = context.WithValue(ctx, model.Effect{ID: ops[i].Effect.ID}, failing[i].try)
	}
	return ctx, failing
}

func (e *failingEffect) try() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.failures == 0 {
		e.since = time.Now()
	} else if !e.poisoned || e.failures == poisonedTries || time.Since(e.since) > poisonedTimeout {
		return nil
	}
	e.failures++
	if e.poisoned {
		for range poisonedWorkTicks {
			<-e.ticks
		}
	}
	return e.err
}

func (e *failingEffect) hasFailed() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.failures > 0
}
