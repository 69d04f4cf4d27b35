package model

import (
	"context"
	"time"
)

// Store is the interface that every dedup store implements. A store may also implement the optional interfaces
// below ([Fencer], [EffectCommitter], [Releaser] and so on). The kit finds them by type assertion, and checks an
// invariant only if the store implements an interface that it needs.
//
// Rules for every method of every interface here:
//
//   - Each call is atomic per key. The key is the pair (consumer, messageID), compared byte for byte.
//   - Several goroutines and several processes may call at the same time.
//   - One call does its work once. Neither the store nor its database driver may retry a call, because the first
//     try may have taken effect although its reply was lost.
//   - [ErrFenced], [ErrNotFound] and [ErrRefused], also wrapped, prove that the call changed nothing. After any other
//     error the kit assumes that the call may have taken effect, unless the error is marked with [NoEffect].
//   - Input that the store cannot hold, such as an empty id, a lease ≤ 0 or a zero now, is refused with [ErrRefused].
type Store interface {
	// Begin claims a message for processing. The result depends on the record:
	//
	//   - No record: Begin creates a claim with Attempts 1 and returns it with true.
	//   - PROCESSING and the lease is over: Begin takes the claim over, with Attempts one higher and a new Token, and
	//     returns it with true.
	//   - PROCESSING and the lease still runs, DONE, or DEAD: Begin changes nothing and returns the record with false.
	//     This is no error.
	//
	// now is the caller's clock. The new lease ends at now+lease, and at exactly that instant the claim can be taken
	// over.
	Begin(ctx context.Context, consumer, messageID string, now time.Time, lease time.Duration) (Record, bool, error)

	// Complete makes a claimed message DONE, clears LeaseUntil and sets UpdatedAt to now. It must succeed for the
	// current owner while the lease runs. If there is no record, it returns [ErrNotFound]; see
	// [Contract.AcceptsMissing].
	//
	// Complete names no claim, so the store cannot tell a stale owner from the current one and may accept both.
	// Implement [Fencer] to refuse the stale owner.
	Complete(ctx context.Context, consumer, messageID string, now time.Time) error

	// Prune removes every DONE record whose UpdatedAt is earlier than before, and returns how many it removed. It keeps
	// PROCESSING records, even if their lease is over, and DEAD records; see [Contract.PurgesFailed].
	Prune(ctx context.Context, before time.Time) (int, error)
}

// Rebeginner lets a worker repeat a Begin whose reply was lost.
type Rebeginner interface {
	// BeginAs is [Store.Begin] with a nonce that names one delivery of the message, not a worker. If the current claim
	// was made with the same nonce and its lease still runs, BeginAs returns the unchanged record with true. In every
	// other case it behaves like Begin.
	BeginAs(ctx context.Context, consumer, messageID, nonce string, now time.Time, lease time.Duration) (Record, bool, error)
}

// Fencer completes a message by its claim, so that a stale owner is refused.
type Fencer interface {
	// CompleteClaim makes the message DONE if claim, a record that Begin returned, is still the current claim.
	//
	//   - Another worker took the claim over: [ErrFenced].
	//   - The record was pruned: [ErrNotFound] or [ErrFenced], also if the message was claimed again since.
	//   - The same claim completed the message before: nil, and the dedup window may start again. See [Contract.RefusesRepeat].
	//   - The lease is over, but no other worker took the claim over: the store may accept or refuse. Set
	//     [Contract.RefusesLate] if it always refuses.
	CompleteClaim(ctx context.Context, consumer, messageID string, claim Record, now time.Time) error
}

// EffectCommitter commits the consumer's effect and DONE in one transaction.
type EffectCommitter interface {
	// CommitEffect writes effect and makes the message DONE, or does neither. It accepts and refuses claims like
	// [Fencer.CompleteClaim]. If the same claim completed the message before, it returns nil and writes no second effect.
	CommitEffect(ctx context.Context, consumer, messageID string, claim Record, now time.Time, effect Effect) error
}

// ResultKeeper stores a result with DONE, for the duplicates that arrive later.
type ResultKeeper interface {
	// CompleteResult is [Fencer.CompleteClaim], and keeps result, which may hold any bytes. A later Begin returns it in
	// [Record.Result]. An empty result may come back as nil, but the message is DONE all the same.
	CompleteResult(ctx context.Context, consumer, messageID string, claim Record, now time.Time, result []byte) error
}

// Releaser gives a claim back before its lease is over, so that a failed message is retried soon.
type Releaser interface {
	// Release lets the message be claimed again from visibleAt on, or at once if visibleAt is in the past. It keeps
	// Attempts and may store reason in [Record.Reason]. See [Contract.ReleasesAtOnce] for a store without a delay. A claim that
	// was taken over changes nothing, and a DONE message stays DONE. Release may then return [ErrFenced] or nil.
	Release(ctx context.Context, consumer, messageID string, claim Record, now, visibleAt time.Time, reason string) error
}

// Extender prolongs a lease, as a heartbeat does.
type Extender interface {
	// Extend moves the end of the lease to now+lease and returns the record, with the same Token and Attempts. If the
	// lease ends later already, the store may keep that end. A claim that was taken over gets [ErrFenced].
	Extend(ctx context.Context, consumer, messageID string, claim Record, now time.Time, lease time.Duration) (Record, error)
}

// DeadLetterer gives up on a message, and lets it be processed again after the fix.
type DeadLetterer interface {
	// Bury makes the message DEAD and may store reason in [Record.Reason]. From then on Begin returns
	// false. A claim that was taken over gets [ErrFenced]. A DONE message stays DONE, whether Bury returns an error or not.
	Bury(ctx context.Context, consumer, messageID string, claim Record, now time.Time, reason string) error

	// Replay makes a DEAD message claimable at once and keeps its Attempts. Every earlier claim is stale from then on.
	// If the message is not DEAD, Replay changes nothing. It may then return nil or an error, such as [ErrNotFound].
	Replay(ctx context.Context, consumer, messageID string, now time.Time) error
}

// Reader reads a record.
type Reader interface {
	// Lookup returns the record and changes nothing. If there is no record, found is false.
	Lookup(ctx context.Context, consumer, messageID string) (record Record, found bool, err error)
}

// Inbox is a store without claims: it records the message and writes its effect in one transaction. It is an
// alternative to [Store].
type Inbox interface {
	// ApplyOnce records the message as DONE and writes effect, or does neither. If the message was recorded before, it
	// changes nothing and returns false without an error.
	ApplyOnce(ctx context.Context, consumer, messageID string, now time.Time, effect Effect) (applied bool, err error)

	// Prune is [Store.Prune].
	Prune(ctx context.Context, before time.Time) (int, error)
}

// State of a record.
type State string

// The states. The values are the words that many stores write into their state column.
const (
	Absent     State = ""           // there is no record
	Processing State = "PROCESSING" // a worker claimed the message and holds a lease
	Done       State = "DONE"       // the message was processed; Prune may remove the record
	Dead       State = "DEAD"       // the message is a dead letter; only Replay makes it claimable again

	// Mismatch is only an answer: Begin has refused a payload whose fingerprint differs from that of the record.
	Mismatch State = "MISMATCH"
)

// Record is what a store returns about one key. A field that the store does not keep stays zero, and the
// [Contract] says so. The time zone of an instant does not matter.
type Record struct {
	State State
	// Attempts is 1 at the first claim and one more at each takeover.
	Attempts int
	// LeaseUntil is the first instant at which the claim can be taken over. It is zero unless State is Processing.
	LeaseUntil time.Time
	// UpdatedAt is the now of the call that claimed or completed the message.
	UpdatedAt time.Time

	// Token identifies one claim. It must never be used again, even after Prune or a restart. If a store leaves it
	// empty, Attempts identifies the claim. It does not matter unless State is Processing.
	Token string
	// Reason is the reason given to Release or Bury.
	Reason string
	// Result is the result given to [ResultKeeper.CompleteResult].
	Result []byte
}

// Effect is one row of the kit's ledger. A store that commits effects writes it together with DONE.
type Effect struct {
	// ID is unique for each call, so a row found in the ledger names the call that wrote it. It may hold any bytes.
	ID      string
	Account string
	Amount  int64 // may be zero or negative
	_       struct{}
}
