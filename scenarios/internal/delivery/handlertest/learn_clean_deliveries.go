package handlertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// timeline says when the messages can have had their effects.
func (x *execution) timeline() observe.Timeline {
	timeline := observe.Timeline{Now: x.Now(), Aged: x.Aged()}
	first := func(k int, what deliverylog.Step) time.Duration {
		if events := x.find(k, what); len(events) > 0 {
			return events[0].At
		}
		return timeline.Now
	}
	for k := 1; k <= len(x.deliveryCounts); k++ {
		timeline.Begun = append(timeline.Begun, first(k, deliverylog.Delivered))
		ended := x.suite.work.endedBy(x, first(k, deliverylog.Acknowledged))
		timeline.Done = append(timeline.Done, min(ended, timeline.Now))
	}
	return timeline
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
	if err := x.jobs.BeginClean(ctx); err != nil {
		return nil, err
	}
	result, err := s.workload.cleanResult(ctx, x, len(x.Plan.Keys), order, pause)
	x.jobs.NoteResults()
	return result, err
}

// deliverOnce returns the watched data after a clean delivery.
func (x *execution) deliverOnce(ctx context.Context, key int, before observe.Result) (after observe.Result, err error) {
	if err := x.deliverUntilDone(ctx, key, ""); err != nil {
		return nil, err
	}
	if !x.happened(key, deliverylog.Acknowledged) {
		return nil, x.refused(key)
	}
	// The data may change again after the acknowledgement. Without DeferredWork that is a loss, which the plans will show. The first
	// clean delivery is watched for the whole time, and the others until they have had as many changes.
	s := x.suite
	began := time.Now()
	watchTime := cmp.Or(s.Config.DeferredWork, instance.DefaultPatience)
	isFirst := s.clean.changes == 0
	changes := 0
	for {
		isTimeUp := time.Since(began) > watchTime
		jobsWereAtRest := s.jobs.KnowsClaim() && x.jobs.AreAtRest()
		if after, err = s.First.Data.Read(ctx, x.messages); err != nil {
			return nil, err
		}
		if !after.Equal(before) {
			before = after
			changes++
			if isFirst {
				s.clean.changes = changes
				s.jobs.Takes = time.Since(began)
			}
		}
		if isTimeUp {
			return after, nil
		}
		if !isFirst && changes >= s.clean.changes {
			jobsAreDone := !s.workers.doJobs || jobsWereAtRest || time.Since(began) > 2*s.jobs.Takes
			if jobsAreDone {
				return after, nil
			}
		}
		timeout.Pause(ctx, timeout.CheckEvery)
	}
}

// cleanDelivery is one that the oracle has seen.
type cleanDelivery struct {
	id         string
	hasChanged bool // the watched data
}

var errCleanDisagree = errors.New("clean deliveries disagree")

// compareWithEarlierClean returns an error if only some clean deliveries have an effect, because the oracle would take a loss for
// the truth. It compares those with the same place in their order, because a watch may show only the first message.
func (x *execution) compareWithEarlierClean(place, key int, hasChanged bool) error {
	s := x.suite
	latest := cleanDelivery{x.messages.All[key-1].ID, hasChanged}
	if place == len(s.clean.deliveries) {
		s.clean.deliveries = append(s.clean.deliveries, latest)
	}
	with, without := s.clean.deliveries[place], latest
	if with.hasChanged == without.hasChanged || !x.Lane.Data.Restores() {
		return nil
	}
	if hasChanged {
		with, without = without, with
	}
	return s.Errorf("%w, so the kit cannot know the right result. The message %q was acknowledged and had no effect "+
		"on the watched data, but %q had one. Your code loses messages without any fault, or its effect depends on the id", errCleanDisagree, without.id, with.id)
}

// refused is the error for a clean delivery that failed.
func (x *execution) refused(key int) error {
	err := setUpError(x.find(key, deliverylog.HandlerError, deliverylog.WorkerCrashed))
	if x.Group.IgnoresServers() {
		err = fmt.Errorf("%w\nThe process had sent no request to the test's database by then; is its address in Command.Env?", err)
	}
	return x.suite.Errorf("%w", err)
}

// setUpError is for a handler that fails although the kit has broken nothing.
func setUpError(events []deliverylog.Event) error {
	first := "it does not return"
	if slices.ContainsFunc(events, func(e deliverylog.Event) bool { return e.What == deliverylog.WorkerCrashed }) {
		first = "its process has ended"
	}
	if at := slices.IndexFunc(events, func(e deliverylog.Event) bool { return e.What == deliverylog.HandlerError }); at >= 0 {
		first = events[at].Detail
	}
	return fmt.Errorf("%w: the handler fails for a new message although nothing was broken, so nothing was checked. Its first error:\n%s", observe.ErrRefused, observe.Quote(first))
}
