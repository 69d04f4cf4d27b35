package handlertest

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
)

// settle lets every delivery end. Then it delivers each message until it is acknowledged or the kit's patience ends, and
// once more after that, because a broker may always repeat a message.
func (x *execution) settle(ctx context.Context) error {
	for d := x.nextToEnd(); d != nil; d = x.nextToEnd() {
		x.letGo(ctx, d)
	}
	for key := range x.plan.Keys {
		if x.hangs {
			break // each further delivery would hang, too
		}
		if !x.isAcknowledged(key + 1) {
			if err := x.deliverUntilDone(ctx, key+1, ""); err != nil {
				return err
			}
		}
		if x.hadEffect(key+1) && !isUndisturbed(x.plan) {
			if err := x.deliverUntilDone(ctx, key+1, model.AsCheck); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

func isFaultless(p *plan.Plan) bool {
	return !slices.ContainsFunc(p.Steps, func(s plan.Step) bool {
		return s.Fault != plan.NoFault || s.Held > 0 || s.Verb == plan.CrashStep
	})
}

// nextToEnd returns a delivery that has not returned; nil: there is none. Those that stand still come first, because the
// others may wait for them.
func (x *execution) nextToEnd() (next *delivery) {
	for _, d := range x.running {
		if d != nil && (next == nil || d.standsStill()) {
			next = d
		}
	}
	return next
}

// pace is the time between two deliveries of a message that the handler refuses, as a share of the lease. A faster pace
// would use up the attempts of a handler that counts them.
const pace = 1.2

// deliverUntilDone delivers a message until the handler returns nil. Its workers take turns. If nothing has gone wrong in the
// plan, the same worker gets the message each time: another one that keeps a lock has no excuse then.
func (x *execution) deliverUntilDone(ctx context.Context, key int, why string) error {
	worker := 0
	until, wait := time.Now().Add(x.suite.patience()), time.Duration(pace*float64(x.suite.Lease))
	for last := false; ; {
		if worker == 0 || !isFaultless(x.plan) {
			worker = len(x.plan.Zones) - x.numbers[key-1]%len(x.plan.Zones)
		}
		d, err := x.deliver(ctx, plan.Step{Worker: worker, Verb: model.Deliver, Key: key}, why)
		if err != nil {
			return err
		}
		x.wait(ctx, d)
		if x.isLastAcknowledged(key) {
			return nil
		}
		if last || d.gaveUp || x.hangs || ctx.Err() != nil {
			x.log(d, model.GivenUp, "")
			return ctx.Err()
		}
		if err := pause(ctx, wait); err != nil {
			return err
		}
		if x.suite.waitFor > 0 {
			wait = min(2*wait, time.Until(until)) // fewer attempts of a handler that counts them
		}
		last = time.Now().After(until)
	}
}

// isAcknowledged reports whether any delivery of a message was acknowledged: the broker has forgotten it then.
func (x *execution) isAcknowledged(key int) bool { return x.happened(key, model.Acknowledged) }

func (x *execution) isLastAcknowledged(key int) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	for i := len(x.events) - 1; i >= 0; i-- {
		if e := &x.events[i]; e.Message == key && e.Delivery == x.numbers[key-1] && e.What == model.Acknowledged {
			return true
		}
	}
	return false
}

// hadEffect reports whether a message has probably had its effect. Nothing but the end of the plan can tell this for sure.
func (x *execution) hadEffect(key int) bool {
	return x.happened(key, model.EffectApplied) || x.happened(key, model.EffectWritten) && x.isAcknowledged(key)
}

func (x *execution) happened(key int, what model.DeliveryStep) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	for i := range x.events {
		if x.events[i].Message == key && x.events[i].What == what {
			return true
		}
	}
	return false
}
