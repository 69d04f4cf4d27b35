package looptest

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
)

// A loop may acknowledge late or in batches, so the last messages of a plan may stay open. But once it has acknowledged a later
// message, a finished one has no such excuse.

// awaitSkippedAcks gives a skipped message a new consumer, the recovery time, one more message after it, and an orderly stop.
func (x *execution) awaitSkippedAcks(ctx context.Context) error {
	skipped := rig.Locked(&x.Mu, x.skippedMessages)
	if skipped == nil || x.learns != nil { // a run that learns a path gets no verdict
		return nil
	}
	if err := x.expireClaims(ctx); err != nil { // the last stop may have left one
		return err
	}
	x.Mu.Lock()
	x.Ending = false
	x.Returns = 0
	clear(x.eventCounts)
	x.Mu.Unlock()
	x.start(ctx, 1)
	allAreCommitted := func() bool {
		return x.isDone() && len(slices.DeleteFunc(slices.Clone(skipped), x.isCommitted)) == 0
	}
	// Each redelivery of a skipped message ends the loop's silence, so the limit is for the whole wait.
	areAcknowledged := recoveryWait{x: x, limit: x.recoveryTime(), done: allAreCommitted, isTotal: true}.await(ctx)
	earlier := rig.Locked(&x.Mu, func() int { return len(x.messages) })
	if !areAcknowledged {
		x.probe(ctx)
		x.awaitRecovery(ctx, x.recoveryTimeout(), x.isDone)
		x.wait(ctx, receiveTimeout, func() bool { return slices.ContainsFunc(x.messages[earlier:], x.isCommitted) })
	}
	x.awaitDeferred(ctx)
	x.shutDownAll(ctx)
	if err := errors.Join(x.closeAll(ctx), x.lookEverywhere(ctx)); err != nil {
		return err
	}

	x.Mu.Lock()
	defer x.Mu.Unlock()
	if slices.ContainsFunc(x.messages[earlier:], x.isCommitted) {
		x.noteUnacknowledged(skipped)
	} else if !areAcknowledged {
		x.suite.UntestedIf(true, "that each finished message is acknowledged: one stayed open, but so did the message after it, as in a batch")
	}
	return nil
}

// skippedMessages returns the finished messages of which the broker holds a copy, although a later message is acknowledged. The
// caller holds x.Mu.
func (x *execution) skippedMessages() (skipped []*message) {
	if !x.suite.Loop.Acks || slices.ContainsFunc(x.messages, x.waits) { // a message that waits for its effect is the worse finding
		return nil
	}
	var lastAcknowledged int64
	for _, m := range x.messages {
		for _, at := range m.copies {
			if !x.isHeldByBroker(at) {
				lastAcknowledged = max(lastAcknowledged, at.offset)
			}
		}
	}
	isSkipped := func(at position) bool { return x.isHeldByBroker(at) && at.offset < lastAcknowledged }
	for _, m := range x.messages {
		if slices.ContainsFunc(m.copies, isSkipped) {
			skipped = append(skipped, m)
		}
	}
	return skipped
}

func (x *execution) isHeldByBroker(at position) bool {
	return !x.reported[at.partition].Has(at.offset) && !x.committed[at.partition].Has(at.offset)
}

// noteUnacknowledged logs the messages that the broker still holds. The caller holds x.Mu.
func (x *execution) noteUnacknowledged(skipped []*message) {
	const detail = "message %d was still open after %v, further messages and an orderly stop"
	for _, m := range skipped {
		held := slices.IndexFunc(m.copies, x.isHeldByBroker)
		if held < 0 {
			continue
		}
		x.stalledUnclaimed = x.faultsFired == 0
		x.Add(deliverylog.Event{Message: m.number, What: deliverylog.Unacknowledged, Detail: fmt.Sprintf(detail, m.copies[held].offset, x.recoveryTime())})
	}
}
