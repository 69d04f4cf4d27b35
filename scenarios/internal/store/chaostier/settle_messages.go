package chaostier

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

const (
	// quietRounds bounds the rounds without faults. Each of them moves the time to the next delivery at least, and a
	// message needs two or three of them.
	quietRounds = 200
	// roundOfLatestRedelivery is when the time jumps to the broker's latest redelivery: a claim that was made by a clock
	// far ahead ends then.
	roundOfLatestRedelivery = 20
	never                   = -1

	settleLimit = 15 * time.Second
	settlePause = 20 * time.Millisecond
)

// settleMessages lets the broker go on without faults until every message is settled. Then it delivers each message
// once more, because a DONE message has to be recognized as a duplicate.
func (c *chaosRun) settleMessages(ctx context.Context) error {
	c.mu.Lock()
	clear(c.faults)
	clear(c.poisoned) // the handler is repaired
	c.mu.Unlock()
	if err := c.takeQuietRounds(ctx, roundOfLatestRedelivery); err != nil {
		return err
	}
	if c.settings.Class == plan.ClassAtRates || c.run.Sandbox.Target.Contract.LosesOnCrash && c.serverCrashed() {
		return nil // a second delivery would repair what the crash has lost
	}
	c.claimsAreOver()
	now := c.run.Now()
	for i, k := range c.run.Plan.Keys {
		if c.settings.EffectModes[i].HasStore() { // without a store the effect would happen again
			_ = c.broker.Redeliver(k, now)
		}
	}
	return c.takeQuietRounds(ctx, never) // no claim is left that could keep a message in flight
}

// takeQuietRounds takes rounds until no delivery is outstanding. If none is ready, the time moves to the next one. A
// handle may refuse calls for a while after a repair, so the bound does not depend on what is outstanding.
func (c *chaosRun) takeQuietRounds(ctx context.Context, latest int) error {
	for n := 0; n < quietRounds+len(c.run.Plan.Keys); n++ {
		if err := errors.Join(c.settleOpenCalls(ctx), c.replayDeadLetters(ctx)); err != nil {
			return err
		}
		if c.broker.Outstanding() == 0 && c.allFree() {
			return nil
		}
		if n == latest && !c.run.Clock.RealTime {
			if err := c.advance(ctx, max(c.run.Sandbox.Target.Contract.WithDefaults().Redelivery, c.farthestAhead())+c.settings.Lease); err != nil {
				return err
			}
		}
		if n == latest {
			c.claimsAreOver()
		}
		if next, waits := c.broker.Next(c.run.Now()); waits && next > c.run.Now()+c.settings.Tick {
			if err := c.advance(ctx, next-c.run.Now()-c.settings.Tick); err != nil {
				return err
			}
		}
		c.round.Add(1)
		before := c.operations()
		if err := c.takeRound(ctx); err != nil {
			return err
		}
		if c.everyCallFailed(before) { // give the handles time to recover
			timeout.Pause(ctx, run.RecoveryPause)
		}
		switch {
		case c.run.Hung() || c.workerErrors() != nil:
			return c.workerErrors()
		case !c.failsForGood():
		case n < latest:
			latest = n + 1 // perhaps a claim by a clock far ahead is all that makes the calls fail
		case n >= latest+failuresForGood:
			return nil
		}
	}
	return nil
}

// operations counts the operations so far.
func (c *chaosRun) operations() (n int) {
	c.run.Log.Do(func(h *history.History, _ []run.Note) { n = len(h.Operations) })
	return n
}

// everyCallFailed reports whether the server was called after the given number of operations, and no call succeeded.
func (c *chaosRun) everyCallFailed(since int) bool {
	failed, succeeded := 0, 0
	c.run.Log.Do(func(h *history.History, notes []run.Note) {
		for i := since; i < len(h.Operations); i++ {
			switch o := &h.Operations[i]; {
			case o.Kind == model.External || o.Kind == model.ServerCrash || o.Return == 0:
			case run.SaysBusy(o) && c.causeOf(h.Operations, notes, i) != nil:
				failed++
			case o.Answer.Outcome == model.OK:
				succeeded++
			default:
				failed++
			}
		}
	})
	return failed > 0 && succeeded == 0 && c.run.Sandbox.Target.Upstream != ""
}

// settleOpenCalls closes unknown outcomes, once nothing that was sent before can still take effect.
func (c *chaosRun) settleOpenCalls(ctx context.Context) error {
	target := c.run.Sandbox.Target
	if target.Upstream == "" || target.Settled == nil || !c.allFree() || !c.run.Log.AnyOpen(false) {
		return nil
	}
	if c.undrained = c.undrained || !c.drainConnections(ctx); c.undrained {
		return nil // the outcomes stay open for the rest of the run
	}
	until := time.Now().Add(settleLimit)
	for {
		err := c.run.Settle(ctx)
		if err == nil {
			break
		}
		if time.Now().After(until) || ctx.Err() != nil {
			return fmt.Errorf("scenarios: %s: Settled, after every fault was repaired: %w", target.Name, err)
		}
		timeout.Pause(ctx, settlePause) // a server that was just started may refuse connections
	}
	c.run.Log.CloseOpen()
	return nil
}

// drainConnections ends all connections if a store gave up waiting for an answer, because its request may still be on
// its way. Calls that fail by that are excused.
func (c *chaosRun) drainConnections(ctx context.Context) bool {
	if !c.run.Log.AnyOpen(true) {
		return true
	}
	f := &environmentFault{step: plan.Step{Fault: connectionsEnded}, breaksCalls: true, from: c.run.Log.Next()}
	c.environment = append(c.environment, f)
	c.run.BeginOutage()
	ending, cancel := context.WithTimeout(ctx, timeout.OfConnectionEnd)
	defer cancel()
	var err error
	for _, p := range c.run.Sandbox.Proxies() {
		err = errors.Join(err, p.Drain(ending))
	}
	return errors.Join(err, c.repair(ctx, func(other *environmentFault) bool { return other == f })) == nil
}

// connectionsEnded is a fault that no plan asks for.
const connectionsEnded plan.Fault = "connections-ended"

// replayDeadLetters delivers dead letters again, after the handler was repaired. It replays them in the store first if
// they are dead there.
func (c *chaosRun) replayDeadLetters(ctx context.Context) error {
	for _, m := range c.broker.Dead() {
		_ = c.broker.Replay(model.Key{Consumer: m.Consumer, ID: m.ID}, c.run.Now()) // fails if another copy was replayed before
	}
	if c.run.Sandbox.Target.Open == nil {
		return nil // a consumer looks after its own dead letters
	}
	for i, k := range c.run.Plan.Keys {
		key := i + 1
		if !c.dead[key] || c.replayed[key] {
			continue
		}
		h := c.consumers[0]
		if ready, err := c.open(ctx, h); err != nil || !ready || !h.free() {
			return err
		}
		// Once only: a message without attempts left may become a dead letter again at its next claim.
		c.replayed[key] = true
		if c.run.Sandbox.Handle(h.worker.Number).DeadLetterer == nil {
			continue
		}
		c.call(ctx, h, plan.Step{Worker: h.worker.Number, Verb: model.Replay, Key: key})
		delete(c.dead, key)
		_ = c.broker.Redeliver(k, c.run.Now())
	}
	return nil
}
