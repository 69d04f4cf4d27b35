package looptest

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// letRecover lets the plan run until the loop has handled a message that was published after the last fault. Only a loop that returns
// or crashes is started again.
func (x *execution) letRecover(ctx context.Context) error {
	x.endsWaitAtRefusal = x.suite.hasLongLease()
	defer func() { x.endsWaitAtRefusal = false }()
	for ctx.Err() == nil {
		limit := x.recoveryTimeout()
		x.wait(ctx, quietPeriod, x.isDone)
		x.Mu.Lock()
		faults, mayRebalance := x.faultsSoFar(), x.mayRebalance
		x.mayRebalance = false
		x.Mu.Unlock()
		// A client fetches on until its next heartbeat, so a probe before that would say nothing.
		if mayRebalance && !x.awaitRecovery(ctx, limit, x.allConsume) {
			limit = min(limit, receiveTimeout)
		}
		rig.Midway(ctx)
		x.probe(ctx)
		if !x.awaitRecovery(ctx, limit, x.isDone) {
			x.noteStall()
			break
		}
		x.wait(ctx, commitTimeout, x.isAllPassed)
		if rig.Locked(&x.Mu, x.faultsSoFar) == faults {
			break // no fault came after the probe
		}
	}
	return nil
}

// faultsSoFar grows when a fault is injected, and when it meets traffic. The caller holds x.Mu.
func (x *execution) faultsSoFar() int {
	n := x.faultsFired
	for _, m := range x.messages {
		for _, f := range m.faults {
			if f.hit != nil && f.hit() {
				n++
			}
		}
	}
	return n
}

// recoveryTime outlasts a client's own timeout, if the plan leaves one of its requests without an answer.
func (x *execution) recoveryTime() time.Duration {
	if slices.ContainsFunc(x.Plan.Steps, breaksBrokerRequest) {
		return max(x.suite.recoveryTime(), new(config.Config).Recovery())
	}
	return x.suite.recoveryTime() + x.silentWork()
}

// recoveryTimeout is the recovery time, unless waiting for it would prove nothing more.
func (x *execution) recoveryTimeout() time.Duration {
	if x.stalled || x.suite.buffersMessages {
		return min(x.recoveryTime(), receiveTimeout)
	}
	return x.recoveryTime()
}

// noteStall logs the first good message that has waited in vain, and what the broker sees of the consumers. A dead letter may wait
// for a commit that comes only when the loop ends.
func (x *execution) noteStall() {
	aged := x.Aged()
	x.Mu.Lock()
	defer x.Mu.Unlock()
	if x.endsWaitAtRefusal && x.isRefused() {
		x.suite.NotChecked("what the running loop does while a long lease refuses its message; the kit stopped it, aged the data and started it again")
		return
	}
	at := slices.IndexFunc(x.messages, func(m *message) bool {
		return x.waits(m) && m.defect == "" && len(x.suite.outputs.deadLetters(m, x.elsewhere)) == 0
	})
	isExpected := x.stalled || x.suite.buffersMessages
	x.stalled = true
	if at < 0 || isExpected || !x.suite.isLearned {
		return
	}
	x.stalledUnclaimed = aged == 0 && !slices.ContainsFunc(x.messages, x.mayBeClaimed)
	x.Add(deliverylog.Event{Message: at + 1, What: deliverylog.LoopStalled, Detail: x.recoveryTime().String()})
	for _, c := range x.Running() {
		x.Add(deliverylog.Event{Worker: c.Env.Worker, What: deliverylog.BrokerSaw, Detail: c.Client.Seen()})
	}
}

// awaitDeferred gives the loop's own jobs the time that the test declares. A total does not show when they are done.
func (x *execution) awaitDeferred(ctx context.Context) {
	isDone := func() bool {
		return x.batch == nil && !slices.ContainsFunc(x.messages, func(m *message) bool { return m.isOpen() && m.defect == "" })
	}
	for left := x.suite.Config.DeferredWork; left > 0 && ctx.Err() == nil; left -= commitTimeout {
		if x.wait(ctx, commitTimeout, isDone) {
			return
		}
		x.Mu.Lock()
		x.repair()
		x.Mu.Unlock()
		x.Check("look at the messages", x.look(ctx))
	}
}

// awaitWorkAfterCommit is for a loop that commits first. If the end of the plan cut its work short, the plan's fault would get
// the blame for that loss. The scenes with a crash show it each time.
func (x *execution) awaitWorkAfterCommit(ctx context.Context) {
	if rig.Locked(&x.Mu, x.mayWorkAfterCommit) {
		x.wait(ctx, quietPeriod, func() bool { return !x.mayWorkAfterCommit() })
		x.Check("look at the messages", x.look(ctx))
	}
}

// mayWorkAfterCommit is false if a fault has hit a message that lacks its effect, because a wait would let a retry in memory hide
// that loss. The caller holds x.Mu.
func (x *execution) mayWorkAfterCommit() bool {
	explainsLoss := func(e deliverylog.Event) bool {
		return e.What.IsFault() && e.Message > 0 && x.isCommittedWithoutEffect(x.messages[e.Message-1])
	}
	return slices.ContainsFunc(x.messages, x.isCommittedWithoutEffect) && !slices.ContainsFunc(x.Events, explainsLoss)
}

// isCommittedWithoutEffect is false for a dead letter. The caller holds x.Mu.
func (x *execution) isCommittedWithoutEffect(m *message) bool {
	if !m.isOpen() || m.defect != "" {
		return false
	}
	return x.isCommitted(m) && len(x.suite.outputs.deadLetters(m, x.elsewhere)) == 0
}

// stop ends all consumers. After it, nobody has a message in memory.
func (x *execution) stop(ctx context.Context) error {
	x.awaitDeferred(ctx)
	x.awaitWorkAfterCommit(ctx)
	if rig.Locked(&x.Mu, x.hasLost) {
		x.killAll() // whoever still has the message in memory loses it
	} else {
		x.shutDownAll(ctx)
	}
	return errors.Join(x.closeAll(ctx), x.lookEverywhere(ctx))
}

// resetOffsets moves the group back to a message, if the plan says so. A lost message would come again by that, so the fault is
// left out if there is one.
func (x *execution) resetOffsets(ctx context.Context) error {
	x.Mu.Lock()
	defer x.Mu.Unlock()
	for _, m := range x.messages {
		for _, f := range m.faults {
			if f.Fault != plan.OffsetsReset || len(m.copies) == 0 {
				continue
			}
			at := m.copies[0]
			if x.hasLost() || !x.isFinishedUpTo(at) {
				continue
			}
			err := x.Broker.Rewind(ctx, at.partition, at.offset)
			switch {
			case errors.Is(err, errors.ErrUnsupported):
				x.ruleOutFault(f, "with these settings the broker cannot repeat an acknowledged message")
			case err != nil:
				return x.suite.Errorf("reset the offsets: %w", err)
			default:
				f.fired = true
				x.committed[at.partition] = adapters.Progress{Next: at.offset}
				x.reported[at.partition] = adapters.Progress{Next: at.offset}
				x.Add(deliverylog.Event{Message: m.number, What: deliverylog.OffsetsReset, Partition: at.partition, Offset: at.offset})
			}
		}
	}
	return nil
}

// isFinishedUpTo reports whether the group would skip nothing if it began again at this place. The caller holds x.Mu.
func (x *execution) isFinishedUpTo(at position) bool {
	for _, m := range x.messages {
		for _, c := range m.copies {
			if c.partition == at.partition && c.offset <= at.offset && !x.reported[at.partition].Has(c.offset) {
				return false
			}
		}
	}
	return true
}

// hasUnread reports whether a new consumer would get a message. The caller holds x.Mu.
func (x *execution) hasUnread() bool {
	return slices.ContainsFunc(x.messages, func(m *message) bool { return !m.isPassedIn(x.reported) || x.waits(m) })
}

// readUnread starts one more consumer, without faults, if something is left to read.
func (x *execution) readUnread(ctx context.Context) error {
	x.Mu.Lock()
	hasRest := x.hasUnread()
	x.faultsDisabled = true
	x.Ending = !hasRest
	x.Returns = 0
	clear(x.eventCounts)
	x.Mu.Unlock()
	if !hasRest {
		return nil
	}
	x.probe(ctx) // the loop comes to it after the messages that it has seen before
	x.start(ctx, 1)
	if !x.awaitRecovery(ctx, x.recoveryTimeout(), x.isDone) {
		x.noteStall()
	}
	x.wait(ctx, commitTimeout, x.isAllPassed)
	x.awaitDeferred(ctx)
	x.shutDownAll(ctx)
	return errors.Join(x.closeAll(ctx), x.lookEverywhere(ctx))
}
