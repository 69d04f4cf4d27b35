package adapters

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/effectonce/effectonce/model"
)

// observed is what a few calls show about a store before the plans run. It holds only design choices that harm no caller. If
// the store gives a wrong answer, that observation ends, and the plans report it.
type observed struct {
	facts        model.Contract
	commits      bool // Complete makes the effect
	byKeyEffect  effectPlacement
	keepsResults bool
	// passesRealTime makes Call.Now the real time. The store may mix Call.Now with another clock, so the two have to agree.
	passesRealTime bool
	ages           bool     // plans make the data older instead of waiting
	agesLeases     bool     // that also ends the leases, so plans never wait in real time
	gaps           []string // what a pass does not check
	grows          []string // the tables or keys that keep forgotten messages
	padding        string   // in front of each id
	infallible     string   // why plans cannot let the effect fail

	whyNotAged      string // what the check of ageing has seen; empty: it has passed, or was not needed
	bindsClaims     bool   // only the store that made a claim can use it
	jobIsIdle       bool   // Prune goes by the real clock, which the plans cannot move
	jobKeepsRecords bool   // an expired record has outlasted Prune

	storesKey      func(consumer, id string) error // see [handle.StoredKeys]
	unstorableKeys string
}

// effectPlacement says where a completion by key makes the effect.
type effectPlacement int

const (
	effectNotMade effectPlacement = iota
	effectInTransaction
	effectOutsideTransaction // the kit ignores it, because it cannot be atomic
)

// observer makes the calls that fill in [observed], in a namespace of its own.
type observer struct {
	*functions
	observed
	ledger   *ledger
	prefix   string
	size     func() (map[string]int, error) // nil: the kit cannot read the store's data
	values   func() (map[string]int, error) // see countValues; nil: the server has no tables
	age      func(by time.Duration) error   // nil: it cannot make them older
	reopen   func() (*functions, error)     // returns another worker's store
	messages int                            // numbers the ids

	endingByCallNow ending
	firstClaim      sync.Once

	canAgeTexts bool
	movesText   func(place string) bool // see [StoreServer.AgeTexts]; nil: the usual ageing applies

	isInMemory, hasFakeClock bool
	hasNoClaim               bool // Begin only looks, so it grants a message that another worker holds
}

// skipsTime reports whether a long wait takes no real time.
func (o *observer) skipsTime() bool {
	return o.facts.Clock != model.ServerClock || o.ages || o.hasFakeClock
}

// observe returns an error if the store cannot be tested with these functions.
func (o *observer) observe(ctx context.Context) error {
	if o.facts.AcceptsKey == nil {
		o.observeShortestID(ctx)
	}
	sign, err := o.observeLifecycle(ctx)
	if err != nil {
		needsRealTime := sign != "" && o.age == nil && !o.hasFakeClock
		if needsRealTime { // the next run would end with that refusal
			err = errors.Join(err, o.withRemedy(o.validateRealTime(sign)))
		}
		return err
	}
	if err := o.chooseClock(ctx, sign); err != nil {
		return err
	}
	if o.prune != nil {
		o.observeJob(ctx)
		o.observeCount(ctx)
		o.observePurge(ctx)
	}
	if err := o.observeOwner(ctx); err != nil {
		return err
	}
	o.observeSize(ctx)
	if o.padding != "" {
		o.gaps = append(o.gaps, fmt.Sprintf("short ids: %s refuses them, so each id begins with %q", o.beginName(), o.padding))
	}
	if o.lease > 0 {
		o.gaps = append(o.gaps, fmt.Sprintf("Lease: no other lease than %v was tried", o.lease))
	}
	if o.facts.AcceptsKey == nil {
		o.observeKeys(ctx)
	}
	if o.kind == kindInbox || o.commits {
		o.observeFailure(ctx)
	}
	return nil
}

// chooseClock decides whether the plans go by Call.Now or by the store's own clock.
func (o *observer) chooseClock(ctx context.Context, sign otherClockSign) error {
	if sign != "" || o.facts.Clock == model.ServerClock || o.hasFakeClock {
		return o.useOwnClock(ctx, cmp.Or(sign, "Contract.Clock is the server's"))
	}
	if o.jobHasOwnClock(ctx) {
		if o.tryOwnClock(ctx) {
			return nil
		}
		o.jobIsIdle = true
	}
	o.observePrecision(ctx)
	if o.facts.ClockError == 0 {
		o.facts.ClockError = min(o.facts.Precision, usualPrecision)
	}
	return nil
}

func (o *observer) useOwnClock(ctx context.Context, sign otherClockSign) error {
	o.passesRealTime = o.facts.Clock != model.ServerClock
	o.facts.Clock = model.ServerClock
	return o.chooseTime(ctx, sign)
}

// tryOwnClock is for a store that plans could also test by Call.Now. It changes nothing unless they can reach the end of its TTL.
func (o *observer) tryOwnClock(ctx context.Context) bool {
	if o.age == nil {
		return false
	}
	before := o.observed
	if o.useOwnClock(ctx, "") == nil && o.reachesTTL() {
		return true
	}
	o.observed = before
	return false
}

// reachesTTL reports whether the kit can let the store's TTL pass.
func (o *observer) reachesTTL() bool { return o.ttl <= longestRealTTL || o.skipsTime() }

// isGranted asks for a message again.
func (o *observer) isGranted(ctx context.Context, c Call, now time.Time) bool {
	c.now = now
	c.effect.effects = noEffect{}
	_, granted, _, _ := o.callBegin(ctx, c)
	return granted
}

// newCall returns a call about a new message.
func (o *observer) newCall() Call {
	o.messages++
	return Call{
		consumer: o.prefix + "orders",
		id:       o.padding + "first-" + strconv.Itoa(o.messages),
		now:      time.Now(),
		lease:    o.leaseNear(time.Minute),
		effect:   Message{effects: &offeredEffect{ledger: o.ledger}},
		used:     new(usedArguments),
	}
}

// leaseNear returns the wanted lease, unless the store has a fixed lease or a longer minimum.
func (o *observer) leaseNear(wanted time.Duration) time.Duration {
	if o.lease != 0 {
		return o.lease
	}
	return max(wanted, o.facts.MinLease)
}

// claimAndComplete reports whether both calls succeeded.
func (o *observer) claimAndComplete(ctx context.Context, c Call) bool {
	claim, granted, _, _ := o.callBegin(ctx, c)
	return granted && o.finish(ctx, c, claim) == nil
}

// claimAndObserveCompletion is claimAndComplete with [observer.observeCompletion] as its second step.
func (o *observer) claimAndObserveCompletion(ctx context.Context, c Call) bool {
	claim, granted, _, _ := o.callBegin(ctx, c)
	if !granted {
		return false
	}
	return o.isOneCall() || o.observeCompletion(ctx, c, claim)
}

// observeCompletion reports whether the owner could complete its message. It also notes whether the completion makes the
// effect, accepts a message without a record, and refuses a repeat.
func (o *observer) observeCompletion(ctx context.Context, c Call, claim any) bool {
	o.firstClaim.Do(func() { warnOfSecondUnlock(claim) })
	if o.completeByKey != nil {
		missing := o.newCall()
		missing.now = c.now
		if !o.facts.AcceptsMissing {
			o.facts.AcceptsMissing = o.observeCompletionByKey(ctx, missing)
		}
	}
	if o.complete == nil {
		return o.observeCompletionByKey(ctx, c)
	}
	effect := &offeredEffect{ledger: o.ledger}
	c.effect.effects = effect
	err := o.complete(ctx, c, claim)
	if effect.taken.Load() {
		o.commits = true
	}
	if err != nil {
		return false
	}
	if !o.facts.RefusesRepeat {
		c.effect.effects = noEffect{}
		repeatErr := o.complete(ctx, c, claim)
		o.facts.RefusesRepeat = repeatErr != nil
	}
	return true
}

// observeCompletionByKey reports whether that call succeeded, and notes where it makes the effect.
func (o *observer) observeCompletionByKey(ctx context.Context, c Call) bool {
	effect := &offeredEffect{ledger: o.ledger}
	c.effect.effects = effect
	appliedBefore := len(o.ledger.applied)
	err := o.completeByKey(ctx, c)
	if effect.taken.Load() {
		o.byKeyEffect = effectInTransaction
		if len(o.ledger.applied) > appliedBefore {
			o.byKeyEffect = effectOutsideTransaction
		}
	}
	return err == nil
}
