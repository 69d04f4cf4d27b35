package consume

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/model"
)

// unknownBegin is the error of a Begin without a reply. The claim may have been made for this delivery.
type unknownBegin struct {
	err              error
	loop             *Loop
	messageID, nonce string
	retried          atomic.Bool // the nonce was used for a second Begin
}

func (u *unknownBegin) Error() string { return u.err.Error() }
func (u *unknownBegin) Unwrap() error { return u.err }

// Again lets a delivery continue after the store's reply to Begin was lost. Pass it the error of a Deliver method. If
// ok is true, call the same method of the returned loop, for the same message:
//
//	result, err := loop.Deliver(ctx, id, handler)
//	if again, ok := consume.Again(err); ok {
//		result, err = again.Deliver(ctx, id, handler)
//	}
//
// If the lost Begin did claim the message, the returned loop finds that claim and runs the handler now. Otherwise it
// tries to claim the message as usual.
//
// ok is false for every other error, for an error that was wrapped since, and if the store is not a Rebeginner. Then
// wait for the redelivery, which may have to wait for the end of the lease.
//
// The returned loop works for this message only, and only once, because two deliveries with one claim would both run
// the handler. If its reply is lost too, pass the new error to Again. You decide whether and how often to retry; the
// loop never repeats a Begin by itself.
func Again(err error) (again *Loop, ok bool) {
	u, ok := err.(*unknownBegin) // not errors.As: a wrapped error may come from another loop that the handler used
	if !ok {
		return nil, false
	}
	l := *u.loop
	l.again = u
	return &l, true
}

// begin claims the message. until is when the lease ends by this machine's monotonic clock. It counts from the call,
// not from the reply, because the store may have made the claim at any moment in between.
func (l *Loop) begin(ctx context.Context, messageID string, called time.Time) (record model.Record, until time.Time, claimed bool, err error) {
	var nonce string
	switch {
	case l.again != nil:
		if l.again.messageID != messageID {
			return record, until, false, fmt.Errorf("consume: begin: the loop returned by Again is for another message: %w", model.ErrRefused)
		}
		if l.again.retried.Swap(true) {
			return record, until, false, fmt.Errorf("consume: begin: the loop returned by Again was already used: %w", model.ErrRefused)
		}
		nonce = l.again.nonce
	case l.rebeginner != nil:
		nonce = rand.Text() // a nonce identifies one delivery, so two deliveries never share a claim
	}

	now, lease := l.clock.now(), l.options.Lease
	if nonce != "" {
		record, claimed, err = l.rebeginner.BeginAs(ctx, l.consumer, messageID, nonce, now, lease)
	} else {
		record, claimed, err = l.store.Begin(ctx, l.consumer, messageID, now, lease)
	}
	if err != nil {
		err = fmt.Errorf("consume: begin: %w", err)
		if nonce != "" && model.OutcomeOf(err) == model.Unknown {
			err = &unknownBegin{err: err, loop: l, messageID: messageID, nonce: nonce}
		}
		return record, until, false, err
	}
	if claimed && (record.State == model.Done || record.State == model.Dead) {
		return record, until, false, fmt.Errorf("consume: begin: the store granted a claim on a message that is %s", record.State)
	}
	if left := record.LeaseUntil.Sub(now); l.again != nil && 0 < left && left < lease {
		lease = left // the first Begin made the claim, so its lease has been running since then
	}
	return record, called.Add(lease), claimed, nil
}
