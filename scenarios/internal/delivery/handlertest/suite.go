package handlertest

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/scene"
)

// suite tests one handler in one namespace. All messages have ids of their own, so its plans run side by side.
type suite struct {
	Harness *adapters.Harness
	Lease   time.Duration // of the handler
	Seed    uint64

	namespace string
	slots     *semaphore.Weighted // for consumers
	requests  []string            // of an undisturbed delivery
	alone     bool                // see playAlone
	// leaseIsKnown says that the user has told the lease, so that nothing has to find it out.
	leaseIsKnown bool
	waitFor      time.Duration // for a message that the handler refuses; 0: see patience
	// inTransaction says that the handler makes its effect in a transaction of its own database.
	inTransaction atomic.Bool
	called        atomic.Bool // see [playscenes.Series.Called]

	mu     sync.Mutex
	idle   []*consumer
	opened int // consumers so far
}

// patience is how long the kit delivers a message that the handler refuses.
func (s *suite) patience() time.Duration { return cmp.Or(s.waitFor, 3*s.Lease) }

// isLast reports whether a broken request was the last one of its delivery: the server has then done all that it was asked.
// The name alone is not enough, because the renewal of a lease may have the same one. The number alone is not enough
// either, because such a renewal shifts it.
func (s *suite) isLast(name string, number int) bool {
	last := len(s.requests)
	return last > 0 && number >= last && name == s.requests[last-1]
}

// PlayAlone implements [playscenes.Player]. It ends all consumers before it judges, so that no transaction can commit
// later.
func (s *suite) PlayAlone(ctx context.Context, one scene.Scene) (*playscenes.Outcome, error) {
	if err := s.closeIdle(ctx); err != nil {
		return nil, err
	}
	s.alone = true
	defer func() { s.alone = false }()
	outcomes, err := s.Play(ctx, []scene.Scene{one})
	if err != nil {
		return nil, err
	}
	return &outcomes[0], nil
}

// Play implements [playscenes.Player].
func (s *suite) Play(ctx context.Context, all []scene.Scene) ([]playscenes.Outcome, error) {
	runs, errs := make([]*execution, len(all)), make(chan error, len(all))
	for i := range all {
		runs[i] = s.newExecution(all[i].Plan)
		go func() { errs <- runs[i].runToEnd(ctx) }()
	}
	var failed error
	for range all {
		failed = errors.Join(failed, <-errs)
	}
	if failed != nil || ctx.Err() != nil {
		return nil, errors.Join(failed, ctx.Err())
	}
	committed, err := playscenes.CommittedEffects(ctx, s.Harness, s.namespace)
	if err != nil {
		return nil, err
	}
	outcomes := make([]playscenes.Outcome, len(all))
	for i, x := range runs {
		l := x.finish(committed, all[i])
		o := playscenes.Outcome{Scene: all[i], Log: l, Misuse: x.misuse, Report: checker.JudgeDeliveries(l)}
		o.Report.Plan, o.Doubtful = all[i].Plan.Print(), !o.Violated() && x.isDoubtful(l)
		outcomes[i] = o
	}
	return outcomes, nil
}

// finish adds the committed effects to the log, and puts its events in order.
func (x *execution) finish(committed map[string][]int, s scene.Scene) *model.DeliveryLog {
	x.mu.Lock()
	defer x.mu.Unlock()
	events, end := playscenes.InOrder(x.events), time.Since(x.started).Truncate(time.Microsecond)
	for i, id := range x.ids {
		events = append(events, playscenes.CommittedEvents(events, i+1, committed[id], end)...)
	}
	return &model.DeliveryLog{
		Handler: x.suite.Harness.Name, Scene: s.Title, Advice: s.Advice(x.suite.inTransaction.Load()), Seed: x.suite.Seed, Lease: x.suite.Lease, Events: events,
	}
}
