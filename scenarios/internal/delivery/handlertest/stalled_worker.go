package handlertest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// Ageing ends the lease of a stalled worker, but runs none of its timers. So that worker may go on in a plan, although it would have
// given up long ago. This file holds it in real time, or ends it.

// givesUp reports whether a worker dies before its lease is aged away.
func (s *suite) givesUp() bool { return !s.Allowed().Has(playscenes.SkippedTimers) }

// HoldEverywhere implements [playscenes.Holder].
func (s *suite) HoldEverywhere(ctx context.Context) (persists bool, err error) {
	s.Observe("a stalled worker gave up before its lease ended, so the kit ended each worker whose lease it aged")
	s.persists, err = s.placesWithoutTimeout(ctx)
	if s.persists != nil {
		s.Observe(fmt.Sprintf("a stalled worker did not give up at %q, so there it outlasted its lease", s.persists))
	}
	return s.persists != nil, err
}

// placesWithoutTimeout stalls one worker at each request and before the effect, each with a message of its own. It returns the places at
// which the worker did not give up.
func (s *suite) placesWithoutTimeout(ctx context.Context) (persists []string, err error) {
	places := []string{"fault=stall point=before-effect"}
	for request := 2; request <= len(s.clean.requests); request++ { // before the first one there is no claim
		places = append(places, fmt.Sprintf("held=%d", request))
	}
	if s.isStory || s.Claimless { // no plan has as many messages, or only a job was stalled
		return nil, nil
	}
	for some := range slices.Chunk(places, consumersAtOnce) {
		var steps []string
		for i, place := range some {
			steps = append(steps, fmt.Sprintf("w%d deliver k%[1]d %s", i+1, place))
		}
		err := s.execute(ctx, planOf(strings.Join(steps, "; ")), faithfully(), func(ctx context.Context, x *execution) error {
			stalled := x.stalled(s.times.lease * 2)
			before := x.placesOf(stalled)
			x.hold(ctx, stalled, min(s.times.sureLease, s.Config.RecoveryWithoutLease()))
			persists = playscenes.AppendNew(persists, observe.Without(before, observe.Without(before, x.placesOf(stalled)))...)
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return persists, nil
}

// placesOf names where deliveries stand, in words that are the same for all messages.
func (x *execution) placesOf(all []*delivery) (places []string) {
	for _, d := range all {
		if stop := d.Stop(); stop != nil && stop.Request != nil {
			places = append(places, x.withoutIDs(stop.Request.Text))
		} else if stop != nil {
			places = append(places, strings.TrimSpace(fmt.Sprint(stop.Point, " ", stop.Name)))
		}
	}
	return places
}

func (x *execution) hold(ctx context.Context, stalled []*delivery, most time.Duration) {
	x.Poll(ctx, func(w *timeout.Stopwatch) bool {
		return w.Total > most || !slices.ContainsFunc(stalled, func(d *delivery) bool { return !d.IsOver() })
	})
}

// stalled returns the deliveries that stand still with a claim, if so much time is about to pass.
func (x *execution) stalled(by time.Duration) []*delivery {
	s := x.suite
	return slices.DeleteFunc(x.running(), func(d *delivery) bool {
		keepsClaim := x.Now()+by-d.began() < s.times.sureLease && (!s.givesUp() || by < s.Config.RecoveryWithoutLease())
		return s.Claimless || d.Stop() == nil || len(d.Trace()) == 0 || keepsClaim
	})
}

// runTimers stands in for the timers of stalled workers. It returns the time that is left to pass.
func (x *execution) runTimers(ctx context.Context, by time.Duration) time.Duration {
	stalled, began := x.stalled(by), time.Now()
	switch {
	case len(stalled) == 0 || !x.suite.givesUp() || by <= max(x.realTimeUpTo, shortWait):
	case x.control == playscenes.HoldsStalled:
		x.hold(ctx, stalled, min(by, x.suite.Config.RecoveryWithoutLease()))
		return max(by-time.Since(began), 0)
	default:
		for _, d := range stalled {
			if len(observe.Without(x.placesOf([]*delivery{d}), x.suite.persists)) > 0 {
				x.logCrash(d.consumer)
				d.consumer.Kill()
			}
		}
		x.Group.Settle(ctx, timeout.Grace)
	}
	return by
}
