package adapters

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/effectonce/effectonce/model"
)

// observed is what a few calls show about a store before the plans run. It holds only choices that harm no caller. If an answer
// is wrong, the observation ends, and the plans report it.
type observed struct {
	facts         model.Contract
	commits       bool // Complete makes the effect
	commitsByKey  bool // CompleteByKey makes it in its transaction
	ignoresEffect bool // CompleteByKey makes it outside of one
	keepsResults  bool
	// passesRealTime is for a store that may mix Call.Now with another clock. Both then agree.
	passesRealTime bool
	ages           bool // plans make the data older instead of waiting
	agesLeases     bool // and await no fraction of a second either
	gaps           []string
	grows          []string // the tables or keys that keep forgotten messages
	padding        string   // in front of each id
	infallible     string   // why plans cannot let the effect fail
}

// observer makes those calls, in a namespace of its own.
type observer struct {
	*functions
	observed
	ledger   *ledger
	prefix   string
	size     func() (map[string]int, error) // nil: the kit cannot read the store's data
	age      func(by time.Duration) error   // nil: it cannot make them older
	reopen   func() (*functions, error)     // returns another worker's store
	messages int

	isInMemory, hasFakeClock bool
	hasNoClaim               bool // Begin only looks, so it grants a message that another worker holds
}

// skipsTime reports whether a long wait takes no real time.
func (o *observer) skipsTime() bool {
	return o.facts.Clock != model.ServerClock || o.ages || o.hasFakeClock
}

func (o *observer) observe(ctx context.Context) error {
	if o.facts.AcceptsKey == nil {
		o.observeShortestID(ctx)
	}
	sign, err := o.observeLife(ctx)
	if err != nil {
		return err
	}
	if sign != "" || o.facts.Clock == model.ServerClock || o.hasFakeClock {
		o.passesRealTime, o.facts.Clock = o.facts.Clock != model.ServerClock, model.ServerClock
		if err := o.chooseTime(ctx, cmp.Or(sign, "Contract.Clock is the server's")); err != nil {
			return err
		}
	} else if o.facts.ClockError == 0 {
		o.facts.ClockError = min(o.facts.Precision, usualPrecision)
	}
	if o.prune != nil {
		o.observeCount(ctx)
		o.observePurge(ctx)
	}
	switch {
	case o.forever && o.facts.Cap == 0:
		o.gaps = append(o.gaps, "Forever: a store that keeps each DONE message grows without limit")
	case o.size == nil || o.forever || o.ttl > longestRealTTL && !o.skipsTime() || o.observeGrowth(ctx) != nil:
		o.gaps = append(o.gaps, "the store's size: data that no answer shows, such as an index of all keys, may grow for ever")
	default:
		o.gaps = append(o.gaps, "the store's size after failures, and inside a value or a key with a TTL")
	}
	if o.padding != "" {
		o.gaps = append(o.gaps, fmt.Sprintf("short ids: %s refuses them, so each id begins with %q", o.first(), o.padding))
	}
	if o.lease > 0 {
		o.gaps = append(o.gaps, fmt.Sprintf("Lease: no other lease than %v was tried", o.lease))
	}
	if o.facts.AcceptsKey == nil {
		o.observeKeys(ctx)
	}
	if o.isInbox || o.commits {
		o.observeFailure(ctx)
	}
	return nil
}

// newCall returns a call about a new message.
func (o *observer) newCall() Call {
	o.messages++
	return Call{
		consumer: o.prefix + "orders", id: o.padding + "first-" + strconv.Itoa(o.messages), now: time.Now(), lease: cmp.Or(o.lease, max(time.Minute, o.facts.MinLease)),
		effect: Message{effects: &offeredEffect{ledger: o.ledger}}, used: new(usedArguments),
	}
}

// handle claims and completes a message, and reports whether both succeeded.
func (o *observer) handle(ctx context.Context, c Call) bool {
	claim, granted, _, _ := o.ask(ctx, c)
	return granted && o.finish(ctx, c, claim) == nil
}

// lifeTries is how often the machine may stall for so long that a short lease or TTL ends by itself.
const lifeTries = 10

// otherClock is a sign that a lease or a DONE record does not end by Call.Now. Empty: there is none.
type otherClock string

const (
	claimStays  otherClock = "a claim was not taken over when Call.Now was an hour past its lease (a bug, if the store goes by that time)"
	doneStays   otherClock = "a DONE message was still refused when Call.Now was four TTLs later (a bug, if the store goes by that time)"
	prunesYoung otherClock = "Prune removed a message that was completed after the cut-off by Call.Now (a bug, if the store goes by that time)"
	ignoresNow  otherClock = "the store does not use Call.Now"
	tooSlow     otherClock = "the first calls were too slow to show which clock decides"
)

// observeLife takes doubt for a sign, because real time suits every store.
func (o *observer) observeLife(ctx context.Context) (sign otherClock, err error) {
	stated := o.facts
	for range lifeTries {
		o.facts = stated
		c := o.newCall()
		if sign, err = o.live(ctx, c); err != nil || 2*time.Since(c.now) < min(c.lease, cmp.Or(o.ttl, c.lease)) {
			return sign, err
		}
	}
	return tooSlow, nil
}

// live takes one message from its first claim to its end.
func (o *observer) live(ctx context.Context, c Call) (sign otherClock, err error) {
	started, effect := c.now, &offeredEffect{ledger: o.ledger}
	later := started.Add(c.lease + time.Hour)
	if o.isOneCall() {
		c.now, c.effect.effects = later, effect
	}
	claim, granted, _, err := o.ask(ctx, c)
	if err != nil {
		return "", fmt.Errorf("%s failed for a new message: %w", o.first(), err)
	}
	if !granted {
		return "", fmt.Errorf("%s refused a new message: it must return true if the caller is the first", o.first())
	}
	if err := o.checkArguments(c.used, effect); err != nil {
		return "", err
	}
	if !o.isOneCall() {
		if err := o.askForHeld(ctx, c); err != nil {
			return "", err
		}
		if err := o.checkLease(c.used); err != nil {
			return "", err
		}
		if c.now = later; !o.facts.NoLease {
			next, granted, _, _ := o.ask(ctx, c)
			if !granted && o.lease > longestRealLease && c.used.now.Load() { // the plans show a lease of the wrong length
				c.now = later.Add(4*o.ttl + farthestAgeing)
				next, granted, _, _ = o.ask(ctx, c)
			}
			if granted {
				claim = next
			} else {
				sign = claimStays
			}
		}
		completed := o.observeCompletion(ctx, c, claim)
		o.keepsResults = c.used.result.Load()
		o.facts.NoRecord = o.facts.NoRecord && !o.keepsResults
		if !c.used.now.Load() && (sign != "" || !completed) {
			sign = ignoresNow
		}
		if !completed {
			return sign, nil
		}
	}
	_, _, state, err := o.ask(ctx, c)
	if err != nil {
		return "", fmt.Errorf("%s failed for a message that is DONE; if that is its answer, set ErrDone: %w", o.first(), err)
	}
	if err := cmp.Or(o.observeFingerprint(c.used), o.observeResult(c.used, state == model.Done)); err != nil {
		return "", err
	}
	if sign != "" {
		return sign, nil
	}
	return o.observeForgetting(ctx, c, started), nil
}

// heldTimeout is longer than any lease that plans wait for.
const heldTimeout = 3 * longestRealLease

func (o *observer) askForHeld(outer context.Context, c Call) error {
	ctx, cancel := context.WithTimeout(outer, heldTimeout)
	defer cancel()
	asked := time.Now()
	_, granted, _, err := o.ask(ctx, c)
	o.hasNoClaim = granted && o.complete == nil // with a token, it is rather a lease of zero
	switch {
	case ctx.Err() == nil && time.Since(asked) > longestPoll && o.lease > longestRealLease && !c.used.now.Load() && o.pollsAgain(outer):
		return fmt.Errorf("%s waits for seconds while another worker holds the message, and plans have thousands of such calls: "+
			"give the store under test a wait of some milliseconds, or none", o.first())
	case ctx.Err() != nil:
		return fmt.Errorf("%s waits while another worker holds the message. If a claim is a lock or an open transaction, put the claim, "+
			"Call.ApplyTx and the completion into one Inbox.Once", o.first())
	case err != nil:
		return fmt.Errorf("%s failed for a message that another worker holds; if that is its answer, set ErrBusy to this error, and otherwise fix the store: %w", o.first(), err)
	case c.used.replay.Load() && !o.tellsWhy():
		return fmt.Errorf("%s calls Call.Replay for a message that is not DONE; leave that call out, or set ErrBusy", o.first())
	}
	return nil
}

const longestPoll = time.Second

// pollsAgain tells a Begin that waits from a machine that has stalled.
func (o *observer) pollsAgain(ctx context.Context) bool {
	c := o.newCall()
	_, _, _, _ = o.ask(ctx, c)
	asked := time.Now()
	_, _, _, _ = o.ask(ctx, c)
	return time.Since(asked) > longestPoll+2*asked.Sub(c.now)
}

// observeCount finds out whether Prune removes a message without counting it, as it does if the store's method returns only an error.
func (o *observer) observeCount(ctx context.Context) {
	c := o.newCall()
	claim, granted, _, _ := o.ask(ctx, c)
	if !granted || !o.isOneCall() && !o.observeCompletion(ctx, c, claim) {
		return
	}
	removed, err := o.prune(ctx, c.now.Add(time.Minute))
	if err == nil && removed == 0 {
		c.effect.effects = noEffect{}
		_, gone, _, _ := o.ask(ctx, c)
		o.facts.NoCount = o.facts.NoCount || gone
	}
}

// observePurge finds out whether Prune also removes a claim that was abandoned or released before the cut-off.
func (o *observer) observePurge(ctx context.Context) {
	if o.isInbox || o.facts.PurgesFailed || o.facts.NoCount {
		return
	}
	old := func() Call {
		c := o.newCall()
		if c.lease = cmp.Or(o.lease, max(shortestRealTime, o.facts.MinLease)); o.facts.Clock != model.ServerClock {
			c.now = c.now.Add(-c.lease - time.Hour)
		}
		return c
	}
	abandoned, released := old(), old()
	_, _, _, _ = o.ask(ctx, abandoned)
	if claim, granted, _, _ := o.ask(ctx, released); granted && o.release != nil {
		_ = o.release(ctx, released, claim, 0)
	}
	if o.facts.Clock == model.ServerClock && (abandoned.lease <= longestRealLease || o.skipsTime()) {
		o.pass(abandoned.lease + o.facts.Precision + shortestRealTime/2)
	}
	removed, _ := o.prune(ctx, time.Now())
	o.facts.PurgesFailed = removed > 0
}

// checkArguments returns an error if the first call has left out something without which a right store would fail.
func (o *observer) checkArguments(used *usedArguments, effect *offeredEffect) error {
	switch {
	case !used.id.Load() || !used.consumer.Load():
		return fmt.Errorf("%s must pass Call.Key to the store, or both Call.Consumer and Call.ID", o.first())
	case o.isInbox && !effect.taken.Load():
		return fmt.Errorf("%s made no effect: call Call.ApplyTx in its transaction, or Call.Apply in memory", o.first())
	case used.result.Load() && !o.isOneCall():
		return fmt.Errorf("%s uses Call.Result, which exists only in Complete", o.first())
	}
	return nil
}

// checkLease asks for no lease if the store has no claim. The plans report that.
func (o *observer) checkLease(used *usedArguments) error {
	if used.lease.Load() || o.lease > 0 || o.facts.NoLease || o.hasNoClaim {
		return nil
	}
	return fmt.Errorf("%s does not pass Call.Lease to the store: set %s.Lease to the store's own lease. "+
		"If a claim never ends, a worker that crashes blocks its message for ever; Contract.NoLease states that, and needs the risk CrashBlocksMessage", o.first(), o.name)
}

// completesByKey makes that call, and notes what it does with the effect.
func (o *observer) completesByKey(ctx context.Context, c Call) bool {
	effect := &offeredEffect{ledger: o.ledger}
	c.effect.effects = effect
	outside := len(o.ledger.applied)
	err := o.completeByKey(ctx, c)
	if effect.taken.Load() {
		o.ignoresEffect = len(o.ledger.applied) > outside
		o.commitsByKey = !o.ignoresEffect
	}
	return err == nil
}

// observeCompletion reports whether the owner could complete its message.
func (o *observer) observeCompletion(ctx context.Context, c Call, claim any) bool {
	if o.completeByKey != nil {
		missing := o.newCall()
		missing.now = c.now
		o.facts.AcceptsMissing = o.facts.AcceptsMissing || o.completesByKey(ctx, missing)
	}
	if o.complete == nil {
		return o.completesByKey(ctx, c)
	}
	effect := &offeredEffect{ledger: o.ledger}
	c.effect.effects = effect
	err := o.complete(ctx, c, claim)
	if o.commits = o.commits || effect.taken.Load(); err != nil {
		return false
	}
	c.effect.effects = noEffect{}
	o.facts.RefusesRepeat = o.facts.RefusesRepeat || o.complete(ctx, c, claim) != nil
	return true
}

// observeForgetting gets a message that was completed at c.now, which is an hour ahead of every other clock.
func (o *observer) observeForgetting(ctx context.Context, c Call, started time.Time) otherClock {
	if o.prune != nil && o.prunesByOtherClock(ctx, c.now, started.Add(time.Hour/2)) {
		return prunesYoung
	}
	if o.ttl == 0 {
		return ""
	}
	c.now = c.now.Add(4 * o.ttl)
	if _, forgotten, _, _ := o.ask(ctx, c); !forgotten {
		return doneStays
	}
	return ""
}

// prunesByOtherClock takes a new message, because a Prune that goes by the time of the first claim would remove the old one, too.
func (o *observer) prunesByOtherClock(ctx context.Context, now, cutOff time.Time) bool {
	if removed, _ := o.prune(ctx, cutOff); removed == 0 {
		return false
	}
	c := o.newCall()
	c.now = now
	if claim, granted, _, _ := o.ask(ctx, c); !granted || !o.isOneCall() && !o.observeCompletion(ctx, c, claim) {
		return true
	}
	removed, _ := o.prune(ctx, cutOff)
	return removed > 0
}
