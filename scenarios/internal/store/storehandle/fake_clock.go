package storehandle

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
)

// clockedHandle makes each call of a handle on the fake clock.
type clockedHandle struct {
	*handle
	clock adapters.FakeClock
}

func (h clockedHandle) Handle(ctx context.Context, key model.Key, now time.Time, lease time.Duration, result []byte, then model.Kind) (r model.Record, granted bool, err error) {
	h.clock.Do(ctx, func(ctx context.Context) { r, granted, err = h.handle.Handle(ctx, key, now, lease, result, then) })
	return r, granted, err
}

func (h clockedHandle) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (r model.Record, granted bool, err error) {
	h.clock.Do(ctx, func(ctx context.Context) { r, granted, err = h.handle.Begin(ctx, consumer, id, now, lease) })
	return r, granted, err
}

func (h clockedHandle) ApplyOnce(ctx context.Context, consumer, id string, now time.Time, e model.Effect) (applied bool, err error) {
	h.clock.Do(ctx, func(ctx context.Context) { applied, err = h.handle.ApplyOnce(ctx, consumer, id, now, e) })
	return applied, err
}

func (h clockedHandle) Complete(ctx context.Context, consumer, id string, now time.Time) (err error) {
	h.clock.Do(ctx, func(ctx context.Context) { err = h.handle.Complete(ctx, consumer, id, now) })
	return err
}

func (h clockedHandle) CompleteClaim(ctx context.Context, consumer, id string, r model.Record, now time.Time) (err error) {
	h.clock.Do(ctx, func(ctx context.Context) { err = h.handle.CompleteClaim(ctx, consumer, id, r, now) })
	return err
}

func (h clockedHandle) CommitEffect(ctx context.Context, consumer, id string, r model.Record, now time.Time, e model.Effect) (err error) {
	h.clock.Do(ctx, func(ctx context.Context) { err = h.handle.CommitEffect(ctx, consumer, id, r, now, e) })
	return err
}

func (h clockedHandle) Release(ctx context.Context, consumer, id string, r model.Record, now, visibleAt time.Time, reason string) (err error) {
	h.clock.Do(ctx, func(ctx context.Context) { err = h.handle.Release(ctx, consumer, id, r, now, visibleAt, reason) })
	return err
}

func (h clockedHandle) Extend(ctx context.Context, consumer, id string, r model.Record, now time.Time, lease time.Duration) (extended model.Record, err error) {
	h.clock.Do(ctx, func(ctx context.Context) { extended, err = h.handle.Extend(ctx, consumer, id, r, now, lease) })
	return extended, err
}

func (h clockedHandle) Prune(ctx context.Context, before time.Time) (removed int, err error) {
	h.clock.Do(ctx, func(ctx context.Context) { removed, err = h.handle.Prune(ctx, before) })
	return removed, err
}
