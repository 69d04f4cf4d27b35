package scenarios

import (
	"context"
	"errors"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
)

func (s ByClaim[C]) functions() (*storefuncs.Functions, error) {
	f := &storefuncs.Functions{
		Kind:          storefuncs.KindByClaim,
		Complete:      withClaim(s.Complete),
		CompleteByKey: withCall(s.CompleteByKey),
		Extend:        withClaim(s.Extend),
		Prune:         s.Prune,
		Close:         s.Close,
		ErrBusy:       s.ErrBusy,
		ErrDone:       s.ErrDone,
		ErrMismatch:   s.ErrMismatch,
		TTL:           s.TTL,
		Cap:           s.Cap,
		Lease:         s.Lease,
		Contract:      s.Contract,
		Forever:       s.Forever,
		DelaysRelease: s.ReleaseAfter != nil,
	}
	if s.Begin != nil {
		f.Begin = func(ctx context.Context, c storefuncs.Call) (any, bool, error) { return s.Begin(ctx, Call{c}) }
	}
	if s.Done != nil {
		f.Done = func(refused any) bool { return s.Done(claimOf[C](refused)) }
	}
	switch {
	case s.ReleaseByKey != nil && (s.Release != nil || s.ReleaseAfter != nil):
		return f, errors.New("ByClaim.ReleaseByKey is set beside Release or ReleaseAfter; keep the one that your workers call")
	case s.ReleaseByKey != nil:
		setReleaseByKey(f, s.ReleaseByKey)
	case s.Release != nil && s.ReleaseAfter != nil:
		return f, errors.New("ByClaim.Release and ReleaseAfter are both set; keep ReleaseAfter, which also gets a delay of zero")
	case s.Release != nil:
		f.Release = func(ctx context.Context, c storefuncs.Call, claim any, _ time.Duration) error {
			return s.Release(ctx, Call{c}, claimOf[C](claim))
		}
	case s.ReleaseAfter != nil:
		f.Release = func(ctx context.Context, c storefuncs.Call, claim any, delay time.Duration) error {
			return s.ReleaseAfter(ctx, Call{c}, claimOf[C](claim), delay)
		}
	}
	return f, f.Validate()
}

func withClaim[C any](do func(context.Context, Call, C) error) func(context.Context, storefuncs.Call, any) error {
	if do == nil {
		return nil
	}
	return func(ctx context.Context, c storefuncs.Call, claim any) error {
		return do(ctx, Call{c}, claimOf[C](claim))
	}
}

// claimOf also accepts nil, which a claim of an interface type may be.
func claimOf[C any](claim any) C {
	c, _ := claim.(C)
	return c
}

func (s ByKey) functions() (*storefuncs.Functions, error) { return s.as(storefuncs.KindByKey) }

// as is also for the kinds of store that have only some of the functions.
func (s ByKey) as(kind storefuncs.Kind) (*storefuncs.Functions, error) {
	f := &storefuncs.Functions{
		Kind:          kind,
		Begin:         withoutClaim(s.Begin),
		CompleteByKey: withCall(s.Complete),
		Prune:         s.Prune,
		Close:         s.Close,
		ErrBusy:       s.ErrBusy,
		ErrDone:       s.ErrDone,
		ErrMismatch:   s.ErrMismatch,
		TTL:           s.TTL,
		Cap:           s.Cap,
		Lease:         s.Lease,
		Contract:      s.Contract,
		Forever:       s.Forever,
	}
	if s.Release != nil {
		setReleaseByKey(f, s.Release)
	}
	return f, f.Validate()
}

func setReleaseByKey(f *storefuncs.Functions, release func(context.Context, Call) error) {
	f.Release = func(ctx context.Context, c storefuncs.Call, _ any, _ time.Duration) error {
		return release(ctx, Call{c})
	}
	f.Contract.ReleasesByKey = true
}

func (s Inbox) functions() (*storefuncs.Functions, error) {
	return ByKey{
		Begin:    s.Once,
		Prune:    s.Prune,
		Close:    s.Close,
		ErrDone:  s.ErrDone,
		TTL:      s.TTL,
		Cap:      s.Cap,
		Contract: s.Contract,
		Forever:  s.Forever,
	}.as(storefuncs.KindInbox)
}

func (s Marker) functions() (*storefuncs.Functions, error) {
	return ByKey{
		Begin:    s.Mark,
		Release:  s.Release,
		Prune:    s.Prune,
		Close:    s.Close,
		ErrDone:  s.ErrDone,
		TTL:      s.TTL,
		Cap:      s.Cap,
		Contract: s.Contract,
		Forever:  s.Forever,
	}.as(storefuncs.KindMarker)
}

func withCall(do func(context.Context, Call) error) func(context.Context, storefuncs.Call) error {
	if do == nil {
		return nil
	}
	return func(ctx context.Context, c storefuncs.Call) error { return do(ctx, Call{c}) }
}

func withoutClaim(begin func(context.Context, Call) (bool, error)) func(context.Context, storefuncs.Call) (any, bool, error) {
	if begin == nil {
		return nil
	}
	return func(ctx context.Context, c storefuncs.Call) (any, bool, error) {
		granted, err := begin(ctx, Call{c})
		return nil, granted, err
	}
}
