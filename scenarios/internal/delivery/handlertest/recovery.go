package handlertest

import (
	"context"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// An accepted cell excuses a repeat if one of its two deliveries has met the fault. So code that never deduplicates again after that
// fault shows only in two further deliveries, both without a fault.

const (
	// cleanDeliveries is two, because the first one may find no record of a delivery that has failed open.
	cleanDeliveries = 2
	// reconnectInterval spreads maxWarmUps deliveries over the time that a client with a backoff gets to reconnect.
	reconnectInterval = shortWait / maxWarmUps
)

// checkThatRepeatsEnd gives a finished message to each surviving worker, until that worker no longer repeats the effect. It
// skips schedules, because the scenes have each of their faults.
func (x *execution) checkThatRepeatsEnd(ctx context.Context, key int) error {
	if x.suite.Config.AcceptedCell(model.Doubled) == "" || x.Plan.IsSchedule() {
		return nil
	}
	for i, c := range x.consumers {
		if c == nil || c.IsDead() {
			continue
		}
		if err := x.deliverWhileRepeated(ctx, plan.Step{Worker: i + 1, Verb: model.Deliver, Key: key}); err != nil {
			return err
		}
	}
	return nil
}

func (x *execution) deliverWhileRepeated(ctx context.Context, step plan.Step) error {
	repeats, err := x.repeatsEachTime(ctx, step, cleanDeliveries)
	if !repeats || !x.happened(0, deliverylog.NetworkBroken, deliverylog.ServerCrashed) {
		return err
	}

	// No proxy sees a request that fails on a dead connection, so these deliveries count as failed by the store.
	for range maxWarmUps {
		timeout.Pause(ctx, reconnectInterval)
		if repeats, err := x.repeatsEachTime(ctx, step, 1); !repeats {
			return err
		}
	}
	x.lastDelivery().log(deliverylog.ReconnectOverdue, shortWait.String())
	_, err = x.repeatsEachTime(ctx, step, cleanDeliveries)
	return err
}

// repeatsEachTime ends at the first delivery without an effect.
func (x *execution) repeatsEachTime(ctx context.Context, step plan.Step, deliveries int) (bool, error) {
	for range deliveries {
		d, err := x.deliver(ctx, []plan.Step{step}, deliverylog.AsCheck)
		if err != nil {
			return false, err
		}
		if err := x.awaitRest(ctx); err != nil {
			return false, err
		}
		if !d.did(deliverylog.EffectApplied, deliverylog.KeyedEffect, deliverylog.EffectWritten) {
			return false, nil
		}
	}
	return true, nil
}
