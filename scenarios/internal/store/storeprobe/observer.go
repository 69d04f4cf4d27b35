package storeprobe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"strconv"
	"sync"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
)

// observer makes the calls that fill in [Observed], in a namespace of its own.
type observer struct {
	*storefuncs.Functions
	Observed
	ledger   *storefuncs.Ledger
	prefix   string
	size     func() (map[string]int, error)        // nil: the kit cannot read the store's data
	values   func() (map[string]int, error)        // see [Subject.Values]; nil: the server has no tables
	age      func(by time.Duration) error          // nil: it cannot make them older
	reopen   func() (*storefuncs.Functions, error) // returns another worker's store
	settled  func(context.Context) error           // see adapters.Harness; nil: the server has no transactions
	messages int                                   // numbers the ids

	endingByCallNow ending
	firstClaim      sync.Once

	canAgeTexts bool
	movesText   func(place string) bool // see StoreServer.AgeTexts; nil: the usual ageing applies

	isInMemory, hasFakeClock bool
	hasNoClaim               bool // Begin only looks, so it grants a message that another worker holds
}

// skipsTime reports whether a long wait takes no real time.
func (o *observer) skipsTime() bool {
	return o.Facts.Clock != model.ServerClock || o.Ages || o.hasFakeClock
}

// observe returns an error if the store cannot be tested with these functions.
func (o *observer) observe(ctx context.Context) error {
	if o.Facts.AcceptsKey == nil {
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
	if o.Prune != nil {
		o.observeJob(ctx)
		o.observeCount(ctx)
		o.observePurge(ctx)
	}
	o.observeLateEnd(ctx)
	if err := o.observeOwner(ctx); err != nil {
		return err
	}
	o.observeSize(ctx)
	if o.Padding != "" {
		o.Gaps = append(o.Gaps, fmt.Sprintf("short ids: %s refuses them, so each id begins with %q", o.BeginName(), o.Padding))
	}
	if o.Lease > 0 {
		o.Gaps = append(o.Gaps, fmt.Sprintf("Lease: no other lease than %v was tried", o.Lease))
	}
	if o.Facts.AcceptsKey == nil {
		o.observeKeys(ctx)
	}
	if o.Kind == storefuncs.KindInbox || o.Commits {
		o.observeFailure(ctx)
	}
	return nil
}

// chooseClock decides whether the plans go by Call.Now or by the store's own clock.
func (o *observer) chooseClock(ctx context.Context, sign otherClockSign) error {
	if sign != "" || o.Facts.Clock == model.ServerClock || o.hasFakeClock {
		return o.useOwnClock(ctx, cmp.Or(sign, "Contract.Clock is the server's"))
	}
	if o.jobHasOwnClock(ctx) {
		if o.tryOwnClock(ctx) {
			return nil
		}
		o.JobIsIdle = true
	}
	o.observePrecision(ctx)
	if o.Facts.ClockError == 0 {
		o.Facts.ClockError = min(o.Facts.Precision, storefuncs.UsualPrecision)
	}
	return nil
}

func (o *observer) useOwnClock(ctx context.Context, sign otherClockSign) error {
	o.PassesRealTime = o.Facts.Clock != model.ServerClock
	o.Facts.Clock = model.ServerClock
	return o.chooseTime(ctx, sign)
}

// tryOwnClock is for a store that plans could also test by Call.Now. It changes nothing unless they can reach the end of its TTL.
func (o *observer) tryOwnClock(ctx context.Context) bool {
	if o.age == nil {
		return false
	}
	before := o.Observed
	if o.useOwnClock(ctx, "") == nil && o.reachesTTL() {
		return true
	}
	o.Observed = before
	return false
}

// reachesTTL reports whether the kit can let the store's TTL pass.
func (o *observer) reachesTTL() bool { return o.TTL <= longestRealTTL || o.skipsTime() }

// isGranted asks for a message again.
func (o *observer) isGranted(ctx context.Context, c storefuncs.Call, now time.Time) bool {
	c.Now = now
	c.Effect = storefuncs.NoEffect{}
	_, granted, _, _ := o.CallBegin(ctx, c)
	return granted
}

// newCall returns a call about a new message.
func (o *observer) newCall() storefuncs.Call {
	o.messages++
	return storefuncs.Call{
		Consumer: o.prefix + "orders",
		ID:       o.Padding + "first-" + strconv.Itoa(o.messages),
		Now:      time.Now(),
		Lease:    o.leaseNear(time.Minute),
		Effect:   &storefuncs.OfferedEffect{Ledger: o.ledger},
		Used:     new(storefuncs.UsedArguments),
	}
}

// leaseNear returns the wanted lease, unless the store has a fixed lease or a longer minimum.
func (o *observer) leaseNear(wanted time.Duration) time.Duration {
	if o.Lease != 0 {
		return o.Lease
	}
	return max(wanted, o.Facts.MinLease)
}

// claimAndComplete reports whether both calls succeeded.
func (o *observer) claimAndComplete(ctx context.Context, c storefuncs.Call) bool {
	claim, granted, _, _ := o.CallBegin(ctx, c)
	return granted && o.Finish(ctx, c, claim) == nil
}

// claimAndObserveCompletion is claimAndComplete with [observer.observeCompletion] as its second step.
func (o *observer) claimAndObserveCompletion(ctx context.Context, c storefuncs.Call) bool {
	claim, granted, _, _ := o.CallBegin(ctx, c)
	if !granted {
		return false
	}
	return o.IsOneCall() || o.observeCompletion(ctx, c, claim)
}

// observeCompletion reports whether the owner could complete its message. It also notes whether the completion makes the
// effect, accepts a message without a record, and refuses a repeat.
func (o *observer) observeCompletion(ctx context.Context, c storefuncs.Call, claim any) bool {
	o.firstClaim.Do(func() { warnOfSecondUnlock(claim) })
	if o.CompleteByKey != nil {
		missing := o.newCall()
		missing.Now = c.Now
		if !o.Facts.AcceptsMissing {
			o.Facts.AcceptsMissing = o.observeCompletionByKey(ctx, missing)
		}
	}
	if o.Complete == nil {
		return o.observeCompletionByKey(ctx, c)
	}
	effect := &storefuncs.OfferedEffect{Ledger: o.ledger}
	c.Effect = effect
	err := o.Complete(ctx, c, claim)
	if effect.Taken.Load() {
		o.Commits = true
	}
	if err != nil {
		return false
	}
	if !o.Facts.RefusesRepeat {
		c.Effect = storefuncs.NoEffect{}
		repeatErr := o.Complete(ctx, c, claim)
		o.Facts.RefusesRepeat = repeatErr != nil
	}
	return true
}

// observeCompletionByKey reports whether that call succeeded, and notes where it makes the effect.
func (o *observer) observeCompletionByKey(ctx context.Context, c storefuncs.Call) bool {
	effect := &storefuncs.OfferedEffect{Ledger: o.ledger}
	c.Effect = effect
	appliedBefore := len(o.ledger.Applied)
	err := o.CompleteByKey(ctx, c)
	if effect.Taken.Load() {
		o.ByKeyEffect = EffectInTransaction
		if len(o.ledger.Applied) > appliedBefore {
			o.ByKeyEffect = EffectOutsideTransaction
		}
	}
	return err == nil
}

// guarded runs calls of the store. It returns an error if they panic, hang, or end their goroutine.
func guarded(ctx context.Context, calls func(context.Context) error) error {
	done := make(chan error, 1)
	go func() {
		err := errors.New("a function of the store ended its goroutine, as t.Fatal does; return an error instead")
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("the store panicked in its first calls: %v\n%s", p, debug.Stack())
			}
			done <- err
		}()
		err = calls(ctx)
	}()
	select {
	case err := <-done:
		if err != nil {
			return err
		}
		return ctx.Err()
	case <-ctx.Done():
		return fmt.Errorf("one of the store's first calls has not returned after %v", ObserveTimeout)
	}
}
