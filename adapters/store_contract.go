package adapters

import (
	"errors"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/model"
)

// orWrapper ends the refusal of a store that may fit none of the four types.
const orWrapper = ". Or test the function that calls the store and does the work, with scenarios.Idempotent"

// validate returns an error that names each field to change.
func (f *functions) validate() error {
	var errs []error
	refuse := func(format string, a ...any) { errs = append(errs, fmt.Errorf(string(f.kind)+"."+format, a...)) }
	c := f.contract
	if f.begin == nil {
		errs = append(errs, errors.New(f.beginName()+" is not set"))
	}
	if !f.isOneCall() && f.complete == nil && f.completeByKey == nil {
		refuse("Complete is not set. If one call records the message together with its effect, use Inbox; " +
			"if one call checks and marks it, use Marker" + orWrapper)
	}
	if f.ttl < 0 {
		refuse("TTL is negative: %v", f.ttl)
	}
	if f.errMismatch != nil && (errors.Is(f.errBusy, f.errMismatch) || errors.Is(f.errDone, f.errMismatch)) {
		refuse("ErrMismatch also matches ErrBusy or ErrDone; let Begin return an error of its own for another payload")
	}
	if c.ClaimIsMark && f.kind != kindMarker {
		refuse("Contract.ClaimIsMark is set; use Marker instead")
	}
	if f.lease < 0 {
		refuse("Lease is negative: %v", f.lease)
	}
	if f.prune == nil && f.ttl == 0 && !f.forever {
		refuse("Prune, TTL and Forever are all unset: say with one of them when the store forgets a DONE message")
	}
	if f.forever && (f.prune != nil || f.ttl > 0) {
		refuse("Forever is set beside Prune or TTL; keep the one that is true")
	}
	if f.ttl > 0 && c.Window != 0 && c.Window != f.ttl {
		refuse("TTL is %v, but Contract.Window is %v; leave Window out", f.ttl, c.Window)
	}
	if f.ttl > 0 && c.Redelivery >= f.ttl {
		refuse("TTL is %v, so a message that the broker redelivers after %v (Contract.Redelivery) has its effect again", f.ttl, c.Redelivery)
	}
	if f.ttl == 0 && c.Retention == model.ByItself {
		refuse("TTL is not set, but Contract.Retention is ByItself; set TTL instead")
	}
	if c.MaxAttempts > 0 {
		refuse("Contract.MaxAttempts is set, but these functions cannot say that a message is DEAD: " +
			"give the store under test no limit, or fill in a Harness")
	}
	if f.lease > 0 && c.NoLease {
		refuse("Lease is set beside Contract.NoLease; keep the one that is true")
	}
	if f.complete != nil && c.CompletesByKey != "" {
		refuse("Complete gets the claim, so it must refuse a late owner, but Contract.CompletesByKey says that it cannot. " +
			"If it ignores the claim, set CompleteByKey instead")
	}
	return errors.Join(errs...)
}

// The limits for a store whose times pass in real time. A plan must be able to tell a call before the end of a lease or
// a TTL from one after it, and it waits for that end several times.
const (
	shortestRealTime = 250 * time.Millisecond
	longestRealLease = 5 * time.Second
	longestRealTTL   = 10 * time.Second // for a complete pass
)

// validateRealTime returns an error if plans cannot wait for the store's times.
func (f *functions) validateRealTime(sign otherClockSign) error {
	const why = "%s.%s is %v, but plans have to wait in real time, because %s: give the store under test %s"
	isTooShort := func(d time.Duration) bool { return 0 < d && d < shortestRealTime }
	switch {
	case f.lease > longestRealLease || isTooShort(f.lease):
		want := fmt.Sprintf("a lease from %v to %v", shortestRealTime, longestRealLease)
		if f.ttl > longestRealTTL {
			want += fmt.Sprintf(", and a TTL of at most %v", longestRealTTL)
		}
		return fmt.Errorf(why, f.kind, "Lease", f.lease, sign, want)
	case isTooShort(f.ttl):
		return fmt.Errorf(why, f.kind, "TTL", f.ttl, sign, fmt.Sprintf("a TTL of at least %v", shortestRealTime))
	}
	return nil
}

// usualPrecision is the finest default for Contract.Precision. So a store need not state that it keeps only milliseconds,
// or whether it compares with < or <=. Neither harms a caller.
const usualPrecision = time.Millisecond

// statedContract adds the facts that follow from the fields. precision is that of the server's times.
func (f *functions) statedContract(precision time.Duration) model.Contract {
	c := f.contract
	if c.Precision == 0 {
		c.Precision = max(precision, usualPrecision)
	}
	if f.lease != 0 {
		c.MinLease = f.lease
	}
	if f.cap != 0 {
		c.Cap = f.cap
	}
	c.NoAttempts = true
	if f.release != nil && !f.delaysRelease {
		c.ReleasesAtOnce = true
	}
	if f.kind == kindInbox {
		c.NoLease = true
	} else {
		c.NoTimes = true
		c.NoRecord = !f.explainsRefusal()
	}
	if f.kind == kindMarker {
		c.ClaimIsMark = true
		c.NoLease = true
		c.PurgesFailed = f.prune != nil // its Prune also counts the marks that the kit's warm-up calls leave
	}
	if f.ttl > 0 {
		c.Retention = model.ByItself
		c.Window = f.ttl
		c.ExpiresLate = true
	}
	// Redelivery must be shorter than Window, so a short window needs a shorter default.
	if c.Redelivery == 0 && 0 < c.Window && c.Window < 2*model.DefaultRedelivery {
		c.Redelivery = c.Window / 2
	}
	return c
}
