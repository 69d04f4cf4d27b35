package handlertest

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

const (
	// hangTimeout is far longer than a delivery waits for anything but a lease, which comes on top.
	hangTimeout = 10 * time.Second
	// cancelTimeout is for a handler whose context has ended.
	cancelTimeout = 5 * time.Second
	// A refused message comes again so often, each time a fifth of a lease after the lease. A faster pace would use up the attempts
	// of a handler that counts them.
	redeliveries = 3
)

// awaitRest waits until all deliveries have returned or stand still. It gives up on those that do neither.
func (x *execution) awaitRest(ctx context.Context) error {
	s := x.suite
	if x.isProbe() {
		x.Group.Settle(ctx, 2*x.Group.Patience)
		return ctx.Err()
	}
	if err := x.endClaimsForPollers(ctx); err != nil {
		return err
	}
	for x.Group.Settle(ctx, hangTimeout+max(redeliveries*min(s.times.lease, s.longestPause()), x.patience)) {
		if !x.gather(ctx) && !x.awaitWakeUp(ctx, x.mayBeAsleep()) {
			return ctx.Err()
		}
	}
	for _, d := range x.running() {
		x.giveUp(d)
	}
	return ctx.Err()
}

// endClaimsForPollers ages the data while deliveries only wait for a claim. A slow one may begin to poll late.
func (x *execution) endClaimsForPollers(ctx context.Context) error {
	s := x.suite
	began := time.Now()
	for aged := 0; aged < redeliveries && x.mayAgeForPollers(); {
		switch {
		case x.Group.Settle(ctx, x.Group.Patience/10):
			return nil
		case x.canAge() && x.isPolling():
			aged++
			if err := x.letTimePass(ctx, s.times.lease*6/5); err != nil {
				return err
			}
		case x.Group.Settle(ctx, x.Group.Patience) || time.Since(began) > hangTimeout || ctx.Err() != nil:
			return nil
		}
	}
	return nil
}

func (x *execution) mayAgeForPollers() bool {
	s := x.suite
	mayPoll := s.times.pollsForClaim || (s.loop != nil && !s.Claimless) // the probe may have taken a loop's back-off for sleep
	wouldPollLong := mayPoll && s.times.lease > x.realTimeUpTo
	return wouldPollLong && x.isAlone() && s.ages()
}

// isPolling reports whether all running deliveries only wait for the claim of a worker that has failed. That claim may be from
// their own first try.
func (x *execution) isPolling() bool {
	running := x.running()
	if x.Plan.IsFaultless() {
		return false
	}
	doesNotPoll := func(d *delivery) bool { return !search.Polls(d.Call, x.suite.clean.repeats) }
	if !slices.ContainsFunc(running, doesNotPoll) {
		return true
	}
	if !x.suite.times.pollsForClaim {
		return false
	}
	isNotWaiting := func(d *delivery) bool {
		if d.effectsSoFar() > 0 && doesNotPoll(d) {
			return true
		}
		return d.Stop() != nil || len(d.Trace()) == 0
	}
	return !slices.ContainsFunc(running, isNotWaiting)
}

// giveUp ends the context of a delivery that does not return. If that does not help either, the handler hangs.
func (x *execution) giveUp(d *delivery) {
	d.gaveUp = true
	d.consumer.isBroken.Store(true)
	if d.consumer.IsPoolExhausted() {
		d.log(deliverylog.PoolExhausted, "")
	}
	d.Cancel()
	d.Continue(plan.NoFault)
	select {
	case <-d.Done():
	case <-time.After(cancelTimeout):
		d.log(deliverylog.DeliveryIsStuck, "")
		d.consumer.Kill()
		x.hasStuckDelivery = true
	}
}

// letGo lets a delivery run to its end. It may still be running after that, if it waits for another one that stands still.
func (x *execution) letGo(ctx context.Context, d *delivery, f plan.Fault) error {
	for ; ; f = plan.NoFault {
		d.Continue(f)
		if err := x.awaitRest(ctx); err != nil || d.State() != instance.Parked {
			return err
		}
	}
}

// settle lets every delivery end. Then it delivers each message until it is acknowledged, and once more after that, because a
// broker may always repeat a message.
func (x *execution) settle(ctx context.Context) error {
	if err := x.jobs.Resume(ctx, plan.NoFault); err != nil {
		return err
	}
	for running := x.running(); len(running) > 0; running = x.running() {
		parked := slices.IndexFunc(running, func(d *delivery) bool { return d.Stop() != nil }) // the others may wait for it
		if err := x.letGo(ctx, running[max(parked, 0)], plan.NoFault); err != nil {
			return err
		}
	}
	if x.hasEmptyResult() {
		return nil
	}
	x.awaitCancelledSessions(ctx)
	for k := 1; k <= len(x.deliveryCounts) && !x.hasStuckDelivery; k++ {
		if !x.happened(k, deliverylog.Acknowledged) {
			if err := x.deliverUntilDone(ctx, k, ""); err != nil {
				return err
			}
		}
	}
	right, err := x.compare(ctx)
	if err != nil || !right {
		return err
	}
	if x.Plan.IsUndisturbed() || x.purpose == measuringWindow {
		return nil
	}
	return x.redeliverAsCheck(ctx)
}

// awaitCancelledSessions lets the lock of a session end with that session. If a context ends during a request, pgx returns at once,
// and closes the connection a moment later.
func (x *execution) awaitCancelledSessions(ctx context.Context) {
	for _, d := range x.begunDeliveries() {
		if d.step.Fault != plan.ContextCancelled || !d.did(deliverylog.HandlerError) {
			continue
		}
		for _, stop := range d.Trace() {
			if !statement.IsSessionLock(stop.Request.Text) {
				continue
			}
			x.Poll(ctx, func(w *timeout.Stopwatch) bool {
				return !slices.Contains(d.consumer.Proxy.Sessions(), stop.Request.Session) || w.Total > x.Group.Patience
			})
		}
	}
}

// redeliverAsCheck delivers each finished message once more, and compares the data again.
func (x *execution) redeliverAsCheck(ctx context.Context) error {
	for _, k := range x.suite.workload.orderOfCheck(len(x.deliveryCounts)) {
		if !x.hasStuckDelivery && x.seemsDone(k) {
			if err := x.deliverUntilDone(ctx, k, deliverylog.AsCheck); err != nil {
				return err
			}
			if err := x.checkThatRepeatsEnd(ctx, k); err != nil {
				return err
			}
		}
	}
	_, err := x.compare(ctx)
	return err
}

// seemsDone reports whether a message has probably had its effect. Only the end of the plan tells this for sure.
func (x *execution) seemsDone(key int) bool {
	s := x.suite
	logMayLackEffect := s.clean.effectRequest != "" || s.Watches() || !s.input.eachHasEffect
	trustsAck := logMayLackEffect && !x.happened(key, deliverylog.MessageAside)
	if !x.happened(key, deliverylog.Acknowledged) {
		return false
	}
	return trustsAck || x.happened(key, deliverylog.EffectApplied, deliverylog.KeyedEffect, deliverylog.EffectWritten)
}

// deliverUntilDone delivers a message until the handler returns nil. Its workers take turns. If nothing has gone wrong in the
// plan, the same worker gets the message each time: another one that keeps a lock has no excuse then.
func (x *execution) deliverUntilDone(ctx context.Context, key int, why string) error {
	worker := 0
	var waited time.Duration
	for waits := x.redeliveryPauses(key); ; waits = waits[1:] {
		if panics := x.find(key, deliverylog.EffectPanics); len(panics) > 0 && x.survivesPanics() {
			worker = panics[0].Worker // it has survived, so it has to cope
		} else if worker == 0 || !x.Plan.IsFaultless() {
			worker = x.nextWorker(key, worker == 0)
		}
		d, err := x.deliver(ctx, []plan.Step{{Worker: worker, Verb: model.Deliver, Key: key}}, why)
		if err != nil {
			return err
		}
		if err := x.awaitRest(ctx); err != nil || d.did(deliverylog.Acknowledged) {
			return err
		}
		if len(waits) == 0 || d.gaveUp || x.hasStuckDelivery {
			d.log(deliverylog.GivenUp, "")
			return nil
		}
		if 0 < x.patience && x.patience <= waited && x.canAge() { // whatever needs real time has had it
			x.realTimeUpTo = min(x.realTimeUpTo, shortWait)
		}
		waited += waits[0]
		if err := x.letTimePass(ctx, waits[0]); err != nil {
			return err
		}
	}
}

// nextWorker returns the worker for a redelivery. The first turn goes to a worker that is alive, because a new one takes time.
func (x *execution) nextWorker(key int, first bool) int {
	workers := len(x.consumers)
	turn := func(n int) int { return workers - (x.deliveryCounts[key-1]+n)%workers }
	for n := 0; first && n < workers; n++ {
		if c := x.consumers[turn(n)-1]; c != nil && !c.IsDead() && !c.IsCutOff() {
			return turn(n)
		}
	}
	return turn(0)
}

// redeliveryPauses returns the pauses between the deliveries of a message that the handler refuses.
func (x *execution) redeliveryPauses(key int) []time.Duration {
	s := x.suite
	if x.hasUnusualKey(key) || x.reusesKey(key) { // the wrapper may refuse them for good, and nothing has failed that a pause could mend
		return nil
	}
	wait := s.pastLease()
	if x.Plan.IsUndisturbed() { // no worker had a claim
		wait = min(wait, config.HandlerLease)
	}
	if x.patience > 0 && !s.Config.LeaseIsKnown && s.times.lease > longestWait { // ageing has already passed the measured lease
		wait = config.HandlerLease
	}
	waits := slices.Repeat([]time.Duration{wait}, redeliveries)
	for left := x.patience - redeliveries*wait; left > 0; left -= wait {
		wait = min(2*wait, left) // doubling keeps the attempts few, for a handler that counts them
		waits = append(waits, wait)
	}
	if redeliveries*wait > x.patience && x.canAge() { // the first pause has all of the real time
		waits[0] = max(wait, x.patience)
	}
	isRenewed := s.times.leaksHeartbeat && x.mayStillRenew()
	ageingEndsClaim := x.canAge() && !isRenewed
	mayWaitLonger := !s.Config.LeaseIsKnown && x.patience == 0
	if ageingEndsClaim && mayWaitLonger && !x.Plan.IsFaultless() {
		backOff := observe.LongestLease // one in the data may be longer than the lease
		if s.fillsWindow(backOff) {
			backOff = s.times.recordsLast*9/10 - redeliveries*wait
		}
		if backOff > 0 {
			waits = append(waits, backOff)
		}
	}
	return waits
}

// pastLease is the usual pause before a redelivery.
func (s *suite) pastLease() time.Duration { return s.times.lease * 6 / 5 }
