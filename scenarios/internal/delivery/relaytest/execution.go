package relaytest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/scene"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// execution is one run of one plan.
type execution struct {
	*suite
	plan      *plan.Plan
	namespace string
	broker    adapters.Broker
	group     *instance.Group
	started   time.Time
	restarts  sync.WaitGroup

	// These belong to the goroutine that runs the steps.
	writers   []*writer
	hasRelays bool
	published []adapters.Publication // as of the last look

	mu        sync.Mutex
	steps     []model.DeliveryEvent
	events    []*event
	processes []*process
	moved     time.Time // when an event came further, or a fault happened
	held      int       // publishes that the kit holds
	fired     int       // faults
	returns   int       // of relays, since the last move
	healed    bool      // no fault happens any more
	ending    bool      // no relay starts again
	lastError string    // of a relay
	failure   error     // of the test's set-up, or of the kit
}

// partitions is more than one, so that a relay can break the order with a wrong key.
const partitions = 3

// PlayAlone implements [playscenes.Player].
func (s *suite) PlayAlone(ctx context.Context, one scene.Scene) (*playscenes.Outcome, error) {
	namespace, drop, err := playscenes.Prepare(ctx, s.Harness)
	if err != nil {
		return &playscenes.Outcome{}, err
	}
	x := &execution{suite: s, plan: one.Plan, namespace: namespace, group: instance.NewGroup(), started: time.Now()}
	x.log(model.DeliveryEvent{What: model.RelayTested})
	for _, k := range x.plan.Keys {
		x.newEvent(k.Consumer)
	}
	for _, step := range x.plan.Steps {
		if step.Verb == plan.DeliveryFaultStep {
			e := x.events[step.Key-1]
			e.faults = append(e.faults, &fault{step, max(1, step.Rounds)})
		}
	}
	if err := errors.Join(x.run(goexit.While(ctx, x.plan)), drop()); err != nil {
		return &playscenes.Outcome{}, fmt.Errorf("scenarios: %s: %w", s.Name, err)
	}
	return x.conclude(one), nil
}

func (x *execution) run(ctx context.Context) (err error) {
	n := partitions
	if x.Loop.Acks {
		n = 1
	}
	if x.broker, err = x.Loop.Broker(ctx, n); err != nil {
		return fmt.Errorf("start a broker: %w", err)
	}
	for _, step := range x.plan.Steps {
		switch step.Verb {
		case plan.WriteStep:
			x.write(ctx, x.events[step.Key-1], step)
		case plan.FinishStep:
			x.finish(ctx, x.events[step.Key-1], step.Fault)
		case plan.CatchUpStep:
			x.catchUp(ctx)
		}
	}
	x.finishAll(ctx)
	x.letRecover(ctx)
	x.closeAll(ctx)
	x.look(ctx)
	return errors.Join(x.err(ctx), x.broker.Close())
}

// conclude completes the log, and judges it.
func (x *execution) conclude(one scene.Scene) *playscenes.Outcome {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.notePublished()
	if x.config.KeepsOrder {
		x.add(model.DeliveryEvent{What: model.KeepsOrder})
	}
	l := &model.DeliveryLog{Handler: x.Name, Scene: one.Title, Seed: x.config.Seed, Events: playscenes.ForLog(x.steps)}
	missed := false
	for _, e := range x.events {
		missed = missed || e.blocked || slices.ContainsFunc(e.faults, func(f *fault) bool { return f.left > 0 })
		if !x.isKnown {
			x.latency = max(x.latency, e.sentAt.Sub(e.committedAt))
		}
	}
	return playscenes.Judge(one, l, x.started, missed, playscenes.AsLogged)
}

// add appends a step to the log. The caller holds x.mu.
func (x *execution) add(e model.DeliveryEvent) {
	e.At = time.Since(x.started).Truncate(time.Microsecond)
	x.steps = append(x.steps, e)
}

func (x *execution) log(e model.DeliveryEvent) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.add(e)
}

// move notes progress. The caller holds x.mu.
func (x *execution) move() { x.moved, x.returns = time.Now(), 0 }

// locked runs a function under x.mu.
func locked[T any](x *execution, do func() T) T {
	x.mu.Lock()
	defer x.mu.Unlock()
	return do()
}

// check ends the plan at its first error.
func (x *execution) check(err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.failure = cmp.Or(x.failure, err)
}

func (x *execution) err(ctx context.Context) error {
	return cmp.Or(ctx.Err(), locked(x, func() error { return x.failure }))
}
