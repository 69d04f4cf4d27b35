package handlertest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// findHeartbeat holds a worker for one lease, and looks whether it sends requests meanwhile. [suite.watchForRenewals] has the long leases.
//
// Those requests may only note the progress of the work. They renew the claim if a rival is still refused after the lease.
func (s *suite) findHeartbeat(ctx context.Context) error {
	longest := shortWait
	if s.workers.fetch { // such workers poll all the time, and each of their plans is slow
		longest = config.HandlerLease
	}
	if s.Upstream == "" || s.Claimless || s.times.lease > longest {
		return nil
	}
	m := s.quickly().forPurpose(probing)
	m.realTimeUpTo = shortWait
	stall := s.withClaim(plan.Stall, fmt.Sprintf("; clock by=%v", s.times.lease))
	return s.execute(ctx, stall, m, func(ctx context.Context, x *execution) error {
		s.times.hasHeartbeat = x.lastDelivery().HasBackground()
		if !s.times.hasHeartbeat || s.Config.RenewsClaims || s.workers.fetch {
			return nil
		}
		timeout.Pause(ctx, s.times.lease/2)
		renews, err := x.refusesRival(ctx)
		if renews {
			s.times.renewsClaim = true
			s.Observe("a worker renews its claim during the work")
		}
		return err
	})
}

// findLeakedHeartbeat looks for a worker that keeps sending after a failed delivery, and not after a clean one.
func (s *suite) findLeakedHeartbeat(ctx context.Context) error {
	hasClaim := s.Upstream != "" && !s.Claimless
	if !hasClaim || s.workers.fetch || !s.ages() {
		return nil
	}
	triesPanic, err := s.mayRenewAfterPanic(ctx)
	if err != nil {
		return err
	}
	for _, p := range s.failuresWithClaim(triesPanic) {
		silence, afterFailure, err := s.sendsAfter(ctx, p, s.times.lease*9/10)
		if err != nil {
			return err
		}
		if afterFailure {
			_, always, err := s.sendsAfter(ctx, planOf(s.story("")), min(s.times.lease*9/10, 2*silence+time.Second))
			s.times.leaksHeartbeat = !always
			s.NotCheckedIf(always, leakedHeartbeat+"an idle worker sends requests, too")
			return err
		}
	}
	return nil
}

// mayRenewAfterPanic reports whether it is worth one lease of real time to find that out. A long lease hides its heartbeat, so
// the option RecoversPanics asks for that wait. Each middleware has that option, so it also needs a goroutine that could renew.
// [suite.watchForRenewals] notices a heartbeat without one.
func (s *suite) mayRenewAfterPanic(ctx context.Context) (bool, error) {
	switch {
	case s.times.hasHeartbeat || s.Config.RenewsClaims:
		return s.survivesPanics(), nil
	case !s.Config.RecoversPanics:
		return false, nil
	case !s.http.isMiddleware.Load() || s.startsProcesses():
		return true, nil
	}
	ofWorker, _, err := s.findOwnGoroutines(ctx)
	return len(ofWorker) > 0, err
}

// failuresWithClaim returns plans in which a worker survives a failure, and another one gets the message.
func (s *suite) failuresWithClaim(triesPanic bool) (plans []*plan.Plan) {
	var failures []plan.Fault
	if triesPanic {
		failures = append(failures, plan.Panic)
	}
	if s.times.hasHeartbeat {
		failures = append(failures, plan.EffectRequestLost)
	}
	for _, f := range failures {
		plans = append(plans, s.withClaim(f, "; w2 deliver k#"))
		for effect := 2; effect <= s.clean.effectStops; effect++ {
			plans = append(plans, planOf(fmt.Sprintf("w1 deliver k1 fault=%s request=%d point=before-effect; w2 deliver k1", f, effect)))
		}
	}
	return plans
}

const leakedHeartbeat = "a heartbeat that outlives its failed delivery, because "

// sendsAfter watches the first worker after a plan until it sends a request, unless a failure has left no claim.
func (s *suite) sendsAfter(ctx context.Context, p *plan.Plan, limit time.Duration) (silence time.Duration, sends bool, err error) {
	m := s.quickly().onNewWorkers().forPurpose(probing)
	err = s.execute(ctx, p, m, func(ctx context.Context, x *execution) error {
		if !p.IsFaultless() && x.lastDelivery().did(deliverylog.Acknowledged) {
			return nil
		}
		if s.times.lease > longestWait {
			s.NotChecked(leakedHeartbeat + "the kit aged the claim; use scenarios.Lease in the test")
			return nil
		}
		timeout.Pause(ctx, s.times.lease/10) // for a last request that is on its way
		worker := x.consumers[0].Proxy
		before := worker.Requests()
		x.Poll(ctx, func(w *timeout.Stopwatch) bool {
			sends = worker.Requests() > before
			silence = w.Total
			return sends || silence > limit
		})
		return nil
	})
	return silence, sends, err
}

// mayStillRenew reports whether a live worker has a heartbeat that a failed effect may have left running. Ageing would end its claim,
// and waiting does not. A schedule takes the short way, because scenes show that bug.
func (x *execution) mayStillRenew() bool {
	s := x.suite
	mayHaveHeartbeat := s.times.hasHeartbeat || s.times.leaksHeartbeat || s.Config.RenewsClaims
	if !mayHaveHeartbeat || x.Plan.IsSchedule() {
		return false
	}
	return slices.ContainsFunc(x.begunDeliveries(), func(d *delivery) bool {
		hasSurvived := d.IsOver() && !d.consumer.IsDead()
		failsEffect := d.step.Point == plan.BeforeEffect || d.step.FailedEffect > 0
		return hasSurvived && failsEffect && d.did(deliverylog.EffectPanics, deliverylog.EffectFails, deliverylog.ServerError)
	})
}
