package adapters

import (
	"context"
	"errors"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Store names the functions of a dedup store. It is a [ByKey], a [ByClaim] or an [Inbox]. [Database.Store] and [InMemory] make a
// [Harness] of it.
type Store interface {
	functions() (*functions, error)
}

// ByClaim is a store whose Begin returns a claim of type C, such as a token, a row or a status. The kit hands that claim to the
// other functions. It never calls a function that is nil.
//
// Set Begin, Complete or CompleteByKey, and one of Prune, TTL and Forever.
type ByClaim[C any] struct {
	// Begin claims the message for [Call.Lease], and reports whether the caller got the claim.
	Begin func(ctx context.Context, c Call) (claim C, granted bool, err error)
	// Complete makes the message DONE. It returns an error if another worker has taken the claim over. If it commits the effect,
	// too, call [Call.ApplyTx] in its transaction.
	Complete func(ctx context.Context, c Call, claim C) error
	// CompleteByKey is Complete for a store that does not look at the claim. See [ByKey] for what that costs.
	CompleteByKey func(ctx context.Context, c Call) error
	// Release gives the claim back, so that the message can be claimed at once.
	Release func(ctx context.Context, c Call, claim C) error
	// ReleaseAfter is Release for a store that holds the message back for a delay.
	ReleaseAfter func(ctx context.Context, c Call, claim C, delay time.Duration) error
	// Extend lets the claim last for [Call.Lease] from now on.
	Extend func(ctx context.Context, c Call, claim C) error

	// Done reports whether a Begin was refused because the message is DONE. Otherwise another worker holds it. With Done, ErrBusy
	// or ErrDone, the kit checks that the store tells the two apart.
	Done func(refused C) bool
	// ErrBusy and ErrDone are the errors with which Begin refuses a message that another worker holds, and one that is DONE. If
	// the store has one error for both, set both to it. If only one is set, a refusal without an error means the other.
	ErrBusy, ErrDone error

	// Prune removes the messages that were completed before the cut-off, and returns their number, or always zero.
	Prune func(ctx context.Context, before time.Time) (int, error)
	// TTL is the time after which the store forgets a DONE message by itself.
	TTL time.Duration
	// Forever says that the store never forgets a DONE message.
	Forever bool
	// Lease is the store's lease, if Begin takes none. All plans then use this one.
	Lease time.Duration

	// Close ends the store's own goroutines and connections. The kit closes the client that it has opened.
	Close func()
	// Contract has further facts about the store. The kit adds those that follow from the other fields.
	Contract model.Contract
	_        struct{}
}

// ByKey is a store whose Begin returns only whether it granted the claim. The fields are those of [ByClaim].
//
// Such a store cannot refuse a late owner: a worker that comes back after another one has taken its message over. Say in
// Contract.CompletesByKey why that is right for your store.
//
// Set Begin, Complete, and one of Prune, TTL and Forever.
type ByKey struct {
	Begin    func(ctx context.Context, c Call) (granted bool, err error)
	Complete func(ctx context.Context, c Call) error
	Release  func(ctx context.Context, c Call) error

	ErrBusy, ErrDone error

	Prune   func(ctx context.Context, before time.Time) (int, error)
	TTL     time.Duration
	Forever bool
	Lease   time.Duration

	Close    func()
	Contract model.Contract
	_        struct{}
}

// Inbox is a store without claims: it records the message and its effect in one transaction. The other fields are those of
// [ByClaim].
//
// Set Once, and one of Prune, TTL and Forever.
type Inbox struct {
	// Once records the message, and calls [Call.ApplyTx] in the same transaction. In memory it calls [Call.Apply]. For a duplicate
	// it returns false, or ErrDone.
	Once    func(ctx context.Context, c Call) (applied bool, err error)
	ErrDone error

	Prune   func(ctx context.Context, before time.Time) (int, error)
	TTL     time.Duration
	Forever bool

	Close    func()
	Contract model.Contract
	_        struct{}
}

// functions is any [Store] in one shape. A claim is a C of [ByClaim].
type functions struct {
	name string // of the struct, for errors

	begin         func(context.Context, Call) (claim any, granted bool, err error) // or Once
	complete      func(ctx context.Context, c Call, claim any) error
	completeByKey func(context.Context, Call) error
	release       func(ctx context.Context, c Call, claim any, delay time.Duration) error
	extend        func(ctx context.Context, c Call, claim any) error
	prune         func(context.Context, time.Time) (int, error)
	done          func(refused any) bool
	close         func()

	errBusy, errDone error
	ttl, lease       time.Duration
	contract         model.Contract

	forever, delays, keepsClaims, isInbox bool
}

func (s ByClaim[C]) functions() (*functions, error) {
	f := &functions{
		name: "ByClaim", complete: withClaim(s.Complete), completeByKey: s.CompleteByKey, extend: withClaim(s.Extend), prune: s.Prune, close: s.Close,
		errBusy: s.ErrBusy, errDone: s.ErrDone, ttl: s.TTL, lease: s.Lease, contract: s.Contract,
		forever: s.Forever, delays: s.ReleaseAfter != nil, keepsClaims: true,
	}
	if s.Begin != nil {
		f.begin = func(ctx context.Context, c Call) (any, bool, error) { return s.Begin(ctx, c) }
	}
	if s.Done != nil {
		f.done = func(refused any) bool { return s.Done(claimOf[C](refused)) }
	}
	switch {
	case s.Release != nil && s.ReleaseAfter != nil:
		return f, errors.New("ByClaim.Release and ReleaseAfter are both set; keep ReleaseAfter, which also gets a delay of zero")
	case s.Release != nil:
		f.release = func(ctx context.Context, c Call, claim any, _ time.Duration) error {
			return s.Release(ctx, c, claimOf[C](claim))
		}
	case s.ReleaseAfter != nil:
		f.release = func(ctx context.Context, c Call, claim any, delay time.Duration) error {
			return s.ReleaseAfter(ctx, c, claimOf[C](claim), delay)
		}
	}
	return f, f.validate()
}

func withClaim[C any](do func(context.Context, Call, C) error) func(context.Context, Call, any) error {
	if do == nil {
		return nil
	}
	return func(ctx context.Context, c Call, claim any) error { return do(ctx, c, claimOf[C](claim)) }
}

// claimOf also accepts nil, which a claim of an interface type may be.
func claimOf[C any](claim any) C {
	c, _ := claim.(C)
	return c
}

func (s ByKey) functions() (*functions, error) {
	f := &functions{
		name: "ByKey", begin: withoutClaim(s.Begin), completeByKey: s.Complete, prune: s.Prune, close: s.Close,
		errBusy: s.ErrBusy, errDone: s.ErrDone, ttl: s.TTL, lease: s.Lease, contract: s.Contract, forever: s.Forever,
	}
	if s.Release != nil {
		f.release = func(ctx context.Context, c Call, _ any, _ time.Duration) error { return s.Release(ctx, c) }
	}
	return f, f.validate()
}

func (s Inbox) functions() (*functions, error) {
	f := &functions{
		name: "Inbox", begin: withoutClaim(s.Once), prune: s.Prune, close: s.Close,
		errDone: s.ErrDone, ttl: s.TTL, contract: s.Contract, forever: s.Forever, isInbox: true,
	}
	return f, f.validate()
}

func withoutClaim(begin func(context.Context, Call) (bool, error)) func(context.Context, Call) (any, bool, error) {
	if begin == nil {
		return nil
	}
	return func(ctx context.Context, c Call) (any, bool, error) {
		granted, err := begin(ctx, c)
		return nil, granted, err
	}
}

// first names the field that gets a new message.
func (f *functions) first() string {
	if f.isInbox {
		return "Inbox.Once"
	}
	return f.name + ".Begin"
}

// tellsWhy reports whether a refusal says if the message is DONE or held.
func (f *functions) tellsWhy() bool { return f.done != nil || !errors.Is(f.errBusy, f.errDone) }

// ask calls Begin or Once. The state is Absent after a refusal that does not say why.
func (f *functions) ask(ctx context.Context, c Call) (claim any, granted bool, state model.State, err error) {
	claim, granted, err = f.begin(ctx, c)
	busy, done := err != nil && errors.Is(err, f.errBusy), err != nil && errors.Is(err, f.errDone)
	switch {
	case err != nil && !busy && !done:
		return nil, false, model.Absent, err
	case err == nil && granted:
		return claim, true, model.Processing, nil
	case !f.tellsWhy():
		return nil, false, model.Absent, nil
	case f.done != nil && busy == done:
		done = f.done(claim)
	case err == nil:
		done = f.errDone == nil
	}
	if done {
		return nil, false, model.Done, nil
	}
	return nil, false, model.Processing, nil
}
