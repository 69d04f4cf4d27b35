package handlertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file is for a worker that keeps a time from its claim, and compares it later. Ageing changes only the stored one.

// tryAgeingLive finds out whether a worker notices that its claim was aged, for example because the time is its fencing token.
func (s *suite) tryAgeingLive(ctx context.Context) error {
	s.times.isAgeableUnderWorker = !s.Config.RenewsClaims
	if !s.times.isAgeableUnderWorker || s.Claimless {
		return nil
	}
	var usual, aged []string
	for range ageingProbes {
		withoutAgeing, err := s.courseAfter(ctx, 0)
		if err != nil {
			return err
		}
		withAgeing, err := s.courseAfter(ctx, min(s.times.minLease/4, 2*time.Second))
		if err != nil {
			return err
		}
		usual = append(usual, withoutAgeing)
		aged = append(aged, withAgeing)
		if slices.Contains(usual, withAgeing) || slices.Contains(aged, withoutAgeing) {
			return nil
		}
	}
	s.times.isAgeableUnderWorker = false // not earlier, because each probe has to age under its worker
	return nil
}

// ageingProbes is more than one, because two runs also differ by an occasional request. If a worker notices, none of its aged runs
// is like a usual one.
const ageingProbes = 8

// courseAfter ages the claim of a stalled worker. It returns how many requests each delivery has sent, and how it has ended.
func (s *suite) courseAfter(ctx context.Context, by time.Duration) (course string, err error) {
	err = s.execute(ctx, s.withClaim(plan.Stall, ""), s.quickly(), func(ctx context.Context, x *execution) error {
		if !x.canAge() {
			return nil
		}
		err := errors.Join(x.letTimePass(ctx, by), x.settle(ctx))
		for _, d := range x.begunDeliveries() {
			course += fmt.Sprintln(len(d.Trace()), d.did(deliverylog.Acknowledged))
		}
		return err
	})
	return course, err
}

// findTimeToken finds out whether a worker uses the time of its claim as a fencing token. It compares the replies with and
// without ageing, because a worker may ignore that its completion or its release has changed nothing.
func (s *suite) findTimeToken(ctx context.Context) error {
	if !s.agesUnderWorker() || s.Claimless || s.times.minLease <= shortWait { // a short lease ends in real time when a plan is confirmed
		return nil
	}
	for _, then := range []plan.Fault{plan.NoFault, plan.EffectRequestLost} {
		differs, err := s.repliesDifferByAge(ctx, then)
		if err != nil {
			return err
		}
		if differs {
			s.times.hasTimeToken = true
		}
	}
	s.NotCheckedIf(s.times.hasTimeToken, "a slow worker that still owns its claim, because ageing changes a value that the code compares; "+
		"use a random token, or scenarios.Lease in the test")
	return nil
}

// reply is what a request has got.
type reply struct{ request, summary string }

// repliesDifferByAge ignores a request whose reply differs without ageing, too, as that of a counter does.
func (s *suite) repliesDifferByAge(ctx context.Context, then plan.Fault) (bool, error) {
	usual, err := s.repliesAfter(ctx, 0, then)
	if err != nil {
		return false, err
	}
	aged, err := s.repliesAfter(ctx, 2*time.Second, then)
	if err != nil || slices.Equal(summariesOf(usual, nil), summariesOf(aged, nil)) {
		return false, err
	}
	control, err := s.repliesAfter(ctx, 0, then)
	isUnsteady := map[string]bool{}
	for _, r := range usual {
		isSentAgain := slices.ContainsFunc(control, func(other reply) bool { return other.request == r.request })
		if isSentAgain && !slices.Contains(control, r) {
			isUnsteady[r.request] = true
		}
	}
	return !slices.Equal(summariesOf(usual, isUnsteady), summariesOf(aged, isUnsteady)), err
}

// summariesOf returns a set, because a worker may repeat a request.
func summariesOf(replies []reply, isLeftOut map[string]bool) (summaries []string) {
	for _, r := range replies {
		if !isLeftOut[r.request] {
			summaries = append(summaries, r.summary)
		}
	}
	slices.Sort(summaries)
	return slices.Compact(summaries)
}

// repliesAfter ages the claim of a stalled worker, and lets it go on.
func (s *suite) repliesAfter(ctx context.Context, by time.Duration, then plan.Fault) (replies []reply, err error) {
	err = s.execute(ctx, s.withClaim(plan.Stall, ""), s.quickly(), func(ctx context.Context, x *execution) error {
		d := x.lastDelivery()
		if !x.canAge() || d.Stop() == nil {
			return nil
		}
		before := len(d.Trace())
		err := errors.Join(x.letTimePass(ctx, by), x.letGo(ctx, d, rig.FaultAt(d.Stop(), then)))
		for _, stop := range d.Trace()[before:] {
			if !stop.IsPreamble() && !stop.IsIncidental {
				replies = append(replies, reply{x.withoutIDs(stop.Request.Text), x.withoutIDs(stop.Reply.Summary)})
			}
		}
		return err
	})
	return replies, err
}

// awaitNextSecond keeps the next owner from getting the token of a stalled one, which no real wait would allow. The search
// has no time for that, but the confirmation of its schedules has.
func (x *execution) awaitNextSecond(ctx context.Context) {
	isSearched := x.realTimeUpTo == 0 && x.Plan.IsSchedule()
	if x.suite.times.hasTimeToken && x.isAtWork() && !isSearched {
		timeout.Pause(ctx, time.Second)
	}
}
