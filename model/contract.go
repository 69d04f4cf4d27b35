package model

import (
	"cmp"
	"fmt"
	"strings"
	"time"
	"unicode"
)

// Contract states facts about one store that the kit needs to judge its answers. The zero Contract is the strictest
// one. Describe here how the store is meant to work. If it breaks an invariant and you accept that for now, add a
// [Waiver].
type Contract struct {
	// Clock says which clock decides about leases and the dedup window.
	Clock Clock
	// ClockError is the largest difference between the deciding clock and the kit's clock over one lease. Zero means
	// 50ms for ServerClock and none for CallerClock. A negative value means none. With CallerClock it may be at most
	// Precision, and lets the store decide either way at the very end of a lease or a window.
	ClockError time.Duration
	// Precision of the instants that the store keeps, such as time.Microsecond. Zero means 1ns. If two instants are
	// closer than this, the store may treat either one as the earlier.
	Precision time.Duration
	// MinLease is the shortest lease that the store supports. Zero means Precision.
	MinLease time.Duration
	// Window is the dedup window: how long a DONE record is kept after completion. Zero means 7 days.
	Window time.Duration
	// Redelivery is the longest time between two deliveries of one message by the broker. Zero means 1 day. It must be
	// shorter than Window, because a redelivery after the window repeats the effect.
	Redelivery time.Duration
	// Retention says whether Prune removes DONE records or the server does.
	Retention Retention

	NoLease         bool // a claim never expires, as in an inbox
	LeaseIsRecord   bool // the lease is the record's TTL: an expired claim leaves no record, and Attempts starts again at 1
	RefusesLate     bool // an owner is refused once its lease is over, even if no other worker took the claim over
	NoAttempts      bool // the store does not keep Record.Attempts
	NoTimes         bool // the store does not return Record.LeaseUntil and Record.UpdatedAt
	NoRecord        bool // Begin only says whether it granted the claim; NoAttempts and NoTimes follow from it
	NoCount         bool // Prune returns zero, however many records it has removed
	AcceptsMissing  bool // Complete returns nil if there is no record: it writes DONE, or changes nothing unless a claim has vanished
	RefusesRepeat   bool // a claim completes once: if it repeats its completion after a lost reply, it is refused
	MaxAttempts     int  // after this many attempts an expired claim becomes DEAD; zero means no limit
	TokenPerRecord  bool // tokens start again once Prune removed the record, as they do if Attempts is the token
	OrderedToken    bool // Record.Token is a decimal uint64 that increases with every claim of a key
	PruneAtMost     int  // a Prune stops after so many records, and else removes every old one; zero means no limit
	LosesOnCrash    bool // a crash or restart of the server may undo calls that it had acknowledged
	ReleasesAtOnce  bool // Release ignores visibleAt, so the message can be claimed at once; with NoAttempts it may delete the record
	ReleasesByKey   bool // Release names no owner, so a worker calls it only once for a claim
	WindowFromClaim bool // the dedup window counts from the record's first claim, so a Prune or the TTL may also remove a later claim
	ClaimIsMark     bool // Begin makes the message DONE at once, and Release removes it; adapters.Marker sets it
	Cap             int  // a message may be forgotten after so many others; zero means no limit
	PurgesFailed    bool // Prune or the TTL may also remove old failed records: released, DEAD, or abandoned after their lease
	ExpiresLate     bool // a TTL may take three windows instead of one and a half, as it does with a sweeper or two generations
	ExpiresInPrune  bool // a record may outlast its TTL, because only Prune removes it; package adapters sets it
	SharedNamespace bool // Prune also counts records of other namespaces, so its count is not checked

	// CompletesByKey says why it is right for this store that a late owner can complete a message that another worker
	// has taken over. Only a store that cannot refuse that owner needs it: one that implements none of [Fencer],
	// [EffectCommitter] and [ResultKeeper], so that a completion names the message but not the claim.
	CompletesByKey string

	// AcceptsKey returns an error for a key that the store cannot hold. Nil means that it holds every key.
	AcceptsKey func(consumer, messageID string) error
	// Waivers list the invariants that the store is known to break.
	Waivers []Waiver
	// Accepted lists the risks that the test accepts. The option scenarios.Accept adds one.
	Accepted []Acceptance
	_        struct{}
}

// Clock says which clock decides about leases and the dedup window.
type Clock int

// The clocks.
const (
	CallerClock Clock = iota // the now that the caller passes; every lease is checked to the instant
	ServerClock              // the server's clock; the store ignores now
)

// Retention says how DONE records are removed.
type Retention int

// The retentions.
const (
	UntilPruned Retention = iota // by Prune
	ByItself                     // by the server, once Contract.Window is over, as with a TTL
)

// Waiver accepts that a store breaks one invariant. Waive the narrowest invariant that covers the defect.
type Waiver struct {
	Invariant InvariantID
	Reason    string
	Until     time.Time // when the waiver expires; zero means never
}

// The defaults of a Contract's zero fields.
const (
	DefaultWindow     = 7 * 24 * time.Hour
	DefaultRedelivery = 24 * time.Hour
	DefaultClockError = 50 * time.Millisecond
	DefaultPrecision  = time.Nanosecond
)

// WithDefaults returns the contract with its zero fields replaced by their defaults, and with the facts that follow from
// others.
func (c Contract) WithDefaults() Contract {
	c.Precision = cmp.Or(c.Precision, DefaultPrecision)
	c.MinLease = cmp.Or(c.MinLease, c.Precision)
	c.Window = cmp.Or(c.Window, DefaultWindow)
	c.Redelivery = cmp.Or(c.Redelivery, DefaultRedelivery)
	if c.NoRecord {
		c.NoAttempts, c.NoTimes = true, true
	}
	switch {
	case c.ClockError < 0:
		c.ClockError = 0
	case c.ClockError == 0 && c.Clock == ServerClock:
		c.ClockError = DefaultClockError
	}
	return c
}

// Validate returns an error that names the first invalid field.
func (c Contract) Validate() error {
	c = c.WithDefaults()
	switch {
	case c.Clock != CallerClock && c.Clock != ServerClock:
		return fmt.Errorf("model: contract: Clock %d is neither CallerClock nor ServerClock", c.Clock)
	case c.Retention != UntilPruned && c.Retention != ByItself:
		return fmt.Errorf("model: contract: Retention %d is neither UntilPruned nor ByItself", c.Retention)
	case c.Precision < 0:
		return fmt.Errorf("model: contract: Precision %v is negative", c.Precision)
	case c.MinLease < 0:
		return fmt.Errorf("model: contract: MinLease %v is negative", c.MinLease)
	case c.Window < 0:
		return fmt.Errorf("model: contract: Window %v is negative", c.Window)
	case c.Redelivery < 0:
		return fmt.Errorf("model: contract: Redelivery %v is negative", c.Redelivery)
	case c.Window <= c.Redelivery:
		return fmt.Errorf("model: contract: Window %v is not longer than Redelivery %v: a redelivery after the window repeats the effect", c.Window, c.Redelivery)
	case c.MaxAttempts < 0:
		return fmt.Errorf("model: contract: MaxAttempts %d is negative", c.MaxAttempts)
	case c.Cap < 0:
		return fmt.Errorf("model: contract: Cap %d is negative", c.Cap)
	case c.PruneAtMost < 0:
		return fmt.Errorf("model: contract: PruneAtMost %d is negative", c.PruneAtMost)
	case c.CompletesByKey != "" && !saysSomething(c.CompletesByKey):
		return fmt.Errorf("model: contract: CompletesByKey is %q; it must say why a late worker may complete", c.CompletesByKey)
	}
	for i, w := range c.Waivers {
		if !w.Invariant.known() {
			return fmt.Errorf("model: contract: Waivers[%d] names the unknown invariant %q; model.Invariants lists them", i, w.Invariant)
		}
		if w.Reason == "" {
			return fmt.Errorf("model: contract: Waivers[%d] (%s) has no reason", i, w.Invariant)
		}
	}
	return c.validateAccepted()
}

// saysSomething reports whether a text can be a reason: it has at least one letter.
func saysSomething(reason string) bool { return strings.ContainsFunc(reason, unicode.IsLetter) }
