package adapters

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/model"
)

// This file takes one message from its first claim until the store forgets it. That shows whether the functions are plugged in
// correctly, and whether the store goes by Call.Now.

// otherClockSign is a sign that a lease or a DONE record does not end by Call.Now. Empty: there is none.
type otherClockSign string

const (
	claimStays  otherClockSign = "a claim was not taken over when Call.Now was an hour past its lease (a bug, if the store goes by that time)"
	doneStays   otherClockSign = "a DONE message was still refused when Call.Now was four TTLs later (a bug, if the store goes by that time)"
	prunesYoung otherClockSign = "Prune removed a message that was completed after the cut-off by Call.Now (a bug, if the store goes by that time)"
	ignoresNow  otherClockSign = "the store does not use Call.Now"
	tooSlow     otherClockSign = "the first calls were too slow to show which clock decides"
)

// lifecycleTries is how often the machine may stall for so long that a short lease or TTL ends by itself.
const lifecycleTries = 10

// observeLifecycle repeats runLifecycle until it was quick enough to be trusted. If it never is, that counts as a sign of
// another clock, because plans in real time suit every store.
func (o *observer) observeLifecycle(ctx context.Context) (sign otherClockSign, err error) {
	stated := o.facts
	for range lifecycleTries {
		o.facts = stated
		c := o.newCall()
		sign, err = o.runLifecycle(ctx, c)
		if err != nil {
			return sign, err
		}
		firstExpiry := c.lease
		if o.ttl != 0 {
			firstExpiry = min(c.lease, o.ttl)
		}
		if 2*time.Since(c.now) < firstExpiry {
			return sign, nil
		}
	}
	return tooSlow, nil
}

// runLifecycle claims a message, takes it over after its lease, completes it, and lets the store forget it. Only Call.Now
// moves between these steps. The message becomes DONE at least an hour ahead of every other clock.
func (o *observer) runLifecycle(ctx context.Context, c Call) (sign otherClockSign, err error) {
	started := c.now
	afterLease := started.Add(c.lease + time.Hour)
	effect := &offeredEffect{ledger: o.ledger}
	if o.isOneCall() {
		c.now = afterLease
		c.effect.effects = effect
	}
	claim, err := o.beginNew(ctx, c)
	if err != nil {
		return "", err
	}
	refusals := o.checkArguments(c.used, effect)
	if !o.isOneCall() {
		refusals = errors.Join(refusals, o.beginHeld(ctx, c), o.checkLease(c.used))
		if errors.Is(refusals, errWaits) {
			return "", refusals // each further call would wait, too
		}
		c.now = afterLease
		var completed bool
		sign, completed = o.takeOverAndComplete(ctx, &c, claim)
		if !completed {
			return sign, refusals // the plans report the completion
		}
	}
	refusals = errors.Join(refusals, o.beginDone(ctx, c))
	if refusals != nil || sign != "" {
		return sign, refusals
	}
	return o.observeForgetting(ctx, c, started), nil
}

// beginNew makes the first call about a message, and returns the claim.
func (o *observer) beginNew(ctx context.Context, c Call) (claim any, err error) {
	claim, granted, _, err := o.callBegin(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("%s failed for a new message: %w", o.beginName(), err)
	}
	if !granted {
		return nil, fmt.Errorf("%s refused a new message: it must return true if the caller is the first", o.beginName())
	}
	return claim, nil
}

// checkArguments returns an error if the first call has left out something without which a correct store would fail.
func (o *observer) checkArguments(used *usedArguments, effect *offeredEffect) error {
	switch {
	case !used.id.Load() || !used.consumer.Load():
		return fmt.Errorf("%s must pass Call.Key to the store, or both Call.Consumer and Call.ID", o.beginName())
	case o.kind == kindInbox && !effect.taken.Load():
		return fmt.Errorf("%s made no effect: call Call.ApplyTx in its transaction, or Call.Apply in memory"+orWrapper, o.beginName())
	case used.result.Load() && !o.isOneCall():
		return fmt.Errorf("%s uses Call.Result, which exists only in Complete", o.beginName())
	}
	return nil
}

// checkLease returns an error if the kit cannot know the length of the lease. A store without claims needs no lease here,
// because the plans report the missing claim.
func (o *observer) checkLease(used *usedArguments) error {
	leaseIsKnown := used.lease.Load() || o.lease > 0
	if leaseIsKnown || o.facts.NoLease || o.hasNoClaim {
		return nil
	}
	return fmt.Errorf("%s does not pass Call.Lease to the store: set %s.Lease to the store's own lease. "+
		"If a claim never ends, a worker that crashes blocks its message for ever; "+
		"Contract.NoLease states that, and needs the risk CrashBlocksMessage", o.beginName(), o.kind)
}

const (
	// heldTimeout is longer than any lease that plans wait for.
	heldTimeout = 3 * longestRealLease
	// longestHeldWait is how long Begin may wait for a message that another worker holds.
	longestHeldWait = time.Second
)

var errWaits = errors.New("waits")

// beginHeld calls Begin while the message is claimed. It returns an error if plans cannot work with the answer.
func (o *observer) beginHeld(outer context.Context, c Call) error {
	ctx, cancel := context.WithTimeout(outer, heldTimeout)
	defer cancel()
	started := time.Now()
	_, granted, _, err := o.callBegin(ctx, c)
	// If a store with tokens grants the message again, a lease of zero is the likelier cause.
	o.hasNoClaim = granted && o.complete == nil
	wasSlow := ctx.Err() == nil && time.Since(started) > longestHeldWait
	switch {
	case wasSlow && o.hasLongRealLease(c) && o.waitsAgain(outer):
		return fmt.Errorf("%s %w for seconds while another worker holds the message, and plans have thousands of such calls: "+
			"give the store under test a wait of some milliseconds, or none"+orWrapper, o.beginName(), errWaits)
	case ctx.Err() != nil:
		return fmt.Errorf("%s %w while another worker holds the message. If a claim is a lock or an open transaction, put the claim, "+
			"Call.ApplyTx and the completion into one Inbox.Once"+orWrapper, o.beginName(), errWaits)
	case err != nil:
		return fmt.Errorf("%s failed for a message that another worker holds; if that is its answer, set ErrBusy to this error, "+
			"and otherwise fix the store: %w", o.beginName(), err)
	case c.used.replay.Load() && !o.explainsRefusal():
		return fmt.Errorf("%s calls Call.Replay for a message that is not DONE; leave that call out, or set ErrBusy", o.beginName())
	}
	return nil
}

// hasLongRealLease reports whether the lease is too long to await, and ends by another clock than Call.Now.
func (o *observer) hasLongRealLease(c Call) bool {
	return o.lease > longestRealLease && !c.used.now.Load()
}

// waitsAgain repeats a slow Begin with a new message, to tell a store that waits from a machine that has stalled.
func (o *observer) waitsAgain(ctx context.Context) bool {
	c := o.newCall()
	_, _, _, _ = o.callBegin(ctx, c)
	claimedAt := time.Now()
	_, _, _, _ = o.callBegin(ctx, c)
	firstCallDuration := claimedAt.Sub(c.now)
	return time.Since(claimedAt) > longestHeldWait+2*firstCallDuration
}

// takeOverAndComplete gets a call whose time is past the lease. If the takeover is refused, the first claim completes the
// message. It may move c.now further.
func (o *observer) takeOverAndComplete(ctx context.Context, c *Call, claim any) (sign otherClockSign, completed bool) {
	if !o.facts.NoLease {
		successor, granted := o.takeOver(ctx, c)
		if granted {
			claim = successor
		} else {
			sign = claimStays
		}
	}
	completed = o.observeCompletion(ctx, *c, claim)
	o.keepsResults = c.used.result.Load()
	if o.keepsResults {
		o.facts.NoRecord = false
	}
	if !c.used.now.Load() && (sign != "" || !completed) {
		sign = ignoresNow
	}
	return sign, completed
}

func (o *observer) takeOver(ctx context.Context, c *Call) (claim any, granted bool) {
	claim, granted, _, _ = o.callBegin(ctx, *c)
	if !granted && o.lease > longestRealLease && c.used.now.Load() {
		// The store may go by Call.Now with a longer lease than it states. The plans show that bug, so it must not pass
		// for another clock.
		c.now = c.now.Add(4*o.ttl + farthestAgeing)
		claim, granted, _, _ = o.callBegin(ctx, *c)
	}
	return claim, granted
}

// beginDone calls Begin for a DONE message. The checks of what the store reads come after this call, because a store may need
// the fingerprint only for a duplicate.
func (o *observer) beginDone(ctx context.Context, c Call) error {
	_, _, state, err := o.callBegin(ctx, c)
	if err != nil {
		err = fmt.Errorf("%s failed for a message that is DONE; if that is its answer, set ErrDone: %w", o.beginName(), err)
	}
	return errors.Join(err, o.checkFingerprintUse(c.used), o.checkResultUse(c.used, state == model.Done))
}

// observeForgetting gets a message that was completed at c.now, which is an hour ahead of every other clock.
func (o *observer) observeForgetting(ctx context.Context, c Call, started time.Time) otherClockSign {
	switch {
	case o.forever, o.hasFakeClock: // that clock decides anyway
		return ""
	case !c.used.now.Load():
		return ignoresNow
	case o.prune != nil && o.prunesByOtherClock(ctx, c.now.Add(2*o.longAfter()), started.Add(o.longAfter()+time.Hour/2)):
		return prunesYoung
	case o.ttl == 0:
		return ""
	}
	now := c.now.Add(2 * o.longAfter())
	pass := func(d time.Duration) time.Time {
		now = now.Add(d)
		return now
	}
	o.endingByCallNow = o.observeEnding(ctx, pass, o.longAfter())
	if o.endingByCallNow == neverEnds {
		return doneStays
	}
	return ""
}
