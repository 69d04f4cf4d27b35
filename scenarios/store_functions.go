package scenarios

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
)

// Store names the functions of a dedup store. It is a [ByClaim], a [ByKey], a [Marker] or an [Inbox], and each of these shows a literal
// to copy. Return it from the function that you pass to [Database.Store], [InMemory] or [OnServer].
//
// manual/store-reference.md says what the kit tries, and which answers it accepts.
type Store interface {
	functions() (*storefuncs.Functions, error)
}

// ByClaim is a [Store] whose Begin returns a claim of type C, such as a token, a row or a status. The kit hands that claim to
// the other functions. It never calls a function that is nil.
//
//	return scenarios.ByClaim[string]{
//		ErrBusy: errBusy, // Begin returns it while another worker has the message
//		Begin: func(ctx context.Context, c scenarios.Call) (token string, granted bool, err error) {
//			return store.Begin(ctx, c.Key(), c.Lease())
//		},
//		Complete: func(ctx context.Context, c scenarios.Call, token string) error {
//			return store.Complete(ctx, c.Key(), token)
//		},
//		Release: func(ctx context.Context, c scenarios.Call, token string) error {
//			return store.Release(ctx, c.Key(), token)
//		},
//		Prune: func(ctx context.Context, before time.Time) (removed int, err error) {
//			return store.Prune(ctx, before)
//		},
//	}
//
// Set Begin, Complete or CompleteByKey, and one of Prune, TTL and Forever. For a DONE message, Begin returns false or the error in
// ErrDone. If it refuses a held message in the same way, the test fails as inconclusive.
type ByClaim[C any] struct {
	// Begin claims the message for [Call.Lease], and reports whether the caller got the claim. If Complete stores
	// [Call.Result], Begin hands that of a DONE message to [Call.Replay].
	Begin func(ctx context.Context, c Call) (claim C, granted bool, err error)
	// Complete makes the message DONE. It returns an error if another worker has taken the claim over. If it commits the effect,
	// too, call [Call.ApplyTx] in its transaction.
	Complete func(ctx context.Context, c Call, claim C) error
	// CompleteByKey is Complete for a store that does not look at the claim. See [ByKey] for what that costs. If it calls
	// [Call.ApplyTx], it must skip the effect of a message that is DONE.
	CompleteByKey func(ctx context.Context, c Call) error
	// Release gives the claim back, so that the message can be claimed at once.
	Release func(ctx context.Context, c Call, claim C) error
	// ReleaseByKey is Release for a store that does not look at the claim. A worker calls it only once for a claim.
	ReleaseByKey func(ctx context.Context, c Call) error
	// ReleaseAfter is Release for a store that holds the message back for a delay.
	ReleaseAfter func(ctx context.Context, c Call, claim C, delay time.Duration) error
	// Extend lets the claim last for [Call.Lease] from now on.
	Extend func(ctx context.Context, c Call, claim C) error

	// Done reports whether a Begin was refused because the message is DONE. Otherwise another worker holds it.
	Done func(refused C) bool
	// ErrBusy and ErrDone are the errors with which Begin refuses a message that another worker holds, and one that is DONE. If
	// the store has one error for both, set both to it. If only one is set, a refusal without an error means the other.
	ErrBusy, ErrDone error
	// ErrMismatch is the error with which Begin refuses a key that comes again with another [Call.Fingerprint].
	ErrMismatch error

	// Prune removes the messages that were completed before the cut-off, and returns their number, or always zero.
	Prune func(ctx context.Context, before time.Time) (int, error)
	// TTL is the time after which the store may forget a DONE message. If a clean-up job deletes expired records, also set Prune
	// to that job, which may then ignore its cut-off. An expired record may block its key until the job runs, unless
	// Contract.Retention is ByItself.
	TTL time.Duration
	// Forever says that the store never forgets a DONE message.
	Forever bool
	// Cap is for a store of bounded size: it forgets no message before so many others have come. It is at least 100.
	Cap int
	// Lease is the store's lease, if Begin takes none. All plans then use this one.
	Lease time.Duration

	// Close ends the store's own goroutines and connections. The kit closes the client that it has opened.
	Close func()
	// Contract has further facts about the store. The kit adds those that follow from the other fields.
	Contract model.Contract
	_        struct{}
}

// ByKey is a [Store] whose Begin returns only whether it granted the claim. The fields are those of [ByClaim].
//
//	return scenarios.ByKey{
//		ErrBusy: errBusy, // Begin returns it while another worker has the message
//		Begin: func(ctx context.Context, c scenarios.Call) (granted bool, err error) {
//			return store.Begin(ctx, c.Key(), c.Lease())
//		},
//		Complete: func(ctx context.Context, c scenarios.Call) error {
//			return store.Complete(ctx, c.Key())
//		},
//		Release: func(ctx context.Context, c scenarios.Call) error {
//			return store.Release(ctx, c.Key())
//		},
//		TTL: 24 * time.Hour,
//	}
//
// Set Begin, Complete, and one of Prune, TTL and Forever. If Complete calls [Call.ApplyTx], it must skip the effect of a message
// that is already DONE.
//
// Such a store cannot refuse a worker that comes back after its lease, so the test has to [Accept] the risk [LateWorker].
type ByKey struct {
	Begin    func(ctx context.Context, c Call) (granted bool, err error)
	Complete func(ctx context.Context, c Call) error
	Release  func(ctx context.Context, c Call) error

	ErrBusy, ErrDone, ErrMismatch error

	Prune   func(ctx context.Context, before time.Time) (int, error)
	TTL     time.Duration
	Forever bool
	Cap     int
	Lease   time.Duration

	Close    func()
	Contract model.Contract
	_        struct{}
}

// Inbox is a [Store] that records a message and its effect in one transaction.
//
//	return scenarios.Inbox{
//		Once: func(ctx context.Context, c scenarios.Call) (applied bool, err error) {
//			return store.Once(ctx, c.Key(), func(tx *sql.Tx) error { return c.ApplyTx(ctx, tx) })
//		},
//		Prune: func(ctx context.Context, before time.Time) (removed int, err error) {
//			return store.Prune(ctx, before)
//		},
//	}
//
// Set Once, and one of Prune, TTL and Forever. The other fields are those of [ByClaim].
type Inbox struct {
	// Once records the message, and calls [Call.ApplyTx] in the same transaction. In memory it calls [Call.Apply]. For a duplicate
	// it returns false, or ErrDone.
	Once    func(ctx context.Context, c Call) (applied bool, err error)
	ErrDone error

	Prune   func(ctx context.Context, before time.Time) (int, error)
	TTL     time.Duration
	Forever bool
	Cap     int

	Close    func()
	Contract model.Contract
	_        struct{}
}

// Marker is a [Store] whose single call checks and marks a message, as SET NX does.
//
//	return scenarios.Marker{
//		Mark: func(ctx context.Context, c scenarios.Call) (isNew bool, err error) {
//			return store.Mark(ctx, c.Key())
//		},
//		Release: func(ctx context.Context, c scenarios.Call) error {
//			return store.Release(ctx, c.Key())
//		},
//		TTL: 24 * time.Hour,
//	}
//
// Set Mark, and one of Prune, TTL and Forever. The other fields are those of [ByClaim].
//
// A crash after the mark loses the message, so the test has to [Accept] the risk [CrashBlocksMessage].
type Marker struct {
	// Mark returns true to the first caller alone. For a duplicate it returns false, or ErrDone.
	Mark func(ctx context.Context, c Call) (isNew bool, err error)
	// Release removes the mark after the work has failed.
	Release func(ctx context.Context, c Call) error
	ErrDone error

	Prune   func(ctx context.Context, before time.Time) (int, error)
	TTL     time.Duration
	Forever bool
	Cap     int

	Close    func()
	Contract model.Contract
	_        struct{}
}
