package relaytest

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// fault waits for the publish of an event, whichever process sends it.
type fault struct {
	plan.Step
	left int // how often it still happens
	hit  plan.RequestName
}

func (f *fault) losesAck() bool { return f.Fault == plan.AckLost || f.Point == plan.AfterEffect }

// fire counts a fault, and reports whether it still happens. The caller holds x.Mu.
func (x *execution) fire(f *fault) bool {
	if f.left == 0 || x.faultsDisabled {
		return false
	}
	f.left--
	x.faultsFired++
	x.forgetSendings()
	x.noteProgress()
	return true
}

// atPublish is the [adapters.PublishHook] of a process.
func (x *execution) atPublish(ctx context.Context, p *process, content []byte) (refuse bool, loseAck func()) {
	if p.IsDead() {
		return true, nil
	}
	e, f := x.noteSent(p, content)
	crash := func() {
		x.Log(p.step(e, deliverylog.WorkerCrashed))
		p.Kill()
	}
	shutDown := func() {
		x.Log(p.step(e, deliverylog.ContextEnded))
		rig.Locked(&x.Mu, func() *instance.Call { return p.Call }).Cancel()
	}
	switch {
	case x.refusesInOutage(ctx, p, content):
		return true, nil
	case f == nil:
	case f.Fault == plan.Stall:
		x.hold(ctx, p, e)
	case f.losesAck():
		return false, func() {
			x.Log(p.step(e, deliverylog.PublishUnseen))
			if f.Fault == plan.Crash {
				crash()
			}
			if f.Fault == plan.ContextCancelled {
				shutDown()
			}
		}
	case f.Fault == plan.Crash:
		crash()
	case f.Fault == plan.ContextCancelled:
		shutDown()
		fallthrough // a publish that the relay abandons may fail
	default:
		x.Log(p.step(e, deliverylog.PublishRefused))
		return true, nil
	}
	return p.IsDead(), nil
}

// noteSent logs the events in a publish, and returns the fault that hits it; nil: none does.
func (x *execution) noteSent(p *process, content []byte) (hit *event, due *fault) {
	x.Mu.Lock()
	defer x.Mu.Unlock()
	for _, e := range x.eventsIn(content) {
		e.isAckLost = false
		if p.after[e] == nil {
			p.after[e] = &requestsAfter{names: rig.RequestNames{}}
		}
		e.sends++
		e.sinceFault.add()
		if e.sends == 1 {
			e.sentAt = time.Now()
			x.noteProgress()
		}
		if e.sends <= playscenes.MostLoggedAttempts {
			x.Add(p.step(e, deliverylog.PublishSent))
		}
		for _, f := range e.faults {
			if due != nil || x.isDown {
				break // a publish meets one fault at most
			}
			if f.Request == 0 && x.fire(f) {
				hit, due = e, f
				e.isAckLost = f.losesAck()
				x.isDown = f.Fault == plan.Outage
			}
		}
	}
	return hit, due
}

// hold delays a publish until the writers and the other relays have had their turn.
func (x *execution) hold(ctx context.Context, p *process, e *event) {
	x.Mu.Lock()
	x.held++
	x.Add(p.step(e, deliverylog.PublishHeld))
	x.Mu.Unlock()
	x.Poll(ctx, func(w *timeout.Stopwatch) bool { return p.IsDead() || w.Quiet > x.publishTimeout() })
	if x.relayCount() > 1 && !rig.Locked(&x.Mu, func() bool { return x.hasPolled }) { // the others wait for a lock, or for a busy machine
		x.Poll(ctx, func(w *timeout.Stopwatch) bool { return p.IsDead() || w.Quiet > time.Second })
	}
	x.Mu.Lock()
	defer x.Mu.Unlock()
	x.held--
	x.Add(p.step(e, deliverylog.Continues))
	x.noteProgress()
}
