package rig

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/effectonce/effectonce/adapters/namespaces"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// Lane is a namespace, such as a database, with its data. Plans can share a lane, because their messages have different ids.
// Plans that age or watch the data can run at the same time only in different lanes.
type Lane struct {
	Namespace string
	Data      *observe.Data
	Pool      *proxy.SessionPool

	closers []func() error
}

// MostLanes bounds the databases in which a test works at once.
const MostLanes = 8

type lanes struct {
	First *Lane

	slots     *semaphore.Weighted
	slotCount int
	idle      chan *Lane // in which no plan runs that needs it to itself
	setUpLane func(context.Context, *Lane) error
	isFull    atomic.Bool // see [Need.WaitsForLane]

	closeFailure atomic.Pointer[error] // see [Rig.CloseLane]
}

// OpenLane creates a namespace. Close the result.
func (r *Rig) OpenLane(ctx context.Context) (_ *Lane, err error) {
	l := &Lane{Namespace: namespaces.New(uint64(rand.Uint32()), 1)}
	if r.Drop != nil {
		l.OnClose(func() error {
			return timeout.Call(context.WithoutCancel(ctx), func(ctx context.Context) error { return r.Drop(ctx, l.Namespace) })
		})
	}
	if r.Prepare != nil {
		if err := timeout.Call(ctx, func(ctx context.Context) error { return r.Prepare(ctx, l.Namespace) }); err != nil {
			_ = l.Close() // a part may exist
			return nil, r.Errorf("prepare: %w", err)
		}
	}
	l.Data, err = observe.Open(ctx, r.Harness, l.Namespace, &r.rules)
	l.Pool = proxy.NewSessionPool()
	l.OnClose(func() error {
		l.Pool.Close()
		l.Data.Close()
		return nil
	})
	if err == nil && r.setUpLane != nil {
		err = r.setUpLane(ctx, l)
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// OnClose adds a function that runs before those that were added earlier.
func (l *Lane) OnClose(do func() error) { l.closers = append(l.closers, do) }

// Close removes the namespace.
func (l *Lane) Close() (err error) {
	for i := len(l.closers) - 1; i >= 0; i-- {
		err = errors.Join(err, l.closers[i]())
	}
	return err
}

// KeepLanes opens the first of the lanes that last until the test ends. slots limits what runs at once; each plan takes
// [Need.Slots] of them. setUpLane runs in each new lane, unless it is nil.
func (r *Rig) KeepLanes(ctx context.Context, slots int, setUpLane func(context.Context, *Lane) error) (err error) {
	r.lanes = lanes{slots: semaphore.NewWeighted(int64(slots)), slotCount: slots, idle: make(chan *Lane, MostLanes), setUpLane: setUpLane}
	if r.First, err = r.OpenLane(ctx); err == nil {
		r.idle <- r.First
	}
	return err
}

// Need is what a plan takes while it runs.
type Need struct {
	Slots int
	// OwnLane asks for a lane in which no other plan runs. ClosesOthers also removes all other lanes, and needs all slots.
	OwnLane, ClosesOthers bool
	// WaitsForLane takes the next lane that is free, if no further one can be opened.
	WaitsForLane bool
}

// KeepsToLanes is false once the code has chosen a database by itself, which all lanes then share.
func KeepsToLanes(ctx context.Context) bool { return !interference.Of(ctx).HasLeftNamespace() }

// Enter waits until a plan can run.
func (r *Rig) Enter(ctx context.Context, n Need) (l *Lane, leave func(), err error) {
	if n.OwnLane && !KeepsToLanes(ctx) {
		n.Slots = r.slotCount
	}
	if err := r.slots.Acquire(ctx, int64(n.Slots)); err != nil {
		return nil, nil, err
	}
	release := func() { r.slots.Release(int64(n.Slots)) }
	if n.ClosesOthers {
		r.AwaitBackground(ctx)
	}
	if !n.OwnLane {
		return r.First, release, nil
	}
	if l, err = r.takeLane(ctx, n); err != nil {
		release()
		return nil, nil, err
	}
	leave = func() {
		r.idle <- l
		release()
	}
	return l, leave, nil
}

func (r *Rig) takeLane(ctx context.Context, n Need) (*Lane, error) {
	if n.ClosesOthers {
		if err := r.CloseOtherLanes(); err != nil {
			return nil, err
		}
	}
	select {
	case l := <-r.idle:
		return l, nil
	default:
	}
	if !n.WaitsForLane || !r.isFull.Load() {
		l, err := r.OpenLane(ctx)
		if err == nil || !n.WaitsForLane {
			return l, err
		}
		r.isFull.Store(true)
	}
	select {
	case l := <-r.idle:
		return l, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// CloseLane closes a lane of [Rig.OpenLane]. The end of the test returns an error of that.
func (r *Rig) CloseLane(l *Lane) {
	if err := l.Close(); err != nil {
		r.closeFailure.Store(&err)
	}
}

// CloseOtherLanes closes all lanes but the first. The caller has all slots.
func (r *Rig) CloseOtherLanes() (err error) {
	for range len(r.idle) {
		if l := <-r.idle; l != r.First {
			err = errors.Join(err, l.Close())
		} else {
			r.idle <- l
		}
	}
	return err
}

// closeLanes closes all lanes. No plan may be running.
func (r *Rig) closeLanes() (err error) {
	if failure := r.closeFailure.Load(); failure != nil {
		err = *failure
	}
	for len(r.idle) > 0 {
		err = errors.Join(err, (<-r.idle).Close())
	}
	return err
}
