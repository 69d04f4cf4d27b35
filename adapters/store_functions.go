package adapters

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/adapters/internal/storefuncs"
	"github.com/effectonce/effectonce/model"
)

// Store names the functions of a dedup store. It is a [ByKey], a [ByClaim], a [Marker] or an [Inbox]. [Database.Store] and [InMemory] make a
// [Harness] of it.
//
// # What the kit tries
//
//   - Before the plans, it takes one message through the store. That shows which clock decides, whether it keeps whole seconds,
//     how a record ends, who owns a claim, whether Complete accepts a repeat or a missing record, whether Prune counts and removes
//     abandoned claims, and which keys Begin refuses. The report has these facts.
//   - Workers retry, and release in a defer. So the kit also presents a claim after it was completed, released or taken over.
//     That must not undo DONE, or end the claim of another worker. A release that names no owner is a worker's last call
//     by key, and the test can accept its risks. If a lock allows only one Unlock, test its caller with scenarios.Idempotent.
//   - Extend runs beside the owner's other calls. It is a violation if that makes the owner's Complete fail.
//   - On a server, the kit completes 16 messages and lets the store forget them. If a table or a key without a TTL has kept
//     them all, the test is inconclusive.
//   - A millisecond more or less is not judged. For a ByClaim, [Call.Now] moves by a microsecond between two calls on a
//     message, so the time can be the token.
//
// # What a store may answer
//
// These answers harm no caller, so they need no fact in the contract. They hold for a [model.Store], too.
//
//   - While another call on the message runs, Begin or Once may answer "busy" or fail, because the message comes again. On an
//     SQL server, any call may lose a deadlock or a serialization conflict.
//   - Begin may answer "busy" in place of an error, so a store may fail closed. It must never answer false or DONE instead.
//   - Begin may also answer PROCESSING, without further fields, while any other call runs, and for a DONE message until its last lease
//     is over. It may fail if a lease or a TTL ends on the server's clock during the call.
//   - Release may return nil to a stale or late owner, Bury for a message that has ended, and Replay for one that is not DEAD.
//     A later Begin checks that nothing changed.
//   - Release may return nil although a fault has broken its request. The message must then be free at the end of the lease.
//     Without a lease, as in a [Marker], it stays blocked, just as after an error.
//   - If the reply to an Extend is lost, a store without times may refuse the owner, because its token may have changed.
//   - A Begin or a completion by key that fails by a fault may give its own claim back.
//   - A repeated completion may start the dedup window again.
//   - A TTL may run late, and a duplicate may renew it. Begin must treat the message as new three windows after its last use,
//     and a pass says so if it takes more than one and a half. A [model.Store] gets three only with ExpiresLate. Until then a
//     worker's cache may call it DONE. Other calls may find the record for longer.
//   - A refusal needs only the state and a kept result, and Extend needs no record. Reasons, UpdatedAt of a claim, and the
//     attempts of a DONE record are not checked.
//
// A stale completion must fail, also if the record is gone or DONE, because its caller would keep its effect. A stale Extend
// must fail, because its caller would go on working. The count of a Prune must be true, because a cleaner that works in batches
// stops by it. So must a reported attempt, token or end of a lease, because callers give up, fence and wait by them.
type Store interface {
	functions() (*storefuncs.Functions, error)
}

// ByClaim is a store whose Begin returns a claim of type C, such as a token, a row or a status. The kit hands that claim to the
// other functions. It never calls a function that is nil.
//
// Set Begin, Complete or CompleteByKey, and one of Prune, TTL and Forever.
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

	// Done reports whether a Begin was refused because the message is DONE. Otherwise another worker holds it. With Done, ErrBusy
	// or ErrDone, the kit checks that the store tells the two apart.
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

// ByKey is a store whose Begin returns only whether it granted the claim. The fields are those of [ByClaim].
//
// Such a store cannot refuse a late owner: a worker that comes back after another one has taken its message over. Say with
// scenarios.Accept, or in Contract.CompletesByKey, why that is right for your store.
//
// Set Begin, Complete, and one of Prune, TTL and Forever.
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
	Cap     int

	Close    func()
	Contract model.Contract
	_        struct{}
}

// Marker is a store whose single call checks and marks a message, as SET NX does. The work follows the mark, so a crash loses the
// message: the test has to accept the risk CrashBlocksMessage. The other fields are those of [ByClaim].
//
// Set Mark, and one of Prune, TTL and Forever.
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
