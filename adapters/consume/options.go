package consume

import (
	"cmp"
	"errors"
	"fmt"
	"time"
)

// The defaults for zero fields of Options.
const (
	DefaultLease  = 30 * time.Second
	DefaultFinish = 10 * time.Second
	DefaultHold   = 20 // in leases, for HoldAtMost
)

// Options of a Loop. The zero value is ready to use: a lease of 30 s with a heartbeat, retries of a failed completion, and
// the server's time, as far as the store supports them. New returns an error if the store does not support an option that you set.
type Options struct {
	// Lease is how long a delivery holds a message, like the visibility timeout of SQS. It must be longer than the
	// handler takes, unless there is a heartbeat. After a crash the message waits for the rest of the lease. Default:
	// DefaultLease.
	Lease time.Duration
	// Now is the clock for the times that the loop passes to the store. The heartbeat and FinishWithin do not use it;
	// they always run in real time.
	//
	// Default: time.Now, plus the offset of the store's server if the store is a [ServerClock]. The loop reads that offset in New,
	// in the background once a minute, and before the next lease if the machine's clock has stepped. Pass time.Now to use the
	// machine's clock as it is.
	Now func() time.Time
	// FinishWithin is the time in which the loop completes, releases or buries a message. It continues with that after
	// the caller's context has ended, for example during a shutdown. Default: DefaultFinish.
	//
	// Within this time the loop retries a failed completion with a back-off, so that a restart of the server repeats no effect. The
	// store must be a Fencer. The retries end if the claim is lost, or if the store's client is closed.
	FinishWithin time.Duration
	// NoCompletionRetry lets the loop try each completion only once.
	NoCompletionRetry bool

	// Heartbeat is how often the loop extends the lease while the handler runs. The maximum is half the lease, so that
	// there is time for another try after a failed one. The store must be an Extender. Default for such a store: a third of the lease.
	//
	// If the claim is lost, or no extension succeeded for a whole lease, the handler's context is cancelled with
	// [ErrClaimLost] as its cause.
	//
	// If the caller's context ends, the heartbeat continues until the handler has returned. It always stops before the
	// message is completed. Each extension has the interval as its timeout; if the store ignores the timeout, Deliver
	// waits for the call to return.
	//
	// The heartbeat pauses during CommitTx of the Postgres store; see [Loop.DeliverCommitted].
	Heartbeat time.Duration
	// NoHeartbeat lets the lease end under a slow handler, although the store could extend it.
	NoHeartbeat bool
	// HoldAtMost is the longest time that a heartbeat extends one claim. After it the last lease runs out, so that a
	// handler that hangs does not hold its message forever. Minimum: one lease. Default: DefaultHold leases.
	HoldAtMost time.Duration

	// RetryIn turns on fast retries. If the handler fails with an [Unapplied] error, the loop releases the message, and
	// it can be claimed again after the returned delay. Use attempts to compute a backoff; it is 1 after the first
	// failure. After any other error, or if RetryIn is nil, the message waits for the end of its lease. The store must
	// be a Releaser.
	RetryIn func(attempts int) time.Duration
	// BuryAfter is the maximum number of attempts, like maxReceiveCount of SQS. When the last attempt fails, the
	// message becomes a dead letter. If a poison message kills its worker before the handler can fail, the next
	// delivery buries it without running the handler. Zero turns this off. The store must be a DeadLetterer and count
	// attempts.
	//
	// A message whose ID the store refuses is buried at once. Each Replay gives a dead letter one more attempt. The
	// package doc has the details of both.
	BuryAfter int
	_         struct{}
}

// applyDefaults fills in the defaults, and checks the options against the store and each other.
func (l *Loop) applyDefaults() error {
	o := &l.options
	if o.Lease <= 0 {
		o.Lease = DefaultLease
	}
	if o.FinishWithin <= 0 {
		o.FinishWithin = DefaultFinish
	}
	if o.Heartbeat == 0 && l.extender != nil && !o.NoHeartbeat {
		o.Heartbeat = o.Lease / 3
	}
	switch {
	case o.RetryIn != nil && l.releaser == nil:
		return fmt.Errorf("RetryIn: the store is not a Releaser: %w", errors.ErrUnsupported)
	case o.BuryAfter < 0:
		return fmt.Errorf("BuryAfter %d is negative", o.BuryAfter)
	case o.BuryAfter > 0 && l.burier == nil:
		return fmt.Errorf("BuryAfter: the store is not a DeadLetterer: %w", errors.ErrUnsupported)
	case o.Heartbeat < 0:
		return fmt.Errorf("Heartbeat %v is negative", o.Heartbeat)
	case o.Heartbeat == 0:
		if o.HoldAtMost != 0 {
			return fmt.Errorf("HoldAtMost %v without a Heartbeat", o.HoldAtMost)
		}
		return nil
	case o.NoHeartbeat:
		return fmt.Errorf("NoHeartbeat contradicts the Heartbeat of %v", o.Heartbeat)
	case l.extender == nil:
		return fmt.Errorf("Heartbeat: the store is not an Extender: %w", errors.ErrUnsupported)
	case o.Heartbeat > o.Lease/2:
		return fmt.Errorf("Heartbeat %v is more than half the lease %v", o.Heartbeat, o.Lease)
	}
	o.HoldAtMost = cmp.Or(o.HoldAtMost, DefaultHold*o.Lease)
	if o.HoldAtMost < o.Lease {
		return fmt.Errorf("HoldAtMost %v is shorter than the lease %v", o.HoldAtMost, o.Lease)
	}
	return nil
}
