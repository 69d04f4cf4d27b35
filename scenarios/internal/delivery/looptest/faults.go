package looptest

import (
	"context"
	"errors"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// fault is one fault that waits at a message.
type fault struct {
	*plan.Step
	left  int // how often it still happens
	fired bool
}

// next returns the next fault of a message at this point of its handling; nil: there is none.
func (d *delivery) next(point plan.Point) *fault {
	x := d.of
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, f := range d.message.faults {
		if x.healed || f.left == 0 || f.isAtCommit() || f.Fault == plan.OffsetsReset || f.Fault.AtRequest() {
			continue
		}
		if (f.Point == plan.AfterEffect) == (point == plan.AfterEffect) {
			if f.fired = true; f.Fault != plan.Poisoned {
				f.left--
			}
			return f
		}
	}
	return nil
}

func (f *fault) isAtCommit() bool {
	return f.Fault == plan.CommitRefused || f.Fault == plan.CommitReplyLost || f.Point == plan.AfterCommit
}

// at is the place before or after the effect: what the plan has for it happens here.
func (d *delivery) at(ctx, callCtx context.Context, point plan.Point) error {
	for f := d.next(point); f != nil; f = d.next(point) {
		if err := d.suffer(ctx, callCtx, f); err != nil {
			return err
		}
	}
	return nil
}

func (d *delivery) suffer(ctx, callCtx context.Context, f *fault) error {
	x := d.of
	switch f.Fault {
	case plan.HandlerFailed:
		return errEffectFailed
	case plan.Poisoned:
		timeout.Pause(callCtx, repeatPause)
		return errEffectFailed
	case plan.Crash:
		x.crash(ctx, d.to, d.event(model.WorkerCrashed, ""))
		goexit.End()
	case plan.CrashOncePassed:
		return d.standUntilPassed(ctx, callCtx)
	case plan.ContextCancelled:
		d.log(model.ContextEnded, "")
		d.to.ask()
		if f.Point == plan.BeforeEffect {
			return context.Canceled
		}
	case plan.SessionOver:
		d.log(model.SessionOver, "")
		if err := d.to.client.Expire(ctx); err != nil {
			return x.fail("end the session", err)
		}
	case plan.TakenOver:
		return d.standUntilTakenOver(ctx, callCtx)
	case plan.MessageArrives:
		return d.letAnotherArrive(ctx, callCtx)
	case plan.InstanceJoins:
		return x.startAnother(ctx)
	default:
		x.disturb(ctx, d, f)
	}
	return nil
}

// disturb breaks something of the whole broker.
func (x *execution) disturb(ctx context.Context, d *delivery, f *fault) {
	err := x.broker.Disturb(ctx, adapters.Disturbance(f.Fault), d.message.copies[0].partition)
	if err == nil {
		d.log(model.BrokerDisturbed, string(f.Fault))
		return
	}
	x.mu.Lock()
	f.fired = false // for example, because only one node is left
	x.mu.Unlock()
	if errors.Is(err, adapters.ErrNotSupported) {
		x.suite.faults.CannotTry(f.Fault)
	}
}

// standsFor is how long a slow handler stands still while nothing else moves.
const standsFor = 300 * time.Millisecond

func isQuiet(w *timeout.Stopwatch) bool { return w.Quiet > standsFor }

// standUntilPassed stands still until a commit passes the message. Then the instance crashes, and whatever it has in memory is
// lost. If nothing moves any more, the handler goes on.
func (d *delivery) standUntilPassed(ctx, callCtx context.Context) error {
	return d.stand(callCtx, nil, func(w *timeout.Stopwatch) bool {
		if d.of.isPassed(d.message) {
			d.of.crash(ctx, d.to, d.event(model.WorkerCrashed, ""))
			goexit.End()
		}
		return isQuiet(w)
	})
}

// letAnotherArrive publishes one more message. A loop that commits what it has read, and not what it has handled, then passes it too
// early.
func (d *delivery) letAnotherArrive(ctx, callCtx context.Context) error {
	x := d.of
	x.mu.Lock()
	m := x.newMessage(len(x.messages)+1, string(d.message.key))
	m.faults = []*fault{{Step: &plan.Step{Fault: plan.CrashOncePassed, Point: plan.BeforeEffect}, left: 1}}
	x.messages = append(x.messages, m)
	at := d.message.copies[0]
	x.mu.Unlock()
	if err := x.publish(ctx, m, at.partition); err != nil {
		return x.fail("publish another message", err)
	}
	return d.stand(callCtx, nil, isQuiet)
}

// stand lets the handler stand still until it may go on. meanwhile happens first; nil: nothing does.
func (d *delivery) stand(callCtx context.Context, meanwhile func() error, mayGoOn func(*timeout.Stopwatch) bool) error {
	x := d.of
	x.count(&x.standing, 1)
	defer x.count(&x.standing, -1)
	d.log(model.StandsBefore, "")
	if meanwhile != nil {
		if err := meanwhile(); err != nil {
			return err
		}
	}
	for w := timeout.NewStopwatch(); ; timeout.Pause(callCtx, timeout.CheckEvery) {
		x.mu.Lock()
		w.Tick(x.moved)
		x.mu.Unlock()
		switch {
		case d.to.isDead():
			goexit.End()
		case callCtx.Err() != nil:
			return callCtx.Err()
		case mayGoOn(w):
			d.log(model.Continues, "")
			return nil
		}
	}
}

// crash kills an instance, and starts another one in its place.
func (x *execution) crash(ctx context.Context, i *instance, why model.DeliveryEvent) {
	x.log(why)
	i.kill(ctx)
	x.startAgain(ctx, i, restartPause)
}

// brokenRequest is a request to the loop's database that the proxy breaks.
type brokenRequest struct {
	armed *proxy.ArmedFault
	by    model.DeliveryEvent
	fault *fault
}

// breakRequests prepares the database's proxy for a message with a broken request.
func (x *execution) breakRequests(d *delivery) {
	if d.to.database == nil {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, r := range x.requests {
		if r.by.Worker == d.to.worker {
			r.armed.Disarm() // the instance has gone on to its next message
		}
	}
	for _, f := range d.message.faults {
		if x.healed || f.left == 0 || !f.Fault.AtRequest() {
			continue
		}
		armed, err := d.to.database.Arm(proxy.Fault{Kind: proxy.Kind(f.Fault), Request: f.Request})
		if err != nil {
			continue // another one is armed
		}
		f.left--
		x.requests = append(x.requests, &brokenRequest{armed, d.event("", ""), f})
	}
}

// gaps says what could not be tried.
func (s *suite) gaps() []string {
	all := s.faults.Gaps()
	if s.faults.Happened(string(plan.Poisoned)) && !s.asides.Load() {
		all = append(all, "a dead letter: the loop put no message aside, although one failed again and again; if it should, does the dead-letter topic exist, and are the retries short in the test?")
	}
	if s.share > 1 {
		all = append(all, "plans side by side, because the loop keeps offsets without the name of their topic; if it reads more than one topic, it loses messages")
	}
	return all
}
