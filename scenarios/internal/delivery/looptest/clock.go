package looptest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file lets time pass in a plan by ageing its lane. That happens only while no consumer runs, so no live claim is aged.

// clock is the state of a plan's ageing. Only the goroutine that runs the phases uses it.
type clock struct {
	ageingErr         error // why time could not pass
	endsWaitAtRefusal bool  // a wait ends when the loop only refuses a message
	stalledUnclaimed  bool  // a message has waited for the recovery time, and no claim explains that
}

func isClock(step plan.Step) bool { return step.Verb == plan.ClockStep }

// mayBeClaimed reports whether a consumer has begun a message, and none has finished it. The caller holds x.Mu.
func (x *execution) mayBeClaimed(m *message) bool {
	return len(m.workers) > 0 && (x.waits(m) || !x.isCommitted(m))
}

// isRefused reports whether the loop has retried a message after a fault without finishing it. That is how a loop
// behaves while a dead consumer's claim holds the message. The caller holds x.Mu.
func (x *execution) isRefused() bool {
	if x.faultsFired == 0 {
		return false
	}
	return slices.ContainsFunc(x.messages, func(m *message) bool {
		wasRedelivered := len(m.workers) > x.suite.deliveriesPerAttempt
		pollsDatabase := x.eventCounts[eventKind{m.number, deliverylog.Statement}] > x.suite.requests
		if x.mayBeClaimed(m) && (wasRedelivered || pollsDatabase) {
			return true
		}
		return x.waits(m) && x.attemptsWithoutID() > 1
	})
}

// attemptsWithoutID is how often the loop has begun a message since its last commit, as far as requests without an id show that. A claim
// under a hashed key is such a request. The caller holds x.Mu.
func (x *execution) attemptsWithoutID() (tries int) {
	for request, each := range x.suite.writesWithoutID {
		tries = max(tries, x.writesWithoutIDSinceCommit[request]/each)
	}
	return tries
}

// expireClaims ends the long claims that the consumers have left.
func (x *execution) expireClaims(ctx context.Context) error {
	lease := max(x.suite.lease.Most, x.assumedLease)
	if lease == 0 || !rig.Locked(&x.Mu, x.hasUnread) {
		return nil
	}
	return x.passTime(ctx, lease*11/10)
}

// takeClockSteps lets the time of each clock step pass. A new consumer reads the messages after it.
func (x *execution) takeClockSteps(ctx context.Context) error {
	for i, step := range x.Plan.Steps {
		if !isClock(step) {
			continue
		}
		if step.By <= 0 {
			return x.suite.Errorf("the plan moves the clock by %v, but that of a loop can only go forward", step.By)
		}
		if err := x.passTime(ctx, step.By); err != nil {
			return err
		}
		x.probe(ctx) // before a duplicate, because a loop may prune its records as it goes
		if err := errors.Join(x.publishUntilClock(ctx, x.Plan.Steps[i+1:]), x.readUnread(ctx)); err != nil {
			return err
		}
	}
	return nil
}

// passTime ages the data, and then runs the team's cleanup job.
func (x *execution) passTime(ctx context.Context, d time.Duration) error {
	if err := x.readEffects(ctx); err != nil { // they may expire
		return err
	}
	if err := x.Age(ctx, d); err != nil {
		x.ageingErr = err
		x.suite.NotChecked(fmt.Sprintf("what happens after a long time, because ageing failed (%v)", err))
		return nil
	}
	x.Mu.Lock()
	for _, m := range x.published() {
		if m.result.What == deliverylog.ResultShort && !m.isHalf {
			m.idle += d
		}
		x.Add(deliverylog.Event{Message: m.number, What: deliverylog.TimePasses, Detail: observe.Short(d)})
	}
	x.Mu.Unlock()
	return errors.Join(x.Lane.Data.CleanUp(ctx), x.readEffects(ctx))
}

// timelineOf says when a message can have had its effect, counted from its seed. The caller holds x.Mu.
func (x *execution) timelineOf(m *message, aged time.Duration) observe.Timeline {
	now := x.At(time.Now())
	// timeOfFirst adds a delay to the message's first event of these kinds. The result is never later than now.
	timeOfFirst := func(delay time.Duration, steps ...deliverylog.Step) time.Duration {
		for _, e := range x.Events {
			if e.Message == m.number && slices.Contains(steps, e.What) {
				return min(e.At+delay, now)
			}
		}
		return now
	}
	begun := timeOfFirst(0, deliverylog.Published)
	done := timeOfFirst(x.suite.Config.DeferredWork, deliverylog.OffsetCommitted, deliverylog.UnseenCommit)
	return observe.Timeline{
		Begun: []time.Duration{begun - m.madeAt},
		Done:  []time.Duration{done - m.madeAt},
		Now:   now - m.madeAt,
		Aged:  aged,
		Idle:  m.idle,
	}
}
