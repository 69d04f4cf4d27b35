package adapters

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/model"
)

// validate returns an error that names the field to change.
func (f *functions) validate() error {
	fields := func(format string, a ...any) error { return fmt.Errorf(f.name+"."+format, a...) }
	switch c := f.contract; {
	case f.begin == nil:
		return errors.New(f.first() + " is not set")
	case !f.isOneCall() && f.complete == nil && f.completeByKey == nil:
		return fields("Complete is not set. If one call records the message together with its effect, use Inbox; if one call checks and marks it, use Marker; otherwise test the store in its handler")
	case f.ttl < 0:
		return fields("TTL is negative: %v", f.ttl)
	case f.errMismatch != nil && (errors.Is(f.errBusy, f.errMismatch) || errors.Is(f.errDone, f.errMismatch)):
		return fields("ErrMismatch also matches ErrBusy or ErrDone; let Begin return an error of its own for another payload")
	case c.ClaimIsMark && !f.isMarker:
		return fields("Contract.ClaimIsMark is set; use Marker instead")
	case f.lease < 0:
		return fields("Lease is negative: %v", f.lease)
	case f.prune == nil && f.ttl == 0 && !f.forever:
		return fields("Prune, TTL and Forever are all unset: say with one of them when the store forgets a DONE message")
	case f.forever && (f.prune != nil || f.ttl > 0):
		return fields("Forever is set beside Prune or TTL; keep the one that is true")
	case f.ttl > 0 && c.Window != 0 && c.Window != f.ttl:
		return fields("TTL is %v, but Contract.Window is %v; leave Window out", f.ttl, c.Window)
	case f.ttl > 0 && c.Redelivery >= f.ttl:
		return fields("TTL is %v, so a message that the broker redelivers after %v (Contract.Redelivery) has its effect again", f.ttl, c.Redelivery)
	case f.ttl == 0 && c.Retention == model.ByItself:
		return fields("TTL is not set, but Contract.Retention is ByItself; set TTL instead")
	case c.MaxAttempts > 0:
		return fields("Contract.MaxAttempts is set, but these functions cannot say that a message is DEAD: give the store under test no limit, or fill in a Harness")
	case f.lease > 0 && c.NoLease:
		return fields("Lease is set beside Contract.NoLease; keep the one that is true")
	case f.complete != nil && c.CompletesByKey != "":
		return fields("Complete gets the claim, so it must refuse a late owner, but Contract.CompletesByKey says that it cannot. If it ignores the claim, set CompleteByKey instead")
	}
	return nil
}

// In real time a plan has to tell before from after, and waits several times.
const (
	shortestRealTime = 250 * time.Millisecond
	longestRealLease = 5 * time.Second
	longestRealTTL   = 10 * time.Second // for a complete pass
)

// validateRealTime returns an error if plans cannot wait for the store's times.
func (f *functions) validateRealTime(sign otherClock) error {
	const why = "%s.%s is %v, but plans have to wait in real time, because %s: give the store under test %s"
	switch {
	case f.lease > longestRealLease, 0 < f.lease && f.lease < shortestRealTime:
		want := fmt.Sprintf("a lease from %v to %v", shortestRealTime, longestRealLease)
		if f.ttl > longestRealTTL {
			want += fmt.Sprintf(", and a TTL of at most %v", longestRealTTL)
		}
		return fmt.Errorf(why, f.name, "Lease", f.lease, sign, want)
	case 0 < f.ttl && f.ttl < shortestRealTime:
		return fmt.Errorf(why, f.name, "TTL", f.ttl, sign, fmt.Sprintf("a TTL of at least %v", shortestRealTime))
	}
	return nil
}

// usualPrecision spares a store the question whether it keeps milliseconds, or compares with < or <=. Neither harms a caller.
const usualPrecision = time.Millisecond

// statedContract adds the facts that follow from the fields. precision is that of the server's times.
func (f *functions) statedContract(precision time.Duration) model.Contract {
	c := f.contract
	c.Precision, c.MinLease = cmp.Or(c.Precision, max(precision, usualPrecision)), cmp.Or(f.lease, c.MinLease)
	c.NoAttempts, c.ReleasesAtOnce = true, c.ReleasesAtOnce || f.release != nil && !f.delays
	if f.isInbox {
		c.NoLease = true
	} else {
		c.NoTimes, c.NoRecord = true, !f.tellsWhy()
	}
	c.Cap = cmp.Or(f.cap, c.Cap)
	if f.isMarker { // its Prune also counts the marks of warm-ups
		c.ClaimIsMark, c.NoLease, c.PurgesFailed = true, true, f.prune != nil
	}
	if f.ttl > 0 {
		c.Retention, c.Window, c.ExpiresLate = model.ByItself, f.ttl, true
	}
	if c.Redelivery == 0 && 0 < c.Window && c.Window < 2*model.DefaultRedelivery {
		c.Redelivery = c.Window / 2
	}
	return c
}
