package relaytest

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// These times decide only when the next step happens. A verdict depends on no time but the recovery time.
const (
	// firstEventTimeout is how long a relay may take for the first event of a test, unless RecoversWithin allows more.
	firstEventTimeout = 7 * time.Second
	// maxEarlyReturns is how often a relay may return before that event.
	maxEarlyReturns = 3
	// duplicateTimeout is how long a plan waits for the duplicate after a lost ack, to compare its id. A lease delays it.
	duplicateTimeout  = 5 * time.Second
	minPublishTimeout = 300 * time.Millisecond
)

// publishTimeout is how long a relay gets to publish the events that it can see. The kit cannot wait until they are published,
// because a correct relay may hold them back for a stalled writer.
func (x *execution) publishTimeout() time.Duration { return max(minPublishTimeout, 2*x.latency) }

// await reports whether the broker got all committed events before giveUp returned true. giveUp runs under x.Mu. Its
// argument says that nothing has moved for the limit.
func (x *execution) await(ctx context.Context, limit time.Duration, giveUp func(isLate bool) bool) (isDone bool) {
	var lookAt time.Duration
	x.Poll(ctx, func(w *timeout.Stopwatch) bool {
		x.Mu.Lock()
		isLate := giveUp(w.Quiet > limit)
		isUnsent := slices.ContainsFunc(x.events, func(e *event) bool { return e.waits() && e.sends == 0 })
		mayBeDone := !isUnsent && x.held == 0 && slices.ContainsFunc(x.events, (*event).waits)
		x.Mu.Unlock()
		isLookDue := w.Total >= lookAt && (mayBeDone || w.Quiet > time.Second)
		if isLate || isLookDue {
			x.look(ctx)
			lookAt = w.Total + min(w.Quiet/2, time.Second)
		}
		isDone = rig.Locked(&x.Mu, func() bool { return x.held == 0 && !slices.ContainsFunc(x.events, (*event).waits) })
		if !isDone && !isLate {
			x.AwaitsRecovery(ctx, w.Quiet, limit, "the relay publishes a committed event")
		}
		return isDone || isLate
	})
	return isDone
}

func (x *execution) catchUp(ctx context.Context) {
	isFirst := !x.hasRelays
	x.startRelays(ctx)
	if !x.isLearned {
		x.awaitFirst(ctx)
		return
	}
	limit := x.publishTimeout()
	if isFirst && !x.hasStalledWriter() {
		limit += time.Second // to connect
	}
	x.await(ctx, limit, func(isLate bool) bool { return x.held > 0 || isLate })
}

// awaitFirst says why a relay publishes nothing at all. That is a mistake in the test's set-up, and no violation.
func (x *execution) awaitFirst(ctx context.Context) {
	limit := max(firstEventTimeout, x.Config.Loop.Recovery)
	if x.await(ctx, limit, func(isLate bool) bool { return isLate || x.Returns >= maxEarlyReturns }) || x.Err(ctx) != nil {
		return
	}
	why := "its messages do not hold the event's ID; keep e.ID in the body, the key or a header"
	if len(x.published) == 0 {
		relay := x.relays()[0].Client
		why = cmp.Or(relay.PublishTrouble(), fmt.Sprintf("it has sent nothing that the broker has kept; if it polls less often than every %v, shorten that in the test", limit))
	}
	if last := rig.Locked(&x.Mu, func() string { return x.lastError }); last != "" {
		why += "; its last error: " + last
	}
	x.Fail("your relay has published no event: %s", why)
}

// letRecover waits until the relays have published all events, and then one that was written after the last fault.
func (x *execution) letRecover(ctx context.Context) {
	x.startRelays(ctx)
	giveUp := func(isLate bool) bool { return isLate && x.held == 0 }
	firedBeforeWrite := -1
	for x.await(ctx, x.recoveryTime(), giveUp) || x.excuseEventsBehindDeadLetters() {
		fired := rig.Locked(&x.Mu, func() int { return x.faultsFired })
		if fired == firedBeforeWrite {
			x.awaitEndOfRepeats(ctx)
			return
		}
		firedBeforeWrite = fired
		x.Poll(ctx, func(w *timeout.Stopwatch) bool {
			return w.Quiet > min(duplicateTimeout, x.Config.Recovery()) || !rig.Locked(&x.Mu, x.expectsDuplicate)
		})
		rig.Midway(ctx)
		x.write(ctx, x.newEvent("last"), plan.Step{})
	}
	x.restart(ctx)
}

// recoveryTime lets a relay prepare each event of a backlog before it sends the first one.
func (x *execution) recoveryTime() time.Duration {
	if !playscenes.IsBacklog(x.Plan) {
		return x.Config.Recovery()
	}
	const longestWork = 50 * time.Millisecond // a longer latency is taken for that of a poll
	perEvent := min(x.latency, longestWork)
	return x.Config.Recovery() + (time.Duration(len(x.Plan.Keys)) * perEvent).Round(time.Second)
}

func (x *execution) expectsDuplicate() bool {
	return slices.ContainsFunc(x.events, func(e *event) bool { return e.isAckLost })
}

// restart kills the relays, so that new ones start. If those publish the waiting events, the relay was stuck. Otherwise it has lost them.
func (x *execution) restart(ctx context.Context) {
	x.Mu.Lock()
	x.faultsDisabled = true
	for _, e := range x.overdueEvents() {
		x.Add(deliverylog.Event{Message: e.number, What: deliverylog.LoopStalled, Detail: x.recoveryTime().String()})
	}
	x.Mu.Unlock()
	for _, p := range x.relays() {
		p.Kill()
	}
	x.await(ctx, time.Second+x.publishTimeout(), func(isLate bool) bool { return isLate })
}
