// Package claimtrace lets the shipped stores tell the consume loop two facts that a record does not hold. The hooks
// travel in the context, like those of net/http/httptrace, so they also pass a user's wrapper around a store.
package claimtrace

import (
	"context"
	"sync/atomic"
)

// Origin says what a granted claim has replaced.
type Origin int32

// The origins.
const (
	Unreported Origin = iota // the store does not tell
	Expired                  // no record, or a claim whose lease has ended
	Reopened                 // a record without an owner: it was replayed or released
)

// originKey holds no message id, because a wrapper may rename the message.
type originKey struct{}

// OriginReport receives the origin of one claim. It is atomic, because a wrapper may call the store in another goroutine.
type OriginReport struct{ origin atomic.Int32 }

// Origin returns what the store has reported.
func (r *OriginReport) Origin() Origin { return Origin(r.origin.Load()) }

// WithOriginReport returns a context for one Begin of a message. The store fills in report before that Begin returns.
func WithOriginReport(ctx context.Context, report *OriginReport) context.Context {
	return context.WithValue(ctx, originKey{}, report)
}

// WantsOrigin reports whether the caller of Begin asks for the origin.
func WantsOrigin(ctx context.Context) bool {
	return ctx.Value(originKey{}) != nil
}

// ReportOrigin tells the caller of Begin whether the record had been reopened.
func ReportOrigin(ctx context.Context, reopened bool) {
	report, wanted := ctx.Value(originKey{}).(*OriginReport)
	if !wanted {
		return
	}
	if reopened {
		report.origin.Store(int32(Reopened))
		return
	}
	// If a wrapper retries Begin, the second try finds the claim of the first. It must not overwrite Reopened.
	report.origin.CompareAndSwap(int32(Unreported), int32(Expired))
}

// Claim identifies one claim. A handler may use its context for other claims, too.
type Claim struct{ Consumer, MessageID, Token string }

// LockWatcher learns when a transaction locks the record of a claim. A takeover and an Extend wait for that lock.
type LockWatcher interface {
	// Locked is called once the transaction holds the lock and has found the claim current.
	Locked()
	// Aborted is called if that transaction ends without a confirmed commit. It may call the store.
	Aborted()
}

type watcherKey struct{ token string }

type watchedClaim struct {
	Claim
	watcher LockWatcher
}

// WithLockWatcher returns a context for the handler of a claim.
func WithLockWatcher(ctx context.Context, claim Claim, watcher LockWatcher) context.Context {
	return context.WithValue(ctx, watcherKey{claim.Token}, watchedClaim{claim, watcher})
}

// LockWatcherOf returns the watcher of a claim, or one that does nothing. Beside the token, either the consumer or the
// message id has to match, because a wrapper may have renamed the other.
func LockWatcherOf(ctx context.Context, claim Claim) LockWatcher {
	watched, ok := ctx.Value(watcherKey{claim.Token}).(watchedClaim)
	if ok && (watched.Consumer == claim.Consumer || watched.MessageID == claim.MessageID) {
		return watched.watcher
	}
	return noWatcher{}
}

type noWatcher struct{}

func (noWatcher) Locked()  {}
func (noWatcher) Aborted() {}
