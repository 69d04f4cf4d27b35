package handlertest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goroutines"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// The length of a lease must change no verdict. If the kit cannot play something at this lease, it asks for a shorter one.

const (
	leaseIsTooLong = "the lease is too long for a real wait"
	// longestAwaitedLease is the longest lease that the kit measures as within [longestWait].
	longestAwaitedLease = 30 * time.Second
	// usualRenewal is the longest interval of the usual heartbeats.
	usualRenewal = 15 * time.Second
)

func (s *suite) canAwaitLease() bool { return s.longPause() <= s.longestPause() }

// whyStallsWait says why the kit cannot age the lease of a stalled worker. It is empty if the kit can.
func (s *suite) whyStallsWait(holdsLocks bool) string {
	switch {
	case !s.ages():
		return s.whyNotAged()
	case !s.agesUnderWorker():
		return "the worker would notice aged data"
	case holdsLocks && !s.times.leaseIsInKeys:
		return "the worker has a transaction open"
	}
	return ""
}

// askForShorterLease asks before the first scene whose pause the kit would have to leave out.
func (s *suite) askForShorterLease() {
	if s.Claimless || s.workers.doJobs {
		return
	}
	if s.Config.RenewsClaims && s.times.lease > shortWait && s.TestsHandler {
		s.askAboutHeartbeat("the test says that a worker renews its claim")
		return
	}
	why := s.whyStallsWait(slices.ContainsFunc(s.workload.cleanPaths(), s.holdsLocksAfterClaim))
	if why == "" || s.canAwaitLease() {
		return
	}
	s.times.isLeaseTooLong = true
	s.Undecided(note.LongLease, fmt.Sprintf("a stalled worker has to outlast its lease of %s in real time, because %s. "+
		"Give your code a lease of at most %s in the test", observe.Short(s.times.lease), why, observe.Short(longestAwaitedLease)))
}

func (s *suite) holdsLocksAfterClaim(p path) bool {
	return slices.ContainsFunc(p.requests[s.requestsOfFirstTransaction(p):], func(r request) bool { return r.leavesLocks })
}

func (s *suite) askAboutHeartbeat(evidence string) (question string) {
	question = fmt.Sprintf("%s. The kit checks a heartbeat in real time, and a lease of %s is too long for that. "+
		"Give your code a lease of at most %s in the test", evidence, observe.Short(s.times.lease), observe.Short(shortWait))
	s.Undecided(note.LongLease, question)
	return question
}

// watchForRenewals begins to watch a stalled worker with a long lease; [suite.findHeartbeat] has watched a short one. Most heartbeats
// come within half of the lease. The watch lasts longer if the worker has a goroutine that could send one.
func (s *suite) watchForRenewals(ctx context.Context) error {
	s.awaitWatch = func(context.Context) error { return nil }
	lease := s.times.lease
	hasLongLease := s.Upstream != "" && !s.Claimless && lease > shortWait
	if !hasLongLease || !s.TestsHandler || s.workers.fetch || s.Config.RenewsClaims {
		return nil
	}
	ofWorker, ofDelivery, err := s.findOwnGoroutines(ctx)
	if err != nil {
		return err
	}
	limit := lease * 11 / 20
	switch {
	case len(ofDelivery) > 0 && lease > time.Minute:
		s.askAboutHeartbeat(fmt.Sprintf("the goroutine %s runs beside the work, and may renew the claim", ofDelivery[0]))
		return nil
	case len(ofDelivery) > 0:
		limit = lease * 17 / 20
	case len(ofWorker) > 0 || s.startsProcesses():
		limit = min(limit, longestWait+time.Second)
	case s.Config.CutsWork(): // its pass is partial anyway
		return nil
	default: // a timer needs no goroutine
		limit = min(limit, usualRenewal+time.Second)
	}
	s.NotChecked("a heartbeat whose first renewal comes after " + observe.Short(limit.Truncate(time.Second)))
	s.awaitWatch = s.startProbe(ctx, func(ctx context.Context, m mode) error { return s.watchWorker(ctx, m, limit) })
	return nil
}

// findOwnGoroutines returns the goroutines of the team's code that run while a worker stands at its effect. ofWorker has all of
// them, and ofDelivery those that have begun with the delivery.
func (s *suite) findOwnGoroutines(ctx context.Context) (ofWorker, ofDelivery []string, err error) {
	stall := s.withClaim(plan.Stall, "")
	goroutines.Follow(ctx, func(ctx context.Context, list func() []string) {
		err = s.execute(ctx, stall, s.quickly().onNewWorkers().forPurpose(probing), func(ctx context.Context, x *execution) error {
			ofWorker = list()
			if err := x.letGo(ctx, x.lastDelivery(), plan.NoFault); err != nil {
				return err
			}
			x.Poll(ctx, func(w *timeout.Stopwatch) bool {
				ofDelivery = observe.Without(ofWorker, list())
				return len(ofDelivery) == len(ofWorker) || w.Total > x.Group.Patience
			})
			return nil
		})
	})
	return ofWorker, ofDelivery, err
}

// watchWorker holds a worker until it sends a request. That request may only note the progress of the work. It has renewed the
// claim if a rival is still refused when the first lease is over.
func (s *suite) watchWorker(ctx context.Context, m mode, limit time.Duration) error {
	m.realTimeUpTo = 0
	return s.execute(ctx, s.withClaim(plan.Stall, ""), m.forPurpose(probing), func(ctx context.Context, x *execution) error {
		owner := x.lastDelivery()
		canTell := x.canAge() && !s.times.hasTimeToken
		if canTell { // a renewal now moves the end of the lease by more than the error of its measurement
			if err := x.Age(ctx, s.times.minLease/7); err != nil {
				return err
			}
		}
		defer activity.Of(ctx).Wait("a worker renews its claim")()
		stall := owner.Stop()
		x.Poll(ctx, func(w *timeout.Stopwatch) bool { return owner.HasBackground() || owner.IsOver() || w.Total > limit })
		if !owner.HasBackground() {
			return nil
		}
		if canTell {
			if keepsClaim, err := x.keepsClaimFor(ctx, s.times.minLease*22/25); !keepsClaim || err != nil {
				return err
			}
		} else if x.leavesSoon(ctx, owner, stall) {
			return nil
		}
		s.Config.SayQuestion(s.Name, s.askAboutHeartbeat("a worker renews its claim during the work"))
		return nil
	})
}

// leavesSoon reports whether a worker gives up its stalled request. It may send its release before the proxy has seen that.
func (x *execution) leavesSoon(ctx context.Context, d *delivery, stall *instance.Stop) bool {
	x.Poll(ctx, func(w *timeout.Stopwatch) bool { return d.Stop() != stall || w.Total > timeout.Grace })
	return d.Stop() != stall
}

// keepsClaimFor ages the data, and reports whether a rival then stays away from the effect.
func (x *execution) keepsClaimFor(ctx context.Context, by time.Duration) (bool, error) {
	timeout.Pause(ctx, x.Group.Patience) // for the reply to the worker's request
	if err := x.Age(ctx, by); err != nil {
		return false, err
	}
	return x.refusesRival(ctx)
}

func (x *execution) refusesRival(ctx context.Context) (bool, error) {
	if err := x.extend(ctx, plan.Step{Worker: 2, Verb: model.Deliver, Key: x.suite.times.claim.key}); err != nil {
		return false, err
	}
	rival := x.lastDelivery()
	return rival.effectsSoFar() == 0 && !rival.did(deliverylog.WaitsForLock), nil
}
