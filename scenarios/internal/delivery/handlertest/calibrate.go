package handlertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
)

// This file finds out whether ageing the data does what waiting does, and measures the lease and the dedup window with it.

// timing is what the kit knows about the handler's times.
type timing struct {
	lease     time.Duration // a claim has ended by then
	sureLease time.Duration // a claim lasts at least so long
	window    time.Duration // after it a message may have its effect again; 0: never
	claimless bool          // a crashed worker leaves no claim
	polls     bool          // the handler waits for the end of a claim instead of returning an error

	whyNotAged   string        // empty: ageing is trusted
	agesLive     bool          // also under a worker that is at work
	longestPause time.Duration // in real time
	measured     []string
}

func (t *timing) ages() bool { return t.whyNotAged == "" }

// outage is longer than drivers retry by default. It ends earlier if the handler returns.
func (t *timing) outage() time.Duration { return max(min(t.lease*3/2, shortWait), time.Second) }

// calibrate returns a sentence if the test cannot go on, because it would have to wait for a long lease.
func (s *suite) calibrate(ctx context.Context) (limit string, err error) {
	s.whyNotAged = ""
	if err := s.data.Age(ctx, time.Millisecond); err != nil {
		s.whyNotAged = err.Error()
	}
	if s.Upstream != "" {
		if s.claimless, err = s.claimEnds(ctx, 0); err != nil {
			return "", err
		}
	}
	couldAge := s.ages()
	for _, step := range []func(context.Context) error{s.measureWindow, s.measureLease, s.tryAgeingLive} {
		if !s.ages() {
			break
		}
		if err := step(ctx); err != nil {
			return "", err
		}
	}
	if s.window > 0 {
		s.window = max(s.window, s.lease*8/5) // a message that is forgotten with its claim is not remembered at all
	}
	if s.config.RedeliveryWindow > 0 {
		s.window = s.config.RedeliveryWindow
	}
	affordable := s.lease <= longestWait || 4*s.lease <= max(s.config.Budget, s.config.Duration)
	switch {
	case couldAge && !s.ages() && !affordable:
		return fmt.Sprintf("the kit would have to wait for leases of %s, because %s; use scenarios.Lease in the test, or allow the wait with a Budget of %s", observe.Short(s.lease), s.whyNotAged, observe.Short(4*s.lease)), nil
	case s.ages() && (!s.config.RenewsClaims && !s.config.Complete || !affordable):
		s.longestPause = shortWait
	default:
		s.longestPause = max(s.longestPause, 2*s.lease)
	}
	return "", nil
}

// claimEnds reports whether another worker gets the message of a crashed one after this time.
func (s *suite) claimEnds(ctx context.Context, after time.Duration) (ends bool, err error) {
	m := quickly()
	m.probes = true
	steps := fmt.Sprintf("w1 deliver k1 fault=crash point=before-effect; clock by=%v; w2 deliver k1", after)
	err = s.execute(ctx, planOf(steps), m, func(_ context.Context, x *execution) error {
		second := x.begun()[1]
		ends = second.did(model.Acknowledged)
		s.polls = s.polls || len(second.Trace()) > len(s.requests)+2 || !second.IsOver()
		ends = ends && (after > 0 || !s.polls)
		return nil
	})
	return ends, err
}

func (s *suite) measureLease(ctx context.Context) error {
	if s.claimless {
		s.measured = append(s.measured, "lease: none, a crashed worker's message can be handled at once")
		return nil
	}
	inTime, err := s.claimEnds(ctx, s.lease*6/5)
	if err != nil || inTime && s.lease <= config.HandlerLease {
		s.measured = append(s.measured, "lease: "+observe.Span{Most: s.lease * 6 / 5}.String())
		return err
	}
	found, err := observe.Measure(func(d time.Duration) (bool, error) { return s.claimEnds(ctx, d) })
	if found.Most == 0 {
		s.whyNotAged = "ageing the data does not end the claim of a crashed worker: it has no end, or the kit cannot find its time"
		return err
	}
	s.measured = append(s.measured, "lease: "+found.String())
	if !s.config.LeaseIsKnown && found.Most <= observe.LongestLease {
		if s.lease = found.Most; found.Least > time.Second { // a lease of one whole second can end at any moment
			s.sureLease = found.Least
		}
	}
	return err
}

// forgets reports whether a message has its effect again after this time.
func (s *suite) forgets(ctx context.Context, after time.Duration, m mode) (bool, error) {
	o, err := s.play(ctx, comesAgain("", after), m)
	return err == nil && o.Violated() && o.Report.Reasons[0].Invariant == model.AtMostOneEffect, err
}

func (s *suite) measureWindow(ctx context.Context) error {
	found, err := observe.Measure(func(d time.Duration) (bool, error) { return s.forgets(ctx, d, quickly()) })
	if err == nil && found.Most == time.Second {
		var really bool
		if really, err = s.forgets(ctx, found.Most*21/20, faithfully()); !really {
			s.whyNotAged = "the handler forgets a message after an aged second, but not after a real one"
			return err
		}
	}
	if found.Most > 0 {
		s.window, s.measured = max(found.Least*9/10, 1), append(s.measured, "dedup window: "+found.String())
		return err
	}
	s.measured = append(s.measured, "dedup window: more than 30 days")
	if !observe.Has(s.Harness, adapters.CleansUp) {
		s.notChecked("a cleanup job that deletes dedup records; give it to the database with Cleanup")
	}
	return err
}

// tryAgeingLive finds out whether a worker notices that its claim was aged, for example because the time is its fencing token.
func (s *suite) tryAgeingLive(ctx context.Context) error {
	if s.agesLive = !s.config.RenewsClaims; !s.agesLive || s.claimless {
		return nil
	}
	var replies [2][]string
	for i, by := range []time.Duration{0, min(s.sureLease/4, 2*time.Second)} {
		err := s.execute(ctx, planOf("w1 deliver k1 fault=stall point=before-effect"), quickly(), func(ctx context.Context, x *execution) error {
			if !x.canAge() {
				return nil
			}
			err := errors.Join(x.pass(ctx, by), x.settle(ctx))
			for _, d := range x.begun() {
				replies[i] = append(replies[i], fmt.Sprint(len(d.Trace()), d.did(model.Acknowledged)))
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	s.agesLive = slices.Equal(replies[0], replies[1])
	return nil
}
