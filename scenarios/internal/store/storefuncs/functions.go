// Package storefuncs has one shape for the four types of adapters.Store, and the arguments and effects of their calls.
// The packages storeprobe and storehandle call a store only through it.
package storefuncs

import (
	"context"
	"errors"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Kind is the name of the struct that a test has filled in. Errors quote it.
type Kind string

const (
	KindByClaim Kind = "ByClaim"
	KindByKey   Kind = "ByKey"
	KindInbox   Kind = "Inbox"
	KindMarker  Kind = "Marker"
)

// Functions is any adapters.Store in one shape. A claim is a C of adapters.ByClaim.
type Functions struct {
	Kind Kind

	Begin         func(context.Context, Call) (claim any, granted bool, err error) // or Once, or Mark
	Complete      func(ctx context.Context, c Call, claim any) error
	CompleteByKey func(context.Context, Call) error
	Release       func(ctx context.Context, c Call, claim any, delay time.Duration) error
	Extend        func(ctx context.Context, c Call, claim any) error
	Prune         func(context.Context, time.Time) (int, error)
	Done          func(refused any) bool
	Close         func()

	ErrBusy, ErrDone, ErrMismatch error
	Cap                           int
	TTL, Lease                    time.Duration
	Contract                      model.Contract

	Forever       bool
	DelaysRelease bool // Release is ReleaseAfter
	IsOnAnyServer bool
	SkipsPrune    bool // the store has one, but the kit may not call it
}

// SkippedPrune is the gap of a store with SkipsPrune.
const SkippedPrune = "Prune, because it would remove the records of others, too; AnyServer.IsOwn allows it"

// BeginName returns the name of the field behind Begin, for errors.
func (f *Functions) BeginName() string {
	switch f.Kind {
	case KindInbox:
		return "Inbox.Once"
	case KindMarker:
		return "Marker.Mark"
	}
	return string(f.Kind) + ".Begin"
}

// IsOneCall reports whether a message is DONE after its first call.
func (f *Functions) IsOneCall() bool { return f.Kind == KindInbox || f.Kind == KindMarker }

// Finish completes a claimed message in the way that the store has.
func (f *Functions) Finish(ctx context.Context, c Call, claim any) error {
	switch {
	case f.IsOneCall():
		return nil
	case f.Complete != nil:
		return f.Complete(ctx, c, claim)
	}
	return f.CompleteByKey(ctx, c)
}

// ExplainsRefusal reports whether a refusal tells a DONE message from one that another worker holds.
func (f *Functions) ExplainsRefusal() bool {
	return f.Kind == KindMarker || f.Done != nil || !errors.Is(f.ErrBusy, f.ErrDone)
}

// CallBegin calls Begin, Once or Mark, and translates the answer. The state is Absent after a refusal that does not say why.
func (f *Functions) CallBegin(ctx context.Context, c Call) (claim any, granted bool, state model.State, err error) {
	claim, granted, err = f.Begin(ctx, c)
	busy := err != nil && errors.Is(err, f.ErrBusy)
	done := err != nil && errors.Is(err, f.ErrDone)
	switch {
	case err != nil && errors.Is(err, f.ErrMismatch):
		return nil, false, model.Mismatch, nil
	case err != nil && !busy && !done:
		return nil, false, model.Absent, err
	case err == nil && granted:
		return claim, true, model.Processing, nil
	}
	// The store has refused the message. It remains to find out why.
	switch {
	case f.Kind == KindMarker:
		done = true
	case !f.ExplainsRefusal():
		return nil, false, model.Absent, nil
	case f.Done != nil && busy == done: // there is no error, or one that means both
		done = f.Done(claim)
	case err == nil: // a refusal without an error is the one for which the store has none
		done = f.ErrDone == nil
	}
	if done {
		return nil, false, model.Done, nil
	}
	return nil, false, model.Processing, nil
}

func (f *Functions) CloseStore() {
	if f.Close != nil {
		f.Close()
	}
}
