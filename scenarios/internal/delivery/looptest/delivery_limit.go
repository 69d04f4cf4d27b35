package looptest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// deliveryLimiter is an [adapters.Broker] that can give a message up.
type deliveryLimiter interface {
	// DeliveryLimit returns the highest one that the loop has declared; 0: none.
	DeliveryLimit(context.Context) int
}

// deliveryLimitScene is the scene in which a message fails until the broker gives it up. It has only one message, because each
// ack timeout would cost the others a delivery, too.
func deliveryLimitScene() playscenes.Scene {
	scene := sceneOf("a message failed until its delivery limit", 1, "publish k1; delivery-fault k1 fault="+string(plan.FailsUntilLimit))
	scene.IsSlow = true
	return scene
}

// minDeliveryLimitTimeout leaves a broker the time to show that it has dropped a message.
const minDeliveryLimitTimeout = 10 * time.Second

// reachLimit lets a message with the fault FailsUntilLimit fail until it has ended, or the recovery time is over.
func (x *execution) reachLimit(ctx context.Context) error {
	at := slices.IndexFunc(x.Plan.Steps, func(s plan.Step) bool { return s.Fault == plan.FailsUntilLimit })
	if at < 0 {
		return nil
	}
	m := rig.Locked(&x.Mu, func() *message { return x.messages[x.Plan.Steps[at].Key-1] })
	within := max(x.recoveryTime(), minDeliveryLimitTimeout)
	hasEnded := false
	x.keepFailing(ctx, within, "a failing message reaches its delivery limit", func(w *timeout.Stopwatch) bool {
		isSafe := !m.isOpen() || len(x.suite.outputs.deadLetters(m, x.elsewhere)) > 0
		hasEnded = !x.waits(m) && (isSafe || w.Quiet > longBackOff) // the loop may still work on the last delivery
		return hasEnded
	})
	if hasEnded {
		return nil
	}
	x.Mu.Lock()
	x.repair()
	x.missedLimit = true
	x.Mu.Unlock()
	x.suite.NotChecked(fmt.Sprintf("what happens at the delivery limit of %d, because a failing message had not ended after %v; "+
		"lower that limit or the back-off in the test, or raise RecoversWithin", x.suite.deliveryLimit, within))
	x.wait(ctx, longBackOff, m.hasEffect)
	return nil
}

// keepFailing lets ack timeouts run out, and repairs nothing. isOver runs under x.Mu, after each look at the messages.
func (x *execution) keepFailing(ctx context.Context, limit time.Duration, until string, isOver func(*timeout.Stopwatch) bool) {
	var lookAt, redeliverAt time.Duration
	x.Poll(ctx, func(w *timeout.Stopwatch) bool {
		if w.Quiet > x.suite.refusalTimeout() && w.Total > redeliverAt {
			x.redeliver(ctx)
			redeliverAt = w.Total + w.Quiet
		}
		if w.Total < lookAt {
			return false
		}
		lookAt = w.Total + quietPeriod/2
		x.Check("look at the messages", x.lookEverywhere(ctx))
		x.AwaitsRecovery(ctx, w.Total, limit, until)
		return rig.Locked(&x.Mu, func() bool { return isOver(w) }) || w.Total > limit
	})
}
