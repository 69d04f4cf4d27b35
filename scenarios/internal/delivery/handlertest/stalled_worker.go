package handlertest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Ageing ends the lease of a stalled worker, but runs none of its timers. So that worker may go on in a plan, although it would have
// given up long ago. This file holds it in real time, or ends it.

// killsStalledWorkers reports whether the kit kills a stalled worker before it ages its lease away, as the worker's own timeout would.
func (s *suite) killsStalledWorkers() bool { return !s.Allowed().Has(playscenes.SkippedTimers) }

// SpareStalledWorkers implements [playscenes.Holder].
func (s *suite) SpareStalledWorkers() { s.Allow(playscenes.SkippedTimers) }

// HoldEverywhere implements [playscenes.Holder].
func (s *suite) HoldEverywhere(ctx context.Context) func(context.Context) (bool, error) {
	var places []string
	await := s.startProbe(ctx, func(ctx context.Context, m mode) (err error) {
		places, err = s.findPlacesWithoutTimeout(ctx, m)
		return err
	})
	return func(ctx context.Context) (bool, error) {
		s.Observe("a stalled worker gave up before its lease ended, so the kit ended each worker whose lease it aged")
		if err := await(ctx); err != nil || places == nil {
			return false, err
		}
		s.placesWithoutTimeout = places
		s.Observe(fmt.Sprintf("a stalled worker did not give up at %q, so there it outlasted its lease", places))
		return true, nil
	}
}

// stalls has one worker stand at each request and before the effect, each with a message of its own.
func (s messageWorkload) stalls() (plans []*plan.Plan) {
	places := []string{"fault=stall point=before-effect"}
	for request := 2; request <= len(s.clean.requests); request++ { // before the first one there is no claim
		places = append(places, fmt.Sprintf("held=%d", request))
	}
	for chunk := range slices.Chunk(places, consumersAtOnce) {
		var steps []string
		for i, place := range chunk {
			steps = append(steps, fmt.Sprintf("w%d deliver k%[1]d %s", i+1, place))
		}
		plans = append(plans, planOf(strings.Join(steps, "; ")))
	}
	return plans
}

// findPlacesWithoutTimeout returns the places at which a stalled worker did not give up.
func (s *suite) findPlacesWithoutTimeout(ctx context.Context, m mode) (survived []string, err error) {
	if s.Claimless { // only a job was stalled
		return nil, nil
	}
	for _, p := range s.workload.stalls() {
		err := s.execute(ctx, p, m, func(ctx context.Context, x *execution) error {
			stalled := x.stalled(s.times.lease * 2)
			before := x.placesOf(stalled)
			x.hold(ctx, stalled, min(s.times.minLease, s.Config.RecoveryWithoutLease()))
			movedOn := observe.Without(before, x.placesOf(stalled))
			survived = playscenes.AppendNew(survived, observe.Without(before, movedOn)...)
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return survived, nil
}

// placesOf names where deliveries stand, in words that are the same for all messages.
func (x *execution) placesOf(deliveries []*delivery) (places []string) {
	for _, d := range deliveries {
		if stop := d.Stop(); stop != nil && stop.Request != nil {
			places = append(places, x.withoutIDs(stop.Request.Text))
		} else if stop != nil && stop.Follows != nil {
			places = append(places, deliverylog.AfterReply+x.withoutIDs(stop.Follows.Request.Text))
		} else if stop != nil {
			places = append(places, strings.TrimSpace(fmt.Sprint(stop.Point, " ", stop.Name)))
		}
	}
	return places
}

// hold waits in real time until the stalled deliveries have given up, or the time is over.
func (x *execution) hold(ctx context.Context, stalled []*delivery, limit time.Duration) {
	defer activity.Of(ctx).Wait("a stalled worker gives up")()
	x.Poll(ctx, func(w *timeout.Stopwatch) bool {
		return w.Total > limit || !slices.ContainsFunc(stalled, func(d *delivery) bool { return !d.IsOver() })
	})
}

// stalled returns the deliveries that stand still with a claim, and would lose it if so much time passed.
func (x *execution) stalled(by time.Duration) []*delivery {
	s := x.suite
	return slices.DeleteFunc(x.running(), func(d *delivery) bool {
		keepsClaim := x.Now()+by-d.began() < s.times.minLease && (!s.killsStalledWorkers() || by < s.Config.RecoveryWithoutLease())
		if s.Claimless || d.Stop() == nil {
			return true
		}
		return len(d.Trace()) == 0 || keepsClaim
	})
}

// runTimers stands in for the timers of stalled workers. It returns the time that is left to pass.
func (x *execution) runTimers(ctx context.Context, by time.Duration) time.Duration {
	stalled, began := x.stalled(by), time.Now()
	switch {
	case len(stalled) == 0 || by <= max(x.realTimeUpTo, shortWait):
	case x.control == playscenes.HoldsStalled:
		x.hold(ctx, stalled, min(by, x.suite.Config.RecoveryWithoutLease()))
		return max(by-time.Since(began), 0)
	case !x.canAge() && by <= x.suite.longestPause(): // the timers run by themselves
	case x.suite.killsStalledWorkers():
		for _, d := range stalled {
			if len(observe.Without(x.placesOf([]*delivery{d}), x.suite.placesWithoutTimeout)) > 0 {
				x.logCrash(d.consumer)
				d.consumer.Kill()
			}
		}
		x.Group.Settle(ctx, timeout.Grace)
	}
	return by
}
