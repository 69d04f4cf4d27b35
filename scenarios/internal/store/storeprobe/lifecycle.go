package storeprobe

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
)

// This file takes one message from its first claim until the store forgets it. That shows whether the functions are plugged in
// correctly, and whether the store goes by Call.Now.

// otherClockSign is a sign that a lease or a DONE record does not end by Call.Now. Empty: there is none.
type otherClockSign string

const (
	claimStays  otherClockSign = "a claim was not taken over when Call.Now was an hour past its lease (a bug, if the store uses that time)"
	doneStays   otherClockSign = "a DONE message was still refused when Call.Now was four TTLs later (a bug, if the store uses that time)"
	prunesYoung otherClockSign = "Prune removed a message that was completed after the cut-off by Call.Now (a bug, if the store uses that time)"
	ignoresNow  otherClockSign = "the store does not use Call.Now"
	tooSlow     otherClockSign = "the first calls were too slow to show which clock decides"
)

// lifecycleTries is how often the machine may stall for so long that a short lease or TTL ends by itself.
const lifecycleTries = 10

// observeLifecycle repeats runLifecycle until it was quick enough to be trusted. If it never is, that counts as a sign of
// another clock, because plans in real time suit every store.
func (o *observer) observeLifecycle(ctx context.Context) (sign otherClockSign, err error) {
	stated := o.Facts
	for range lifecycleTries {
		o.Facts = stated
		c := o.newCall()
		sign, err = o.runLifecycle(ctx, c)
		if err != nil {
			return sign, err
		}
		firstExpiry := c.Lease
		if o.TTL != 0 {
			firstExpiry = min(c.Lease, o.TTL)
		}
		if 2*time.Since(c.Now) < firstExpiry {
			return sign, nil
		}
	}
	return tooSlow, nil
}

// runLifecycle claims a message, takes it over after its lease, completes it, and lets the store forget it. Only Call.Now
// moves between these steps. The message becomes DONE at least an hour ahead of every other clock.
func (o *observer) runLifecycle(ctx context.Context, c storefuncs.Call) (sign otherClockSign, err error) {
	started := c.Now
	afterLease := started.Add(c.Lease + time.Hour)
	effect := &storefuncs.OfferedEffect{Ledger: o.ledger}
	if o.IsOneCall() {
		c.Now = afterLease
		c.Effect = effect
	}
	claim, err := o.beginNew(ctx, c)
	if err != nil {
		return "", err
	}
	o.IgnoresConsumer = !c.Used.Consumer.Load()
	refusals := o.checkArguments(c.Used, effect)
	if !o.IsOneCall() {
		wasSettled := o.isSettled(ctx)
		refusals = errors.Join(refusals, o.beginHeld(ctx, c))
		if refusals == nil && wasSettled && !o.isSettled(ctx) {
			o.Close = nil // it may wait for that transaction, as each further call would
			return "", fmt.Errorf("%s leaves its transaction open when it refuses a held message. Its locks keep each worker from that "+
				"message, which is then STUCK: end the transaction on each path, for example with a deferred Rollback", o.BeginName())
		}
		refusals = errors.Join(refusals, o.checkLease(ctx, c))
		if errors.Is(refusals, errWaits) {
			return "", refusals // each further call would wait, too
		}
		c.Now = afterLease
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

// rollbackTimeout is far more than a driver needs to end an abandoned transaction, also on a busy machine.
const rollbackTimeout = 5 * time.Second

// isSettled reports whether each transaction of the store ends. It is true if the kit cannot see them.
func (o *observer) isSettled(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, rollbackTimeout)
	defer cancel()
	return o.settled == nil || o.settled(ctx) == nil || ctx.Err() == nil
}

// beginNew makes the first call about a message, and returns the claim.
func (o *observer) beginNew(ctx context.Context, c storefuncs.Call) (claim any, err error) {
	claim, granted, _, err := o.CallBegin(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("%s failed for a new message: %w", o.BeginName(), err)
	}
	if !granted {
		return nil, fmt.Errorf("%s refused a new message: it must return true if the caller is the first", o.BeginName())
	}
	return claim, nil
}

// checkArguments returns an error if the first call has left out something without which a correct store would fail.
func (o *observer) checkArguments(used *storefuncs.UsedArguments, effect *storefuncs.OfferedEffect) error {
	switch {
	case !used.ID.Load():
		return fmt.Errorf("%s must pass Call.Key or Call.ID to the store", o.BeginName())
	case o.Kind == storefuncs.KindInbox && !effect.Taken.Load():
		return fmt.Errorf("%s made no effect: call Call.ApplyTx in its transaction, or Call.Apply in memory"+storefuncs.OrWrapper, o.BeginName())
	case used.Result.Load() && !o.IsOneCall():
		return fmt.Errorf("%s uses Call.Result, which exists only in Complete", o.BeginName())
	}
	return nil
}

// checkLease returns an error if the kit cannot know the length of the lease. A store without claims has none,
// and the plans report the missing claim.
func (o *observer) checkLease(ctx context.Context, claimed storefuncs.Call) error {
	leaseIsKnown := claimed.Used.Lease.Load() || o.Lease > 0
	if leaseIsKnown || o.Facts.NoLease {
		return nil
	}
	if o.hasNoClaim || o.claimNeverEnds(ctx, claimed) {
		o.Facts.NoLease = true
		return nil
	}
	return fmt.Errorf("%s does not pass Call.Lease to the store: set %s.Lease to the store's own lease. "+
		"If a claim never ends, a worker that crashes blocks its message for ever; "+
		"Contract.NoLease states that, and needs the risk CrashBlocksMessage", o.BeginName(), o.Kind)
}

// claimNeverEnds reports whether a claim is still there after months, by each clock that the kit can move, and after Prune. Ageing
// misses a time in a binary value, so such a claim may have a lease.
func (o *observer) claimNeverEnds(ctx context.Context, c storefuncs.Call) bool {
	if o.age == nil || o.countBinaryValues() > 0 {
		return false
	}
	if o.canAgeTexts {
		o.movesText = func(string) bool { return true }
		defer func() { o.movesText = nil }()
	}
	if o.age(farthestAgeing) != nil {
		return false
	}
	if o.Prune != nil {
		o.drain(ctx, time.Now())
	}
	return !o.isGranted(ctx, c, c.Now.Add(farthestAgeing))
}

const (
	// heldTimeout is longer than any lease that plans wait for.
	heldTimeout = 3 * longestRealLease
	// longestHeldWait is how long Begin may wait for a message that another worker holds.
	longestHeldWait = time.Second
)

var errWaits = errors.New("waits")

// beginHeld calls Begin while the message is claimed. It returns an error if plans cannot work with the answer.
func (o *observer) beginHeld(outer context.Context, c storefuncs.Call) error {
	ctx, cancel := context.WithTimeout(outer, heldTimeout)
	defer cancel()
	started := time.Now()
	c.Replayed = new(storefuncs.Replayed)
	_, granted, _, err := o.CallBegin(ctx, c)
	o.ReplaysIfHeld = !granted && c.Replayed.IsSet && !o.ExplainsRefusal()
	// If a store with tokens grants the message again, a lease of zero is the likelier cause.
	o.hasNoClaim = granted && o.Complete == nil
	wasSlow := ctx.Err() == nil && time.Since(started) > longestHeldWait
	switch {
	case wasSlow && o.hasLongRealLease(c) && o.waitsAgain(outer):
		return fmt.Errorf("%s %w for seconds while another worker holds the message, and plans have thousands of such calls: "+
			"give the store under test a wait of some milliseconds, or none"+storefuncs.OrWrapper, o.BeginName(), errWaits)
	case ctx.Err() != nil:
		return fmt.Errorf("%s %w while another worker holds the message. If a claim is a lock or an open transaction, put the claim, "+
			"Call.ApplyTx and the completion into one Inbox.Once"+storefuncs.OrWrapper, o.BeginName(), errWaits)
	case err != nil:
		return fmt.Errorf("%s failed for a message that another worker holds; if that is its answer, set ErrBusy to this error, "+
			"and otherwise fix the store: %w", o.BeginName(), err)
	case o.ReplaysIfHeld && len(c.Replayed.Result) > 0:
		return fmt.Errorf("%s calls Call.Replay with a result for a message that is not DONE; leave that call out, or set ErrBusy", o.BeginName())
	}
	return nil
}

// hasLongRealLease reports whether the lease is too long to await, and ends by another clock than Call.Now.
func (o *observer) hasLongRealLease(c storefuncs.Call) bool {
	return o.Lease > longestRealLease && !c.Used.Now.Load()
}

// waitsAgain repeats a slow Begin with a new message, to tell a store that waits from a machine that has stalled.
func (o *observer) waitsAgain(ctx context.Context) bool {
	c := o.newCall()
	_, _, _, _ = o.CallBegin(ctx, c)
	claimedAt := time.Now()
	_, _, _, _ = o.CallBegin(ctx, c)
	firstCallDuration := claimedAt.Sub(c.Now)
	return time.Since(claimedAt) > longestHeldWait+2*firstCallDuration
}

// takeOverAndComplete gets a call whose time is past the lease. If the takeover is refused, the first claim completes the
// message. It may move c.now further.
func (o *observer) takeOverAndComplete(ctx context.Context, c *storefuncs.Call, claim any) (sign otherClockSign, completed bool) {
	if !o.Facts.NoLease {
		successor, granted := o.takeOver(ctx, c)
		if granted {
			claim = successor
		} else {
			sign = claimStays
		}
	}
	completed = o.observeCompletion(ctx, *c, claim)
	o.KeepsResults = c.Used.Result.Load()
	if o.KeepsResults {
		o.Facts.NoRecord = false
	}
	if !c.Used.Now.Load() && (sign != "" || !completed) {
		sign = ignoresNow
	}
	return sign, completed
}

func (o *observer) takeOver(ctx context.Context, c *storefuncs.Call) (claim any, granted bool) {
	claim, granted, _, _ = o.CallBegin(ctx, *c)
	if !granted && o.Lease > longestRealLease && c.Used.Now.Load() {
		// The store may go by Call.Now with a longer lease than it states. The plans show that bug, so it must not pass
		// for another clock.
		c.Now = c.Now.Add(4*o.TTL + farthestAgeing)
		claim, granted, _, _ = o.CallBegin(ctx, *c)
	}
	return claim, granted
}

// beginDone calls Begin for a DONE message. The checks of what the store reads come after this call, because a store may need
// the fingerprint only for a duplicate.
func (o *observer) beginDone(ctx context.Context, c storefuncs.Call) error {
	_, _, state, err := o.CallBegin(ctx, c)
	if err != nil {
		err = fmt.Errorf("%s failed for a message that is DONE; if that is its answer, set ErrDone: %w", o.BeginName(), err)
	}
	return errors.Join(err, o.checkFingerprintUse(c.Used), o.checkResultUse(c.Used, state == model.Done))
}

// observeForgetting gets a message that was completed at c.now, which is an hour ahead of every other clock.
func (o *observer) observeForgetting(ctx context.Context, c storefuncs.Call, started time.Time) otherClockSign {
	switch {
	case o.Forever, o.hasFakeClock: // that clock decides anyway
		return ""
	case !c.Used.Now.Load():
		return ignoresNow
	case o.Prune != nil && o.prunesByOtherClock(ctx, c.Now.Add(2*o.longAfter()), started.Add(o.longAfter()+time.Hour/2)):
		return prunesYoung
	case o.TTL == 0:
		return ""
	}
	now := c.Now.Add(2 * o.longAfter())
	pass := func(d time.Duration) time.Time {
		now = now.Add(d)
		return now
	}
	o.endingByCallNow = o.observeEnding(ctx, pass, o.longAfter())
	if o.endingByCallNow == neverEnds {
		return doneStays
	}
	o.measureLateEnd(ctx, o.endingByCallNow, pass)
	return ""
}
