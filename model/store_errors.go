package model

import "errors"

// These errors prove that the call changed nothing. Any other error leaves the outcome unknown, because a reply can
// be lost after the store did the work.
var (
	// ErrFenced refuses a claim that is not the current one, because it was taken over, completed or replayed.
	ErrFenced = errors.New("model: claim is no longer current")
	// ErrNotFound refuses a call because there is no record under the key.
	ErrNotFound = errors.New("model: no such record")
	// ErrRefused refuses input that the store cannot hold: an empty id, a lease ≤ 0, a zero now.
	ErrRefused = errors.New("model: input refused, nothing changed")
)

// Outcome says what the caller knows about the effect of a call. The zero Outcome is Unknown.
type Outcome int

// The outcomes.
const (
	Unknown    Outcome = iota // the call may have taken effect, or may still do so until it is closed
	OK                        // the call took effect
	NotApplied                // the call changed nothing and never will
)

// String returns the word that histories use.
func (o Outcome) String() string {
	switch o {
	case OK:
		return "ok"
	case NotApplied:
		return "not-applied"
	default:
		return "unknown"
	}
}

// notApplied marks an error as a proof that the call changed nothing.
type notApplied struct{ error }

func (e notApplied) Unwrap() error { return e.error }

// NoEffect marks an error as a proof that the call changed nothing. Use it where the store can be sure of that, for
// example if the connection was refused. [OutcomeOf] returns NotApplied for such an error.
func NoEffect(err error) error {
	if err == nil {
		return nil
	}
	return notApplied{err}
}

// OutcomeOf returns OK for nil, NotApplied for an error that proves that nothing changed ([ErrFenced],
// [ErrNotFound], [ErrRefused], [NoEffect]), and Unknown for every other error.
func OutcomeOf(err error) Outcome {
	if err == nil {
		return OK
	}
	isRejected := errors.Is(err, ErrFenced) || errors.Is(err, ErrNotFound) || errors.Is(err, ErrRefused)
	if isRejected || errors.As(err, new(notApplied)) {
		return NotApplied
	}
	return Unknown
}
