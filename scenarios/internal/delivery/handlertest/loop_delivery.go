package handlertest

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/solo"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file is one delivery to a consume loop: the message is published, and the loop acknowledges it, gives it back, or returns.

const (
	// trailsWithin is more than a loop needs between its commit and a deferred request. While the kit learns, it waits for longer.
	trailsWithin = 2 * time.Millisecond
	// mostMessages bounds what the broker of a consumer holds.
	mostMessages = 200
)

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
	if err := c.loop.Give(ctx, out); err != nil {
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
	isMoved := false
	if end.IsRejected || end.Published != nil {
		written, err := c.loop.Elsewhere(ctx)
		isMoved = err == nil && l.IsMoved(out, end.Published, written)
		if c.isSpent.CompareAndSwap(false, isMoved || err != nil); err != nil { // it must not read the copy
			return err
		}
	}
	if l.hasMoved.CompareAndSwap(false, isMoved); isMoved || l.Skips && d.of.failures(d.parts[0].message) > 1 {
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
	quiet, seen := timeout.NewStopwatch(), 0
	for {
		steps, isIdle := d.progress()
		if quiet.Tick(time.Time{}); steps > seen || !isIdle {
			seen, quiet.Quiet = steps, 0
		}
		if end, has := w.End(); has {
			d.lag = quiet.Quiet
			return end, nil
		}
		if quiet.Quiet > s.sleepsAfter(true) && quiet.Quiet > s.sleepsAfter(d.hasMetTrouble()) {
			s.loop.sleep.Store(true)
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
		return 6*commitsWithin + s.loop.StartsWithin/4
	case trouble:
		return instance.DefaultPatience*3/5 + 2*s.works + time.Duration(s.loop.lag.Load())
	}
	return 4*instance.DefaultPatience + 4*s.takes + s.loop.StartsWithin/4
}

// hasMetTrouble reports whether anything has gone otherwise than for a new message.
func (d *delivery) hasMetTrouble() bool {
	usual := d.of.suite.requests
	for i, stop := range d.Trace() {
		if stop.Reply.Lost || usual != nil && (i >= len(usual) || stop.Reply.Summary != usual[i].reply) {
			return true
		}
	}
	return d.did(model.EffectFails, model.ServerError, model.LostReply)
}

// awaitTrail waits for what a loop does after its commit or its nack, such as the release of a lock.
func (d *delivery) awaitTrail(ctx context.Context, failed bool) {
	s, c, within := d.of.suite, d.consumer, trailsWithin
	learns := !s.knowsUsual.Load() && !s.loop.trails.Load() && isFaultless(d.of.Plan) && d.of.fresh
	switch {
	case learns:
		within *= 10
	case c.loop.Gone() != nil, !failed && !s.loop.trails.Load() && !c.InTransaction():
		return
	}
	for before, _ := d.progress(); ctx.Err() == nil; {
		timeout.Pause(ctx, within)
		steps, isIdle := d.progress()
		if steps == before && isIdle {
			return
		}
		s.loop.trails.CompareAndSwap(false, !failed)
		before, within = steps, trailsWithin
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
