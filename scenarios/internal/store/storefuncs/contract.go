package storefuncs

import (
	"errors"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/model"
)

// OrWrapper ends the refusal of a store that may fit none of the four types.
const OrWrapper = ". Or test the function that calls the store and does the work, with scenarios.Idempotent"

// Validate returns an error that names each field to change.
func (f *Functions) Validate() error {
	var errs []error
	refuse := func(format string, a ...any) { errs = append(errs, fmt.Errorf(string(f.Kind)+"."+format, a...)) }
	c := f.Contract
	if f.Begin == nil {
		errs = append(errs, errors.New(f.BeginName()+" is not set"))
	}
	if !f.IsOneCall() && f.Complete == nil && f.CompleteByKey == nil {
		refuse("Complete is not set. If one call records the message together with its effect, use Inbox; " +
			"if one call checks and marks it, use Marker" + OrWrapper)
	}
	if f.TTL < 0 {
		refuse("TTL is negative: %v", f.TTL)
	}
	if f.ErrMismatch != nil && (errors.Is(f.ErrBusy, f.ErrMismatch) || errors.Is(f.ErrDone, f.ErrMismatch)) {
		refuse("ErrMismatch also matches ErrBusy or ErrDone; let Begin return an error of its own for another payload")
	}
	if c.ClaimIsMark && f.Kind != KindMarker {
		refuse("Contract.ClaimIsMark is set; use Marker instead")
	}
	if f.Lease < 0 {
		refuse("Lease is negative: %v", f.Lease)
	}
	if f.Prune == nil && f.TTL == 0 && !f.Forever {
		refuse("Prune, TTL and Forever are all unset: say with one of them when the store forgets a DONE message")
	}
	if f.Forever && (f.Prune != nil || f.TTL > 0) {
		refuse("Forever is set beside Prune or TTL; keep the one that is true")
	}
	if f.TTL > 0 && c.Window != 0 && c.Window != f.TTL {
		refuse("TTL is %v, but Contract.Window is %v; leave Window out", f.TTL, c.Window)
	}
	if f.TTL > 0 && c.Redelivery >= f.TTL {
		refuse("TTL is %v, so a message that the broker redelivers after %v (Contract.Redelivery) has its effect again", f.TTL, c.Redelivery)
	}
	if f.TTL == 0 && c.Retention == model.ByItself {
		refuse("TTL is not set, but Contract.Retention is ByItself; set TTL instead")
	}
	if f.Lease > 0 && c.NoLease {
		refuse("Lease is set beside Contract.NoLease; keep the one that is true")
	}
	if f.Complete != nil && c.CompletesByKey != "" {
		refuse("Complete gets the claim, so it must refuse a late worker, but Contract.CompletesByKey says that it cannot. " +
			"If it ignores the claim, set CompleteByKey instead")
	}
	return errors.Join(errs...)
}

// UsualPrecision is the finest default for Contract.Precision. So a store need not state that it keeps only milliseconds,
// or whether it compares with < or <=. Neither harms a caller.
const UsualPrecision = time.Millisecond

// StatedContract adds the facts that follow from the fields. precision is that of the server's times.
func (f *Functions) StatedContract(precision time.Duration) model.Contract {
	c := f.Contract
	if c.Precision == 0 {
		c.Precision = max(precision, UsualPrecision)
	}
	if f.Lease != 0 {
		c.MinLease = f.Lease
	}
	if f.Cap != 0 {
		c.Cap = f.Cap
	}
	c.NoAttempts = true
	if f.Release != nil && !f.DelaysRelease {
		c.ReleasesAtOnce = true
	}
	if f.Kind == KindInbox {
		c.NoLease = true
	} else {
		c.NoTimes = true
		c.NoRecord = !f.ExplainsRefusal()
	}
	if f.Kind == KindMarker {
		c.ClaimIsMark = true
		c.NoLease = true
		c.PurgesFailed = f.Prune != nil // its Prune also counts the marks that the kit's warm-up calls leave
	}
	if f.TTL > 0 {
		c.Retention = model.ByItself
		c.Window = f.TTL
		c.ExpiresLate = true
	}
	// Redelivery must be shorter than Window, so a short window needs a shorter default.
	if c.Redelivery == 0 && 0 < c.Window && c.Window < 2*model.DefaultRedelivery {
		c.Redelivery = c.Window / 2
	}
	return c
}
