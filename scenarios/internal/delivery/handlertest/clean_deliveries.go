package handlertest

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// prepareOracle runs before a plan, because clean deliveries need the data for themselves.
func (s *suite) prepareOracle(ctx context.Context, messages int) error {
	if !s.Watches() || s.isStory || slices.Contains(s.clean.prepared, messages) {
		return nil
	}
	s.clean.prepared = append(s.clean.prepared, messages)
	return s.AskOracle(s.deliverCleanly, func(o *observe.Oracle) error { return o.Prepare(ctx, messages) })
}

// timeline says when the messages can have had their effects.
func (x *execution) timeline() observe.Timeline {
	t := observe.Timeline{Now: x.Now(), Aged: x.Aged()}
	first := func(k int, what model.DeliveryStep) time.Duration {
		return append(x.find(k, what), model.DeliveryEvent{At: t.Now})[0].At
	}
	for k := 1; k <= len(x.numbers); k++ {
		t.Begun, t.Done = append(t.Begun, first(k, model.Delivered)), append(t.Done, min(first(k, model.Acknowledged)+x.suite.Config.DeferredWork, t.Now))
		if x.suite.defersWork && !x.Plan.IsFaultless() { // its job may have waited for a lease
			t.Done[k-1] = t.Now
		}
	}
	return t
}

// deliverCleanly is a [rig.Clean].
func (s *suite) deliverCleanly(ctx context.Context, n int, order []int, pause time.Duration) (result observe.Result, err error) {
	m := s.quickly()
	learnsMask := len(s.clean.prepared) == 0 && n == 1
	if learnsMask && pause == 0 && len(order) > 0 {
		m = m.onNewWorkers() // a column with the worker's name has to differ
		m.realTimeUpTo = shortWait
	}
	err = s.execute(ctx, planOfClean(n), m, func(ctx context.Context, x *execution) error {
		result, err = x.deliverCleanly(ctx, order, pause)
		return err
	})
	return result, err
}

// planOfClean has one worker, and no steps yet.
func planOfClean(messages int) *plan.Plan {
	return &plan.Plan{Tier: plan.Handler, Zones: make([]int, 1), Keys: make([]model.Key, messages)}
}

func (x *execution) deliverCleanly(ctx context.Context, order []int, pause time.Duration) (observe.Result, error) {
	s := x.suite
	if s.defersWork && s.workers.starts.Load() > 0 { // the time of a job leaves out the start
		if err := x.startWorkers(ctx, 1); err != nil {
			return nil, err
		}
		x.jobs.AwaitFirstPolls(ctx)
	}
	x.jobs.TeachOracle()
	result, err := s.workload.cleanResult(ctx, x, len(x.Plan.Keys), order, pause)
	x.jobs.NoteResults()
	return result, err
}

// deliverOnce returns the watched data after a clean delivery.
func (x *execution) deliverOnce(ctx context.Context, key int, before observe.Result) (after observe.Result, err error) {
	if err := x.deliverUntilDone(ctx, key, ""); err != nil {
		return nil, err
	}
	if !x.happened(key, model.Acknowledged) {
		return nil, x.refused(key)
	}
	// The data may change again after the acknowledgement. Without DeferredWork that is a loss, which the plans will show. The first
	// clean delivery is watched for the whole time, and the others until they have had as many changes.
	s, began, changes := x.suite, time.Now(), 0
	isFirst := s.clean.changes == 0
	for within := cmp.Or(s.Config.DeferredWork, instance.DefaultPatience); ; timeout.Pause(ctx, timeout.CheckEvery) {
		isOver, wasAtRest := time.Since(began) > within, s.jobs.KnowsClaim() && x.jobs.AreAtRest()
		if after, err = s.First.Data.Read(ctx, x.messages); err != nil {
			return nil, err
		}
		if !after.Equal(before) {
			before, changes = after, changes+1
			if isFirst {
				s.clean.changes, s.jobs.Takes = changes, time.Since(began)
			}
		}
		if isOver || !isFirst && changes >= s.clean.changes && (s.Config.DeferredWork == 0 || wasAtRest || time.Since(began) > 2*s.jobs.Takes) {
			return after, nil
		}
	}
}

// refused is the error for a clean delivery that failed.
func (x *execution) refused(key int) error {
	err := setUpError(x.find(key, model.HandlerError, model.WorkerCrashed))
	if x.Group.IgnoresServers() {
		err = fmt.Errorf("%w\nThe process had sent no request to the test's database by then; is its address in Command.Env?", err)
	}
	return x.suite.Errorf("%w", err)
}

// setUpError is for a handler that fails although the kit has broken nothing.
func setUpError(events []model.DeliveryEvent) error {
	first := "it does not return"
	if slices.ContainsFunc(events, func(e model.DeliveryEvent) bool { return e.What == model.WorkerCrashed }) {
		first = "its process has ended"
	}
	if at := slices.IndexFunc(events, func(e model.DeliveryEvent) bool { return e.What == model.HandlerError }); at >= 0 {
		first = events[at].Detail
	}
	return fmt.Errorf("%w: the handler fails for a new message although nothing was broken, so nothing was checked. Its first error:\n%s", observe.ErrRefused, first)
}
