package handlertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/solo"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file is one delivery to a consume loop: the message is published, and the loop acknowledges it, gives it back, or returns.

// mostMessages bounds what the broker of a consumer holds.
const mostMessages = 200

// receive is env.Message.
func (c *consumer) receive(value []byte) adapters.Message {
	if c.IsDead() {
		goexit.End() // it may retry for ever
	}
	if x := c.execution.Load(); x != nil {
		for _, d := range slices.Backward(x.begunDeliveries()) {
			if p := d.parts[0]; d.consumer == c && x.suite.loop.IsIn(x.outgoing(p), value) {
				return d.message(p)
			}
		}
	}
	c.isBroken.Store(true) // its broker has repeated a message of an earlier plan
	return adapters.Message{Body: value}
}

func (x *execution) outgoing(p part) adapters.Outgoing {
	l := x.suite.loop
	return l.Outgoing(p.sent, (p.message-1)%l.Partitions)
}

// consume stands for the call of a handler.
func (d *delivery) consume(ctx context.Context) error {
	c, l := d.consumer, d.execution.suite.loop
	out := d.execution.outgoing(d.parts[0])
	previous := part{message: d.parts[0].message, number: d.parts[0].number - 1}
	isAgain := previous.number > 0 && d.step.Nonce == 0 && !d.acknowledged(previous)
	if err := c.loop.Give(ctx, out, isAgain); err != nil {
		if solo.IsDropped(err) {
			l.dropsCopies.Store(true)
		}
		c.mustExit.Store(true)
		return err
	}
	end, err := d.awaitEnd(ctx)
	if err != nil {
		c.mustExit.Store(true)
		return err
	}
	d.awaitFollowUp(ctx, end.Err != nil)
	c.mustExit.Store(c.loop.ExitError() != nil)
	if c.loop.MessageCount() > mostMessages {
		c.isBroken.Store(true)
	}
	if end.Err != nil {
		return end.Err
	}
	return d.logIfSetAside(ctx, out, end, isAgain)
}

// logIfSetAside notes that the loop may have ended a message without its effect: it has moved it, or may have skipped it.
func (d *delivery) logIfSetAside(ctx context.Context, out adapters.Outgoing, end solo.End, isAgain bool) error {
	c, l := d.consumer, d.execution.suite.loop
	failures := d.execution.failures(d.parts[0].message)
	if end.IsRejected || end.Published != nil {
		written, err := c.loop.Elsewhere(ctx)
		if err != nil {
			c.mustExit.Store(true)
			return err
		}
		if l.IsMoved(out, end.Published, written) {
			c.mustExit.Store(true) // it must not read the copy
			l.hasMoved.Store(true)
			d.log(deliverylog.MessageAside, "")
			return nil
		}
	}
	failedAsRedelivery := failures > 0 && isAgain && l.Acks
	if l.Skips && (failures > 1 || failedAsRedelivery) {
		d.log(deliverylog.MessageAside, "")
	}
	return nil
}

// progress grows while a delivery works. isIdle says that it waits for neither the kit nor a server.
func (d *delivery) progress() (steps int, isIdle bool) {
	p := d.consumer.Proxy
	return len(d.Trace()) + int(d.effectStopsPassed.Load()), d.Stop() == nil && (p == nil || p.Unanswered() == 0)
}

var errAsleep = errors.New("the loop did nothing with its message")

// awaitEnd waits until the loop has ended its message. A loop that stays silent has fallen asleep: it waits for a long back-off,
// or for the broker's timeout. The kit crashes it then, which is fair, because a crash can happen anywhere.
func (d *delivery) awaitEnd(ctx context.Context) (solo.End, error) {
	s, w := d.execution.suite, d.consumer.loop
	tick := time.NewTicker(timeout.CheckEvery)
	defer tick.Stop()
	quiet := timeout.NewStopwatch()
	stepsSeen := 0

	// The first commit of a new consumer may only be slow. Its replacement would be just as slow, so each crash doubles the wait.
	factor := time.Duration(1)
	if !d.step.Stepwise {
		factor <<= min(d.execution.crashesAfterSilence.Load(), redeliveries+1)
	}
	for {
		steps, isIdle := d.progress()
		quiet.Tick(time.Time{})
		if steps > stepsSeen || !isIdle {
			stepsSeen = steps
			quiet.Quiet = 0
		}
		if end, has := w.End(); has {
			d.lag = quiet.Quiet
			return end, nil
		}
		if quiet.Quiet > factor*s.silenceTimeout(true) && quiet.Quiet > s.silenceTimeout(d.mayStayAsleep()) {
			s.loop.hasSlept.Store(true)
			d.execution.crashesAfterSilence.Add(1)
			d.execution.logCrash(d.consumer)
			d.consumer.Kill()
			return solo.End{}, errAsleep
		}
		select {
		case <-w.Changed:
		case <-tick.C:
		case <-ctx.Done():
			return solo.End{}, ctx.Err()
		}
	}
}

// silenceTimeout returns the silence after which a loop counts as asleep. That is shorter than the patience of a plan only if the
// loop has a reason to back off. Otherwise it may wait for a lock in the process, and the schedule has to take another course.
func (s *suite) silenceTimeout(mayBackOff bool) time.Duration {
	switch {
	case !s.loop.isKnown.Load():
		return 3*maxCommitLag + s.loop.StartsWithin/4
	case mayBackOff:
		return instance.DefaultPatience*3/5 + 2*s.clean.workTime + time.Duration(s.loop.lag.Load())
	}
	return 4*instance.DefaultPatience + 4*s.clean.deliveryTime + s.loop.StartsWithin/4
}

// mayStayAsleep is false in the rerun of a schedule in which the loop has woken up. A back-off near the timeout would
// otherwise make that rerun a matter of chance.
func (d *delivery) mayStayAsleep() bool { return d.hasLeftUsualPath() && !d.hasFurtherSteps.Load() }

// awaitEndOfBackOff lets an idle loop come to the next step of its schedule. [delivery.awaitEnd] limits the wait.
func (x *execution) awaitEndOfBackOff(ctx context.Context, d *delivery) error {
	isAsleep := func() bool {
		_, isIdle := d.progress()
		return isIdle && !d.IsOver()
	}
	if x.suite.loop == nil || !isAsleep() {
		return nil
	}
	x.Poll(ctx, func(*timeout.Stopwatch) bool { return !isAsleep() })
	return x.awaitRest(ctx)
}

// hasLeftUsualPath reports whether the delivery has had a failure, or other replies than a new message gets.
func (d *delivery) hasLeftUsualPath() bool {
	usual := d.execution.suite.clean.requests
	for i, stop := range d.Trace() {
		if stop.Reply.Lost {
			return true
		}
		if usual != nil && (i >= len(usual) || stop.Reply.Summary != usual[i].reply) {
			return true
		}
	}
	return d.did(deliverylog.EffectFails, deliverylog.ServerError, deliverylog.LostReply)
}

// followUp is what a loop does after its commit or its nack, such as the release of a lock.
type followUp struct {
	seen  int // how often the kit has watched it
	steps int // the most requests and effect stops that it had
}

// awaitFollowUp waits for what the loop does after the end of its message. Nothing signals the end of that. So the first deliveries
// on each path through the loop wait for a quiet time, and later ones only for as many steps as those had.
func (d *delivery) awaitFollowUp(ctx context.Context, failed bool) {
	const (
		samplesNeeded = 2
		quietTime     = 30 * time.Millisecond
		pollInterval  = 200 * time.Microsecond
	)
	l := d.execution.suite.loop
	path := fmt.Sprint(failed, d.effectStopsPassed.Load())
	trace := d.Trace()
	for _, stop := range trace {
		path += statement.Kind(stop.Request) + d.execution.withoutIDs(stop.Reply.Summary)
	}
	known := rig.Locked(&l.mu, func() followUp { return l.followUps[path] })
	isRunning := func() bool { return ctx.Err() == nil && d.consumer.loop.ExitError() == nil }

	stepsBefore := len(trace) + int(d.effectStopsPassed.Load())
	steps := 0
	hadFault := false
	quiet := timeout.NewStopwatch()
	for isRunning() {
		total, isIdle := d.progress()
		quiet.Tick(time.Time{})
		if total-stepsBefore > steps || !isIdle {
			steps = total - stepsBefore
			quiet.Quiet = 0
		}
		hadFault = slices.ContainsFunc(d.Trace()[len(trace):], func(s *instance.Stop) bool { return s.Fault != plan.NoFault })
		knowsSteps := !hadFault && known.seen >= samplesNeeded
		if isIdle && knowsSteps && steps >= known.steps {
			break
		}
		if quiet.Quiet > quietTime && (!knowsSteps || quiet.Quiet > instance.DefaultPatience/2) {
			break
		}
		if !isIdle {
			timeout.Pause(ctx, time.Millisecond)
		}
		timeout.Pause(ctx, pollInterval)
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if !hadFault && known.seen < samplesNeeded && isRunning() {
		l.followUps[path] = followUp{seen: known.seen + 1, steps: max(known.steps, steps)}
	}
}

// failures counts what may have made the loop try a message again.
func (x *execution) failures(message int) int {
	n := len(x.find(message, deliverylog.EffectFails, deliverylog.LostRequest, deliverylog.LostReply, deliverylog.LostLastReply))
	for _, d := range x.begunDeliveries() {
		for _, stop := range d.Trace() {
			if d.delivers(message) && stop.Reply.Failed {
				n++
			}
		}
	}
	for _, e := range x.find(message, deliverylog.ServerError) {
		if e.Detail == deliverylog.ProviderUnavailable {
			n++
		}
	}
	return n
}
