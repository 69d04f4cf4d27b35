package chaostier

import (
	"context"
	"errors"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// loop is the consume loop of one worker in one round: what a consumer does about a message, call by call. The plan's
// faults happen at the named points between the calls, and in them.
type loop struct {
	chaos    *chaosRun
	consumer *consumer
	done     chan struct{} // to be closed when the worker is free or stalls
}

func (l *loop) handle(ctx context.Context, batch []delivery) {
	if len(batch) > 1 {
		l.handleBatch(ctx, batch)
		return
	}
	switch d := &batch[0]; d.mode {
	case plan.ByConsumer:
		l.handleInOneCall(ctx, d, model.Deliver)
	case plan.InInbox:
		l.handleInOneCall(ctx, d, model.ApplyOnce)
	case plan.AtMostOnce, plan.AtLeastOnce:
		l.handleWithoutStore(ctx, d)
	default:
		l.handleClaimed(ctx, d)
	}
}

// reach passes a point of the handling. It returns false if the worker crashes there.
func (l *loop) reach(d *delivery, at plan.Point) bool {
	if s := d.fault(plan.Stall); s != nil && pointOf(s) == at && !l.chaos.repaired.Load() {
		l.stall(s)
	}
	if s := d.fault(plan.Crash); s != nil && pointOf(s) == at {
		l.chaos.countHit(d.key, plan.Crash)
		l.consumer.crashed = true
		return false
	}
	return true
}

// stall leaves the worker standing until its round comes. A worker process is stopped, too.
func (l *loop) stall(s *plan.Step) {
	l.chaos.countHit(s.Key, plan.Stall)
	l.consumer.stalledUntil = int(l.chaos.round.Load()) + max(s.Rounds, 1)
	process := l.chaos.run.Sandbox.Handle(l.consumer.worker.Number).Process()
	if process != nil {
		l.consumer.err = errors.Join(l.consumer.err, process.Stall())
	}
	close(l.done)
	l.done = <-l.consumer.wake
	if process != nil {
		l.consumer.err = errors.Join(l.consumer.err, process.Resume())
	}
}

func pointOf(s *plan.Step) plan.Point {
	if s.Point == "" {
		return plan.BeforeBegin
	}
	return s.Point
}

// call makes the call that follows a point, with the faults that the plan has there. It returns false if the worker
// learned nothing.
func (l *loop) call(ctx context.Context, d *delivery, after plan.Point, s plan.Step) (history.Operation, bool) {
	s.Worker, s.Key = l.consumer.worker.Number, d.key
	for i := range d.faults {
		if f := &d.faults[i]; pointOf(f) == after {
			l.addFault(&s, f)
		}
	}
	ops := l.chaos.call(ctx, l.consumer, s)
	if len(ops) == 0 {
		return history.Operation{}, false
	}
	return ops[0], ops[0].Answer.Outcome == model.OK && !ops[0].Unseen && !l.consumer.crashed
}

// addFault gives a call the fault of its delivery.
func (l *loop) addFault(s, f *plan.Step) {
	switch {
	case f.Fault == plan.ContextCancelled:
		s.Cancelled = true
	case f.Fault.OfCall():
		s.Fault, s.Request = f.Fault, f.Request
		if f.Fault.CrashesWorker() {
			l.consumer.crashed = true
			s.Fault = l.crashInCall(f.Fault)
		}
	}
}

// crashInCall is what a call meets when its worker crashes. For a server it is a connection that ends.
func (l *loop) crashInCall(f plan.Fault) plan.Fault {
	switch {
	case f == plan.CrashWithin && l.chaos.run.Sandbox.Target.File != nil:
		return plan.ServerError // the call goes on after a cut, and would meet a lost answer, which a file cannot have
	case f == plan.CrashWithin && l.chaos.run.Sandbox.Target.Upstream != "":
		return plan.ConnectionCut
	case f == plan.CrashAfter:
		return plan.Unseen
	}
	return f
}

// handleClaimed claims the message, runs the handler, completes and acknowledges.
func (l *loop) handleClaimed(ctx context.Context, d *delivery) {
	if !l.reach(d, plan.BeforeBegin) {
		return
	}
	asked := l.chaos.run.Now()
	begun, known := l.call(ctx, d, plan.BeforeBegin, plan.Step{Verb: model.Begin, Lease: l.chaos.settings.Lease})
	switch a := &begun.Answer; {
	case !known:
		if !l.consumer.crashed && l.chaos.run.MayBeReconnecting(l.consumer.worker.Number) { // only a refusal shows that it is over
			l.chaos.call(ctx, l.consumer, plan.Step{Worker: l.consumer.worker.Number, Verb: model.Begin, Key: d.key, Lease: l.chaos.settings.Lease})
		}
		l.chaos.setClaimed(d.key, true)
		return // the broker delivers it again
	case !a.Yes && (a.State == model.Done || a.State == model.Absent && l.chaos.mustBeDone(d.key, asked)):
		l.acknowledge(d)
		return
	case !a.Yes && a.State == model.Dead: // the worker that buried it may have missed the answer
		l.deadLetter(d)
		return
	case !a.Yes && l.chaos.run.Sandbox.Target.Contract.NoLease && l.chaos.mustBeDone(d.key, asked):
		l.acknowledge(d) // the broker gives up, because the claim never ends
		return
	case !a.Yes:
		l.chaos.broker.Nack(d.Receipt, l.chaos.run.Now()+l.chaos.settings.Lease)
		return
	}
	l.chaos.setClaimed(d.key, true)
	l.chaos.granted.Store(int64(d.key))
	if !l.reach(d, plan.AfterBegin) {
		return
	}
	if l.handlerFails(d) {
		l.afterFailure(ctx, d, &begun)
		return
	}
	if !l.reach(d, plan.BeforeEffect) {
		return
	}
	amount := int64(0)
	if d.mode == plan.Committed {
		amount = l.chaos.amountOf(d.key)
	} else if err := l.external(ctx, d); err != nil {
		return // the handler failed, and the lease runs out
	}
	if !l.reach(d, plan.AfterEffect) {
		return
	}
	done := l.chaos.run.Sandbox.Target.Contract.ClaimIsMark
	if !done {
		_, done = l.call(ctx, d, plan.AfterEffect, plan.Step{Verb: l.completion(d), Effect: amount})
	}
	l.chaos.setClaimed(d.key, !done)
	if !done || !l.reach(d, plan.AfterComplete) {
		return
	}
	if l.unlocks(d) {
		l.call(ctx, d, plan.AfterComplete, plan.Step{Verb: model.Release}) // the store may refuse that
	}
	l.acknowledge(d)
}

// unlocks reports whether the worker releases its claim after the completion, as a defer does. Other workers let their lock expire,
// so every other message does. A release by key would be the risk ReleaseAfterComplete.
func (l *loop) unlocks(d *delivery) bool {
	sandbox := l.chaos.run.Sandbox
	namesClaim := sandbox.Handle(l.consumer.worker.Number).Releaser != nil && !sandbox.Target.Contract.ReleasesByKey
	if sandbox.Target.Contract.Accepts(model.ReleaseAfterComplete) {
		return false
	}
	return namesClaim && d.key%2 == 1 && l.chaos.settings.Class != plan.ClassAtRates
}

// completion is the call that makes the message DONE.
func (l *loop) completion(d *delivery) model.Kind {
	h := l.chaos.run.Sandbox.Handle(l.consumer.worker.Number)
	switch {
	case d.mode == plan.Committed && h.Committer == nil && h.CommitsByKey:
		return model.Complete
	case d.mode == plan.Committed:
		return model.CommitEffect
	case h.Fencer != nil:
		return model.CompleteClaim
	}
	return model.Complete
}

// handlerFault returns the fault with which the handler fails in this delivery, if it runs.
func (l *loop) handlerFault(d *delivery) plan.Fault {
	l.chaos.mu.Lock()
	defer l.chaos.mu.Unlock()
	switch {
	case l.chaos.poisoned[d.key]:
		return plan.Poisoned
	case d.fault(plan.HandlerFailed) != nil:
		return plan.HandlerFailed
	}
	return plan.NoFault
}

// handlerFails runs a handler that is outside the store's calls.
func (l *loop) handlerFails(d *delivery) bool {
	f := l.handlerFault(d)
	if f != plan.NoFault {
		l.chaos.countHit(d.key, f)
	}
	return f != plan.NoFault
}

// afterFailure makes the message a dead letter after enough attempts. Before that, every other failure releases the
// claim for a fast retry, if the store can do that; otherwise the lease runs out.
func (l *loop) afterFailure(ctx context.Context, d *delivery, begun *history.Operation) {
	h, settings := l.chaos.run.Sandbox.Handle(l.consumer.worker.Number), l.chaos.settings
	switch {
	case h.DeadLetterer != nil && settings.DeadAfter > 0 && begun.Answer.Attempts >= settings.DeadAfter:
		if _, buried := l.call(ctx, d, plan.AfterEffect, plan.Step{Verb: model.Bury}); buried {
			l.deadLetter(d)
		}
	case h.Releaser != nil && (d.number%2 == 1 || l.chaos.run.Sandbox.Target.Contract.NoLease):
		if _, released := l.call(ctx, d, plan.AfterEffect, plan.Step{Verb: model.Release, By: settings.Tick}); released {
			l.chaos.broker.Nack(d.Receipt, l.chaos.run.Now()+settings.Tick)
		}
	}
}

// deadLetter acknowledges a message that the store has as a dead letter. It is replayed later.
func (l *loop) deadLetter(d *delivery) {
	l.chaos.mu.Lock()
	l.chaos.dead[d.key] = true
	l.chaos.mu.Unlock()
	l.acknowledge(d)
}

// acknowledge tells the broker that the message is settled, unless the plan loses the acknowledgement.
func (l *loop) acknowledge(d *delivery) {
	broker := l.chaos.broker
	if d.fault(plan.AckLost) != nil && broker.LoseAck(d.Receipt) {
		l.chaos.countHit(d.key, plan.AckLost)
		return
	}
	now := l.chaos.run.Now()
	if !broker.Ack(d.Receipt, now) {
		return
	}
	if s := d.fault(plan.Redelivered); s != nil && broker.Redeliver(l.chaos.run.Plan.Keys[d.key-1], now+s.By) == nil {
		l.chaos.countHit(d.key, plan.Redelivered)
	}
}
