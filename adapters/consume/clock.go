package consume

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

const (
	// clockTimeout limits one reading of the server's clock.
	clockTimeout = 2 * time.Second
	// clockRefreshInterval is the age at which a reading is replaced, because clocks drift, and a failover changes the server.
	clockRefreshInterval = time.Minute
	// maxClockStep is how far wall time and monotonic time may diverge before the wall clock counts as stepped.
	maxClockStep = 100 * time.Millisecond
)

// ServerClock is a store that takes its times from the callers, and can tell the time of its server. The loop passes that time to
// the store, so that a worker with a wrong clock takes over no live claim.
type ServerClock interface {
	// ServerTime returns the time of the server. If the server does not tell it, the error is [errors.ErrUnsupported].
	ServerTime(ctx context.Context) (time.Time, error)
}

// clock is the wall clock plus the server's offset. It does not count on from a reading in monotonic time, because that stands
// still while a machine is suspended.
type clock struct {
	server     ServerClock // nil if the wall clock is used as it is
	wall       func() time.Time
	last       atomic.Pointer[reading]
	refreshing atomic.Bool
}

type reading struct {
	offset    time.Duration // the server's time minus the wall time
	wall      time.Time     // when it was read, without a monotonic part
	monotonic time.Time
}

func (c *clock) now() time.Time {
	return c.wall().Add(c.offset())
}

func (c *clock) offset() time.Duration {
	if last := c.last.Load(); last != nil {
		return last.offset
	}
	return 0
}

// sync comes before a call that starts or extends a lease. It waits for the server only if there is no reading, or if the wall clock
// has stepped since the last one.
func (c *clock) sync(ctx context.Context) {
	if c.server == nil {
		return
	}
	last := c.last.Load()
	if last == nil {
		c.read(ctx)
		return
	}
	age := time.Since(last.monotonic)
	step := c.wall().Sub(last.wall) - age
	if step.Abs() > maxClockStep {
		c.read(ctx)
		return
	}
	if age > clockRefreshInterval && c.refreshing.CompareAndSwap(false, true) {
		go func() {
			defer c.refreshing.Store(false)
			c.read(context.Background())
		}()
	}
}

// read keeps the old offset if the server does not answer. The next sync then tries again.
func (c *clock) read(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, clockTimeout)
	defer cancel()
	asked := time.Now()
	serverTime, err := c.server.ServerTime(ctx)
	next := reading{offset: c.offset(), wall: c.wall().Round(0), monotonic: time.Now()}
	switch {
	case err == nil:
		// The server has read its clock at some moment of the round trip. The offset moves only as far as that proves, so a slow
		// reply cannot spoil a right clock.
		least := serverTime.Sub(next.wall)
		most := least + next.monotonic.Sub(asked)
		next.offset = min(max(next.offset, least), most)
	case !errors.Is(err, errors.ErrUnsupported):
		return
	}
	c.last.Store(&next)
}
