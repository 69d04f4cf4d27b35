package selfcheck

import (
	"context"
	"sync"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// exact reports whether the kit judges instants to the unit of the store's precision.
func exact(p target.Profile) bool { return !p.ServerClock && p.Contract.ClockError == 0 }

// times remembers an instant or a duration for each message.
type times[T any] struct {
	mu sync.Mutex
	of map[model.Key]T
}

func newTimes[T any]() *times[T] { return &times[T]{of: map[model.Key]T{}} }

func (t *times[T]) get(k model.Key) T {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.of[k]
}

func (t *times[T]) set(k model.Key, value T) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.of[k] = value
}

// shiftsLeases judges a lease one unit too early or too late, but reports its right end. If the kit allows the clock an
// error, the shift is a large part of the lease.
func shiftsLeases(later bool) func(target.Profile) spoiled {
	return func(p target.Profile) spoiled {
		shiftOf := func(lease time.Duration) time.Duration {
			switch {
			case later && exact(p):
				return p.Contract.Precision
			case later:
				return 3 * lease
			case !exact(p):
				return -lease * 3 / 4
			}
			return -p.Contract.Precision
		}
		shifted := newTimes[shiftedLease]()
		return spoiled{call: func(ctx context.Context, h handle, c *target.Call) error {
			shift := shiftOf(c.Lease)
			spoils := c.Kind.Claims() && c.Lease > 0 && c.Lease+shift >= p.Contract.MinLease
			if spoils {
				c.Lease += shift
			}
			err := h.do(ctx, c)
			if spoils && err == nil && c.Yes && !c.Record.LeaseUntil.Equal(shifted.get(c.Key).end) {
				shifted.set(c.Key, shiftedLease{c.Record.LeaseUntil, shift})
			}
			if l := shifted.get(c.Key); !l.end.IsZero() && l.end.Equal(c.Record.LeaseUntil) {
				c.Record.LeaseUntil = l.end.Add(-l.by)
			}
			return err
		}}
	}
}

func hasFixedLease(p target.Profile) string {
	if p.FixedLease > 0 {
		return "the store takes no lease that could be changed"
	}
	return ""
}

// shiftedLease is the end of a lease as the store keeps it.
type shiftedLease struct {
	end time.Time // zero: the store returns no times
	by  time.Duration
}

// ignoresReleases keeps a released message until the end of its lease.
func ignoresReleases(p target.Profile) spoiled {
	ends := newTimes[time.Time]()
	return spoiled{call: func(ctx context.Context, h handle, c *target.Call) error {
		if c.Kind == model.Release && p.Contract.ReleasesAtOnce { // the store would ignore a delay
			return nil
		}
		if end := ends.get(c.Key); c.Kind == model.Release && end.After(c.VisibleAt) {
			c.VisibleAt = end
		}
		err := h.do(ctx, c)
		noteEnd(ends, c, err)
		return err
	}}
}

// ignoresExtensions acknowledges a heartbeat, but the lease keeps its end.
func ignoresExtensions(target.Profile) spoiled {
	ends := newTimes[time.Time]()
	return spoiled{call: func(ctx context.Context, h handle, c *target.Call) error {
		asked := c.Lease
		if left := ends.get(c.Key).Sub(c.Now); c.Kind == model.Extend && left > 0 && left < asked {
			c.Lease = left
			err := h.do(ctx, c)
			if !c.Record.LeaseUntil.IsZero() {
				c.Record.LeaseUntil = c.Record.LeaseUntil.Add(asked - left)
			}
			return err
		}
		err := h.do(ctx, c)
		noteEnd(ends, c, err)
		return err
	}}
}

func noteEnd(ends *times[time.Time], c *target.Call, err error) {
	if err == nil && (c.Kind.Claims() && c.Yes || c.Kind == model.Extend) {
		ends.set(c.Key, c.Now.Add(c.Lease))
	}
}
