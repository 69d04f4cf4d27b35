package handlertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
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

// startLoop is the way to open a consumer that is a loop.
func (s *suite) startLoop(ctx context.Context, c *consumer, env adapters.Env, offset int64) (err error) {
	c.loop, err = s.loop.Start(ctx, adapters.LoopEnv{Env: env, Message: c.receive}, offset)
	return err
}

// receive is env.Message.
func (c *consumer) receive(value []byte) adapters.Message {
	if c.IsDead() {
		goexit.End() // it may retry for ever
	}
	if x := c.serves.Load(); x != nil {
		for _, d := range slices.Backward(x.begun()) {
			if p := d.parts[0]; d.consumer == c && x.suite.loop.IsIn(x.outgoing(p), value) {
				return d.message(p)
			}
		}
	}
	c.worn.Store(true) // its broker has repeated a message of an earlier plan
	return adapters.Message{Body: value}
}

func (x *execution) outgoing(p part) adapters.Outgoing {
	l := x.suite.loop
	return l.Outgoing(p.sent, (p.message-1)%l.Partitions)
}

// consume stands for the call of a handler.
func (d *delivery) consume(ctx context.Context) error {
	c, l, out := d.consumer, d.of.suite.loop, d.of.outgoing(d.parts[0])
	previous := part{message: d.parts[0].message, number: d.parts[0].number - 1}
	isAgain := previous.number > 0 && d.step.Nonce == 0 && !d.acknowledged(previous)
	if err := c.loop.Give(ctx, out, isAgain); err != nil {
		l.dropsCopies.CompareAndSwap(false, solo.IsDropped(err))
		c.isSpent.Store(true)
		return err
	}
	end, err := d.awaitEnd(ctx)
	if err != nil {
		c.isSpent.Store(true)
		return err
	}
	d.awaitTrail(ctx, end.Err != nil)
	c.isSpent.Store(c.loop.Gone() != nil)
	c.worn.CompareAndSwap(false, c.loop.Messages() > mostMessages)
	if end.Err != nil {
		return end.Err
	}
	isMoved, failures := false, d.of.failures(d.parts[0].message)
	if end.IsRejected || end.Published != nil {
		written, err := c.loop.Elsewhere(ctx)
		isMoved = err == nil && l.IsMoved(out, end.Published, written)
		if c.isSpent.CompareAndSwap(false, isMoved || err != nil); err != nil { // it must not read the copy
			return err
		}
	}
	if l.hasMoved.CompareAndSwap(false, isMoved); isMoved || l.Skips && (failures > 1 || failures > 0 && isAgain && l.Acks) {
		d.log(model.MessageAside, "")
	}
	return nil
}

// progress grows while a delivery works. isIdle says that it waits for neither the kit nor a server.
func (d *delivery) progress() (steps int, isIdle bool) {
	p := d.consumer.Proxy
	return len(d.Trace()) + int(d.points.Load()), d.Stop() == nil && (p == nil || p.Unanswered() == 0)
}

var errAsleep = errors.New("the loop did nothing with its message")

// awaitEnd crashes a loop that falls asleep: it waits for a long back-off, or for the broker's timeout. A crash can happen anywhere.
func (d *delivery) awaitEnd(ctx context.Context) (solo.End, error) {
	s, w, tick := d.of.suite, d.consumer.loop, time.NewTicker(timeout.CheckEvery)
	defer tick.Stop()
	quiet, seen, times := timeout.NewStopwatch(), 0, time.Duration(1)
	if !d.step.Stepwise { // the first commit of a new consumer may only be slow, and the next one would be as new
		times <<= min(d.of.sleeps.Load(), redeliveries+1)
	}
	for {
		steps, isIdle := d.progress()
		if quiet.Tick(time.Time{}); steps > seen || !isIdle {
			seen, quiet.Quiet = steps, 0
		}
		if end, has := w.End(); has {
			d.lag = quiet.Quiet
			return end, nil
		}
		if quiet.Quiet > times*s.sleepsAfter(true) && quiet.Quiet > s.sleepsAfter(d.hasMetTrouble()) {
			s.loop.sleep.Store(true)
			d.of.sleeps.Add(1)
			d.of.logCrash(d.consumer)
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

// sleepsAfter ends before the patience of a plan only if the loop has a reason to sleep. Otherwise it may wait for a lock in the
// process, and the schedule has to stray.
func (s *suite) sleepsAfter(trouble bool) time.Duration {
	switch {
	case !s.loop.isKnown.Load():
		return 3*commitsWithin + s.loop.StartsWithin/4
	case trouble:
		return instance.DefaultPatience*3/5 + 2*s.clean.works + time.Duration(s.loop.lag.Load())
	}
	return 4*instance.DefaultPatience + 4*s.clean.takes + s.loop.StartsWithin/4
}

// hasMetTrouble reports whether anything has gone otherwise than for a new message.
func (d *delivery) hasMetTrouble() bool {
	usual := d.of.suite.clean.requests
	for i, stop := range d.Trace() {
		if stop.Reply.Lost || usual != nil && (i >= len(usual) || stop.Reply.Summary != usual[i].reply) {
			return true
		}
	}
	return d.did(model.EffectFails, model.ServerError, model.LostReply)
}

// trail is what a loop does after its commit or its nack, such as the release of a lock.
type trail struct{ seen, steps int }

// awaitTrail learns the trail of each way through the loop from a quiet time, and then waits for just that.
func (d *delivery) awaitTrail(ctx context.Context, failed bool) {
	const learnsFrom, quietFor, lookEvery = 2, 30 * time.Millisecond, 200 * time.Microsecond
	l, way := d.of.suite.loop, fmt.Sprint(failed, d.points.Load())
	trace := d.Trace()
	for _, stop := range trace {
		way += statement.Kind(stop.Request) + d.of.withoutIDs(stop.Reply.Summary)
	}
	known := rig.Locked(&l.mu, func() trail { return l.trails[way] })
	first, steps, isUsual := len(trace)+int(d.points.Load()), 0, true
	for quiet := timeout.NewStopwatch(); ctx.Err() == nil && d.consumer.loop.Gone() == nil; timeout.Pause(ctx, lookEvery) {
		now, isIdle := d.progress()
		if quiet.Tick(time.Time{}); now-first > steps || !isIdle {
			steps, quiet.Quiet = now-first, 0
		}
		isUsual = !slices.ContainsFunc(d.Trace()[len(trace):], func(s *instance.Stop) bool { return s.Fault != plan.NoFault })
		isExpected := isUsual && known.seen >= learnsFrom
		if isIdle && isExpected && steps >= known.steps || quiet.Quiet > quietFor && (!isExpected || quiet.Quiet > instance.DefaultPatience/2) {
			break
		}
		if !isIdle {
			timeout.Pause(ctx, time.Millisecond)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if isUsual && known.seen < learnsFrom && ctx.Err() == nil && d.consumer.loop.Gone() == nil {
		l.trails[way] = trail{known.seen + 1, max(known.steps, steps)}
	}
}

// failures counts what may have made the loop try a message again.
func (x *execution) failures(message int) int {
	n := len(x.find(message, model.EffectFails, model.LostRequest, model.LostReply, model.LostLastReply))
	for _, d := range x.begun() {
		for _, stop := range d.Trace() {
			if d.delivers(message) && stop.Reply.Failed {
				n++
			}
		}
	}
	return n + len(slices.DeleteFunc(x.find(message, model.ServerError), func(e model.DeliveryEvent) bool { return e.Detail != model.ProviderUnavailable }))
}

// waitsForItsTurn reports whether the real broker would hold a message back, because it has handed out another one.
func (x *execution) waitsForItsTurn(s *plan.Step) bool {
	return slices.ContainsFunc(x.begun(), func(d *delivery) bool {
		k := d.parts[0].message
		return (k != s.Key || d.step.Nonce != s.Nonce) && !x.suite.loop.overlaps(k == s.Key) && (!d.IsOver() || !x.happened(k, model.Acknowledged))
	})
}
